/** A mirror goes on when servers die, lag, or are restored from a backup. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { eventually } from "../../eventually.ts";
import { getText } from "../direct_client.ts";
import { programIn, unpackProgram } from "../released/release.ts";
import { waitForRing } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";
import { MirroredFolder, versionsOf } from "./mirrored_folder.ts";

testOnMachine(
  "a mirror goes on with another server, and takes no file back from one that lags",
  async (machine) => {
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
    await machine.startServer(["--port", `${second.port}`]);
    await eventually(async () => await getText(lagging, "one.txt") === "newer");
    assertEquals(await versionsOf(lagging, "one.txt"), ["newer", "old"]);
  },
);

testOnMachine(
  "a ring that is restored from a backup, or a new one, gets the files of a mirror",
  async (machine) => {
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
  },
);

testOnMachine("a mirror does not start while an older server is in the ring", async (machine) => {
  await unpackProgram(machine, "1cb40d3");
  const server = await machine.startServer();
  const older = await machine.startServer(["--prev-port", `${server.port}`], {
    program: programIn(machine),
  });
  await waitForRing([server, older], { withinMs: 60_000 });
  const { code, stderr } = await machine.run(["mirror", "a", ...server.clientFlags]);
  assertEquals(code, 1);
  assertMatch(stderr, /Cannot mirror: the server at \S+ runs an older version of ring; update it/);
});
