/** Cutting contents into pieces, comparing them, and joining them again. */
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import {
  applyPatch,
  bytesIn,
  chunkBytesMax,
  chunkBytesMin,
  collectChunks,
  copiesMax,
  Cutter,
  findCopies,
  gapsOf,
  PatchError,
  patchFrom,
  type ReadRange,
  readRanges,
} from "../../lib/protocol/chunks.ts";
import type { Patch, Piece } from "../../lib/protocol/requests.ts";
import { readPatch } from "../../lib/protocol/wire/chunk_messages.ts";
import { ProtocolError } from "../../lib/protocol/wire/protocol_error.ts";
import { ChunkLists } from "../../lib/server/peers/bodies/chunk_lists.ts";
import { BytesReader } from "../../lib/storage/body.ts";
import { sampleBytes, sha256 } from "../e2e/sample.ts";
import fc from "../support/property.ts";

const size = 2_000_000;
const base = sampleBytes(size);

function cut(bytes: Uint8Array, chunkBytes = bytes.length): readonly Piece[] {
  const cutter = new Cutter();
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    cutter.update(bytes.subarray(at, at + chunkBytes));
  }
  return cutter.finish();
}

function readerOf(bytes: Uint8Array): ReadRange {
  return (range) => new BytesReader(bytes).chunks(range);
}

async function join(patch: Patch, sources: Parameters<typeof applyPatch>[1]): Promise<Uint8Array> {
  return Buffer.concat(await Array.fromAsync(applyPatch(patch, sources)));
}

Deno.test("the pieces of a content never change, as other versions have to cut alike", () => {
  assertEquals(cut(base).slice(0, 2), [
    { "hash": "4IAWbQdAaTAjRLE4O462fQ", "length": 142856 },
    { "hash": "rkt7LVF47kqeTfE2olC75g", "length": 91611 },
  ]);
});

Deno.test("pieces have a bounded size, and do not depend on the chunks", () => {
  const chunkBytes = fc.oneof(fc.integer({ min: 999, max: size }), fc.constant(chunkBytesMin));
  fc.assert(
    fc.property(fc.nat(), fc.nat(size), chunkBytes, (seed, zeros, chunkBytes) => {
      const bytes = sampleBytes(size, seed).fill(0, 0, zeros);
      const pieces = cut(bytes, chunkBytes);
      assertEquals(pieces, cut(bytes));
      assertEquals(pieces.reduce((sum, { length }) => sum + length, 0), size);
      assert(pieces.every(({ length }) => length <= chunkBytesMax));
      assert(pieces.slice(0, -1).every(({ length }) => length >= chunkBytesMin));
    }),
    { numRuns: 10 },
  );
});

Deno.test("a patch makes the wanted content from any offset on, and an edit costs few pieces", async () => {
  const had = cut(base);
  const edit = fc.record({ at: fc.nat(size), removed: fc.nat(300_000), added: fc.nat(1000) });
  await fc.assert(
    fc.asyncProperty(edit, fc.nat(size / 2), async ({ at, removed, added }, offset) => {
      const parts = [base.subarray(0, at), sampleBytes(added, 2), base.subarray(at + removed)];
      const wanted = new Uint8Array(Buffer.concat(parts));
      const patch = patchFrom(offset, { size: wanted.length, copies: findCopies(cut(wanted), had) });
      const gaps = readRanges(gapsOf(patch), readerOf(wanted));
      const joined = await join(patch, { base: readerOf(base), gaps });
      assertEquals(sha256(joined), sha256(wanted.subarray(offset)));
      assert(bytesIn(gapsOf(patch)) <= 2 * chunkBytesMax);
    }),
    { numRuns: 15 },
  );
});

Deno.test("a run of equal pieces is one copy, and a patch has a bounded number of copies", () => {
  const zeros = cut(new Uint8Array(size));
  assertEquals(findCopies(zeros, zeros), [{ at: 0, from: 0, length: size }]);
  const many = Array.from({ length: 2 * copiesMax }, (_, at) => ({ hash: `${at}`, length: 1 }));
  assertEquals(findCopies(many.toReversed(), many).length, copiesMax);
});

Deno.test("the pages of a large body have the same pieces as the whole", async () => {
  const bytes = sampleBytes(33 * 1024 * 1024);
  const [lists, body] = [new ChunkLists(), new BytesReader(bytes, { isOwn: true })];
  const paged = await collectChunks(body.size, (start) => lists.page(body, { sha256: "", start }));
  assertEquals(paged, cut(bytes));
});

Deno.test("pieces, gaps and bases of a wrong size are refused", async () => {
  await assertRejects(() => collectChunks(5, () => Promise.resolve(cut(base))), PatchError);
  const patch = { size: 20, offset: 0, copies: [{ at: 5, from: 0, length: 10 }] };
  const bytes = (end: number) => readerOf(base)({ start: 0, end });
  for (const [baseBytes, gapBytes] of [[10, 9], [10, 11], [9, 10]] as const) {
    const sources = { base: () => bytes(baseBytes), gaps: bytes(gapBytes) };
    await assertRejects(() => join(patch, sources), PatchError);
  }
});

Deno.test("a patch whose copies overlap, or are outside the files, is invalid", () => {
  const content = { item: "a", sha256: "a".repeat(64), size: 10 };
  const copy = { at: 5, from: 0, length: 10 };
  const valid = { size: 20, sha256: content.sha256, offset: 5, copies: [copy], base: content };
  assertEquals(readPatch(valid, "patch"), valid);
  const changes = [...[{ offset: 6 }, { size: 14 }, { offset: 21, copies: [] }, { copies: [copy, copy] }], ...[
    { copies: [{ ...copy, from: 1 }] },
    { copies: [{ ...copy, length: 0 }] },
  ]];
  for (const change of changes) {
    assertThrows(() => readPatch({ ...valid, ...change }, "patch"), ProtocolError);
  }
});
