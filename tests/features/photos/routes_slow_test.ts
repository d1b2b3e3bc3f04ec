/** Thumbnails, dates, archives, and links that leave out places, as a browser asks for them. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { gzipSync } from "node:zlib";
import { RingClient } from "../../../lib/client/client.ts";
import { Archives, selectionBytesMax } from "../../../lib/features/photos/archives.ts";
import { formatOf } from "../../../lib/features/photos/formats/format.ts";
import { ThumbnailMaker, waitingMax } from "../../../lib/features/photos/thumbnails/thumbnail_maker.ts";
import { encodeKey, gpsFieldsOfLink, keyFileOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { ip, Ring } from "../../server/ring.ts";
import { eventually } from "../../support/eventually.ts";
import { needs, testWithNet } from "../../support/permission.ts";
import { ask, type HttpRequest } from "../../web/exchange.ts";
import { FakeBackend } from "../../web/fake_backend.ts";
import { openSite } from "../../web/open_site.ts";
import { box, film, heic, join, jpeg, png, pngWith, taken, takeout, track, xmp } from "./samples.ts";

const secretText = Secret.generate();
const secret = new Secret(secretText);
const owner = { "Authorization": `Bearer ${secretText}` };

const drawing = gzipSync("<svg/>");
const files = {
  "trip/a.jpg": jpeg({ pixels: 100_000 }),
  "trip/b.jpg": jpeg({ date: "2020:01:01 08:00:00" }),
  "trip/c.svgz": drawing,
  "trip/day/film.mp4": film(),
  "trip/raw.dng": join("II*\0SECRET"),
  "other/d.jpg": jpeg(),
};

/** A private ring, and a guest with a link to `trip/`. */
async function openAlbum(choices = "") {
  const site = await openSite({ secret, isPrivate: true }, files);
  const act = (target: string) => site.ask({ method: "POST", target, headers: owner });
  const made = await act(`/_ring/share?folder=trip/&kind=read&name=Oma${choices}`);
  const entered = await site.ask(`/${JSON.parse(made.text).link}`);
  const [cookie = ""] = `${entered.header("set-cookie")}`.split(";");
  const guest = async (target: string, { headers, ...request }: Partial<HttpRequest> = {}) => {
    const answer = await site.ask({ ...request, target, headers: { cookie, ...headers } });
    return { ...answer, bytes: Buffer.from(answer.body) };
  };
  return { ...site, act, guest };
}

testWithNet("an archive has the files of a link as they were put, and goes on after a break", async () => {
  await using album = await openAlbum("&keep-places");
  const { guest, backend } = album;
  const whole = await guest("/_ring/zip?name=");
  assertStringIncludes(`${whole.header("content-disposition")}`, "trip.zip");
  for (const [name, bytes] of Object.entries(files)) {
    assertEquals(whole.bytes.includes(name), name.startsWith("trip/"), name);
    if (name.startsWith("trip/")) assert(whole.bytes.includes(bytes), name);
  }
  const headers = { "Range": "bytes=5000-", "If-Range": `${whole.header("etag")}` };
  const rest = await guest("/_ring/zip?name=trip/&name=trip/a.jpg", { headers });
  assert(rest.status === 206 && rest.bytes.equals(whole.bytes.subarray(5000)));
  backend.put("trip/new.txt", "new");
  assertEquals((await guest("/_ring/zip?name=trip/", { headers })).status, 200);
  const statuses = {
    "name=other/": 404,
    "name=other/d.jpg": 404,
    "name=../a": 400,
    "name=_ring/": 404,
    "name=trip/&zone=Mars": 400,
    "selection=0": 410,
    "": 404,
  };
  for (const [query, status] of Object.entries(statuses)) {
    assertEquals((await guest(`/_ring/zip?${query}`)).status, status, query);
  }
  assertEquals((await album.ask("/_ring/zip?name=trip/")).status, 401);
  assertEquals(backend.openBodies, 0);
});

testWithNet("an archive unpacks to the folder that it is named for, without the folders above", async () => {
  await using album = await openAlbum("&keep-places");
  const { header, bytes } = await album.guest("/_ring/zip?name=trip/day/");
  assertStringIncludes(`${header("content-disposition")}`, "day.zip");
  assertEquals([bytes.includes("day/film.mp4"), bytes.includes("trip/")], [true, false]);
  assert(bytes.includes(files["trip/day/film.mp4"]));
});

testWithNet("a server that has not sent the start of an archive sends the same rest", async () => {
  await using one = await openAlbum();
  await using other = await openAlbum();
  const whole = await one.guest("/_ring/zip?name=trip/");
  const headers = { "Range": "bytes=100500-", "If-Range": `${whole.header("etag")}` };
  const rest = await other.guest("/_ring/zip?name=trip/", { headers });
  assert(rest.bytes.equals(whole.bytes.subarray(100_500)));
});

