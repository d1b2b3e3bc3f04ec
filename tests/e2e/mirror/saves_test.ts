/** `ring mirror` brings each save to the other folders, and loses none. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { listNames, putText } from "../direct_client.ts";
import { shareRing } from "../test_on_machine.ts";
import { MirroredFolder, versionsOf } from "./mirrored_folder.ts";

const testOnRing = shareRing(2);

testOnRing("what is saved in a folder comes to the others, and to the ring", async (ring) => {
  const { machine, first, second } = ring;
  await putText(first, "old.txt", "from the ring");
  await Deno.mkdir(machine.path("a"));
  await Deno.writeTextFile(machine.path("a/mine.txt"), "from here");
  const plan = await machine.run(["mirror", "a", "--dry-run", ...first.clientFlags]);
  assertMatch(plan.stdout, /would put mine\.txt 9 B\nwould get old\.txt 13 B\na: 1 to put .* 1 to get/);
  assertEquals([...Deno.readDirSync(machine.path("a"))].length, 1);
  const planOfNew = await machine.run(["mirror", "b", "--dry-run", ...first.clientFlags]);
  assertEquals(planOfNew.stdout.split("\n")[0], "would get old.txt 13 B");
  await using a = await MirroredFolder.start(machine, "a", { server: first });
  await using b = await MirroredFolder.start(machine, "b", { server: second });
  await b.gets({ "mine.txt": "from here", "old.txt": "from the ring" });
  assertEquals(b.modeOf(""), 0o700);
  await a.says(/a: 2 files, equal with the ring/);
  assertEquals(a.read("old.txt"), "from the ring");
  b.save({ "mine.txt": "changed", "deep/er/new.txt": "new" });
  await a.gets({ "mine.txt": "changed", "deep/er/new.txt": "new" });
  a.save({ "deep": undefined });
  await b.gets({ "deep/er/new.txt": undefined, "deep": undefined });
  assertEquals(await listNames(second), ["mine.txt", "old.txt"]);
  const again = await machine.run(["mirror", "a", ...first.clientFlags]);
  assertMatch(again.stderr, /Another ring mirror uses "a"/);
  assertEquals([again.code, await a.stop(), await b.stop("SIGTERM")], [1, 0, 0]);
  const other = await machine.run(["mirror", "a", "--to", "deep/", ...first.clientFlags]);
  assertMatch(other.stderr, /"a" is a mirror of \/: use another local folder for deep\//);
});

testOnRing("of two changes at the same time the newer one wins, and both people are told", async (ring) => {
  const { machine, first, second } = ring;
  await using a = await MirroredFolder.start(machine, "a", { server: first });
  await using b = await MirroredFolder.start(machine, "b", { server: second });
  a.save({ "plan.txt": "first" });
  await b.gets({ "plan.txt": "first" });
  await Promise.all([a.stop(), b.stop()]);
  a.save({ "plan.txt": "of a" });
  b.save({ "plan.txt": "of b" });
  await Deno.utime(b.path("plan.txt"), new Date(), Date.now() / 1000 + 1);
  await b.start(second);
  await b.says(/put plan\.txt/);
  await a.start(first);
  await a.gets({ "plan.txt": "of b" });
  await a.says(/Conflict in plan\.txt: the version of \S+ is newer\. Yours is kept: plan \(conflict .*\)\.txt/);
  assertEquals(await versionsOf(first, "plan.txt"), ["of b", "of a", "first"]);
  await Promise.all([a.stop(), b.stop()]);
  b.save({ "plan.txt": "older" });
  a.save({ "plan.txt": "newest" });
  await Deno.utime(a.path("plan.txt"), new Date(), Date.now() / 1000 + 2);
  await b.start(second);
  await b.says(/put plan\.txt 5 B/);
  // The loser is told even if its mirror was not running.
  await b.stop();
  await a.start(first);
  await a.isEqual();
  await b.start(second);
  await b.gets({ "plan.txt": "newest" });
  await a.says(/Conflict in plan\.txt: yours is newer\. The version of \S+ is kept/);
  await b.says(/Conflict in plan\.txt: the version of \S+ is newer\. Yours is kept/);
  assertEquals((await versionsOf(first, "plan.txt")).slice(0, 2), ["newest", "older"]);
  for (let round = 0; round < 6; round++) {
    const texts = [`a ${round}`, `b ${round}`];
    a.save({ "plan.txt": texts[0] });
    b.save({ "plan.txt": texts[1] });
    await a.until(async () => {
      const [newest, before] = await versionsOf(first, "plan.txt");
      return [newest, before].sort().join() === texts.join() &&
        a.read("plan.txt") === newest && b.read("plan.txt") === newest;
    }, `both saves of round ${round}`);
  }
});

testOnRing("programs save in their own ways, and each save is one version", async (ring) => {
  const { machine, first, second } = ring;
  await using a = await MirroredFolder.start(machine, "a", { server: first });
  await using b = await MirroredFolder.start(machine, "b", { server: second });
  a.save({ "text.txt": "one" });
  await b.gets({ "text.txt": "one" });
  // Vim renames the old file, writes a new one, and removes the old one.
  await Deno.rename(a.path("text.txt"), a.path("text.txt~"));
  a.save({ "text.txt": "two", "4913": "" });
  a.save({ "text.txt~": undefined, "4913": undefined });
  await b.gets({ "text.txt": "two" });
  // LibreOffice writes a temporary file, and renames that.
  a.save({ ".~lock.text.txt#": "me", "lu123abc.tmp": "three" });
  await Deno.rename(a.path("lu123abc.tmp"), a.path("text.txt"));
  await b.gets({ "text.txt": "three" });
  // VS Code shortens the file, and writes into it.
  a.save({ "code.js": "one" });
  await b.gets({ "code.js": "one" });
  {
    using file = Deno.openSync(a.path("code.js"), { read: true, write: true });
    file.truncateSync();
    file.writeSync(new TextEncoder().encode("two"));
  }
  await b.gets({ "code.js": "two" });
  assertEquals(await versionsOf(first, "code.js"), ["two", "one"]);
  // A program that keeps the file open may pause.
  {
    using file = await Deno.create(a.path("slow.txt"));
    for (const line of ["1", "2", "3"]) {
      await file.write(new TextEncoder().encode(line));
      a.save({ [`after${line}.txt`]: line });
      await b.gets({ [`after${line}.txt`]: line });
    }
  }
  await b.gets({ "slow.txt": "123" });
  assertEquals(await versionsOf(first, "slow.txt"), ["123"]);
  assertEquals(await versionsOf(first, "text.txt"), ["three", "two", "one"]);
  assertEquals((await listNames(first)).toSorted(), [
    "after1.txt",
    "after2.txt",
    "after3.txt",
    "code.js",
    "slow.txt",
    "text.txt",
  ]);
});

testOnRing("the executable bit comes to the other folders, and private permissions stay", async (ring) => {
  const { machine, first, second } = ring;
  await using a = await MirroredFolder.start(machine, "a", { server: first });
  await using b = await MirroredFolder.start(machine, "b", { server: second });
  const hasMode = (folder: MirroredFolder, name: string, mode: number) =>
    folder.until(() => folder.modeOf(name) === mode, `mode ${mode.toString(8)} of ${name}`);
  await a.run("echo one > run.sh; chmod 755 run.sh");
  await b.gets({ "run.sh": "one\n" });
  assertEquals(b.modeOf("run.sh") & 0o100, 0o100);
  await b.run("chmod 600 run.sh");
  await hasMode(a, "run.sh", 0o644);
  await a.run("chmod +x run.sh");
  await hasMode(b, "run.sh", 0o700);
  a.save({ "run.sh": "two" });
  await b.gets({ "run.sh": "two" });
  assertEquals(b.modeOf("run.sh"), 0o700);
  await a.run("mv run.sh moved.sh");
  await b.gets({ "moved.sh": "two", "run.sh": undefined });
  assertEquals(b.modeOf("moved.sh"), 0o700);
  // Several files at once, and one that came to the ring without its bit.
  await a.stop();
  await putText(first, "old.sh", "old");
  await b.gets({ "old.sh": "old" });
  await a.run("printf old > old.sh; echo 1 > 1.sh; echo 2 > 2.txt; chmod 755 *.sh");
  await a.start(first);
  await b.gets({ "1.sh": "1\n", "2.txt": "2\n" });
  await b.until(() => (b.modeOf("old.sh") & 0o100) !== 0, "the bit of old.sh");
  assertEquals([b.modeOf("1.sh") & 0o100, b.modeOf("2.txt") & 0o111], [0o100, 0]);
  assert(!/Conflict/.test(a.output + b.output), a.output + b.output);
});
