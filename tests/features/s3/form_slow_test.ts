/** Uploads from web pages with a signed policy. */
import { assertEquals, assertThrows } from "@std/assert";
import { createHmac } from "node:crypto";
import { encodeKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { checkPolicy } from "../../../lib/features/s3/form.ts";
import { type S3Code, S3Error } from "../../../lib/features/s3/s3_error.ts";
import { testWithNet } from "../../support/permission.ts";
import { ask, HttpConnection } from "../../web/exchange.ts";
import { openSite } from "../../web/open_site.ts";
import { clientOf, portOf, secretKey, startS3Ring, textsIn } from "./s3_ring.ts";

const boundary = "----WebKitFormBoundary7MA4YWxkTrZu0gW";

/** A policy for the bucket `photos`, in base64. */
function policyOf(conditions: readonly unknown[], expiration = "2999-12-31T12:00:00.000Z"): string {
  return btoa(JSON.stringify({ expiration, conditions: [{ bucket: "photos" }, ...conditions] }));
}

/** The fields of a form with a policy, signed with version 2 as by boto3, or with version 4. */
function sign(
  fields: Readonly<Record<string, string>>,
  { policy, accessKey = "ring", secretKey: secret = secretKey, version = 4 }: {
    readonly policy: string;
    readonly accessKey?: string;
    readonly secretKey?: string;
    readonly version?: 2 | 4;
  },
): Record<string, string> {
  if (version === 2) {
    const signature = createHmac("sha1", secret).update(policy).digest("base64");
    return { ...fields, AWSAccessKeyId: accessKey, policy, signature };
  }
  const scope = ["20261221", "us-east-1", "s3", "aws4_request"];
  const key = scope.reduce<Uint8Array | string>(
    (key, part) => createHmac("sha256", key).update(part).digest(),
    `AWS4${secret}`,
  );
  return {
    ...fields,
    "x-amz-credential": [accessKey, ...scope].join("/"),
    "policy": policy,
    "x-amz-signature": createHmac("sha256", key).update(policy).digest("hex"),
  };
}

/** A form as browsers send it. */
function formOf(
  fields: Readonly<Record<string, string>>,
  { content = "content", fileName = "a.png" }: { content?: string; fileName?: string } = {},
) {
  const parts = [
    ...Object.entries(fields).map(([name, text]) => `name="${name}"\r\n\r\n${text}`),
    `name="file"; filename="${fileName}"\r\nContent-Type: text/html\r\n\r\n${content}`,
    `name="submit"\r\n\r\nUpload`,
  ];
  const lines = parts.map((part) => `--${boundary}\r\nContent-Disposition: form-data; ${part}\r\n`);
  return {
    method: "POST",
    target: "/photos",
    headers: {
      "Content-Type": `multipart/form-data; boundary=${boundary}`,
      "Origin": "https://app.example",
      "Sec-Fetch-Site": "cross-site",
    },
    body: `${lines.join("")}--${boundary}--\r\n`,
  };
}

const free = ["starts-with", "$key", "anna/"];
const credential = ["starts-with", "$x-amz-credential", ""];

testWithNet("a web page uploads a file that a signed policy allows", async () => {
  await using ring = await startS3Ring({ size: 2 });
  const s3 = clientOf(ring, 1);
  assertEquals((await s3({ method: "PUT", target: "/photos" })).status, 200);
  const content = `\r\n--${boundary.slice(0, -1)}\r\n`.repeat(20_000);
  for (const version of [2, 4] as const) {
    const policy = policyOf([free, { "Content-Type": "image/png" }, credential]);
    const fields = { "key": "anna/${filename}", "Content-Type": "image/png" };
    const form = formOf(sign(fields, { policy, version }), { content, fileName: "C:\\ü\\ö $& 1.png" });
    const done = await ask(portOf(ring), form);
    assertEquals([done.status, done.text], [204, ""]);
    const found = await s3("/photos/anna/%C3%B6%20%24%26%201.png");
    assertEquals([found.text, found.header("content-type")], [content, "image/png"]);
    assertEquals(found.header("etag"), done.header("etag"));
    await s3({ method: "DELETE", target: "/photos/anna/%C3%B6%20%24%26%201.png" });
  }
});

testWithNet("a form may have names without quotes, as .NET sends them", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/photos" });
  const policy = policyOf([free, credential]);
  const form = formOf(sign({ "key": "anna/${filename}" }, { policy, version: 4 }));
  const names = [
    ["filename=a.txt", "a.txt"],
    [`filename="=?utf-8?B?w7YudHh0?="; filename*=utf-8''%C3%B6.txt`, "%C3%B6.txt"],
  ] as const;
  for (const [parameters, stored] of names) {
    const body = form.body.replace('filename="a.png"', parameters).replace(/ name="([^"]*)"/g, " name=$1");
    assertEquals((await ask(portOf(ring), { ...form, body })).status, 204);
    assertEquals((await s3(`/photos/anna/${stored}`)).text, "content");
  }
});

