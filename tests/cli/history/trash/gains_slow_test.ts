/** The links and keys that gain files by a move or a restore: in dry runs, commands, mirrors and the page's routes. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import type { Gain } from "../../../../lib/protocol/requests.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../owner.ts";
import { useTerminal } from "../../terminal.ts";
import { askPage, put } from "./household.ts";

const share = "key add oma --link --read album/ --json";
const crop = "put ~/tax/a --as album/cake";

/** Runs commands that are separated by semicolons. */
async function type(owner: Owner, lines: string): Promise<void> {
  for (const line of lines.split("; ").filter(Boolean)) await owner.run(line);
}

/** Gains as in `oma: album/a album/b, 1 before`. */
function textOf(gains: readonly Gain[] = []): string {
  return gains.map(({ name = "guests", names, deletedBefore }) =>
    `${name}: ${names.join(" ")}${deletedBefore ? `, ${deletedBefore} before` : ""}`
  ).join("; ");
}

/** The commands before, the command, and its gains. `THEN` is the time at which all files were there. */
const cases = [
  [share, "move tax/a album/", "oma: album/a"],
  [share, "move tax/ album/tax/", "oma: album/tax/a"],
  [`${share}; delete album/cake`, "undo", "oma: album/cake"],
  [`${share}; move album/cake tax/`, "undo", "oma: album/cake"],
  [`${share}; delete album/`, "restore album/ --deleted", "oma: album/cake album/passport"],
  [`delete album/passport; ${share}`, "restore album/ --deleted", "oma: album/passport, 1 before"],
  [`move album/passport tax/; ${share}`, "restore / --at THEN", "oma: album/passport, 1 before"],
  [
    `delete album/passport; ${share}; delete album/`,
    "restore album/ --deleted",
    "oma: album/passport album/cake, 1 before",
  ],
  [`delete album/passport; ${share}; move album/ party/`, "restore / --at THEN", "oma: album/passport, 1 before"],
  [`backup ~/b; delete album/passport; ${share}`, "restore album/ --from ~/b", "oma: album/passport, 1 before"],
  [`${crop}; ${share}`, "restore album/ --at THEN", "oma: album/cake, 1 before"],
  [`${crop}; move album/cake album/tart; ${share}`, "restore album/tart --at THEN", "oma: album/tart, 1 before"],
  [
    `move album/cake album/b; put ~/tax/a --as album/b; ${share}`,
    "restore album/b --at THEN",
    "oma: album/b, 1 before",
  ],
  [`${crop}; ${share}; move album/ party/`, "restore party/cake --at THEN", "oma: party/cake, 1 before"],
  [
    `${share}; move album/ party/; put ~/album/cake --as tax/a; move tax/a party/`,
    "restore party/a --at THEN",
    "oma: party/a",
  ],
  ["key add kid --read album/ --json", "move tax/a album/", "kid: album/a"],

  // These look like it, and show nobody anything new.
  [share, "move album/cake album/best/", ""],
  [share, "move album/ party/", ""],
  [share, "move album/cake tax/", ""],
  [share, "move tax/a album/.a", ""],
  [share, "put ~/tax/a --as album/a", ""],
  [`${share}; move album/ party/`, "undo", ""],
  [`move album/cake album/tart; ${share}`, "restore album/ --at THEN", ""],
  [`${share}; move album/cake album/tart`, "undo", ""],
  [`${share}; ${crop}`, "undo", ""],
  [`${share}; ${crop}; move album/ party/`, "restore party/cake --at THEN", ""],
  [`delete album/passport; ${share}; move album/ party/`, "restore album/ --at THEN", ""],
  [`delete album/passport; ${share}; delete album/; put ~/tax/a --as album/new`, "restore album/ --deleted", ""],
  [`move album/cake album/b; ${share}; put ~/tax/a --as album/b`, "restore album/b --at THEN", ""],
  [`${share}; delete album/; put ~/album/cake --as tax/a; move tax/a album/`, "restore album/a --at THEN", ""],
  [`${share}; key remove oma`, "move tax/a album/", ""],
  ["key add inbox --link --add-to album/ --json", "move tax/a album/", ""],
  ["key add all --read / --json; delete tax/a", "undo", ""],
  ["key add ben --write tax/ --json; delete tax/a", "undo", ""],
  ["key add ci --write www/ --json", "move tax/a www/", ""],
] as const;

