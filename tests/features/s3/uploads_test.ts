/** Multipart uploads to a ring of real servers. */
import { assertEquals } from "@std/assert";
import { createHash } from "node:crypto";
import { ResourceError } from "../../../lib/files/problem.ts";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { spaced } from "../../../lib/features/s3/upload_messages.ts";
import { replaceMethod } from "../../server/double.ts";
import { testWithNet } from "../../support/permission.ts";
import { md5, partList } from "./multipart.ts";
import { clientOf, startS3Ring, textsIn } from "./s3_ring.ts";

testWithNet("parts that are missing, changed or too small are refused", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  const [id = ""] = textsIn(await s3({ method: "POST", target: "/b01/a?uploads" }), "UploadId");
  const target = `/b01/a?uploadId=${id}`;
  for (const number of [1, 2]) {
    await s3({ method: "PUT", target: `${target}&partNumber=${number}`, body: "small" });
  }
  const small = md5("small");
  const complete = async (body: string) => textsIn(await s3({ method: "POST", target, body }), "Code");
  assertEquals(await complete(partList([small, small])), ["EntityTooSmall"]);
  assertEquals(await complete(partList([md5("other")])), ["InvalidPart"]);
  assertEquals(await complete(partList([small, small]).replace("1", "3")), ["InvalidPart"]);
  assertEquals(await complete(""), ["MalformedXML"]);
  const part = { method: "PUT", body: "" };
  assertEquals((await s3({ ...part, target: `${target}&partNumber=10001` })).status, 400);
  const none = await s3({ ...part, target: `/b01/a?uploadId=${"0".repeat(29)}&partNumber=1` });
  assertEquals(textsIn(none, "Code"), ["NoSuchUpload"]);
  assertEquals((await s3({ method: "DELETE", target })).status, 204);
  assertEquals(await complete(partList([small])), ["NoSuchUpload"]);
  assertEquals((await s3("/b01/a")).status, 404);
});

testWithNet("the first part with which an upload gets too large is refused, at every server", async () => {
  await using ring = await startS3Ring({ size: 2, web: { fileBytesMax: 10 } });
  const [a, b] = [clientOf(ring, 0), clientOf(ring, 1)];
  await a({ method: "PUT", target: "/b01" });
  await a({ method: "PUT", target: "/b01/source", body: "12345" });
  const [id = ""] = textsIn(await a({ method: "POST", target: "/b01/a?uploads" }), "UploadId");
  const send = async (s3: typeof a, number: number, { body, ...headers }: Record<string, string>) => {
    const target = `/b01/a?uploadId=${id}&partNumber=${number}`;
    const answer = await s3({ method: "PUT", target, headers, ...(body && { body }) });
    return textsIn(answer, "Code")[0] ?? answer.status;
  };
  assertEquals(await send(a, 3, { body: "1234" }), 200);
  assertEquals(await send(b, 1, { body: "1234" }), 200);
  assertEquals(await send(a, 2, { body: "123" }), "EntityTooLarge");
  assertEquals(await send(b, 2, { "x-amz-copy-source": "b01/source" }), "EntityTooLarge");
  // A part that is sent again replaces the older one.
  assertEquals(await send(b, 3, { body: "123456" }), 200);
  assertEquals(await send(a, 3, { body: "1234567" }), "EntityTooLarge");
  const sizes = textsIn(await a(`/b01/a?uploadId=${id}`), "Size");
  assertEquals(sizes, ["4", "6"]);
});

testWithNet("only the first parts of an upload, and one that exceeds the limit, read the earlier parts", async () => {
  await using ring = await startS3Ring({ web: { fileBytesMax: 80 } });
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  const [id = ""] = textsIn(await s3({ method: "POST", target: "/b01/a?uploads" }), "UploadId");
  let [number, lists] = [0, 0];
  using _ = replaceMethod(MemoryStore.prototype, "scan", (scan) =>
    function (this: MemoryStore, options) {
      if (options.prefix?.includes(id)) lists++;
      return scan.call(this, options);
    });
  const send = async (count: number) => {
    const answers = new Set<string | number>();
    for (lists = 0; count > 0; count--) {
      const answer = await s3({ method: "PUT", target: `/b01/a?uploadId=${id}&partNumber=${++number}`, body: "12" });
      answers.add(textsIn(answer, "Code")[0] ?? answer.status);
    }
    return [...answers, lists > 0];
  };
  assertEquals([await send(16), await send(24), await send(1)], [[200, true], [200, false], ["EntityTooLarge", true]]);
});

