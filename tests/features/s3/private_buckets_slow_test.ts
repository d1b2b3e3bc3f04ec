/** Buckets that only clients with the secret may read, over HTTP and WebDAV, too. */
import { assertEquals } from "@std/assert";
import type { Ring } from "../../server/ring.ts";
import { testWithNet } from "../../support/permission.ts";
import { ask } from "../../web/exchange.ts";
import { clientOf, portOf, secretKey, startS3Ring, textsIn } from "./s3_ring.ts";

const withSecret = { "Authorization": `Bearer ${secretKey}` };

/** The statuses of a GET without the secret, at each server. */
function statuses(ring: Ring, target: string): Promise<number[]> {
  return Promise.all(ring.servers.map(async (_, index) => (await ask(portOf(ring, index), target)).status));
}

testWithNet("a bucket that S3 makes is private at every server until it is opened", async () => {
  await using ring = await startS3Ring({ size: 2, web: { listing: true } });
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  await s3({ method: "PUT", target: "/b01/a", body: "text" });
  await s3({ method: "PUT", target: "/b01/c/d.html", body: "text" });
  for (const target of ["/b01/a", "/b01/none", "/b01/c/", "/b01/c/d"]) {
    assertEquals(await statuses(ring, target), [401, 401], target);
  }
  const propfind = (headers = {}) =>
    ask(portOf(ring, 1), { method: "PROPFIND", target: "/", headers: { "Depth": "1", ...headers } });
  assertEquals((await propfind()).text.includes("b01"), false);
  assertEquals((await propfind(withSecret)).text.includes("b01"), true);
  assertEquals((await ask(portOf(ring, 1), "/")).text.includes("b01"), false);
  const found = await ask(portOf(ring, 1), { target: "/b01/a", headers: withSecret });
  assertEquals([found.text, found.header("cache-control")], ["text", "private, no-cache"]);
  assertEquals(textsIn(await s3("/b01?acl"), "Permission"), ["FULL_CONTROL"]);
  const setAcl = (acl: string, target = "/b01?acl") => s3({ method: "PUT", target, headers: { "x-amz-acl": acl } });
  // One object can be open in a private bucket.
  assertEquals((await setAcl("public-read", "/b01/a?acl")).status, 200);
  assertEquals([await statuses(ring, "/b01/a"), await statuses(ring, "/b01/c/d.html")], [...[[200, 200], [401, 401]]]);
  assertEquals(textsIn(await s3("/b01/a?acl"), "Permission"), ["READ", "FULL_CONTROL"]);
  assertEquals((await setAcl("private", "/b01/a?acl")).status, 200);
  assertEquals(await statuses(ring, "/b01/a"), [401, 401]);
  const headers = { "x-amz-acl": "public-read" };
  await s3({ method: "PUT", target: "/b01/open", headers, body: "open" });
  assertEquals(await statuses(ring, "/b01/open"), [200, 200]);
  assertEquals((await setAcl("public-read")).status, 200);
  // An object that was closed by its own ACL stays closed in an open bucket.
  assertEquals(await statuses(ring, "/b01/a"), [401, 401]);
  assertEquals(await statuses(ring, "/b01/c/d.html"), [200, 200]);
  assertEquals(textsIn(await s3("/b01/c/d.html?acl"), "Permission"), ["READ", "FULL_CONTROL"]);
  assertEquals((await setAcl("private", "/b01/c/d.html?acl")).status, 200);
  assertEquals(await statuses(ring, "/b01/c/d.html"), [401, 401]);
  await s3({ method: "PUT", target: "/b01/e", body: "text" });
  assertEquals((await setAcl("private")).status, 200);
  // Programs for S3 expect that the ACL of a bucket leaves those of its objects.
  assertEquals(await statuses(ring, "/b01/e"), [401, 401]);
  assertEquals(await statuses(ring, "/b01/open"), [200, 200]);
});

