/** A request changes nothing if its body is not the one that was signed. */
import { assertEquals } from "@std/assert";
import { createHash } from "node:crypto";
import { testWithNet } from "../../support/permission.ts";
import { ask } from "../../web/exchange.ts";
import { type S3Call, signedRequest } from "./s3_client.ts";
import { clientOf, portOf, secretKey, startS3Ring, textsIn } from "./s3_ring.ts";

const grantToAll = "<Grant><Grantee><URI>http://acs.amazonaws.com/groups/global/AllUsers</URI>" +
  "</Grantee><Permission>READ</Permission></Grant>";

function aclWith(grants: string): string {
  return `<AccessControlPolicy><AccessControlList>${grants}</AccessControlList></AccessControlPolicy>`;
}

function listOf(key: string): string {
  return `<Delete><Object><Key>${key}</Key></Object></Delete>`;
}

function partsWith(etag: string): string {
  const part = `<Part><PartNumber>1</PartNumber><ETag>${etag}</ETag></Part>`;
  return `<CompleteMultipartUpload>${part}</CompleteMultipartUpload>`;
}

function md5(text: string): string {
  return createHash("md5").update(text).digest("base64");
}

testWithNet("a body that is not the signed one is refused, for every operation", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  for (const key of ["a", "b"]) await s3({ method: "PUT", target: `/b01/${key}`, body: key });
  const [id] = textsIn(await s3({ method: "POST", target: "/b01/c?uploads" }), "UploadId");
  const part = { method: "PUT", target: `/b01/c?uploadId=${id}&partNumber=1` };
  const etag = (await s3({ ...part, body: "part" })).header("etag") ?? "";
  const listed = { method: "POST", target: "/b01?delete" };
  const unsigned = { "x-amz-content-sha256": "UNSIGNED-PAYLOAD" };
  const copy = { "x-amz-copy-source": "/b01/b" };
  const cases: readonly (readonly [call: S3Call, sent: string, code: string])[] = [
    [{ ...listed, body: listOf("b") }, listOf("a"), "XAmzContentSHA256Mismatch"],
    [{ ...listed, body: "" }, listOf("a"), "XAmzContentSHA256Mismatch"],
    [{ ...listed, body: listOf("b") }, "", "XAmzContentSHA256Mismatch"],
    [{ ...listed, headers: unsigned }, listOf("a"), "InvalidRequest"],
    [{ ...listed, headers: { ...unsigned, "content-md5": md5(listOf("b")) } }, ...[listOf("a"), "BadDigest"] as const],
    [
      { ...listed, headers: { ...unsigned, "x-amz-checksum-crc32": "AAAAAA==" } },
      ...[listOf("a"), "BadDigest"] as const,
    ],
    [
      { method: "PUT", target: "/b01?acl", body: aclWith("") },
      ...[aclWith(grantToAll), "XAmzContentSHA256Mismatch"] as const,
    ],
    [
      { method: "PUT", target: "/b01/a?acl", body: aclWith("") },
      ...[aclWith(grantToAll), "XAmzContentSHA256Mismatch"] as const,
    ],
    [{ method: "PUT", target: "/b01?acl", headers: unsigned }, ...[aclWith(grantToAll), "InvalidRequest"] as const],
    [
      { method: "POST", target: `/b01/c?uploadId=${id}`, body: partsWith("0") },
      ...[partsWith(etag), "XAmzContentSHA256Mismatch"] as const,
    ],
    [{ method: "POST", target: "/b01/d?uploads" }, "x", "XAmzContentSHA256Mismatch"],
    [{ method: "PUT", target: "/b01/a", body: "a" }, "c", "XAmzContentSHA256Mismatch"],
    [{ method: "PUT", target: "/b01/a", headers: copy }, "c", "XAmzContentSHA256Mismatch"],
    [{ ...part, body: "part" }, "trap", "XAmzContentSHA256Mismatch"],
    [{ method: "PUT", target: "/b02" }, "<a/>", "XAmzContentSHA256Mismatch"],
    [{ method: "DELETE", target: "/b01/a" }, "x", "XAmzContentSHA256Mismatch"],
    [{ method: "GET", target: "/b01/a" }, "x", "XAmzContentSHA256Mismatch"],
  ];
  for (const [call, sent, code] of cases) {
    const request = signedRequest(call, { secretKey });
    const answer = await ask(portOf(ring), { ...request, body: sent });
    assertEquals(textsIn(answer, "Code"), [code], `${call.method} ${call.target} ${sent}`);
  }
  assertEquals([(await s3("/b01/a")).text, (await s3("/b01/b")).text], ["a", "b"]);
  assertEquals((await s3("/b01/c")).status, 404);
  assertEquals(textsIn(await s3("/"), "Name"), ["b01"]);
  assertEquals((await ask(portOf(ring), "/b01/a")).status, 401);
  const honest = { ...unsigned, "content-md5": md5(listOf("a")) };
  await s3({ ...listed, headers: honest, body: listOf("a") });
  assertEquals((await s3("/b01/a")).status, 404);
});
