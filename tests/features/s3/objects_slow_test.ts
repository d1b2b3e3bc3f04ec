/** Objects of S3 in a ring of real servers. */
import { assertEquals, assertMatch } from "@std/assert";
import { createHash, createHmac } from "node:crypto";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { testWithNet } from "../../support/permission.ts";
import { ask } from "../../web/exchange.ts";
import { openSite } from "../../web/open_site.ts";
import { s3Client, signedFieldsV2, signedLink } from "./s3_client.ts";
import { clientOf, portOf, secretKey, startS3Ring, textsIn } from "./s3_ring.ts";

const basic = { "Authorization": `Basic ${btoa(`ring:${secretKey}`)}` };

testWithNet("an object is a file for HTTP, at every server, with its header fields", async () => {
  await using ring = await startS3Ring({ size: 2 });
  const s3 = clientOf(ring);
  const open = { "x-amz-acl": "public-read" };
  assertEquals((await s3({ method: "PUT", target: "/photos", headers: open })).status, 200);
  const headers = {
    "content-type": "text/html",
    "cache-control": "max-age=60",
    "content-disposition": 'attachment; filename="a.html"',
    "x-amz-meta-color": "blue",
    "x-amz-meta-mtime": "1700000000.5",
  };
  const put = await s3({ method: "PUT", target: "/photos/a.html", headers, body: "héllo" });
  const etag = `"${createHash("md5").update("héllo").digest("hex")}"`;
  assertEquals([put.status, put.header("etag")], [200, etag]);
  const overHttp = await ask(portOf(ring, 1), "/photos/a.html");
  assertEquals([overHttp.text, overHttp.header("content-type")], ["héllo", "text/html; charset=utf-8"]);
  assertEquals(overHttp.header("cache-control"), "max-age=60");
  assertEquals(overHttp.header("content-disposition"), headers["content-disposition"]);
  assertEquals(overHttp.header("last-modified"), "Tue, 14 Nov 2023 22:13:20 GMT");
  const found = await clientOf(ring, 1)({ method: "HEAD", target: "/photos/a.html" });
  assertEquals(found.status, 200);
  assertEquals([found.header("etag"), found.header("content-length")], [etag, "6"]);
  for (const [name, value] of Object.entries(headers)) assertEquals(found.header(name), value);
});

testWithNet("a file that HTTP has put is an object with its date", async () => {
  await using ring = await startS3Ring();
  const headers = { ...basic, "X-OC-Mtime": "1700000000" };
  await ask(portOf(ring), { method: "PUT", target: "/docs/é.txt", headers, body: "text" });
  const s3 = clientOf(ring);
  const found = await s3("/docs/%C3%A9.txt");
  assertEquals([found.text, found.header("x-amz-meta-mtime")], ["text", "1700000000"]);
  assertMatch(found.header("etag") ?? "", /^"[0-9a-f]{32}-1"$/);
  // rclone compares files by this if their dates differ.
  const described = await s3({ method: "HEAD", target: "/docs/%C3%A9.txt" });
  const md5 = createHash("md5").update("text").digest("base64");
  assertEquals(described.header("x-amz-meta-md5chksum"), md5);
  const dated = await s3({
    method: "PUT",
    target: "/docs/%C3%A9.txt",
    headers: {
      "x-amz-copy-source": "docs/%C3%A9.txt",
      "x-amz-metadata-directive": "REPLACE",
      "x-amz-meta-mtime": "1700000000.000123456",
    },
  });
  assertEquals(dated.status, 200);
  const { header } = await s3({ method: "HEAD", target: "/docs/%C3%A9.txt" });
  assertEquals(header("x-amz-meta-mtime"), "1700000000.000123456");
  const list = await s3("/docs?list-type=2");
  assertEquals(textsIn(list, "Key"), ["é.txt"]);
  assertEquals(textsIn(list, "ETag"), [found.header("etag") ?? ""]);
  assertEquals(textsIn(await s3("/"), "Name"), ["docs"]);
  const match = { "if-match": found.header("etag") ?? "" };
  assertEquals((await s3({ target: "/docs/%C3%A9.txt", headers: match })).status, 200);
});

