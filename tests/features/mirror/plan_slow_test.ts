/**
 * Random histories of mirrored folders. Some folders and a ring are changed, hear of each other late or not at all,
 * crash between the steps of a plan, and ask servers that lag behind. A simple model of the ring keeps all versions.
 */
import { assert, assertEquals, assertThrows } from "@std/assert";
import { withFacts } from "../../../lib/protocol/records/facts.ts";
import type { Series } from "../../../lib/protocol/requests.ts";
import { emptySha256, type FileRecord } from "../../../lib/ring/file_record.ts";
import { Random } from "../../../lib/simulator/random.ts";
import { isConflict } from "../../../lib/features/mirror/databases/database_logs.ts";
import { type Entry, type Plan, planMirror, type Step } from "../../../lib/features/mirror/plan.ts";
import { stampAt } from "../../storage/sample.ts";

/** How many histories are played. */
const histories = 2000;

/** How many histories it may take to find a planted bug. */
const historiesToFindMax = 5000;

/** Plans like `planMirror`, perhaps with a planted bug. */
type Planner = (entries: readonly Entry[]) => Plan;

/** The ring: the newest record of each name, and every content that it has ever had. */
class Ring {
  readonly records = new Map<string, FileRecord>();
  readonly kept = new Set<string>();

  /** Servers that are apart share the clock of their stamps. */
  constructor(readonly clock = { count: 0 }) {}

  /** Writes a file, or deletes it without a hash, if the current one has the stamp `replaces`. */
  write(
    { name, sha256, modified = 0, replaces, series }: {
      readonly name: string;
      readonly sha256?: string;
      readonly modified?: number;
      readonly replaces: string;
      readonly series: Series;
    },
  ): FileRecord | undefined {
    const current = this.records.get(name);
    const stamp = current === undefined || current.deleted ? "" : current.stamp;
    if (stamp !== replaces) return undefined;
    if (sha256 !== undefined) this.kept.add(sha256);
    const record: FileRecord = {
      name,
      stamp: stampAt(++this.clock.count),
      sha256: sha256 ?? "",
      size: 0,
      contentType: "",
      modified,
      ...(sha256 === undefined && { deleted: true }),
      more: withFacts(undefined, { what: "mirror a", series }),
    };
    this.records.set(name, record);
    return record;
  }
}

class Folder {
  readonly files = new Map<string, { sha256: string; modified: number }>();
  readonly state = new Map<string, NonNullable<Entry["synced"]>>();
  /** The stamp of the newest version of each name that the folder has had. */
  readonly newest = new Map<string, string>();
  /** The losers of conflicts that the folder has kept. */
  readonly copies: string[] = [];
  /** The records that the folder has heard of. */
  view = new Map<string, FileRecord>();

  /** `skew` is how wrong the dates of its files are. */
  constructor(public ring: Ring, readonly skew: number, readonly plan: Planner) {}

  /** Plans everything, and carries out the steps; with `random`, only some of them. Returns how many were planned. */
  work(random?: Random): number {
    const names = new Set([...this.files.keys(), ...this.state.keys(), ...this.view.keys()]);
    const entries = [...names].map((name) => ({
      name,
      local: this.files.get(name),
      synced: this.state.get(name),
      remote: this.view.get(name),
    }));
    const { ring, folder, notes } = this.plan(entries);
    const steps = [...notes, ...ring, ...folder];
    const end = random === undefined ? steps.length : random.integer(steps.length + 1);
    for (const [index, step] of steps.slice(0, end).entries()) {
      this.#carryOut(step, random !== undefined && index === end - 1 && random.chance(0.3));
    }
    return steps.length;
  }

