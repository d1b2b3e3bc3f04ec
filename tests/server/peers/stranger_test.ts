import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import {
  bucketCount,
  bucketDigits,
  type FileRecord,
  inlineBytesMax,
  packType,
  stagingFolder,
} from "../../../lib/ring/file_record.ts";
import type { MemberId } from "../../../lib/ring/membership/member.ts";
import type { MemberMessage } from "../../../lib/ring/message.ts";
import { packBytesMax } from "../../../lib/ring/pack.ts";
import { ServerError } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { bytesOf, recordOf, sha256Of, stampAt } from "../../storage/sample.ts";
import { eventually } from "../../support/eventually.ts";
import { needs } from "../../support/permission.ts";
import { ip, Ring } from "../ring.ts";
import type { Wire } from "../wire.ts";

const stranger = "5".repeat(32);
const digest = "d".repeat(64);
const body = bytesOf(1000);

/** A FORWARD that writes `written`, from an unknown server. */
function forwardOf(to: MemberId, written: Uint8Array, changes: Partial<FileRecord> = {}) {
  return {
    type: "FORWARD",
    from: stranger,
    to,
    hop: 1,
    circle: { creator: stranger, boot: "b", sequence: 1, attempt: 0, visited: [{ id: stranger, deed: "stored" }] },
    errand: {
      type: "WRITE",
      records: [{ ...recordOf("planted", { body: written }), ...changes }],
      holder: stranger,
      list: digest,
    },
  } as const;
}

/** Messages of members, from a server that is not in the list. */
function messagesOfStranger(to: MemberId): readonly MemberMessage[] {
  const envelope = { from: stranger, to };
  const circle = { creator: to, boot: "b", sequence: 1 };
  const member = { id: stranger, incarnation: 1, status: "alive", address: `${ip}:1`, position: "80" } as const;
  const digests = "0".repeat(bucketCount * bucketDigits);
  const upTo = stampAt(2 ** 41);
  return [
    { type: "CHECK", ...envelope, sequence: 1, list: digest, files: digest, wall: 0 },
    { type: "CHECKED", ...envelope, sequence: 1, list: digest, files: digest, wall: 0 },
    { type: "ASK", ...envelope, suspect: to },
    { type: "VOUCH", ...envelope, suspect: to },
    { ...forwardOf(to, body), errand: { type: "FIND", item: "good" } },
    { ...forwardOf(to, body), errand: { type: "SURVEY", upTo, surveys: [] } },
    { ...forwardOf(to, body), errand: { type: "COLLECT", upTo, list: digest } },
    { type: "ACK", ...envelope, hop: 1 },
    { type: "REPORT", ...envelope, circle, deed: "stored" },
    { type: "COMPARE", ...envelope, sequence: 1, member, digests, after: "" },
    { type: "PAGE", ...envelope, sequence: 1, records: [recordOf("planted", { body })] },
  ];
}

Deno.test({
  name: "a message of a member that is not in the list is refused, and changes nothing",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start({ size: 2 });
    using bystander = await ring.connect();
    await bystander.put("good", body);
    const before = await statusOf(bystander);
    for (const message of messagesOfStranger(before.id)) {
      using wire = await ring.connect();
      await wire.send(message);
      await assertRefused(wire, 403);
      // The connection stays open: a server that was just removed from the list gets this information over it.
      assertEquals((await wire.ask({ type: "GET", item: "good" })).body, body, message.type);
    }
    using wire = await ring.connect();
    await wire.send({ ...forwardOf(before.id, body), size: body.length }, body);
    await assertRefused(wire, 403);
    assertEquals(await statusOf(bystander), before);
    assertEquals((await bystander.ask({ type: "GET", item: "planted" })).status, 404);
  },
});

Deno.test({
  name: "a message to another server than this one is refused with 421",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start();
    for (const message of messagesOfStranger("6".repeat(32))) {
      using wire = await ring.connect();
      await wire.send(message);
      await assertRefused(wire, 421);
    }
  },
});

Deno.test({
  name: "an INSERT of the server itself is refused, and does not change the list",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start();
    using wire = await ring.connect();
    const before = await statusOf(wire);
    const insert = { type: "INSERT", from: before.id, incarnation: 9, position: "" };
    await wire.send({ ...insert, address: ring.server().address });
    await assertRefused(wire, 403);
    assertEquals(await statusOf(wire), before);
  },
});

Deno.test({
  name: "a newcomer whose clock is wrong is refused, and the server still accepts files",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start();
    using wire = await ring.connect();
    const before = await statusOf(wire);
    const insert = { type: "INSERT", from: "f".repeat(32), incarnation: 1, position: "" };
    const yearMs = 365 * 86_400_000;
    await wire.send({ ...insert, address: `${ip}:1`, wall: Date.now() + yearMs });
    await assertRefused(wire, 403);
    await wire.send({ ...insert, address: `${ip}:1`, wall: 0 });
    await assertRefused(wire, 503);
    assertEquals(await statusOf(wire), before);
    await wire.send({ type: "PUT", item: "a", size: 1 }, new Uint8Array(1));
    assertEquals((await wire.receive())?.value.status, 201);
  },
});

Deno.test({
  name: "a server that should join itself stops, and reports the reason",
  ...needs("net"),
  fn: async () => {
    // A port that is free now, and probably still free when the server starts.
    const listener = Deno.listen({ hostname: ip, port: 0 });
    const { port } = listener.addr;
    listener.close();
    const server = await startServer({ ip, port, previous: `${ip}:${port}` });
    const error = await server.finished.then(() => undefined, (error) => error);
    assert(error instanceof ServerError);
    assertEquals(error.kind, "noPrevious");
    assertStringIncludes(error.message, "Start the first server without --prev-port");
  },
});

