/** SIGTERM and SIGINT: a server finishes what is in flight, tells the ring, and ends. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { eventually } from "../../support/eventually.ts";
import { HaltingBody } from "../halting_body.ts";
import { type ServerProcess, waitForRing } from "../ring_process.ts";
import { sampleBytes, sha256 } from "../sample.ts";
import { testOnMachine } from "../test_on_machine.ts";

const timeoutMs = 20_000;

for (const signal of ["SIGTERM", "SIGINT"] as const) {
  testOnMachine(`${signal} makes a server leave the ring, with exit code 0`, async (machine) => {
    const [first, second, third] = await machine.startRing(3);
    assert(first && second && third);
    assertEquals(await second.stop(signal), 0);
    assertMatch(second.stderr, new RegExp(`${signal}: leaving the ring`));
    await waitForRing([first, third]);
    // The others do not report a dead server, because it has announced that it leaves.
    for (const { stderr } of [first, third]) {
      assertMatch(stderr, /^\S+ \[INF\] ring: \S+:4044 has left the ring\n$/);
    }
    const { stdout } = await first.runClient(["--status"]);
    assertMatch(stdout, new RegExp(`^${machine.ip}:4044 +left\\b`, "m"));
  });
}

testOnMachine("SIGHUP does not end a server without a terminal, for example under nohup", async (machine) => {
  const server = await machine.startServer();
  server.kill("SIGHUP");
  await eventually(() => server.stderr.includes("SIGHUP: there is no file to reload"), {
    what: "SIGHUP in the log",
  });
  assertEquals((await server.runClient(["--status"])).code, 0);
});

testOnMachine("SIGTERM ends a server that is alone in its ring", async (machine) => {
  const server = await machine.startServer();
  assertEquals(await server.stop("SIGTERM"), 0);
});

testOnMachine("SIGTERM ends a server that is still trying to reach its ring", async (machine) => {
  const server = machine.spawnServer(["--port", "4044", "--prev-port", "4043"]);
  await eventually(() => server.stderr.includes("trying"), { what: "the search for the ring" });
  assertEquals(await server.stop("SIGTERM"), 0);
});

testOnMachine("SIGTERM lets a server complete a running PUT first", async (machine) => {
  const [first, second] = await machine.startRing(2, ["-v"]);
  assert(first && second);
  const bytes = sampleBytes(2 * 1024 * 1024);
  const body = new HaltingBody(bytes);
  const client = await RingClient.connect(first.address, { timeoutMs });
  try {
    const answer = client.put("large", { size: body.size, body });
    await body.halfSent;
    await askToStop(first);
    body.resume();
    const { status, copies } = await answer;
    assertEquals([status, copies], [201, 2]);
  } finally {
    body.resume();
    client.close();
  }
  assertEquals(await first.exited, 0);
  await waitForRing([second]);
  const got = await second.runClient(["--get", "large"]);
  assertEquals(sha256(got.bytes), sha256(bytes), got.stderr);
});

testOnMachine("a second signal ends a server immediately, even during a PUT", async (machine) => {
  const server = await machine.startServer(["-v"]);
  const body = new HaltingBody(sampleBytes(1024 * 1024));
  const client = await RingClient.connect(server.address, { timeoutMs });
  try {
    const answer = client.put("large", { size: body.size, body }).then(() => "done", () => "failed");
    await body.halfSent;
    await askToStop(server);
    // Sends the signal repeatedly, because the kernel may merge two signals into one.
    await eventually(() => {
      server.kill("SIGTERM");
      return !server.isRunning;
    }, { what: "the end of the server" });
    assertEquals(await server.exited, 130);
    body.resume();
    assertEquals(await answer, "failed");
  } finally {
    body.resume();
    client.close();
  }
});

/**
 * Sends SIGTERM when a PUT has begun, and waits until the server has logged the signal. The server has to run with
 * `-v`.
 */
async function askToStop(server: ServerProcess): Promise<void> {
  await eventually(() => server.stderr.includes("received PUT"), { what: "the PUT in the log" });
  server.kill("SIGTERM");
  await eventually(() => server.stderr.includes("leaving"), { what: "the signal in the log" });
}
