/** Older versions at a server that is full, and so lacks files. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { CommandContext } from "../../../lib/cli/context.ts";
import { deleteFiles } from "../../../lib/cli/files/delete.ts";
import { RingClient } from "../../../lib/client/client.ts";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { proxiesOf } from "../../../lib/protocol/wire/proxies.ts";
import { stampMillis } from "../../../lib/ring/stamp.ts";
import { startServer } from "../../../lib/server/server.ts";
import { main } from "../../../main.ts";
import { bytesOf } from "../../storage/sample.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { ip, Ring, untilAlive } from "../ring.ts";

const permissions = needs("net", "read", "write", "env");

const secretText = "0123456789abcdef0123456789abcdef0123456789a";

/**
 * Starts two servers. The second one is full, as the command `id` has put a large file. That command has also replaced
 * `page`, and deleted `old`. `before` is a time before it.
 */
async function startFull(stack: AsyncDisposableStack, secret?: Secret) {
  const server = { web: { port: 0 }, ...(secret && { secret }) };
  const ring = stack.use(await Ring.start({ server }));
  const { address: previous } = ring.server();
  // Waits until the first server has found that it misses no versions.
  await stack.use(await ring.connect()).ask({ type: "LOG" });
  const full = await startServer({ ...server, ip, port: 0, previous, bytesMax: 100_000 });
  ring.servers.push(full);
  await untilAlive(full.address, 2, secret);
  const connect = async (address: string, command = commandId(Date.now())) => {
    const options = { timeoutMs: 20_000, ...(secret && { secret }), command: { command, what: "sync site/" } };
    return stack.adopt(await RingClient.connect(address, options), (client) => client.close());
  };
  const put = (client: RingClient, name: string, size: number) => client.put(name, { size, body: bytesOf(size) });

  const other = await connect(previous);
  await put(other, "same", 1);
  await put(other, "old", 2);
  const { stamp = "" } = await put(other, "page", 3);
  const before = new Date(stampMillis(stamp)).toISOString();
  await eventually(() => Date.now() > stampMillis(stamp));
  const id = commandId(Date.now());
  const deploy = await connect(previous, id);
  await put(deploy, "film", 200_000);
  await put(deploy, "page", 70_000);
  await deploy.delete("old");
  const atFull = await connect(full.address);
  await eventually(async () => proxiesOf(await atFull.status()).length === 1);
  const sizes = async () =>
    Object.fromEntries((await Array.fromAsync(other.list())).map(({ name, size }) => [name, size]));
  return { full, other, id, before, stamp, sizes };
}

const restored = { old: 2, page: 3, same: 1 };

for (const last of ["undo", "restore"]) {
  Deno.test(`ring log, versions, get --at and ${last} work at a full server`, permissions, async () => {
    await using stack = new AsyncDisposableStack();
    const { full, before, sizes } = await startFull(stack);
    const folder = stack.adopt(
      Deno.makeTempDirSync({ prefix: "ring-test-" }),
      (path) => Deno.removeSync(path, { recursive: true }),
    );
    const at = ["--ip", ip, "--port", full.address.slice(ip.length + 1), "--quiet"];
    const commands = [
      ["log"],
      ["versions", "film"],
      ["get", "page", "--at", before, "-o", `${folder}/page`],
      last === "undo" ? ["undo"] : ["restore", "/", "--at", before],
    ];
    for (const words of commands) assertEquals(await main([...words, ...at]), 0, words[0]);
    assertEquals(Deno.readFileSync(`${folder}/page`), bytesOf(3));
    assertEquals(await sizes(), restored);
  });
}

Deno.test("a new server lists versions if it becomes full while the request waits", permissions, async () => {
  await using stack = new AsyncDisposableStack();
  const ring = stack.use(await Ring.start());
  const other = stack.adopt(
    await RingClient.connect(ring.server().address, { timeoutMs: 20_000 }),
    (client) => client.close(),
  );
  await other.put("film", { size: 200_000, body: bytesOf(200_000) });
  // With this many files before it, the video is refused only after the request has arrived.
  for (let n = 0; n < 200; n++) await other.put(`${n}`, { size: 1, body: bytesOf(1) });
  const full = await startServer({ ip, port: 0, previous: ring.server().address, bytesMax: 100_000 });
  ring.servers.push(full);
  const answer = await stack.use(await ring.connect(1)).ask({ type: "VERSIONS", item: "film" });
  assertEquals(answer.type === "VERSIONS" && answer.records.map(({ size }) => size), [200_000]);
});

