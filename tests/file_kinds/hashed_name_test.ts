import { assertEquals } from "@std/assert";
import { isGeneratedAsset, isHashedName } from "../../lib/file_kinds/hashed_name.ts";

/** Names from the output of build tools. */
const hashed = {
  "Vite": [
    ...["assets/index-CVYKr8x9.js", "assets/index-BsDm6xq4.css", "assets/index-CrzMYDhP.js"],
    ...["assets/index-CwWURkhn.css", "assets/index-z9TX17p-.js", "assets/index-CMpvJ45v.js"],
    ...["assets/index-BcD3_x9Z.css", "assets/index-cIKaMc-a.js", "docs/assets/index-CfCyKD0u.js.map"],
    ...["assets/index-3f9a2c1b.js"],
  ],
  "VitePress": ["assets/guide_intro.md.C1xVyZ3k.lean.js", "assets/chunks/theme.BkQm3zDv.js"],
  "Rollup": ["rolldown-runtime-D7D4PA-g.js", "xtermModule.kHJ-D0s7.css"],
  "webpack": [...["static/js/main.845d9f71.js", "static/js/787.54d5d5d6.chunk.js", "app.3f9a2c1b.min.css"], ...[
    "main.67369a137e02816722b6.js",
    "styles.0547226d5c86b184.css",
    "app.3f9a2c.js",
  ], ...["static/media/logo.6ce24c58023cc2f8fd88fe9d219db6c6.svg"]],
  "Next.js": [...["_next/static/chunks/616-910d0397bafa52e0.js", "_next/static/chunks/3b1cf6ac98c74f4b.js"], ...[
    "_next/static/media/about_image_5.1d7229fd.webp",
    "_next/static/media/info-icon.ffa5be75.svg",
  ], ...["_next/static/media/80bfa3033e7aaef6-s.p.ttf"]],
  "Astro": [...["_astro/client.ib7v9FQf.js", "_astro/dashboard.JQgINovv.css", "_astro/index.DcuzkuQH.js"], ...[
    "_astro/Home-Hero-SM.BSdnepM0.png",
    "_astro/hero.BSdnepM0_Z1x2y3.webp",
  ]],
  "Nuxt and SvelteKit": ["_nuxt/DlAUqK2U.js", "_app/immutable/chunks/BxK2a9Qz.js"],
  "Parcel": ["index.3f9a2c1b.js", "index.1234567a.js", "photo.b911abb6.png"],
  "esbuild and Angular": ["chunk-7TCGXHNR.js", "chunk-CYQKLPWZ.js"],
  "Hugo": [
    "css/main.min.5e2c1b3a4f60718293a4b5c6d7e8f90123456789abcdef0123456789abcdef01.css",
    "posts/sunset_hu59e56ffff1bc1d8d122b1403d34e039f_90587_300x200_fill_q75_box_center.jpg",
    "posts/sunset_hu_c1fd1c4ecf51a4d6.webp",
  ],
  "Eleventy": ["img/6dfXJ5Kk1L-600.jpeg"],
  "Django and Rails": ["base.27e20196a850.js", "assets/application-3f9a2c1b.css"],
};

/** Names that people and programs give to files which they change. */
const chosen = {
  words: [
    ...["app.js", "jquery-3.7.1.min.js", "bootstrap.bundle.min.js", "app.controller.js"],
    ...["theme-DarkMode.css", "assets/theme-DarkMode.css", "assets/theme-ModernUI.css"],
    ...["logo-WhatsApp.svg", "main-homepage.js", "index-HOMEPAGE.js", "trait.OsStrExt.js"],
    ...["logo-facade.png", "index.deadbeef.js", "menu-effaced.css", "lib-XMLHTTP2.js"],
    ...["_astro/homepage.css", "_next/static/chunks/main.js", "chunk-SETTINGS.js", "chunk-vendors.js"],
    ...["_astro/page.js", "_astro/ThemeToggle.js", "_astro/NavMenu2.js", "_astro/toString.js"],
    ...["_astro/page.astro_astro_type_script_index_0_lang.js", "_astro/hero-photo1.jpg"],
    ...["_nuxt/entry-client.js", "_app/immutable/nodes/component10.js", "_astro/base-cmd.js"],
  ],
  products: [
    ...["photo-iPhone15.jpg", "assets/photo-S24Ultra.jpg", "icon-iOS17App.png", "a-USB2HDMI.png"],
    ...["photo-BMW-X5-M.jpg", "photo-VW-T5-xl.jpg", "screw-BN-M3x50.png", "chair-AB234567.png"],
    ...["part-a1234567.jpg", "part-12345abc.jpg", "BMW-X5-M3x-300.jpg", "T-Shirt-XL-600.jpg"],
    ...["Screenshot-600.png", "poster-v2Final3.png", "assets/menu-TopNav01.css"],
    ...["assets/menu-TopNav01.png", "assets/icon-USB3Hub2.svg", "assets/a-iOS17App.png"],
  ],
  dates: [...["photo-20240612.jpg", "photo.2024-06-12.jpg", "party-2dec2024.jpg", "party-2024feb1.jpg"], ...[
    "IMG_20240612.jpg",
    "PXL_20240612_123456789.jpg",
    "backup-1718200000.js",
    "a-20240612T1200.png",
  ]],
  versions: ["app-1.2.3.js", "lib.v12345678.js", "three.r128.min.js", "app-1.0.0-beta.12.js"],
  pictures: ["DSC01234.jpg", "a-DSC23456.jpg", "a-IMG_2345.jpg", "bg.ff00aa.png", "photo-1920x1080.jpg"],
  identifiers: [...["photo-550e8400-e29b-41d4-a716-446655440000.jpg", "9b2e1f6c-3d4a-4b5c-8d7e-1a2b3c4d5e6f.png"], ...[
    "user-507f1f77bcf86cd799439011.jpg",
    "avatar-6ce24c58023cc2f8fd88fe9d219db6c6.jpg",
  ]],
  documents: [...["my-favourite-page.html", "page-3f9a2c1b.html", "report.3f9a2c1b.pdf", "data-BcD3xQ9Z.json"], ...[
    "backup.3f9a2c1b.zip",
    "feed.3f9a2c1b.xml",
    "app.3f9a2c1b.js/index.html",
    "3f9a2c1b",
  ]],
};