testWithNet("ranges, conditions and overridden fields are as for Amazon", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  const etag = (await s3({ method: "PUT", target: "/b01/a", body: "0123456789" })).header("etag");
  const get = (headers: Record<string, string>, query = "") => s3({ target: `/b01/a${query}`, headers });
  const part = await get({ range: "bytes=2-4" });
  assertEquals([part.status, part.text, part.header("content-range")], [...[206, "234", "bytes 2-4/10"]]);
  assertEquals((await get({ range: "bytes=20-" })).status, 416);
  assertEquals((await get({ "if-none-match": etag ?? "" })).status, 304);
  assertEquals((await get({ "if-match": '"00"' })).status, 412);
  const named = await get({}, "?response-content-disposition=attachment%3B%20filename%3Db");
  assertEquals(named.header("content-disposition"), "attachment; filename=b");
  const put = (headers: Record<string, string>, target = "/b01/a") =>
    s3({ method: "PUT", target, headers, body: "new" });
  assertEquals((await put({ "if-none-match": "*" })).status, 412);
  assertEquals((await put({ "if-match": '"00"' })).status, 412);
  assertEquals((await put({ "if-match": "*" }, "/b01/none")).status, 404);
  assertEquals((await put({ "if-match": etag ?? "" })).status, 200);
  assertEquals((await s3("/b01/a")).text, "new");
});

testWithNet("header fields with umlauts are signed, stored, and sent again as they were", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/mail", headers: { "x-amz-acl": "public-read" } });
  // The UTF-8 of "à" ends with a byte that is a space in Latin-1.
  const headers = { "content-disposition": 'attachment; filename="Müller Łódź 🎉.pdf"', "x-amz-meta-name": "voilà" };
  const at = { method: "PUT", target: "/mail/1", body: "x" };
  assertEquals((await s3({ ...at, headers })).status, 200);
  const copied = { "x-amz-copy-source": "mail/1" };
  assertEquals((await s3({ method: "PUT", target: "/mail/%C3%BC", headers: copied })).status, 200);
  const again = { "x-amz-copy-source": "mail/ü" };
  assertEquals((await s3({ method: "PUT", target: "/mail/2", headers: again })).status, 200);
  for (const name of ["1", "2"]) {
    const answers = [await s3(`/mail/${name}`), await ask(portOf(ring), `/mail/${name}`)];
    for (const answer of answers) {
      const disposition = answer.header("content-disposition");
      assertEquals([answer.status, disposition], [200, headers["content-disposition"]]);
    }
    assertEquals(answers[0]?.header("x-amz-meta-name"), headers["x-amz-meta-name"]);
  }
  const v2 = signedFieldsV2({ ...at, headers }, { secretKey });
  assertEquals((await ask(portOf(ring), { ...at, headers: v2 })).status, 200);

  const link = (name: string) => {
    const query = `response-content-disposition=${encodeURIComponent(name)}`;
    return signedLink({ path: "/mail/1", query, seconds: 60 }, { secretKey });
  };
  const named = await ask(portOf(ring), link('inline; filename="Ünal.pdf"'));
  assertEquals(named.header("content-disposition"), 'inline; filename="Ünal.pdf"');
  const split = await ask(portOf(ring), link("inline\r\nSet-Cookie: a=b"));
  assertEquals([split.status, textsIn(split, "Code")], [400, ["InvalidArgument"]]);
});

testWithNet("a copy keeps the metadata, or gets new ones", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  const large = "x".repeat(100_000);
  for (const [name, body] of [["small", "1"], ["large", large]] as const) {
    const headers = { "x-amz-meta-color": "blue", "content-type": "text/x" };
    const put = await s3({ method: "PUT", target: `/b01/${name}`, headers, body });
    const copy = (headers: Record<string, string>, target = "/b01/copy%20of") =>
      s3({ method: "PUT", target, headers: { "x-amz-copy-source": `b01/${name}`, ...headers } });
    const copied = await copy({});
    assertEquals([copied.status, textsIn(copied, "ETag")], [200, [put.header("etag") ?? ""]]);
    const found = await s3("/b01/copy%20of");
    assertEquals([found.text, found.header("x-amz-meta-color")], [body, "blue"]);
    assertEquals(found.header("content-type"), "text/x");
    await copy({ "x-amz-metadata-directive": "REPLACE", "x-amz-meta-size": "9" });
    const replaced = await s3("/b01/copy%20of");
    assertEquals(replaced.header("x-amz-meta-size"), "9");
    assertEquals([replaced.text, replaced.header("x-amz-meta-color")], [body, undefined]);
    assertEquals(textsIn(await copy({}, `/b01/${name}`), "Code"), ["InvalidRequest"]);
  }
});

