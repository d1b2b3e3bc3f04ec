/** `ring client --verify`: every server checks its files, and the files of all servers are compared. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import { deleteFile, getText, putText } from "../direct_client.ts";
import { type Machine, type ServerProcess, waitForRing } from "../ring_process.ts";
import { sampleBytes, sha256 } from "../sample.ts";
import { shareRing, testOnMachine } from "../test_on_machine.ts";

const testOnRing = shareRing(3);

const large = sampleBytes(200_000);

testOnRing("--verify reports each server of an undamaged ring: exit code 0", async ({ machine, servers, first }) => {
  await putSamples(machine, first);
  const { code, stdout, stderr } = await machine.runClient(["--verify"]);
  const lines = servers.map(({ address }) => `${address}   3 records checked, no damage\n`);
  const well = "All is well: every file is on all 3 servers.\n";
  assertEquals([code, stdout, stderr], [0, `${lines.join("")}${well}All 3 servers have the same files.\n`, ""]);
});

testOnMachine("--verify on a single server does not mention other servers", async (machine) => {
  const [server] = await ringWithFiles(machine, 1);
  const { code, stdout } = await machine.runClient(["--verify"]);
  assertEquals(code, 0);
  assertEquals(
    stdout,
    `${server?.address}   3 records checked, no damage\n` +
      "All is well, but this is the only server: no file has a second copy.\n" +
      "This is the only server of its ring.\n",
  );
});

testOnRing("--verify restores a large file that one server's disk has lost", async (ring) => {
  const { machine, first, second } = ring;
  await putSamples(machine, first);
  const path = pathOf(machine, second);
  await Deno.remove(path);
  const { code, stdout, stderr } = await first.runClient(["--verify"]);
  assertEquals([code, stderr], [0, ""]);
  assertEquals(stdout.split("\n")[1], `${second.address}   3 records checked; 1 damaged and repaired: "large"`);
  assertEquals(sha256(await Deno.readFile(path)), sha256(large));
  assertMatch(second.stderr, /"large" was damaged or missing on this disk, and was repaired/);
});

testOnMachine("--verify repairs flipped bits on several servers", async (machine) => {
  const [first, second, third] = await ringWithFiles(machine, 3);
  assert(first && second && third);
  const path = pathOf(machine, third);
  const bytes = await Deno.readFile(path);
  bytes[1000] = (bytes[1000] ?? 0) ^ 4;
  await Deno.writeFile(path, bytes);
  await second.stop("SIGKILL");
  await waitForRing([first, third]);
  flipSmallBody(machine, second);
  const again = await machine.startServer(["--port", `${second.port}`]);
  await waitForRing([first, again, third]);
  const { code, stdout } = await first.runClient(["--verify", "--json"]);
  const { ok, equal, servers } = JSON.parse(stdout);
  assertEquals([code, ok, equal], [0, true, true]);
  const found = servers.map((server: { damaged: string[]; lost: string[] }) => [server.damaged, server.lost]);
  assertEquals(found, [[[], []], [["small"], []], [["large"], []]]);
  assertEquals(sha256(await Deno.readFile(path)), sha256(large));
  assertEquals(await getText(again, "small"), "small");
});

testOnRing("--verify names a file that is lost on all servers: exit code 1", async ({ machine, servers, first }) => {
  await putSamples(machine, first);
  for (const server of servers) await Deno.remove(pathOf(machine, server));
  const { code, stdout, stderr } = await machine.runClient(["--verify"]);
  assertEquals(code, 1);
  for (const [index, { address }] of servers.entries()) {
    assertEquals(stdout.split("\n")[index], `${address}   3 records checked; 1 damaged and lost: "large"`);
    assertEquals(
      stderr.split("\n")[index],
      `ring: ${address} has lost 1 file, and no other server has a copy: run \`ring verify\` ` +
        'again, use `ring restore / --lost --from BACKUP`, or upload again: "large"',
    );
  }
  await first.runClient(["--put", "large"]);
  assertEquals((await machine.runClient(["--verify"])).code, 0);
});

testOnMachine("--verify names a dead server: exit code 1", async (machine) => {
  const [first, second, third] = await ringWithFiles(machine, 3);
  assert(first && second && third);
  await second.stop("SIGKILL");
  await waitForRing([first, third]);
  const { code, stdout, stderr } = await first.runClient(["--verify"]);
  assertEquals(code, 1);
  assertEquals(stdout.split("\n").slice(0, 3), [
    `${first.address}   3 records checked, no damage`,
    `${second.address}   dead, not checked`,
    `${third.address}   3 records checked, no damage`,
  ]);
  assertMatch(
    stderr,
    new RegExp(
      `^ring: ${second.address} is dead: start it again, or remove it from the list with ` +
        "`ring forget [0-9a-f]{8}`\n$",
    ),
  );
  await first.runClient(["--forget", second.address]);
  const without = await first.runClient(["--verify", "--json"]);
  assertEquals([without.code, JSON.parse(without.stdout).servers.length], [0, 2]);
});

testOnMachine("--verify gives up on a server that hangs: exit code 1", async (machine) => {
  const [first, second] = await ringWithFiles(machine, 2);
  assert(first && second);
  second.kill("SIGSTOP");
  const { code, stdout } = await first.runClient(["--verify", "--timeout", "1s", "--json"]);
  second.kill("SIGCONT");
  assertEquals(code, 1);
  const { ok, equal, servers, error } = JSON.parse(stdout);
  assertEquals([ok, equal], [false, false]);
  assertEquals(servers.map(({ verified }: { verified: boolean }) => verified), [true, false]);
  assert(error.message.startsWith(`${second.address} was not checked, so run \`ring verify\` again: `));
});

testOnMachine("--verify without a server that answers: exit code 5", async (machine) => {
  const { code, stdout, stderr } = await machine.runClient(["--verify"]);
  assertEquals([code, stdout], [5, ""]);
  assertMatch(stderr, /^ring: Cannot reach a server at .*: nobody listens there\n$/);
});

/** Starts a ring that has a small file, a large one, and a tombstone. */
async function ringWithFiles(machine: Machine, count: number): Promise<ServerProcess[]> {
  const servers = await machine.startRing(count);
  const [first] = servers;
  assert(first);
  await putSamples(machine, first);
  return servers;
}

/** Puts a small file and a large one, and leaves a tombstone. */
async function putSamples(machine: Machine, server: ServerProcess): Promise<void> {
  await Deno.writeFile(machine.path("large"), large);
  const put = await server.runClient(["--put", "large"]);
  assertEquals(put.code, 0, put.stderr);
  for (const name of ["small", "gone"]) await putText(server, name);
  await deleteFile(server, "gone");
}

/** The path of the large body on a server. */
function pathOf(machine: Machine, { port }: ServerProcess): string {
  const hash = sha256(large);
  return machine.path("ring-data", `${port}`, "bodies", hash.slice(0, 2), hash);
}

/** Flips a bit of the small body in the data of a stopped server. */
function flipSmallBody(machine: Machine, { port }: ServerProcess): void {
  using database = openSqlite(machine.path("ring-data", `${port}`, "ring.db"));
  // These texts differ by one bit.
  const [whole = "", flipped = ""] = ["small", "smalm"].map((text) => new TextEncoder().encode(text));
  const { changes } = database.prepare("UPDATE records SET body = ? WHERE body = ?").run(flipped, whole);
  assertEquals(Number(changes), 1);
}
