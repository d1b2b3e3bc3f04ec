/** A mirror goes on when servers die, lag, or are restored from a backup. */
import { assert, assertEquals } from "@std/assert";
import { getText } from "../direct_client.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { MirroredFolder, versionsOf } from "./mirrored_folder.ts";

testOnMachine("a mirror goes on with another server, and sends its saves again to one that lags", async (machine) => {
  const [first, second] = await machine.startRing(2);
  assert(first !== undefined && second !== undefined);
  await using a = await MirroredFolder.start(machine, "a", { server: first });
  a.save({ "one.txt": "old" });
  await a.says(/put one\.txt/);
  await first.stop("SIGKILL");
  a.save({ "one.txt": "newer", "two.txt": "two" });
  await a.says(/put one\.txt 5 B/);
  await a.says(/put two\.txt/);
  await a.stop();
  await second.stop("SIGKILL");
  // No server answers at this start.
  const starting = a.start(first);
  await a.says(/Waiting for the ring/);
  const lagging = await machine.startServer(["--port", `${first.port}`]);
  await starting;
  await a.isEqual();
  assertEquals([a.read("one.txt"), a.read("two.txt")], ["newer", "two"]);
  assertEquals([await getText(lagging, "one.txt"), await getText(lagging, "two.txt")], ["newer", "two"]);
  assertEquals(await versionsOf(lagging, "one.txt"), ["newer", "old"]);
});

testOnMachine("a ring that is restored from a backup, or a new one, gets the files of a mirror", async (machine) => {
  const flags = ["--port", "4043", "--data", "data"];
  let server = await machine.startServer(flags);
  await using a = await MirroredFolder.start(machine, "a", { server });
  a.save({ "one.txt": "old" });
  await a.says(/put one\.txt/);
  await server.stop("SIGTERM");
  await a.run("cp -a ../data ../backup");
  server = await machine.startServer(flags);
  a.save({ "one.txt": "newer", "two.txt": "two" });
  await a.says(/put one\.txt 5 B/);
  await a.says(/put two\.txt/);
  const hasFiles = async () =>
    await getText(server, "one.txt") === "newer" && await getText(server, "two.txt") === "two";
  await server.stop("SIGTERM");
  await a.run("rm -r ../data; mv ../backup ../data");
  server = await machine.startServer(flags);
  await a.until(hasFiles, "the newer files in the restored ring");
  await a.stop();
  server = await machine.startServer(["--port", "4050", "--data", "fresh"]);
  await a.start(server);
  await a.until(hasFiles, "the files in the new ring");
  assertEquals([a.read("one.txt"), a.read("two.txt")], ["newer", "two"]);
});

testOnMachine("changes at two servers that were apart are all kept", async (machine) => {
  const [first, second] = await machine.startRing(2);
  assert(first !== undefined && second !== undefined);
  await using a = await MirroredFolder.start(machine, "a", { server: first });
  await using b = await MirroredFolder.start(machine, "b", { server: second });
  const texts = { "both.txt": "old", "deleted.txt": "gone", "renamed.txt": "moved" };
  a.save(texts);
  await b.gets(texts);
  await Promise.all([b.stop(), second.stop("SIGKILL")]);
  a.save({ "both.txt": "of a", "deleted.txt": "edited", "renamed.txt": "changed" });
  for (const text of [/both\.txt 4 B/, /deleted\.txt 6 B/, /renamed\.txt 7 B/]) await a.says(text);
  await Promise.all([a.stop(), first.stop("SIGKILL")]);
  await b.start(await machine.startServer(["--port", `${second.port}`]));
  await b.isEqual();
  for (const text of ["1", "of b"]) {
    b.save({ "both.txt": text });
    await b.says(new RegExp(`put both\\.txt ${text.length} B`));
  }
  await b.run("mv renamed.txt new.txt");
  await b.says(/deleted renamed\.txt in the ring/);
  b.save({ "deleted.txt": undefined });
  await b.says(/deleted deleted\.txt in the ring/);
  await a.start(await machine.startServer(["--port", `${first.port}`]));
  const [, copy = ""] = await a.says(/Conflict in both\.txt: .* Yours is kept: (.*)\n/);
  const result = { "both.txt": "of b", "deleted.txt": "edited", "renamed.txt": "changed" };
  await Promise.all([a.gets({ ...result, [copy]: "of a", "new.txt": "moved" }), b.gets(result)]);
});
