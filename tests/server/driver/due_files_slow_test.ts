/** A server that lacks a part of the site: what it tells load balancers and the owner, and how the lack ends. */
import { assertEquals, assertMatch, assertNotMatch, assertRejects } from "@std/assert";
import type { RunningServer, ServerOptions } from "../../../lib/server/options.ts";
import { dueBodyBytesMax, DueSpace } from "../../../lib/storage/disk/due_space.ts";
import { type Owner, testAsOwner } from "../../cli/owner.ts";
import { SmallDisk } from "../../storage/small_disk.ts";
import { eventually } from "../../support/eventually.ts";
import { atPage, fill, visit } from "../access/site_ring.ts";
import { replaceMethod } from "../double.ts";
import { untilAlive } from "../ring.ts";
import { checkIntervalMs, openClub, pictureOf, startSecond, untilStatus, withoutBodies } from "../access/club.ts";

const options = { onDisk: true, server: { checkIntervalMs } };
const small = { bytesMax: 1_000_000 };

/** More than a full server keeps. */
const film = "film".padEnd(dueBodyBytesMax);

/** Opens the club, and lets a small server join. */
async function withSmall(owner: Owner, more: Partial<ServerOptions> = {}): Promise<RunningServer> {
  await openClub(owner);
  const second = await startSecond(owner, { previous: owner.ring.server().address, ...small, ...more });
  await untilAlive(second.address, 2, owner.secret);
  return second;
}

/** Leaves the second server's disk no room for a video. Its quota would not keep a staged file away. */
function fillDisk(owner: Owner): Disposable {
  return new SmallDisk(owner.path("second"), { freeBytes: 500_000, isReported: true });
}

/** Stops the first server. The owner goes on at the second one. */
async function leaveAlone(owner: Owner): Promise<void> {
  await owner.ring.server().stop();
  owner.address = owner.ring.server(1).address;
  await eventually(async () => (await owner.context().status()).members.some(({ status }) => status === "alive"));
}

async function restart(owner: Owner): Promise<RunningServer> {
  await owner.ring.server(1).stop();
  const second = await startSecond(owner, small);
  owner.address = second.address;
  await untilStatus(second, ["/_ring/ready", 200]);
  return second;
}

async function statuses(server: RunningServer, ...paths: string[]): Promise<readonly number[]> {
  return (await Promise.all(paths.map((path) => visit(server, path)))).map(({ status }) => status);
}

async function untilStatusSays(owner: Owner, text: RegExp, { says = true } = {}): Promise<void> {
  await eventually(async () => text.test((await owner.run("status")).output) === says, { what: `${text}` });
}

async function filesAt(server: RunningServer, owner: Owner): Promise<number | undefined> {
  const before = owner.address;
  owner.address = server.address;
  return (await owner.context().status().finally(() => owner.address = before)).files;
}

testAsOwner("two servers that both reach their reserves still list all files", async (owner) => {
  const second = await withSmall(owner, { siteReserveBytes: 820_000 });
  for (const { address } of [owner.ring.server(), second]) {
    owner.address = address;
    await fill(owner, { [`Pictures/${address}.jpg`]: pictureOf(address) });
  }
  await eventually(async () => (await owner.context().status()).members.some(({ status }) => status === "alive"));
  assertEquals((await owner.names()).filter((name) => name.startsWith("Pictures/")).length, 3);
}, { server: { checkIntervalMs, ...small, siteReserveBytes: 820_000 } });

testAsOwner("a server that lacks a film leaves the load balancer only while another has the site", async (owner) => {
  const second = await withSmall(owner);
  using _disk = fillDisk(owner);
  owner.save({ "site/film.mp4": film, "site/index.html": "new" });
  const { output, exitCode } = await owner.run("sync ~/site/");
  assertMatch(output, new RegExp(`${second.address}\\)? could not store this change`));
  assertEquals(exitCode, 0);
  await untilStatus(second, ["/_ring/serving", 503]);
  assertEquals(await statuses(owner.ring.server(), "/_ring/serving"), [200]);
  assertEquals(await statuses(second, "/", "/film.mp4", "/_ring/ready"), [200, 200, 503]);
  assertNotMatch((await owner.run("status")).output, /Visitors get 503|answers 503/);
  owner.address = second.address;
  owner.save({ "site/about.html": "through the full server" });
  assertEquals((await owner.run("sync ~/site/")).exitCode, 0);
  await owner.ring.server().stop();
  await untilStatus(second, ["/_ring/serving", 200]);
  assertEquals(await statuses(second, "/", "/film.mp4", "/missing"), [200, 503, 404]);
  assertEquals((await visit(second, "/film.mp4")).header("retry-after"), "30");
}, options);

