/** The reserve of the site is open to uploads at that server, and to the files of a server that leaves. */
import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import type { RunningServer, ServerOptions } from "../../../lib/server/options.ts";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { SmallDisk } from "../../storage/small_disk.ts";
import { eventually } from "../../support/eventually.ts";
import { fill } from "../access/site_ring.ts";
import { checkIntervalMs, openClub, pictureOf, startSecond } from "../access/club.ts";
import { untilAlive } from "../ring.ts";

const options = { onDisk: true, server: { checkIntervalMs } };

/** Opens the club, whose files have 140 kB, and lets a server with a reserve of 500 kB join. */
async function withRented(owner: Owner, more: Partial<ServerOptions> = {}): Promise<RunningServer> {
  await openClub(owner);
  const rented = await startSecond(owner, {
    previous: owner.ring.server().address,
    siteReserveBytes: 500_000,
    ...more,
  });
  await untilAlive(rented.address, 2, owner.secret);
  return rented;
}

/** Photos of 70 kB. */
function photos(folder: string, length: number): Record<string, string> {
  return Object.fromEntries(Array.from({ length }, (_, n) => [`${folder}/${n}.jpg`, pictureOf(`${folder} ${n}`)]));
}

async function untilStatusSays(owner: Owner, text: RegExp): Promise<void> {
  await eventually(async () => text.test((await owner.run("status")).output), { what: `${text}` });
}

testAsOwner("the copies of a mirror's files from another server do not take the reserve", async (owner) => {
  await withRented(owner);
  using disk = new SmallDisk(owner.path("second"), { freeBytes: 650_000, isReported: true });
  owner.save(photos("Album", 8));
  await using _mirror = await owner.mirror("~/Album --private");
  await untilStatusSays(owner, /keeps 500 kB in reserve/);
  await eventually(() => disk.freeBytes >= 500_000, { what: "a free reserve" });
  owner.save({ "site/film.mp4": "film".padEnd(450_000) });
  assertNotMatch((await owner.run("sync ~/site/")).output, /could not store/);
}, options);

testAsOwner("a mirror at the server itself uses the reserve, and the status says what is left", async (owner) => {
  const rented = await withRented(owner, { bytesMax: 700_000 });
  await fill(owner, photos("Pictures", 3));
  await untilStatusSays(owner, /keeps 500 kB in reserve/);
  await owner.ring.server().stop();
  owner.address = rented.address;
  await eventually(async () => (await owner.context().status()).members.some(({ status }) => status === "alive"));
  const { files } = await owner.context().status();
  owner.save(photos("Album", 4));
  await owner.mirrorOnce("~/Album --private");
  assertEquals((await owner.context().status()).files, files + 4);
  const first = await startSecond(owner, { dataDirectory: () => owner.ring.directories[0] ?? "" });
  owner.ring.servers.push(rented);
  owner.address = first.address;
  await untilStatusSays(owner, /reserve for deploys of the site has 2\d\d kB of 500 kB left/);
}, options);

for (const limit of ["disk", "quota"]) {
  testAsOwner(`a mirror's uploads of missing files leave the reserve of a ${limit} free`, async (owner) => {
    const rented = await withRented(owner, limit === "quota" ? { bytesMax: 800_000 } : {});
    using disk = limit === "disk"
      ? new SmallDisk(owner.path("second"), { freeBytes: 510_000, isReported: true })
      : undefined;
    if (disk === undefined) await fill(owner, { "Other/film": "film".padEnd(140_000) });
    owner.save(photos("Album", 8));
    await owner.mirrorOnce("~/Album --private");
    await untilStatusSays(owner, /keeps 500 kB in reserve/);
    await eventually(() => (disk?.freeBytes ?? Infinity) >= 500_000, { what: "a free reserve" });
    await owner.ring.server().stop();
    owner.address = rented.address;
    assertMatch(await owner.mirrorOnce("~/Album --private"), /reserve for the site[^]*except for 8 that are missing/);
    // Now two of the photos fit, and all are sent at the same time.
    if (disk !== undefined) disk.freeBytes = 650_000;
    else assertEquals((await owner.run("purge Other/film --yes")).exitCode, 0);
    await using mirror = await owner.mirror("~/Album --private");
    await mirror.says(/except for 6 that are missing/);
    assert((disk?.freeBytes ?? Infinity) >= 500_000);
    owner.save({ "site/film.mp4": "film".padEnd(450_000) });
    assertEquals((await owner.run("sync ~/site/ --yes")).exitCode, 0);
  }, options);
}

testAsOwner("a replacement uses its reserve for the files of a server that leaves", async (owner) => {
  const rented = await withRented(owner, { bytesMax: 700_000 });
  await fill(owner, photos("Pictures", 6));
  await untilStatusSays(owner, /keeps 500 kB in reserve/);
  const { files } = await owner.context().status();
  assertEquals((await owner.run("leave")).exitCode, 0);
  owner.address = rented.address;
  assertEquals((await owner.context().status()).files, files);
}, options);

testAsOwner("a server keeps its reserve if the files of the leaving one would not fit anyway", async (owner) => {
  await withRented(owner, { bytesMax: 700_000 });
  await fill(owner, photos("Pictures", 12));
  await untilStatusSays(owner, /keeps 500 kB in reserve/);
  assertMatch(await owner.run("leave").then(({ output }) => output, String), /only copy of about 1\d files/);
  await untilStatusSays(owner, /keeps 500 kB in reserve/);
}, options);
