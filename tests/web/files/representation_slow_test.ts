import { assert, assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { brotliCompressSync, brotliDecompressSync, gunzipSync, gzipSync } from "node:zlib";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import type { HttpAnswer } from "../exchange.ts";
import { type OpenSite, openSite } from "../open_site.ts";

const encoder = new TextEncoder();

/** `Grüße` in windows-1252. */
const latin = Uint8Array.of(0x47, 0x72, 0xfc, 0xdf, 0x65);

/** Repeats bytes until the file is too large to be kept with its record. */
function enlarge(bytes: Uint8Array): Uint8Array {
  const large = new Uint8Array(400_000 - 400_000 % bytes.length);
  for (let start = 0; start < large.length; start += bytes.length) large.set(bytes, start);
  return large;
}

testWithNet("the content type says UTF-8 only if the bytes are UTF-8", async () => {
  await using site = await openSite();
  const bodies: [Uint8Array, string][] = [
    [encoder.encode("Grüße"), "; charset=utf-8"],
    [encoder.encode("Hello"), "; charset=utf-8"],
    [latin, ""],
    [Uint8Array.of(0xff, 0xfe, 0x47, 0x00), ""],
  ];
  for (const [body, charset] of bodies) {
    for (const bytes of [body, enlarge(body)]) {
      for (const [name, type] of [["a.html", "text/html"], ["a.json", "application/json"]]) {
        site.backend.put(`${name}`, bytes);
        // The first reply, the one that fills the cache, and one from the cache.
        for (let i = 0; i < 3; i++) {
          const answer = await site.ask(`/${name}`);
          assertEquals(answer.header("content-type"), `${type}${charset}`);
        }
        const part = await site.ask({ target: `/${name}`, headers: { Range: "bytes=0-1" } });
        assertEquals([part.status, part.header("content-type")], [206, `${type}${charset}`]);
      }
    }
  }
  assertEquals(site.backend.openBodies, 0);
});

testWithNet("another charset than UTF-8 is kept as the client has sent it", async () => {
  await using site = await openSite();
  const type = "text/html; charset=shift_jis";
  site.backend.put("a.html", latin, type);
  assertEquals((await site.ask("/a.html")).header("content-type"), type);
});

testWithNet("a client that has the same bytes with another type gets them again", async () => {
  await using site = await openSite({}, { "a.html": latin, "b.html": "Grüße" });
  for (const [name, status] of [["a.html", 200], ["b.html", 304]] as const) {
    // Older servers sent this tag, because they derived the type from the name alone.
    const before = `"${site.backend.look(name)?.sha256}"`;
    const target = `/${name}`;
    const changed = await site.ask({ target, headers: { "If-None-Match": before } });
    assertEquals(changed.status, status);
    const etag = changed.header("etag") ?? "";
    const again = await site.ask({ target, headers: { "If-None-Match": etag } });
    assertEquals([again.status, again.header("etag")], [304, etag]);
    const write = { method: "PUT", target, body: "new" };
    for (const [match, status] of [['"other"', 412], [etag, 204]] as const) {
      assertEquals((await site.ask({ ...write, headers: { "If-Match": match } })).status, status);
    }
  }
});

const drawing = `<svg xmlns="http://www.w3.org/2000/svg">${"<g/>".repeat(1000)}</svg>`;

/** Random text, so that the file is still large when it is compressed. */
const noise = Array.from({ length: 5000 }, () => `<text>${crypto.getRandomValues(new Uint8Array(30)).toHex()}</text>`)
  .join("");

for (const [size, svg] of [["small", drawing], ["large", drawing + noise]] as const) {
  testWithNet(`a ${size} drawing that was put compressed has Content-Encoding`, async () => {
    const packed = gzipSync(svg);
    await using site = await openSite({}, { "a.svgz": packed, "a.svgz.br": "no sidecar" });
    const ask = (headers: Record<string, string>) => site.ask({ target: "/a.svgz", headers });
    const plain = await ask({});
    const etag = plain.header("etag") ?? "";
    for (const wish of [undefined, "gzip", "gzip, deflate, br, zstd", "*"]) {
      const answer = await ask(wish === undefined ? {} : { "Accept-Encoding": wish });
      assertEquals(answer.body, new Uint8Array(packed));
      assertEquals(answer.header("content-type"), "image/svg+xml");
      assertEquals(answer.header("content-encoding"), "gzip");
      assertEquals(answer.header("vary"), "Accept-Encoding");
      assertEquals(answer.header("etag"), etag);
    }
    const unpacked = await ask({ "Accept-Encoding": "identity" });
    assertEquals(unpacked.text, svg);
    assertEquals(unpacked.header("content-encoding"), undefined);
    assertEquals(unpacked.header("vary"), "Accept-Encoding");
    assertNotEquals(unpacked.header("etag"), etag);
    assertEquals((await ask({ "Accept-Encoding": "*;q=0" })).status, 406);
    // Ranges are ignored, because they would be ranges of the compressed file.
    assertEquals((await ask({ Range: "bytes=0-1" })).status, 200);
    const held = [[undefined, etag, 304], ["gzip", etag, 304], ["identity", etag, 200]] as const;
    for (const [wish, tag, status] of held) {
      const coding = wish === undefined ? {} : { "Accept-Encoding": wish };
      assertEquals((await ask({ ...coding, "If-None-Match": tag })).status, status);
    }
    const identity = { "Accept-Encoding": "identity" };
    const tag = unpacked.header("etag") ?? "";
    assertEquals((await ask({ ...identity, "If-None-Match": tag })).status, 304);
    assertEquals(site.backend.openBodies, 0);
  });
}

testWithNet("a compressed file that is too large to be unpacked is sent as it is", async () => {
  const packed = gzipSync(" ".repeat(5_000_000));
  await using site = await openSite({}, { "a.svgz": packed, "404.html": gzipSync("<p>Gone") });
  const headers = { "Accept-Encoding": "identity" };
  const answer = await site.ask({ target: "/a.svgz", headers });
  assertEquals(answer.header("content-encoding"), "gzip");
  assertEquals(answer.body.length, packed.length);
  const missing = await site.ask("/missing");
  assertEquals([missing.status, missing.header("content-encoding")], [404, "gzip"]);
  assertEquals(gunzipSync(missing.body).toString(), "<p>Gone");
});

testWithNet("a program for WebDAV gets the bytes that were put, and parts of them", async () => {
  const packed = gzipSync(drawing);
  await using site = await openSite({}, { "a.svgz": packed, "a.txt": packed, "b.svg": drawing });
  const programs = [{ "Depth": "0" }, { "Translate": "f" }];
  for (const program of programs) {
    const ask = (target: string, headers: Record<string, string> = {}) =>
      site.ask({ target, headers: { ...program, "Accept-Encoding": "gzip", ...headers } });
    for (const target of ["/a.svgz", "/a.txt"]) {
      const whole = await ask(target);
      assertEquals([whole.header("content-encoding"), [...whole.body]], [undefined, [...packed]]);
      const part = await ask(target, { "Range": "bytes=3-5" });
      assertEquals([part.status, [...part.body]], [206, [...packed.subarray(3, 6)]]);
    }
  }
  const plain = await site.ask({ target: "/a.txt", headers: { "Accept-Encoding": "gzip" } });
  assertEquals(plain.header("content-encoding"), "gzip");
});

testWithNet("an uncompressed drawing with the ending .svgz is sent as it is", async () => {
  await using site = await openSite({}, { "a.svgz": drawing });
  const answer = await site.ask("/a.svgz");
  assertEquals([answer.text, answer.header("content-encoding")], [drawing, undefined]);
  assertMatch(answer.header("etag") ?? "", /^"[0-9a-f]{64}"$/);
});

const text = "All work and no play. ".repeat(200);
const large = text.repeat(40);
const files = { "a.txt": text, "large.txt": large, "image.png": text, "short.txt": "a" };
const bothCodings = "gzip, deflate, br, zstd";

testWithNet("a compressible file is compressed once for all clients that accept it", async () => {
  await using site = await openSite({}, files);
  for (const [name, content] of [["a.txt", text], ["large.txt", large]] as const) {
    const plain = await site.ask(`/${name}`);
    for (const [coding, decode] of [["br", brotliDecompressSync], ["gzip", gunzipSync]] as const) {
      const answer = await askUntilCoded(site, `/${name}`, coding);
      assertEquals(decode(answer.body).toString(), content);
      assertEquals(answer.header("content-encoding"), coding);
      assertEquals(answer.header("etag"), plain.header("etag")?.replace(/"$/, `-${coding}"`));
      assertEquals(answer.header("vary"), "Accept-Encoding");
      assertEquals(answer.header("repr-digest"), undefined);
      assertEquals(answer.header("content-length"), String(answer.body.length));
      for (const field of ["content-type", "last-modified", "cache-control"]) {
        assertEquals(answer.header(field), plain.header(field), field);
      }
    }
  }
  const { bodiesOpened } = site.backend;
  await site.ask({ target: "/large.txt", headers: { "Accept-Encoding": "gzip" } });
  assertEquals([site.backend.bodiesOpened, site.backend.openBodies], [bodiesOpened, 0]);
});

testWithNet("the first client gets text compressed, and the second one if it is large", async () => {
  const scripts = Array.from({ length: 6 }, (_, i) => [`${i}.js`, `${i};\n`.repeat(60_000)] as const);
  const log = large.repeat(4);
  await using site = await openSite({}, { "log.txt": log, ...Object.fromEntries(scripts) });
  const headers = { "Accept-Encoding": bothCodings };
  // A browser opens six connections.
  await Promise.all(scripts.map(async ([name, content]) => {
    const answer = await site.ask({ target: `/${name}`, headers });
    assertEquals(answer.header("content-encoding"), "br");
    assertEquals(brotliDecompressSync(answer.body).toString(), content);
  }));
  const first = await site.ask({ target: "/log.txt", headers });
  assertEquals([first.header("content-encoding"), first.text.length], [undefined, log.length]);
  assertEquals(first.header("vary"), "Accept-Encoding");
  await askUntilCoded(site, "/log.txt", "br");
});

testWithNet("the client's preferred coding is used, and br before gzip without a preference", async () => {
  await using site = await openSite({}, files);
  await askUntilCoded(site, "/a.txt", "gzip");
  await askUntilCoded(site, "/a.txt", "br");
  const wishes = [
    [bothCodings, "br"],
    ["*", "br"],
    ["br;q=0.5, gzip;q=0.6", "gzip"],
    ["br;q=0, *", "gzip"],
    ["identity, br;q=0.5", undefined],
    ["deflate", undefined],
    ["gzip;q=0, br;q=0", undefined],
  ] as const;
  for (const [wish, coding] of wishes) {
    const answer = await site.ask({ target: "/a.txt", headers: { "Accept-Encoding": wish } });
    assertEquals(answer.header("content-encoding"), coding, wish);
  }
});

testWithNet("small files, and types that do not shrink, are not compressed", async () => {
  await using site = await openSite({}, files);
  const varies = [["/image.png", undefined], ["/short.txt", "Accept-Encoding"]] as const;
  for (const [target, vary] of varies) {
    for (let i = 0; i < 3; i++) {
      const answer = await site.ask({ target, headers: { "Accept-Encoding": "br" } });
      assertEquals(answer.header("content-encoding"), undefined);
      assertEquals(answer.header("vary"), vary);
    }
  }
});

testWithNet("a client that refuses the uncompressed file waits for the compression, or gets a 406", async () => {
  await using site = await openSite({}, files);
  const ask = (target: string, wish: string) => site.ask({ target, headers: { "Accept-Encoding": wish } });
  assertEquals((await ask("/a.txt", "gzip, identity;q=0")).header("content-encoding"), "gzip");
  assertEquals((await ask("/large.txt", "br, *;q=0")).header("content-encoding"), "br");
  for (const [target, wish] of [["/a.txt", "*;q=0"], ["/image.png", "br, identity;q=0"]] as const) {
    const answer = await ask(target, wish);
    assertEquals(answer.status, 406);
  }
});

testWithNet("a file is compressed once for many requests at the same time", async () => {
  await using site = await openSite({}, files);
  const headers = { "Accept-Encoding": "br, identity;q=0" };
  // The server inspects the first bytes of the file, and caches the result from the second request on.
  for (let i = 0; i < 2; i++) await site.ask({ method: "HEAD", target: "/large.txt" });
  const { bodiesOpened } = site.backend;
  const answers = await Promise.all(Array.from({ length: 20 }, () => site.ask({ target: "/large.txt", headers })));
  assertEquals(new Set(answers.map((answer) => answer.header("content-encoding"))).size, 1);
  assertEquals(site.backend.bodiesOpened - bodiesOpened, 1);
});

testWithNet("a client that has a compressed form gets a 304", async () => {
  await using site = await openSite({}, files);
  const etag = (await site.ask("/a.txt")).header("etag")?.replace(/"$/, '-br"') ?? "";
  const headers = { "Accept-Encoding": "br", "If-None-Match": etag };
  // This server may never have compressed it itself.
  const answer = await site.ask({ target: "/a.txt", headers });
  assertEquals([answer.status, answer.header("etag")], [304, etag]);
  assertEquals(answer.header("vary"), "Accept-Encoding");
});

testWithNet("a 304 has no entity tag of a form that the client refuses", async () => {
  await using site = await openSite({}, files);
  const plain = (await site.ask("/a.txt")).header("etag") ?? "";
  const brotli = plain.replace(/"$/, '-br"');
  const gzip = plain.replace(/"$/, '-gzip"');
  const cases = [
    ["identity", brotli, 200, plain],
    ["gzip", brotli, 200, plain],
    ["gzip", `${brotli}, ${gzip}`, 304, gzip],
    ["gzip, br;q=0", `${brotli}, ${plain}`, 304, plain],
    ["identity;q=0, gzip", `${plain}, ${gzip}`, 304, gzip],
    ["identity;q=0, gzip", plain, 200, gzip],
    ["br, gzip", `W/${gzip}`, 304, gzip],
  ] as const;
  for (const [wish, held, status, etag] of cases) {
    const headers = { "Accept-Encoding": wish, "If-None-Match": held };
    const answer = await site.ask({ target: "/a.txt", headers });
    assertEquals([answer.status, answer.header("etag")], [status, etag], `${wish}: ${held}`);
  }
});

testWithNet("a 304 for a date has the entity tag of the form that would be sent", async () => {
  await using site = await openSite({}, files);
  const { header } = await askUntilCoded(site, "/a.txt", "br");
  const headers = { "Accept-Encoding": "br", "If-Modified-Since": header("last-modified") ?? "" };
  const answer = await site.ask({ target: "/a.txt", headers });
  assertEquals([answer.status, answer.header("etag")], [304, header("etag")]);
});

/** Asks until the file comes in this coding. */
async function askUntilCoded(site: OpenSite, target: string, coding: string): Promise<HttpAnswer> {
  const deadline = performance.now() + 10_000;
  for (;;) {
    const answer = await site.ask({ target, headers: { "Accept-Encoding": coding } });
    if (answer.header("content-encoding") !== undefined) return answer;
    assert(performance.now() < deadline, `${target} does not come as ${coding}`);
  }
}

/** Too short to be compressed by the server. So a compressed reply must be a sidecar. */
const table = "day,total\n1,new\n";
const backup = gzipSync("day,total\n1,old\n");

/** Asks until the file comes in this coding. */
async function askUntilSidecar(site: OpenSite, target: string, coding: "br" | "gzip"): Promise<HttpAnswer> {
  let answer: HttpAnswer | undefined;
  await eventually(async () => {
    answer = await site.ask({ target, headers: { "Accept-Encoding": coding } });
    return answer.header("content-encoding") === coding;
  }, { what: `${target} as ${coding}` });
  assert(answer !== undefined);
  return answer;
}

/** Requests `/a.csv` like a browser, waits until the server has checked the sidecar, and requests the file again. */
async function askWhenChecked(site: OpenSite): Promise<HttpAnswer> {
  const headers = { "Accept-Encoding": "gzip, br" };
  const { bodiesOpened } = site.backend;
  await site.ask({ target: "/a.csv", headers });
  await eventually(() => site.backend.bodiesOpened > bodiesOpened && site.backend.openBodies === 0, {
    what: "the sidecar to be checked",
  });
  return await site.ask({ target: "/a.csv", headers });
}

testWithNet("a sidecar with the same bytes is sent instead of the file", async () => {
  const files = { "a.csv": table, "a.csv.br": brotliCompressSync(table), "a.csv.gz": gzipSync(table) };
  await using site = await openSite({}, files);
  const plain = await site.ask("/a.csv");
  for (const [coding, unpack] of [["br", brotliDecompressSync], ["gzip", gunzipSync]] as const) {
    const answer = await askUntilSidecar(site, "/a.csv", coding);
    assertEquals(unpack(answer.body).toString(), table);
    assertEquals(answer.header("content-type"), "text/csv; charset=utf-8");
    assertEquals(answer.header("last-modified"), plain.header("last-modified"));
    const etag = answer.header("etag") ?? "";
    assertNotEquals(etag, plain.header("etag"));
    const headers = { "Accept-Encoding": coding, "If-None-Match": etag };
    const again = await site.ask({ target: "/a.csv", headers });
    assertEquals([again.status, again.header("etag")], [304, etag]);
  }
});

testWithNet("a compressed file with other bytes is not a sidecar", async () => {
  const others = [backup, gzipSync(""), "no gzip", gzipSync(table).subarray(0, -9), new Uint8Array(0)];
  for (const other of others) {
    await using site = await openSite({}, { "a.csv": table, "a.csv.gz": other });
    const answer = await askWhenChecked(site);
    assertEquals([answer.text, answer.header("content-encoding")], [table, undefined]);
    const { body, ...itself } = await site.ask("/a.csv.gz");
    assertEquals(itself.header("content-encoding"), undefined);
    assertEquals(body.length, other.length);
  }
});

testWithNet("new, changed and deleted sidecars are noticed", async () => {
  await using site = await openSite({}, { "a.csv": table });
  const ask = () => site.ask({ target: "/a.csv", headers: { "Accept-Encoding": "gzip" } });
  assertEquals((await ask()).text, table);
  site.backend.put("a.csv.gz", gzipSync(table, { level: 0 }));
  const first = await askUntilSidecar(site, "/a.csv", "gzip");
  site.backend.put("a.csv.gz", gzipSync(table, { level: 9 }));
  const second = await askUntilSidecar(site, "/a.csv", "gzip");
  assertNotEquals(first.body, second.body);
  assertNotEquals(first.header("etag"), second.header("etag"));
  site.backend.put("a.csv", "newer");
  assertEquals((await ask()).text, "newer");
  site.backend.put("a.csv", table);
  assertEquals((await ask()).header("etag"), second.header("etag"));
  site.backend.delete("a.csv.gz");
  assertEquals((await ask()).text, table);
});

testWithNet("sidecars are used while this server may lack files", async () => {
  await using site = await openSite({}, { "a.csv": table, "a.csv.gz": gzipSync(table) });
  site.backend.isCurrent = false;
  await askUntilSidecar(site, "/a.csv", "gzip");
  site.backend.put("a.csv", "newer");
  const headers = { "Accept-Encoding": "gzip" };
  assertEquals((await site.ask({ target: "/a.csv", headers })).text, "newer");
  assertEquals(site.backend.openBodies, 0);
});
