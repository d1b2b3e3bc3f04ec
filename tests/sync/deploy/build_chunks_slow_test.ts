/** The scripts and styles of a build: a deploy has all of them, and does not warn of those that come and go. */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { testAsOwner } from "../../cli/owner.ts";
import { fill, statusesOf } from "../../server/access/site_ring.ts";

testAsOwner(
  "a deploy has the hashed scripts and styles that begin with a dot, and no other dot file",
  async (owner) => {
    const chunks = [
      ...["CVYKr8x9.js", "BsDm6xq4.css", "z9TX17p-.js", "BcD3_x9Z.js.map", "3f9a2c1b.js", "Dk6rtm9r.js", "DWAJRF31.js"],
      ...["Bzcfsapj.js", "D-dytcaa.css"],
    ].map((end) => `assets/.pnpm-${end}`).concat(
      "js/.pnpm.3f9a2c1b.js",
      "assets/.store-Bx3kQ9aZ.js",
      "css/.main.3f9a2c1b.css",
    );
    const others = [
      ...[
        ".pnpm-debug.log",
        ".pnpmfile.cjs",
        ".pnpm-settings.js",
        ".pnpm-store/a-CVYKr8x9.js",
        ".pnpm/a.js",
        ".pnpmrc",
      ],
      ...[".pnpm-CVYKr8x9.json", ".pnpm-CVYKr8x9.js.swp", ".pnpm-CVYKr8x9.js.Ab3dEf", "._.pnpm-CVYKr8x9.js"],
      ...[".env-CVYKr8x9.js", ".git/.pnpm-CVYKr8x9.js", ".eslintrc.js", ".prettierrc.js", ".photo-3f9a2c1b.jpg"],
    ].map((name) => `assets/${name}`);
    owner.save(Object.fromEntries(["index.html", ...chunks, ...others].map((name) => [`site/${name}`, name])));
    await owner.run("sync ~/site/");
    assertEquals(new Set(await owner.names()), new Set(["index.html", ...chunks].map((name) => `www/${name}`)));
    assertEquals(await statusesOf(owner, `/${chunks[0]}`), [200]);
  },
);

testAsOwner("a rollback does not warn of yesterday's scripts, but of all other files that return", async (owner) => {
  const chunks = ["assets/index-CVYKr8x9.js", "assets/a-Dk6rtm9r.js", "assets/a-BsDm6xq4.css", "app.3f9a2c1b.js"];
  const others = ["assets/config-internal.js", "assets/passport-3f9a2c1b.jpg", "keys.js", "list.html"];
  const rollBack = async (names: readonly string[]) => {
    owner.save({ "site/index.html": "start", ...Object.fromEntries(names.map((name) => [`site/${name}`, name])) });
    await owner.run("sync ~/site/");
    owner.save(Object.fromEntries(names.map((name) => [`site/${name}`, undefined])));
    await owner.run("sync ~/site/ --yes");
    return [await owner.run("undo --dry-run"), await owner.run("undo")];
  };
  for (const { output, json } of await rollBack(chunks)) {
    assertNotMatch(output, /Everybody/);
    assertEquals([json.opened].flat().toSorted(), chunks.map((name) => `www/${name}`).toSorted());
  }
  for (const { output } of await rollBack([...chunks, ...others])) assertMatch(output, /Everybody .* read 4 files/);
});

testAsOwner("a script that was closed is named when it becomes public", async (owner) => {
  await fill(owner, { "next/assets/index-CVYKr8x9.js": "1", "admin/assets/index-BsDm6xq4.js": "2" });
  assertMatch((await owner.run("move next/ www/")).output, /Everybody can now read 1 file/);
  assertMatch(await owner.set("public admin/"), /Everybody can now read 1 file/);
});