testWithNet("objects in a private bucket are private, whatever their keys", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  const keys = ["plain", "a//b.txt", "Mu%CC%88ller.txt", "dir/", "%01"];
  const headers = { "amz-sdk-invocation-id": "1" };
  for (const [bucket, acl] of [["b01", "private"], ["b02", "public-read"]] as const) {
    await s3({ method: "PUT", target: `/${bucket}`, headers: { "x-amz-acl": acl } });
    for (const key of keys) {
      const target = `/${bucket}/${key}`;
      assertEquals((await s3({ method: "PUT", target, body: "text" })).status, 200, target);
      const found = await ask(portOf(ring), { target, headers });
      assertEquals(found.status, acl === "private" ? 403 : 200, target);
      assertEquals(found.text.includes("text"), acl !== "private", target);
      const access = { "x-amz-acl": "public-read" };
      if (acl === "private") await s3({ method: "PUT", target: `${target}?acl`, headers: access });
      assertEquals((await ask(portOf(ring), { target, headers })).text, "text", "it was opened");
    }
  }
});

testWithNet("folders that HTTP has made stay open when S3 writes to them", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await ask(portOf(ring), { method: "PUT", target: "/site/a", headers: withSecret, body: "a" });
  // rclone makes a bucket before each copy.
  await s3({ method: "PUT", target: "/site", headers: { "x-amz-acl": "private" } });
  await s3({ method: "PUT", target: "/site/b", headers: { "x-amz-acl": "private" }, body: "b" });
  assertEquals([await statuses(ring, "/site/a"), await statuses(ring, "/site/b")], [[200], [200]]);
});

const everybody = "http://acs.amazonaws.com/groups/global/AllUsers";

testWithNet("grants open a bucket or an object for everybody, or are refused", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  const grant = (name: string, value: string) => ({ [`x-amz-grant-${name}`]: value });
  const open = grant("read", `uri="${everybody}", id="ring"`);
  await s3({ method: "PUT", target: "/open", headers: open });
  await s3({ method: "PUT", target: "/b01", headers: grant("full-control", "id=ring") });
  for (const target of ["/open/a", "/b01/a"]) await s3({ method: "PUT", target, body: "text" });
  await s3({ method: "PUT", target: "/b01/open", headers: open, body: "text" });
  assertEquals(await statuses(ring, "/open/a"), [200]);
  assertEquals([await statuses(ring, "/b01/a"), await statuses(ring, "/b01/open")], [[401], [200]]);
  const unsupported = "AccessControlListNotSupported";
  const refused: readonly (readonly [headers: Record<string, string>, code: string])[] = [
    [grant("write", `uri=${everybody}`), unsupported],
    [grant("full-control", `uri=${everybody}`), unsupported],
    [grant("read", "id=ada"), unsupported],
    [grant("read", 'emailAddress="ada@example.com"'), unsupported],
    [grant("read", "everybody"), "InvalidArgument"],
    [{ ...open, "x-amz-acl": "private" }, "InvalidRequest"],
    [{}, "MalformedACLError"],
  ];
  for (const [headers, code] of refused) {
    const answer = await s3({ method: "PUT", target: "/open?acl", headers });
    assertEquals(textsIn(answer, "Code"), [code], JSON.stringify(headers));
    if (code !== unsupported) continue;
    const put = await s3({ method: "PUT", target: "/b01/b", headers, body: "text" });
    assertEquals(textsIn(put, "Code"), [code], JSON.stringify(headers));
  }
  assertEquals(await statuses(ring, "/open/a"), [200]);
  // Clients change a bucket's own description, and send it back.
  const { text } = await s3("/open?acl");
  const setAcl = (target: string, body: string) => s3({ method: "PUT", target, body });
  assertEquals((await setAcl("/b01?acl", text)).status, 200);
  assertEquals(await statuses(ring, "/b01/a"), [200]);
  const closed = text.replace(/<Grant>.*?AllUsers.*?<\/Grant>/, "");
  assertEquals((await setAcl("/open?acl", closed)).status, 200);
  assertEquals(await statuses(ring, "/open/a"), [401]);
  const writing = text.replace("<Permission>READ<", "<Permission>WRITE<");
  assertEquals(textsIn(await setAcl("/open?acl", writing), "Code"), [unsupported]);
  assertEquals(textsIn(await setAcl("/open?acl", "<a/>"), "Code"), ["MalformedACLError"]);
});

