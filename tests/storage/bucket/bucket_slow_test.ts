/** The client for buckets, against the S3 door of a ring. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { fieldValueOf } from "../../../lib/runtime/aws_signature.ts";
import { Bucket } from "../../../lib/storage/bucket/bucket.ts";
import { BucketError } from "../../../lib/storage/bucket/bucket_error.ts";
import type { BucketLimits } from "../../../lib/storage/bucket/bucket_types.ts";
import type { Ring } from "../../server/ring.ts";
import { testWithNet } from "../../support/permission.ts";
import { portOf, secretKey, startS3Ring } from "../../features/s3/s3_ring.ts";
import { clientOf } from "../../features/s3/s3_ring.ts";

const mebibyte = 1024 ** 2;

async function withBucket(
  act: (bucket: Bucket, ring: Ring) => Promise<void>,
  { prefix = "", ...limits }: BucketLimits & { prefix?: string } = {},
): Promise<void> {
  await using ring = await startS3Ring();
  const endpoint = new URL(`http://127.0.0.1:${portOf(ring)}`);
  const place = { endpoint, bucket: "films", prefix };
  const bucket = new Bucket(place, { accessKey: "ring", secretKey }, limits);
  try {
    assertEquals((await clientOf(ring)({ method: "PUT", target: "/films" })).status, 200);
    await act(bucket, ring);
  } finally {
    bucket.close();
  }
}

async function* bytesOf(...chunks: readonly (string | Uint8Array)[]): AsyncGenerator<Uint8Array> {
  for (const chunk of chunks) {
    yield typeof chunk === "string" ? new TextEncoder().encode(chunk) : chunk;
  }
}

async function textOf(bucket: Bucket, key: string): Promise<string | undefined> {
  const found = await bucket.get(key);
  return found && await new Response(ReadableStream.from(found.body)).text();
}

async function failureOf(act: () => Promise<unknown>): Promise<BucketError> {
  const error = await assertRejects(act, BucketError);
  assert(error instanceof BucketError);
  return error;
}

testWithNet("an object is written, described, read and deleted", () =>
  withBucket(async (bucket) => {
    const key = "a b+c/ü (1)*'!.txt";
    const fields = {
      type: "text/x-test",
      // Fields have a character for each byte.
      headers: { "content-disposition": `attachment; filename="${fieldValueOf("Łódź")}.txt"` },
      meta: { colour: "blue" },
    };
    const written = await bucket.put(key, bytesOf("Hello ", "ring"), fields);
    assertEquals(written.size, 10);
    const found = await bucket.head(key);
    assert(found !== undefined);
    assertEquals({ ...found, modifiedMs: 0 }, { ...written, modifiedMs: 0 });
    assertEquals(found.headers, fields.headers);
    assert(Math.abs(found.modifiedMs - Date.now()) < 60_000);
    assertEquals(await textOf(bucket, key), "Hello ring");
    const part = await bucket.get(key, { range: { start: 6, end: 8 } });
    assertEquals([part?.object.size, part?.range], [10, { start: 6, end: 8 }]);
    assertEquals(await new Response(ReadableStream.from(part?.body ?? [])).text(), "ri");
    await bucket.delete(key);
    assertEquals([await bucket.head(key), await bucket.get(key)], [undefined, undefined]);
  }));

testWithNet("a large object goes in parts, and is copied in parts", () =>
  withBucket(async (bucket) => {
    const chunk = crypto.getRandomValues(new Uint8Array(60_000));
    const sizes = [12 * mebibyte, 5 * mebibyte];
    for (const size of sizes) {
      const whole = new Uint8Array(size).map((_, index) => chunk[index % chunk.length] ?? 0);
      const chunks = Array.from(
        { length: Math.ceil(size / chunk.length) },
        (_, index) => whole.subarray(index * chunk.length, (index + 1) * chunk.length),
      );
      const written = await bucket.put("large", bytesOf(...chunks), { type: "video/x", size });
      assertEquals(written.etag.includes("-"), size > 5 * mebibyte);
      const copy = await bucket.copy("large", "copy");
      assertEquals([copy?.size, copy?.type], [size, "video/x"]);
      assertEquals((await bucket.head("copy"))?.type, "video/x");
      const found = await bucket.get("copy");
      const read = await new Response(ReadableStream.from(found?.body ?? [])).bytes();
      assertEquals(read.length, size);
      assert(read.every((byte, index) => byte === whole[index]));
    }
  }, { partBytes: 5 * mebibyte, copyBytesMax: 6 * mebibyte }));

testWithNet("a copy has the fields of its source, or others", () =>
  withBucket(async (bucket) => {
    await bucket.put("a", bytesOf("A"), { type: "text/x-a", meta: { n: "1" } });
    await bucket.copy("a", "b c");
    await bucket.copy("b c", "d", { fields: { type: "text/x-d", meta: { n: "2" } } });
    const found = await Promise.all(["b c", "d"].map((key) => bucket.head(key)));
    assertEquals(found.map((object) => [object?.type, object?.meta]), [
      ["text/x-a", { n: "1" }],
      ["text/x-d", { n: "2" }],
    ]);
    assertEquals(await bucket.copy("absent", "e"), undefined);
  }));

testWithNet("a list has pages, folders and only keys below the prefix", () =>
  withBucket(async (bucket, ring) => {
    const keys = ["a+b c", "b/1", "b/2", "c/&<", "d"];
    for (const key of keys) await bucket.put(key, bytesOf(key));
    await clientOf(ring)({ method: "PUT", target: "/films/other", body: "x" });
    const found: string[] = [];
    let next: string | undefined;
    do {
      const page = await bucket.list({ delimiter: "/", max: 2, next });
      found.push(...page.objects.map(({ key }) => key), ...page.folders);
      next = page.next;
    } while (next !== undefined);
    assertEquals(found.toSorted(), ["a+b c", "b/", "c/", "d"]);
    const rest = await bucket.list({ delimiter: "/", after: "b/" });
    assertEquals([rest.folders, rest.objects.map(({ key }) => key)], [["c/"], ["d"]]);
    const inFolder = await bucket.list({ prefix: "b/" });
    assertEquals(inFolder.objects.map(({ key, size }) => [key, size]), [["b/1", 3], ["b/2", 3]]);
    assertEquals(inFolder.next, undefined);
  }, { prefix: "old/" }));

testWithNet(
  "a write with a condition fails if somebody else has changed the object",
  () =>
    withBucket(async (bucket) => {
      const { etag } = await bucket.put("a", bytesOf("1"), { ifNoneMatch: "*" });
      await bucket.put("a", bytesOf("2"), { ifMatch: etag });
      for (
        const write of [
          () => bucket.put("a", bytesOf("3"), { ifMatch: etag }),
          () => bucket.put("a", bytesOf("3"), { ifNoneMatch: "*" }),
          () => bucket.put("a", bytesOf(new Uint8Array(6 * mebibyte)), { ifNoneMatch: "*" }),
          () => bucket.delete("a", { ifMatch: etag }),
          () => bucket.get("a", { ifMatch: etag }),
        ]
      ) {
        assertEquals((await failureOf(write)).kind, "conflict");
      }
      assertEquals(await textOf(bucket, "a"), "2");
    }, { partBytes: 5 * mebibyte }),
);

testWithNet("if the source of an upload fails, nothing is written", () =>
  withBucket(async (bucket, ring) => {
    const broken = async function* () {
      yield new Uint8Array(11 * mebibyte);
      throw new Error("The disk is broken");
    };
    await assertRejects(() => bucket.put("a", broken()), Error, "The disk is broken");
    await assertRejects(() => bucket.put("a", bytesOf("ab"), { size: 1 }), RangeError, "more than");
    await assertRejects(() => bucket.put("a", bytesOf("ab"), { size: 3 }), RangeError, "only 2");
    assertEquals((await bucket.list()).objects, []);
    assert(!(await clientOf(ring)("/films?uploads")).text.includes("<Upload>"));
  }, { partBytes: 5 * mebibyte }));

testWithNet("errors say what is wrong", () =>
  withBucket(async (bucket) => {
    const { address: place } = bucket;
    const errorOf = async (changed: Partial<typeof place>, credentials = { accessKey: "ring", secretKey }) => {
      const other = new Bucket({ ...place, ...changed }, credentials);
      try {
        const { kind, message } = await failureOf(() => other.list());
        return `${kind}: ${message.replace(place.endpoint.host, "HOST")}`;
      } finally {
        other.close();
      }
    };
    assertEquals(
      [
        await errorOf({ bucket: "absent" }),
        await errorOf({}, { accessKey: "ring", secretKey: "wrong" }),
        await errorOf({}, { accessKey: "someone", secretKey }),
      ],
      [
        'noBucket: There is no bucket "absent" at HOST: create it, or correct the name',
        'refused: The secret key does not belong to the access key "ring" of the store at HOST',
        'refused: The store at HOST has no access key "someone"',
      ],
    );
  }));
