/** A named pipe blocks Deno's watcher, but no mirror and no `ring sync --watch`. */
import { assertEquals } from "@std/assert";
import { getText, putText } from "../direct_client.ts";
import { ringCommand } from "../ring_process.ts";
import { shareRing } from "../test_on_machine.ts";
import { MirroredFolder } from "./mirrored_folder.ts";

const testOnRing = shareRing(1);

for (const pipe of ["control", "music/control"]) {
  testOnRing(`after mkfifo ${pipe}, a mirror goes on, and ends at SIGTERM`, async (ring) => {
    const { machine, first } = ring;
    await Deno.mkdir(machine.path("a", "music"), { recursive: true });
    await using a = await MirroredFolder.start(machine, "a", { server: first });
    await a.isEqual();
    await a.run(`mkfifo ${pipe}; mkdir letters; echo 1 > letters/1.txt`);
    await a.says(/has a named pipe, and cannot be watched/);
    await a.says(/put letters\/1\.txt/);
    a.save({ "music/2.txt": "2" });
    await putText(first, "3.txt", "3");
    await a.says(/put music\/2\.txt/);
    await a.gets({ "3.txt": "3" });
    assertEquals(await a.stop("SIGTERM"), 0);
  });
}

testOnRing("after mkfifo, ring sync --watch goes on", async ({ machine, first }) => {
  const site = new MirroredFolder(machine, "site");
  site.save({ "sub/index.html": "first" });
  const [program = "", ...words] = ringCommand();
  await using _ = new Deno.Command(program, {
    args: [...words, "sync", `${site.path("")}/`, "--watch", ...first.clientFlags],
    stdout: "null",
    stderr: "null",
  }).spawn();
  const has = (name: string, text: string) =>
    site.until(async () => await getText(first, name).catch(() => "") === text, name);
  await has("sub/index.html", "first");
  await site.run("mkfifo sub/control; mkdir new; printf second > new/index.html");
  await has("new/index.html", "second");
});
