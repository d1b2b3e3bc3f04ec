/**
 * Every way from a requested name to a file with another name: the client must be allowed to use the file that is sent.
 * `files/passwords_test.ts` has the same for passwords.
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { encodeKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { withFacts } from "../../../lib/protocol/records/facts.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { emptySha256 } from "../../../lib/ring/file_record.ts";
import type { WebOptions } from "../../../lib/web/web_options.ts";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import { encodeRequest, type HttpRequest } from "../exchange.ts";
import { type OpenSite, openSite } from "../open_site.ts";

const secretText = Secret.generate();
const secret = new Secret(secretText);

/** The files that only the owner may read have this text, and no others do. */
const hidden = "for the owner";

const pack = "0".repeat(64);
const restic = { "Accept": "application/vnd.x.restic.rest.v2" };
const range = { "Range": "bytes=4-" };

const files = {
  "_redirects": [
    "/open/forced /vault/a.txt 200!",
    "/open/instead /vault/a.txt 200",
    "/open/page /vault/page 200",
    "/open/folder /vault/ 200",
    "/open/none /vault/a.txt 404",
    "/open/parts/* /vault/:splat 200",
  ].join("\n"),
  "open/forced": "open",
  "vault/index.html": hidden,
  "vault/a.txt": hidden,
  "vault/page.html": hidden,
  "vault/404.html": hidden,
  "vault/cafe\u0301.txt": hidden,
  [`vault/data/00/${pack}`]: hidden,
};

const atSite = { "Host": "vault.example" };
const domains = [{ name: "vault.example", folder: "vault/" }];
const preview = "a".repeat(64);

/** Requests that get the text in {@linkcode hidden}, or a part of it, if the owner sends them. */
const ways: readonly (readonly [string, HttpRequest["headers"]?, WebOptions?])[] = [
  ["/vault/a.txt"],
  ["/vault/a.txt", range],
  ["/vault/"],
  ["/vault/page"],
  ["/vault/cafe%CC%81.txt"],
  ["/open/forced"],
  ["/open/instead"],
  ["/open/instead", range],
  ["/open/page"],
  ["/open/folder"],
  ["/open/none"],
  ["/open/parts/a.txt"],
  ["/open/parts/page"],
  ["/a.txt", atSite, { domains }],
  ["/", atSite, { domains }],
  ["/app/route", { ...atSite, "Accept": "text/html" }, { domains, spa: true }],
  ["/none.png", atSite, { domains }],
  [`/vault/data/${pack}`, restic],
  ["/vault/gone.3f9a2c1b.css"],
  ["/vault/a.txt", { "Cookie": `ring_preview=${preview}` }],
  ["/open/instead", { "Cookie": `ring_preview=${preview}` }],
  ["/_ring/at/2300-01-01/vault/a.txt"],
];

function basic(user: string, password: string): Record<string, string> {
  return { "Authorization": `Basic ${btoa(`${user}:${password}`)}` };
}

/** Hides `vault/` from all but the owner: the ring is private, or only the folder. */
async function openVault(options: WebOptions): Promise<{ site: OpenSite; key: string }> {
  const site = await openSite({ secret, ...options }, files);
  const { backend } = site;
  if (!options.isPrivate) {
    await backend.request({
      type: "PUT",
      item: `${internalNames.markers}vault`,
      sha256: emptySha256,
      size: 0,
      contentType: "",
      body: new Uint8Array(0),
      more: withFacts(undefined, { acl: "private" }),
    });
  }
  backend.put("vault/gone.3f9a2c1b.css", hidden);
  backend.delete("vault/gone.3f9a2c1b.css", { at: Date.now(), what: "sync vault/" });
  const until = Date.now() + 60_000;
  backend.previews.set(preview, { files: [], until, isPublished: () => false });
  const key = { name: "reader", write: [], read: ["open/"], nonce: crypto.randomUUID() };
  backend.put(keyFileOf("reader"), encodeKey(key));
  return { site, key: passwordOf(secret, key) };
}

for (const isPrivate of [true, false]) {
  const what = isPrivate ? "private ring" : "private folder";
  testWithNet(`no address shows a file of a ${what} to others than its owner`, async (t) => {
    for (const [target, headers = {}, options = {}] of ways) {
      await t.step(`${target} ${JSON.stringify(headers)}`, async () => {
        const { site, key } = await openVault({ isPrivate, ...options });
        await using _ = site;
        const text = hidden.slice(4);
        const ask = async (method: string, credentials: HttpRequest["headers"]) =>
          await site.ask({ method, target, headers: { ...headers, ...credentials } });
        // The owner comes first: then the file is in the caches that all clients share.
        for (let count = 0; count < 3; count++) {
          assert((await ask("GET", basic("ring", secretText))).text.includes(text), "the owner");
        }
        for (const credentials of [{}, basic("reader", key), basic("ring", "wrong")]) {
          const found = await ask("GET", credentials);
          assert([401, 403, 404].includes(found.status), `${found.status} ${found.text}`);
          assertEquals(found.text.includes(text), false);
          const head = await ask("HEAD", credentials);
          assertEquals(head.status, found.status);
          const { status } = await ask("GET", { ...credentials, "If-None-Match": "*" });
          assertEquals(status, found.status);
        }
      });
    }
  });
}

