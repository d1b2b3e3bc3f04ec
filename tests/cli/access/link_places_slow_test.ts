/** `ring key add --link` and GPS locations, for files in the ring and in a bucket. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { RingClient } from "../../../lib/client/client.ts";
import { lastRelease } from "../../../lib/protocol/wire/last_release.ts";
import { join, jpeg, takeout, xmp } from "../../features/photos/samples.ts";
import { atPage } from "../../server/access/site_ring.ts";
import { mountFolder, openStore } from "../../features/buckets/mounted_ring.ts";
import { replaceMethod } from "../../server/double.ts";
import { large, putAtHome, stopHome, testAtSmallServer, untilRented } from "../../server/small_server.ts";
import { ask } from "../../web/exchange.ts";
import { testAsOwner } from "../owner.ts";

const document = Buffer.from(`%PDF ${"text ".repeat(100_000)}`);

/** The files that a default link holds back. One is named like an ordinary photo, and is too large for a record. */
const originals = { "a.dng": join("II*\0SECRET"), "a.json": takeout, "a.xmp": xmp, "b.jpg": xmp.padEnd(300_000) };
const heldByDefault = Object.keys(originals);

/** The flags of a link, whether its guest gets the location of a photo, and the files that it holds back. */
const links: readonly [string, boolean, readonly string[]][] = [
  ["--read trip/", false, heldByDefault],
  ["--read trip/ --add-to trip/", false, heldByDefault],
  ["--read trip/ --keep-places", true, []],
  ["--read trip/ --hide-places", false, [...heldByDefault, "a.pdf"].sort()],
  ["--write trip/", true, []],
];

for (const place of ["the ring", "a bucket"]) {
  testAsOwner(
    `a new link to photos in ${place} sends no location by default, and names what it holds back`,
    async (owner) => {
      await using store = await openStore();
      const mount = { folder: "trip/", prefix: "", secret: owner.secret };
      if (place === "a bucket") await owner.context().ask((client) => mountFolder({ client, store }, mount));
      const files = { "a.jpg": jpeg({ pixels: 300_000 }), "a.pdf": document, ...originals };
      for (const [name, body] of Object.entries(files)) await atPage(owner, `PUT /trip/${name}`, { body });
      for (const [index, [flags, hasLocation, held]] of links.entries()) {
        const { json, output } = await owner.run(`key add guest${index} --link ${flags}`);
        assertEquals(output.includes("--keep-places"), !hasLocation, output);
        assertEquals(json.heldBack ?? [], held.map((name) => `trip/${name}`), flags);
        const { port, search } = new URL(`${json.url}`);
        const get = (path: string) => ask(Number(port), `${path}${search}&visit=1&name=trip/`);
        for (const target of ["/trip/a.jpg", "/_ring/zip"]) {
          const photo = await get(target);
          assertEquals([photo.status, photo.text.includes("SECRET")], [200, hasLocation], `${flags} ${target}`);
        }
        for (const [name, content] of Object.entries({ "a.pdf": document, ...originals })) {
          const [{ status, body }, isHeld] = [await get(`/trip/${name}`), held.includes(name)];
          const seen = [status, join(content).equals(body), output.includes(`"trip/${name}"`)];
          assertEquals(seen, [isHeld ? 403 : 200, !isHeld, isHeld], `${flags} ${name}`);
        }
      }
    },
  );
}

testAsOwner("a new link names the first files that it holds back, also in a bucket below its folder", async (owner) => {
  await using store = await openStore();
  const mount = { folder: "trip/old/", prefix: "", secret: owner.secret };
  await atPage(owner, "PUT /trip/a.txt", { body: "a note" });
  await owner.context().ask((client) => mountFolder({ client, store }, mount));
  const names = Array.from({ length: 23 }, (_, index) => `trip/${index < 12 ? "" : "old/"}${10 + index}.xmp`);
  for (const name of names) await atPage(owner, `PUT /${name}`, { body: xmp });
  const { json, output } = await owner.run("key add guest --link --read trip/");
  assertEquals([json.heldBack, json.checkedAll], [names, true]);
  assertMatch(output, /holds back 23 files.*"trip\/old\/29.xmp"\n.* and 3 more: 3 \.xmp/s);
});

testAtSmallServer(
  "a server without the bodies holds back the same files, and says if it cannot check one",
  async (owner) => {
    await putAtHome(owner, { "trip/a.jpg": large(xmp), "trip/b.txt": large("a note") });
    await untilRented(owner, "joining");
    const { json } = await owner.run("key add guest --link --read trip/");
    assertEquals([json.heldBack, json.checkedAll], [["trip/a.jpg"], true]);
    const { port, search } = new URL(`${json.url}`);
    const get = (path: string, headers = {}) =>
      ask(Number(port), { target: `${path}${search}&visit=1&name=trip/`, headers });
    for (const headers of [{}, { Range: "bytes=100-300" }]) {
      assertEquals(
        (await get("/trip/a.jpg", headers)).status,
        403,
      );
    }
    assertEquals((await get("/trip/b.txt")).text, large("a note"));
    const { text } = await get("/_ring/zip");
    assertEquals([text.includes("a note"), text.includes("SECRET")], [true, false]);
    await stopHome(owner);
    const alone = await owner.run("key add other --link --read trip/");
    assertEquals([alone.json.checkedAll, (await get("/trip/a.jpg")).status], [false, 503]);
    assertMatch(alone.output, /Not all files were checked/);
  },
);

testAsOwner("a new default link names the servers that are too old to hold files back", async (owner) => {
  await atPage(owner, "PUT /trip/a.xmp", { body: xmp });
  using _ = replaceMethod(RingClient.prototype, "status", (read) =>
    async function (this: RingClient, ...options) {
      const status = await read.apply(this, options);
      return { ...status, members: status.members.map((member) => ({ ...member, name: "nas", version: lastRelease })) };
    });
  assertMatch((await owner.run("key add a --link --read trip/")).output, /with their locations: upgrade nas first/);
  assertEquals((await owner.run("key add b --link --read trip/ --hide-places")).output.includes("upgrade"), false);
});

testAsOwner("--keep-places needs a link, and excludes --hide-places", async (owner) => {
  await assertRejects(() => owner.run("key add a --read trip/ --keep-places"), Error, "add --link");
  await assertRejects(() => owner.run("key add a --link --read trip/ --keep-places --hide-places"), Error, "-places");
});