testWithNet("a private file in an open bucket has its own ACL, and can be opened", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/open", headers: { "x-amz-acl": "public-read" } });
  await s3({ method: "PUT", target: "/b01" });
  await s3({ method: "PUT", target: "/b01/a", body: "text" });
  const headers = { ...withSecret, Destination: "/open/a" };
  const moved = await ask(portOf(ring), { method: "MOVE", target: "/b01/a", headers });
  assertEquals([moved.status, await statuses(ring, "/open/a")], [201, [401]]);
  assertEquals(textsIn(await s3("/open/a?acl"), "Permission"), ["FULL_CONTROL"]);
  const open = { "x-amz-acl": "public-read" };
  assertEquals((await s3({ method: "PUT", target: "/open/a?acl", headers: open })).status, 200);
  assertEquals(await statuses(ring, "/open/a"), [200]);
  assertEquals(textsIn(await s3("/open/a?acl"), "Permission"), ["READ", "FULL_CONTROL"]);
});

testWithNet("an object with any key can be opened for clients without a signature", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  for (const key of ["a%2F%2Fb", "Mu%CC%88ller", "%5C", "closed%2F%2Fb"]) {
    const isOpen = !key.startsWith("closed");
    const acl = { "x-amz-acl": isOpen ? "public-read" : "private" };
    const target = `/b01/${key}`;
    assertEquals((await s3({ method: "PUT", target, headers: acl, body: "text" })).status, 200);
    const found = await ask(portOf(ring), { target, headers: { "amz-sdk-invocation-id": "1" } });
    assertEquals(found.status, isOpen ? 200 : 403, key);
  }
});

testWithNet("an ACL that the ring cannot keep is refused", async () => {
  for (const [web, acl] of [[{ isPrivate: true }, "public-read"], [{}, "public-read-write"]] as const) {
    await using ring = await startS3Ring({ web });
    const headers = { "x-amz-acl": acl };
    const made = await clientOf(ring)({ method: "PUT", target: "/b01", headers });
    assertEquals(textsIn(made, "Code"), ["AccessControlListNotSupported"]);
    assertEquals((await clientOf(ring)("/b01")).status, 404);
  }
});

testWithNet("scripts of a deleted private bucket are not sent to pages that are still open", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  const [script, target] = ["/b01/app.3f2a9c1d.js", "/b01"];
  await s3({ method: "PUT", target });
  await s3({ method: "PUT", target: script, body: "secret()" });
  await s3({ method: "DELETE", target: script });
  assertEquals(await statuses(ring, script), [401]);
  assertEquals((await s3({ method: "DELETE", target })).status, 204);
  assertEquals(await statuses(ring, script), [401]);
});

testWithNet("a private bucket stays private when WebDAV copies or renames it", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  await s3({ method: "PUT", target: "/b01/a", body: "text" });
  for (const [method, Destination] of [["COPY", "/copy/"], ["MOVE", "/moved/"]] as const) {
    const headers = { ...withSecret, Destination };
    assertEquals((await ask(portOf(ring), { method, target: "/b01/", headers })).status, 201);
    assertEquals(await statuses(ring, `${Destination}a`), [401]);
    assertEquals((await s3(`${Destination}a`)).text, "text");
  }
});

testWithNet("an open bucket is listed without a signature, and a private one is not", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  const headers = { "x-amz-acl": "public-read" };
  await s3({ method: "PUT", target: "/open", headers });
  await s3({ method: "PUT", target: "/b01" });
  for (const target of ["/open/a", "/open/b/c", "/b01/a"]) {
    await s3({ method: "PUT", target, body: "text" });
  }
  const list = (bucket: string) => ask(portOf(ring), `/${bucket}?list-type=2&prefix=&delimiter=%2F&encoding-type=url`);
  const found = await list("open");
  assertEquals([textsIn(found, "Key"), textsIn(found, "Prefix")], [["a"], ["", "b/"]]);
  // rclone asks in version 1.
  const first = await ask(portOf(ring), "/open?delimiter=&max-keys=1000&prefix=");
  assertEquals(textsIn(first, "Key"), ["a", "b/c"]);
  const closed = await list("b01");
  assertEquals([closed.status, textsIn(closed, "Code")], [403, ["AccessDenied"]]);
  assertEquals(textsIn(await list("none"), "Code"), ["NoSuchBucket"]);
  // Only buckets are listed: a GET of a file ignores `list-type`.
  assertEquals((await ask(portOf(ring), "/open/a?list-type=2")).text, "text");
  await using closedRing = await startS3Ring({ web: { isPrivate: true } });
  const refused = await ask(portOf(closedRing), "/open?list-type=2");
  assertEquals(textsIn(refused, "Code"), ["AccessDenied"]);
});