for (const [before, command, expected] of cases) {
  testAsOwner(`the gains of "${command}" after "${before}" are: ${expected || "none"}`, async (owner) => {
    const time = await put(owner, { "album/cake": "cake", "album/passport": "passport", "tax/a": "a" });
    owner.save({ "tax/a": "a", "album/cake": "cake" });
    await type(owner, before);
    for (const flags of ["--dry-run", /^(restore|undo)/.test(command) ? "--yes" : ""]) {
      const { json, output } = await owner.run(`${command.replace("THEN", time)} ${flags}`.trim());
      assertEquals(textOf(Object(json).gains), expected, output);
      assertEquals(/^The (guests|key).* (could then|can now) read/m.test(output), expected !== "", output);
    }
  });
}

testWithoutSite("the dry run of a restore from a backup names its gains without a site folder, too", async (owner) => {
  await put(owner, { "album/cake": "cake", "album/passport": "passport" });
  await type(owner, `private album/; backup ~/b; delete album/passport; ${share}`);
  const { json, output } = await owner.run("restore album/ --from ~/b --dry-run");
  assertEquals(textOf(Object(json).gains), "oma: album/passport, 1 before", output);
});

testAsOwner("a terminal asks only before guests see what was deleted before their link", async (owner) => {
  const time = await put(owner, { "album/cake": "cake", "album/passport": "passport" });
  await owner.run("backup ~/b");
  const { undo } = Object((await owner.run("delete album/passport")).json);
  await type(owner, `${share}; delete album/cake`);
  using terminal = useTerminal(false);
  await owner.run("restore album/cake --deleted");
  const lines = ["restore album/ --deleted", `restore album/ --at ${time}`, `undo ${undo}`, "restore / --from ~/b"];
  for (const line of lines) await assertRejects(() => owner.run(line), Error, "Nothing was restored");
  const question =
    'The guests of the link "oma" could then read 1 file, deleted or replaced before their link was made: ' +
    '"album/passport". Restore?';
  assertEquals([terminal.questions, await owner.names()], [lines.map(() => question), ["album/cake"]]);
  await owner.run("restore album/ --deleted --yes");
  assertEquals(await owner.names(), ["album/cake", "album/passport"]);
});

testAsOwner("the link of a renamed album survives the restore of a version from before the rename", async (owner) => {
  const time = await put(owner, { "album/cake": "cake", "album/dog": "dog" });
  owner.save({ "tax/a": "a" });
  await type(owner, `${share}; ${crop}; move album/ party/; restore party/cake --at ${time}`);
  const { shares } = JSON.parse((await askPage(owner, "GET shares.json")).text);
  assertEquals(shares[0]?.read, ["party/"]);
});

testAsOwner("a key learns only that guests see its files, and nothing about other folders", async (owner) => {
  await put(owner, { "album/cake": "cake", "album/passport": "passport", "tax/a": "a", "tax/b": "b" });
  const password = await owner.addKey({ name: "ben", write: ["album/"], read: [] });
  await type(owner, `delete album/passport; ${share}; key add adviser --link --read tax/ --json; delete album/`);
  const { text } = await askPage(owner, "POST undelete?name=album/&dry-run", password);
  assertEquals(JSON.parse(text).gains, [{ count: 2, names: ["album/passport", "album/cake"], deletedBefore: 1 }]);
  owner.logIn(password);
  await assertRejects(() => owner.run("restore album/ --deleted --dry-run"), Error, "with a key");
  const probe = [{ name: "tax/c", sha256: "0".repeat(64), size: 1 }, { name: "album/cake", moved: true }] as const;
  assertEquals(await owner.context().ask((client) => client.judge(probe, { onlyGains: true })), {});
});

testAsOwner("the page learns who gains a copy, and one sentence names all links that gain the same", async (owner) => {
  await put(owner, { "album/cake": "cake", "tax/a": "a" });
  await type(owner, `${share}; ${share.replace("oma", "opa")}`);
  const { gains } = JSON.parse((await askPage(owner, "POST judge?from=tax/a&to=album/a&copy")).text);
  assertEquals(textOf(gains), "oma: album/a; opa: album/a");
  assertMatch(
    (await owner.run("move tax/a album/")).output,
    /^The guests of the links "oma", "opa" can now read 1 file/m,
  );
});

testAsOwner("a mirror calls a moved file public only if it has no password", async (owner) => {
  await put(owner, { "www/_headers": "/m/*\n  Basic-Auth: ada:secret\n", "www/m/a": "a", "d/b": "b", "d/c": "c" });
  await owner.mirrorOnce("~/all --to / --yes");
  for (const [from, to, isPublic] of [["d/b", "www/m/b", false], ["d/c", "www/c", true]] as const) {
    Deno.renameSync(owner.path(`all/${from}`), owner.path(`all/${to}`));
    const output = await owner.mirrorOnce("~/all --to /");
    assertEquals(output.includes("Everybody can"), isPublic, output);
  }
});