Deno.test({
  name: "a FORWARD whose body has another hash than its record is refused",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start();
    using bystander = await ring.connect();
    const { id } = await statusOf(bystander);
    using wire = await ring.connect();
    await wire.send({ ...forwardOf(id, body), size: body.length }, bytesOf(body.length, 7));
    const answer = await wire.answer();
    assert(answer.type === "ERROR" && answer.status === 400);
    assertStringIncludes(answer.error, "does not have the hash in its record");
    assertEquals(await wire.receive(), undefined);
    assertEquals((await statusOf(bystander)).files, 0);
  },
});

Deno.test({
  name: "a FORWARD with a damaged pack, or with one that is too large, is refused",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start();
    using bystander = await ring.connect();
    const { id } = await statusOf(bystander);
    for (const size of [1000, packBytesMax, packBytesMax + 1]) {
      const pack = bytesOf(size);
      using wire = await ring.connect();
      const changes = { name: stagingFolder + sha256Of(pack), contentType: packType };
      await wire.send({ ...forwardOf(id, pack, changes), size }, pack);
      const answer = await wire.answer();
      assert(answer.type === "ERROR" && [400, 413].includes(answer.status));
      assertStringIncludes(answer.error, size > packBytesMax ? "the limit is" : "is damaged");
    }
    assertEquals((await statusOf(bystander)).files, 0);
  },
});

Deno.test({
  name: "a FORWARD with a body of another size than its record, or over 64 KiB, is refused",
  ...needs("net"),
  fn: async () => {
    await using ring = await Ring.start();
    using bystander = await ring.connect();
    const { id } = await statusOf(bystander);
    const large = bytesOf(inlineBytesMax + 1);
    const cases = [
      { written: body, sent: body.subarray(1), status: 400, error: "the files have 1000" },
      { written: large, sent: large, status: 400, error: "it has no small files" },
    ];
    for (const { written, sent, status, error } of cases) {
      using wire = await ring.connect();
      await wire.send({ ...forwardOf(id, written), size: sent.length }, sent);
      const answer = await wire.answer();
      assert(answer.type === "ERROR" && answer.status === status);
      assertStringIncludes(answer.error, error);
      assertEquals(await wire.receive(), undefined);
    }
    assertEquals((await statusOf(bystander)).files, 0);
  },
});

Deno.test({
  name: "a BODY of a member that is not in the list is not kept",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start({ onDisk: true });
    using bystander = await ring.connect();
    const { id } = await statusOf(bystander);
    const large = bytesOf(200_000);
    using wire = await ring.connect();
    await wire.send({ type: "BODY", from: stranger, to: id, upload: "u", visited: [], size: large.length }, large);
    await wire.end();
    await wire.untilClosed();
    await eventually(() => ring.bodies().temporary.length === 0, { what: "bodies/tmp to empty" });
    assertEquals(ring.bodies().kept, []);
    assertEquals(await fetchStatus(bystander, sha256Of(large)), 404);
  },
});

Deno.test({
  name: "a FETCH returns a body by its hash, or 404 if there is none",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start({ onDisk: true });
    using wire = await ring.connect();
    for (const size of [0, 1, inlineBytesMax, 300_000]) {
      const sent = bytesOf(size);
      const sha256 = sha256Of(sent);
      if (size > 0) assertEquals(await fetchStatus(wire, sha256), 404);
      await wire.put(`file-${size}`, sent);
      await wire.send({ type: "FETCH", sha256 });
      const reply = await wire.receive();
      assertEquals(reply?.value, { type: "FETCH", status: 200, sha256, size });
      assertEquals(reply?.body, sent);
    }
  },
});

Deno.test({
  name: "a FETCH with an offset returns the rest of a body",
  ...needs("net", "read", "write"),
  fn: async () => {
    await using ring = await Ring.start({ onDisk: true });
    using wire = await ring.connect();
    for (const size of [1000, 300_000]) {
      const sent = bytesOf(size);
      const sha256 = sha256Of(sent);
      await wire.put(`file-${size}`, sent);
      for (const offset of [0, 999, size]) {
        await wire.send({ type: "FETCH", sha256, offset });
        const reply = await wire.receive();
        const answer = { type: "FETCH", status: 200, sha256, size: size - offset, offset };
        assertEquals(reply?.value, answer);
        assertEquals(reply?.body, sent.subarray(offset));
      }
      await wire.send({ type: "FETCH", sha256, offset: size + 1 });
      const reply = await wire.receive();
      assertEquals(reply?.value, { type: "FETCH", status: 200, sha256, size });
      assertEquals(reply?.body, sent);
    }
  },
});

async function statusOf(wire: Wire) {
  const status = await wire.ask({ type: "STATUS" });
  if (status.type !== "STATUS") throw new Error(`answered by ${status.type}`);
  return status;
}

async function fetchStatus(wire: Wire, sha256: string): Promise<unknown> {
  await wire.send({ type: "FETCH", sha256 });
  return (await wire.receive())?.value.status;
}

async function assertRefused(wire: Wire, status: 403 | 421 | 503): Promise<void> {
  const reply = await wire.receive();
  assertEquals([reply?.value.type, reply?.value.status], ["REFUSE", status]);
}