testAsOwner("a lone server without its start page leaves the load balancer", async (owner) => {
  const second = await withSmall(owner);
  using _disk = fillDisk(owner);
  owner.save({ "site/index.html": film });
  await owner.run("sync ~/site/");
  await leaveAlone(owner);
  assertEquals(await statuses(second, "/", "/about", "/_ring/serving"), [503, 200, 503]);
}, options);

testAsOwner("the advice of the status works at the lone, full server, and brings nothing back", async (owner) => {
  await withSmall(owner);
  using _disk = fillDisk(owner);
  const headers = ["/*", "/Members/*"].map((path) => `${path}\n  Basic-Auth: grace:new\n`).join("");
  const deployedAt = new Date().toISOString();
  owner.save({
    "site/film.mp4": film,
    "site/hall.jpg": `${film}.`,
    "site/about.html": undefined,
    "site/_headers": headers,
  });
  const deploy = await owner.run("sync ~/site/");
  assertEquals(deploy.exitCode, 0, deploy.output);
  await leaveAlone(owner);
  let second = await restart(owner);
  await untilStatusSays(owner, /: \d files are missing[^]*Visitors get 503[^]*without its large files/);
  // An undo would take back the deploy before, which has the older password.
  for (const line of ["undo", `restore www/ --at ${deployedAt}`]) {
    await assertRejects(() => owner.run(line), Error, "lacks a part of the last deploy");
  }
  owner.save({ "site/film.mp4": undefined, "site/hall.jpg": "small" });
  assertEquals((await owner.run("sync ~/site/")).exitCode, 0);
  await untilStatusSays(owner, /Visitors get 503|answers 503/, { says: false });
  second = await restart(owner);
  const get = (target: string) => visit(second, { target, headers: { Authorization: `Basic ${btoa("grace:new")}` } });
  const answers = await Promise.all(["/film.mp4", "/hall.jpg", "/about"].map(get));
  assertEquals([...answers.map(({ status }) => status), ...await statuses(second, "/")], [404, 200, 404, 401]);
}, options);

testAsOwner("a due file is no problem for visitors once its folder is private", async (owner) => {
  await withSmall(owner);
  using _disk = fillDisk(owner);
  await owner.run("public gallery/");
  await fill(owner, { "gallery/film.mp4": film });
  await leaveAlone(owner);
  await untilStatusSays(owner, /: 1 file is missing[^]*Visitors get 503/);
  await owner.run("private gallery/");
  await untilStatusSays(owner, /answers 503/, { says: false });
}, options);

testAsOwner("`ring forget` ends a due file that is new, and brings no replaced one back", async (owner) => {
  const second = await withSmall(owner);
  using _disk = fillDisk(owner);
  owner.save({ "site/film.mp4": film, "site/hall.jpg": `${film}.` });
  await owner.run("sync ~/site/");
  await leaveAlone(owner);
  await owner.run(`forget ${owner.ring.server().address} --yes`);
  await untilStatus(second, ["/film.mp4", 404]);
  assertEquals(await statuses(await restart(owner), "/film.mp4", "/hall.jpg"), [404, 503]);
}, options);

testAsOwner(
  "a deploy at a lone server uploads the due files again, although their records are equal",
  async (owner) => {
    await withSmall(owner);
    await owner.ring.server(1).stop();
    owner.save({ "site/hall.jpg": pictureOf("redacted") });
    await owner.run("sync ~/site/");
    using _ = withoutBodies(/hall/);
    const second = await startSecond(owner, small);
    await untilStatus(second, ["/hall.jpg", 503]);
    await leaveAlone(owner);
    assertMatch((await owner.run("sync ~/site/")).output, /1 put/);
    assertMatch((await visit(second, "/hall.jpg")).text, /^redacted/);
    assertEquals((await owner.context().status()).completeness?.lacking, 0);
  },
  options,
);

