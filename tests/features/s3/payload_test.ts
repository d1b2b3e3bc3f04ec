import { assertEquals, assertRejects } from "@std/assert";
import { createHash } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import { Socket } from "node:net";
import { chunkKeyOf, readSignature } from "../../../lib/features/s3/signature.ts";
import { Payload, type PayloadOptions } from "../../../lib/features/s3/payload.ts";
import { S3Error } from "../../../lib/features/s3/s3_error.ts";

const encoder = new TextEncoder();

/** Reads a body that has come with these header fields. */
async function read(text: string, headers: IncomingHttpHeaders, options: Partial<PayloadOptions> = {}) {
  const body = encoder.encode(text);
  const request = {
    method: "PUT",
    url: "/a/b",
    socket: new Socket(),
    body,
    headers: { "content-length": String(body.length), ...headers },
  };
  const payload = new Payload(request, { bytesMax: 100_000, ...options });
  const bytes = await payload.source.whole(payload.size ?? 0);
  return { text: new TextDecoder().decode(bytes), payload };
}

async function codeOf(...parameters: Parameters<typeof read>): Promise<string> {
  const error = await assertRejects(() => read(...parameters));
  return error instanceof S3Error ? error.code : String(error);
}

/**
 * The example of Amazon's documentation, "Signature calculations for the authorization header: transferring payload in
 * multiple chunks".
 */
const example = {
  secretKey: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY",
  headers: {
    "x-amz-content-sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD",
    "x-amz-date": "20130524T000000Z",
    "x-amz-decoded-content-length": "66560",
    "authorization": "AWS4-HMAC-SHA256 " +
      "Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, SignedHeaders=host, " +
      "Signature=4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9",
  },
  body: [
    "10000;chunk-signature=ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
    "a".repeat(65_536),
    "400;chunk-signature=0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
    "a".repeat(1024),
    "0;chunk-signature=b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9",
    "",
    "",
  ].join("\r\n"),
};

Deno.test("a body in signed chunks is checked chunk by chunk", async () => {
  const { secretKey, headers, body } = example;
  const request = { method: "PUT", url: "/", headers };
  const chunkKey = chunkKeyOf(secretKey, readSignature(request));
  assertEquals((await read(body, headers, { chunkKey })).text, "a".repeat(66_560));
  const changed = body.replace("aaa\r\n400", "aab\r\n400");
  assertEquals(await codeOf(changed, headers, { chunkKey }), "SignatureDoesNotMatch");
  // Fields after the last chunk need a signature of their own.
  const longer = body.replace(/\r\n$/, "x-amz-checksum-crc32:AAAAAA==\r\n\r\n");
  assertEquals(await codeOf(longer, headers, { chunkKey }), "SignatureDoesNotMatch");
  const shorter = body.replace(/400;.*\r\na*\r\n/, "");
  assertEquals(await codeOf(shorter, headers, { chunkKey }), "SignatureDoesNotMatch");
});

const framed = {
  "x-amz-content-sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
  "x-amz-decoded-content-length": "11",
  "x-amz-trailer": "x-amz-checksum-crc32",
};

Deno.test("a checksum after the body is checked", async () => {
  const body = "b\r\nhello ring\n\r\n0\r\nx-amz-checksum-crc32:vAMOqQ==\r\n\r\n";
  const { text, payload } = await read(body, framed);
  assertEquals(text, "hello ring\n");
  assertEquals(payload.sum, { algorithm: "CRC32", value: "vAMOqQ==" });
  assertEquals(payload.md5, createHash("md5").update(text).digest("hex"));
  assertEquals(await codeOf(body.replace("vAMO", "AAAA"), framed), "BadDigest");
  const without = body.replace(/x-amz.*\r\n/, "");
  assertEquals(await codeOf(without, framed), "MalformedTrailerError");
  // Otherwise the client would believe that its checksum was compared.
  const { "x-amz-trailer": _, ...unannounced } = framed;
  assertEquals(await codeOf(body, unannounced), "MalformedTrailerError");
  const unknown = body.replace("crc32", "sha512");
  assertEquals(await codeOf(unknown, unannounced), "MalformedTrailerError");
});

Deno.test("a body that is not in chunks, or ends early, is refused", async () => {
  const bodies = [
    "hello ring\n",
    "b\r\nhello ring\n",
    "b\r\nhello",
    "b\r\nhello ring\n0\r\n\r\n",
    "5\r\nhello\r\n0\r\n\r\n",
    `${"b".repeat(5000)}\r\n`,
    "",
  ];
  for (const body of bodies) assertEquals(await codeOf(body, framed), "IncompleteBody", body);
});

Deno.test("a body is compared with the hashes in the header", async () => {
  const sha256 = "2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824";
  await read("hello", { "x-amz-content-sha256": sha256 });
  await read("hello", { "content-md5": "XUFAKrxLKna5cZ2REBfFkg==" });
  const cases: readonly [IncomingHttpHeaders, string][] = [
    [{ "x-amz-content-sha256": sha256.replace("2", "3") }, "XAmzContentSHA256Mismatch"],
    [{ "content-md5": "AAAAKrxLKna5cZ2REBfFkg==" }, "BadDigest"],
    [{ "content-md5": "short" }, "InvalidDigest"],
    [{ "x-amz-content-sha256": "none" }, "InvalidArgument"],
    [{ "x-amz-content-sha256": "STREAMING-PAYLOAD" }, "InvalidArgument"],
    [{ "x-amz-checksum-sha1": "AAAA" }, "BadDigest"],
    [{ "x-amz-checksum-xxhash64": "AAAA" }, "InvalidRequest"],
    [{ "x-amz-checksum-sha1": "AAAA", "x-amz-checksum-crc32": "AAAA" }, "InvalidRequest"],
    [{ "content-length": "100001" }, "EntityTooLarge"],
    [{ ...framed, "x-amz-decoded-content-length": "100001" }, "EntityTooLarge"],
  ];
  for (const [headers, code] of cases) assertEquals(await codeOf("hello", headers), code);
});
