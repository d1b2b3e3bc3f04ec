/** The marks that keep sites apart: when they begin and end, and that they give no file a reader. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { type Hosting, passwordRule, testHosting, untilEqual } from "../domains/hosting.ts";

/** Waits until the published folders have these marks. */
function untilMarks(hosting: Hosting, expected: { apart?: string[]; namedOnly?: string[] }): Promise<void> {
  return untilEqual(async () => {
    const { apart = [], namedOnly = [] } = await hosting.status();
    return { apart, namedOnly };
  }, { apart: [], namedOnly: [], ...expected });
}

/**
 * Adds a site with a password of its own, and waits until it is apart. The server has then looked at the other folders,
 * as it follows the order of their names.
 */
async function addLastSite(hosting: Hosting): Promise<void> {
  await hosting.deploy("zoo/", { "index.html": "zoo", "_headers": passwordRule("/*", "grace:hopper") });
  await hosting.ring("public zoo/ --yes");
  await hosting.ring("domain add zoo.test --folder zoo/");
  await untilEqual(async () => (await hosting.status()).apart?.includes("zoo/"), true);
}

testHosting("a folder with a domain gets its marks in the change that publishes it", async (hosting) => {
  await hosting.start("a", { domains: ["club.test", "shop.test=shop/"] });
  await hosting.deploy("shop/", { "index.html": "shop" });
  await hosting.ring("public shop/ --yes");
  const { apart, namedOnly } = await hosting.status();
  assertEquals([apart, namedOnly], [["shop/"], ["shop/"]]);
});

testHosting("a new site is apart, although the first one has a password", async (hosting) => {
  await hosting.start("a");
  await hosting.deploy("www/", { "index.html": "club", "_headers": passwordRule() });
  await hosting.deploy("shop/", { "index.html": "shop" });
  await hosting.ring(`domain add shop.test --folder shop/ --yes ${hosting.agreed}`);
  await hosting.assertAnswers({ "shop.test/": "shop", "club.test/": 401 });
});

testHosting("a staging folder keeps the password of the first site until it has its own", async (hosting) => {
  await hosting.start("a");
  await hosting.deploy("www/", { "index.html": "club", "_headers": passwordRule() });
  await hosting.deploy("staging/", { "index.html": "staging" });
  await hosting.ring("public staging/ --yes");
  const output = await hosting.ring(`domain add staging.test --folder staging/ ${hosting.agreed}`);
  assertStringIncludes(output, "staging.test  staging/  (the passwords of www/ count for it)");
  await addLastSite(hosting);
  await hosting.assertAnswers({ "staging.test/": 401 });

  await hosting.deploy("staging/", { "index.html": "staging", "_headers": passwordRule("/*", "grace:hopper") });
  await untilMarks(hosting, { apart: ["staging/", "zoo/"], namedOnly: ["staging/", "zoo/"] });
  await hosting.assertAnswers({ "staging.test/": 401 });
  await hosting.deploy("staging/", { "index.html": "staging", "_headers": "/*\n  ! Basic-Auth\n" });
  await hosting.assertAnswers({ "staging.test/": "staging", "club.test/": 401 });
});

const rules: readonly (readonly [path: string, reaches: boolean])[] = [
  ["/staging/later/*", true],
  ["/:site/later/*", true],
  ["/stag*", true],
  ["/*.pdf", true],
  ["/staging/b%C3%BCro/:name", true],
  ["/members/*", false],
];

for (const [path, reaches] of rules) {
  testHosting(
    `a password for ${path} ${reaches ? "may reach a later file" : "leaves a folder apart"}`,
    async (hosting) => {
      await hosting.start("a");
      await hosting.deploy("staging/", { "index.html": "staging" });
      await hosting.ring("public staging/ --yes");
      await hosting.deploy("www/", { _headers: passwordRule(path) });
      await hosting.ring(`domain add staging.test --folder staging/ ${hosting.agreed}`);
      await addLastSite(hosting);
      assertEquals((await hosting.status()).apart, reaches ? ["zoo/"] : ["staging/", "zoo/"]);
    },
  );
}

