/** Stores that fail. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { hash } from "node:crypto";
import { BucketError } from "../../../lib/storage/bucket/bucket_error.ts";
import { endpointIn } from "../../../lib/storage/bucket/store_client.ts";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import { TestClock } from "../../support/test_clock.ts";
import { errorXml, type MockAnswer, patience, startMockStore } from "./mock_store.ts";

const emptyList = "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>";
const emptyPage = { objects: [], folders: [] };
const busy: MockAnswer = { status: 503, body: errorXml("SlowDown") };

/** Ends the connection without an answer. */
const hangUp: MockAnswer = (request) => request.socket.destroy();

async function* bytesOf(text: string): AsyncGenerator<Uint8Array> {
  yield new TextEncoder().encode(text);
}

/** Kind and message of the error of a function. */
async function failureOf(act: () => Promise<unknown>): Promise<string> {
  const error = await assertRejects(act, BucketError);
  assert(error instanceof BucketError);
  return `${error.kind}: ${error.message.replace(/127\.0\.0\.1:\d+/, "HOST")}`;
}

testWithNet("a request is repeated while the store is busy or hangs up", async () => {
  await using store = await startMockStore([busy, hangUp, { status: 500 }, emptyList]);
  assertEquals(await store.bucket.list(), emptyPage);
  assertEquals(store.requests.length, 4);
});

testWithNet("a store that was busy for some time may hang up, too", async () => {
  using clock = new TestClock();
  const busyForLong: MockAnswer = (_, response) => {
    clock.advance(2 * patience.silentMs);
    response.writeHead(503).end(errorXml("SlowDown"));
  };
  const limits = { idleMs: 60_000, busyMs: 60_000 };
  await using store = await startMockStore([busy, busy, busy, busyForLong, hangUp, emptyList], limits);
  assertEquals(await store.bucket.list(), emptyPage);
  assertEquals(store.requests.length, 6);
});

testWithNet("a request that can never succeed is not repeated", async () => {
  const date = new Date(Date.now() - 3_600_000).toUTCString();
  const answers: readonly [answer: MockAnswer, failure: string][] = [
    [
      { status: 403, body: errorXml("RequestTimeTooSkewed"), headers: { date } },
      "clock: The clock of this computer and that of the store at HOST differ by 60 minutes: correct " +
      "the one that is wrong",
    ],
    [
      { status: 403, body: errorXml("AccessDenied") },
      'refused: The access key "me" may not do this in the bucket "films" at HOST (AccessDenied, "No")',
    ],
    [{ status: 403, body: errorXml("QuotaExceeded") }, 'failed: The store at HOST cannot do this: QuotaExceeded, "No"'],
    [{ status: 501, body: "No" }, "failed: The store at HOST cannot do this: status 501, without an S3 error code"],
    [`<a>${"<a/>".repeat(120_000)}</a>`, "failed: The server at HOST does not answer like an S3 store"],
    ["<html></html>x", "failed: The server at HOST does not answer like an S3 store"],
  ];
  await using store = await startMockStore(answers.map(([answer]) => answer));
  for (const [, failure] of answers) {
    assertEquals(await failureOf(() => store.bucket.list()), failure);
  }
  assertEquals(store.requests.length, answers.length);
});

testWithNet("a store that does not answer is reported in time", async () => {
  using clock = new TestClock();
  const limits = { idleMs: 10_000, silentMs: 20_000 };
  await using store = await startMockStore(Array.from({ length: 9 }, () => () => {}), limits);
  const failure = "unavailable: The store at HOST does not answer: no answer within 10 s";
  const failing = failureOf(() => store.bucket.list());
  let isOver = false;
  void failing.finally(() => isOver = true);
  // Time passes only while the store has a request, and not while a connection is opened.
  for (let count = 1; !isOver; count++) {
    await eventually(() => isOver || store.requests.length >= count);
    clock.advance(limits.idleMs);
  }
  assertEquals(await failing, failure);
  assert(store.requests.length < 4);
});

testWithNet("if nobody listens, the error says so", async () => {
  const store = await startMockStore([], { silentMs: 400 });
  await store[Symbol.asyncDispose]();
  const failure = "unavailable: The store at HOST does not answer: nobody listens there";
  assertEquals(await failureOf(() => store.bucket.list()), failure);
});

testWithNet("the region that a store names is used from then on", async () => {
  const moved = { status: 301, headers: { "x-amz-bucket-region": "eu-west-1" } };
  const wrong = errorXml("AuthorizationHeaderMalformed", "<Region>eu-north-1</Region>");
  const answers = [moved, emptyList, { status: 400, body: wrong }, emptyList, emptyList];
  await using store = await startMockStore(answers);
  for (let i = 0; i < 3; i++) assertEquals(await store.bucket.list(), emptyPage);
  const regions = store.requests.map(({ headers }) => headers.authorization?.split("/")[2]);
  assertEquals(regions, ["us-east-1", "eu-west-1", "eu-west-1", "eu-north-1", "eu-north-1"]);
});

