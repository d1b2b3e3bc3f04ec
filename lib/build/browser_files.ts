/**
 * Makes the files for browsers: the texts and the bundled scripts of the live page and of the lab, which
 * contains the simulator and the core.
 *
 * `lib/web/page.ts` imports `#browser_files`. From source that is this module, which bundles a script when a browser
 * asks for it. In a build it is a module that contains them ({@linkcode withBrowserFiles}).
 */
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import config from "../../deno.json" with { type: "json" };
import pageHtml from "../page/page.html" with { type: "text" };
import baseCss from "../page/shared/base.css" with { type: "text" };
import pageCss from "../page/page.css" with { type: "text" };
import ringCss from "../page/servers/ring.css" with { type: "text" };
import filesCss from "../page/files/files.css" with { type: "text" };
import previewCss from "../page/files/preview.css" with { type: "text" };
import photosCss from "../features/photos/page/photos.css" with { type: "text" };
import trashCss from "../page/trash/trash.css" with { type: "text" };
import historyCss from "../page/history/history.css" with { type: "text" };
import serversCss from "../page/servers/servers.css" with { type: "text" };
import narrowCss from "../page/narrow.css" with { type: "text" };
import onDemandCss from "../page/on_demand.css" with { type: "text" };
import { noteBundle } from "./notices.ts";
import { BuildError, makeTempFolder, runDeno } from "./run_deno.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));

/** The style sheets of the lab, in this order. */
const labStyles = [
  "page/shared/base.css",
  "teaching/lab/page/film.css",
  "teaching/lab/page/ring.css",
  "teaching/lab/page/lab.css",
  "teaching/lab/page/lesson.css",
  "teaching/lab/page/work.css",
  "teaching/lab/page/legend.css",
];

const makers = {
  // Without indentation, which is a fifth of the page.
  "page.html": () => Promise.resolve(pageHtml.replace(/^\s+/gm, "")),
  "page.css": () => joinStyles([baseCss, pageCss, ringCss, filesCss, narrowCss, photosCss]),
  "on_demand.css": () => joinStyles([historyCss, serversCss, previewCss, onDemandCss]),
  "bin.css": () => joinStyles([trashCss]),
  "page.js": () => bundleForBrowsers("page/page.ts", "esm"),
  "on_demand.js": () => bundleForBrowsers("page/on_demand.ts", "esm"),
  "owner.js": () => bundleForBrowsers("page/owner.ts", "esm"),
  "thumbnail_worker.js": () => bundleForBrowsers("features/photos/page/thumbnail_worker.ts", "iife"),
  "inbox_worker.js": () => bundleForBrowsers("page/uploads/inbox_worker.ts", "iife"),
  "icon-192.png": () => readPicture("page/icon-192.png"),
  "icon-512.png": () => readPicture("page/icon-512.png"),
  "lab/index.html": () => Deno.readTextFile(join(root, "lib/teaching/lab/page/lab.html")),
  "lab/lab.css": async () => {
    const sheets = labStyles.map((path) => Deno.readTextFile(join(root, "lib", path)));
    return withoutLightDark((await Promise.all(sheets)).join("\n"));
  },
  "lab/lab.js": () => bundleForBrowsers("teaching/lab/page/lab.ts", "iife"),
} as const;

/** A file that is built, by its path below `/_ring/`. */
export type BrowserFile = keyof typeof makers;

const names = Object.keys(makers) as BrowserFile[];
const made = new Map<BrowserFile, Promise<string>>();

/**
 * Returns a file for browsers, and makes it at the first call.
 *
 * @throws {BuildError} if its sources have errors.
 */
export default function browserFile(name: BrowserFile): Promise<string> {
  let file = made.get(name);
  if (file === undefined) made.set(name, file = makers[name]());
  return file;
}

