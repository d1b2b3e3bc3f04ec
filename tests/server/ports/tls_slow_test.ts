/** A ring with an authority admits only servers and clients with a certificate of it. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { Credentials } from "../../../lib/protocol/wire/credentials.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { type RunningServer, ServerError, type ServerOptions } from "../../../lib/server/options.ts";
import { Dialler } from "../../../lib/server/peers/dialler.ts";
import { Peers } from "../../../lib/server/peers/peers.ts";
import { startServer } from "../../../lib/server/server.ts";
import { type Bound, Refusals } from "../../../lib/status/traffic/activity.ts";
import { memberMessages } from "../../protocol/sample.ts";
import { bytesOf } from "../../storage/sample.ts";
import { Authority, needsOpenssl, unchecked } from "../../support/certificate_authority.ts";
import { eventually } from "../../support/eventually.ts";
import { ip } from "../ring.ts";
import { Wire } from "../wire.ts";

const timeoutMs = 10_000;

/** Servers that end with the test. */
class Servers implements AsyncDisposable {
  readonly #running: RunningServer[] = [];

  async start(options: Partial<ServerOptions>): Promise<RunningServer> {
    const server = await startServer({ ip, port: 0, ...options });
    this.#running.push(server);
    return server;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#running.map((server) => server.stop()));
  }
}

/** How often a server has refused something because of a limit. */
async function refused({ web }: RunningServer, { bound, own }: { bound: Bound; own: Authority }): Promise<number> {
  using client = Deno.createHttpClient({ caCerts: [own.certificate] });
  const text = await (await fetch(`${web}_ring/metrics`, { client })).text();
  return Number(new RegExp(`ring_refused_total{bound="${bound}"} (\\d+)`).exec(text)?.[1]);
}

/** Requests the status over a new connection. */
async function statusOf({ address }: RunningServer, options: { credentials?: Credentials; secret?: Secret }) {
  const client = await RingClient.connect(address, { timeoutMs, ...options });
  try {
    return await client.status();
  } finally {
    client.close();
  }
}

Deno.test(
  "servers and clients of one authority form a ring, and put and get files of any size",
  needsOpenssl,
  async () => {
    await using own = await Authority.create();
    await using servers = new Servers();
    const credentials = await own.credentials("a");
    const secret = new Secret(Secret.generate());
    const first = await servers.start({ credentials, secret });
    const previous = first.address;
    const second = await servers.start({ credentials, secret, previous });
    const third = await servers.start({ credentials: await own.credentials("b"), secret, previous });
    await eventually(async () => {
      const { members } = await statusOf(first, { credentials, secret });
      return members.filter(({ status }) => status === "alive").length === 3;
    });
    const client = await RingClient.connect(second.address, { timeoutMs, credentials, secret });
    const other = await RingClient.connect(third.address, { timeoutMs, credentials, secret });
    for (const size of [0, 1000, inlineBytesMax + 1, 20_000_000]) {
      const body = bytesOf(size);
      assertEquals((await client.put(`file-${size}`, { size, body })).copies, 3);
      const download = await other.get(`file-${size}`);
      const pieces: Uint8Array[] = [];
      for await (const piece of download.body) pieces.push(piece.slice());
      const got = new Uint8Array(await new Blob(pieces as BlobPart[]).arrayBuffer());
      assertEquals(got.length, size);
      assert(got.every((byte, index) => byte === body[index]), `${size} bytes`);
    }
    client.close();
    other.close();
  },
);

interface Stranger {
  readonly what: string;
  /** Creates its credentials. `own` is the authority of the ring, `other` an unknown one. */
  readonly make: (own: Authority, other: Authority) => Promise<Credentials | undefined>;
  readonly text: string;
}

