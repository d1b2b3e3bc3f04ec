import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import { ByteDuplex, type ByteStream, ConnectionError } from "../../../lib/protocol/wire/byte_stream.ts";
import { FrameConnection } from "../../../lib/protocol/wire/connection.ts";
import { Credentials } from "../../../lib/protocol/wire/credentials.ts";
import { HandshakeError } from "../../../lib/protocol/wire/handshake.ts";
import { type Accepted, acceptTls, type Connected, secure } from "../../../lib/protocol/wire/tls_stream.ts";
import { writeAll } from "../../../lib/runtime/write_all.ts";
import { Authority, needsOpenssl, unchecked } from "../../support/certificate_authority.ts";
import { eventually } from "../../support/eventually.ts";

const hostname = "127.0.0.1";

/** Connects two sides, and waits until the TLS handshake has succeeded or failed on both. */
async function handshake(
  listener: Credentials,
  dialler: Credentials,
  onSockets: (sockets: readonly Deno.Conn[]) => void = () => {},
): Promise<[PromiseSettledResult<Accepted>, PromiseSettledResult<Connected>]> {
  using tcp = Deno.listen({ hostname, port: 0 });
  const { port } = tcp.addr;
  const [far, near] = await Promise.all([tcp.accept(), Deno.connect({ hostname, port })]);
  onSockets([far, near]);
  const { signal } = new AbortController();
  return await Promise.allSettled([
    acceptTls(new ByteDuplex(far), listener),
    secure(near, { credentials: dialler, host: hostname, signal }).catch((error) => {
      close(near);
      throw error;
    }),
  ]);
}

/** Closes a connection, which may already be closed. */
function close(conn: Deno.Conn): void {
  try {
    conn.close();
  } catch (error) {
    assert(error instanceof Deno.errors.BadResource);
  }
}

/** Resolves when a socket is closed. After `close()` of a stream this can take a second. */
function closing(socket: Deno.Conn): Promise<void> {
  return new Promise((resolve) => {
    const close = socket.close.bind(socket);
    socket.close = () => {
      close();
      resolve();
    };
  });
}

/** Returns both ends of an encrypted connection. */
async function openPair(
  credentials: Credentials,
  onSockets?: (sockets: readonly Deno.Conn[]) => void,
): Promise<[Accepted, Connected]> {
  const [accepted, opened] = await handshake(credentials, credentials, onSockets);
  if (accepted.status === "rejected") throw accepted.reason;
  if (opened.status === "rejected") throw opened.reason;
  return [accepted.value, opened.value];
}

async function readAll(stream: ByteStream): Promise<Uint8Array> {
  const buffer = new Uint8Array(100_000);
  const pieces: Uint8Array[] = [];
  for (let count = await stream.read(buffer); count !== null; count = await stream.read(buffer)) {
    pieces.push(buffer.slice(0, count));
  }
  return new Uint8Array(await new Blob(pieces as BlobPart[]).arrayBuffer());
}

Deno.test({
  name: "a stream transfers bytes in both directions, also after one side has closed its own (half-close)",
  ...needsOpenssl,
  fn: async () => {
    await using authority = await Authority.create();
    const credentials = await authority.credentials("a");
    const [{ stream: far, isCertified }, { stream: near, endPoint }] = await openPair(credentials);
    assertEquals([isCertified, endPoint], [true, credentials.endPoint]);
    const bytes = crypto.getRandomValues(new Uint8Array(60_000));
    const request = Promise.all([readAll(far), writeAll(near, bytes).then(() => near.closeWrite?.())]);
    assertEquals((await request)[0], bytes);
    const answer = Promise.all([readAll(near), writeAll(far, bytes).then(() => far.closeWrite())]);
    assertEquals((await answer)[0], bytes);
    near.close();
    far.close();
  },
});

