/** `members/_headers` protects `members.html`, the start page that Astro and Next write beside the folder. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { factOf } from "../../../lib/protocol/records/facts.ts";
import { lastRelease } from "../../../lib/protocol/wire/last_release.ts";
import { ServerNames } from "../../../lib/server/peers/server_names.ts";
import { findRecord } from "../../../lib/sync/ring_files.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { assertRefused } from "../../support/refusals.ts";
import { replaceMethod } from "../double.ts";
import { statusesOf, statusFor } from "./site_ring.ts";

const [ada, grace] = ["ada:secret", "grace:hopper"];
const rule = (path: string, logins = ada) => `${path}\n  Basic-Auth: ${logins}\n`;
const consent = (path: string) => `${path}\n  ! Basic-Auth\n`;
const pages = { "index.html": "start", "members.html": "news", "members.html.gz": "packed", "members/a.html": "a" };
const site = { ...pages, "members/_headers": rule("/*") };

async function deploy(owner: Owner, texts: Readonly<Record<string, string | undefined>>): Promise<string> {
  for (const [name, text] of Object.entries(texts)) owner.save({ [`site/${name}`]: text });
  return (await owner.run("sync ~/site/ --yes")).output;
}

/** The statuses of the page for a visitor, for Ada, and for Grace. */
async function statusesOfPage(owner: Owner): Promise<readonly number[]> {
  const withLogins = [ada, grace].map((login) => statusFor(owner, [login, "/members.html"]));
  return [...await statusesOf(owner, "/members.html"), ...await Promise.all(withLogins)];
}

const [forAda, forGrace, forAll] = [[401, 200, 401], [401, 401, 200], [200, 200, 200]];

for (const [kind, test] of [["www/", testAsOwner], ["/", testWithoutSite]] as const) {
  test(`with the site ${kind}, a new password closes the page, and its end opens it`, async (owner) => {
    await deploy(owner, pages);
    assertStringIncludes(await deploy(owner, site), "members.html");
    assertEquals(await statusesOf(owner, "/members", "/members.html.gz", "/"), [401, 401, 200]);
    await deploy(owner, { "members.html": "written with the password" });
    assertEquals(await statusesOfPage(owner), forAda);
    assertStringIncludes(await deploy(owner, { "members/_headers": consent("/*") }), "members.html");
    assertEquals(await statusesOfPage(owner), forAll);
  });

  test(`with the site ${kind}, only a rule that names the page opens it alone`, async (owner) => {
    await deploy(owner, { ...site, "_headers": consent("/*") + consent("/members/*") });
    assertEquals(await statusesOfPage(owner), forAda);
    for (
      const rules of [{ "_headers": consent("/members.html") }, {
        "members/_headers": rule("/*") + consent("/index.html"),
      }]
    ) {
      await deploy(owner, rules);
      assertEquals([await statusesOfPage(owner), await statusesOf(owner, "/members/a")], [forAll, [401]]);
      await deploy(owner, { ...site, "_headers": "" });
      assertEquals(await statusesOfPage(owner), forAda);
    }
  });

  test(`with the site ${kind}, the page does not outlast the password of its folder`, async (owner) => {
    await deploy(owner, site);
    assertStringIncludes(await deploy(owner, { "members": undefined }), "is the start page of");
    assertEquals(await statusesOfPage(owner), forAda);
    await deploy(owner, { "_headers": consent("/members.html") });
    assertEquals([await statusesOfPage(owner), await statusesOf(owner, "/members/a")], [forAll, [404]]);
  });

  test(`with the site ${kind}, the rule can move between the folder and the top`, async (owner) => {
    await deploy(owner, { ...pages, "_headers": rule("/members/*") });
    await deploy(owner, { ...site, "_headers": undefined });
    assertEquals(await statusesOfPage(owner), forAda);
    await deploy(owner, { "members.html": "next" });
    await deploy(owner, { "members/_headers": undefined, "_headers": rule("/members/*") });
    assertEquals(await statusesOfPage(owner), forAda);
  });

  test(`with the site ${kind}, an outer password for the page keeps the inner logins out`, async (owner) => {
    await deploy(owner, site);
    assertStringIncludes(await deploy(owner, { "_headers": rule("/*", grace) }), "members.html");
    assertEquals(await statusesOfPage(owner), forGrace);
    await deploy(owner, { "_headers": consent("/*") });
    assertEquals(await statusesOfPage(owner), forAda);
  });
}

testAsOwner("the page cannot be moved or restored to where it would be public", async (owner) => {
  await deploy(owner, site);
  const earlier = new Date().toISOString();
  await assertRefused(() => owner.run("move www/members.html www/news.html"), "losesPassword");
  await deploy(owner, { "members": undefined, "members.html": undefined, "members.html.gz": undefined });
  await assertRefused(() => owner.run(`restore www/members.html --at ${earlier}`), "losesPassword");
  assertEquals(await owner.names(), ["www/index.html"]);
});

testAsOwner("a key for the folder alone deploys it", async (owner) => {
  await deploy(owner, site);
  owner.logIn(await owner.addKey({ name: "ci", read: [], write: ["www/members/"] }));
  owner.save({ "site/members/_headers": rule("/*", grace) });
  const { exitCode, output } = await owner.run("sync ~/site/members/ --to www/members/");
  assertEquals([exitCode, /Cannot|cannot/.test(output)], [0, false], output);
  assertEquals(await statusesOfPage(owner), forGrace);
});

testAsOwner("beside a server of the last release, a deploy warns of the page, which gets no lock", async (owner) => {
  const guardedOf = async (name: string) => {
    const record = await owner.context().ask((client) => findRecord(client, name));
    return record && factOf(record, "guarded");
  };
  {
    using _ = replaceMethod(ServerNames.prototype, "withName", () => (member) => ({ ...member, version: lastRelease }));
    assertStringIncludes(await deploy(owner, site), 'may have the text of its pages: "www/members.html"');
    assertEquals(await guardedOf("www/members.html"), undefined);
  }
  assertEquals((await deploy(owner, { "members.html": "next" })).includes("may have the text"), false);
  assertEquals(await guardedOf("www/members.html"), 0);
});