testWithNet("the answer to a form is a status, XML, or another page", async () => {
  await using ring = await startS3Ring();
  await clientOf(ring)({ method: "PUT", target: "/photos" });
  const policy = policyOf([...[free, credential, ["starts-with", "$success_action_status", ""]], [
    "starts-with",
    "$success_action_redirect",
    "",
  ]]);
  const send = (fields: Readonly<Record<string, string>>) =>
    ask(portOf(ring), formOf(sign({ key: "anna/a", ...fields }, { policy })));
  const created = await send({ success_action_status: "201" });
  assertEquals([created.status, textsIn(created, "Key")], [201, ["anna/a"]]);
  assertEquals(textsIn(created, "Location"), ["http://ring.test/photos/anna/a"]);
  assertEquals((await send({ success_action_status: "500" })).status, 204);
  const moved = await send({ success_action_redirect: "https://app.example/done?a=1" });
  const etag = encodeURIComponent(created.header("etag") ?? "");
  assertEquals(
    [moved.status, moved.header("location")],
    [...[303, `https://app.example/done?a=1&bucket=photos&key=anna%2Fa&etag=${etag}`]],
  );
  assertEquals((await send({ success_action_redirect: "javascript:alert(1)" })).status, 204);
});

testWithNet("a form is refused like any other upload, and the connection goes on", async () => {
  await using ring = await startS3Ring({ web: { fileBytesMax: 10 } });
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/photos" });
  const policy = policyOf([free, credential, ["content-length-range", 2, 8]]);
  const fields = { key: "anna/a" };
  const signed = sign(fields, { policy });
  const { policy: _, ...withoutPolicy } = signed;
  const loose = policyOf([free, credential]);
  const copying = policyOf([free, credential, ["starts-with", "$x-amz-copy-source", ""]]);
  using connection = await HttpConnection.open(portOf(ring));
  for (
    const [form, code] of [
      [formOf(fields), "AccessDenied"],
      [formOf(withoutPolicy), "InvalidArgument"],
      [formOf({ ...fields, policy }), "InvalidArgument"],
      [formOf(sign(fields, { policy, secretKey: "wrong" })), "SignatureDoesNotMatch"],
      [formOf(sign(fields, { policy, accessKey: "none" })), "InvalidAccessKeyId"],
      [formOf({ ...signed, key: "bert/a" }), "AccessDenied"],
      [formOf(signed, { content: "1" }), "EntityTooSmall"],
      [formOf(signed, { content: "123456789" }), "EntityTooLarge"],
      [formOf(sign(fields, { policy: loose }), { content: "12345678901" }), "EntityTooLarge"],
      [formOf(sign({ ...fields, "x-amz-copy-source": "b/a" }, { policy: copying })), "NotImplemented"],
      [{ ...formOf(signed), target: "/other" }, "AccessDenied"],
      [{ ...formOf(signed), body: "none" }, "MalformedPOSTRequest"],
      [{ ...formOf(signed), headers: { "Content-Type": "multipart/form-data" } }, "MalformedPOSTRequest"],
    ] as const
  ) {
    assertEquals(textsIn(await connection.ask(form), "Code"), [code]);
  }
  assertEquals((await s3("/photos/anna/a")).status, 404);
  assertEquals((await connection.ask(formOf(signed))).status, 204);
});

