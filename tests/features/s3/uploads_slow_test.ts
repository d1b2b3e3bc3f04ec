/** A multipart upload with parts of real size, to three servers. */
import { assertEquals } from "@std/assert";
import { createHash } from "node:crypto";
import { testWithNet } from "../../support/permission.ts";
import { ask } from "../../web/exchange.ts";
import { md5, partList } from "./multipart.ts";
import { clientOf, portOf, startS3Ring, textsIn } from "./s3_ring.ts";

const partBytes = 5 * 1024 ** 2;

testWithNet("an upload replaces a file of most of the quota, and one that is too large is refused", async () => {
  await using ring = await startS3Ring({ size: 2, server: { bytesMax: 2 * partBytes - 1000, keepAtLeastMs: 0 } });
  const send = clientOf(ring);
  await send({ method: "PUT", target: "/b01" });
  const upload = async (parts: readonly Uint8Array[]) => {
    const [id = ""] = textsIn(await send({ method: "POST", target: "/b01/film?uploads" }), "UploadId");
    const target = `/b01/film?uploadId=${id}`;
    for (const [index, body] of parts.entries()) {
      const { status } = await send({ method: "PUT", target: `${target}&partNumber=${index + 1}`, body });
      if (status !== 200) return status;
    }
    const done = await send({ method: "POST", target, body: partList(parts.map((part) => md5(part))) });
    return textsIn(done, "ETag").length === 1 ? done.status : done.text;
  };
  for (const byte of [1, 2]) {
    assertEquals(await upload([new Uint8Array(partBytes).fill(byte), Uint8Array.of(byte)]), 200);
  }
  using other = await ring.connect(1);
  const status = await other.ask({ type: "STATUS" });
  assertEquals(status.type === "STATUS" && status.members.map(({ status }) => status), ["alive", "alive"]);
  assertEquals(await upload([3, 4].map((byte) => new Uint8Array(partBytes).fill(byte))), 507);
});

testWithNet("an upload begins at one server, goes on at a second, and ends at a third", async () => {
  await using ring = await startS3Ring({ size: 3 });
  const [a, b, c] = [clientOf(ring, 0), clientOf(ring, 1), clientOf(ring, 2)];
  await a({ method: "PUT", target: "/b01", headers: { "x-amz-acl": "public-read" } });
  const headers = { "x-amz-meta-color": "blue", "content-type": "video/mp4" };
  const begun = await a({ method: "POST", target: "/b01/film?uploads", headers });
  const [id = ""] = textsIn(begun, "UploadId");
  const target = `/b01/film?uploadId=${id}`;
  const parts = [new Uint8Array(partBytes).fill(1), new Uint8Array(partBytes).fill(2), "end"];
  const clients = [a, b, b];
  for (const [index, body] of parts.entries()) {
    const part = `${target}&partNumber=${index + 1}`;
    const put = await clients[index]?.({ method: "PUT", target: part, body });
    assertEquals([put?.status, put?.header("etag")], [200, `"${md5(body)}"`]);
  }
  assertEquals(textsIn(await c(target), "PartNumber"), ["1", "2", "3"]);
  assertEquals(textsIn(await c("/b01?uploads"), "UploadId"), [id]);
  // Parts are hidden files.
  assertEquals(textsIn(await c("/b01"), "Key"), []);
  const body = partList(parts.map((part) => md5(part)));
  const done = await c({ method: "POST", target, body });
  const etag = `${md5(...parts.map((part) => new Uint8Array(createHash("md5").update(part).digest())))}-3`;
  assertEquals(textsIn(done, "ETag"), [`"${etag}"`]);
  // A client that has received no answer repeats the request.
  assertEquals(textsIn(await a({ method: "POST", target, body }), "ETag"), [`"${etag}"`]);
  const film = await ask(portOf(ring, 1), "/b01/film");
  assertEquals([md5(film.body), film.header("content-type")], [md5(...parts), "video/mp4"]);
  const second = await a("/b01/film?partNumber=2");
  assertEquals([md5(second.body), second.header("x-amz-mp-parts-count")], [...[md5(parts[1] ?? ""), "3"]]);
  assertEquals(second.header("x-amz-meta-color"), "blue");
  for (const [number, code] of [["1.5", "InvalidArgument"], ["0", "InvalidPart"], ["4", "InvalidPart"]]) {
    assertEquals(textsIn(await a(`/b01/film?partNumber=${number}`), "Code"), [code]);
  }
  const attributes = (names: string) =>
    c({
      target: "/b01/film?attributes",
      headers: { "x-amz-object-attributes": names, "x-amz-max-parts": "1", "x-amz-part-number-marker": "1" },
    });
  const known = await attributes("ETag,ObjectParts, ObjectSize");
  assertEquals([textsIn(known, "ETag"), textsIn(known, "PartsCount")], [[etag], ["3"]]);
  assertEquals([textsIn(known, "Size"), textsIn(known, "PartNumber")], [[`${partBytes}`], ["2"]]);
  assertEquals(
    [textsIn(known, "IsTruncated"), textsIn(known, "ObjectSize")],
    [...[["true"], [`${2 * partBytes + 3}`]]],
  );
  assertEquals(textsIn(await attributes("Color"), "Code"), ["InvalidArgument"]);
  assertEquals(textsIn(await c("/b01?uploads"), "UploadId"), []);
  assertEquals((await c({ method: "DELETE", target })).status, 404);
});
