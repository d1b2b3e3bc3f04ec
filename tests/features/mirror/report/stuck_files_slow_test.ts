/** Nothing stays behind in silence. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { openSqlite } from "../../../../lib/runtime/system/sqlite.ts";
import { systemClock } from "../../../../lib/runtime/clock.ts";
import { type Owner, testWithoutSite } from "../../../cli/owner.ts";
import { eventually } from "../../../support/eventually.ts";
import { needsExactNames } from "../../../support/system.ts";

async function untilStatus(owner: Owner, text: RegExp): Promise<void> {
  await eventually(async () => text.test((await owner.run("status")).output), { what: `${text}` });
}

const [composed, decomposed] = ["B\u00fcro", "Bu\u0308ro"];

testWithoutSite("a name in a second encoding replaces and deletes nothing", async (owner) => {
  owner.save({ [`a/${composed}/a.txt`]: "first", [`a/${composed}.txt`]: "first" });
  await owner.mirrorOnce("~/a --to /");
  owner.save({ [`a/${decomposed}/b.txt`]: "second", [`a/${decomposed}.txt`]: "second" });
  const { json } = await owner.run("mirror ~/a --to / --dry-run");
  assertEquals([json.put, json.deletedInRing], [[], []]);
}, needsExactNames());

testWithoutSite("stuck files are named until the user has decided about each", async (owner) => {
  owner.save({ [`a/${composed}/a.txt`]: "1", [`a/${decomposed}/b.txt`]: "2", "a/engine.part": "3", "a/a\tb": "4" });
  Deno.utimeSync(owner.path("a/engine.part"), 1e9, 1e9);
  Deno.symlinkSync("engine.part", owner.path("a/link"));
  owner.save({ "a/.ringignore": "videos/\n" });
  for (const target of ["/passwords.kdbx", "/videos/a.mp4", "/Thumbs.db"]) {
    await owner.send({ method: "PUT", target, body: "5" });
  }
  {
    await using mirror = await owner.mirror("~/a --to /");
    assertMatch(mirror.output, /equal with the ring, except for 4 that are stuck/);
    for (const text of [/ignored on this computer: "videos\/"/, /Thumbs.db/, /links .* "link"/]) {
      assertMatch(mirror.output, text);
    }
  }
  await using mirror = await owner.mirror("~/a --to /");
  await untilStatus(owner, /: behind, 4 stuck/);
  const { output } = await owner.run("status");
  for (const text of [/Büro .* accent/, /engine.part .* !engine.part/, /control character/, /kdbx .* confidential/]) {
    assertMatch(output, text);
  }
  assert(!/equal with the ring$/m.test(mirror.output), mirror.output);
  Deno.renameSync(owner.path(`a/${decomposed}`), owner.path("a/mac"));
  owner.save({ "a/a\tb": undefined, "a/.ringignore": "videos/\n!engine.part\n*.kdbx\n" });
  await mirror.says(/3 files, equal with the ring$/m);
  await untilStatus(owner, /: up to date$/m);
}, needsExactNames());

testWithoutSite("a file that a program keeps writing is stuck until it is closed", async (owner) => {
  let skipped = 0;
  await using mirror = await owner.mirror("~/a --to /", {
    clock: { ...systemClock, now: () => performance.now() + skipped },
  });
  {
    using log = Deno.createSync(owner.path("a/app.log"));
    await eventually(() => {
      log.writeSync(new Uint8Array(1));
      skipped += 500;
      return /app.log is not uploaded yet/.test(mirror.output);
    });
  }
  await mirror.says(/not uploaded yet[^]*put app.log[^]*equal with the ring$/m);
});

testWithoutSite("a database that a program keeps writing is stuck only after an hour", async (owner) => {
  let skipped = 0;
  await using mirror = await owner.mirror("~/a --to /", {
    clock: { ...systemClock, now: () => performance.now() + skipped },
  });
  using database = openSqlite(owner.path("a/x.db"));
  database.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF; CREATE TABLE rows (x)");
  using log = Deno.createSync(owner.path("a/app.log"));
  await eventually(() => {
    database.exec("INSERT INTO rows VALUES (1)");
    log.writeSync(new Uint8Array(1));
    skipped += 500;
    return /app.log is not uploaded yet/.test(mirror.output) && skipped > 20_000;
  });
  assert(!/x\.db\S* is not uploaded yet/.test(mirror.output), mirror.output);
  await eventually(() => {
    database.exec("INSERT INTO rows VALUES (1)");
    skipped += 3_600_000;
    return /x\.db\S* is not uploaded yet/.test(mirror.output);
  });
});