testWithNet("many objects are deleted at once, and missing ones are no error", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  for (const key of ["a", "b%2F", "c%26d"]) {
    assertEquals((await s3({ method: "PUT", target: `/b01/${key}`, body: "" })).status, 200);
  }
  const keys = ["a", "b/", "c&amp;d", "none"];
  const body = `<Delete>${keys.map((key) => `<Object><Key>${key}</Key></Object>`)}</Delete>`;
  const deleted = await s3({ method: "POST", target: "/b01?delete", body });
  assertEquals(textsIn(deleted, "Key").sort(), [...keys].sort());
  assertEquals(textsIn(await s3("/b01"), "Key"), []);
  assertEquals((await s3({ method: "DELETE", target: "/b01/a" })).status, 204);
  // An object that has changed stays.
  const { status } = await s3({ method: "PUT", target: "/b01/a", body: "new" });
  const changed = "<Delete><Object><Key>a</Key><ETag>old</ETag></Object></Delete>";
  const kept = await s3({ method: "POST", target: "/b01?delete", body: changed });
  assertEquals([status, textsIn(kept, "Code")], [200, ["PreconditionFailed"]]);
  assertEquals((await s3("/b01/a")).text, "new");
  await s3({ method: "DELETE", target: "/b01/a" });
  // The bucket stays without objects until it is deleted.
  assertEquals(textsIn(await s3("/"), "Name"), ["b01"]);
  assertEquals((await s3({ method: "DELETE", target: "/b01" })).status, 204);
  assertEquals(textsIn(await s3("/"), "Name"), []);
});

/** The body of a request that deletes objects. */
function listOf(objects: readonly string[]): string {
  return `<Delete>${objects.map((object) => `<Object>${object}</Object>`).join("")}</Delete>`;
}

testWithNet("objects of one request are deleted at one moment", async () => {
  await using ring = await startS3Ring({ size: 3 });
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  const keys = ["a", "b", "c%2Fd", "changed"];
  for (const key of keys) await s3({ method: "PUT", target: `/b01/${key}`, body: key });
  const body = listOf([
    ...["a", "b", "b", "c/d", "none"].map((key) => `<Key>${key}</Key>`),
    "<Key>changed</Key><ETag>old</ETag>",
  ]);
  const deleted = await s3({ method: "POST", target: "/b01?delete", body });
  assertEquals(textsIn(deleted, "Key"), ["a", "b", "b", "c/d", "none", "changed"]);
  assertEquals(textsIn(deleted, "Code"), ["PreconditionFailed"]);
  const versions = await s3("/b01?versions");
  const markers = versions.text.match(/<DeleteMarker>.*?<\/DeleteMarker>/gs) ?? [];
  const stamps = markers.flatMap((text) => textsIn({ text }, "VersionId"));
  assertEquals([markers.length, new Set(stamps).size], [3, 1]);
  assertEquals(textsIn(await s3("/b01"), "Key"), ["changed"]);
});

testWithNet("what others write while objects are deleted stays, if the client expects the old", async () => {
  await using ring = await startS3Ring({ size: 3 });
  const [s3, other] = [clientOf(ring), clientOf(ring, 1)];
  await s3({ method: "PUT", target: "/b01" });
  for (let round = 0; round < 8; round++) {
    const old = await s3({ method: "PUT", target: "/b01/a", body: `old ${round}` });
    await s3({ method: "PUT", target: "/b01/b", body: "" });
    const body = listOf([`<Key>a</Key><ETag>${old.header("etag")}</ETag>`, "<Key>b</Key>"]);
    const [deleted, put] = await Promise.all([
      s3({ method: "POST", target: "/b01?delete", body }),
      other({ method: "PUT", target: "/b01/a", body: `new ${round}` }),
    ]);
    assertEquals([deleted.status, put.status], [200, 200]);
    assertEquals((await other("/b01/a")).text, `new ${round}`);
    assertEquals((await other("/b01/b")).status, 404);
  }
});