testWithNet("a program that stores files gets neither a redirect nor the start page of an application", async () => {
  const { site, key } = await openVault({ spa: true });
  await using _ = site;
  site.backend.put("index.html", "app");
  site.backend.put("_redirects", "/* /index.html 200!");
  const get = async (target: string, headers: NonNullable<HttpRequest["headers"]>) => {
    const { status, text } = await site.ask({ target, headers });
    return status === 200 ? text : status;
  };
  const [owner, reader, dav] = [basic("ring", secretText), basic("reader", key), { "Depth": "0" }];
  assertEquals(await get("/vault/a.txt", owner), hidden);
  assertEquals(await get("/vault/state", owner), 404);
  assertEquals(await get("/backups/config", { ...owner, ...restic }), 404);
  assertEquals(await get("/open/forced", { ...owner, ...dav }), "open");
  assertEquals(await get("/open/forced", { ...reader, ...dav }), "open");
  assertEquals(await get("/open/forced", dav), "app");
  assertEquals(await get("/open/forced", owner), "app");
  assertEquals(await get("/vault/route", { ...owner, "User-Agent": "Mozilla/5.0 Gecko/20100101" }), "app");
});

const depth = (number: string) => ({ method: "PROPFIND", headers: { "Depth": number } });
const json = { headers: { "Accept": "application/json" } };
const s3 = { headers: { "amz-sdk-invocation-id": "1" } };

/** Requests whose replies can have the name of a file in `vault/`, or the owner of a lock. */
const lists: readonly HttpRequest[] = [
  { target: "/vault/", ...depth("1") },
  { target: "/vault", ...depth("1") },
  { target: "/vault", ...depth("0") },
  { target: "/vault/", ...json },
  { target: "/vault/", headers: restic },
  { target: "/_ring/files.json" },
  { target: "/_ring/files.json?prefix=_ring/locks/" },
  { target: "/_ring/files.json?search=lip" },
  { target: "/_ring/files.json?words=lip" },
  { target: "/_ring/folder.json?name=vault/" },
  { target: "/_ring/locks.json" },
  { target: "/_ring/log.json" },
  { target: "/_ring/at/2300-01-01/vault/" },
];

for (const isPrivate of [true, false]) {
  const what = isPrivate ? "private ring" : "private folder";
  testWithNet(`no list names a file of a ${what} to others than its owner`, async () => {
    const { site, key } = await openVault({ isPrivate, listing: true });
    await using _ = site;
    const owner = basic("ring", secretText);
    const command = { ...owner, "Ring-Command": "0abcdefghi put%20payslip" };
    site.backend.delete("vault/index.html");
    const put = { method: "PUT", target: "/vault/payslip", headers: command, body: hidden };
    assertEquals((await site.ask(put)).status, 201);
    const body = '<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/>' +
      "</locktype><owner>payslip</owner></lockinfo>";
    for (const target of ["/vault/payslip", "/vault"]) {
      const headers = { ...owner, "Depth": "0" };
      assertEquals((await site.ask({ method: "LOCK", target, headers, body })).status, 200);
    }
    for (const list of [...lists, { target: "/vault?list-type=2", ...s3 }]) {
      const ask = (credentials: HttpRequest["headers"]) =>
        site.ask({ ...list, headers: { ...list.headers, ...credentials } });
      const what = JSON.stringify(list);
      if (lists.includes(list)) assertStringIncludes((await ask(owner)).text, "payslip", what);
      for (const credentials of [{}, basic("reader", key)]) {
        assertEquals((await ask(credentials)).text.includes("payslip"), false, what);
      }
    }
  });
}

testWithNet("events about a private folder and its locks are only for its owner", async () => {
  const { site } = await openVault({});
  await using _ = site;
  const { backend } = site;
  const read = async (headers: HttpRequest["headers"]) => {
    using connection = await site.connect();
    await connection.send(encodeRequest({ target: "/_ring/events", headers: headers ?? {} }));
    let received = "";
    while (!received.includes("open/last")) {
      received += new TextDecoder().decode(await connection.read());
    }
    return received;
  };
  const listeners = [read({}), read(basic("ring", secretText))];
  await eventually(() => site.underWay === 2, { what: "two listeners" });
  const lock = JSON.stringify([{ token: "1", until: Date.now() + 60_000 }]);
  for (const name of ["vault/new", `${internalNames.locks}vault`, `${internalNames.locks}vault/new`, "open/last"]) {
    backend.put(name, lock);
  }
  const received = await Promise.all(listeners);
  assertEquals(received.map((text) => text.split("vault").length - 1), [0, 3]);
});