testWithNet("a part is copied from another object, with a checksum of the whole", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  await s3({ method: "PUT", target: "/b01/source", body: "0123456789" });
  const headers = { "x-amz-checksum-algorithm": "CRC64NVME" };
  const begun = await s3({ method: "POST", target: "/b01/a?uploads", headers });
  const target = `/b01/a?uploadId=${textsIn(begun, "UploadId")}`;
  const copy = (range: string) =>
    s3({
      method: "PUT",
      target: `${target}&partNumber=1`,
      headers: { "x-amz-copy-source": "/b01/source", "x-amz-copy-source-range": range },
    });
  assertEquals(textsIn(await copy("bytes=0-10"), "Code"), ["InvalidRange"]);
  assertEquals(textsIn(await copy("bytes=1"), "Code"), ["InvalidArgument"]);
  assertEquals(textsIn(await copy("bytes=1-9"), "ETag"), [`"${md5("123456789")}"`]);
  const body = partList([md5("123456789")]);
  for (
    const [headers, code] of [
      [{ "x-amz-mp-object-size": "10" }, "InvalidRequest"],
      [{ "x-amz-checksum-crc64nvme": "AAAAAAAAAAA=" }, "BadDigest"],
      [{ "x-amz-checksum-crc32": "AAAAAA==" }, "InvalidRequest"],
      [{ "x-amz-checksum-md5": "AAAAAA==" }, "InvalidRequest"],
    ] as const
  ) {
    const refused = await s3({ method: "POST", target, headers, body });
    assertEquals(textsIn(refused, "Code"), [code]);
  }
  for (const sum of ["CRC64NVME", "CRC32", "SHA512"]) {
    const listed = body.replace("</Part>", `<Checksum${sum}>AAAA</Checksum${sum}></Part>`);
    const refused = await s3({ method: "POST", target, body: listed });
    assertEquals(textsIn(refused, "Code"), ["InvalidPart"]);
  }
  const done = await s3({ method: "POST", target, body });
  assertEquals(textsIn(done, "ChecksumCRC64NVME"), ["rosUhgp5mIg="]);
  const found = await s3({ target: "/b01/a", headers: { "x-amz-checksum-mode": "ENABLED" } });
  assertEquals([found.text, found.header("x-amz-checksum-crc64nvme")], [...["123456789", "rosUhgp5mIg="]]);
});

Deno.test("an error after the answer has begun has the same code as one before", async () => {
  const failed = Promise.reject(new ResourceError(507, "The disk is full"));
  const text = (await Array.fromAsync(spaced(failed, "1"))).join("");
  assertEquals(textsIn({ text }, "Code"), ["InsufficientStorage"]);
});

testWithNet("the checksum of the parts' checksums may lack the number of parts", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  const sumOf = (bytes: string | Uint8Array) => createHash("sha256").update(bytes).digest();
  const right = sumOf(sumOf("dump")).toString("base64");
  const wrong = sumOf(sumOf("other")).toString("base64");
  const cases = [[right, 200], [`${right}-1`, 200], [`${right}-2`, 400], [wrong, 400]] as const;
  for (const [sum, status] of cases) {
    const headers = { "x-amz-checksum-algorithm": "SHA256" };
    const begun = await s3({ method: "POST", target: "/b01/a?uploads", headers });
    const target = `/b01/a?uploadId=${textsIn(begun, "UploadId")}`;
    await s3({ method: "PUT", target: `${target}&partNumber=1`, body: "dump" });
    const body = partList([md5("dump")]);
    const done = await s3({ method: "POST", target, body, headers: { "x-amz-checksum-sha256": sum } });
    assertEquals(done.status, status, sum);
  }
});

testWithNet("a list of uploads groups their keys by a delimiter, page by page", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  for (const key of ["a/1", "a/2", "b"]) await s3({ method: "POST", target: `/b01/${key}?uploads` });
  const list = async (query: string) => {
    const answer = await s3(`/b01?uploads&delimiter=%2F&max-uploads=1${query}`);
    return ["Prefix", "Key", "NextKeyMarker"].map((name) => textsIn(answer, name).join(""));
  };
  assertEquals(await list(""), ["a/", "", "a/"]);
  assertEquals(await list("&key-marker=a%2F"), ["", "b", ""]);
});
