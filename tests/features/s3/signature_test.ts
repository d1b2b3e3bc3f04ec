import { assert, assertEquals, assertThrows } from "@std/assert";
import { createHmac } from "node:crypto";
import { isSigned } from "../../../lib/web/http/request.ts";
import { S3Error } from "../../../lib/features/s3/s3_error.ts";
import { checkFields, checkTime, isSignedWith, readSignature } from "../../../lib/features/s3/signature.ts";
import recorded from "./recorded_requests.json" with { type: "json" };
import { signedLink, signedRequest } from "./s3_client.ts";

const { accessKey, secretKey } = recorded;

for (const { client, ...request } of recorded.requests) {
  Deno.test(`${client} signs ${request.method} ${request.url.slice(0, 60)}`, () => {
    assert(isSigned(request));
    const signature = readSignature(request);
    assertEquals(signature.accessKey, accessKey);
    assert(isSignedWith(secretKey, { request, signature }));
    checkFields(signature, request.headers);
    assert(!isSignedWith(`${secretKey}x`, { request, signature }));
    const [path = "", query] = request.url.split("?");
    const elsewhere = { ...request, url: `${path}x${query === undefined ? "" : `?${query}`}` };
    assert(!isSignedWith(secretKey, { request: elsewhere, signature }));
  });
}

function requestFrom(call: Parameters<typeof signedRequest>[0], at = 0) {
  const { method, target: url, headers } = signedRequest(call, { secretKey, at });
  const fields = Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]);
  return { method, url, headers: Object.fromEntries(fields) };
}

/** The code of the error that a function throws. */
function codeOf(act: () => unknown): string {
  const error = assertThrows(act);
  return error instanceof S3Error ? error.code : String(error);
}

Deno.test("a request is accepted for 15 minutes before and after the time of its signature", () => {
  const at = Date.UTC(2026, 0, 1);
  const signature = readSignature(requestFrom({ target: "/a/b" }, at));
  const minute = 60_000;
  for (const now of [at - 15 * minute, at, at + 15 * minute]) checkTime(signature, now);
  for (const now of [at - 16 * minute, at + 16 * minute]) {
    assertEquals(codeOf(() => checkTime(signature, now)), "RequestTimeTooSkewed");
  }
});

Deno.test("a request of version 2 is accepted for 15 minutes, and its link until it expires", () => {
  const at = Date.UTC(2026, 0, 1);
  const minute = 60_000;
  const read = (headers: Record<string, string>, url = "/a/b") =>
    readSignature({ method: "GET", url, headers: { authorization: "AWS ring:0", ...headers } });
  const date = new Date(at).toUTCString();
  const dates = [
    { date },
    { "x-amz-date": date.replace("GMT", "+0000"), date: "never" },
    { "x-amz-date": "20260101T000000Z" },
  ];
  for (const headers of dates) {
    for (const now of [at - 15 * minute, at + 15 * minute]) checkTime(read(headers), now);
    for (const now of [at - 16 * minute, at + 16 * minute]) {
      assertEquals(codeOf(() => checkTime(read(headers), now)), "RequestTimeTooSkewed");
    }
  }
  assertEquals(codeOf(() => checkTime(read({}), at)), "RequestTimeTooSkewed");
  const link = read({ date }, `/a/b?AWSAccessKeyId=ring&Expires=${at / 1000}&Signature=0`);
  checkTime(link, at - 1);
  assertEquals(codeOf(() => checkTime(link, at)), "AccessDenied");
  const endless = read({ date }, "/a/b?AWSAccessKeyId=ring&Signature=0");
  assertEquals(codeOf(() => checkTime(endless, at)), "AccessDenied");
});

