/** The names of servers: how they spread, and who sees them. */
import { assertEquals } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { clientSecretIn, createKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { isServerName } from "../../../lib/protocol/wire/server_name.ts";
import type { RunningServer } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import type { WebOptions } from "../../../lib/web/web_options.ts";
import { testInDirectory } from "../../storage/in_directory.ts";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import { ip } from "../ring.ts";

const secretText = Secret.generate();
const secret = new Secret(secretText);
const timeoutMs = 20_000;

/** Starts a server that stops with the stack. */
async function start(
  stack: AsyncDisposableStack,
  { name, after, folder, web }: { name?: string; after?: RunningServer; folder?: string; web?: WebOptions },
): Promise<RunningServer> {
  const server = await startServer({
    ip,
    port: 0,
    secret,
    web: { port: 0, ...web },
    ...(name !== undefined && { name }),
    ...(folder !== undefined && { dataDirectory: () => folder }),
    ...(after !== undefined && { previous: after.address }),
  });
  return stack.adopt(server, () => server.stop());
}

/** The names in the STATUS of a server, sorted; `?` stands for a member without one. */
async function namesAt({ address }: RunningServer, used = secret): Promise<string> {
  const client = await RingClient.connect(address, { timeoutMs, secret: used });
  try {
    const { members } = await client.status();
    return members.map(({ name = "?" }) => name).sort().join(" ");
  } finally {
    await client.close();
  }
}

function untilNames(server: RunningServer, names: string) {
  return eventually(async () => await namesAt(server) === names, { what: names });
}

testWithNet("servers learn each other's names, also of those that have stopped", async () => {
  await using stack = new AsyncDisposableStack();
  const attic = await start(stack, { name: "attic" });
  const kitchen = await start(stack, { name: "Küche", after: attic });
  await start(stack, { after: attic });
  await untilNames(attic, "? Küche attic");
  await untilNames(kitchen, "? Küche attic");
  await kitchen.stop();
  const cellar = await start(stack, { name: "cellar", after: attic });
  await untilNames(cellar, "? Küche attic cellar");
});

testInDirectory("a server knows the name of a stopped one after its own restart", async (folder) => {
  await using stack = new AsyncDisposableStack();
  const attic = await start(stack, { name: "attic", folder });
  const kitchen = await start(stack, { name: "kitchen", after: attic });
  await untilNames(attic, "attic kitchen");
  await kitchen.stop();
  await attic.stop();
  await untilNames(await start(stack, { name: "attic", folder }), "attic kitchen");
});

testWithNet("people with a key for a folder get no names of servers", async () => {
  await using stack = new AsyncDisposableStack();
  const attic = await start(stack, { name: "attic" });
  await untilNames(attic, "attic");
  const owner = await RingClient.connect(attic.address, { timeoutMs, secret });
  stack.defer(() => owner.close());
  const { key, body } = createKey({ name: "guest", read: [""], write: ["photos/"] });
  await owner.put(keyFileOf(key.name), { size: body.length, body });
  const password = passwordOf(secret, key);
  assertEquals(await namesAt(attic, clientSecretIn(password)), "?");
  const isNamedFor = async (text: string) => {
    const headers = { "Authorization": `Bearer ${text}` };
    const answer = await fetch(`${attic.web}_ring/status.json`, { headers });
    assertEquals(answer.status, 200);
    return (await answer.text()).includes("attic");
  };
  assertEquals([await isNamedFor(secretText), await isNamedFor(password)], [true, false]);
});

testWithNet("servers with a site folder learn the address of each other's web UI, also without names", async () => {
  await using stack = new AsyncDisposableStack();
  const first = await start(stack, { web: { site: "www/" } });
  const second = await start(stack, { after: first, web: { pageUrl: "https://ui.example/" } });
  const waitForPages = ({ address }: RunningServer, expected: string) =>
    eventually(async () => {
      const headers = { "Authorization": `Bearer ${secretText}` };
      const { members } = await (await fetch(`http://${address}/_ring/status.json`, { headers })).json();
      return members.flatMap(({ page }: { page?: string }) => page ?? []).join() === expected;
    }, { what: expected });
  await waitForPages(first, "https://ui.example/");
  await waitForPages(second, `http://${first.address}/`);
  assertEquals(await namesAt(first), "? ?");
});

Deno.test("the name of a server is a short text with a letter", () => {
  const valid = ["attic", "Ada's Pi 4", "nas-2", "屋根裏", "3f2a9c01d4e7", "a".repeat(32)];
  const invalid = ["", " a", "a ", "4043", "10.0.0.1", "a:1", "a\n", "\x1b[31ma", "a".repeat(33)];
  assertEquals([...valid, ...invalid].filter(isServerName), valid);
});