const strangers: readonly Stranger[] = [
  {
    what: "that speaks no TLS",
    make: () => Promise.resolve(undefined),
    text: "This ring requires TLS: name its authority with --tls-ca",
  },
  {
    what: "that shows no certificate",
    make: (own) => Promise.resolve(new Credentials({ authority: own.certificate })),
    text: "This ring requires a certificate from its authority",
  },
  {
    what: "with a certificate of another authority",
    make: async (own, other) => unchecked({ ...await other.issue("foreign"), authority: own.certificate }),
    text: "This ring does not accept this certificate",
  },
  {
    what: "whose certificate has expired",
    make: async (own) => unchecked({ ...await own.issue("expired", { days: -1 }), authority: own.certificate }),
    text: "This ring does not accept this certificate",
  },
  {
    what: "whose certificate is for servers only",
    make: async (own) => {
      const use = "extendedKeyUsage=serverAuth";
      return unchecked({ ...await own.issue("server", { use }), authority: own.certificate });
    },
    text: "allow client authentication if it has the field extendedKeyUsage",
  },
  {
    what: "that trusts another authority",
    make: (_own, other) => other.credentials("b"),
    text: "certificate is not from the authority that --tls-ca names",
  },
];
for (const { what, make, text } of strangers) {
  for (const secret of [undefined, new Secret(Secret.generate())]) {
    const secrecy = secret === undefined ? {} : { secret };
    Deno.test(
      `a client ${what} is told so, ${secret === undefined ? "without" : "with"} a secret`,
      needsOpenssl,
      async () => {
        await using own = await Authority.create();
        await using other = await Authority.create();
        await using servers = new Servers();
        const credentials = await own.credentials("a");
        const server = await servers.start({ credentials, ...secrecy });
        const used = await make(own, other);
        const options = used === undefined ? secrecy : { ...secrecy, credentials: used };
        const error = await assertRejects(() => statusOf(server, options), RingError);
        assert(error instanceof RingError && error.kind === "failed", error.message);
        assertStringIncludes(error.message.toLowerCase(), text.toLowerCase());
        assertEquals((await statusOf(server, { credentials, ...secrecy })).members.length, 1);
      },
    );
  }

  // A server without a certificate cannot be started at all.
  if (what === "that shows no certificate") continue;
  Deno.test(`a newcomer ${what} stops, and says why`, needsOpenssl, async () => {
    await using own = await Authority.create();
    await using other = await Authority.create();
    await using servers = new Servers();
    const credentials = await own.credentials("a");
    const { address: previous } = await servers.start({ credentials });
    const used = await make(own, other);
    const options = used === undefined ? {} : { credentials: listening(used) };
    const newcomer = await startServer({ ip, port: 0, previous, ...options });
    const error = await assertRejects(() => newcomer.finished, ServerError);
    assert(error instanceof ServerError && error.kind === "noPrevious", error.message);
    assertStringIncludes(error.message.toLowerCase(), text.toLowerCase());
  });
}

/** Credentials that the server itself does not check, so that the other side must detect the error. */
function listening(credentials: Credentials): Credentials {
  return Object.defineProperty(credentials, "isFor", { value: () => true });
}

Deno.test("a client that speaks TLS to a server that does not is told so", needsOpenssl, async () => {
  await using own = await Authority.create();
  await using servers = new Servers();
  const credentials = await own.credentials("a");
  const server = await servers.start({});
  const error = await assertRejects(() => statusOf(server, { credentials }), RingError);
  assertStringIncludes(error.message, "does not use TLS: start it with --tls-cert");
  assertEquals((await statusOf(server, {})).members.length, 1);
});

Deno.test(
  "a member that is not to be believed is distrusted, and neither refused nor closed",
  needsOpenssl,
  async () => {
    await using own = await Authority.create();
    await using other = await Authority.create();
    await using servers = new Servers();
    const credentials = await own.credentials("a");
    const { address } = await servers.start({ credentials: await other.credentials("b") });
    const told: string[] = [];
    const peers = new Peers({
      refusals: new Refusals(),
      dialler: new Dialler({ credentials: () => credentials }),
      onDistrust: (_address, text) => told.push(text),
    });
    peers.start({ handle: ({ type }) => told.push(type) });
    const [message] = memberMessages;
    assert(message !== undefined);
    peers.send(address, message);
    await eventually(() => told.length > 0);
    assertEquals(told, ["The server's certificate is not from the authority that --tls-ca names"]);
    peers.close();
  },
);

Deno.test("renewed credentials are those of new connections, and old ones go on", needsOpenssl, async () => {
  await using own = await Authority.create();
  await using other = await Authority.create();
  await using servers = new Servers();
  const credentials = await own.credentials("a");
  const server = await servers.start({ credentials, web: { port: 0 } });
  const old = await RingClient.connect(server.address, { timeoutMs, credentials });
  const next = await other.credentials("b");
  server.renew(next);
  assertEquals((await old.status()).members.length, 1);
  await assertRejects(() => statusOf(server, { credentials }), RingError, "not from the authority");
  assertEquals((await statusOf(server, { credentials: next })).members.length, 1);
  using client = Deno.createHttpClient({ caCerts: [other.certificate] });
  const response = await fetch(`${server.web}_ring/health`, { client });
  assertEquals(response.status, 200);
  await response.text();
  old.close();

  const wrong = await own.credentials("c", ["DNS:elsewhere.example"]);
  const error = (() => {
    try {
      server.renew(wrong);
    } catch (error) {
      return error;
    }
  })();
  assert(error instanceof ServerError && error.kind === "tls");
  assertEquals((await statusOf(server, { credentials: next })).members.length, 1);
});