Deno.test("version 2 signs the path of a bucket with a slash at its end, or without one", () => {
  const date = "Thu, 01 Jan 2026 00:00:00 GMT";
  for (const path of ["/b01", "/b01/"]) {
    const value = createHmac("sha1", "key").update(`PUT\n\n\n${date}\n${path}`).digest("base64");
    const headers = { authorization: `AWS ring:${value}`, date };
    const request = { method: "PUT", url: "/b01", headers };
    const signature = readSignature(request);
    assert(isSignedWith("key", { request, signature }));
    assert(!isSignedWith("key", { request: { ...request, url: "/b02" }, signature }));
  }
});

Deno.test("a link is accepted until it expires, and for a week at most", () => {
  const at = Date.UTC(2026, 0, 1);
  const read = (seconds: number) => {
    const url = signedLink({ path: "/a/b", seconds }, { secretKey, at });
    return readSignature({ method: "GET", url, headers: { host: "ring.test" } });
  };
  checkTime(read(60), at + 59_000);
  assertEquals(codeOf(() => checkTime(read(60), at + 60_000)), "AccessDenied");
  assertEquals(codeOf(() => checkTime(read(0), at)), "AccessDenied");
  checkTime(read(604_800), at);
  assertEquals(codeOf(() => checkTime(read(604_801), at)), "AccessDenied");
  assertEquals(codeOf(() => checkTime(read(60), at - 3_600_000)), "RequestTimeTooSkewed");
});

Deno.test("a header field that makes an upload a copy has to be signed", () => {
  const request = requestFrom({ method: "PUT", target: "/a/b" });
  const headers = { ...request.headers, "x-amz-copy-source": "/private/file" };
  assertEquals(codeOf(() => checkFields(readSignature(request), headers)), "AccessDenied");
});

Deno.test("a body whose hash the client has not signed is refused", () => {
  const { headers: { "x-amz-content-sha256": _, ...headers }, ...request } = requestFrom({
    method: "PUT",
    target: "/a/b",
  });
  const check = (more: Record<string, string>) => () =>
    checkFields(readSignature({ ...request, headers }), { ...headers, ...more });
  check({ "content-length": "0" })();
  assertEquals(codeOf(check({ "content-length": "1" })), "InvalidRequest");
  assertEquals(codeOf(check({ "transfer-encoding": "chunked" })), "InvalidRequest");
  assertEquals(codeOf(check({ "content-md5": "AAAA" })), "AccessDenied");
});

Deno.test("malformed signatures are refused with the reason", () => {
  const read = (authorization: string, url = "/") => () =>
    readSignature({ method: "GET", url, headers: { authorization } });
  const credential = "Credential=ring/20260101/us-east-1/s3/aws4_request";
  const cases = [
    [read("AWS4-HMAC-SHA256"), "AuthorizationHeaderMalformed"],
    [read(`AWS4-HMAC-SHA256 ${credential}`), "AuthorizationHeaderMalformed"],
    [read(`AWS4-HMAC-SHA256 Credential=ring, SignedHeaders=host, Signature=0`)],
    [read("AWS"), "AuthorizationHeaderMalformed"],
    [read("", "/?X-Amz-Algorithm=AWS4-HMAC-SHA256"), "AuthorizationQueryParametersError"],
    [read("", "/?X-Amz-Algorithm=%ff"), "InvalidURI"],
    [read(`AWS4-HMAC-SHA256 ${credential.replace("s3", "iam")}, SignedHeaders=a, Signature=b`), "NotImplemented"],
  ] as const;
  for (const [act, code = "AuthorizationHeaderMalformed"] of cases) assertEquals(codeOf(act), code);
});

Deno.test("other requests are not for S3", () => {
  const headers = { authorization: "Basic cmluZzph" };
  for (const url of ["/a", "/a?X-Amz-Signature=0", "/a?v=1", "/AWSAccessKeyId="]) {
    assert(!isSigned({ method: "GET", url, headers }), url);
  }
  assert(!isSigned({ method: "OPTIONS", url: "/a?X-Amz-Algorithm=a", headers: {} }));
});
