import { assertEquals, assertRejects } from "@std/assert";
import { CommandContext } from "../../lib/cli/context.ts";
import { RingClient } from "../../lib/client/client.ts";
import { connectToFirst } from "../../lib/client/first_answer.ts";
import { RingError } from "../../lib/client/ring_error.ts";
import { Secret } from "../../lib/protocol/wire/secret.ts";
import { replaceMethod } from "../server/double.ts";
import { testWithNet } from "../support/permission.ts";
import { answering, withServer } from "./fake_server.ts";

const timeoutMs = 60_000;
const off = "192.0.2.1:4043";
const working = answering(() => ({ type: "LIST", status: 200, files: [] }));

/** Connects to all servers but `off`, which never answers. `cancelled` gets its name when the attempt ends. */
function connectUnlessOff(cancelled: string[]) {
  return (address: string, signal: AbortSignal): Promise<RingClient> =>
    address !== off ? RingClient.connect(address, { timeoutMs }) : new Promise((_, reject) => {
      signal.addEventListener("abort", () => {
        cancelled.push(address);
        reject(new RingError("unavailable", "cancelled"));
      });
    });
}

testWithNet("a server that does not answer does not delay the next one", async () => {
  await withServer(working, async (address) => {
    const cancelled: string[] = [];
    const connect = connectUnlessOff(cancelled);
    const client = await connectToFirst([off, address], { connect, delayMs: 1 });
    client.close();
    assertEquals([client.address, cancelled], [address, [off]]);
  });
});

Deno.test("if no server answers, the error is that of the first one", async () => {
  const connect = (address: string) => Promise.reject(new RingError("unavailable", address));
  for (const addresses of [["a"], ["a", "b"], ["a", "b", "c"]]) {
    const connecting = connectToFirst(addresses, { connect, delayMs: timeoutMs });
    await assertRejects(() => connecting, RingError, "a");
  }
});

testWithNet("if no server of a joined ring answers, the error says so, and what to do next", async () => {
  const listeners = [1, 2].map(() => Deno.listen({ hostname: "127.0.0.1", port: 0 }));
  const addresses = listeners.map(({ addr }) => `127.0.0.1:${addr.port}`);
  for (const listener of listeners) listener.close();
  const joined = { addresses, secret: new Secret("x".repeat(43)), joinedAt: 0 };
  const context = new CommandContext({ addresses, joined, timeoutMs, json: false, verbose: false, quiet: false });
  const text = "none of the 2 servers of the ring that you have joined answers: are they running";
  await assertRejects(() => context.connect(), RingError, text);
});

testWithNet("a command begins with the server that has answered the last one", async () => {
  await withServer(working, async (address) => {
    const addresses = [off, address];
    const joined = { addresses, secret: new Secret("x".repeat(43)), joinedAt: 0 };
    const options = { addresses, timeoutMs, json: false, verbose: false, quiet: false };
    const context = new CommandContext({ ...options, joined: { ...joined, answering: address } });
    const notes: string[] = [];
    context.warn = (text) => notes.push(text);
    (await context.connect()).close();
    assertEquals([context.answering, notes], [address, []]);
    // A server that is not asked, as for `ring leave`, is not preferred.
    const leaving = new CommandContext({ ...options, addresses: [off], joined: { ...joined, answering: address } });
    assertEquals(leaving.answering, undefined);
  });
});

testWithNet("a command says once which server it uses, and keeps to it", async () => {
  // Nobody listens at this port any more.
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const closed = `127.0.0.1:${listener.addr.port}`;
  listener.close();
  await withServer(working, async (address) => {
    const addresses = [closed, address];
    const joined = { addresses, secret: new Secret("x".repeat(43)), joinedAt: 0 };
    const context = new CommandContext({ addresses, joined, timeoutMs, json: false, verbose: false, quiet: false });
    const notes: string[] = [];
    context.warn = (text) => notes.push(text);
    for (let n = 0; n < 3; n++) (await context.connect()).close();
    assertEquals(notes, [`${closed} does not answer, using ${address}`]);
  });
});

testWithNet("a server that is only slower than the next one is not said to be away", async () => {
  const slow = "127.0.0.1:1";
  using _ = replaceMethod(
    RingClient,
    "connect",
    (connect) => (address, options) =>
      address === slow ? connectUnlessOff([])(off, options.signal ?? AbortSignal.abort()) : connect(address, options),
  );
  await withServer(working, async (address) => {
    const addresses = [slow, address];
    const joined = { addresses, secret: new Secret("x".repeat(43)), joinedAt: 0 };
    const context = new CommandContext({ addresses, joined, timeoutMs, json: false, verbose: false, quiet: false });
    const notes: string[] = [];
    context.warn = (text) => notes.push(text);
    (await context.connect()).close();
    assertEquals(notes, []);
  });
});
