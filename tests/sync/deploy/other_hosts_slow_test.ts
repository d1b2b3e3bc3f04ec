/** A deploy does not publish the server code or the settings of another host. */
import { assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { ask } from "../../web/exchange.ts";
import { portOf } from "../../features/s3/s3_ring.ts";

const chunk = "_worker.js/chunks/env.3f9a2c1b.mjs";
const ofHosts = [chunk, "_worker.js/index.js", "netlify.toml", "wrangler.toml"];
const ofSite = ["_worker.json", "docs/_worker.js", "docs/netlify.toml", "index.html", "worker.js"];
const build = Object.fromEntries([...ofHosts, ...ofSite].map((name) => [`dist/${name}`, name]));

const cases: readonly { flags?: string; ignore?: string; to?: string; uploaded: readonly string[] }[] = [
  { uploaded: [] },
  { to: "www/shop/", uploaded: [] },
  { ignore: "!*.js\n!*.toml", uploaded: [] },
  { ignore: "!_worker.js", uploaded: ofHosts.slice(0, 2) },
  { ignore: "!_worker.js/\n!/netlify.toml", uploaded: ofHosts.slice(0, 3) },
  { flags: " --all", uploaded: ofHosts },
  { to: "projects/", uploaded: ofHosts },
];

for (const { uploaded, ...given } of cases) {
  testAsOwner(
    `a deploy with ${JSON.stringify(given)} uploads ${uploaded.length} files of other hosts`,
    async (owner) => {
      const { flags = "", ignore, to = "www/" } = given;
      owner.save({ ...build, ...ignore && { "dist/.ringignore": ignore } });
      for (const _run of [1, 2]) {
        const { output, exitCode } = await owner.run(`sync ~/dist/ --to ${to}${flags}`);
        assertEquals([exitCode, /Left out .*wrangler\.toml/.test(output)], [0, uploaded !== ofHosts]);
        assertNotMatch(output, /already/);
      }
      assertEquals(await owner.names(), [...ofSite, ...uploaded].map((name) => to + name).sort());
    },
  );
}

testAsOwner("a deploy names such files that are published, with a command that deletes them", async (owner) => {
  owner.save(build);
  await owner.run("sync ~/dist/ --all");
  owner.save({ [`dist/${chunk}`]: undefined, "dist/.ringignore": "netlify.toml" });
  const command = "delete www/_worker.js/ www/netlify.toml www/wrangler.toml";
  for (const flag of ["--dry-run", "--preview", "--quiet"]) {
    const { output } = await owner.run(`sync ~/dist/ ${flag}`);
    assertMatch(output, /already published: .* Change any keys/);
    assertStringIncludes(output, `ring ${command}\n`);
  }
  await owner.run(command);
  for (const name of ofHosts) assertEquals((await ask(portOf(owner.ring), `/${name}`)).status, 404, name);
  assertNotMatch((await owner.run("sync ~/dist/")).output, /already/);
});

testWithoutSite("without a site folder, only a private folder gets such files", async (owner) => {
  owner.save({ "dist/index.html": "start", "dist/_worker.js": "code" });
  await owner.mark("work/");
  await owner.run("sync ~/dist/");
  await owner.run("sync ~/dist/ --to work/a/");
  await owner.assertFiles({ public: ["index.html"], private: ["work/a/_worker.js", "work/a/index.html"] });
});
