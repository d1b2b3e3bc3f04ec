/** A ring with a secret and no authority is encrypted, and detects a man in the middle. */
import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { X509Certificate } from "node:crypto";
import { makeSelfSignedCertificate } from "../../../lib/certificates/certificate.ts";
import * as der from "../../../lib/certificates/der.ts";
import { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { ByteDuplex, type ByteStream, ConnectionError } from "../../../lib/protocol/wire/byte_stream.ts";
import { Credentials } from "../../../lib/protocol/wire/credentials.ts";
import { HandshakeError } from "../../../lib/protocol/wire/handshake.ts";
import { formatInvitation, parseInvitation } from "../../../lib/protocol/wire/invitation.ts";
import { encodeAnswer } from "../../../lib/protocol/wire/messages.ts";
import { redeem } from "../../../lib/protocol/wire/redeem.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { acceptTls, secure } from "../../../lib/protocol/wire/tls_stream.ts";
import { ServerError } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { bytesOf } from "../../storage/sample.ts";
import { needsOpenssl } from "../../support/certificate_authority.ts";
import { needs } from "../../support/permission.ts";
import { replaceMethod } from "../double.ts";
import { ip, Ring } from "../ring.ts";
import { Wire } from "../wire.ts";

const secret = new Secret(Secret.generate());
const timeoutMs = 10_000;

async function statusOf(address: string, known = secret) {
  const client = await RingClient.connect(address, { timeoutMs, secret: known });
  try {
    return await client.status();
  } finally {
    client.close();
  }
}

/** A man in the middle between a client and the server at `to`; `begin` takes each connection. */
class Between implements AsyncDisposable {
  readonly #listener = Deno.listen({ hostname: ip, port: 0 });
  readonly #held = new DisposableStack();
  readonly #done: Promise<void>;
  /** The bytes that passed, as text. */
  heard = "";

  constructor(
    readonly to: string,
    begin: (near: Deno.TcpConn, far: Deno.TcpConn, count: number) => Promise<[ByteStream, ByteStream]>,
  ) {
    this.#done = this.#serve(begin);
  }

  get address(): string {
    return `${ip}:${this.#listener.addr.port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#listener.close();
    this.#held.dispose();
    await this.#done;
  }

  async #serve(begin: (...ends: [Deno.TcpConn, Deno.TcpConn, number]) => Promise<[ByteStream, ByteStream]>) {
    const passing: Promise<void>[] = [];
    for (let count = 0;; count++) {
      const near = await this.#listener.accept().catch(() => undefined);
      if (near === undefined) break;
      const far = await Deno.connect({ hostname: ip, port: Number(this.to.split(":")[1]) });
      this.#held.defer(() => closeAll(near, far));
      passing.push(
        begin(near, far, count).then(async ([one, other]) => {
          await Promise.all([this.#pass(one, other), this.#pass(other, one)]);
        }).catch(() => closeAll(near, far)),
      );
    }
    await Promise.all(passing);
  }

  async #pass(from: ByteStream, to: ByteStream): Promise<void> {
    const buffer = new Uint8Array(65_536);
    for (let count = await from.read(buffer); count !== null; count = await from.read(buffer)) {
      this.heard += new TextDecoder("latin1").decode(buffer.subarray(0, count));
      for (let sent = 0; sent < count;) sent += await to.write(buffer.slice(sent, count));
    }
    to.close();
  }
}

/** Closes connections that may be closed already. */
function closeAll(...conns: readonly Deno.TcpConn[]): void {
  for (const conn of conns) {
    try {
      conn.close();
    } catch (error) {
      assert(error instanceof Deno.errors.BadResource);
    }
  }
}

Deno.test({
  name: "an eavesdropper reads nothing",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ server: { secret } });
    await using between = new Between(ring.server().address, (near, far) => Promise.resolve([near, far]));
    const client = await RingClient.connect(between.address, { timeoutMs, secret });
    const body = new TextEncoder().encode("to be read by nobody else");
    await client.put("a-name", { size: body.length, body });
    client.close();
    assert(between.heard.length > 500);
    for (const text of ["a-name", "nobody else", "HELLO", "copies"]) {
      assertEquals(between.heard.includes(text), false, text);
    }
  },
});

Deno.test({
  name: "a man in the middle with another certificate is detected on both sides",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ server: { secret } });
    const credentials = new Credentials(makeSelfSignedCertificate());
    await using between = new Between(ring.server().address, async (near, far) => {
      const { signal } = new AbortController();
      const { stream } = await acceptTls(new ByteDuplex(near), credentials);
      return [stream, (await secure(far, { credentials: undefined, host: ip, signal })).stream];
    });
    const error = await assertRejects(() => statusOf(between.address), RingError);
    assertStringIncludes(error.message, "has another secret");
    assertStringIncludes(between.heard, "HELLO");
    assertEquals(between.heard.includes("PROOF"), false);
    assertEquals((await statusOf(ring.server().address)).members.length, 1);
  },
});

Deno.test({
  name: "a man in the middle with the server's certificate, but without its key, fails",
  ...needsOpenssl,
  fn: async () => {
    const { certificate, key } = makeSelfSignedCertificate();
    const isTaken = (key: string) => isTakenFrom({ certificate, key });
    assertEquals(await isTaken(key), true);
    assertEquals(await isTaken(keyThatSeemsRight(certificate)), false);
  },
});

/** Whether a dialler accepts a certificate from a server that uses this key with it. */
async function isTakenFrom({ certificate, key }: { certificate: string; key: string }) {
  const directory = await Deno.makeTempDir({ prefix: "ring-tls-" });
  try {
    await Deno.writeTextFile(`${directory}/a.pem`, certificate);
    await Deno.writeTextFile(`${directory}/a.key`, key);
    const files = ["-cert", `${directory}/a.pem`, "-key", `${directory}/a.key`];
    const command = new Deno.Command("openssl", {
      args: ["s_server", "-accept", `${ip}:0`, ...files],
      stdin: "piped",
      stdout: "piped",
      stderr: "null",
    });
    await using server = command.spawn();
    // Keeps stdin open: otherwise OpenSSL would exit at once.
    using _open = { [Symbol.dispose]: () => void server.stdin.close() };
    const port = await portOf(server.stdout);
    const conn = await Deno.connect({ hostname: ip, port });
    const { signal } = new AbortController();
    try {
      (await secure(conn, { credentials: undefined, host: ip, signal })).stream.close();
      return true;
    } catch (error) {
      assert(error instanceof HandshakeError || error instanceof ConnectionError, `${error}`);
      return false;
    }
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

/** A key that OpenSSL accepts for a certificate: with its public part, and another private part. */
function keyThatSeemsRight(certificate: string): string {
  const { publicKey } = new X509Certificate(certificate);
  const point = publicKey.export({ type: "spki", format: "der" }).subarray(-65);
  return der.pem(
    "EC PRIVATE KEY",
    der.sequence(
      der.integer(Uint8Array.of(1)),
      der.octetString(bytesOf(32)),
      der.tagged(0, der.objectIdentifier("1.2.840.10045.3.1.7")),
      der.tagged(1, der.bitString(point)),
    ),
  );
}

/** The port on which OpenSSL listens, from its output. */
async function portOf(output: ReadableStream<Uint8Array<ArrayBuffer>>): Promise<number> {
  let text = "";
  for await (const chunk of output.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    const port = /ACCEPT \S+:(\d+)/.exec(text)?.[1];
    if (port !== undefined) return Number(port);
  }
  throw new Error(`openssl s_server said ${text}`);
}

Deno.test({
  name: "a client with a secret never connects without TLS, even if the answer says that there is none",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ server: { secret } });
    let connections = 0;
    await using between = new Between(ring.server().address, async (near, far, count) => {
      // Answers like a server without a secret, which reads TLS as a frame that is too long.
      await near.read(new Uint8Array(1000));
      await near.write(encodeAnswer({ type: "ERROR", status: 413, error: "too long" }));
      connections = count + 1;
      return [near, far];
    });
    const error = await assertRejects(() => statusOf(between.address), RingError);
    assertStringIncludes(error.message, "has no secret");
    assertEquals([connections, between.heard.includes("HELLO")], [1, false]);
  },
});

Deno.test({
  name: "a server with a secret refuses a handshake without TLS",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ server: { secret } });
    using wire = await Wire.connect(ring.server().address);
    const answer = await wire.ask({ type: "HELLO", nonce: "0".repeat(64), id: "" });
    assertEquals([answer.type, answer.status], ["ERROR", 401]);
  },
});

Deno.test({
  name: "a client with a secret is told if it has connected to the HTTP port",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ server: { secret, web: { port: 0 } } });
    await assertRejects(() => statusOf(new URL(ring.server().web ?? "").host), RingError, "is an HTTP port");
  },
});

Deno.test({
  name: "the self-signed certificate of the ring is never used for HTTP",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ server: { secret, web: { port: 0 } } });
    assertMatch(ring.server().web ?? "", /^http:/);
  },
});

Deno.test({
  name: "a client that was invited gets the secret, and nothing else",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ server: { secret } });
    const { address } = ring.server();
    const { signal } = new AbortController();
    const invite = (from: Secret, lastsMs: number) => {
      const end = Math.floor((Date.now() + lastsMs) / 1000);
      return parseInvitation(formatInvitation(from, { address, end }));
    };
    const redeemed = await redeem(invite(secret, 60_000), { signal });
    assertEquals([redeemed.secret.reveal(), redeemed.localHost], [secret.reveal(), ip]);
    assertEquals((await statusOf(address, redeemed.secret)).members.length, 1);
    const old = invite(secret, -60_000);
    await assertRejects(() => redeem(old, { signal }), Error, "This invitation expired at");
    const foreign = invite(new Secret(Secret.generate()), 60_000);
    await assertRejects(() => redeem(foreign, { signal }), Error, "has another secret");
    // The key of an invitation cannot be used for anything else.
    const { key } = invite(secret, 60_000);
    await assertRejects(() => statusOf(address, key), RingError, "has another secret");
  },
});

Deno.test({
  name: "a server without a secret does not accept invitations, and says so",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start();
    const { address } = ring.server();
    const line = formatInvitation(secret, { address, end: Math.floor(Date.now() / 1000) + 60 });
    const { signal } = new AbortController();
    await assertRejects(() => redeem(parseInvitation(line), { signal }), Error, "does not accept invitations");
  },
});

Deno.test("a server whose clock shows 1970 says so, and does not start", async () => {
  const start = () => {
    using _ = replaceMethod(Date, "now", () => () => 86_400_000);
    return startServer({ ip, port: 0, secret });
  };
  await assertRejects(start, ServerError, "the clock of this machine shows 1970-01-02");
});