/** Calls `build` with the path of an import map for a program that contains the files for browsers. */
export async function withBrowserFiles<Result>(build: (importMap: string) => Promise<Result>): Promise<Result> {
  const files: Partial<Record<BrowserFile, string>> = {};
  // One after the other: the first `deno bundle` downloads a program, and two at the same time disturb each other.
  for (const name of names) files[name] = await browserFile(name);
  await using folder = await makeTempFolder({ prefix: "ring-build-" });
  const path = join(folder.path, "browser_files.ts");
  // `deno compile` checks its types, so it exports the same names as this module.
  const text = `const files: Record<string, string> = ${JSON.stringify(files)};
export type BrowserFile = string;
export default (name: BrowserFile): string => files[name] ?? "";
`;
  await Deno.writeTextFile(path, text);
  const map = { "#browser_files": pathToFileURL(path).href };
  return await build(await writeImportMap(folder.path, map));
}

/** A picture of `lib/`, in base64. */
async function readPicture(path: string): Promise<string> {
  return (await Deno.readFile(join(root, "lib", path))).toBase64();
}

/** One style sheet, without comments, indentation, leading zeros and most line ends: they are a fifth of it. */
function joinStyles(sheets: readonly string[]): Promise<string> {
  const lines = sheets.join("\n").replace(/\/\*[^]*?\*\/|^\s+/gm, "");
  const short = lines.replace(/ (?=\{)|(?<=[{},;])\n|;(?=\n?\})/g, "")
    .replace(/(?<=[:,]) |(?<=[ :,(])0(?=\.\d)/g, "").replaceAll(" > ", ">").replaceAll(" / ", "/");
  return Promise.resolve(withoutLightDark(short));
}

/**
 * Replaces `light-dark(A, B)`, which Safari has only since version 17.5, by `var(--l, A) var(--d, B)`. One of the two
 * variables is undefined, so its colour counts. The other is a space.
 */
function withoutLightDark(sheet: string): string {
  const [light, dark] = ["{--l:initial;--d: }", "{--l: ;--d:initial}"];
  const switches = `:root${light}@media(prefers-color-scheme:dark){:root:not([data-theme=light])${dark}}` +
    `:root[data-theme=dark]${dark}`;
  const colour = /([^(),]+(?:\([^()]*\))?)/.source;
  const replaced = sheet.replace(new RegExp(`light-dark\\(${colour},${colour}\\)`, "g"), "var(--l,$1) var(--d,$2)");
  return replaced === sheet ? sheet : switches + replaced;
}

/** Bundles a script of `lib/` with everything that it imports. */
async function bundleForBrowsers(main: string, format: "esm" | "iife"): Promise<string> {
  await using folder = await makeTempFolder({ prefix: "ring-build-" });
  const output = join(folder.path, "script.js");
  const crypto = new URL("../teaching/lab/node_crypto.ts", import.meta.url).href;
  const map = await writeImportMap(folder.path, {
    "node:crypto": crypto,
    // The same functions, with the decoders of the browser.
    "@exodus/bytes/encoding-lite": config.imports["@exodus/bytes/encoding-lite"].replace("-lite", "-browser"),
  });
  const flags = ["--platform=browser", `--format=${format}`, "--minify", `--import-map=${map}`];
  const args = ["bundle", ...flags, "--sourcemap=external", `--output=${output}`, join(root, "lib", main)];
  const { success, error } = await runDeno(args, { directory: root });
  if (!success) throw new BuildError(`Cannot bundle lib/${main}.\n${error.trimEnd()}`);
  await noteBundle(output);
  return await Deno.readTextFile(output);
}

/** Writes the imports of `deno.json`, with some of them replaced. */
async function writeImportMap(directory: string, replaced: Readonly<Record<string, string>>): Promise<string> {
  const path = join(directory, "import_map.json");
  const own = Object.entries(config.imports).map(([name, target]) =>
    [name, target.startsWith("./") ? new URL(target, pathToFileURL(root)).href : target] as const
  );
  const imports = { ...Object.fromEntries(own), ...replaced };
  await Deno.writeTextFile(path, JSON.stringify({ imports }));
  return path;
}