  /** Carries out a step. A crash comes before the state is noted. */
  #carryOut(step: Step, crashes: boolean): void {
    const { name } = step;
    const here = this.files.get(name);
    const synced = this.state.get(name);
    const note = (record: FileRecord | undefined) => {
      if (crashes || record === undefined) return;
      const { stamp, sha256, deleted } = record;
      this.state.set(name, { stamp, ...(!deleted && { sha256 }), ...(step.type === "put" && { series: step.series }) });
      if (this.#isNew(record)) this.newest.set(name, stamp);
      this.view.set(name, record);
    };
    switch (step.type) {
      case "note":
        return note(step.record);
      case "put": {
        if (here?.sha256 !== step.sha256) return;
        const { sha256, replaces, loser, series } = step;
        const replacesBase = this.view.get(name)?.sha256 === synced?.sha256;
        const record = this.ring.write({ name, sha256, modified: here.modified, replaces, series });
        if (loser) this.copies.push(loser.sha256);
        const isSeen = replaces <= (synced?.stamp ?? "");
        assert(!record || isSeen || replacesBase || loser, `a conflict in ${name} is not told`);
        assert(here.modified > (loser?.modified ?? -Infinity), `the older ${name} wins`);
        return note(record);
      }
      case "remove": {
        if (here !== undefined) return;
        const record = this.ring.write({ name, replaces: step.replaces, series: step.series });
        const isSeen = step.replaces <= (synced?.stamp ?? "");
        assert(!record || isSeen, `${name} is deleted, though this folder has never had it`);
        return note(record);
      }
      case "get": {
        const { record, keep } = step;
        assert(this.#isNew(record), `${name} goes back to an older version`);
        if (here?.sha256 !== step.sha256) return;
        if (keep && here) this.ring.kept.add(here.sha256);
        if (keep && here) this.copies.push(here.sha256);
        assert(here === undefined || this.ring.kept.has(here.sha256), `${name} is lost`);
        this.files.set(name, { sha256: record.sha256, modified: record.modified ?? 0 });
        return note(record);
      }
      case "erase":
        assert(this.#isNew(step.record), `${name} is deleted by an older record`);
        if (here?.sha256 !== step.sha256) return;
        assert(this.ring.kept.has(here.sha256), `${name} is lost`);
        this.files.delete(name);
        return note(step.record);
    }
  }

  #isNew({ name, stamp }: FileRecord): boolean {
    return stamp >= (this.newest.get(name) ?? "");
  }
}

/** Plays one history. Without `deletes`, nobody deletes a file. */
function play(seed: number, { deletes, plan = planMirror }: { deletes: boolean; plan?: Planner }) {
  const random = new Random(`${seed}`);
  const ring = new Ring();
  const folders = Array.from(
    { length: random.between(2, 3) },
    () => new Folder(ring, random.between(-1, 1) * 50, plan),
  );
  const names = ["a", "b", "c", "d"].slice(0, random.between(1, 4));
  const created = new Set<string>();
  const past: Map<string, FileRecord>[] = [new Map()];
  for (let time = 0; time < 80; time++) {
    const folder = random.pick(folders);
    const name = random.pick(names);
    if (folder === undefined || name === undefined) continue;
    const file = folder.files.get(name);
    switch (random.integer(deletes ? 7 : 5)) {
      case 0:
      case 1:
        folder.files.set(name, { sha256: random.chance(0.5) ? "same" : `${time}`, modified: time + folder.skew });
        created.add(name);
        break;
      case 2:
        folder.view = new Map(ring.records);
        break;
      case 3:
        // A server that was away shows the past.
        folder.view = new Map(random.pick(past));
        break;
      case 4:
        folder.work(random);
        break;
      case 5:
        folder.files.delete(name);
        break;
      case 6:
        if (file === undefined) break;
        folder.files.delete(name);
        folder.files.set(random.pick(names) ?? name, file);
    }
    past.push(new Map(ring.records));
  }
  const files = settle(seed, folders);
  if (!deletes) assertEquals(files.size, created.size, `seed ${seed}: a file is gone`);
  // Now only one side changes a file: the other side has to follow, even if the new content has an old date.
  const [first] = folders;
  const [changed, removed] = random.shuffle([...files.keys()]);
  if (changed !== undefined) first?.files.set(changed, { sha256: "restored", modified: -100 });
  if (removed !== undefined) first?.files.delete(removed);
  const later = settle(seed, folders);
  if (changed !== undefined) assertEquals(later.get(changed), "restored", `seed ${seed}`);
  assert(removed === undefined || !later.has(removed), `seed ${seed}: ${removed} comes back`);
}

/** Lets all folders work until nothing is left to do. Returns the files that all of them have, with their contents. */
function settle(seed: number, folders: readonly Folder[]): ReadonlyMap<string, string> {
  let steps = 1;
  for (let round = 0; round < 20 && steps > 0; round++) {
    steps = 0;
    for (const folder of folders) {
      folder.view = new Map(folder.ring.records);
      steps += folder.work();
    }
  }
  assertEquals(steps, 0, `seed ${seed}: the folders do not come to rest`);
  const records = [...folders[0]?.ring.records.values() ?? []].filter(({ deleted }) => !deleted);
  const current = records.map(({ name, sha256 }) => `${name} ${sha256}`).sort();
  for (const { files } of folders) {
    const own = [...files].map(([name, { sha256 }]) => `${name} ${sha256}`).sort();
    assertEquals(own, current, `seed ${seed}: a folder differs from the ring`);
  }
  return new Map(records.map(({ name, sha256 }) => [name, sha256]));
}

function playAll(count: number, plan?: Planner): void {
  for (let seed = 1; seed <= count; seed++) {
    play(seed, { deletes: true, ...(plan && { plan }) });
    play(seed, { deletes: false, ...(plan && { plan }) });
  }
}

Deno.test("in random histories, folders and ring become equal, and nothing is lost", () => {
  playAll(histories);
});

/** Two folders take turns with a file, and then change it at two servers that are apart. */
function playApart(seed: number, plan: Planner): void {
  const random = new Random(`${seed}`);
  const ring = new Ring();
  const folders = [0, 1].map(() => new Folder(ring, random.between(-1, 1) * 50, plan));
  let time = 0;
  const save = (folder: Folder) => folder.files.set("a", { sha256: `${++time}`, modified: time + folder.skew });
  for (let turns = random.integer(6); turns > 0; turns--) {
    const folder = random.pick(folders);
    if (folder && random.chance(0.8)) save(folder);
    else folder?.files.delete("a");
    settle(seed, folders);
  }
  assertEquals(folders.flatMap(({ copies }) => copies), [], `seed ${seed}: a false conflict`);
  for (const folder of folders) {
    folder.ring = Object.assign(new Ring(ring.clock), { ...ring, records: new Map(ring.records) });
  }
  const changed = new Set<Folder>();
  for (let turns = random.between(1, 6); turns > 0; turns--) {
    const folder = random.pick(folders);
    // A file that is deleted, and made again, begins a new series.
    if (folder === undefined || (changed.has(folder) && folder.files.size === 0)) continue;
    if (random.chance(0.8)) save(folder);
    else folder.files.delete("a");
    changed.add(folder);
    settle(seed, [folder]);
  }
  const saved = [...changed].flatMap(({ files }) => files.get("a")?.sha256 ?? []);
  for (const folder of folders) {
    for (const [name, record] of folder.ring.records) {
      if (record.stamp > (ring.records.get(name)?.stamp ?? "")) ring.records.set(name, record);
    }
    folder.ring = ring;
  }
  const left = [...settle(seed, folders).values(), ...folders.flatMap(({ copies }) => copies)];
  assertEquals(left.sort(), saved.sort(), `seed ${seed}`);
}

Deno.test("changes at servers that were apart are all kept, and an edit beats a deletion", () => {
  const playWith = (plan: Planner) => {
    for (let seed = 1; seed <= histories; seed++) playApart(seed, plan);
  };
  playWith(planMirror);
  const withoutSeries = blind(({ remote, ...entry }) => ({ ...entry, remote: remote && { ...remote, more: "{}" } }));
  assertThrows(() => playWith(withoutSeries));
});

Deno.test("only a write of another mirror's series can have overlooked a folder's own", () => {
  const own = { after: stampAt(1), first: "a" };
  const cases = [
    ["mirror b", { after: stampAt(1), first: "b" }, true],
    ["mirror b", { after: stampAt(2), first: "b" }, false],
    ["mirror a", own, false],
    ["undo 2al7ix8z2s", { after: stampAt(1), first: "b" }, false],
  ] as const;
  for (const [what, series, expected] of cases) {
    const more = withFacts(undefined, { what, series });
    const { folder: [step] } = planMirror([{
      name: "a",
      local: { sha256: "x", modified: 1 },
      synced: { sha256: "x", stamp: stampAt(2), series: own },
      remote: { name: "a", stamp: stampAt(3), sha256: "y", size: 1, contentType: "", modified: 2, more },
    }]);
    assertEquals(step?.type === "get" && step.keep === true, expected, more);
  }
});

/** Changes what the planner knows of each name. */
function blind(change: (entry: Entry) => Entry): Planner {
  return (entries) => planMirror(entries.map(change));
}

/** Changes the steps that the planner has made. */
function distort(change: (step: Step) => Step | undefined): Planner {
  return (entries) => {
    const { ring, folder, notes } = planMirror(entries);
    const steps = [...ring, ...folder, ...notes].flatMap((step) => change(step) ?? []);
    return {
      open: new Set(),
      withheld: [],
      ring: steps.filter((step) => step.type === "put" || step.type === "remove"),
      folder: steps.filter((step) => step.type === "get" || step.type === "erase"),
      notes: steps.filter((step) => step.type === "note"),
    };
  };
}

const plantedBugs: Readonly<Record<string, Planner>> = {
  "deletions are forgotten": blind(({ synced, ...entry }) => ({
    ...entry,
    synced: synced?.sha256 === undefined ? undefined : synced,
  })),
  "the last common state is forgotten": blind(({ synced: _, ...entry }) => entry),
  "a file that the ring does not list counts as deleted": blind((entry) => ({
    ...entry,
    remote: entry.remote ??
      { name: entry.name, stamp: stampAt(999_999), sha256: "", size: 0, contentType: "", deleted: true },
  })),
  "older records count as new ones": blind(({ synced, ...entry }) => ({
    ...entry,
    synced: synced && { ...synced, stamp: "" },
  })),
  "the older of two changes wins": blind((entry) => ({
    ...entry,
    local: entry.local && { ...entry.local, modified: -entry.local.modified },
    remote: entry.remote && { ...entry.remote, modified: -(entry.remote.modified ?? 0) },
  })),
  "the loser of a conflict is not kept": distort((step) => {
    if (step.type !== "get") return step;
    const { keep: _, ...rest } = step;
    return rest;
  }),
  "nobody is told of a conflict": distort((step) => {
    if (step.type !== "put") return step;
    const { loser: _, ...rest } = step;
    return rest;
  }),
  "equal files are not noted": distort((step) => step.type === "note" ? undefined : step),
};

for (const [bug, plan] of Object.entries(plantedBugs)) {
  Deno.test(`random histories find a planted bug: ${bug}`, () => {
    assertThrows(() => playAll(historiesToFindMax, plan));
  });
}

Deno.test("a doubted name deletes nothing in the ring, unless its file was renamed", () => {
  const remote = { name: "old", stamp: "1", sha256: "x", size: 1, contentType: "" };
  const missing = { name: "old", synced: remote, remote };
  const typesOf = (...entries: Entry[]) => {
    const { ring, folder } = planMirror(entries);
    return [...ring, ...folder].map(({ type }) => type);
  };
  assertEquals(typesOf(missing), ["remove"]);
  assertEquals(typesOf({ ...missing, doubt: "copy" }), ["get"]);
  const renamed = { name: "new", local: { sha256: "x", modified: 1 } };
  assertEquals(typesOf({ ...missing, doubt: "copy" }, renamed), ["put", "remove"]);
});

Deno.test("a doubted content loses if the ring has had it, and any other is a conflict", () => {
  const remote = { name: "a", stamp: "1", sha256: "x", size: 1, contentType: "", modified: 1 };
  const deleted = { ...remote, sha256: "", deleted: true } as const;
  const cases: readonly (readonly [Partial<Entry>, string])[] = [
    [{ synced: remote }, "put"],
    [{ doubt: "noState", past: "had" }, "get"],
    [{ doubt: "noState", past: "had", remote: deleted }, "withheld"],
    [{ doubt: "noState", past: "purged", remote: deleted }, "withheld"],
    [{ doubt: "noState", remote: deleted }, "put"],
    [{ doubt: "noState" }, "put in a conflict"],
    [{ doubt: "cut", synced: remote }, "get in a conflict"],
  ];
  for (const [entry, expected] of cases) {
    const { ring, folder, withheld } = planMirror([{
      name: "a",
      local: { sha256: "y", modified: 2 },
      remote,
      ...entry,
    }]);
    const steps = [...ring, ...folder].map((step) => step.type + (isConflict(step) ? " in a conflict" : ""));
    assertEquals([...steps, ...withheld.map(() => "withheld")], [expected], JSON.stringify(entry));
  }
});

Deno.test("a doubted log that the ring has deleted stays only together with its database", () => {
  const entryOf = (name: string, isDeleted: boolean): Entry => ({
    name,
    local: { sha256: name, modified: 1 },
    remote: { name, stamp: "1", sha256: "x", size: 1, contentType: "", ...(isDeleted && { deleted: true }) },
    doubt: "noState",
    past: "had",
  });
  const withheld = [true, false].map((isDeleted) =>
    planMirror([entryOf("a", isDeleted), entryOf("a-wal", true)]).withheld
  );
  assertEquals(withheld, [["a", "a-wal"], []]);
});

Deno.test("a renamed file is moved in the other folders, and not downloaded", () => {
  const file = { sha256: "x", size: 1, contentType: "" };
  const old = { name: "old", ...file, stamp: "1" };
  const plan = planMirror([
    {
      name: "old",
      local: { sha256: "x", modified: 1 },
      synced: old,
      remote: { ...old, stamp: "2", sha256: "", deleted: true },
    },
    { name: "new", remote: { name: "new", ...file, stamp: "2" } },
  ]);
  assertEquals(plan.folder.map((step) => [step.type, step.type === "get" && step.from]), [
    ["get", "old"],
    ["erase", false],
  ]);
});

Deno.test("a renamed file has its old name in the plan, unless the ring can move it", () => {
  const old = { name: "old", sha256: "x", size: 1, contentType: "", stamp: "1" };
  const cases: readonly (readonly [Partial<Entry>, string | undefined])[] = [
    [{ remote: old }, undefined],
    [{ remote: old, local: { sha256: "x", modified: 1 } }, undefined],
    [{ remote: old, local: { sha256: "next", modified: 2 } }, "old"],
    [{ remote: { ...old, stamp: "2" } }, "old"],
    [{ remote: { ...old, stamp: "2", sha256: "", deleted: true } }, "old"],
  ];
  for (const [entry, expected] of cases) {
    const renamed = { name: "new", local: { sha256: "x", modified: 1 } };
    const plan = planMirror([renamed, { name: "old", synced: old, ...entry }]);
    const [step] = plan.ring;
    assertEquals(step?.type === "put" && step.oldName, expected, JSON.stringify(entry));
  }
});

Deno.test("if only the executable bit differs, the side that has changed it wins", () => {
  const cases = [
    // before, in the folder, in the ring
    [false, true, false, "put"],
    [true, false, true, "put"],
    [false, false, true, "get"],
    [true, true, false, "get"],
    [false, true, true, "note"],
    [undefined, true, false, "put"],
    [undefined, false, true, "get"],
  ] as const;
  for (const [before, here, there, expected] of cases) {
    const more = withFacts(undefined, { executable: there || undefined });
    const { ring, folder, notes } = planMirror([{
      name: "a",
      local: { sha256: "x", modified: 1, isExecutable: here },
      synced: before === undefined ? undefined : { sha256: "x", stamp: "1", isExecutable: before },
      remote: { name: "a", stamp: "2", sha256: "x", size: 1, contentType: "", more },
    }]);
    const types = [...ring, ...folder, ...notes].map(({ type }) => type);
    assertEquals(types, [expected], `${[before, here, there]}`);
  }
});

Deno.test("an empty file does not win a conflict, even with the newer date", () => {
  const { ring, folder } = planMirror([{
    name: "a",
    local: { sha256: emptySha256, modified: 2 },
    remote: { name: "a", stamp: "1", sha256: "x", size: 1, contentType: "", modified: 1 },
  }]);
  assertEquals([ring, folder.map(({ type }) => type)], [[], ["get"]]);
});
