import { assert, assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { ConnectionError, FrameConnection } from "../../../lib/protocol/wire/connection.ts";
import { encodeFrame, frameBytesMax, type JsonObject } from "../../../lib/protocol/wire/frame.ts";
import { greet, HandshakeError, helloBytesMax, welcome } from "../../../lib/protocol/wire/handshake.ts";
import { invitationKey } from "../../../lib/protocol/wire/invitation.ts";
import { ProtocolError } from "../../../lib/protocol/wire/protocol_error.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { memoryPair } from "./memory_stream.ts";

const secret = new Secret("a secret of these tests".replaceAll(" ", "-"));
const otherSecret = new Secret("a secret of other tests".replaceAll(" ", "-"));
const [dialler, listener] = [{ secret, id: "d".repeat(32) }, { secret, id: "1".repeat(32) }];
const nonce = "0".repeat(64);

/** The two ends of a connection, which are closed after the test. */
function connect() {
  const [near, far] = memoryPair();
  const ends = [new FrameConnection(near), new FrameConnection(far)] as const;
  return { ends, [Symbol.dispose]: () => ends.forEach((end) => end.close()) };
}

async function receive(connection: FrameConnection): Promise<JsonObject> {
  const received = await connection.receive();
  if (received === undefined) throw new Error("The connection has ended");
  return received.value;
}

/**
 * Acts as a dialler whose last message is made by `prove`. Returns the listener's error, or `undefined` if it accepts.
 */
async function listenerError(prove: (facts: readonly string[]) => JsonObject): Promise<unknown> {
  using connection = connect();
  const [near, far] = connection.ends;
  const welcomed = welcome(far, listener).then(() => undefined, (error) => error);
  await near.send(encodeFrame({ type: "HELLO", nonce, id: dialler.id }));
  const hello = await receive(near);
  const facts = [nonce, String(hello.nonce), dialler.id, listener.id];
  assertEquals(hello.proof, secret.prove("ring listener", facts));
  await near.send(encodeFrame(prove(facts)));
  return await welcomed;
}

/** The last handshake message of a dialler that knows the secret. */
function proofOf(facts: readonly string[]): JsonObject {
  return { type: "PROOF", proof: secret.prove("ring dialler", facts) };
}

Deno.test("a dialler that knows the secret is accepted, and can send a message at once", async () => {
  using connection = connect();
  const [near, far] = connection.ends;
  const welcomed = welcome(far, listener);
  await greet(near, dialler);
  await near.send(encodeFrame({ type: "GET", item: "a" }));
  await welcomed;
  assertEquals(await receive(far), { type: "GET", item: "a" });
});

Deno.test("a client without an id is accepted", async () => {
  using connection = connect();
  const [near, far] = connection.ends;
  await Promise.all([greet(near, { secret, id: "" }), welcome(far, listener)]);
});

Deno.test("over TLS both proofs include the listener's certificate, which prevents a man in the middle", async () => {
  using connection = connect();
  const [near, far] = connection.ends;
  const [endPoint, another] = ["AA:01", "AA:02"];
  await Promise.all([greet(near, { ...dialler, endPoint }), welcome(far, { ...listener, endPoint })]);
  // A man in the middle has another certificate, and passes on all messages.
  using between = connect();
  const [from, to] = between.ends;
  const welcomed = welcome(to, { ...listener, endPoint }).catch((error) => error);
  await assertRejects(() => greet(from, { ...dialler, endPoint: another }), HandshakeError);
  from.close();
  assert(await welcomed instanceof ProtocolError);
});

Deno.test("while a ring changes its secret, two sides accept each other if they have one secret in common", async () => {
  const [old, both, next, last] = [
    secret,
    new Secret(secret.reveal(), [otherSecret]),
    new Secret(otherSecret.reveal(), [secret]),
    otherSecret,
  ];
  for (const [one, other] of [[old, both], [both, next], [next, old], [next, last], [last, next]]) {
    if (one === undefined || other === undefined) continue;
    using connection = connect();
    const [near, far] = connection.ends;
    await Promise.all([greet(near, { ...dialler, secret: one }), welcome(far, { ...listener, secret: other })]);
  }
});

Deno.test("an invited machine is accepted as a guest until the invitation ends", async () => {
  const now = Math.floor(Date.now() / 1000);
  const invite = async (end: number, tls: { endPoint?: string }, key = invitationKey(secret, end)) => {
    using connection = connect();
    const [near, far] = connection.ends;
    const guest = { secret: key, id: "", invitation: end, ...tls };
    const welcomed = welcome(far, { ...listener, ...tls }).catch((error) => {
      far.close();
      return error;
    });
    await greet(near, guest).catch(() => near.close());
    const result = await welcomed;
    return result instanceof Error ? result.message : result;
  };
  const tls = { endPoint: "AA:01" };
  assertEquals(await invite(now + 60, tls), "guest");
  assertStringIncludes(await invite(now - 60, tls), "This invitation expired at");
  const foreign = invitationKey(otherSecret, now + 60);
  assertStringIncludes(await invite(now + 60, tls, foreign), "secret");
  // An invitation whose end was changed to a later time.
  assertStringIncludes(await invite(now + 60, tls, invitationKey(secret, now - 60)), "secret");
});

Deno.test("a dialler with another secret fails, and sends no proof", async () => {
  using connection = connect();
  const [near, far] = connection.ends;
  const welcomed = welcome(far, listener).catch((error) => error);
  const text = "has another secret";
  await assertRejects(() => greet(near, { ...dialler, secret: otherSecret }), HandshakeError, text);
  near.close();
  // The listener reports the failure too.
  assertMatch(String(await welcomed), /another secret/);
});

Deno.test("a listener does not call a dialler a stranger that closes the connection without a reason", async () => {
  using connection = connect();
  const [near, far] = connection.ends;
  const welcomed = welcome(far, listener).catch((error) => error);
  await near.send(encodeFrame({ type: "HELLO", nonce: "0".repeat(64), id: "" }));
  await near.receive();
  near.close();
  assert(await welcomed instanceof ConnectionError);
});

const invalidProofs: [string, (facts: readonly string[]) => JsonObject][] = [
  ["made with another secret", (facts) => ({ type: "PROOF", proof: otherSecret.prove("ring dialler", facts) })],
  ["of another nonce", ([, ...rest]) => proofOf(["1".repeat(64), ...rest])],
  ["from an earlier handshake", ([own = "", , ...rest]) => proofOf([own, nonce, ...rest])],
  ["of another dialler", ([a = "", b = "", , d = ""]) => proofOf([a, b, "e".repeat(32), d])],
  ["for another listener", ([a = "", b = "", c = ""]) => proofOf([a, b, c, "e".repeat(32)])],
  ["the listener's own", (facts) => ({ type: "PROOF", proof: secret.prove("ring listener", facts) })],
  ["cut off", (facts) => ({ type: "PROOF", proof: String(proofOf(facts).proof).slice(1) })],
  ["not a string", () => ({ type: "PROOF", proof: 1 })],
  ["missing", () => ({ type: "PROOF" })],
  ["in another message", (facts) => ({ ...proofOf(facts), type: "HELLO" })],
];
for (const [what, prove] of invalidProofs) {
  Deno.test(`a proof that is ${what} is rejected`, async () => {
    const error = await listenerError(prove);
    assert(error instanceof ProtocolError && error.status === 401, `${error}`);
  });
}

Deno.test("the right proof is accepted", async () => {
  assertEquals(await listenerError(proofOf), undefined);
});

Deno.test("each handshake has another nonce", async () => {
  const nonces = new Set<string>();
  for (let count = 0; count < 20; count++) {
    await listenerError((facts) => {
      nonces.add(facts[1] ?? "");
      return proofOf(facts);
    });
  }
  assertEquals(nonces.size, 20);
});

Deno.test("a dialler that does not begin with a handshake gets an error with the right status", async () => {
  for (
    const [message, status] of [
      [{ type: "GET", item: "a" }, 401],
      [{ type: "PUT", item: "a", size: 5 }, 401],
      [{ type: "PROOF" }, 401],
      [{ type: "HELLO", nonce, id: "", size: 5 }, 400],
    ] as const
  ) {
    using connection = connect();
    const [near, far] = connection.ends;
    const welcomed = welcome(far, listener).catch((error) => error);
    await near.send(encodeFrame(message), new Uint8Array("size" in message ? message.size : 0));
    const error = await welcomed;
    assert(error instanceof ProtocolError, `${error}`);
    assertEquals(error.status, status, message.type);
  }
});

Deno.test("a message that is too long for a handshake is rejected when its length has arrived", async () => {
  for (const bytes of [helloBytesMax + 1, frameBytesMax, 2 ** 32 - 1]) {
    using connection = connect();
    const [near, far] = connection.ends;
    const welcomed = welcome(far, listener).catch((error) => error);
    const length = new Uint8Array(4);
    new DataView(length.buffer).setUint32(0, bytes);
    await near.send(length);
    const error = await welcomed;
    assert(error instanceof ProtocolError && error.status === 401, `${error}`);
  }
});

Deno.test("after the handshake, the first message may be longer than a handshake message", async () => {
  using connection = connect();
  const [near, far] = connection.ends;
  const welcomed = welcome(far, listener);
  await greet(near, dialler);
  const message = { type: "GET", item: "a".repeat(helloBytesMax) };
  await near.send(encodeFrame(message));
  await welcomed;
  assertEquals(await receive(far), message);
});

Deno.test("a HELLO with a missing or invalid field is rejected as malformed", async () => {
  for (const hello of [{}, { nonce }, { nonce: "0", id: "" }, { nonce, id: "x".repeat(65) }]) {
    using connection = connect();
    const [near, far] = connection.ends;
    const welcomed = welcome(far, listener).catch((error) => error);
    await near.send(encodeFrame({ type: "HELLO", ...hello }));
    const error = await welcomed;
    assert(error instanceof ProtocolError && error.status === 400, `${error}`);
  }
});

Deno.test("the error of a rejected dialler has the listener's message", async () => {
  using connection = connect();
  const [near, far] = connection.ends;
  await far.send(encodeFrame({ type: "ERROR", status: 401, error: "This server has no secret" }));
  await assertRejects(() => greet(near, dialler), HandshakeError, "This server has no secret");
});
