/** Real programs change many files in a mirror. */
import { assert, assertEquals } from "@std/assert";
import { existsSync } from "node:fs";
import { listNames } from "../direct_client.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { needsProgram } from "../web_front.ts";
import { countCommands, manyTexts, MirroredFolder, versionsOf } from "./mirrored_folder.ts";

testOnMachine("an unpacked archive arrives, and a renamed folder is not sent again", async (machine) => {
  const [first, second] = await machine.startRing(2);
  assert(first && second);
  await using a = await MirroredFolder.start(machine, "a", { server: first });
  await using b = await MirroredFolder.start(machine, "b", { server: second });
  const source = new MirroredFolder(machine, "source");
  const texts = {
    // More files than Deno's queue has events.
    ...manyTexts("many", 1200, "text "),
    "many/large.txt": "large".repeat(1_000_000),
  };
  source.save(texts);
  await source.run("tar cf ../many.tar many");
  await a.run("tar xf ../many.tar");
  await b.until(() => b.output.split("got many/").length > 1201, "all files");
  await b.gets(texts);
  await a.stop();
  const inodeOf = (name: string) => Deno.statSync(b.path(name)).ino;
  const inodes = [inodeOf("many/7.txt"), inodeOf("many/large.txt")];
  const before = await countCommands(first);
  await using watched = await MirroredFolder.start(machine, "a", { server: first, flags: ["-vv"] });
  await watched.isEqual();
  await watched.run("mv many moved");
  await b.gets({ "many": undefined, "moved/1199.txt": "text 1199" });
  await watched.says(/1,201 put, 1,201 deleted in the ring/);
  assertEquals(await countCommands(first), before + 1);
  const requests = new Set(watched.output.match(/"type":"(PUT|PACK|CHANGE)"/g));
  assertEquals([...requests], ['"type":"CHANGE"']);
  assertEquals([inodeOf("moved/7.txt"), inodeOf("moved/large.txt")], inodes);
});

testOnMachine("a checkout of git is one change and no event, and rsync leaves no temporary files", async (machine) => {
  const [first, second] = await machine.startRing(2);
  assert(first && second);
  await using a = new MirroredFolder(machine, "a");
  const git = "git -c user.name=Ada -c user.email=ada@example.org -c commit.gpgsign=false";
  const old = { ...manyTexts("both", 64, "old "), ...manyTexts("old", 64, "gone ") };
  const fresh = { ...manyTexts("both", 64, "new "), ...manyTexts("new", 64, "added ") };
  a.save({ ...old, ...manyTexts("same", 64) });
  await a.run(`git init -qb old; git add .; ${git} commit -qm old; git checkout -qb new; rm -r old`);
  a.save(fresh);
  await a.run(`git add .; ${git} commit -qm new; git checkout -q old`);
  await a.start(first);
  await using b = await MirroredFolder.start(machine, "b", { server: second });
  await b.gets(old);
  // On a busy machine, git or the mirror may pause for so long that the checkout seems complete.
  for (let triesLeft = 5;; triesLeft--) {
    const before = await countCommands(first);
    await a.run("git checkout -q new");
    await b.gets({ ...fresh, "old": undefined, ".git": undefined });
    const count = await countCommands(first) - before;
    if (count === 1) break;
    assert(triesLeft > 1, `The checkout was ${count} changes`);
    await a.run("git checkout -q old");
    await b.gets({ ...old, "new": undefined });
  }
  await a.run("git checkout -q old");
  await b.gets({ ...old, "new": undefined });
  const copied = { ...manyTexts("both", 64, "copied "), "both/large.txt": "large".repeat(100_000) };
  new MirroredFolder(machine, "source").save(copied);
  await a.run("rsync -a --bwlimit=1000 ../source/both .");
  await b.gets(copied);
  assertEquals((await listNames(first)).length, 3 * 64 + 1);
  assertEquals((await versionsOf(first, "both/large.txt")).length, 1);
  assertEquals(JSON.parse((await machine.run(["status", "--json", ...first.clientFlags])).stdout).mirrorEvents, []);
}, needsProgram("git", "rsync"));

testOnMachine("photos that exiftool tags and sorts do not come back", async (machine) => {
  const [server] = await machine.startRing(1);
  assert(server);
  await using a = new MirroredFolder(machine, "a");
  const names = Array.from({ length: 12 }, (_, index) => `${10 + index}.pgm`);
  a.save(Object.fromEntries(names.map((name, index) => [name, `P2\n1 1\n255\n${index}\n`])));
  await a.start(server);
  await a.isEqual();
  await a.run("exiftool -q -overwrite_original -Comment=Ada -Directory=2025 *.pgm");
  await a.says(/12 deleted in the ring/);
  assertEquals(await listNames(server), names.map((name) => `2025/${name}`));
}, needsProgram("exiftool"));

testOnMachine("a mirror whose terminal is closed ends in order", async (machine) => {
  const [server] = await machine.startRing(1);
  assert(server);
  const wrapper = ["bash", "-c", 'SHELL=$BASH exec script -qfec "exec ${*@Q}" /dev/null', "bash"];
  await using a = await MirroredFolder.start(machine, "a", { server, wrapper, flags: ["--to", "/"] });
  await a.isEqual();
  await a.stop("SIGKILL");
  // The next start would take this log for the sign of a power failure.
  await a.until(() => !existsSync(a.path(".ring/mirror.db-wal")), "the closed state");
}, needsProgram("script"));