testWithNet("a request that fails gets Amazon's code, and changes nothing", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  await s3({ method: "PUT", target: "/b01/a", body: "here" });
  const put = (target: string, headers = {}) => ({ method: "PUT", target, headers, body: "x" });
  const cases = [
    ["/none/a", 404, "NoSuchBucket"],
    ["/b01/none", 404, "NoSuchKey"],
    ["/_ring/health", 404, "NoSuchBucket"],
    ["/b01?max-keys=a", 400, "InvalidArgument"],
    ["/b01/a?response-expires=%0D%0AX%3A1", 400, "InvalidArgument"],
    ["/b01?policy", 404, "NoSuchBucketPolicy"],
    ["/b01?logging", 501, "NotImplemented"],
    ["/b01/a?later", 501, "NotImplemented"],
    [put("/b01/a?later"), 501, "NotImplemented"],
    [put("/b01/a?later=1"), 501, "NotImplemented"],
    [put("/b01/a", { "x-amz-expected-bucket-owner": "111122223333" }), 403, "AccessDenied"],
    [put("/b01/a?versionId=3"), 501, "NotImplemented"],
    [put("/b01/a", { "x-amz-checksum-md5": "AAAA" }), 400, "InvalidRequest"],
    [put("/b01/a", { "x-amz-sdk-checksum-algorithm": "MD5" }), 400, "InvalidRequest"],
    ["/b01/a?versionId=3", 404, "NoSuchVersion"],
    [put("/none/a"), 404, "NoSuchBucket"],
    [{ method: "PUT", target: "/A_b" }, 400, "InvalidBucketName"],
    [put("/b01/a", { "content-md5": "AAAAAAAAAAAAAAAAAAAAAA==" }), 400, "BadDigest"],
    [put("/b01/a", { "x-amz-server-side-encryption": "AES256" }), 501, "NotImplemented"],
    [put("/b01/a?tagging"), 501, "NotImplemented"],
    [put("/b01/a", { "x-amz-copy-source": "b01/none" }), 404, "NoSuchKey"],
    [put("/b01/a", { "x-amz-meta-a": "x".repeat(3000) }), 400, "MetadataTooLarge"],
    [put(`/b01/${"a".repeat(1025)}`), 400, "KeyTooLongError"],
    [{ method: "DELETE", target: "/b01" }, 409, "BucketNotEmpty"],
    [{ method: "POST", target: "/b01?delete", body: "<Delete>" }, 400, "MalformedXML"],
    [{ method: "PATCH", target: "/b01/a" }, 405, "MethodNotAllowed"],
  ] as const;
  for (const [call, status, code] of cases) {
    const answer = await s3(call);
    const what = JSON.stringify(call).slice(0, 100);
    assertEquals([answer.status, textsIn(answer, "Code")], [status, [code]], what);
    assertEquals(textsIn(answer, "RequestId"), [answer.header("x-amz-request-id") ?? ""]);
  }
  assertEquals((await s3("/b01/a")).text, "here");
});

testWithNet("an object that comes without its bucket is refused, and makes no bucket", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  const refused = await s3({ method: "PUT", target: "/a.txt", body: "text" });
  assertEquals([refused.status, textsIn(refused, "Code")], [400, ["MalformedXML"]]);
  assertMatch(refused.text, /path style/);
  const body = "<CreateBucketConfiguration/>";
  assertEquals((await s3({ method: "PUT", target: "/b01", body })).status, 200);
  assertEquals(textsIn(await s3("/"), "Name"), ["b01"]);
});

testWithNet("only the ring's secret signs, and a link needs no other", async () => {
  await using ring = await startS3Ring({ web: { isPrivate: true } });
  const port = portOf(ring);
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  await s3({ method: "PUT", target: "/b01/a", body: "text" });
  const codeFor = async (signer: Parameters<typeof s3Client>[1]) =>
    textsIn(await s3Client(port, signer)({ method: "DELETE", target: "/b01/a" }), "Code");
  assertEquals(await codeFor({ secretKey: "another" }), ["SignatureDoesNotMatch"]);
  assertEquals(await codeFor({ secretKey, accessKey: "ada" }), ["InvalidAccessKeyId"]);
  assertEquals(await codeFor({ secretKey, at: 0 }), ["RequestTimeTooSkewed"]);
  const link = signedLink({ path: "/b01/a", seconds: 60 }, { secretKey });
  assertEquals((await ask(port, link)).text, "text");
  assertEquals((await ask(port, { method: "PUT", target: link, body: "" })).status, 403);
  assertEquals((await ask(port, "/b01/a")).status, 401);
});