Deno.test("a command that writes at a full server tells how to undo it", permissions, async () => {
  await using stack = new AsyncDisposableStack();
  const { full } = await startFull(stack);
  const context = new CommandContext({
    addresses: [full.address],
    timeoutMs: 20_000,
    json: true,
    quiet: true,
    verbose: false,
  });
  const { json } = await deleteFiles(context, { names: ["same"], yes: true });
  assertEquals(json.undo, context.commandId);
});

Deno.test("an undo finds the last command of a machine at another loopback address", permissions, async () => {
  await using stack = new AsyncDisposableStack();
  const ring = stack.use(await Ring.start());
  const second = await startServer({ ip: "127.0.0.2", port: 0, previous: ring.server().address });
  ring.servers.push(second);
  await untilAlive(second.address, 2);
  await stack.use(await ring.connect(0)).put("earlier", bytesOf(1));
  await stack.use(await ring.connect(1)).put("last", bytesOf(1));
  const plan = await stack.use(await ring.connect(0)).ask({ type: "PLAN", undo: "", after: "" });
  assertEquals(plan.type === "PLAN" && plan.steps.map(({ item }) => item), ["last"]);
});

/** Sends a request under `/_ring/` with the ring's secret. */
function ask(web: string | undefined, path: string, method = "GET"): Promise<Response> {
  return fetch(`${web}_ring/${path}`, { method, headers: { authorization: `Bearer ${secretText}` } });
}

Deno.test("the page of a full server shows the log, versions, and files as they were", permissions, async () => {
  await using stack = new AsyncDisposableStack();
  const { full: { web }, id, before } = await startFull(stack, new Secret(secretText));
  const json = async (path: string) => await (await ask(web, path)).json();
  assertEquals((await json("log.json")).commands[0].id, id);
  assertEquals((await json("versions.json?name=film")).versions[0].size, 200_000);
  const { entries } = await json(`at/${before}/`);
  assertEquals(entries.map(({ name, size, since }: Record<string, unknown>) => [name, size, since]), [
    ["old", 2, "deleted"],
    ["page", 3, "changed"],
    ["same", 1, undefined],
  ]);
  assertEquals(await (await ask(web, `at/${before}/old`)).bytes(), bytesOf(2));
  assertEquals(await (await ask(web, "at/2100-01-01/film")).bytes(), bytesOf(200_000));
  const missing = await ask(web, `at/${before}/film`);
  await missing.body?.cancel();
  assertEquals(missing.status, 404);
});

for (const action of ["undo", "restore"]) {
  Deno.test(`the page of a full server can ${action} many files`, permissions, async () => {
    await using stack = new AsyncDisposableStack();
    const { full: { web }, id, before, other, sizes } = await startFull(stack, new Secret(secretText));
    const query = action === "undo" ? `id=${id}` : `at=${before}`;
    const reply = await (await ask(web, `${action}?${query}`, "POST")).json();
    assertEquals(reply, { restored: 2, deleted: 1, kept: 0, names: [] });
    assertEquals(await sizes(), restored);
    const [newest] = await Array.fromAsync(other.log({ limit: 1 }));
    assert(newest?.what?.startsWith(`${action} `), newest?.what);
  });
}

Deno.test("the page of a full server can restore one version", permissions, async () => {
  await using stack = new AsyncDisposableStack();
  const { full: { web }, stamp, sizes } = await startFull(stack, new Secret(secretText));
  const reply = await ask(web, `restore?name=page&stamp=${stamp}`, "POST");
  assertEquals(reply.status, 200, await reply.text());
  assertEquals((await sizes()).page, 3);
});

Deno.test("without a secret, the page of a full server can undo, but shows no versions", permissions, async () => {
  await using stack = new AsyncDisposableStack();
  const { full: { web }, id, before, sizes } = await startFull(stack);
  const reply = await fetch(`${web}_ring/at/${before}/old`);
  assertEquals(reply.status, 503);
  assertStringIncludes(await reply.text(), "use the web UI of another server");
  await (await fetch(`${web}_ring/undo?id=${id}`, { method: "POST" })).body?.cancel();
  assertEquals(await sizes(), restored);
});
