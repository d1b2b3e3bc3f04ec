/** The domains, settings and marks of sites in a backup. */
import { assertEquals, assertRejects } from "@std/assert";
import { type Hosting, passwordRule, testHosting, untilEqual } from "../../server/domains/hosting.ts";

/** Replaces the ring by the new server `b`. */
async function startNewRing(hosting: Hosting, domains: readonly string[] = []): Promise<void> {
  await hosting.stop("a");
  await hosting.start("b", { domains });
}

/** Makes a backup as of 2.0.0: `staging/` has the password of `www/`, and there are no records and marks. */
async function backUpStaging(hosting: Hosting): Promise<void> {
  await hosting.start("a");
  await hosting.deploy("www/", { "index.html": "club", "_headers": passwordRule() });
  await hosting.deploy("staging/", { "index.html": "secret" });
  await hosting.ring("public staging/ --yes");
  await hosting.ring("backup ~/backup");
}

testHosting("a new ring gets the sites of a backup, and they stay apart", async (hosting) => {
  await hosting.start("a");
  await hosting.addTwoSites();
  await hosting.ring("domain add old.test");
  await hosting.ring("backup ~/backup");
  await hosting.deploy("www/", { "index.html": "club", "_headers": passwordRule() });
  for (const line of ["add shop.test --www --spa", "remove old.test"]) await hosting.ring(`domain ${line}`);
  await hosting.ring("backup ~/backup");
  const records = await hosting.records();

  await startNewRing(hosting);
  await hosting.ring("restore / --from ~/backup --yes");
  assertEquals(await hosting.records(), records);
  const answers = { "club.test/": 401, "shop.test/missing": "shop", "www.shop.test/": 308, "old.test/": 421 };
  await hosting.assertAnswers(answers, "b");
  const { apart, namedOnly } = await hosting.status();
  assertEquals([apart, namedOnly], [["shop/"], ["shop/"]]);
  await untilEqual(
    () => hosting.ring("domain"),
    "club.test  www/\nshop.test  shop/  --spa\nwww.shop.test  -> shop.test\n",
  );
});

testHosting("a restore undoes no later command about domains, and that of a folder restores none", async (hosting) => {
  await hosting.start("a");
  await hosting.addTwoSites();
  await hosting.ring("backup ~/backup");
  for (const line of ["remove shop.test", "set club.test --spa"]) await hosting.ring(`domain ${line}`);
  await hosting.ring("restore / --from ~/backup --yes");
  await hosting.assertAnswers({ "shop.test/": 421, "club.test/missing": "club" });

  await startNewRing(hosting);
  await hosting.ring("restore shop/ --from ~/backup --yes");
  assertEquals(await hosting.records(), {});
});

for (const isAddedFirst of [true, false]) {
  const when = isAddedFirst ? "before" : "after";
  testHosting(
    `a staging folder without marks keeps its password, with a domain from ${when} the restore`,
    async (hosting) => {
      await backUpStaging(hosting);
      await startNewRing(hosting);
      const lines = ["restore / --from ~/backup --yes", `domain add staging.test --folder staging/ ${hosting.agreed}`];
      for (const line of isAddedFirst ? lines.toReversed() : lines) await hosting.ring(line);
      await hosting.assertAnswers({ "staging.test/": 401, "club.test/": 401, "club.test/staging/": 401 }, "b");
      assertEquals((await hosting.status()).apart ?? [], []);
    },
  );
}

testHosting("a staging folder without marks keeps its password at a new server with --domain", async (hosting) => {
  await backUpStaging(hosting);
  await startNewRing(hosting, ["club.test", "staging.test=staging/"]);
  await hosting.ring("restore / --from ~/backup --yes");
  await hosting.start("c");
  await hosting.until({ "staging.test/": 401, "club.test/staging/": 401 }, ["c"]);
  const { apart = [], namedOnly = [] } = await hosting.status();
  assertEquals([apart, namedOnly], [[], []]);
});

for (const path of ["/", "staging/"]) {
  testHosting(`a restore of ${path} opens no file of a staging folder that is apart by now`, async (hosting) => {
    await backUpStaging(hosting);
    for (const line of ["delete staging/ --yes", "private staging/"]) await hosting.owner.run(line);
    await hosting.ring(`domain add staging.test --folder staging/ ${hosting.agreed}`);
    await hosting.deploy("staging/", { "index.html": "open" });
    await hosting.assertAnswers({ "staging.test/": "open" });
    const restoring = hosting.ring(`restore ${path} --from ~/backup --yes`);
    // The restore of a single folder ends no mark.
    if (path === "/") await restoring;
    else await assertRejects(() => restoring, Error, "password");
    await hosting.assertAnswers({ "staging.test/": path === "/" ? 401 : "open" });
  });
}

testHosting("a restore that brings the password back ends the mark in the same change", async (hosting) => {
  await backUpStaging(hosting);
  await hosting.deploy("www/", { "index.html": "club", "_headers": "/*\n  ! Basic-Auth\n" });
  await hosting.ring(`domain add staging.test --folder staging/ ${hosting.agreed}`);
  await hosting.deploy("staging/", { "index.html": "open" });
  await untilEqual(async () => (await hosting.status()).apart, ["staging/"]);
  await hosting.ring("restore / --from ~/backup --yes");
  await hosting.assertAnswers({ "staging.test/": 401 });
  assertEquals((await hosting.status()).apart ?? [], []);
});
