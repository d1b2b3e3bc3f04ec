/** The steps of a change of the secret, at running servers. `tests/histories` plays the whole command. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import type { RotateRequest } from "../../../lib/protocol/requests.ts";
import { formatInvitation, parseInvitation } from "../../../lib/protocol/wire/invitation.ts";
import { redeem } from "../../../lib/protocol/wire/redeem.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { RunningServer } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { ip, Ring, untilAlive } from "../ring.ts";

const permissions = needs("net", "read", "write");
const [former, next] = [new Secret(Secret.generate()), new Secret(Secret.generate())];
const both = new Secret(next.reveal(), [former]);
const steps = ["learn", "use", "finish"] as const;

function startRing(size: number): Promise<Ring> {
  return Ring.start({ size, onDisk: true, server: { secret: former, web: { ip, port: 0, isPrivate: true } } });
}

async function ask<T>({ address }: RunningServer, act: (client: RingClient) => Promise<T>, secret = both): Promise<T> {
  const client = await RingClient.connect(address, { secret, timeoutMs: 60_000 });
  return await act(client).finally(() => client.close());
}

function take(server: RunningServer, step: RotateRequest["step"]): Promise<void> {
  return ask(server, (client) => client.rotate(step, next));
}

function put(server: RunningServer, name: string): Promise<number | undefined> {
  return ask(server, async (client) => (await client.put(name, { size: 1, body: Uint8Array.of(1) })).copies);
}

function get({ web }: RunningServer, { path, secret }: { path: string; secret: Secret }): Promise<Response> {
  return fetch(`${web}${path}`, { headers: { Authorization: `Bearer ${secret.reveal()}` } });
}

async function statusOf(server: RunningServer, secret: Secret): Promise<number> {
  const answer = await get(server, { path: "a", secret });
  await answer.body?.cancel();
  return answer.status;
}

Deno.test("after each step at each server, all servers get every write", permissions, async () => {
  await using ring = await startRing(3);
  const names: string[] = [];
  for (const step of steps) {
    for (const changed of ring.servers) {
      await take(changed, step);
      for (const server of ring.servers) await put(server, names[names.push(`${names.length}`) - 1] ?? "");
    }
  }
  for (const server of ring.servers) {
    await untilAlive(server.address, 3, next);
    const listed = await ask(server, (client) => Array.fromAsync(client.list(), ({ name }) => name), next);
    assertEquals(listed, names.toSorted());
  }
});

Deno.test("once a server uses the new secret, the former one gets nothing there", permissions, async () => {
  await using ring = await startRing(1);
  const server = ring.server();
  await put(server, "a");
  const open = await RingClient.connect(server.address, { secret: former, timeoutMs: 60_000 });
  const events = await get(server, { path: "_ring/events", secret: former });
  await take(server, "learn");
  assertEquals([await statusOf(server, former), await statusOf(server, next)], [200, 401]);
  await take(server, "use");
  assertEquals([await statusOf(server, former), await statusOf(server, next)], [401, 200]);
  await assertRejects(() => open.status(), RingError);
  open.close();
  await assertRejects(() => ask(server, (client) => client.status(), former), RingError, "another secret");
  await put(server, "later");
  assert(!(await events.text()).includes("later"));
  const invitation = formatInvitation(former, { address: server.address, end: Math.ceil(Date.now() / 1000) + 60 });
  await assertRejects(() => redeem(parseInvitation(invitation), { signal: new AbortController().signal }));
});

Deno.test("a running server that is left out gets no later file", permissions, async () => {
  await using ring = await startRing(2);
  const [kept, stolen] = [ring.server(0), ring.server(1)];
  for (const step of steps) await take(kept, step);
  assertEquals(await put(kept, "later"), 1);
  await eventually(async () => (await ask(stolen, (client) => client.status())).members[1]?.status === "dead");
  assertEquals(await ask(stolen, (client) => Array.fromAsync(client.list("later"))), []);
});

for (const [index, last] of steps.entries()) {
  Deno.test(`a server that is started with the former secret after "${last}" goes on`, permissions, async () => {
    await using ring = await startRing(2);
    for (const step of steps.slice(0, index + 1)) {
      for (const server of step === last && last !== "finish" ? [ring.server(1)] : ring.servers) {
        await take(server, step);
      }
      if (step === "learn") await take(ring.server(0), step);
    }
    await ring.server(1).stop();
    ring.servers[1] = await startServer({
      ip,
      port: 0,
      secret: former,
      dataDirectory: () => ring.directories[1] ?? "",
    });
    await untilAlive(ring.server(1).address, 2, both);
    for (const step of steps) for (const server of ring.servers) await take(server, step);
    await untilAlive(ring.server(1).address, 2, next);
    await assertRejects(() => ask(ring.server(1), (client) => client.status(), former), RingError);
  });
}

Deno.test("a server refuses a step whose predecessor it has not taken", permissions, async () => {
  await using ring = await startRing(1);
  for (const step of ["use", "finish"] as const) {
    await assertRejects(() => take(ring.server(), step), RingError, "somebody else is changing the secret");
  }
});
