/** The loser of a conflict is kept as a file beside the winner. */
import { assert, assertEquals } from "@std/assert";
import { mirrorFolder } from "../../../../lib/features/mirror/cli/mirror.ts";
import { exclusionReason, privateExclusionReason } from "../../../../lib/file_kinds/excluded_names.ts";
import { isFromGuest } from "../../../../lib/protocol/records/guest_files.ts";
import { conflictName, machineOf } from "../../../../lib/features/mirror/act/conflict_copies.ts";
import { Laptop } from "../../../cli/access/laptop.ts";
import { startWithWork } from "../../../cli/mirror_work.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../../cli/owner.ts";
import { parseMirror } from "../../../cli/parse.ts";
import { eventually } from "../../../support/eventually.ts";
import { PlayedMirrors } from "../played_mirrors.ts";

Deno.test("a copy is named by machine and date, fits on a disk, and is left out only by sites", () => {
  const modified = new Date(2026, 11, 19, 14, 30).getTime();
  const cases = [
    ["a.b/plan.txt", "laptop", 1, "a.b/plan (conflict laptop 2026-12-19 14.30).txt"],
    ["Makefile", "10.0.0.2", 2, "Makefile (conflict 10.0.0.2 2026-12-19 14.30 2)"],
    [".htaccess", "fd00::1", 1, ".htaccess (conflict fd00-1 2026-12-19 14.30)"],
    [`${"ü".repeat(125)}.md`, "a b", 1, `${"ü".repeat(110)} (conflict a-b 2026-12-19 14.30).md`],
  ] as const;
  for (const [name, machine, number, copy] of cases) {
    assertEquals(conflictName(name, { machine, modified, number }), copy);
    assertEquals([exclusionReason(copy), privateExclusionReason(copy)], ["conflict", undefined]);
  }
});

/** The texts of the files in a folder, the copies first. */
function textsIn(owner: Owner, folder: string): readonly string[] {
  const names = [...Deno.readDirSync(owner.path(folder))].map(({ name }) => name);
  return names.filter((name) => !name.startsWith(".")).sort().map((name) =>
    Deno.readTextFileSync(owner.path(`${folder}/${name}`))
  );
}

/** Lets the folder `a` send a change, and then the folder `b` one that is so many seconds newer. */
async function saveInBoth(owner: Owner, { flags, seconds }: { flags: string; seconds: number }) {
  owner.save({ "a/plan.html": "first" });
  for (const folder of "ab") await owner.mirrorOnce(`~/${folder} ${flags}`);
  owner.save({ "a/plan.html": "of a", "b/plan.html": "of b" });
  Deno.utimeSync(owner.path("b/plan.html"), new Date(), Date.now() / 1000 + seconds);
  for (const folder of "aba") await owner.mirrorOnce(`~/${folder} ${flags}`);
}

for (const [seconds, loser, winner] of [[60, "of a", "of b"], [-60, "of b", "of a"]] as const) {
  testWithoutSite(`private mirrors all get the change ${loser}, which has lost`, async (owner) => {
    await saveInBoth(owner, { flags: "--private --to docs/", seconds });
    for (const folder of "ab") assertEquals(textsIn(owner, folder), [loser, winner]);
    await owner.assertFiles({ private: [...await owner.names()] });
  });

  testWithoutSite(`no site shows the change ${loser}, which has lost`, async (owner) => {
    owner.save({ "b/.ringignore": "*\n!*.html\n" });
    await saveInBoth(owner, { flags: "--to /", seconds });
    assertEquals(textsIn(owner, "b"), [loser, winner]);
    await owner.run("sync ~/b/");
    assertEquals(await owner.names(), ["plan.html"]);
  });
}

testWithoutSite("the copy of a guest's file stays a guest's", async (owner) => {
  owner.save({ "docs/a.html": "first" });
  await owner.mirrorOnce("~/docs --private");
  const more = JSON.stringify({ guest: true });
  await owner.context().ask(async (client) => {
    const body = new TextEncoder().encode("of a guest");
    const { sha256 = "" } = await client.put("docs/a.html", { size: 10, body, beside: true });
    await client.change([{ name: "docs/a.html", sha256, size: 10, modified: 1000, more }]);
  });
  owner.save({ "docs/a.html": "mine" });
  await owner.mirrorOnce("~/docs --private");
  assertEquals(textsIn(owner, "docs"), ["of a guest", "mine"]);
  const [copy] = await owner.context().ask((client) => Array.fromAsync(client.list("docs/a (")));
  assert(copy !== undefined && isFromGuest(copy));
});

testWithoutSite("a write into a replaced file is kept when the mirror ends", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const { b } = mirrors;
  owner.save({ "a/text.txt": "one" });
  await mirrors.pass(1000);
  using late = Deno.openSync(owner.path("b/text.txt"), { append: true });
  owner.save({ "a/text.txt": "two" });
  await mirrors.pass(1000);
  late.writeSync(new TextEncoder().encode(" and more"));
  await b.stop();
  assertEquals(textsIn(owner, "b"), ["one and more", "two"]);
});

Deno.test("the copy of another machine's file has the name of the server there", () => {
  const members = [{ address: "10.0.0.2:9001", name: "attic" }, { address: "[fd00::3]:9001", name: "cellar" }];
  const names = ["10.0.0.2", "fd00::3", "10.0.0.9", "ada"].map((by) =>
    machineOf({ more: JSON.stringify({ by }) }, { members })
  );
  assertEquals(names, ["attic", "cellar", "10.0.0.9", "ada"]);
});

testAsOwner("the copy of a joined computer's own file has the name of its join", async (owner) => {
  const laptop = await Laptop.join(owner, "adas-laptop");
  owner.save({ "a/plan.txt": "first" });
  for (const folder of "ab") await owner.mirrorOnce(`~/${folder} --private --to docs/`);
  owner.save({ "a/plan.txt": "of a", "b/plan.txt": "of b" });
  Deno.utimeSync(owner.path("b/plan.txt"), new Date(), Date.now() / 1000 - 60);
  await owner.mirrorOnce("~/a");
  using _ = laptop.use();
  const [context, end] = [laptop.context(), new AbortController()];
  const { flags } = parseMirror([owner.path("b")]);
  const { ended, work } = startWithWork(() => mirrorFolder(context, flags, { signal: end.signal }));
  await eventually(() => context.output.includes("equal with the ring")).finally(() => end.abort());
  await ended.finally(() => Promise.allSettled(work));
  assert((await owner.names()).some((name) => name.startsWith("docs/plan (conflict adas-laptop ")), context.output);
});