Deno.test("a server does not start with a certificate for another host", needsOpenssl, async () => {
  await using own = await Authority.create();
  const credentials = await own.credentials("a", ["DNS:elsewhere.example"]);
  await assertRejects(
    () => startServer({ ip, port: 0, credentials }),
    ServerError,
    "it is for DNS:elsewhere.example, and others connect to 127.0.0.1; create a certificate for 127.0.0.1",
  );
});

Deno.test("clients that say nothing, or break off, keep nobody else out", needsOpenssl, async () => {
  await using own = await Authority.create();
  await using servers = new Servers();
  const credentials = await own.credentials("a");
  const server = await servers.start({ credentials });
  const port = Number(server.address.split(":")[1]);
  const open = () => Deno.connect({ hostname: ip, port });
  const silent = await Promise.all(Array.from({ length: 20 }, open));
  const begun = await Promise.all(Array.from({ length: 20 }, open));
  // The beginning of a handshake that is never completed.
  for (const conn of begun) {
    await conn.write(new Uint8Array([0x16, 0x03, 0x01, 0x02, 0x00, 0x01]));
  }
  for (let count = 0; count < 20; count++) (await open()).close();
  const garbage = await open();
  await garbage.write(new Uint8Array([0x16, ...bytesOf(500)]));
  assertEquals((await statusOf(server, { credentials })).members.length, 1);
  for (const conn of [...silent, ...begun, garbage]) conn.close();
});

Deno.test("clients that do not go on with a handshake are cut off after 5 s, and counted", needsOpenssl, async () => {
  await using own = await Authority.create();
  await using servers = new Servers();
  const credentials = await own.credentials("a");
  const server = await servers.start({ credentials, web: { port: 0 } });
  using held = new DisposableStack();
  const clients: Wire[] = [];
  // Connects at different times between two checks for silent connections: no timer of TLS may close one earlier
  // without counting it.
  while (clients.length < 20) {
    const client = held.use(await Wire.connect(server.address));
    clients.push(client);
    if (clients.length % 5 === 0) continue;
    await client.sendBytes(new Uint8Array([0x16, 0x03, 0x01, 0x02, 0x00, 0x01]));
    assertEquals(await refused(server, { bound: "silence", own }), 0);
  }
  await Promise.all(clients.map((client) => client.untilClosed()));
  assertEquals(await refused(server, { bound: "silence", own }), clients.length);
});

Deno.test(
  "a full server does not look as if it spoke no TLS, and a newcomer to it tries again",
  needsOpenssl,
  async () => {
    await using own = await Authority.create();
    await using servers = new Servers();
    const credentials = await own.credentials("a");
    const options = { credentials, web: { port: 0 }, connectionsPerAddressMax: 4 };
    const server = await servers.start(options);
    const turnedAway = () => refused(server, { bound: "connections_per_address", own });
    using held = new DisposableStack();
    for (let count = 0; count < 4; count++) held.use(await Wire.connect(server.address));
    const error = await assertRejects(() => statusOf(server, { credentials }), RingError);
    assert(error instanceof RingError && error.kind === "unavailable", error.message);
    const before = await turnedAway();
    const newcomer = await servers.start({ credentials, previous: server.address });
    await eventually(async () => await turnedAway() > before, { what: "a newcomer to be refused" });
    held.dispose();
    await eventually(async () => (await statusOf(newcomer, { credentials })).members.length === 2, {
      what: "a ring of two",
    });
  },
);

Deno.test("a plaintext client gets an error frame before it is cut off", needsOpenssl, async () => {
  await using own = await Authority.create();
  await using servers = new Servers();
  const credentials = await own.credentials("a");
  const server = await servers.start({ credentials });
  using wire = await Wire.connect(server.address);
  const answer = await wire.ask({ type: "STATUS" });
  assertEquals([answer.type, answer.status], ["ERROR", 401]);
  assertEquals(await wire.receive(), undefined);
});
