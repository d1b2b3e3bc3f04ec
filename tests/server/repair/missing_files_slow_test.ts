/** Missing files at real servers: a lone start, a replacement server, a repository of restic, and bodies that are here. */
import { assertEquals, assertMatch } from "@std/assert";
import { startServer } from "../../../lib/server/server.ts";
import { sha256Of } from "../../../lib/storage/body.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { eventually } from "../../support/eventually.ts";
import { s3Client } from "../../features/s3/s3_client.ts";
import { atPage, fill, visit } from "../access/site_ring.ts";
import { checkIntervalMs, leaveSmallAloneAfter, openClub, startSecond, untilAlone } from "../access/club.ts";
import { ip, untilAlive } from "../ring.ts";

const options = { server: { checkIntervalMs } };
const list = { headers: { depth: "1" } };

function large(text: string): string {
  return text.padEnd(600_000);
}

function hashOf(text: string): string {
  return sha256Of(new TextEncoder().encode(text));
}

/** Stops the second server before the first one, and starts it alone. Returns the address of the first one. */
async function startAlone(owner: Owner): Promise<string> {
  const first = owner.ring.server();
  await untilAlive((await startSecond(owner)).address, 2, owner.secret);
  await owner.ring.server(1).stop();
  await first.stop();
  owner.address = (await startSecond(owner, {})).address;
  await untilAlone(owner);
  return first.address;
}

async function statusOf(owner: Owner, line: string, request = {}): Promise<number> {
  return (await atPage(owner, line, request)).status;
}

testAsOwner(
  "a server that starts alone refuses only the lists of programs, until the other is forgotten",
  async (owner) => {
    await openClub(owner);
    const first = await startAlone(owner);
    const s3 = s3Client(Number(new URL(owner.ring.server(1).web ?? "").port), {
      secretKey: owner.secret?.reveal() ?? "",
    });
    const refused = await atPage(owner, "PROPFIND /Pictures/", list);
    assertMatch(`${refused.status} ${refused.text}`, new RegExp(`^503 .*waits for .*${first}`, "s"));
    assertEquals({
      s3: (await s3("/Pictures?list-type=2")).status,
      restic: await statusOf(owner, "GET /Pictures/", { headers: { accept: "application/vnd.x.restic.rest.v2" } }),
    }, { s3: 503, restic: 503 });
    assertEquals([
      await statusOf(owner, "PROPFIND /Pictures/1.jpg", list),
      await statusOf(owner, "PROPFIND /Pictures/", { headers: { depth: "0" } }),
      await statusOf(owner, "GET /Pictures/1.jpg"),
      await statusOf(owner, "GET /Pictures/none.jpg"),
      await statusOf(owner, "PUT /Pictures/2.jpg", { body: "2", headers: { "if-none-match": "*" } }),
      (await s3("/Pictures/none.jpg")).status,
      (await visit(owner.ring.server(1), "/none")).status,
      (await owner.run("list Pictures/")).exitCode,
      (await owner.run("move Pictures/ Photos/")).exitCode,
    ], [207, 207, 200, 404, 201, 404, 404, 0, 0]);
    await owner.run(`forget ${first} --yes`);
    assertEquals(await statusOf(owner, "PROPFIND /Photos/", list), 207);
  },
  options,
);

testWithoutSite("a server of a ring without a secret gives lists when it starts alone", async (owner) => {
  await visit(owner.ring.server(), { method: "PUT", target: "/docs/a.txt", body: "a" });
  await startAlone(owner);
  assertEquals((await visit(owner.ring.server(1), { method: "PROPFIND", target: "/docs/", ...list })).status, 207);
}, { ...options, hasSecret: false });