Deno.test("only the store of Amazon has an address for each region", () => {
  for (
    const [endpoint, moved] of [
      ["https://s3.amazonaws.com", "https://s3.eu-west-1.amazonaws.com/"],
      ["https://s3.us-east-2.amazonaws.com", "https://s3.eu-west-1.amazonaws.com/"],
      ["https://s3.example.com:8443", "https://s3.example.com:8443/"],
    ] as const
  ) {
    assertEquals(endpointIn("eu-west-1", new URL(endpoint)).href, moved);
  }
});

testWithNet("a download goes on where the connection broke", async () => {
  const headers = { "content-length": "6", "etag": '"e"' };
  await using store = await startMockStore([
    (request, response) => {
      response.writeHead(200, headers);
      response.write("abc", () => request.socket.destroy());
    },
    busy,
    { status: 206, body: "def", headers: { "content-length": "3", "etag": '"e"', "content-range": "bytes 3-5/6" } },
  ]);
  const found = await store.bucket.get("a");
  assertEquals(await new Response(ReadableStream.from(found?.body ?? [])).text(), "abcdef");
  const last = store.requests.at(-1);
  assertEquals([last?.headers.range, last?.headers["if-match"]], ["bytes=3-5", '"e"']);
});

testWithNet("a write whose answer was lost is not taken for that of somebody else", async () => {
  const etag = hash("md5", "abc", "hex");
  const found = { headers: { "content-length": "3", "etag": `"${etag}"` } };
  const refusal = { status: 412, body: errorXml("PreconditionFailed") };
  await using store = await startMockStore([hangUp, refusal, found, refusal]);
  const options = { ifNoneMatch: "*" } as const;
  assertEquals((await store.bucket.put("a", bytesOf("abc"), options)).etag, etag);
  const failure = "conflict: Somebody else has changed the object in the meantime";
  assertEquals(await failureOf(() => store.bucket.put("a", bytesOf("abc"), options)), failure);
});

testWithNet("an error after status 200 is noticed, and the parts are deleted", async () => {
  const begun = "<InitiateMultipartUploadResult><UploadId>U</UploadId></InitiateMultipartUploadResult>";
  const part = { headers: { "etag": '"e"' } };
  await using store = await startMockStore([...[
    begun,
    part,
    part,
    errorXml("InternalError"),
    ` ${errorXml("InvalidPart")}`,
  ], { status: 204 }]);
  const failure = 'failed: The store at HOST cannot do this: InvalidPart, "No"';
  assertEquals(await failureOf(() => store.bucket.put("a", bytesOf("abcdef"))), failure);
  assertEquals(store.requests.map(({ line }) => line), [
    "POST /films/a?uploads=",
    "PUT /films/a?partNumber=1&uploadId=U",
    "PUT /films/a?partNumber=2&uploadId=U",
    ...["POST /films/a?uploadId=U", "POST /films/a?uploadId=U", "DELETE /films/a?uploadId=U"],
  ]);
});

testWithNet("a caller can stop a request", async () => {
  const caller = new AbortController();
  await using store = await startMockStore([() => caller.abort(new Error("Enough"))]);
  const { signal } = caller;
  await assertRejects(() => store.bucket.list({ signal }), Error, "Enough");
  await assertRejects(() => store.bucket.put("a", bytesOf("a"), { signal }), Error, "Enough");
});

testWithNet("a list can have keys that are no UTF-8, and spaces as plus signs", async () => {
  const keys = ["a+b%2Bc", "%ff"].map((key) => `<Contents><Key>${key}</Key></Contents>`);
  const list = `<ListBucketResult><EncodingType>url</EncodingType>${keys.join("")}</ListBucketResult>`;
  await using store = await startMockStore([list]);
  const { objects } = await store.bucket.list();
  assertEquals(objects.map(({ key }) => key), ["a b+c", "%ff"]);
});

testWithNet("Ceph leaves out the ETag of joined parts, and compares ETags without quotes", async () => {
  const begun = "<Result><UploadId>U</UploadId></Result>";
  const part = { headers: { "etag": `"${hash("md5", "abcd", "hex")}"` } };
  const found = { headers: { "etag": '"old"', "content-length": "1" } };
  await using store = await startMockStore([begun, part, found, "<Result><ETag/></Result>"]);
  const { etag } = await store.bucket.put("a", bytesOf("abcd"), { ifMatch: "old" });
  const joined = hash("md5", hash("md5", "abcd", "buffer"), "hex");
  assertEquals([etag, store.requests.at(-1)?.headers["if-match"]], [`${joined}-1`, "old"]);
});
