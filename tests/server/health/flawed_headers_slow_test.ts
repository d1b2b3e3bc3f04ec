/** A stored `_headers` with a mistake: the problem that it is, and the writes that end it. */
import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import { ruleBytesMax } from "../../../lib/files/site/path_table.ts";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import type { Input } from "../../../lib/ring/step.ts";
import { Driver } from "../../../lib/server/driver/driver.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { eventually } from "../../support/eventually.ts";
import { atPage, fill, statusesOf, statusFor } from "../access/site_ring.ts";
import { startSecond } from "../access/club.ts";
import { replaceMethod } from "../double.ts";
import { FakeWebhook } from "../fake_webhook.ts";

const valid = "/members/*\n  Basic-Auth: ada:pw\n";
const flawed = valid.slice(1);

/** Stores a file without any check, as an older release did. */
async function storeUnchecked(owner: Owner, [item, text]: readonly [string, string]): Promise<void> {
  const drivers = new Set<Driver>();
  using _ = replaceMethod(Driver.prototype, "handle", (handle) =>
    function (this: Driver, input: Input) {
      drivers.add(this);
      handle.call(this, input);
    });
  // A large body has to be in the store already.
  owner.save({ body: text });
  await owner.run("put ~/body");
  const [[driver], body] = [drivers, Buffer.from(text)];
  const file = { item, sha256: hash("sha256", body), size: body.length, contentType: "text/plain" };
  const stored = await driver?.request({ type: "PUT", ...file, ...(body.length <= inlineBytesMax && { body }) });
  assert(stored !== undefined && stored.answer.status < 300);
}

/** Deploys a site, checks that all is well, and then stores a `_headers` that closes it. */
async function closeSite(owner: Owner, text = flawed): Promise<void> {
  owner.save({ "site/index.html": "start", "site/members/a.html": "a", "site/staff/b.html": "b" });
  await owner.run("sync ~/site/");
  assertEquals(await problemsOf(owner), []);
  await storeUnchecked(owner, ["www/_headers", text]);
}

async function problemsOf(owner: Owner): Promise<readonly string[]> {
  const { health } = await owner.context().ask((client) => client.status({ withHealth: true }));
  return health?.problems.map(({ kind, names }) => `${kind} ${names}`) ?? ["no health"];
}

/** Runs a command. Returns its output, or its error. */
function attempt(owner: Owner, line: string): Promise<string> {
  return owner.run(line).then(({ output }) => output, (error) => String(error));
}

const repairs: Readonly<Record<string, (owner: Owner) => Promise<unknown>>> = {
  "a put": (owner) => owner.run("put ~/site/_headers --to www/"),
  "a deploy": (owner) => owner.run("sync ~/site/"),
  "a preview": async (owner) => {
    const [, id] = /ring publish (\w+)/.exec((await owner.run("sync ~/site/ --preview")).output) ?? [];
    await owner.run(`publish ${id}`);
  },
  "an upload over HTTP": (owner) => fill(owner, { "www/_headers": valid }),
  "a mirror": (owner) => owner.mirrorOnce("~/mirror --to www/").then(() => editInMirror(owner)),
  "a deploy with a key": (owner) => runWithKey(owner, "sync ~/site/"),
  "a put with a key": (owner) => runWithKey(owner, "put ~/site/_headers --to www/"),
};

async function editInMirror(owner: Owner): Promise<void> {
  owner.save({ "mirror/_headers": valid });
  await owner.mirrorOnce("~/mirror --to www/");
}

async function runWithKey(owner: Owner, line: string): Promise<void> {
  owner.logIn(await owner.addKey({ name: "ci", read: [], write: ["www/"] }));
  await owner.run(line).finally(() => owner.logIn());
}

for (const [way, repair] of Object.entries(repairs)) {
  testAsOwner(`a site that a flawed _headers has closed is a problem, until ${way} corrects it`, async (owner) => {
    await closeSite(owner);
    assertEquals([await statusesOf(owner, "/"), await problemsOf(owner)], [[401], ["headers www/_headers"]]);
    owner.save({ "site/_headers": valid, "mirror/.ringignore": "" });
    await repair(owner);
    assertEquals([await statusesOf(owner, "/", "/members/a.html"), await problemsOf(owner)], [[200, 401], []]);
    assertEquals(await statusFor(owner, ["ada:pw", "/members/a.html"]), 200);
  });
}

const flaws = {
  "a path without its slash": flawed,
  "passwords beside their path": "/members/* Basic-Auth: ada:pw",
  "UTF-16": [...valid].join("\0"),
  "many lines": `${flawed}#${"x".repeat(inlineBytesMax)}`,
  "too many lines": `${valid}#${"x".repeat(ruleBytesMax)}`,
};