testWithNet("a selection is described, and gives nobody more than their own access", async () => {
  await using album = await openAlbum();
  const body = "trip/b.jpg\r\ntrip/gone.jpg\n\nother/d.jpg\n";
  const made = await album.ask({ method: "POST", target: "/_ring/zip", headers: owner, body });
  const { selection, files } = JSON.parse(made.text);
  assertEquals(files, 2);
  const { bytes } = await album.guest(`/_ring/zip?selection=${selection}`);
  assertEquals([bytes.includes("trip/b.jpg"), bytes.includes("other/")], [true, false]);
});

testWithNet("a selection that is too long is refused", async () => {
  await using album = await openAlbum();
  const body = "a".repeat(selectionBytesMax + 1);
  assertEquals((await album.guest("/_ring/zip", { method: "POST", body })).status, 413);
});

Deno.test("an archive of too many files is refused, and then counts no more", async () => {
  const files = new FakeBackend();
  const file = files.put("a", "a");
  const [archives, list] = [new Archives(), files.list];
  const client = { files, mayRead: () => true, hidesGps: undefined, zone: "UTC" };
  files.list = ({ limit }) => Promise.resolve(Array(limit).fill(file));
  await assertRejects(() => archives.open([""], client), Error, "at most 100,000 files");
  files.list = list;
  (await archives.open([""], client)).close();
});

Deno.test("only so many pictures wait, and a server that stops refuses them", async () => {
  const maker = new ThumbnailMaker();
  const { promise: drawn, resolve } = Promise.withResolvers<Uint8Array>();
  const made = Array.from({ length: 1 + waitingMax }, () => maker.make("tile", () => drawn));
  await assertRejects(() => maker.make("tile", () => drawn), Error, "try again");
  const [closed, settled] = [maker.close(), Promise.allSettled(made)];
  resolve(new Uint8Array());
  await closed;
  assertEquals((await settled).filter(({ status }) => status === "rejected").length, waitingMax);
});

testWithNet("a guest gets the dates of the photos in a folder of the link", async () => {
  await using album = await openAlbum();
  const datesIn = async (folder: string) =>
    JSON.parse((await album.guest(`/_ring/taken.json?folder=${folder}`)).text).taken;
  const dates = { "trip/a.jpg": taken, "trip/b.jpg": "2020-01-01T08:00:00+02:00" };
  assertEquals([await datesIn("trip/"), await datesIn("other/")], [dates, {}]);
});

/** The ways in which a guest can ask for a file. */
const requests: readonly Partial<HttpRequest>[] = [
  {},
  { headers: { "Range": "bytes=100-" } },
  { headers: { "Range": "bytes=0-50,100-300" } },
  { headers: { "User-Agent": "rclone/v1.65", "Accept-Encoding": "gzip" } },
  { headers: { "X-Amz-Date": "20240714T133000Z" } },
];

/** Checks that the guest of an album gets no places in the files that can be stripped. */
async function assertNoPlaces(album: Awaited<ReturnType<typeof openAlbum>>, archive: string): Promise<void> {
  const { guest } = album;
  // The owner's requests fill the caches first.
  for (const target of ["/trip/a.jpg", "/trip/b.jpg", "/trip/day/film.mp4", archive]) {
    for (const request of requests) {
      assertStringIncludes((await album.ask({ target, headers: owner })).text, "SECRET");
      const { status, bytes } = await guest(target, request);
      assert(status < 300 && !bytes.includes("SECRET"), `${target} ${JSON.stringify(request)}`);
    }
  }
  const photo = await guest("/trip/a.jpg");
  assertEquals(photo.bytes.length, files["trip/a.jpg"].length);
  const headers = { "If-None-Match": `${photo.header("etag")}` };
  assertEquals((await guest("/trip/a.jpg", { headers })).status, 304);
}

