/** The commands for a site say what will not work, and what to do about it. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { testAsOwner, testWithoutSite } from "../owner.ts";

testWithoutSite("a preview warns of a service worker, in its files or in the live site", async (owner) => {
  const warns = async () => /service worker/.test((await owner.run("sync ~/site/ --preview")).output);
  owner.save({ "site/index.html": "plain" });
  assertEquals(await warns(), false);
  owner.save({ "site/app.js": "navigator.serviceWorker?.register('/offline.js')" });
  assertEquals(await warns(), true);
  owner.save({ "site/app.js": undefined });
  await owner.send({ method: "PUT", target: "/sw.js", body: "" });
  assertEquals(await warns(), true);
});

testWithoutSite("a deploy to a folder that is no site names the rules that will not apply", async (owner) => {
  owner.save({ "site/_redirects": "/a /b\n", "site/_headers": "/*\n  Basic-Auth: ada:secret\n" });
  const ignored = async (flags: string) =>
    (await owner.run(`sync ~/site/ ${flags}`)).output.match(/(?<=will ignore .*\/)_\w+/g) ?? [];
  assertEquals(await ignored("--to docs/"), ["_redirects"]);
  owner.save({ "site/_headers": "/*\n  Basic-Auth: ada:secret\n  X-Frame-Options: DENY\n" });
  assertEquals((await ignored("--to docs/")).toSorted(), ["_headers", "_redirects"]);
  assertEquals(await ignored("--to docs/ --dry-run").then(({ length }) => length), 2);
  assertEquals(await ignored("--to / --yes"), []);
});

testWithoutSite("a deploy names the remedy for an empty folder that is in its way", async (owner) => {
  await owner.send({ method: "MKCOL", target: "/contact/" });
  owner.save({ "site/contact": "a page", "site/index.html": "home" });
  const { output: message } = await owner.run("sync ~/site/");
  const [, remedy = ""] = /`ring (delete .*?)`/.exec(message) ?? [];
  assert(remedy !== "", message);
  await owner.run(remedy);
  await owner.run("sync ~/site/");
  assertEquals(await owner.names(), ["contact", "index.html"]);
});

testWithoutSite("printed addresses have the path of --site-url", async (owner) => {
  owner.save({ "site/index.html": "home" });
  const { output } = await owner.run("sync ~/site/ --to docs/ --preview");
  assertMatch(output, /https:\/\/a\.org\/files\/_ring\/preview\/\w+\/docs\//);
  assertMatch((await owner.run("sync ~/site/")).output, /https:\/\/a\.org\/files\/$/m);
}, { web: { siteUrl: "https://a.org/files/" } });

for (const hasSecret of [true, false]) {
  const ring = `a ring ${hasSecret ? "with" : "without"} a secret`;
  testWithoutSite(`a plain PUT with x-amz-acl: private makes no public file in ${ring}`, async (owner) => {
    const headers = { "x-amz-acl": "private" };
    const status = await owner.send({ method: "PUT", target: "/a", body: "a", headers });
    assertEquals(status, hasSecret ? 201 : 501);
    await owner.assertFiles(hasSecret ? { private: ["a"] } : {});
  }, { hasSecret });
}

testAsOwner("`ring get` and `ring key add` suggest the name that was meant", async (owner) => {
  owner.save({ "site/index.html": "home", "Photos/a.jpg": "a" });
  await owner.run("sync ~/site/");
  await owner.run("put ~/Photos");
  await assertRejects(() => owner.run("get index.html"), Error, 'did you mean "www/index.html"?');
  for (
    const [folder, meant] of [["Fotos/", "Photos/"], ["photos/", "Photos/"], ["Photos/"], ["Photos/new/"], ["backups/"]]
  ) {
    assertEquals(/you meant "(.*)"/.exec((await owner.run(`key add ada --read ${folder}`)).output)?.[1], meant);
  }
});
