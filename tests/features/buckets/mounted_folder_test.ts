/** Mounted folders with a fake store, whose answers a test sets. */
import { assertEquals } from "@std/assert";
import { hash } from "node:crypto";
import { ByteCache } from "../../../lib/files/byte_cache.ts";
import { failingMsMax, MountWatch } from "../../../lib/features/buckets/mount_watch.ts";
import { MountedFolder } from "../../../lib/features/buckets/mounted_folder.ts";
import { SpoolSpace, UploadSlots } from "../../../lib/features/buckets/upload_slots.ts";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { errorXml, type MockAnswer, type MockStore, startMockStore } from "../../storage/bucket/mock_store.ts";
import { testWithNet } from "../../support/permission.ts";
import { replaceMethod } from "../../server/double.ts";

const habits = { checksConditions: true, listsInOrder: true, hasFlatKeys: true };

async function withFolder(
  answers: readonly MockAnswer[],
  act: (folder: MountedFolder, slots: UploadSlots, store: MockStore) => Promise<void>,
): Promise<void> {
  await using store = await startMockStore(answers);
  const { endpoint, bucket, prefix } = store.bucket.address;
  const credentials = { accessKey: "me", secretKey: "secret" };
  const slots = new UploadSlots();
  const folder = new MountedFolder({
    mount: { folder: "films/", endpoint: endpoint.href, bucket, prefix, credentials, habits },
    since: 0,
    kept: new ByteCache(1024 * 1024),
    slots,
    spoolSpace: new SpoolSpace(() => new MemoryStore().createBody()),
    openBody: () => undefined,
    onStored: () => {},
  });
  try {
    await act(folder, slots, store);
  } finally {
    folder.close();
  }
}

testWithNet("an upload that the store refuses makes room for the next one", () => {
  const refused = { status: 403, body: errorXml("AccessDenied") };
  return withFolder([refused, refused], async (folder, slots) => {
    for (let taken = 0; taken < 15; taken++) await slots.take(3);
    const name = "films/a";
    const chunks = ReadableStream.from([new Uint8Array(3)]);
    const received = await folder.receive(chunks, { name, size: 3 });
    const { answer } = await folder.request({ type: "PUT", item: name, contentType: "video/x", ...received });
    assertEquals(answer.status, 502);
    await slots.take(3);
  });
});

testWithNet("a store checks conditions also if a refused write of the test had to be repeated", () => {
  const headers = { "etag": `"${hash("md5", "", "hex")}"`, "content-length": "0" };
  const [stored, refused] = [{ headers }, { status: 412, body: errorXml("PreconditionFailed") }];
  const closed: MockAnswer = (request) => request.socket.destroy();
  const answers = [stored, refused, closed, refused, stored, stored, stored, "<ListBucketResult/>"];
  return withFolder(answers, async (folder) => assertEquals((await folder.findHabits())?.checksConditions, true));
});

for (const size of [10, 100_000]) {
  testWithNet(`an object of ${size} bytes that was read comes from memory while the store has the same`, () => {
    const content = "a".repeat(size);
    const headers = { "content-length": String(size), "etag": '"a"', "last-modified": new Date(0).toUTCString() };
    const read = { headers, body: content };
    return withFolder([read, { headers }, { headers }], async (folder, _, store) => {
      for (let time = 0; time < 3; time++) {
        const { body } = await folder.request({ type: "GET", item: "films/a" });
        const text = await new Response(ReadableStream.from(body?.chunks() ?? [])).text();
        assertEquals(text, content);
        body?.close();
      }
      assertEquals(store.requests.map(({ line }) => line), [...["GET /films/a", "HEAD /films/a", "HEAD /films/a"]]);
    });
  });
}

testWithNet("a list goes on after a page without any objects", () => {
  const page = (more: string) => `<ListBucketResult>${more}</ListBucketResult>`;
  const empty = page("<IsTruncated>true</IsTruncated><NextContinuationToken>1</NextContinuationToken>");
  const last = page(
    "<Contents><Key>a</Key><Size>1</Size><ETag>b</ETag>" +
      "<LastModified>2026-12-20T00:00:00Z</LastModified></Contents>",
  );
  return withFolder([empty, last], async (folder) => {
    const records = await folder.list({ prefix: "films/", limit: 10 });
    assertEquals(records.map(({ name }) => name), ["films/a"]);
  });
});

testWithNet("an object can have more header fields than a record of the ring", () => {
  const headers = {
    "etag": '"a"',
    "last-modified": "Sun, 20 Dec 2026 00:00:00 GMT",
    "content-length": "3",
    "content-disposition": `attachment; filename="${"a".repeat(5000)}"`,
  };
  return withFolder([{ headers, body: "abc" }], async (folder) => {
    const { answer, body } = await folder.request({ type: "GET", item: "films/a" });
    body?.close();
    assertEquals([answer.status, answer.size], [200, 3]);
  });
});

testWithNet("a file is found if the store has its name in another form of Unicode", () => {
  const missing = { status: 404, body: errorXml("NoSuchKey") };
  const list = (key: string) => ({
    body: `<ListBucketResult><Contents><Key>${key}</Key><Size>3</Size><ETag>a</ETag>` +
      "<LastModified>2026-12-20T00:00:00Z</LastModified></Contents></ListBucketResult>",
  });
  const none = { body: "<ListBucketResult></ListBucketResult>" };
  const headers = { "etag": '"a"', "last-modified": new Date(0).toUTCString() };
  const found = { headers: { ...headers, "content-length": "3" }, body: "abc" };
  const key = "é/u\u0308";
  const answers = [missing, list(key), none, none, list(key), found];
  return withFolder(answers, async (folder, _, store) => {
    const { answer, body } = await folder.request({ type: "GET", item: "films/é/ü" });
    body?.close();
    assertEquals([answer.status, answer.item], [200, "films/é/ü"]);
    assertEquals(store.requests.at(-1)?.line, `GET /films/${key.split("/").map(encodeURIComponent).join("/")}`);
  });
});

testWithNet("a store that fails for minutes is reported until it answers again, and a single error is not", () => {
  const [refused, listed] = [{ status: 403, body: errorXml("AccessDenied") }, "<ListBucketResult></ListBucketResult>"];
  return withFolder([refused, listed, refused, refused, refused, listed], async (folder) => {
    const watch = new MountWatch(() => [folder]);
    let aheadMs = 0;
    using _clock = replaceMethod(Date, "now", (now) => () => now() + aheadMs);
    const reportedAfter = async (ms: number) => {
      aheadMs += ms;
      if (watch.isDue()) await watch.run();
      return watch.condition?.names ?? [];
    };
    await folder.request({ type: "GET", item: "films/a" });
    assertEquals(await reportedAfter(failingMsMax), []);
    await folder.request({ type: "GET", item: "films/a" });
    assertEquals([await reportedAfter(0), await reportedAfter(failingMsMax)], [[], ["films/"]]);
    assertEquals([await reportedAfter(0), watch.isDue()], [[], false]);
  });
});
