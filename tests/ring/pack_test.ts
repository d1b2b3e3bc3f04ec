import { assert, assertEquals } from "@std/assert";
import { inlineBytesMax, packedFilesMax, packType, stagingFolder } from "../../lib/ring/file_record.ts";
import { decodePack, encodePack, type PackedFile, unpack } from "../../lib/ring/pack.ts";
import { sha256Of } from "../../lib/storage/body.ts";
import fc from "../support/property.ts";
import { recordOf } from "./sample.ts";

function packed(body: Uint8Array): PackedFile {
  return { sha256: sha256Of(body), size: body.length, body };
}

const files = [[1, 2, 3], [], [4]].map((bytes) => packed(new Uint8Array(bytes)));

Deno.test("a pack has the same files after it was decoded", () => {
  const anyFiles = fc.array(fc.uint8Array({ maxLength: 100 }).map(packed), { minLength: 1, maxLength: packedFilesMax });
  fc.assert(fc.property(anyFiles, (files) => assertEquals(decodePack(encodePack(files)), files)));
});

Deno.test("decodePack() refuses whatever is cut, too long, empty or has too many files", () => {
  const pack = encodePack(files);
  for (let end = 0; end < pack.length; end++) {
    assertEquals(decodePack(pack.subarray(0, end)), undefined);
  }
  assertEquals(decodePack(new Uint8Array([...pack, 0])), undefined);
  assertEquals(decodePack(encodePack([])), undefined);
  const empty = packed(new Uint8Array(0));
  assert(decodePack(encodePack(Array(packedFilesMax).fill(empty))) !== undefined);
  assertEquals(decodePack(encodePack(Array(packedFilesMax + 1).fill(empty))), undefined);
  assertEquals(decodePack(encodePack([packed(new Uint8Array(inlineBytesMax + 1))])), undefined);
});

Deno.test("decodePack() never returns bytes from outside the pack, whatever the numbers in it are", () => {
  const pack = encodePack(files);
  const changes = fc.array(fc.tuple(fc.nat({ max: pack.length - 1 }), fc.nat({ max: 255 })), {
    minLength: 1,
    maxLength: 8,
  });
  fc.assert(fc.property(changes, (changes) => {
    // The pack is in the middle of a larger buffer, as it arrives from the network.
    const buffer = new Uint8Array(pack.length + 200);
    const changed = buffer.subarray(100, 100 + pack.length);
    changed.set(pack);
    for (const [at, byte] of changes) changed[at] = byte;
    for (const { size, body } of decodePack(changed) ?? []) {
      assertEquals(body.length, size);
      assert(body.byteOffset >= 100 && body.byteOffset + size <= 100 + pack.length);
    }
  }));
});

Deno.test("only a record in the staging area can be a pack", () => {
  const body = encodePack(files);
  const record = { ...recordOf("a", "", { contentType: packType }), size: body.length };
  assertEquals(unpack({ record, body }), [{ record, body }]);
  const pack = { ...record, name: stagingFolder + sha256Of(body) };
  const names = unpack({ record: pack, body }).map(({ record: { name } }) => name);
  assertEquals(names, files.map(({ sha256 }) => stagingFolder + sha256));
  assertEquals(unpack({ record: pack, body: body.subarray(1) }), [{ record: pack }]);
});
