/** Mirrors at a server that is full, and so lacks files. */
import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { PrivateDue } from "../../../lib/ring/repair/private_due.ts";
import { exists } from "../../../lib/sync/folder/write_file.ts";
import { MissingUploads } from "../../../lib/features/mirror/act/missing_uploads.ts";
import { Transfers } from "../../../lib/features/mirror/act/transfers.ts";
import type { Owner } from "../../cli/owner.ts";
import { startSecond } from "../../server/access/club.ts";
import { replaceMethod } from "../../server/double.ts";
import {
  giveUpHome,
  large,
  makeDue,
  putAtHome,
  stopHome,
  testAtSmallServer,
  untilRented,
} from "../../server/small_server.ts";
import { eventually } from "../../support/eventually.ts";

const line = "~/Notes --private";

/** Waits until the mirrored folder has a file with this text. */
async function untilHere(owner: Owner, [name, text]: readonly [string, string]): Promise<void> {
  const path = owner.path(`Notes/${name}`);
  await eventually(() => exists(path) && Deno.readTextFileSync(path) === text, { what: `${name} arrives` });
}

for (const client of ["the secret", "a key"]) {
  testAtSmallServer(`a mirror with ${client} gets the changes that its server cannot store`, async (owner) => {
    await putAtHome(owner, { "Notes/plan.txt": large("Monday") });
    await untilRented(owner, "joining");
    if (client === "a key") owner.logIn(await owner.addKey({ name: "ada", read: [], write: ["Notes/"] }));
    {
      await using mirror = await owner.mirror(line);
      await putAtHome(owner, { "Notes/plan.txt": large("Tuesday") });
      await untilHere(owner, ["plan.txt", large("Tuesday")]);
      assertNotMatch(mirror.output, /replaced|Cannot/);
    }
    await putAtHome(owner, { "Notes/plan.txt": large("Friday") });
    await owner.mirrorOnce(line);
    await untilHere(owner, ["plan.txt", large("Friday")]);
  });
}

testAtSmallServer("a mirror sends a file to another server if its own has no space", async (owner) => {
  owner.save({ "Notes/a.txt": large("a") });
  await using mirror = await owner.mirror(line);
  owner.save({ "Notes/b.txt": large("b") });
  await mirror.says(/put b.txt/);
  assertEquals(await owner.names(), ["Notes/a.txt", "Notes/b.txt"]);
  assertEquals(mirror.output.match(/is full|no room/g), ["is full"]);
});

/** The text of a file of the ring. */
function readRing(owner: Owner, name: string): Promise<string> {
  return owner.context().ask(async (client) => new Response(ReadableStream.from((await client.get(name)).body)).text());
}

/** Mirrors `plan.txt`, which the rented server has stored. Then home gets an edit, and is stopped. */
async function editAtHome(owner: Owner, { isMirrored }: { readonly isMirrored: boolean }): Promise<void> {
  owner.save({ "Notes/plan.txt": "Monday" });
  await owner.mirrorOnce(line);
  await putAtHome(owner, { "Notes/plan.txt": large("Tuesday") });
  await untilRented(owner, "joining");
  if (isMirrored) await owner.mirrorOnce(line);
  await stopHome(owner);
}

/** Waits until the status shows this reason for a stuck file. */
async function untilStuck(owner: Owner, reason: RegExp): Promise<void> {
  await eventually(async () => reason.test((await owner.run("status")).output), { what: `the reason ${reason}` });
}

for (const client of ["the secret", "a key"]) {
  testAtSmallServer(`a mirror with ${client} waits for a due file, and syncs all others`, async (owner) => {
    if (client === "a key") owner.logIn(await owner.addKey({ name: "ada", read: [], write: ["Notes/"] }));
    await editAtHome(owner, { isMirrored: false });
    await using mirror = await owner.mirror(line);
    assertMatch(mirror.output, /except for 1 that is missing: "plan.txt"/);
    if (client === "the secret") await untilStuck(owner, /plan.txt is missing, as no live server has/);
    owner.save({ "Notes/other.txt": "other" });
    await mirror.says(/put other.txt/);
    await startSecond(owner, {});
    await untilHere(owner, ["plan.txt", large("Tuesday")]);
    await mirror.says(/2 files, equal with the ring\n/);
    assertNotMatch(mirror.output, /put plan|Cannot|onflict|replaced/);
  });
}

testAtSmallServer("a running mirror says that it has a missing file that does not fit", async (owner) => {
  await putAtHome(owner, { "Notes/plan.txt": large("Monday") });
  await untilRented(owner, "joining");
  await using mirror = await owner.mirror(line);
  let attempts = 0;
  using _ = replaceMethod(Transfers.prototype, "add", (add) =>
    function (this: Transfers, batches) {
      attempts += batches.filter(({ to, bytes }) => to === "ring" && bytes === large("").length).length;
      add.call(this, batches);
    });
  await stopHome(owner);
  await mirror.says(/not uploaded yet[^]*1 file is missing in the ring[^]*except for 1 that is missing/);
  assertNotMatch(mirror.output, /put plan/);
  await untilStuck(owner, /plan.txt is up to date in this folder, but missing in the ring/);
  // Later turns do not repeat the upload at once.
  owner.save({ "Notes/other.txt": "other" });
  await mirror.says(/put other.txt/);
  assertEquals(attempts, 1);
});