testAsOwner("a third server takes over the due records from a server that lacks their bodies", async (owner) => {
  const second = await withSmall(owner);
  using _disk = fillDisk(owner);
  owner.save({ "site/hall.jpg": film, "site/index.html": "new", "site/about.html": undefined });
  await owner.run("sync ~/site/");
  await leaveAlone(owner);
  const third = await startSecond(owner, { previous: second.address, dataDirectory: () => owner.path("third") });
  owner.ring.servers.push(second);
  await eventually(async () => (await visit(third, "/")).text === "new");
  assertEquals(await statuses(third, "/hall.jpg", "/about"), [503, 404]);
}, options);

testAsOwner("records that cannot be saved are a problem, and close no site", async (owner) => {
  using _ = replaceMethod(DueSpace.prototype, "allocate", () => () => false);
  const second = await withSmall(owner);
  using _disk = fillDisk(owner);
  owner.save({ "site/film.mp4": film });
  await owner.run("sync ~/site/");
  await untilStatusSays(owner, /has no disk space to save the latest changes/);
  await leaveAlone(owner);
  assertEquals(await statuses(second, "/", "/film.mp4"), [200, 503]);
  assertEquals(await statuses(await restart(owner), "/", "/_ring/serving"), [200, 200]);
}, options);

/** More photos than the small server has room for. */
const photos = Object.fromEntries(
  Array.from({ length: 20 }, (_, index) => [`Pictures/a${index}.jpg`, pictureOf(`a${index}`)]),
);

testAsOwner("private files leave room for a deploy, and the status names the reserve", async (owner) => {
  const second = await withSmall(owner);
  await fill(owner, photos);
  await untilStatusSays(owner, /keeps 100 kB in reserve[^]*--site-reserve 0/);
  owner.save({ "site/new.jpg": "new".padEnd(95_000) });
  assertNotMatch((await owner.run("sync ~/site/")).output, /could not store/);
  const files = await filesAt(second, owner) ?? 0;
  assertEquals((await atPage(owner, "DELETE /Pictures/a0.jpg")).status < 300, true);
  assertEquals(await filesAt(second, owner), files - 1, "a deletion is not held back");
  await leaveAlone(owner);
  assertEquals(await statuses(second, "/new.jpg", "/_ring/serving"), [200, 200]);
}, options);

testAsOwner("a required copy may use the reserve", async (owner) => {
  const second = await withSmall(owner, { siteReserveBytes: 800_000 });
  const files = await filesAt(second, owner) ?? 0;
  await fill(owner, { "Pictures/spare.jpg": pictureOf("spare") });
  assertEquals(await filesAt(second, owner), files);
  await owner.ring.server().stop();
  owner.address = second.address;
  await fill(owner, { "Pictures/only.jpg": pictureOf("only") });
  assertEquals(await filesAt(second, owner), files + 1);
}, options);

testAsOwner("with --min-copies 2, the reserve holds nothing back in a ring of two", async (owner) => {
  const first = await startSecond(owner, {
    previous: owner.ring.server().address,
    ...small,
    siteReserveBytes: 990_000,
  });
  await untilAlive(first.address, 2, owner.secret);
  await fill(owner, { "Pictures/1.jpg": pictureOf("1") });
  assertEquals(await filesAt(first, owner), 1);
}, { onDisk: true, server: { checkIntervalMs, minCopies: 2 } });

testAsOwner("--site-reserve 0 lets private files fill the server", async (owner) => {
  await withSmall(owner, { siteReserveBytes: 0 });
  await fill(owner, photos);
  await untilStatusSays(owner, /is full, and takes no new files/);
  owner.save({ "site/new.jpg": "new".padEnd(95_000) });
  assertMatch((await owner.run("sync ~/site/")).output, /could not store/);
}, options);
