/** Tests the recovery of damaged databases. */
import { assert, assertEquals, assertThrows } from "@std/assert";
import type { Member } from "../../../lib/ring/membership/member.ts";
import type { DiskStore } from "../../../lib/storage/disk/disk_store.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import type { Salvage } from "../../../lib/storage/damage/salvage.ts";
import { pageBytes } from "../../../lib/storage/database/schema.ts";
import { Random } from "../../../lib/simulator/random.ts";
import { StoreDamagedError, StoreOpenError } from "../../../lib/storage/store.ts";
import { damageFile } from "../damage_file.ts";
import { testInDirectory } from "../in_directory.ts";
import { bytesOf, contentsOf, inline, readAll, recordOf, sha256Of, stampAt, tombstone, upload } from "../sample.ts";

const filesCount = 250;
const versionsCount = 5;
const large = bytesOf(100_000);

/** The most rows of small files that fit into one page. */
const pageRowsMax = 90;

/** Creates a store whose database trees have several levels. Its last writes are still in the log. */
async function make(directory: string): Promise<DiskStore> {
  // The stamps are from 1970, and stay in the log of changes.
  const store = openDiskStore(directory, { versions: { keepMs: Date.now() } });
  const members = [store.id, "b".repeat(32)].map((id, i): Member => ({
    id,
    incarnation: 5,
    status: "alive",
    address: `127.0.0.1:${4043 + i}`,
    position: `0${i}`,
  }));
  store.save({ incarnation: 5, members, stampCeiling: stampAt(9) });
  store.write([{ record: recordOf("empty", { body: new Uint8Array() }) }]);
  await upload(store, large);
  store.write([{ record: recordOf("large", { body: large }) }]);
  for (let n = 0; n < filesCount; n++) {
    store.write([inline(`file/${n}`, { body: bytesOf(n % 50 === 0 ? 20_000 : 50, n) })]);
  }
  for (let n = 0; n < filesCount; n += 10) store.write([tombstone(`file/${n}`, 2)]);
  const now = Date.now();
  for (let version = 0; version < versionsCount; version++) {
    store.write(
      Array.from(
        { length: 50 },
        (_, n) => inline(`changed/${n}`, { stamp: now + version, body: bytesOf(100, n + version) }),
      ),
    );
  }
  return store;
}

testInDirectory("DiskStore survives damage to any page of its database", async (directory) => {
  const made = await make(`${directory}/made`);
  const before = contentsOf(made);
  made.close();
  const database = Deno.readFileSync(`${directory}/made/ring.db`);
  const pages = database.length / pageBytes;
  let salvages = 0;
  for (let page = 0; page < pages; page++) {
    const data = `${directory}/${page}`;
    copy(`${directory}/made`, data);
    // A damaged page has only zeros, or random bytes.
    const damage = page % 2 === 0 ? new Uint8Array(pageBytes) : bytesOf(pageBytes, page);
    const damaged = database.slice();
    damaged.set(damage, page * pageBytes);
    Deno.writeFileSync(`${data}/ring.db`, damaged);

    const saved: Salvage[] = [];
    const store = await openAndScrub(data, (salvage) => saved.push(salvage));
    const what = `page ${page} of ${pages}`;
    assertEquals(store.id, before.id, what);
    assertEquals(store.load().incarnation, 5, what);
    assert(store.load().highestStamp >= stampAt(2), what);
    const whole = before.records.filter(({ name, stamp, sha256, deleted, size }) =>
      store.look(name)?.stamp === stamp && (deleted || size === 0 || store.hasBody(sha256))
    );
    const lost = before.records.length - whole.length;
    assert(lost <= pageRowsMax, `${what}: ${lost} of ${before.records.length} are lost`);
    // No deleted file has returned.
    const isBack = contentsOf(store).records.some(({ name, deleted }) =>
      !deleted && before.records.find((record) => record.name === name)?.deleted
    );
    assertEquals(isBack, false, what);
    for (const { keptAs } of saved) {
      assertEquals(Deno.readFileSync(`${data}/${keptAs}`).length >= database.length, true, what);
    }
    salvages += saved.length;
    store.close();
    Deno.removeSync(data, { recursive: true });
  }
  assert(salvages > 0);
});

/** How many randomly damaged databases to test. */
const damagedCount = 40;

testInDirectory("DiskStore opens a database with random damage, and accepts files", async (directory) => {
  const made = await make(`${directory}/made`);
  const { id } = made;
  // `killed` has the files of an open store, as after a crash; `made` has those of a closed one.
  copy(`${directory}/made`, `${directory}/killed`);
  made.close();
  for (let seed = 0; seed < damagedCount; seed++) {
    const random = new Random(`${seed}`);
    const data = `${directory}/${seed}`;
    const from = random.pick(["made", "killed"]) ?? "";
    copy(`${directory}/${from}`, data);
    const file = from === "killed" && random.chance(0.5) ? "ring.db-wal" : "ring.db";
    damageFile(`${data}/${file}`, random);
    const what = `seed ${seed}: ${from}, ${file}`;
    try {
      const store = await openAndScrub(data, () => {});
      assertEquals(store.id, id, what);
      store.write([inline("new", { stamp: 9, body: bytesOf(9) })]);
      assertEquals(await readAll(store.openBody(sha256Of(bytesOf(9)))), bytesOf(9), what);
      store.close();
    } catch (error) {
      throw new Error(what, { cause: error });
    }
    Deno.removeSync(data, { recursive: true });
  }
});

