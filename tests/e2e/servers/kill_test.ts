/** `kill -9`: the ring goes on without the killed servers, and clients of the others notice nothing. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { eventually } from "../../support/eventually.ts";
import { deleteFile, getText, putText } from "../direct_client.ts";
import { HaltingBody } from "../halting_body.ts";
import { type ServerProcess, waitForRing, withoutPlace } from "../ring_process.ts";
import { sampleBytes, sha256 } from "../sample.ts";
import { testOnMachine } from "../test_on_machine.ts";

/** How long the other servers may take to go on without killed servers, in milliseconds. */
const closeMsMax = 10_000;

/** How long a client of the tests waits, in milliseconds. */
const timeoutMs = 20_000;

const losses: { name: string; count: number; killed: readonly number[] }[] = [
  { name: "one of three", count: 3, killed: [1] },
  { name: "two neighbours of five", count: 5, killed: [1, 2] },
  { name: "all but one of four", count: 4, killed: [0, 1, 3] },
];
for (const { name, count, killed } of losses) {
  testOnMachine(`after kill -9 of ${name} the others accept writes`, async (machine) => {
    const servers = await machine.startRing(count);
    const survivors = servers.filter((_, index) => !killed.includes(index));
    const [survivor] = survivors;
    assert(survivor);
    await putText(survivor, "before", "the kill");
    for (const index of killed) servers[index]?.kill("SIGKILL");
    await waitForRing(survivors, { withinMs: closeMsMax });
    for (const index of killed) assertEquals(await servers[index]?.exited, 137);
    await assertGoesOn(survivors);
  });
}

testOnMachine("a PUT succeeds if a server dies before it confirms it", async (machine) => {
  const [first, second, third] = await machine.startRing(3, ["-vv"]);
  assert(first && second && third);
  // SIGSTOP prevents an acknowledgement, so the PUT is still unfinished at the kill.
  second.kill("SIGSTOP");
  const answer = first.runClient(["--put", "-", "--as", "a"], { stdin: "in flight" });
  await waitForLog(first, "received PUT");
  second.kill("SIGKILL");
  assertEquals(withoutPlace((await answer).stdout), "put a 9 B, 2 copies\n");
  assertEquals(await getText(third, "a"), "in flight");
});

testOnMachine("a PUT whose server dies before it answers may have succeeded", async (machine) => {
  const [first, second] = await machine.startRing(2, ["-vv"]);
  assert(first && second);
  second.kill("SIGSTOP");
  const answer = first.runClient(["--put", "-", "--as", "a"], { stdin: "in flight" });
  await waitForLog(first, "received PUT");
  first.kill("SIGKILL");
  const { code, stderr } = await answer;
  assertEquals(code, 1);
  assertMatch(stderr, /^ring: Cannot put "a" at \S+: .*; the outcome is unknown, so check it or try again\n$/);
  second.kill("SIGCONT");
  await waitForRing([second], { withinMs: closeMsMax });
});

testOnMachine("a large PUT succeeds if another server dies during it", async (machine) => {
  const [first, second, third] = await machine.startRing(3, ["-vv"]);
  assert(first && second && third);
  const bytes = sampleBytes(4 * 1024 * 1024);
  const body = new HaltingBody(bytes);
  const client = await RingClient.connect(first.address, { timeoutMs });
  try {
    const answer = client.put("large", { size: body.size, body });
    await waitForLog(second, "received BODY");
    second.kill("SIGKILL");
    await waitForRing([first, third], { withinMs: closeMsMax });
    body.resume();
    const { status, copies } = await answer;
    assertEquals([status, copies], [201, 2]);
  } finally {
    body.resume();
    client.close();
  }
  const got = await third.runClient(["--get", "large"]);
  assertEquals(sha256(got.bytes), sha256(bytes), got.stderr);
});

testOnMachine("a large PUT whose server dies during it stores nothing", async (machine) => {
  const [first, second] = await machine.startRing(2, ["-vv"]);
  assert(first && second);
  const body = new HaltingBody(sampleBytes(4 * 1024 * 1024));
  const client = await RingClient.connect(first.address, { timeoutMs });
  try {
    const answer = assertRejects(() => client.put("large", { size: body.size, body }), RingError);
    await waitForLog(second, "received BODY");
    await first.stop("SIGKILL");
    body.resume();
    const error = await answer;
    assert(error instanceof RingError);
    assertEquals(error.kind, "unavailable");
  } finally {
    body.resume();
    client.close();
  }
  await waitForRing([second], { withinMs: closeMsMax });
  assertEquals(await getText(second, "large"), undefined);
  const unfinished = machine.path("ring-data", "4044", "bodies", "tmp");
  // The server removes the file in the background.
  await eventually(() => [...Deno.readDirSync(unfinished)].length === 0);
});

/** Asserts that clients at `servers` can put, get and delete files, and see the right number of copies. */
async function assertGoesOn(servers: readonly ServerProcess[]): Promise<void> {
  const [first] = servers;
  const last = servers.at(-1);
  assert(first && last);
  assertEquals(await getText(last, "before"), "the kill");
  assertEquals(await putText(first, "after", "it"), servers.length);
  assertEquals(await getText(last, "after"), "it");
  await deleteFile(last, "before");
  assertEquals(await getText(first, "before"), undefined);
}

/** Waits until the log of a server that runs with `-v` contains `words`. */
async function waitForLog(server: ServerProcess, words: string): Promise<void> {
  await eventually(() => server.stderr.includes(words), { what: words });
}