testWithNet("a key signs forms for the folders that it may write", async () => {
  const secret = new Secret(secretKey);
  await using site = await openSite({ secret, isPrivate: true }, { "photos/anna/0": "" });
  const passwordOfKey = (name: string, folders: { write: string[]; read: string[] }) => {
    const key = { name, ...folders, nonce: crypto.randomUUID() };
    site.backend.put(keyFileOf(name), encodeKey(key));
    return passwordOf(secret, key);
  };
  const send = async (accessKey: string, password: string, key: string) => {
    const options = { policy: policyOf([free, credential]), accessKey, secretKey: password };
    return (await ask(site.port, formOf(sign({ key }, options)))).status;
  };
  const writer = passwordOfKey("writer", { write: ["photos/anna/"], read: [] });
  const reader = passwordOfKey("reader", { write: [], read: ["photos/"] });
  assertEquals(await send("writer", writer, "anna/a"), 204);
  assertEquals(await send("reader", reader, "anna/b"), 403);
  const other = passwordOfKey("other", { write: ["photos/bert/"], read: [] });
  assertEquals(await send("other", other, "anna/b"), 403);
});

testWithNet("without a secret, only pages of the ring itself upload with forms", async () => {
  await using site = await openSite({}, { "photos/0": "" });
  const form = formOf({ key: "a" });
  assertEquals((await ask(site.port, form)).status, 403);
  const headers = { ...form.headers, "Origin": "http://localhost", "Host": "localhost" };
  const own = { ...form, headers: { ...headers, "Sec-Fetch-Site": "same-origin" } };
  assertEquals((await ask(site.port, own)).status, 204);
});

Deno.test("a policy has to mention each field, and all its conditions have to hold", () => {
  const now = Date.UTC(2026, 0, 1);
  const check = (
    conditions: readonly unknown[],
    fields: Readonly<Record<string, string>> = {},
    expiration = "2026-01-01T00:00:01Z",
  ) =>
    checkPolicy(
      policyOf(conditions, expiration),
      new Map(Object.entries({ bucket: "photos", key: "anna/a", ...fields })),
      now,
    );
  const range = ["content-length-range", 1, "10"];
  assertEquals(check([free, range, ["content-length-range", 0, 5]]), { min: 1, max: 5 });
  check([["EQ", "$Key", "anna/a"], { ACL: "private" }], { "acl": "private", "x-ignore-a": "b" });
  const image = ["starts-with", "$Content-Type", "image/"];
  check([free, image], { "content-type": "image/png, image/jpeg" });
  const refused: readonly (readonly [code: S3Code, ...Parameters<typeof check>])[] = [
    ["AccessDenied", []],
    ["AccessDenied", [free, { acl: "private" }]],
    ["AccessDenied", [free], { "x-amz-meta-a": "b" }],
    ["AccessDenied", [free], { bucket: "other" }],
    ["AccessDenied", [free, image], { "content-type": "image/png, text/html" }],
    ["AccessDenied", [free], {}, "2026-01-01T00:00:00Z"],
    ["InvalidPolicyDocument", [free], {}, "2026-01-01 00:00:01+00:00"],
    ["InvalidPolicyDocument", [free, {}]],
    ["InvalidPolicyDocument", [free, { acl: 1 }]],
    ["InvalidPolicyDocument", [free, "acl"]],
    ["InvalidPolicyDocument", [free, ["ends-with", "$key", "a"]]],
    ["InvalidPolicyDocument", [free, ["content-length-range", 1]]],
    ["InvalidPolicyDocument", [free, ["content-length-range", -1, 0]]],
  ];
  for (const [code, ...rest] of refused) {
    const error = assertThrows(() => check(...rest));
    assertEquals(error instanceof S3Error ? error.code : error, code, JSON.stringify(rest));
  }
  for (const text of ["", "e30=", "bnVsbA=="]) {
    assertThrows(() => checkPolicy(text, new Map()), S3Error, "it needs an expiration");
  }
});
