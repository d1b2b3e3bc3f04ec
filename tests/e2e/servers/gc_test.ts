/** `ring client --gc` drops the tombstones of deleted files, on all servers or on none. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { deleteFile, listNames, putText } from "../direct_client.ts";
import { type ServerProcess, waitForRing } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";

testOnMachine("--gc drops the tombstones on every server, and deleted files stay deleted", async (machine) => {
  const [first, second, third] = await machine.startRing(3);
  assert(first && second && third);
  for (const name of ["a", "b", "kept"]) await putText(first, name);
  for (const name of ["a", "b"]) await deleteFile(second, name);
  assertEquals(await recordCounts(first), [3, 3, 3]);
  const { code, stdout, stderr } = await third.runClient(["--gc"]);
  assertEquals([code, stdout, stderr], [0, "dropped 2 tombstones on each of 3 servers\n", ""]);
  assertEquals(await recordCounts(first), [1, 1, 1]);
  const again = await first.runClient(["--gc", "--json"]);
  assertEquals(JSON.parse(again.stdout), { ok: true, command: "gc", dropped: 0, servers: 3, notes: [] });

  // A server that starts again does not restore deleted files.
  await second.stop("SIGKILL");
  await waitForRing([first, third]);
  const back = await machine.startServer(["--port", `${second.port}`]);
  await waitForRing([first, back, third]);
  for (const server of [first, back, third]) {
    assertEquals(await listNames(server), ["kept"]);
  }
});

testOnMachine("--gc on a single server does not mention other servers", async (machine) => {
  const server = await machine.startServer();
  await putText(server, "a");
  await deleteFile(server, "a");
  assertEquals((await server.runClient(["--gc"])).stdout, "dropped 1 tombstone\n");
});

testOnMachine("--gc is refused while a server is dead, and works after that server is forgotten", async (machine) => {
  const [first, second, third] = await machine.startRing(3);
  assert(first && second && third);
  await putText(first, "a");
  await deleteFile(first, "a");
  await second.stop("SIGKILL");
  await waitForRing([first, third]);
  const refused = await third.runClient(["--gc"]);
  assertEquals([refused.code, refused.stdout], [1, ""]);
  assertMatch(
    refused.stderr,
    new RegExp(`^ring: Cannot drop the tombstones: ${second.address} is dead, .*ring forget .*\n$`),
  );
  assertEquals(await recordCounts(first), [1, undefined, 1]);

  await first.runClient(["--forget", second.address]);
  const dropped = await third.runClient(["--gc"]);
  assertEquals([dropped.code, dropped.stdout], [0, "dropped 1 tombstone on each of 2 servers\n"]);
  // The one record is the internal ones: it has the `forget`, at which an undo has to stop.
  assertEquals([await recordCounts(first), await listNames(first)], [[1, 1], []]);
});

/** The number of records on each server, with tombstones, in the order of the ring from `server`. */
async function recordCounts(server: ServerProcess): Promise<(number | undefined)[]> {
  const { stdout } = await server.runClient(["--verify", "--json"]);
  return JSON.parse(stdout).servers.map(({ checked }: { checked?: number }) => checked);
}