Deno.test({
  name: "a reader may keep its chunks: later reads do not overwrite them",
  ...needsOpenssl,
  fn: async () => {
    await using authority = await Authority.create();
    const [{ stream: far }, { stream: near }] = await openPair(await authority.credentials("a"));
    const bytes = randomBytes(3_000_000);
    const sent = writeAll(near, bytes).then(() => near.closeWrite());
    const chunks: Uint8Array[] = [];
    for (let chunk = await far.readChunk(); chunk !== null; chunk = await far.readChunk()) {
      chunks.push(chunk);
    }
    await sent;
    assert(bytes.equals(Buffer.concat(chunks)));
    near.close();
    far.close();
  },
});

Deno.test({
  name: "written bytes arrive even if the connection is closed at once",
  ...needsOpenssl,
  fn: async () => {
    await using authority = await Authority.create();
    const [{ stream: far }, { stream: near }] = await openPair(await authority.credentials("a"));
    const bytes = new Uint8Array(3_000_000);
    const arrived = readAll(far);
    await writeAll(near, bytes);
    near.close();
    assertEquals((await arrived).length, bytes.length);
    far.close();
  },
});

Deno.test({
  name: "a writer waits if the other side does not read (backpressure), and fails after close()",
  ...needsOpenssl,
  fn: async () => {
    await using authority = await Authority.create();
    for (const direction of ["to the listener", "to the dialler"]) {
      let closed: Promise<unknown> = Promise.resolve();
      const [{ stream: far }, { stream: near }] = await openPair(
        await authority.credentials("a"),
        (sockets) => closed = Promise.all(sockets.map(closing)),
      );
      const [writer, reader] = direction === "to the listener" ? [near, far] : [far, near];
      // More than fits into the buffers of the system and of a few reads.
      const bytesMax = 64 * 1024 * 1024;
      const chunk = new Uint8Array(64 * 1024);
      let written = 0;
      let stalledAt = -1;
      const writing = (async () => {
        while (written < bytesMax) written += await writer.write(chunk);
      })();
      const stalled = (async () => {
        while (stalledAt !== written) {
          stalledAt = written;
          await delay(200);
        }
      })();
      await Promise.race([writing, stalled]);
      assert(written < bytesMax, direction);
      writer.close();
      await assertRejects(() => writing);
      reader.close();
      await Promise.all([stalled, closed]);
    }
  },
});

interface Case {
  readonly what: string;
  /** Credentials of the listener and the dialler. */
  readonly make: (own: Authority, other: Authority) => Promise<[Credentials, Credentials]>;
  readonly text: string;
}

const rejected: readonly Case[] = [
  {
    what: "of another authority",
    make: async (own, other) => [await other.credentials("a"), new Credentials({ authority: own.certificate })],
    text: "is not from the authority that --tls-ca names",
  },
  {
    what: "of an authority, if it has none itself",
    make: async (own) => [await own.credentials("a"), new Credentials({})],
    text: "is from an unknown authority: name the ring's authority with --tls-ca",
  },
  {
    what: "for another host",
    make: async (
      own,
    ) => [
      await own.credentials("a", ["DNS:example.org", "IP:127.0.0.9"]),
      new Credentials({ authority: own.certificate }),
    ],
    text: "is for DNS:example.org, IP Address:127.0.0.9, and not for 127.0.0.1: create a certificate",
  },
  {
    what: "that has expired",
    make: async (
      own,
    ) => [unchecked(await own.issue("a", { days: -1 })), new Credentials({ authority: own.certificate })],
    text: "expired on 20",
  },
];
for (const { what, make, text } of rejected) {
  Deno.test({
    name: `a dialler rejects a listener with a certificate ${what}`,
    ...needsOpenssl,
    fn: async () => {
      await using own = await Authority.create();
      await using other = await Authority.create();
      const [accepted, opened] = await handshake(...await make(own, other));
      if (accepted.status === "fulfilled") accepted.value.stream.close();
      assert(opened.status === "rejected" && opened.reason instanceof HandshakeError);
      assertStringIncludes(opened.reason.message, text);
    },
  });
}