testInDirectory("DiskStore recovers records that are only in the log of a damaged database", async (directory) => {
  const store = await make(`${directory}/made`);
  const before = contentsOf(store);
  const data = `${directory}/data`;
  copy(`${directory}/made`, data);
  store.close();
  assert(Deno.statSync(`${data}/ring.db-wal`).size > 0);
  const saved: Salvage[] = [];
  const again = openDiskStore(data, { isDamaged: true, onSalvage: (salvage) => saved.push(salvage) });
  try {
    const { ring, ...contents } = contentsOf(again);
    assertEquals({ ...contents, ring: before.ring }, before);
    assertEquals(ring.members, before.ring.members);
    assertEquals(ring.incarnation, 5);
    assertEquals(await readAll(again.openBody(sha256Of(large))), large);
    assertEquals(saved.map(({ files, nameless }) => [files, nameless]), [[before.summary.files, 0]]);
  } finally {
    again.close();
  }
  // The recovered database can be opened again.
  const third = openDiskStore(data);
  assertEquals(third.summary(), before.summary);
  third.close();
});

testInDirectory("DiskStore reads its log past a damaged page", async (directory) => {
  const store = await make(`${directory}/made`);
  const { summary: { files } } = contentsOf(store);
  const data = `${directory}/data`;
  copy(`${directory}/made`, data);
  store.close();
  const log = Deno.readFileSync(`${data}/ring.db-wal`);
  const middle = Math.floor(log.length / 2);
  log.fill(0, middle, middle + pageBytes);
  Deno.writeFileSync(`${data}/ring.db-wal`, log);
  const again = openDiskStore(data);
  assert(again.summary().files > files - pageRowsMax, `${again.summary().files} of ${files}`);
  again.close();
});

testInDirectory("DiskStore keeps bodies whose names are lost", async (directory) => {
  const store = await make(directory);
  const { id } = store;
  store.close();
  Deno.writeFileSync(`${directory}/ring.db`, bytesOf(3 * pageBytes));
  const saved: Salvage[] = [];
  const again = openDiskStore(directory, { onSalvage: (salvage) => saved.push(salvage) });
  assertEquals([again.id, again.summary().files], [id, 0]);
  again.close();
  const [{ keptAs = "", nameless = 0 } = {}] = saved;
  assertEquals(nameless, 1);
  assertEquals(Deno.readFileSync(`${directory}/${keptAs}-bodies/${sha256Of(large)}`), large);
});

testInDirectory("DiskStore reports that a copy has no log, and recovers the rest", async (directory) => {
  const data = `${directory}/data`;
  // So few writes are all still in the log.
  const made = openDiskStore(data);
  await upload(made, large);
  made.write([{ record: recordOf("large", { body: large }) }]);
  const { id } = made;
  const copyWithoutLog = (target: string) => {
    copy(data, target);
    Deno.removeSync(`${target}/ring.db-wal`);
    return openAndReport(target);
  };
  const early = copyWithoutLog(`${directory}/early`);
  assertEquals(early.reports, ["log missing", "0 files, 1 nameless"]);
  assertEquals(early.id, id);
  made.close();
  // There is no report if the server was stopped properly, or if the copy is opened again.
  assertEquals(openAndReport(data).reports, []);
  assertEquals(openAndReport(`${directory}/early`).reports, []);
});

testInDirectory("DiskStore treats an empty ring.db as damaged", async (directory) => {
  const made = await make(directory);
  const { id } = made;
  made.close();
  Deno.truncateSync(`${directory}/ring.db`);
  assertEquals(openAndReport(directory), { id, reports: ["0 files, 1 nameless"] });
  Deno.removeSync(`${directory}/ring.db`);
  assertEquals(openAndReport(directory), { id, reports: ["0 files, 0 nameless"] });
});

testInDirectory("DiskStore does not touch a ring.db of another program", (directory) => {
  const text = new TextEncoder().encode("Not a database at all. ".repeat(1000));
  Deno.writeFileSync(`${directory}/ring.db`, text);
  assertThrows(() => openDiskStore(directory), StoreOpenError, "its ring.db is not a database");
  assertEquals(Deno.readFileSync(`${directory}/ring.db`), text);
});

/** Copies the files of a store, except for its reserve. */
function copy(from: string, to: string): void {
  Deno.mkdirSync(to);
  for (const { name, isDirectory } of Deno.readDirSync(from)) {
    if (name.startsWith("reserve")) continue;
    if (isDirectory) copy(`${from}/${name}`, `${to}/${name}`);
    else Deno.copyFileSync(`${from}/${name}`, `${to}/${name}`);
  }
}

/** Opens a store and scrubs all of it. If this finds damage, opens it again with `isDamaged`, as a server does. */
async function openAndScrub(directory: string, onSalvage: (salvage: Salvage) => void): Promise<DiskStore> {
  for (const isDamaged of [false, true]) {
    const store = openDiskStore(directory, { isDamaged, onSalvage });
    try {
      let after: string | undefined = "";
      while (after !== undefined) ({ next: after } = await store.scrub(after, 100));
      return store;
    } catch (error) {
      store.close();
      if (!(error instanceof StoreDamagedError)) throw error;
    }
  }
  throw new Error("The store is still damaged after its recovery");
}

/** Opens and closes a store. Returns its id, and which callbacks it has called. */
function openAndReport(directory: string): { id: string; reports: string[] } {
  const reports: string[] = [];
  const store = openDiskStore(directory, {
    onLogMissing: () => reports.push("log missing"),
    onSalvage: ({ files, nameless }) => reports.push(`${files} files, ${nameless} nameless`),
  });
  store.close();
  return { id: store.id, reports };
}
