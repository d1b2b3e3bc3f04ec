/** A new line in `.ringignore` over files that the ring lacks is reported. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { type Owner, testWithoutSite } from "../../../cli/owner.ts";
import { eventually } from "../../../support/eventually.ts";
import { PlayedMirrors } from "../played_mirrors.ts";

/** Mirrors a video, and then ignores its folder together with a new one. */
async function ignoreUnsent(owner: Owner, mirrors: PlayedMirrors): Promise<void> {
  owner.save({ "a/videos/sent.mp4": "sent" });
  await mirrors.pass(1000);
  owner.save({ "a/videos/2026/new.mp4": "new", "a/.ringignore": "/videos/\n" });
  await mirrors.pass(1000);
  assertMatch(mirrors.a.output, /leaves out 1 file whose content is not in the ring yet: "videos\/2026\/new.mp4"/);
  assertEquals([mirrors.a.unsentNames, mirrors.a.isCurrent], [["videos/2026/new.mp4"], true]);
}

const endings = {
  "the line is taken out": [{ "a/.ringignore": "" }, ["videos/2026/new.mp4", "videos/sent.mp4"]],
  "the folder is deleted": [{ "a/videos": undefined }, ["videos/sent.mp4"]],
  "a comment keeps them here": [{ "a/.ringignore": "/videos/\n# only here: /videos/\n" }, ["videos/sent.mp4"]],
} as const;

for (const [ending, [texts, inRing]] of Object.entries(endings)) {
  testWithoutSite(`ignored files that the ring lacks are reported until ${ending}`, async (owner) => {
    await using mirrors = await PlayedMirrors.start(owner);
    await ignoreUnsent(owner, mirrors);
    owner.save(texts);
    await mirrors.pass(3000);
    assertEquals([mirrors.a.unsentNames, mirrors.a.isCurrent], [[], true]);
    assertEquals(await owner.names(), [...inRing]);
  });
}

testWithoutSite("a restart, another line and a rename do not end the report", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  const { a } = mirrors;
  await ignoreUnsent(owner, mirrors);
  const changes = [
    () => a.stop({ isKilled: true }).then(() => a.start(0)),
    () => owner.save({ "a/.ringignore": "/videos/\n/music/\n# only here: /music/\n" }),
    () => Deno.renameSync(owner.path("a/videos/2026"), owner.path("a/videos/later")),
  ];
  for (const change of changes) {
    await change();
    await mirrors.pass(60_000);
    assertEquals(a.unsentNames.length, 1);
  }
});

testWithoutSite("a line over files that are sent, or that take no part, is not reported", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "a/videos/1.mp4": "1", "a/videos/2.mp4": "2", "a/videos/.DS_Store": "3", "a/videos/.git/HEAD": "4" });
  await mirrors.pass(1000);
  Deno.utimeSync(owner.path("a/videos/2.mp4"), 1e9, 1e9);
  owner.save({ "a/.ringignore": "/videos/\n" });
  await mirrors.pass(1000);
  // This file comes after its line.
  owner.save({ "a/videos/3.mp4": "5", "a/.ringignore": "/videos/\n/music/\n" });
  await mirrors.pass(60_000);
  assert(mirrors.a.isCurrent && !mirrors.a.output.includes("leaves out"), mirrors.a.output);
});

testWithoutSite("a mirror without a network says it at once, also of a changed file", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "a/work/plan.txt": "old", "a/.ringignore": "/*\n!/work/\n" });
  await mirrors.pass(1000);
  mirrors.a.isOnline = false;
  await mirrors.pass(1000);
  owner.save({ "a/work/plan.txt": "new", "a/.ringignore": "/*\n" });
  await mirrors.pass(2000);
  assertMatch(mirrors.a.output, /not in the ring yet: "work\/plan.txt"/);
});

testWithoutSite(
  "ring status shows a line that came while the mirror was off, and none of a first start",
  async (owner) => {
    owner.save({ "a/plan.txt": "1", "a/build/out": "2", "a/.ringignore": "build/\n" });
    assertMatch(await owner.mirrorOnce("~/a --to /"), /equal with the ring$/m);
    owner.save({ "a/videos/1.mp4": "3", "a/.ringignore": "build/\nvideos/\n" });
    await using _ = await owner.mirror("~/a --to /");
    const shown = /: up to date; 1 ignored file only there, never sent: videos\/1.mp4$/m;
    await eventually(async () => shown.test((await owner.run("status")).output));
  },
);

testWithoutSite("one line ends the report of a stuck file", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  owner.save({ "a/film.part": "1" });
  await mirrors.pass(60_000);
  assertEquals(mirrors.a.stuckNames, ["film.part"]);
  owner.save({ "a/.ringignore": "film.part\n" });
  await mirrors.pass(3000);
  assert(mirrors.a.isCurrent);
});

for (const to of ["tax.old", "local/2026/tax"]) {
  testWithoutSite(
    `a folder that is renamed to the ignored ${to} is reported, and a deleted one is not`,
    async (owner) => {
      const lines = "*.old\n/local/\n";
      await using mirrors = await PlayedMirrors.start(owner);
      const { a } = mirrors;
      owner.save({ "a/.ringignore": lines, "a/tax/form": "1", "a/trash/2": "2", "a/3": "3" });
      await mirrors.pass(1000);
      owner.save({ "a/local/2026/4": "4" });
      owner.save({ "a/trash": undefined });
      Deno.renameSync(owner.path("a/tax"), owner.path(`a/${to}`));
      for (const _ of ["running", "restarted"]) {
        await mirrors.pass(30_000);
        assertEquals(a.unsentNames, [`${to}/form`]);
        assert(a.output.includes(`${to}/ is now only on this computer`), a.output);
        await a.stop();
        await a.start(0);
      }
      owner.save({ "a/.ringignore": `${lines}# only here: /${to.split("/")[0]}/\n` });
      await mirrors.pass(3000);
      assertEquals([a.unsentNames, a.isCurrent], [[], true]);
    },
  );
}
