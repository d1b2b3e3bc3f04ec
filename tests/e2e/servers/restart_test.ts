/** Servers come back with their data: files, identity and place in the ring, with no flags. */
import { assert, assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { deleteFile, getText, listNames, putText, statusOf, waitForSameDigest } from "../direct_client.ts";
import { waitForRing } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";

for (const signal of ["SIGKILL", "SIGTERM"] as const) {
  testOnMachine(`after ${signal} a server restarts as the same member`, async (machine) => {
    const [first, second, third] = await machine.startRing(3);
    assert(first && second && third);
    await putText(second, "before");
    const { id } = await statusOf(second);
    await second.stop(signal);
    await waitForRing([first, third]);
    await putText(first, "meanwhile");
    const back = await machine.startServer();
    assertEquals(back.port, 4044);
    await waitForRing([first, back, third]);
    assertEquals((await statusOf(back)).id, id);
    assertEquals(await getText(back, "before"), "before");
    assertEquals(await getText(back, "meanwhile"), "meanwhile");
    await waitForSameDigest([first, back, third]);
  });
}

testOnMachine("a ring survives if all servers are killed and started again", async (machine) => {
  const servers = await machine.startRing(3);
  for (const [index, server] of servers.entries()) await putText(server, `file-${index}`);
  const before = await Promise.all(servers.map(statusOf));
  await Promise.all(servers.map((server) => server.stop("SIGKILL")));
  const back = await Promise.all([4043, 4044, 4045].map((port) => machine.startServer(["--port", `${port}`])));
  await waitForRing(back);
  const after = await Promise.all(back.map(statusOf));
  assertEquals(after.map(({ id }) => id), before.map(({ id }) => id));
  assertEquals(after.map(({ digest }) => digest), before.map(({ digest }) => digest));
  const got = await Promise.all(back.map((server, index) => getText(server, `file-${(index + 1) % 3}`)));
  assertEquals(got, ["file-1", "file-2", "file-0"]);
});

testOnMachine("a file that was deleted while a server was down stays deleted", async (machine) => {
  const [first, second] = await machine.startRing(2);
  assert(first && second);
  await putText(first, "gone");
  await putText(first, "kept");
  await second.stop("SIGKILL");
  await waitForRing([first]);
  await deleteFile(first, "gone");
  const back = await machine.startServer(["--port", "4044"]);
  assertEquals(await getText(back, "gone"), undefined);
  await waitForRing([first, back]);
  await waitForSameDigest([first, back]);
  assertEquals(await listNames(first), ["kept"]);
  assertEquals(await listNames(back), ["kept"]);
});

testOnMachine("a server that is restarted at another port keeps its identity", async (machine) => {
  const [first, second, third] = await machine.startRing(3);
  assert(first && second && third);
  await putText(first, "a");
  const { id } = await statusOf(second);
  await second.stop("SIGKILL");
  const back = await machine.startServer(["--data", "ring-data/4044", "--port", "5000"]);
  await waitForRing([first, back, third]);
  assertEquals((await statusOf(back)).id, id);
  assertEquals(await getText(back, "a"), "a");
  const { members } = await statusOf(first);
  assertEquals(members.length, 3, "no server is in the list twice");
});

testOnMachine("a new server at the port of a dead one gets its own identity", async (machine) => {
  const [first, second] = await machine.startRing(2);
  assert(first && second);
  const { id } = await statusOf(second);
  await second.stop("SIGKILL");
  const other = await machine.startServer(["--port", "4044", "--prev-port", "4043", "--data", "x"]);
  await waitForRing([first, other]);
  assertNotEquals((await statusOf(other)).id, id);
});

testOnMachine("a server whose old port is taken waits until it is free", async (machine) => {
  const server = await machine.startServer();
  await putText(server, "a");
  await server.stop("SIGTERM");
  const other = Deno.listen({ hostname: machine.ip, port: 4043 });
  const back = machine.spawnServer();
  // When this second server has started, the first one has already tried its port.
  await machine.startServer(["--memory"]);
  assertEquals(back.lines, []);
  other.close();
  await back.waitForLine(/^ring /);
  assertEquals([back.port, await getText(back, "a")], [4043, "a"]);
});

testOnMachine("a server that had a port other than the default gets it again without flags", async (machine) => {
  const other = Deno.listen({ hostname: machine.ip, port: 4043 });
  const servers = [await machine.startServer(), await machine.startServer(["--data", "data"])];
  assertEquals(servers.map(({ port }) => port), [4044, 4045]);
  const ids = await Promise.all(servers.map(async (server) => (await statusOf(server)).id));
  await Promise.all(servers.map((server) => server.stop("SIGTERM")));
  other.close();
  const back = [await machine.startServer(), await machine.startServer(["--data", "data"])];
  assertEquals(back.map(({ port }) => port), [4044, 4045]);
  assertEquals(await Promise.all(back.map(async (server) => (await statusOf(server)).id)), ids);
});

testOnMachine("two servers that restart with swapped addresses form one ring", async (machine) => {
  const servers = await machine.startRing(2);
  const [first, second] = servers;
  assert(first && second);
  await putText(first, "a");
  await Promise.all(servers.map((server) => server.stop("SIGTERM")));
  const back = await Promise.all(
    [[4043, 4044], [4044, 4043]].map(([port, data]) =>
      machine.startServer(["--port", `${port}`, "--data", `ring-data/${data}`])
    ),
  );
  await waitForRing(back);
  await Promise.all(back.map((server) => putText(server, `b-${server.port}`)));
});

testOnMachine("a server that runs on a copy of another one's data stops", async (machine) => {
  const first = await machine.startServer();
  await putText(first, "a");
  await first.stop("SIGTERM");
  await new Deno.Command("cp", { args: ["-r", "ring-data/4043", "copy"], cwd: machine.directory }).output();
  const original = await machine.startServer();
  const copy = machine.spawnServer(["--port", "4044", "--data", "copy"]);
  assertEquals(await copy.exited, 1, copy.transcript);
  assertMatch(copy.stderr, /has run for longer with the same identity/);
  assertEquals(await getText(original, "a"), "a");
});
