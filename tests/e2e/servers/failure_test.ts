/** A server that cannot start says why in one sentence, and with the right exit code. */
import { assertEquals, assertMatch } from "@std/assert";
import { runtimeFlags } from "../../../lib/build/permissions.ts";
import { needsOneAddress, withOneAddress } from "../../support/one_address.ts";
import { needs } from "../../support/permission.ts";
import { assertOneSentence } from "../one_sentence.ts";
import { ringCommand, type ServerProcess } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";

const oneAddress = needsOneAddress();

testOnMachine("a server does not start if its --port is taken", async (machine) => {
  await machine.startServer();
  const server = machine.spawnServer(["--port", "4043", "--data", "other"]);
  await assertFails(server, { code: 1, message: /Cannot listen on \S+:4043: the port is taken/ });
});

testOnMachine("a server does not start if another one uses its data", async (machine) => {
  await machine.startServer(["--data", "here"]);
  const server = machine.spawnServer(["--data", "here"]);
  await assertFails(server, { code: 1, message: /"here": it is in use by another ring server/ });
});

testOnMachine("a server does not start if it cannot make its data directory", async (machine) => {
  await Deno.writeTextFile(machine.path("file"), "");
  for (const directory of ["file", "file/data", "/proc/data"]) {
    const server = machine.spawnServer(["--data", directory]);
    await assertFails(server, { code: 1, message: new RegExp(`"${directory}"|"/proc"`) });
  }
});

testOnMachine("a server does not start if the machine lacks its --http-ip", async (machine) => {
  const program = [...withOneAddress(machine.ip), ...ringCommand()];
  const server = machine.spawnServer(["--memory", "--http-ip", "127.0.0.9"], { program });
  await assertFails(server, {
    code: 1,
    message: /127\.0\.0\.9:8043 for HTTP: this machine has no .*; choose another with --http-ip\n$/,
  });
}, oneAddress);

testOnMachine("a server does not start if the machine lacks its --ip", async (machine) => {
  const program = [...withOneAddress(machine.ip), ...ringCommand()];
  const server = machine.spawnServer(["--memory"], { ip: "127.0.0.9", program });
  await assertFails(server, {
    code: 1,
    message: /Cannot listen on 127\.0\.0\.9:4043: this machine has no such address/,
  });
}, oneAddress);

testOnMachine("an --ip that ring may not use: the error says how to allow it", async (machine) => {
  const net = runtimeFlags().find((flag) => flag.startsWith("--allow-net="));
  const program = ringCommand().map((word) => word === net ? "--allow-net=127.0.0.1" : word);
  const server = machine.spawnServer(["--memory"], { ip: "127.0.0.9", program });
  await assertFails(server, { code: 1, message: /Cannot use 127\.0\.0\.9.*; add --public/ });
  const fixed = machine.spawnServer(["--memory", "--public"], { ip: "127.0.0.9", program });
  await assertFails(fixed, { code: 1, message: /RING_NET=127\.0\.0\.9 npx -y deno@[\d.]+ task compile/ });
}, { ignore: needs("env").ignore || Deno.env.has("RING_EXECUTABLE") });

testOnMachine("a server with --ip 0.0.0.0 needs --advertise", async (machine) => {
  const server = machine.spawnServer([], { ip: "0.0.0.0" });
  await assertFails(server, { code: 2, message: /add --advertise HOST/ });
});

testOnMachine("a server does not start if it is its own previous server", async (machine) => {
  const server = machine.spawnServer(["--memory", "--port", "4043", "--prev-port", "4043"]);
  await assertFails(server, { code: 5, message: /this server's own address/, listens: true });
});

testOnMachine("a server gives up if the previous one is silent for 10 s", async (machine) => {
  // At port 5001 nobody listens; port 5000 accepts connections, but never answers.
  using mute = Deno.listen({ hostname: machine.ip, port: 5000 });
  const conns: Deno.Conn[] = [];
  const accepting = acceptAll(mute, conns);
  const begun = performance.now();
  const servers = ["5001", "5000"].map((port) => machine.spawnServer(["--memory", "--prev-port", port]));
  for (const [index, server] of servers.entries()) {
    assertEquals(await server.exited, 5, server.transcript);
    const port = ["5001", "5000"][index];
    const [warning = "", ...rest] = server.stderr.trimEnd().split("\n");
    assertMatch(warning, new RegExp(`No answer from \\S+:${port} yet; trying for 10 s$`));
    assertEquals(rest, [`ring: No server answered at ${machine.ip}:${port} for 10 s`]);
  }
  assertEquals(performance.now() - begun >= 10_000, true, "the server gave up too soon");
  mute.close();
  await accepting;
  for (const conn of conns) conn.close();
});

/** Asserts that a server ends with this exit code, and prints one sentence on stderr. */
async function assertFails(
  server: ServerProcess,
  { code, message, listens = false }: { code: number; message: RegExp; listens?: boolean },
): Promise<void> {
  assertEquals(await server.exited, code, server.transcript);
  assertOneSentence(server.stderr);
  assertMatch(server.stderr, message);
  // The lines name its addresses for the ring, the site and the page.
  assertEquals(server.lines.length, listens ? 3 : 0);
}

/** Accepts connections, but never answers, until the listener is closed. */
async function acceptAll(listener: Deno.Listener, conns: Deno.Conn[]): Promise<void> {
  for await (const conn of listener) conns.push(conn);
}