testHosting("the marks end when a folder without a domain becomes private, and no earlier", async (hosting) => {
  await hosting.start("a");
  await hosting.addTwoSites();
  await hosting.deploy("www/", { "index.html": "club", "_headers": passwordRule() });
  for (const line of ["private shop/", "public shop/ --yes"]) await hosting.ring(line);
  await hosting.assertAnswers({ "shop.test/": "shop" });
  await hosting.ring("domain remove shop.test");
  await untilMarks(hosting, { apart: ["shop/"], namedOnly: ["shop/"] });
  for (const line of ["private shop/", "public shop/ --yes"]) await hosting.ring(line);
  await untilMarks(hosting, {});
  await hosting.assertAnswers({ "club.test/shop/": 401 });
});

testHosting("the marks end when a private folder loses its domain", async (hosting) => {
  await hosting.start("a");
  await hosting.addTwoSites();
  for (const line of ["private shop/", "domain remove shop.test", "public shop/ --yes"]) await hosting.ring(line);
  await hosting.assertAnswers({ "club.test/shop/": "shop" });
});

testHosting("the marks end with the site folder", async (hosting) => {
  await hosting.start("a");
  await hosting.addTwoSites();
  // The shop has no password to lose.
  await hosting.deploy("www/", { "index.html": "club", "_headers": passwordRule() });
  await hosting.ring("site --off --yes");
  const marks = await hosting.owner.context().ask((client) => Array.fromAsync(client.list("_ring/")));
  assertEquals(marks.filter(({ name }) => /\/(apart|named-only)\//.test(name)), []);
  await hosting.assertAnswers({ "shop.test/": "shop" });
});

testHosting("an exemption of the first site unlocks no file that a merge has locked in another", async (hosting) => {
  const { owner } = hosting;
  await hosting.start("a");
  await hosting.start("b");
  await hosting.addTwoSites();
  // The notes of `www/` count for this folder.
  await hosting.ring("public media/ --yes");
  await hosting.deploy("shop/", { "vip/a.txt": "old", "_headers": passwordRule("/vip/*") });
  await hosting.stop("b");
  owner.save({ "new.txt": "secret" });
  await hosting.ring("put ~/new.txt --to shop/vip/");
  await hosting.stop("a");
  await hosting.start("b");
  await hosting.ring("delete shop/ --yes");
  await hosting.start("a");
  await untilEqual(() => owner.names(), ["shop/vip/new.txt", "www/index.html"]);
  await hosting.until({ "shop.test/vip/a.txt": 404, "shop.test/vip/new.txt": 401 }, ["a", "b"]);

  for (const path of ["/shop/vip/*", "/:site/vip/*", "/*"]) {
    await hosting.deploy("www/", { "index.html": "club", "_headers": `${path}\n  ! Basic-Auth\n` });
    for (const at of ["a", "b"]) await hosting.assertAnswers({ "shop.test/vip/new.txt": 401 }, at);
  }
});

for (const path of ["/*", "/:folder/a.txt", "/*/a.txt", "/m*"]) {
  testHosting(
    `beside a site that is apart, the end of a password for ${path} opens a folder inside the first site`,
    async (hosting) => {
      await hosting.start("a");
      await hosting.ring(`domain add music.test --folder music/ ${hosting.agreed}`);
      await hosting.ring("public media/ --yes");
      await hosting.deploy("www/", { _headers: passwordRule(path) });
      await hosting.deploy("media/", { "a.txt": "media" });
      await hosting.assertAnswers({ "club.test/media/a.txt": 401 });
      await hosting.deploy("www/", { _headers: `${path}\n  ! Basic-Auth\n` });
      await hosting.assertAnswers({ "club.test/media/a.txt": "media" });
    },
  );
}