Deno.test("isHashedName() knows the names that build tools give", () => {
  for (const [tool, names] of Object.entries(hashed)) {
    assertEquals(names.filter((name) => !isHashedName(name)), [], tool);
  }
});

Deno.test("isHashedName() refuses names that people may have chosen", () => {
  for (const [kind, names] of Object.entries(chosen)) {
    assertEquals(names.filter(isHashedName), [], kind);
  }
});

/** Names from real builds. */
const built = {
  "Next.js 16.5 with Turbopack": [
    "_next/static/chunks/0cz1d0mv5g_q7.js",
    "_next/static/chunks/0fe34ed--oulk.js",
    "_next/static/chunks/turbopack-2lihmh2pdnr2x.js",
    "_next/static/chunks/3zxh9fkze-0bk.css",
    "_next/static/media/inter.p.1fyt_w4_qmu5a.woff2",
    "_next/static/media/calc.3koq566evqjoh.wasm",
    "_next/static/ywmH0Ssov3ZwE-CvCme5h/_buildManifest.js",
  ],
  "Next.js 16.5 with webpack": [
    "_next/static/chunks/app/layout-40717934199799db.js",
    "_next/static/chunks/392.00bd521411dcf174.js",
    "_next/static/css/d651d0ffa5c9f888.css",
    "_next/static/media/c7e253913721e560.p.woff2",
  ],
  "Nuxt 4.8": [
    "_nuxt/CirkaAQR.js",
    "_nuxt/kTwtI-Ep.js",
    "_nuxt/c_Kj5pqd.js",
    "_nuxt/error-404.DpKY_dMl.css",
    "_nuxt/inter.D2B_IOF7.woff2",
  ],
  "Angular 22.3": [
    "chunk-BKeorivm.js",
    "chunk-D1-tcexc.js",
    "chunk-_bz9hFZn.js",
    "main-UUR73GQC.js",
    "styles-66NOJE2E.css",
    "media/inter-TFRHJTJC.woff2",
  ],
  "Vite 8.4": [
    "assets/p93-CANZEXUY.js",
    "assets/p252-Daicfy7H.js",
    "assets/p10-DsdgjpM-.js",
    "assets/index-CTnqq__3.css",
    "assets/inter-CCwIh0ET.woff2",
    "assets/calc-CADkFJU1.wasm",
  ],
  "Astro 7.5": ["_astro/index.astro_astro_type_script_index_0_lang.GJif8gia.js", "_astro/index.DjxZcZAf.css"],
  "Material for MkDocs 9.7.6": [
    "assets/stylesheets/main.484c7ddc.min.css",
    "assets/stylesheets/palette.ab4e12ef.min.css",
    "assets/javascripts/bundle.79ae519e.min.js",
    "assets/javascripts/workers/search.2c215733.min.js",
  ],
};

Deno.test("isGeneratedAsset() accepts the scripts, styles, fonts and WebAssembly of real builds", () => {
  for (const [tool, names] of Object.entries(built)) {
    assertEquals(names.filter((name) => !isGeneratedAsset(name)), [], tool);
  }
});

Deno.test("isGeneratedAsset() accepts hashes that look like words or numbers, or have another length or place", () => {
  const names = [
    "bundle.82217815.min.js",
    "theme-DarkMode.css",
    "index.deadbeef.js",
    "a-qzkfhwbe.js",
    "assets/a-melwiina.js",
    "chunk-melwiina.js",
    "js/LbrDW-Wl.js",
    "a-9kBg_aPLww79.js",
    "app.3f9a2.mjs",
    "787.bundle.js",
    "3f9a2c1/app.js",
    "a-CVYKr8x9.eot",
    "a.3f9a2c1b.wasm.br",
  ];
  assertEquals(names.filter((name) => !isGeneratedAsset(name)), []);
});

Deno.test("isGeneratedAsset() refuses plain names, and all pictures and documents", () => {
  const names = [
    "app.js",
    "config.js",
    "firebaseConfig.js",
    "apiKeys2.js",
    "secrets2024.js",
    "js/config-internal.js",
    "assets/config.js",
    "app.controller.js",
    "config.production.js",
    "my-api-keys.js",
    "jquery-3.7.1.min.js",
    "OpenSans-Regular.woff2",
    "site2024/keys.js",
    "assets/index-CyAPPqA4.js.map",
    "_nuxt/builds/latest.json",
    "media/passport-ODCX6D2W.svg",
    "_astro/hero.BSdnepM0.png",
    "_next/static/media/passport.70c57f0f.svg",
    "a.3f9a2c1b.mp4",
    "a.3f9a2c1b.csv.gz",
  ];
  assertEquals([...names, ...chosen.documents].filter(isGeneratedAsset), []);
});
