/** Guest files: a file that was written with a link never runs, and is never a rule. */
import { assert, assertEquals, assertMatch, assertNotEquals, assertRejects } from "@std/assert";
import { gzipSync } from "node:zlib";
import { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { Key } from "../../../lib/files/access/key.ts";
import { clientSecretIn, createKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { encodeMount, mountFileOf } from "../../../lib/protocol/internal_files/mount.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { ServerOptions } from "../../../lib/server/options.ts";
import { startServer } from "../../../lib/server/server.ts";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import { ask, type HttpAnswer, type HttpRequest } from "../../web/exchange.ts";
import { s3Client } from "../../features/s3/s3_client.ts";
import { clientOf, portOf, secretKey, startS3Ring, textsIn } from "../../features/s3/s3_ring.ts";
import { ip, type Ring } from "../ring.ts";

const secret = new Secret(secretKey);
const page = `<script>steal()</script>${" ".repeat(2000)}`;
const password = "/*\n  Basic-Auth: anna:mine\n";
const asAnna = { "Authorization": `Basic ${btoa("anna:mine")}` };

/** Somebody who sends requests over HTTP. */
function person(port: number, token?: string) {
  const send = (target: string, { headers, ...request }: Partial<HttpRequest> = {}) =>
    ask(port, {
      target: `/${target}`,
      ...request,
      headers: { ...token && { "Authorization": `Bearer ${token}` }, ...headers },
    });
  const relocate = (method: string) => async (from: string, to: string) =>
    (await send(from, { method, headers: { "Destination": `/${to}` } })).status;
  return {
    send,
    move: relocate("MOVE"),
    copy: relocate("COPY"),
    put: async (name: string, body: string | Uint8Array, headers = {}) =>
      (await send(name, { method: "PUT", body, headers })).status,
    post: (action: string) => send(`_ring/${action}`, { method: "POST" }),
  };
}

function connect(ring: Ring, used: Secret): Promise<RingClient> {
  return RingClient.connect(ring.server().address, { timeoutMs: 20_000, secret: used });
}

function putText(client: RingClient, name: string, text: string, options = {}) {
  const body = new TextEncoder().encode(text);
  return client.put(name, { size: body.length, body, ...options });
}

/** A ring with the link `anna` and the key `deploy`, which may both change `www/` and `films/`. */
async function start() {
  await using stack = new AsyncDisposableStack();
  const ring = stack.use(await startS3Ring());
  const client = stack.adopt(await connect(ring, secret), (client) => client.close());
  const addKey = async (rights: { name: string; isLink?: true }) => {
    const { key, body } = createKey({ read: [], write: ["www/", "films/"], ...rights });
    await client.put(keyFileOf(key.name), { size: body.length, body });
    return passwordOf(secret, key);
  };
  const link = await addKey({ name: "anna", isLink: true });
  const port = portOf(ring);
  const owner = person(port, secretKey);
  const deploy = person(port, await addKey({ name: "deploy" }));
  await owner.put("www/own.txt", page);
  const resources = stack.move();
  return {
    ring,
    client,
    link,
    owner,
    deploy,
    guest: person(port, link),
    visitor: person(port),
    policyOf: async (name: string) => (await owner.send(name)).header("content-security-policy"),
    /** Starts another server, and returns its port of HTTP. */
    async join(options: Partial<ServerOptions> = {}) {
      const [previous, web] = [ring.server().address, { ip, port: 0, secret }];
      ring.servers.push(await startServer({ ip, port: 0, secret, previous, web, ...options }));
      return portOf(ring, ring.servers.length - 1);
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

/** Lets the link `anna` write as at an older server, until the result is disposed of. */
function treatLinksAsKeys(): Disposable {
  const originals = Object.getOwnPropertyDescriptors(Key.prototype);
  Object.defineProperties(Key.prototype, {
    requester: { get: () => ({ by: "anna" }) },
    mayWrite: { value: () => true },
    refusalOf: { value: () => undefined },
  });
  return { [Symbol.dispose]: () => Object.defineProperties(Key.prototype, originals) };
}

function assertData(answer: HttpAnswer, status = 200): void {
  assertEquals(answer.status, status, answer.text);
  assertMatch(answer.header("content-security-policy") ?? "", /^sandbox(?:,|$)/);
  assertEquals(answer.header("x-content-type-options"), "nosniff");
}

testWithNet("each way to write with a link makes data, and a key for a deploy does not", async () => {
  await using site = await start();
  const { ring, link, guest, owner, deploy, policyOf } = site;
  const s3 = s3Client(portOf(ring), { accessKey: "anna", secretKey: link });
  await guest.put("www/http.html", page);
  await guest.put("www/large.html", page.padEnd(70_000));
  await guest.put("www/typed", page, { "Content-Type": "text/html" });
  await guest.copy("www/own.txt", "www/copy.html");
  const packed = `${JSON.stringify([{ name: "www/packed.html", size: page.length }])}\n${page}`;
  await guest.send("_ring/put", { method: "POST", body: packed });
  await s3({ method: "PUT", target: "/www/s3.html", body: page });
  const begun = await s3({ method: "POST", target: "/www/parts.html?uploads=" });
  const [id] = textsIn(begun, "UploadId");
  const target = `/www/parts.html?partNumber=1&uploadId=${id}`;
  const etag = (await s3({ method: "PUT", target, body: page })).header("etag");
  // Also if the owner completes the upload.
  await clientOf(ring)({
    method: "POST",
    target: `/www/parts.html?uploadId=${id}`,
    body: "<CompleteMultipartUpload>" +
      `<Part><PartNumber>1</PartNumber><ETag>${etag}</ETag></Part></CompleteMultipartUpload>`,
  });
  using clients = new DisposableStack();
  const client = clients.adopt(await connect(ring, clientSecretIn(link)), (one) => one.close());
  await putText(client, "www/port.html", page);
  const { sha256 = "" } = await putText(client, "www/list.html", page, { beside: true });
  const line = { sha256, size: page.length, contentType: "text/html", more: '{"guest":false}' };
  await client.change([{ name: "www/list.html", ...line }]);
  const preview = await client.change([{ name: "www/preview.html", ...line }], { preview: true });
  const headers = { "Cookie": `${(await owner.send(`_ring/preview/${preview.sha256}/`)).header("set-cookie")}` };
  assertData(await owner.send("www/preview.html", { headers }));
  await owner.post(`publish?id=${preview.sha256}`);
  const pages = ["http", "large", "copy", "packed", "s3", "parts", "port", "list", "preview"];
  for (const name of ["typed", ...pages.map((name) => `${name}.html`)]) {
    assertEquals([name, await policyOf(`www/${name}`)], [name, "sandbox"]);
  }
  await deploy.put("www/deployed.html", page);
  assertEquals(await policyOf("www/deployed.html"), undefined);
});

testWithNet("every reply with a guest's file has the sandbox, whatever _headers says", async () => {
  await using site = await start();
  const { ring, guest, owner, visitor } = site;
  await guest.put("www/index.html", page);
  await owner.put("_redirects", "/other /www/index.html 200\n");
  await owner.put("_headers", "/*\n  ! X-Content-Type-Options\n  Content-Security-Policy: script-src *\n");
  // The later requests are answered from memory.
  for (const path of ["www/index.html", "www/", "www/index", "other", "www/", "www/"]) {
    assertData(await visitor.send(path));
  }
  const get = (headers: Record<string, string>) => visitor.send("www/index.html", { headers });
  const first = await get({});
  assertEquals(first.header("content-security-policy"), "sandbox, script-src *");
  assertData(await get({ "If-None-Match": `${first.header("etag")}` }), 304);
  assertData(await get({ "Range": "bytes=0-9" }), 206);
  assertData(await get({ "Range": "bytes=0-9,900-909" }), 206);
  const packed = await get({ "Accept-Encoding": "gzip" });
  assertEquals(packed.header("content-encoding"), "gzip");
  assertData(packed);
  assertData(await clientOf(ring)("/www/index.html"));
});

testWithNet("a server without room for a guest's file sends it as data", async () => {
  await using site = await start();
  await site.guest.put("www/large.html", page.padEnd(70_000));
  const visitor = person(await site.join({ bytesMax: 20_000 }));
  await eventually(async () => (await visitor.send("www/large.html")).status === 200);
  assertData(await visitor.send("www/large.html"));
});

testWithNet("a guest's script is plain text, and photos, films and PDFs keep their types", async () => {
  await using site = await start();
  const { ring, guest, owner, visitor } = site;
  await owner.put("_headers", "/*.css\n  Content-Type: text/css\n/*.pdf\n  Content-Type: text/html\n");
  const text = "text/plain; charset=utf-8";
  const cases = [
    ["app.3f9a2c1b.js", text, "sandbox"],
    ["site.css", text, "sandbox"],
    ["a.wasm", text, "sandbox"],
    ["feed.xsl", text, "sandbox"],
    ["a.svg", "image/svg+xml", "sandbox"],
    ["a.jpg", "image/jpeg", "sandbox"],
    ["a.pdf", "application/pdf", "script-src 'none'"],
    ["a.mp4", "video/mp4", "sandbox allow-same-origin"],
  ];
  for (const [name, ...fields] of cases) {
    await guest.put(`www/${name}`, page);
    const answer = await visitor.send(`www/${name}`);
    const names = ["content-type", "content-security-policy", "cache-control"];
    assertEquals(names.map((name) => answer.header(name)), [...fields, "no-cache"]);
  }
  const signed = await clientOf(ring)("/www/a.jpg?response-content-type=text%2Fjavascript");
  assertEquals(signed.header("content-type"), text);
});

testWithNet("the mark follows the content, and ends with the owner's new content", async () => {
  await using site = await start();
  const { ring, client, guest, owner, policyOf } = site;
  // As in a mirror, in which a file was renamed while the guest deleted it.
  await guest.put("www/gone.txt", page);
  await guest.send("www/gone.txt", { method: "DELETE" });
  await putText(client, "www/renamed.html", page, { source: "www/gone.txt" });
  assertEquals(await policyOf("www/renamed.html"), "sandbox");
  await guest.put("www/in/a.txt", page);
  await owner.copy("www/in/", "www/copied/");
  await owner.move("www/copied/a.txt", "www/moved.html");
  const headers = { "x-amz-copy-source": "/www/in/a.txt", "x-amz-metadata-directive": "REPLACE" };
  await clientOf(ring)({ method: "PUT", target: "/www/s3.html", headers });
  assertEquals(await policyOf("www/s3.html"), "sandbox");
  await owner.put("www/moved.html", page);
  assertEquals(await policyOf("www/moved.html"), "sandbox");
  await owner.put("www/moved.html", "mine");
  assertEquals(await policyOf("www/moved.html"), undefined);
  const { versions } = JSON.parse((await owner.send("_ring/versions.json?name=www/moved.html")).text);
  const restore = (index: number) => `restore?name=www/moved.html&stamp=${encodeURIComponent(versions[index].stamp)}`;
  await owner.post(restore(1));
  assertEquals(await policyOf("www/moved.html"), "sandbox");
  assertEquals((await guest.post(restore(0))).status, 200);
  const marked = await owner.send("www/moved.html");
  assertData(marked);
  await owner.post(restore(0));
  const own = await owner.send("www/moved.html");
  assertEquals([own.text, own.header("content-security-policy")], [marked.text, undefined]);
  assertNotEquals(own.header("etag"), marked.header("etag"));
  await guest.put("www/moved.html", "mine");
  assertEquals(await policyOf("www/moved.html"), undefined);
});

testWithNet("a link neither writes nor deletes rules, and opens nothing", async () => {
  await using site = await start();
  const { ring, link, guest, owner, visitor } = site;
  await owner.post("access?folder=www/&acl=private");
  for (const name of ["_headers", "_redirects", "404.html"]) {
    assertEquals(await guest.put(`www/${name}`, password), 403);
    assertEquals(await guest.copy("www/own.txt", `www/${name}`), 403);
    await owner.put(`www/sub/${name}`, "# mine");
    assertEquals(await guest.put(`www/sub/${name}`, password), 403);
    await guest.send(`www/sub/${name}`, { method: "DELETE" });
    await guest.move("www/sub/", "www/away/");
    await guest.send("www/sub/", { method: "DELETE" });
    assertEquals((await owner.send(`www/sub/${name}`)).text, "# mine");
  }
  assertEquals((await guest.send("www/sub/_headers")).status, 403);
  assertEquals(await guest.put("www/.ringprivate", ""), 403);
  using clients = new DisposableStack();
  const client = clients.adopt(await connect(ring, clientSecretIn(link)), (one) => one.close());
  await assertRejects(() => client.change([{ name: "www/sub/_headers" }]), RingError);
  const s3 = s3Client(portOf(ring), { accessKey: "anna", secretKey: link });
  const headers = { "x-amz-acl": "public-read" };
  await s3({ method: "PUT", target: "/www/own.txt?acl=", headers });
  await s3({ method: "PUT", target: "/www?acl=", headers });
  assertEquals((await visitor.send("www/own.txt")).status, 401);
});

testWithNet("a guest's file is no rule under any name", async () => {
  await using site = await start();
  const { guest, owner, visitor } = site;
  const promote = async (name: string, body: string | Uint8Array) => {
    await guest.put("www/gift", body);
    assertEquals(await owner.move("www/gift", name), 201);
  };
  await promote("_redirects", "/* https://elsewhere.test/ 302\n");
  await promote("404.html", page);
  const missing = await visitor.send("none", { headers: { "Accept": "text/html" } });
  assertEquals([missing.status, missing.text.includes("steal")], [404, false]);
  await promote("www/own.txt.gz", gzipSync(page, { level: 0 }));
  for (let count = 0; count < 3; count++) {
    const { body } = await visitor.send("www/own.txt", { headers: { "Accept-Encoding": "gzip" } });
    assert(body.length < page.length);
  }
  await owner.post("access?folder=www/&acl=private");
  await promote("www/_headers", password);
  assertEquals((await visitor.send("www/own.txt", { headers: asAnna })).status, 401);
});

testWithNet("a bucket gets no file of a guest that a browser could run", async () => {
  await using store = await startS3Ring();
  await using site = await start();
  const { client, guest, owner } = site;
  await clientOf(store)({ method: "PUT", target: "/films" });
  const mount = {
    folder: "films/",
    endpoint: store.server().web ?? "",
    bucket: "films",
    prefix: "",
    credentials: { accessKey: "ring", secretKey },
  };
  await putText(client, mountFileOf("films/"), encodeMount(mount, secret));
  assertEquals(await guest.put("films/a.html", page), 403);
  assertEquals(await guest.put("films/a", page, { "Content-Type": "text/html" }), 403);
  assertEquals(await guest.put("films/a.jpg", page.padEnd(70_000), { "Content-Type": "text/html" }), 201);
  assertEquals((await owner.send("films/a.jpg")).header("content-type"), "image/jpeg");
  assertEquals(await guest.move("films/a.jpg", "films/a.svg"), 403);
  await guest.put("www/in/a.txt", page);
  await guest.put("www/in/b.html", page);
  assertEquals(await owner.move("www/in/", "films/in/"), 403);
  assertEquals((await owner.send("films/in/a.txt")).status, 404);
});

testWithNet("a server that starts marks the files that links have put at older servers", async () => {
  await using site = await start();
  const { guest, deploy, owner, visitor, policyOf } = site;
  await owner.post("access?folder=www/&acl=private");
  {
    using _ = treatLinksAsKeys();
    await guest.put("www/a.html", page);
    await guest.put("www/_headers", password);
    await guest.put("films/_headers", password);
  }
  await deploy.put("www/b.html", page);
  await owner.put("films/a.txt", "for Anna");
  const { versions } = JSON.parse((await owner.send("_ring/versions.json?name=www/a.html")).text);
  assertEquals((await visitor.send("www/own.txt", { headers: asAnna })).status, 200);
  await site.join();
  await eventually(async () => await policyOf("www/a.html") === "sandbox");
  await owner.post("unshare?name=anna");
  assertEquals(await policyOf("www/b.html"), undefined);
  assertEquals((await visitor.send("www/own.txt", { headers: asAnna })).status, 401);
  // In a public folder, the password is all that protects the files.
  assertEquals((await visitor.send("films/a.txt")).status, 401);
  await owner.post(`restore?name=www/a.html&stamp=${encodeURIComponent(versions[0].stamp)}`);
  assertEquals(await policyOf("www/a.html"), "sandbox");
});
