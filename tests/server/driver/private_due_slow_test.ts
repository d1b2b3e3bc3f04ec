/** A small server that is left alone with due private files: its restart, its status, and its visitors. */
import { assert, assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { PrivateDueLog } from "../../../lib/storage/disk/private_due_log.ts";
import { type Owner, testAsOwner, testWithoutSite } from "../../cli/owner.ts";
import { eventually } from "../../support/eventually.ts";
import { atPage, fill, visit } from "../access/site_ring.ts";
import { checkIntervalMs, leaveSmallAloneAfter, openClub, startSecond, untilAlone } from "../access/club.ts";

const options = { server: { checkIntervalMs } };
const bytesMax = 500_000;

function large(text: string): string {
  return text.padEnd(600_000);
}

async function withLackingFiles(owner: Owner): Promise<void> {
  await openClub(owner);
  await fill(owner, { "Notes/plan.txt": "old" });
  await leaveSmallAloneAfter(
    owner,
    () => fill(owner, { "Notes/plan.txt": large("new"), "Films/2026/a.mp4": large("a") }),
  );
}

async function statusesOf(owner: Owner, ...names: string[]): Promise<readonly number[]> {
  return (await Promise.all(names.map((name) => atPage(owner, `GET /${name}`)))).map(({ status }) => status);
}

async function restart(owner: Owner, meanwhile?: () => Promise<unknown>): Promise<void> {
  await owner.ring.server(1).stop();
  await meanwhile?.();
  owner.address = (await startSecond(owner, { bytesMax })).address;
  await untilAlone(owner);
}

testAsOwner(
  "a lone server knows its missing files after a restart, and their number without its log",
  async (owner) => {
    await withLackingFiles(owner);
    await restart(owner);
    assertEquals(await statusesOf(owner, "Notes/plan.txt", "Pictures/1.jpg", "Notes/none.txt"), [503, 200, 404]);
    assertEquals((await owner.context().status()).isPartial, undefined);
    await restart(owner, () => Deno.remove(owner.path("second/due.private")));
    assertEquals((await owner.context().status()).isPartial, true);
  },
  options,
);

testAsOwner(
  "the status names the folders of the missing files, and ring forget opens the old content",
  async (owner) => {
    await withLackingFiles(owner);
    const { output } = await owner.run("status");
    assertMatch(output, /: 2 files are missing[^]*will delete their copies/);
    for (const folder of ["Notes/", "Films/2026/"]) assert(output.includes(`1 file in ${folder}`), output);
    await owner.run(`${/forget \w{8}$/m.exec(output)} --yes`);
    await eventually(async () => (await atPage(owner, "GET /Notes/plan.txt")).text === "old");
    await restart(owner);
    assertEquals(await statusesOf(owner, "Notes/plan.txt", "Films/2026/a.mp4"), [200, 404]);
  },
  options,
);

testAsOwner("the problem ends when the missing files are replaced or deleted", async (owner) => {
  await withLackingFiles(owner);
  await fill(owner, { "Notes/plan.txt": "third" });
  await owner.run("delete Films/2026/a.mp4");
  await eventually(async () => (await owner.context().status()).completeness?.lacking === 0);
  assertNotMatch((await owner.run("status")).output, /\d files? \w+ missing|unknown number/);
}, options);

testAsOwner("the name of a purged file leaves the log", async (owner) => {
  await withLackingFiles(owner);
  await owner.run("purge Films/2026/a.mp4 --yes");
  const path = owner.path("second/due.private");
  await eventually(() => {
    const bytes = Deno.readFileSync(path);
    // An earlier frame would still have the name. The log also has one frame before the purge has reached it.
    const hasOneFrame = new DataView(bytes.buffer).getUint32(4, true) + 8 === bytes.length;
    const entries = hasOneFrame ? new PrivateDueLog(owner.path("second")).load()?.entries : undefined;
    return entries?.map(({ name }) => name).join() === "Notes/plan.txt";
  }, { what: "a log without the name" });
}, options);

testWithoutSite("without a site folder, visitors of a lone server get the stored public files", async (owner) => {
  owner.save({ "1/index.html": "old", "1/app.js": "script", "1/closed.txt": "open", "1/opened.txt": "secret" });
  await owner.run("sync ~/1/");
  await owner.set("private opened.txt");
  await leaveSmallAloneAfter(owner, async () => {
    owner.save({ "2/index.html": "new", "2/film.mp4": large("film"), "2/_redirects": "/a /b 301\n" });
    owner.save({ "2/closed.txt": large("closed"), "2/opened.txt": large("opened") });
    await owner.run("sync ~/2/ --yes");
    await owner.set("private closed.txt");
    await owner.set("public opened.txt");
  });
  const visitAll = (...paths: string[]) => Promise.all(paths.map((path) => visit(owner.ring.server(1), path)));
  assertEquals((await visitAll("/", "/app.js")).map(({ text }) => text), ["old", "script"]);
  assertEquals((await visitAll("/film.mp4", "/closed.txt", "/opened.txt")).map(({ status }) => status), [
    503,
    401,
    401,
  ]);
  const headers = { Authorization: `Bearer ${owner.secret?.reveal()}` };
  assertEquals((await visit(owner.ring.server(1), { target: "/index.html", headers })).text, "new");
}, options);

testWithoutSite("the replacement of a private file stays private at a lone server that lacks it", async (owner) => {
  await leaveSmallAloneAfter(owner, async () => {
    owner.save({ "secret.db": large("secret") });
    await owner.run("put ~/secret.db");
    await owner.set("private secret.db");
  });
  owner.save({ "secret.db": "small" });
  assertEquals((await owner.run("put ~/secret.db")).exitCode, 0);
  assertEquals((await visit(owner.ring.server(1), "/secret.db")).status, 401);
}, options);