testWithNet("a link does what its header fields say, though they are in its query", async () => {
  await using ring = await startS3Ring();
  const [port, s3] = [portOf(ring), clientOf(ring)];
  await s3({ method: "PUT", target: "/b01" });
  await s3({ method: "PUT", target: "/b01/a", body: "text" });
  const linkTo = (path: string, query = "") => signedLink({ method: "PUT", path, seconds: 60, query }, { secretKey });
  const put = async (target: string, body = "") => (await ask(port, { method: "PUT", target, body })).status;
  // As the AWS SDK for JavaScript makes them.
  const sum = "x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-sdk-checksum-algorithm=CRC32";
  const fields = `${sum}&x-amz-acl=public-read&x-amz-meta-color=blue&x-id=PutObject`;
  assertEquals(await put(linkTo("/b01/open", fields), "text"), 200);
  assertEquals((await ask(port, "/b01/open")).text, "text");
  assertEquals((await s3("/b01/open")).header("x-amz-meta-color"), "blue");
  assertEquals(await put(linkTo("/b01/copy", "x-amz-copy-source=b01%2Fa")), 200);
  assertEquals((await s3("/b01/copy")).text, "text");
  assertEquals(await put(linkTo("/b01/a", "x-amz-tagging=a%3Db"), "new"), 501);
  // Others cannot add fields to a link, or make it one of version 4.
  const sign = (text: string) => encodeURIComponent(createHmac("sha1", secretKey).update(text).digest("base64"));
  const expires = Math.floor(Date.now() / 1000) + 60;
  const old = `/b01/closed?AWSAccessKeyId=ring&Expires=${expires}&Signature=` +
    sign(`PUT\n\n\n${expires}\n/b01/closed`);
  assertEquals(await put(`${old}&X-Amz-Algorithm=a&x-amz-acl=public-read`, "text"), 200);
  assertEquals((await ask(port, "/b01/closed")).status, 401);
  assertEquals(await put(`${linkTo("/b01/a")}&x-amz-acl=public-read`, "new"), 403);
  assertEquals((await s3("/b01/a")).text, "text");
});

testWithNet("a server for backups takes new objects, and changes none", async () => {
  await using ring = await startS3Ring({ web: { isAppendOnly: true } });
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  const put = (body: string) => s3({ method: "PUT", target: "/b01/a", body });
  assertEquals((await put("1")).status, 200);
  // Clients repeat an upload if they have received no answer.
  assertEquals((await put("1")).status, 200);
  assertEquals(textsIn(await put("2"), "Code"), ["AccessDenied"]);
  for (const target of ["/b01/a", "/b01"]) {
    assertEquals(textsIn(await s3({ method: "DELETE", target }), "Code"), ["AccessDenied"]);
  }
  const lock = `/b01/locks/${"0".repeat(64)}`;
  assertEquals((await s3({ method: "PUT", target: lock, body: "" })).status, 200);
  assertEquals((await s3({ method: "DELETE", target: lock })).status, 204);
  assertEquals((await s3("/b01/a")).text, "1");
});

testWithNet("WebDAV copies an object with its metadata", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  const headers = { "x-amz-meta-color": "blue" };
  const put = await s3({ method: "PUT", target: "/b01/a", headers, body: "text" });
  const copied = await ask(portOf(ring), {
    method: "COPY",
    target: "/b01/a",
    headers: { ...basic, "Destination": "/b01/b" },
  });
  assertEquals(copied.status, 201);
  const copy = await s3("/b01/b");
  assertEquals([copy.header("etag"), copy.header("x-amz-meta-color")], [...[put.header("etag"), "blue"]]);
});

testWithNet("the ring's own files are in no bucket", async () => {
  const own = "_ring/certificates/example.com";
  for (const secret of [undefined, new Secret(secretKey)]) {
    await using site = await openSite({ ...secret && { secret } }, { [own]: "key", "b01/a": "" });
    const s3 = s3Client(site.port, { secretKey });
    const headers = (source: string) => ({ "x-amz-copy-source": source });
    const targets = [`/${own}`, `/_ring%2Fcertificates/example.com`, "/_ring?list-type=2"];
    const calls = [
      ...targets.map((target) => ({ target })),
      ...["/..?uploadId=0", "/../a", "/%2F/a", "/a%5C/b", "/_ring/uploads"].map((target) => ({ target })),
      ...[own, `/${own}`, "_ring%2Fcertificates/example.com", "../a"].map((source) => ({
        method: "PUT",
        target: "/b01/copy",
        headers: headers(source),
      })),
      { method: "PUT", target: `/${own}`, body: "" },
      { method: "DELETE", target: `/${own}` },
    ];
    for (const call of calls) {
      const answer = await s3(call);
      assertEquals(textsIn(answer, "Code"), ["NoSuchBucket"], JSON.stringify(call));
    }
    // The server does not ask the others for an invalid name.
    assertEquals(site.backend.asked.filter(({ item }) => item.includes("..")), []);
    assertEquals(site.backend.look(own)?.size, 3);
  }
});