for (const client of ["the secret", "a key"]) {
  testAtSmallServer(`a mirror with ${client} uploads a missing file, and another mirror gets it`, async (owner) => {
    owner.save({ "Notes/plan.txt": "Monday" });
    await owner.mirrorOnce(line);
    const readStamp = () => owner.context().ask(async (one) => (await one.list("Notes/plan.txt").next()).value?.stamp);
    await makeDue(owner, { "Notes/plan.txt": "Tuesday" }, () => owner.mirrorOnce(line));
    const stamp = await readStamp();
    assertEquals((await owner.run("delete filler")).exitCode, 0);
    if (client === "a key") owner.logIn(await owner.addKey({ name: "ada", read: [], write: ["Notes/"] }));
    await using second = await owner.mirror("~/Second --to Notes/ --private");
    assertMatch(second.output, /except for 1 that is missing/);
    await using first = await owner.mirror(line);
    assertMatch(first.output, /put plan.txt 30 kB, which was missing in the ring\n.*1 file, equal with the ring\n/);
    await second.says(/1 file, equal with the ring\n/);
    assertEquals(Deno.readTextFileSync(owner.path("Second/plan.txt")).trim(), "Tuesday");
    assertEquals(await readStamp(), stamp);
  });
}

testAtSmallServer("an edit of a due file becomes a conflict when its holder is back", async (owner) => {
  await editAtHome(owner, { isMirrored: false });
  owner.save({ "Notes/plan.txt": "Friday" });
  await using mirror = await owner.mirror(line);
  assertNotMatch(mirror.output, /put plan|Cannot/);
  await startSecond(owner, {});
  await mirror.says(/2 files, equal with the ring\n/);
  const texts = await Promise.all((await owner.names()).map((name) => readRing(owner, name)));
  assertEquals(texts.map((text) => text.trim()).sort(), ["Friday", "Tuesday"]);
});

testAtSmallServer("a mirror replaces a due file that it has got, and then is equal", async (owner) => {
  await editAtHome(owner, { isMirrored: true });
  await using mirror = await owner.mirror(line);
  owner.save({ "Notes/plan.txt": "Friday" });
  await mirror.says(/1 file, equal with the ring\n/);
  assertEquals(await readRing(owner, "Notes/plan.txt"), "Friday");
});

testAtSmallServer("the rename of a folder waits for its due file, and no other file does", async (owner) => {
  owner.save({ "Notes/old/a.txt": "a" });
  await owner.mirrorOnce(line);
  await putAtHome(owner, { "Notes/old/b.txt": large("b") });
  await untilRented(owner, "joining");
  await stopHome(owner);
  await using mirror = await owner.mirror(line);
  Deno.renameSync(owner.path("Notes/old"), owner.path("Notes/new"));
  owner.save({ "Notes/other.txt": "other" });
  await mirror.says(/put other.txt/);
  await mirror.says(/old\/ is not renamed in the ring yet/);
  await startSecond(owner, {});
  await eventually(async () => `${await owner.names()}` === "Notes/new/a.txt,Notes/new/b.txt,Notes/other.txt");
});

for (const when of ["runs", "starts later"]) {
  testAtSmallServer(`a mirror that ${when} refills the ring after ring forget, without a conflict`, async (owner) => {
    owner.save({ "Notes/plan.txt": "Monday" });
    await owner.mirrorOnce(line);
    await makeDue(owner, { "Notes/plan.txt": "Tuesday", "Notes/new.txt": "new" }, () => owner.mirrorOnce(line));
    await using stack = new AsyncDisposableStack();
    // Otherwise no file would be missing any more.
    stack.use(replaceMethod(MissingUploads.prototype, "begin", () => () => {}));
    const running = when === "runs" ? stack.use(await owner.mirror(line)) : undefined;
    await giveUpHome(owner);
    await (running ?? stack.use(await owner.mirror(line))).says(/2 files, equal with the ring\n/);
    assertEquals(await owner.names(), ["Notes/new.txt", "Notes/plan.txt", "filler"]);
    assertEquals((await readRing(owner, "Notes/plan.txt")).trim(), "Tuesday");
  });
}

testAtSmallServer("a mirror forgets a due file that it has never got after ring forget", async (owner) => {
  await editAtHome(owner, { isMirrored: false });
  await using mirror = await owner.mirror(line);
  await giveUpHome(owner);
  await mirror.says(/1 file, equal with the ring\n/);
  assertEquals(await readRing(owner, "Notes/plan.txt"), "Monday");
});

testAtSmallServer("a mirror sends nothing again while its server lacks files without their names", async (owner) => {
  owner.save({ "Notes/plan.txt": "Monday" });
  await owner.mirrorOnce(line);
  using _ = replaceMethod(PrivateDue.prototype, "hasSpaceFor", () => () => false);
  await makeDue(owner, { "Notes/plan.txt": "Tuesday" }, () => owner.mirrorOnce(line));
  assertEquals((await owner.context().status()).isPartial, true);
  assertMatch(await owner.mirrorOnce(line), /except for 1 that is missing/);
  assertEquals(await readRing(owner, "Notes/plan.txt"), "Monday");
});
