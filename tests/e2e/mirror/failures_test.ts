/** A mirror loses nothing if it is killed, sleeps, has a wrong clock, or its servers fail. */
import { assert, assertEquals } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { deleteFile, getText, listNames, putText } from "../direct_client.ts";
import { shareRing } from "../test_on_machine.ts";
import { needsProgram } from "../web_front.ts";
import { MirroredFolder } from "./mirrored_folder.ts";

const testOnRing = shareRing(2);

testOnRing("a folder that is restored from a backup takes the newer files", async (ring) => {
  const { machine, first, second } = ring;
  await using a = await MirroredFolder.start(machine, "a", { server: first });
  await using b = await MirroredFolder.start(machine, "b", { server: second });
  a.save({ "kept.txt": "old", "gone.txt": "old" });
  await b.gets({ "kept.txt": "old", "gone.txt": "old" });
  await b.stop();
  await b.run("cp -a . ../backup");
  await b.start(second);
  a.save({ "kept.txt": "newer", "gone.txt": undefined });
  await b.gets({ "kept.txt": "newer", "gone.txt": undefined });
  await b.stop();
  await b.run("cd ..; rm -r b; cp -a backup b");
  await b.start(second);
  await b.gets({ "kept.txt": "newer", "gone.txt": undefined });
  assertEquals(await listNames(first), ["kept.txt"]);
});

testOnRing("a mirror that is killed in a transfer shows no part of a file, and goes on", async (ring) => {
  const { machine, first, second } = ring;
  await using a = await MirroredFolder.start(machine, "a", { server: first });
  await using b = await MirroredFolder.start(machine, "b", { server: second, isFar: true });
  const large = "0123456789".repeat(2_000_000);
  const hasEntries = (path: string) => [...Deno.readDirSync(path)].length > 0;
  await Promise.all([a.isEqual(), b.isEqual()]);
  await b.stop();
  a.save({ "large.txt": large });
  // A small file may be transferred so quickly that the next look finds it complete.
  await eventually(() => hasEntries(machine.path("ring-data/4043/bodies/tmp")) || /put large/.test(a.output));
  await a.stop("SIGKILL");
  assert([undefined, large].includes(await getText(second, "large.txt")));
  await a.start(first);
  await a.isEqual();
  await b.start(second);
  await eventually(() =>
    /got large/.test(b.output) || [...Deno.readDirSync(b.path(".ring/tmp"))].some(({ name }) => name.endsWith(".part"))
  );
  await b.stop("SIGKILL");
  assert([undefined, large].includes(b.read("large.txt")));
  await b.start(second);
  await b.isEqual();
  assert(b.read("large.txt") === large);
  assertEquals(hasEntries(b.path(".ring/tmp")), false);
});

testOnRing("a laptop catches up after it has slept, and after the ring has dropped its tombstones", async (ring) => {
  const { machine, first, second } = ring;
  await using a = await MirroredFolder.start(machine, "a", { server: first });
  await using b = await MirroredFolder.start(machine, "b", { server: second });
  const texts = { "edited.txt": "old", "gone.txt": "old", "both.txt": "old", "mine.txt": "old", "kept.txt": "old" };
  a.save(texts);
  await b.gets(texts);
  b.signal("SIGSTOP");
  await putText(first, "slept.txt", "meanwhile");
  b.signal("SIGCONT");
  await b.gets({ "slept.txt": "meanwhile" });
  await b.stop();
  await putText(first, "edited.txt", "new");
  for (const name of ["gone.txt", "both.txt"]) await deleteFile(first, name);
  assertEquals((await first.runClient(["--gc"])).code, 0);
  b.save({ "both.txt": "edited here", "mine.txt": undefined, "new.txt": "new" });
  await b.start(second);
  const result = {
    "edited.txt": "new",
    "gone.txt": undefined,
    "both.txt": "edited here",
    "mine.txt": undefined,
    "new.txt": "new",
    "kept.txt": "old",
  };
  await Promise.all([a.gets(result), b.gets(result)]);
});

testOnRing("a machine whose clock is a day off saves files like the others", async (ring) => {
  const { machine, first, second } = ring;
  await using a = await MirroredFolder.start(machine, "a", { server: first });
  for (const [name, days] of [["behind", -1], ["ahead", 1]] as const) {
    await using b = await MirroredFolder.start(machine, name, { server: second, wrapper: clockOff(days) });
    for (const round of [1, 2]) {
      a.save({ "text.txt": `a ${name} ${round}` });
      await b.gets({ "text.txt": `a ${name} ${round}` });
      const date = new Date(Date.now() + days * 86_400_000);
      b.save({ "text.txt": `b ${name} ${round}` });
      Deno.utimeSync(b.path("text.txt"), date, date);
      await a.gets({ "text.txt": `b ${name} ${round}` });
    }
    assert(!/Conflict/.test(a.output + b.output), a.output + b.output);
  }
}, needsProgram("faketime"));

/** A command that runs a program with a wrong wall clock. */
function clockOff(days: number): readonly string[] {
  return [...["env", "LD_PRELOAD=/usr/$LIB/faketime/libfaketime.so.1", "FAKETIME_DONT_FAKE_MONOTONIC=1"], ...[
    "NO_FAKE_STAT=1",
    `FAKETIME=${days > 0 ? "+" : ""}${days}d`,
  ]];
}