Deno.test({
  name: "a dialler is certified only with a certificate of the authority that is valid now",
  ...needsOpenssl,
  fn: async () => {
    await using own = await Authority.create();
    // This authority has the same name, but another key. The name alone must not be enough.
    await using other = await Authority.create();
    const authority = own.certificate;
    const listener = await own.credentials("listener");
    const diallers: [string, Credentials, boolean][] = [
      ["good", await own.credentials("good"), true],
      ["none", new Credentials({ authority }), false],
      ["foreign", new Credentials({ ...await other.issue("foreign"), authority }), false],
      ["expired", unchecked({ ...await own.issue("expired", { days: -1 }), authority }), false],
    ];
    for (const [what, dialler, isExpected] of diallers) {
      const [accepted, opened] = await handshake(listener, dialler);
      assert(accepted.status === "fulfilled" && opened.status === "fulfilled", what);
      assertEquals(accepted.value.isCertified, isExpected, what);
      accepted.value.stream.close();
      opened.value.stream.close();
    }
  },
});

Deno.test({
  name: "a dialler is not certified if the listener has no authority",
  ...needsOpenssl,
  fn: async () => {
    await using own = await Authority.create();
    const [accepted, opened] = await handshake(
      new Credentials(await own.issue("listener")),
      await own.credentials("dialler"),
    );
    assert(accepted.status === "fulfilled" && opened.status === "fulfilled");
    assertEquals(accepted.value.isCertified, false);
    accepted.value.stream.close();
    opened.value.stream.close();
  },
});

Deno.test({
  name: "a dialler fails with a clear message if the listener does not use TLS, or after a timeout",
  ...needsOpenssl,
  fn: async () => {
    using tcp = Deno.listen({ hostname, port: 0 });
    const credentials = new Credentials({});
    const dial = async (abort: AbortController) => {
      const conn = await Deno.connect({ hostname, port: tcp.addr.port });
      return await secure(conn, { credentials, host: hostname, signal: abort.signal });
    };
    const plain = dial(new AbortController());
    const far = await tcp.accept();
    await far.read(new Uint8Array(1000));
    await far.write(new TextEncoder().encode("\0\0\0\x02{}"));
    await assertRejects(() => plain, HandshakeError, "does not use TLS");
    far.close();

    const abort = new AbortController();
    const dialling = dial(abort);
    const silent = await tcp.accept();
    abort.abort();
    await assertRejects(() => dialling, Error, "took too long");
    silent.close();
  },
});

Deno.test({
  name: "acceptTls() waits for a handshake until the stream below is closed",
  ...needsOpenssl,
  fn: async () => {
    await using authority = await Authority.create();
    using tcp = Deno.listen({ hostname, port: 0 });
    const conn = await Deno.connect({ hostname, port: tcp.addr.port });
    const credentials = await authority.credentials("a");
    const below = new ByteDuplex(await tcp.accept());
    const accepted = acceptTls(below, credentials);
    below.destroy();
    await assertRejects(() => accepted, ConnectionError);
    assertEquals(await conn.read(new Uint8Array(1)), null);
    conn.close();
  },
});

Deno.test({
  name: "the bytes of an incomplete TLS record count as received",
  ...needsOpenssl,
  fn: async () => {
    await using authority = await Authority.create();
    let sockets: readonly Deno.Conn[] = [];
    const [far, near] = await openPair(await authority.credentials("a"), (both) => sockets = both);
    const connection = new FrameConnection(far.stream);
    const before = connection.bytesReceived;
    const received = connection.receive();
    // The header of a record of 16 KiB, and its first bytes.
    await sockets[1]?.write(new Uint8Array([0x17, 3, 3, 0x40, 0, ...new Uint8Array(1000)]));
    await eventually(() => connection.bytesReceived > before + 1000, { what: "the bytes" });
    connection.close();
    near.stream.close();
    await received;
  },
});