testWithNet("programs for S3 get its errors for requests without a signature", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/open", headers: { "x-amz-acl": "public-read" } });
  await s3({ method: "PUT", target: "/b01" });
  const headers = { "amz-sdk-invocation-id": "1" };
  for (const target of ["/open/a", "/b01/a"]) await s3({ method: "PUT", target, body: "text" });
  const etag = (await s3("/open/a")).header("etag");
  const found = await ask(portOf(ring), { target: "/open/a", headers });
  assertEquals([found.text, found.header("etag")], ["text", etag]);
  for (
    const [target, code, method = "GET"] of [
      ["/open/none", "NoSuchKey"],
      ["/none/a", "NoSuchBucket"],
      ["/none", "NoSuchBucket"],
      ["/b01/a", "AccessDenied"],
      ["/b01/none", "AccessDenied"],
      ["/b01", "AccessDenied"],
      ["/open?acl", "AccessDenied"],
      ["/open/a?versionId=1", "AccessDenied"],
      ["/open/a", "AccessDenied", "PUT"],
      ["/open/a", "AccessDenied", "DELETE"],
      ["/none/a", "NoSuchBucket", "DELETE"],
      ["/open/a?uploads", "AccessDenied", "POST"],
    ] as const
  ) {
    const refused = await ask(portOf(ring), { method, target, headers });
    assertEquals(textsIn(refused, "Code"), [code], `${method} ${target}`);
  }
  const buckets = await ask(portOf(ring), { target: "/", headers });
  assertEquals([buckets.status, textsIn(buckets, "Name")], [200, []]);
});

testWithNet("an upload in parts is not public if its bucket or its object was closed after its beginning", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  await s3({ method: "PUT", target: "/b01/closed", body: "old" });
  const upload = async (name: string, closed?: string) => {
    const begun = await s3({ method: "POST", target: `${name}?uploads`, headers: { "x-amz-acl": "public-read" } });
    const target = `${name}?uploadId=${textsIn(begun, "UploadId")}`;
    const etag = (await s3({ method: "PUT", target: `${target}&partNumber=1`, body: "new" })).header("etag");
    if (closed) await s3({ method: "PUT", target: `${closed}?acl`, headers: { "x-amz-acl": "private" } });
    const part = `<Part><PartNumber>1</PartNumber><ETag>${etag}</ETag></Part>`;
    await s3({ method: "POST", target, body: `<CompleteMultipartUpload>${part}</CompleteMultipartUpload>` });
    assertEquals((await s3(name)).text, "new");
    return await statuses(ring, name);
  };
  assertEquals(await upload("/b01/open"), [200]);
  assertEquals(await upload("/b01/closed", "/b01/closed"), [401]);
  await s3({ method: "PUT", target: "/b01?acl", headers: { "x-amz-acl": "public-read" } });
  assertEquals(await upload("/b01/late", "/b01"), [401]);
});

testWithNet("a proxy may not pass the reply to a signed request on to visitors", async () => {
  await using ring = await startS3Ring({ size: 1 });
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  await s3({ method: "PUT", target: "/b01/a", body: "text", headers: { "cache-control": "public, max-age=60" } });
  const found = await s3("/b01/a");
  assertEquals([found.header("cache-control"), found.header("vary")], ["public, max-age=60", "Authorization"]);
});

testWithNet("a part without the ID of its upload replaces no object", async () => {
  await using ring = await startS3Ring({ size: 1 });
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  await s3({ method: "PUT", target: "/b01/a", body: "whole" });
  assertEquals((await s3({ method: "PUT", target: "/b01/a?partNumber=2", body: "part" })).status, 501);
  assertEquals((await s3("/b01/a")).text, "whole");
});