testWithNet(
  "a new link leaves out places at every door, holds back what it cannot strip, and sends documents",
  async () => {
    await using album = await openAlbum();
    const { guest, act, backend } = album;
    const put = (target: string, body: Uint8Array) => album.ask({ method: "PUT", target, body, headers: owner });
    await put("/trip/a.jpg.gz", gzipSync(files["trip/a.jpg"], { level: 0 }));
    await put("/trip/day/sony.hif", heic(["jpeg", jpeg()]));
    const held = {
      "trip/a.json": join(takeout),
      "trip/day/notes.txt": join(xmp),
      "trip/day/old.mp4": film(track("vide", box("jpeg"))),
      "trip/raw.dng": files["trip/raw.dng"],
      "trip/raw.jpg": join("II*\0SECRET", randomBytes(200_000)),
    };
    for (const [name, body] of Object.entries(held)) await put(`/${name}`, body);
    await assertNoPlaces(album, "/_ring/zip?name=trip/a.jpg&name=trip/day/");
    for (const name of Object.keys(held)) {
      for (const request of [...requests, { method: "HEAD" }]) {
        assertEquals(
          (await guest(`/${name}`, request)).status,
          403,
          name,
        );
      }
      assertEquals((await guest(`/_ring/picture?size=tile&name=${name}`)).status, 403, name);
      assertEquals((await guest(`/_ring/zip?name=${name}&name=trip/b.jpg`)).bytes.includes("SECRET"), false, name);
    }
    assertEquals(JSON.parse((await guest("/_ring/held-back.json")).text).names.sort(), Object.keys(held));
    const others = {
      "/trip/a.pdf": join("%PDF-1.4", randomBytes(200_000)),
      "/trip/a.xmp": join("a note"),
      "/trip/song.m4a": join(box("ftyp", "M4A "), box("moov", box("udta", "title"))),
    };
    for (const [target, body] of Object.entries(others)) {
      await put(target, body);
      assertEquals((await guest(target)).bytes, body, target);
      assertEquals((await guest(target, { headers: { Range: "bytes=2-" } })).bytes, body.subarray(2), target);
      assert((await guest(`/_ring/zip?name=${target.slice(1)}`)).bytes.includes(body), target);
    }
    assertStringIncludes((await guest("/_ring/zip", { method: "POST", body: "trip/" })).text, '"refused":5');
    assertEquals((await act("/_ring/share?folder=trip/&kind=read&hide-places&keep-places")).status, 400);
    assertEquals(backend.openBodies, 0);
  },
);

testWithNet("a default link that 2.0.0 has stored holds back the same files", async () => {
  const stored = `{"version":5,"write":[],"read":["trip/"],"nonce":"${"0".repeat(64)}","isLink":true,` +
    '"hidesPlaces":true,"sendsOthers":true}\n';
  await using site = await openSite({ secret, isPrivate: true }, { ...files, [keyFileOf("Opa")]: stored });
  const { link } = JSON.parse(
    (await site.ask({ method: "POST", target: "/_ring/link?name=Opa", headers: owner })).text,
  );
  const [cookie = ""] = `${(await site.ask(`/${link}`)).header("set-cookie")}`.split(";");
  for (const [name, status] of Object.entries({ "a.jpg": 200, "c.svgz": 200, "raw.dng": 403 })) {
    assertEquals((await site.ask({ target: `/trip/${name}`, headers: { cookie } })).status, status, name);
  }
});

testWithNet(
  "a client learns only of the held back files that it may see, and a guest by the rule of the link",
  async () => {
    const namesIn = ({ text }: { text: string }) => JSON.parse(text).names;
    const links = { "": ["trip/raw.dng"], "&keep-places": [], "&hide-places": ["trip/c.svgz", "trip/raw.dng"] };
    for (const [choice, names] of Object.entries(links)) {
      await using album = await openAlbum(choice);
      for (const target of ["/other/e.dng", "/trip/.trashed.dng", "/trip/raw.dng.xmp.tmp/.a"]) {
        await album.ask({ method: "PUT", target, body: files["trip/raw.dng"], headers: owner });
      }
      assertEquals(namesIn(await album.guest("/_ring/held-back.json?place=&hide-places")).sort(), names);
      assertEquals(namesIn(await album.guest("/_ring/held-back.json?place=other/")), []);
      const ofOwner = (place: string) => album.ask({ target: `/_ring/held-back.json?place=${place}`, headers: owner });
      assertEquals(namesIn(await ofOwner("trip/")), ["trip/raw.dng"]);
      assertEquals([namesIn(await ofOwner("trip/raw.dng")), namesIn(await ofOwner("trip/raw"))], [
        ["trip/raw.dng"],
        [],
      ]);
      assertEquals((await album.ask("/_ring/held-back.json?place=trip/")).status, 401);
    }
  },
);

testWithNet("only links that read and cannot write leave out places, and the answer says so", async () => {
  await using album = await openAlbum();
  const links = {
    "folder=trip/&kind=album": true,
    "file=trip/a.jpg&kind=read": true,
    "folder=trip/&kind=read&keep-places": false,
    "file=trip/a.jpg&kind=read&keep-places": false,
    "folder=trip/&kind=write": false,
  };
  for (const [query, hides] of Object.entries(links)) {
    const { link, hidesPlaces = false } = JSON.parse((await album.act(`/_ring/share?${query}`)).text);
    const [cookie = ""] = `${(await album.ask(`/${link}`)).header("set-cookie")}`.split(";");
    const { status, bytes } = await album.guest("/trip/a.jpg", { headers: { cookie } });
    assertEquals([status, hidesPlaces, !bytes.includes("SECRET")], [200, hides, hides], query);
  }
});