testAsOwner("a server that joins a full one learns the missing names, and lists the other folders", async (owner) => {
  await openClub(owner);
  await fill(owner, { "Notes/plan.txt": "old" });
  await leaveSmallAloneAfter(owner, () => fill(owner, { "Notes/plan.txt": large("new") }));
  const { ring, secret } = owner;
  const usual = { ip, port: 0, checkIntervalMs, web: { ip, port: 0 }, ...(secret && { secret }) };
  const joined = await startServer({ ...usual, previous: ring.server(1).address });
  ring.servers.push(joined);
  await untilAlive(owner.address = joined.address, 2, secret);
  assertEquals([
    await statusOf(owner, "GET /Notes/plan.txt"),
    await statusOf(owner, "PROPFIND /Notes/", list),
    await statusOf(owner, "PROPFIND /Pictures/", list),
  ], [503, 503, 207]);
  assertMatch((await owner.run("status")).output, /1 file in Notes\//);
}, options);

testAsOwner("while a pack is missing, its repository accepts only locks and the pack itself", async (owner) => {
  await openClub(owner);
  const pack = `repo/data/ab/${hashOf(large("pack"))}`;
  await leaveSmallAloneAfter(owner, () => fill(owner, { [pack]: large("pack") }));
  const put = (folder: string, body: string) => statusOf(owner, `PUT /${folder}${hashOf(body)}`, { body });
  assertEquals([await put("repo/snapshots/", "s"), await put("repo/index/", "i"), await put("repo/data/cd/", "p")], [
    503,
    503,
    503,
  ]);
  owner.save({ [`snapshots/${hashOf("1")}`]: "1", [`snapshots/${hashOf("2")}`]: "2" });
  await owner.run("put ~/snapshots --to repo/").catch(() => {});
  assertEquals(await statusOf(owner, `GET /repo/snapshots/${hashOf("1")}`), 404);
  assertEquals([
    await put("repo/locks/", "l"),
    await put("other/snapshots/", "s"),
    await statusOf(owner, "PUT /repo/notes.txt", { body: "n" }),
    await statusOf(owner, `PUT /repo/${hashOf("another text")}`, { body: "n" }),
  ], [201, 201, 201, 201]);
  await owner.ring.server(1).stop();
  await untilAlive(owner.address = (await startSecond(owner, {})).address, 1, owner.secret);
  assertEquals([await put("repo/data/ab/", large("pack")) < 300, await put("repo/snapshots/", "s")], [true, 201]);
}, options);

testWithoutSite(
  "without a site folder, the bodies of half a deploy are stored when the rest is given up",
  async (owner) => {
    owner.save({ "1/index.html": "old", "1/twin.txt": "new" });
    await owner.run("sync ~/1/");
    const first = owner.ring.server().address;
    await leaveSmallAloneAfter(owner, async () => {
      owner.save({ "1/index.html": "new", "1/film.mp4": large("film") });
      await owner.run("sync ~/1/");
    });
    const home = async () => (await visit(owner.ring.server(1), "/")).text;
    assertEquals(await home(), "old");
    await owner.run(`forget ${first} --yes`);
    await eventually(async () => await home() === "new");
  },
  options,
);

testAsOwner("the files that a small server has staged of a large upload outlast its other server", async (owner) => {
  await openClub(owner);
  const names = ["a", "b", "c", "d", "e", "f"].map((name) => `videos/${name}.mp4`);
  owner.save(Object.fromEntries(names.map((name) => [name, name.padEnd(120_000)])));
  await leaveSmallAloneAfter(owner, () => owner.run("put ~/videos"));
  await eventually(async () => {
    const [heads, gets] = [[], []] as [number[], number[]];
    for (const name of names) heads.push(await statusOf(owner, `HEAD /${name}`));
    for (const name of names) gets.push(await statusOf(owner, `GET /${name}`));
    return heads.includes(200) && heads.includes(503) && heads.join() === gets.join();
  });
}, options);

testWithoutSite("a server keeps no body of a file that its quota has refused", async (owner) => {
  owner.save({ "film.mp4": large("film") });
  await leaveSmallAloneAfter(owner, () => owner.run("put ~/film.mp4"));
  const headers = { Authorization: `Bearer ${owner.secret?.reveal()}` };
  await eventually(async () => (await visit(owner.ring.server(1), { target: "/film.mp4", headers })).status === 503);
}, options);