for (const [flaw, text] of Object.entries(flaws)) {
  testAsOwner(`only valid passwords open a site whose _headers has ${flaw}`, async (owner) => {
    await closeSite(owner, text);
    const { exitCode, output } = await owner.run("status --check");
    assertEquals(exitCode, 1);
    assertMatch(output, /A mistake in _headers locks visitors out[^]*www\/_headers/);
    assertNotMatch(output, /All is well|--dismiss|ada:pw/);
    const refusal = /would lose its password: a mistake in www\/_headers locks visitors out of its folder/;
    for (const line of ["sync ~/site/ --yes", "delete www/_headers"]) assertMatch(await attempt(owner, line), refusal);
    for (const body of ["/*\n  X-A: 1", "# Basic-Auth: ada:pw", "/members/*\n  ! Basic-Auth"]) {
      assertMatch((await atPage(owner, "PUT /www/_headers", { body })).text, refusal, body);
    }
    assert(!(await statusesOf(owner, "/", "/members/a.html")).includes(200));
    await fill(owner, { "www/_headers": valid });
    assertEquals([await statusesOf(owner, "/", "/members/a.html"), await problemsOf(owner)], [[200, 401], []]);
  }, { onDisk: true });
}

testAsOwner("a correction has to keep the usable passwords of the flawed file", async (owner) => {
  await closeSite(owner, `/staff/*\n  Basic-Auth: grace:pw\n${flawed}`);
  owner.save({ "site/_headers": valid });
  for (const line of ["sync ~/site/ --yes", "put ~/site/_headers --to www/"]) {
    assertMatch(await attempt(owner, line), /keep the rule for \/staff\/\*/);
  }
  assertEquals(await statusesOf(owner, "/staff/b.html"), [401]);
});

testAsOwner("each flawed _headers of a public folder is named, and needs its own correction", async (owner) => {
  await closeSite(owner);
  await fill(owner, { "shop/index.html": "shop", "shop/members/a.html": "a" });
  for (const folder of ["www/staff/", "shop/", "old/"]) await storeUnchecked(owner, [`${folder}_headers`, flawed]);
  assertEquals(await problemsOf(owner), ["headers www/_headers,www/staff/_headers"]);
  await fill(owner, { "www/_headers": valid });
  await owner.set("public shop/");
  assertEquals(await problemsOf(owner), ["headers shop/_headers,www/staff/_headers"]);
  owner.save({ "site/_headers": `${valid}\n` });
  assertMatch(await attempt(owner, "sync ~/site/ --yes"), /a mistake in www\/staff\/_headers/);
  await fill(owner, { "shop/_headers": valid, "www/staff/_headers": "/*\n  Basic-Auth: grace:pw" });
  assertEquals(await statusesOf(owner, "/shop/", "/shop/members/a.html", "/staff/b.html"), [200, 401, 401]);
  assertEquals(await problemsOf(owner), []);
  await storeUnchecked(owner, ["_headers", flawed]);
  assertEquals([await statusesOf(owner, "/"), await problemsOf(owner)], [[401], ["headers _headers"]]);
  await fill(owner, { "_headers": valid });
  assertEquals([await statusesOf(owner, "/"), await problemsOf(owner)], [[200], []]);
});

testWithoutSite("without a site folder, a flawed _headers is a problem, too", async (owner) => {
  owner.save({ "site/index.html": "start", "site/members/a.html": "a" });
  await owner.run("sync ~/site/");
  await storeUnchecked(owner, ["_headers", flawed]);
  assertEquals(await problemsOf(owner), ["headers _headers"]);
  owner.save({ "site/_headers": valid });
  await owner.run("sync ~/site/");
  assertEquals([await statusesOf(owner, "/", "/members/a.html"), await problemsOf(owner)], [[200, 401], []]);
});

testAsOwner("a rule without a login that works is a problem that can be dismissed", async (owner) => {
  await fill(owner, { "www/index.html": "start", "www/_headers": "/*\n  Basic-Auth: ada:my secret" });
  const { output } = await owner.run("status");
  assertMatch(output, /line 1 has no login/);
  await owner.run(`status ${/--dismiss \w+/.exec(output)}`);
  assertEquals(await problemsOf(owner), []);
});

testAsOwner("the alarm names no file, and is followed by an all-clear", async (owner) => {
  await using webhook = new FakeWebhook();
  await closeSite(owner);
  const notify = { url: webhook.url, lookMs: 10, settleMs: 50 };
  await using stack = new AsyncDisposableStack();
  stack.adopt(await startSecond(owner, { previous: owner.ring.server().address, notify }), (server) => server.stop());
  const sent = (text: string) => eventually(() => webhook.texts.join().includes(text), { what: text });
  await sent("A mistake in _headers locks visitors out");
  await fill(owner, { "www/_headers": valid });
  await sent("No mistake in _headers locks visitors out any more");
  assertNotMatch(webhook.texts.join(), /www|members|ada/);
});

testAsOwner("a stored path with a final colon closes only its folder, and keeps its password", async (owner) => {
  await closeSite(owner, "/members:\n  Basic-Auth: ada:pw");
  assertEquals([await statusesOf(owner, "/", "/members/a.html"), await problemsOf(owner)], [[200, 401], []]);
  assertEquals(await statusFor(owner, ["ada:pw", "/members/a.html"]), 200);
  const answerTo = async (path: string) =>
    (await atPage(owner, "PUT /www/_headers", { body: `${path}\n  Basic-Auth: ada:new` })).text;
  assertMatch(await answerTo("/members:"), /remove the colon/);
  assertMatch(await answerTo("/members"), /keep the rule for \/members\/\*/);
  await answerTo("/members/*");
  assertEquals(await statusFor(owner, ["ada:new", "/members/a.html"]), 200);
});