testWithNet("a link with hide-places leaves out places at every door, and refuses other files", async () => {
  await using album = await openAlbum("&hide-places");
  const { guest, act, backend } = album;
  await assertNoPlaces(album, "/_ring/zip?name=trip/");
  for (const target of ["/trip/raw.dng", "/_ring/at/2099-01-01/trip/a.jpg"]) {
    assertEquals((await guest(target)).status, 403);
  }
  const described = await guest("/_ring/zip", { method: "POST", body: "trip/" });
  assertStringIncludes(described.text, '"files":3,"refused":2');
  assertEquals((await act("/_ring/share?folder=trip/&kind=write&hide-places")).status, 400);
  assertEquals(backend.openBodies, 0);
});

Deno.test("a server that ignores sendsOthers still finds that a new link hides places", () => {
  const key = { read: ["a/"], write: [], nonce: "0".repeat(32) };
  const { version, hidesPlaces } = JSON.parse(encodeKey({ ...key, ...gpsFieldsOfLink(key, undefined) }));
  assertEquals([version, hidesPlaces], [5, true]);
});

testWithNet("a link that has ended says so, and does not ask for the secret", async () => {
  await using album = await openAlbum();
  await album.act("/_ring/unshare?name=Oma");
  for (const target of ["/_ring/", "/trip/a.jpg", "/_ring/zip?name=trip/"]) {
    for (const accept of ["text/html", "*/*"]) {
      const { status, text } = await album.guest(target, { headers: { accept } });
      assertEquals([status, /link has expired/.test(text), /secret/.test(text)], [401, true, false]);
    }
  }
  assertStringIncludes((await album.guest("/_ring/login")).text, "Log in to the ring");
});

Deno.test({
  name: "small pictures are made once, survive bad photos, and end with their photo",
  ...needs("net", "read", "write"),
  async fn() {
    const server = { secret, web: { ip, port: 0 } };
    await using ring = await Ring.start({ onDisk: true, server });
    const [folder] = ring.directories;
    const port = Number(new URL(ring.server(0).web ?? "").port);
    const send = (target: string, request: Partial<HttpRequest> = {}) =>
      ask(port, { ...request, target, headers: { ...owner, ...request.headers } });
    const tileOf = async (name: string, body: Uint8Array) => {
      await send(`/${name}`, { method: "PUT", body });
      return await send(`/_ring/picture?size=tile&name=${name}`);
    };
    const stored = () => [...Deno.readDirSync(`${folder}/pictures`)].map(({ name }) => name);
    const noise = randomBytes(3 * 400 * 400);
    const photo = png([400, 400], (x, y) => [...noise.subarray(3 * (400 * y + x)).subarray(0, 3), 255]);

    // A text, and a small file that would need 14 GB.
    for (const bad of [join("no photo"), pngWith([60_000, 60_000], new Uint8Array(1e6))]) {
      assertEquals((await tileOf("bad.png", bad)).status, 204);
    }
    const tile = await tileOf("a.png", photo);
    assertEquals([formatOf(tile.body), tile.text.includes("SECRET")], ["jpeg", false]);
    assert(tile.body.length < 30_000);
    const [name = ""] = stored();
    // A picture that a crash has damaged is made again.
    await Deno.truncate(`${folder}/pictures/${name}`, 100);
    assertEquals((await send("/_ring/picture?size=tile&name=a.png")).body, tile.body);
    const headers = { "If-None-Match": `${tile.header("etag")}` };
    assertEquals((await send("/_ring/picture?size=tile&name=a.png", { headers })).status, 304);

    // A photo gets its tile without a request.
    await send("/new.jpg", { method: "PUT", body: join(photo, noise) });
    await eventually(() => stored().length === 2, { what: "the tile of a new photo" });
    const owning = await RingClient.connect(ring.server().address, { secret, timeoutMs: 60_000 });
    await owning.purge("new.jpg").finally(() => owning.close());
    await eventually(() => stored().length === 1, { what: "the end of its tile" });

    const clear = await tileOf("a.png", png([40, 30], (x) => [255, 0, 0, x * 6]));
    assertEquals(clear.header("content-type"), "image/webp");
    assertEquals(stored(), [name]);
    const client = await RingClient.connect(ring.server().address, { secret, timeoutMs: 60_000 });
    await client.purge("a.png").finally(() => client.close());
    assertEquals((await send("/_ring/picture?size=tile&name=a.png")).status, 404);
    await eventually(() => stored().length === 0, { what: "the end of the picture" });
  },
});
