/** A ring behind nginx, which obeys the servers' `Cache-Control`, and sends requests to all servers in turn. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import { Nginx } from "../nginx.ts";
import { sampleBytes, sha256 } from "../sample.ts";
import { shareRing } from "../test_on_machine.ts";
import { needsProgram, putOverWeb, webUrl } from "../web_front.ts";

/** Long enough for a second request to be a hit, short enough to wait for a revalidation. */
const cacheControl = "max-age=1";

const testOnRing = shareRing(3, ["--listing", "--cache-control", cacheControl]);

/** An answer that came through the proxy. */
interface Got {
  readonly status: number;
  /** `MISS`, `HIT`, `EXPIRED` or `REVALIDATED`; `null` if the path is not cached. */
  readonly cache: string | null;
  readonly headers: Headers;
  readonly body: Uint8Array;
}

testOnRing("a caching proxy can answer from its cache", async ({ machine, servers }) => {
  await using nginx = await Nginx.start(machine, servers);
  const [first] = servers;
  assert(first);
  const bytes = sampleBytes(100_000);
  const etag = await putOverWeb(first, "a.bin", bytes);
  const missed = await get(`${nginx.url}a.bin`);
  assertEquals([missed.status, missed.cache, sha256(missed.body)], [200, "MISS", sha256(bytes)]);
  const hit = await getFromCache(`${nginx.url}a.bin`, "HIT");
  assertEquals([hit.status, sha256(hit.body)], [200, sha256(bytes)]);
  for (const name of ["etag", "last-modified", "content-type", "cache-control"]) {
    assertEquals(hit.headers.get(name), missed.headers.get(name));
  }
  assertEquals(hit.headers.get("etag"), etag);
  assertEquals(hit.headers.get("cache-control"), cacheControl);
}, needsProgram("nginx"));

testOnRing(
  "a caching proxy can revalidate at any server, and gets new versions from any server",
  async ({ machine, servers }) => {
    await using nginx = await Nginx.start(machine, servers);
    const [first, second, ...others] = servers;
    assert(first && second);
    const [before, after] = [sampleBytes(100_000, 1), sampleBytes(200_000, 2)];
    const url = `${nginx.url}a.bin`;
    const etag = await putOverWeb(first, "a.bin", before);
    await get(url);
    // The first server has answered the first request. Now each of the others confirms in turn that nothing has
    // changed.
    for (const _ of [second, ...others]) {
      const same = await getFromCache(url, "REVALIDATED");
      assertEquals([same.headers.get("etag"), sha256(same.body)], [etag, sha256(before)]);
    }
    const newEtag = await putOverWeb(second, "a.bin", after);
    const changed = await getFromCache(url, "EXPIRED");
    assertEquals([changed.headers.get("etag"), sha256(changed.body)], [newEtag, sha256(after)]);
    const hit = await getFromCache(url, "HIT");
    assertEquals(sha256(hit.body), sha256(after));
  },
  needsProgram("nginx"),
);

testOnRing("a proxy answers range requests, cached or not", async ({ machine, servers }) => {
  await using nginx = await Nginx.start(machine, servers);
  const [first] = servers;
  assert(first);
  const bytes = sampleBytes(100_000);
  const etag = await putOverWeb(first, "a.bin", bytes);
  const headers = { "Range": "bytes=50000-59999", "If-Range": etag };
  for (const cache of ["MISS", "HIT"]) {
    const got = await getFromCache(`${nginx.url}a.bin`, cache, headers);
    assertPart(got, bytes.subarray(50_000, 60_000));
  }
  for (const _ of servers) {
    const got = await get(`${nginx.url}direct/a.bin`, headers);
    assertEquals([got.cache, got.headers.get("etag")], [null, etag]);
    assertPart(got, bytes.subarray(50_000, 60_000));
  }
  const several = await get(`${nginx.url}direct/a.bin`, { "Range": "bytes=0-9,-10" });
  assertEquals(several.status, 206);
  assertMatch(several.headers.get("content-type") ?? "", /^multipart\/byteranges; boundary=/);
}, needsProgram("nginx"));

testOnRing(
  "redirects and links in folder listings work behind a proxy that serves the ring under a path",
  async ({ machine, servers }) => {
    await using nginx = await Nginx.start(machine, servers);
    const [first] = servers;
    assert(first);
    for (const name of ["docs/a:b #1.txt", "docs/more/index.html"]) {
      await putOverWeb(first, encodeURI(name).replace("#", "%23"), sampleBytes(10));
    }
    const folder = await fetch(`${nginx.url}direct/docs`);
    assertEquals(folder.url, `${nginx.url}direct/docs/`);
    const links = [...(await folder.text()).matchAll(/href="([^"]+)"/g)].map(([, link = ""]) => link);
    const led = links.map((link) => new URL(link, folder.url).href.replace(nginx.url, ""));
    assertEquals(led, ["direct/", "direct/docs/a%3Ab%20%231.txt", "direct/docs/more/"]);
    for (const path of led) assertEquals((await get(nginx.url + path)).status, 200, path);
  },
  needsProgram("nginx"),
);

testOnRing("a file can be uploaded through a proxy", async ({ machine, servers }) => {
  await using nginx = await Nginx.start(machine, servers);
  const bytes = sampleBytes(3_000_000);
  const url = `${nginx.url}direct/a.bin`;
  const response = await fetch(url, { method: "PUT", body: bytes });
  await response.body?.cancel();
  assertEquals(response.status, 201);
  assertEquals(new URL(response.headers.get("location") ?? "", url).href, url);
  for (const server of servers) {
    const { body } = await get(webUrl(server, "a.bin"));
    assertEquals(sha256(body), sha256(bytes));
  }
}, needsProgram("nginx"));

function assertPart({ status, headers, body }: Got, expected: Uint8Array): void {
  assertEquals(status, 206);
  assertEquals(headers.get("content-range"), "bytes 50000-59999/100000");
  assertEquals(sha256(body), sha256(expected));
}

/**
 * Repeats a request until the proxy reports this cache status, because a slow test cannot control when an entry
 * expires.
 */
async function getFromCache(url: string, cache: string, headers: Readonly<Record<string, string>> = {}): Promise<Got> {
  return await eventually(async () => {
    const got = await get(url, headers);
    return got.cache === cache && got;
  }, { what: `a ${cache}` });
}

async function get(url: string, headers: Readonly<Record<string, string>> = {}): Promise<Got> {
  const response = await fetch(url, { headers });
  const body = new Uint8Array(await response.arrayBuffer());
  const { status } = response;
  return { status, cache: response.headers.get("x-cache"), headers: response.headers, body };
}
