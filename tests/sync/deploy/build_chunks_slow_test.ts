/** The scripts and styles of a build: a deploy has all of them, and does not warn of those that come and go. */
import { assertEquals } from "@std/assert";
import { testAsOwner } from "../../cli/owner.ts";
import { statusesOf } from "../../server/access/site_ring.ts";

testAsOwner("a deploy has Vite's chunk for pnpm's packages, and no other dot file", async (owner) => {
  const chunks = [
    ...["CVYKr8x9.js", "BsDm6xq4.css", "z9TX17p-.js", "BcD3_x9Z.js.map", "3f9a2c1b.js", "Dk6rtm9r.js", "DWAJRF31.js"],
    ...["Bzcfsapj.js", "D-dytcaa.css"],
  ].map((end) => `assets/.pnpm-${end}`).concat("js/.pnpm.3f9a2c1b.js");
  const others = [
    ...[".pnpm-debug.log", ".pnpmfile.cjs", ".pnpm-settings.js", ".pnpm-store/a-CVYKr8x9.js", ".pnpm/a.js", ".pnpmrc"],
    ...[".pnpm-CVYKr8x9.json", ".pnpm-CVYKr8x9.js.swp", ".pnpm-CVYKr8x9.js.Ab3dEf", "._.pnpm-CVYKr8x9.js"],
    ...[".env-CVYKr8x9.js", ".secrets-CVYKr8x9.js", ".git/.pnpm-CVYKr8x9.js", "node_modules/.pnpm-CVYKr8x9.js"],
  ].map((name) => `assets/${name}`);
  owner.save(Object.fromEntries(["index.html", ...chunks, ...others].map((name) => [`site/${name}`, name])));
  await owner.run("sync ~/site/");
  assertEquals(new Set(await owner.names()), new Set(["index.html", ...chunks].map((name) => `www/${name}`)));
  assertEquals(await statusesOf(owner, `/${chunks[0]}`), [200]);
});
