/** Lists of keys, compared with those of a simple implementation. */
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { replaceMethod } from "../../server/double.ts";
import { testWithNet } from "../../support/permission.ts";
import type { HttpAnswer } from "../../web/exchange.ts";
import { clientOf, startS3Ring, textsIn } from "./s3_ring.ts";

/** Keys that are also names of files, and keys that only S3 allows. */
const keys = [...["a", "a/", "a/b", "a/b/c", "a//b", "a b+c", "a%20", "b-1", "b/", "b/../c", "b/x", "b/y/1"], ...[
  "b/y/2",
  "b0",
  "B",
  "è",
  "e\u0301",
  "z/1",
  "z/2",
  "z/3",
  "😀",
  "\uffee",
  "\\",
  "..",
  "/",
], ...["／", "＼", "a//c/d", "b\x01", "b␁", "//a", "z/e\u0301/1", "z/e\u0301//2", "‛", "‛‛＼"]];

function compareBytes(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}

/** The keys and prefixes that a whole list has, by the definition of S3. */
function expectedList(prefix: string, delimiter: string): string[] {
  const entries = keys.filter((key) => key.startsWith(prefix)).map((key) => {
    const at = delimiter === "" ? -1 : key.indexOf(delimiter, prefix.length);
    return at === -1 ? key : `${key.slice(0, at + delimiter.length)}*`;
  });
  return [...new Set(entries)].sort(compareBytes);
}

/** The keys and the common prefixes in a list. */
function entriesIn(page: HttpAnswer) {
  const listed = textsIn(page, "Key").map(decodeURIComponent);
  const groups = [...page.text.matchAll(/<CommonPrefixes><Prefix>([^<]*)/g)].map(([, text = ""]) =>
    decodeURIComponent(text)
  );
  const entries = [...listed, ...groups.map((group) => `${group}*`)].sort(compareBytes);
  return { listed, groups, entries };
}

testWithNet("a list in pages of any length has each key and prefix once, in order", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  for (const key of keys) {
    const put = await s3({ method: "PUT", target: `/b01/${encodeURIComponent(key)}`, body: key });
    assertEquals(put.status, 200, key);
  }
  for (const key of keys) {
    assertEquals((await s3(`/b01/${encodeURIComponent(key)}`)).text, key);
  }
  for (const prefix of ["", "a", "a/", "a//", "b/", "z", "z/e", "none", "\\", "/", "／"]) {
    for (const delimiter of ["", "/", "b", "/."]) {
      const expected = expectedList(prefix, delimiter);
      for (const max of [1, 3, 1000]) {
        for (const version of [1, 2]) {
          const found: string[] = [];
          for (let next: string | undefined = ""; next !== undefined;) {
            const query: Record<string, string> = {
              "encoding-type": "url",
              "max-keys": String(max),
              prefix,
              delimiter,
              ...(version === 2 && { "list-type": "2" }),
              ...(next !== "" && { [version === 2 ? "continuation-token" : "marker"]: next }),
            };
            const parameters = Object.entries(query).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
            const page = await s3(`/b01?${parameters.join("&")}`);
            const { listed, groups, entries } = entriesIn(page);
            assertEquals(entries.length <= max, true);
            found.push(...entries);
            const isTruncated = textsIn(page, "IsTruncated")[0] === "true";
            const [token] = textsIn(page, "NextContinuationToken");
            const marker = [...listed, ...groups].sort(compareBytes).at(-1);
            next = isTruncated ? (version === 2 ? token : marker) : undefined;
          }
          assertEquals(found, expected, JSON.stringify({ prefix, delimiter, max, version }));
        }
      }
      const query = new URLSearchParams({ "encoding-type": "url", prefix, delimiter });
      const { entries } = entriesIn(await s3(`/b01?versions&${`${query}`.replaceAll("+", "%20")}`));
      assertEquals(entries, expected, JSON.stringify({ prefix, delimiter }));
    }
  }
});

testWithNet("a list has the ETag and the checksum of each object, whatever its metadata is called", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  const meta = { "x-amz-meta-etag": "other", "x-amz-meta-sum": '{"algorithm":"SHA1"}' };
  const sum = { "x-amz-checksum-crc32": "6Le+Qw==" };
  const tags: (string | undefined)[] = [];
  for (const [key, headers] of [{}, meta, sum, { ...meta, ...sum }].entries()) {
    tags.push((await s3({ method: "PUT", target: `/b01/${key}`, headers, body: "a" })).header("etag"));
  }
  const list = await s3("/b01?list-type=2");
  assertEquals([textsIn(list, "ETag"), textsIn(list, "ChecksumAlgorithm")], [tags, ["CRC32", "CRC32"]]);
});

testWithNet("a list does not parse the facts of each object", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  const count = 200;
  for (let key = 0; key < count; key++) await s3({ method: "PUT", target: `/b01/${key}`, body: `${key}` });
  let parsed = 0;
  using _ = replaceMethod(JSON, "parse", (parse) => (text, reviver) => {
    if (text.includes('"etag"')) parsed++;
    return parse(text, reviver);
  });
  assertEquals([textsIn(await s3("/b01?list-type=2"), "ETag").length, parsed], [count, 0]);
});
