/** The lines that exempt another public folder from the site's password end no password that this folder has set. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { mountFolder, openStore } from "../../features/buckets/mounted_ring.ts";
import { atPage, fill, statusesOf } from "./site_ring.ts";

const ruleFor = (path: string) => `${path}\n  Basic-Auth: ada:secret\n`;
const consentFor = (path: string) => `${path}\n  ! Basic-Auth\n`;
const lost = "would lose its password";

/** Runs commands, and returns the output or the error of the last one. */
async function run(owner: Owner, ...lines: readonly string[]): Promise<string> {
  let said = "";
  for (const line of lines) said = await owner.run(line).then(({ output }) => output, String);
  return said;
}

/** Gives the site these rules, and `b/staff/` a password of its own. */
async function prepare(owner: Owner, rules: string): Promise<void> {
  await fill(owner, { "www/index.html": "club", "www/_headers": rules });
  owner.save({ "b/index.html": "bread", "b/staff/pay": "wages", "b/staff/_headers": ruleFor("/*") });
  await run(owner, "public b/", "sync ~/b/ --to b/");
}

async function undoWithoutRules(owner: Owner, line: string): Promise<string> {
  await run(owner, line);
  const [, id] = /^(\w+) .*b\/staff\/pay/m.exec(await run(owner, "log")) ?? [];
  return run(owner, "delete b/staff/_headers", `undo ${id} --yes`);
}

const restore = "restore b/staff/pay --deleted --yes";
const overDav = (line: string) => async (owner: Owner) =>
  (await atPage(owner, line, { headers: { Destination: "/b/pay" } })).text;

const ways: Readonly<Record<string, (owner: Owner) => Promise<string>>> = {
  "a restore": (owner) => run(owner, "delete b/staff/", restore),
  "a restore after a purge of _headers": (owner) =>
    run(owner, "delete b/staff/", "purge b/staff/_headers --yes", restore),
  "a restore to a time": (owner) =>
    run(owner, "delete b/staff/", `restore b/staff/pay --at ${new Date().toISOString()}`),
  "the undo of a deletion": (owner) => undoWithoutRules(owner, "delete b/staff/pay"),
  "the undo of a move to a private folder": (owner) => undoWithoutRules(owner, "move b/staff/pay notes/pay"),
  "a restore from a backup": async (owner) => {
    await run(owner, "backup ~/backup", "delete b/staff/");
    await fill(owner, { "b/staff/_headers": "# none\n" });
    return run(owner, "restore b/staff/pay --from ~/backup --yes");
  },
  "a move": (owner) => run(owner, "move b/staff/pay b/pay"),
  "a move over WebDAV": overDav("MOVE /b/staff/pay"),
  "a copy over WebDAV": overDav("COPY /b/staff/pay"),
  "a deploy": async (owner) => {
    await fill(owner, { "www/_headers": consentFor("/b/staff/*") });
    owner.save({ "b/staff/_headers": undefined });
    return run(owner, "sync ~/b/ --to b/ --yes");
  },
  "a rename in a mirror": async (owner) => {
    await using mirror = await owner.mirror("~/mirror --to b/");
    Deno.renameSync(owner.path("mirror/staff/pay"), owner.path("mirror/pay"));
    await mirror.says(/lose its password|Everybody can now/);
    return mirror.output;
  },
};

for (const [way, play] of Object.entries(ways)) {
  testAsOwner(`the site's _headers does not let ${way} end the password of another folder`, async (owner) => {
    await prepare(owner, ruleFor("/*.pdf") + consentFor("/b/*"));
    assertStringIncludes(await play(owner), lost);
    assertEquals((await statusesOf(owner, "/b/staff/pay", "/b/pay")).includes(200), false);
  });
}

testAsOwner("a refused restore names the _headers that can consent", async (owner) => {
  await prepare(owner, ruleFor("/*") + consentFor("/b/*"));
  assertStringIncludes(await run(owner, "delete b/staff/", restore), "add its path to b/_headers");
  await fill(owner, { "b/_headers": consentFor("/staff/pay") });
  await run(owner, restore);
  assertEquals(await statusesOf(owner, "/b/staff/pay"), [200]);
});

testAsOwner("the site's _headers consents for its own folder, and for passwords from outside", async (owner) => {
  await prepare(owner, ruleFor("/*") + consentFor("/b/*") + consentFor("/pay"));
  await fill(owner, { "_headers": ruleFor("/b/old"), "b/old": "old", "www/plan": "plan" });
  await run(owner, "delete b/old", "delete _headers", "restore b/old --deleted --yes");
  await run(owner, "move b/staff/pay www/pay", "move www/plan b/plan");
  assertEquals(await statusesOf(owner, "/b/old", "/pay", "/b/plan"), [200, 200, 200]);
});

testAsOwner("the site's _headers consents for a bucket, unless the folder around the bucket can", async (owner) => {
  await using store = await openStore();
  await prepare(owner, ruleFor("/*") + consentFor("/b/*") + consentFor("/films/*"));
  for (const folder of ["films/", "b/films/"]) {
    const mount = { folder, prefix: folder, secret: owner.secret };
    await owner.context().ask((client) => mountFolder({ client, store }, mount));
  }
  await run(owner, "public films/");
  const copy = (Destination: string) => atPage(owner, "COPY /b/staff/pay", { headers: { Destination } });
  assertStringIncludes((await copy("/b/films/pay")).text, "write the rule into b/_headers");
  await copy("/films/pay");
  assertEquals(await statusesOf(owner, "/b/films/pay", "/films/pay"), [404, 200]);
});

testAsOwner("a deleted file of another public folder does not come back without the site's password", async (owner) => {
  await fill(owner, {
    "www/index.html": "club",
    "www/_headers": ruleFor("/b/staff/*"),
    "b/a": "a",
    "b/staff/pay": "1",
  });
  await run(owner, "public b/", "delete b/staff/pay", "delete www/_headers");
  assertStringIncludes(await run(owner, "restore b/staff/pay --deleted --yes"), lost);
  assertEquals(await statusesOf(owner, "/b/staff/pay"), [404]);
  await fill(owner, { "www/_headers": consentFor("/b/staff/*") });
  await run(owner, "restore b/staff/pay --deleted --yes");
  assertEquals(await statusesOf(owner, "/b/staff/pay"), [200]);
});
