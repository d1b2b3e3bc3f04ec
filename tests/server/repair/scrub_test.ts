import { assert, assertEquals } from "@std/assert";
import type { FileRecord } from "../../../lib/ring/file_record.ts";
import { MemberList } from "../../../lib/server/peers/member_list.ts";
import { LostBodies } from "../../../lib/server/repair/lost_bodies.ts";
import { Scrub } from "../../../lib/server/repair/scrub.ts";
import { type ScanOptions, type ScrubResult, StoreFailedError, StoreFullError } from "../../../lib/storage/store.ts";
import { testInDirectory, visit } from "../../storage/in_directory.ts";
import { bytesOf, inline, recordOf, tombstone } from "../../storage/sample.ts";
import { eventually } from "../../support/eventually.ts";

/** An interval so long that no pass begins during a test, in milliseconds. */
const never = 1_000_000_000;

/** The shortest interval, in milliseconds. */
const atOnce = 1;

/** No other server has a body. */
const fetcher = { fetch: () => Promise.resolve({ ok: false }), isMissingAt: () => Promise.resolve(true) };

/** A store in which tests damage records. */
class FakeStore {
  readonly id = "1".repeat(32);
  readonly records: readonly FileRecord[];
  readonly damaged = new Set<string>();
  /** The name after which each step began. */
  readonly steps: string[] = [];
  /** When each step began, in milliseconds. */
  readonly stepTimes: number[] = [];
  totalsRepaired = false;
  /** Whether another program always changes something. */
  isTouched = true;
  /** Thrown by the next step. */
  failure: unknown;
  /** A step does not end before this promise resolves. */
  held: Promise<void> = Promise.resolve();

  constructor(records: readonly FileRecord[]) {
    this.records = records;
  }

  scan({ after = "", limit }: ScanOptions): FileRecord[] {
    return this.records.filter(({ name }) => name > after).slice(0, limit);
  }

  versions(): FileRecord[] {
    return [];
  }

  findLost() {
    return { bodies: [] };
  }

  checkBody() {
    return Promise.resolve([]);
  }

  mayRecover(): boolean {
    return false;
  }

  dropLost() {
    return [];
  }

  look(name: string): FileRecord | undefined {
    return this.records.find((record) => record.name === name);
  }

  hasBody(): boolean {
    return false;
  }

  keepVersions(): void {}

  async scrub(
    after: string,
    limit: number,
    { ifTouched = false }: { readonly ifTouched?: boolean } = {},
  ): Promise<ScrubResult> {
    this.steps.push(after);
    if (ifTouched && !this.isTouched) return { damaged: [], totalsRepaired: false };
    this.stepTimes.push(performance.now());
    const names = this.scan({ after, limit, tombstones: true }).map(({ name }) => name);
    const { failure, totalsRepaired } = this;
    this.failure = undefined;
    this.totalsRepaired = false;
    const damaged = names.filter((name) => this.damaged.delete(name));
    await this.held;
    if (failure !== undefined) throw failure;
    const next = names.length < limit ? undefined : names.at(-1);
    return { damaged, totalsRepaired, ...(next === undefined ? {} : { next }) };
  }
}

/** A scrub of a {@linkcode FakeStore}; no server has the files in `lost`. */
class Fixture implements AsyncDisposable {
  readonly store: FakeStore;
  readonly scrub: Scrub;
  readonly repaired: (readonly string[])[] = [];
  readonly lost = new Set<string>();
  readonly failures: unknown[] = [];

  constructor(records: readonly FileRecord[], intervalMs = never) {
    this.store = new FakeStore(records);
    const { store } = this;
    const driver = {
      repair: (names: readonly string[]) => {
        this.repaired.push(names);
        return Promise.resolve(names.filter((name) => this.lost.has(name)));
      },
      handleError: (_: string, error: unknown) => this.failures.push(error),
      freshness: { isCurrent: true, isCurrentOrFull: true },
      writes: { finishSteps: () => Promise.resolve() },
      members: new MemberList(),
    };
    const lost = new LostBodies({ store, driver, fetcher });
    this.scrub = new Scrub({ store, driver, lost, intervalMs });
    this.scrub.start();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.scrub.close();
  }
}

function files(count: number, size = 1): FileRecord[] {
  const record = recordOf("", { body: bytesOf(1) });
  return Array.from({ length: count }, (_, i) => ({ ...record, size, name: `${i}`.padStart(4, "0") }));
}

Deno.test("verify() checks every record once, and returns which were repaired and which are lost", async () => {
  await using fixture = new Fixture(files(200));
  const { store, scrub, repaired } = fixture;
  for (const name of ["0001", "0002", "0199"]) store.damaged.add(name);
  fixture.lost.add("0002");
  assertEquals(await scrub.verify(), {
    type: "VERIFY",
    status: 200,
    checked: 200,
    damaged: ["0001", "0002", "0199"],
    damagedCount: 3,
    lost: ["0002"],
    lostCount: 1,
  });
  assertEquals(repaired, [["0001", "0002"], ["0199"]]);
});

testInDirectory("verify() counts every file once, and no versions", async (directory) => {
  await visit(directory, async (store) => {
    const now = Date.now();
    const body = bytesOf(10);
    for (let version = 0; version < 3; version++) {
      const names = Array.from({ length: 150 }, (_, n) => `${n}`);
      store.write(names.map((name) => inline(name, { stamp: now + version, body })));
    }
    assertEquals(store.versions({ limit: 1000 }).length, 300);
    const driver = {
      repair: () => Promise.resolve([]),
      handleError: () => {},
      freshness: { isCurrent: true, isCurrentOrFull: true },
      writes: { finishSteps: () => Promise.resolve() },
      members: new MemberList(),
    };
    const lost = new LostBodies({ store, driver, fetcher });
    const scrub = new Scrub({ store, driver, lost, intervalMs: never });
    const { checked, damagedCount } = await scrub.verify();
    assertEquals([checked, damagedCount], [150, 0]);
    await scrub.close();
  });
});

testInDirectory("a file that is deleted or replaced during its repair is not lost", async (directory) => {
  await visit(directory, async (store) => {
    const repair = (names: readonly string[]) => {
      store.write([tombstone("deleted", 2), inline("replaced", { stamp: 2, body: bytesOf(10) })]);
      return Promise.resolve(names);
    };
    const driver = {
      repair,
      handleError: () => {},
      freshness: { isCurrent: true, isCurrentOrFull: true },
      members: new MemberList(),
    };
    const reported: string[] = [];
    const lost = new LostBodies({
      store,
      driver,
      fetcher,
      onLost: (name) => Promise.resolve(void reported.push(name)),
    });
    assertEquals([await lost.repairFiles(["deleted", "lost", "replaced"]), reported], [["lost"], ["lost"]]);
  });
});

Deno.test("verify() of an empty store finds no damage", async () => {
  await using fixture = new Fixture([]);
  const { checked, damagedCount } = await fixture.scrub.verify();
  assertEquals([checked, damagedCount], [0, 0]);
  assertEquals(fixture.repaired, []);
});

Deno.test("verify() counts all damaged files, and returns as many names as fit in an answer", async () => {
  await using fixture = new Fixture(files(300));
  for (const { name } of fixture.store.records) {
    fixture.store.damaged.add(name);
    fixture.lost.add(name);
  }
  const answer = await fixture.scrub.verify();
  assertEquals([answer.damagedCount, answer.lostCount], [300, 300]);
  const named = fixture.store.records.slice(0, answer.damaged?.length).map(({ name }) => name);
  assert(named.length > 0 && named.length < 300, `${named.length} names`);
  assertEquals([answer.damaged, answer.lost], [named, named]);
});

Deno.test("verify() counts an invalid name, and does not ask other servers for it", async () => {
  const [record] = files(1);
  assert(record !== undefined);
  await using fixture = new Fixture([{ ...record, name: "a\u0000" }, { ...record, name: "b" }]);
  for (const { name } of fixture.store.records) fixture.store.damaged.add(name);
  const answer = await fixture.scrub.verify();
  assertEquals(fixture.repaired, [["b"]]);
  assertEquals([answer.damagedCount, answer.damaged, answer.lostCount], [2, ["b"], 0]);
});

Deno.test("the core gets an input when the totals were corrected, even if no file was damaged", async () => {
  await using fixture = new Fixture(files(1));
  fixture.store.totalsRepaired = true;
  await fixture.scrub.verify();
  assertEquals(fixture.repaired, [[]]);
  await fixture.scrub.verify();
  assertEquals(fixture.repaired, [[]]);
});

Deno.test("calls of verify() during a pass share the next pass", async () => {
  await using fixture = new Fixture(files(2));
  const { store, scrub } = fixture;
  const hold = Promise.withResolvers<void>();
  store.held = hold.promise;
  const first = scrub.verify();
  await eventually(() => store.steps.length === 1, { what: "the first pass to begin" });
  const others = [scrub.verify(), scrub.verify()];
  // The first pass has already checked this file.
  store.damaged.add("0000");
  store.held = Promise.resolve();
  hold.resolve();
  assertEquals((await first).damagedCount, 0);
  for (const answer of await Promise.all(others)) assertEquals(answer.damagedCount, 1);
  assertEquals(store.steps.length, 2);
});

Deno.test("the background pass repairs damaged files, again and again", async () => {
  await using fixture = new Fixture(files(100), atOnce);
  for (const name of ["0099", "0000"]) {
    fixture.store.damaged.add(name);
    await eventually(() => fixture.repaired.some((names) => names.includes(name)), { what: `${name} to be repaired` });
  }
  assertEquals(fixture.failures, []);
});

Deno.test("the background reads undamaged files only once, unless another program changes something", async () => {
  await using fixture = new Fixture(files(100), atOnce);
  const { store } = fixture;
  store.isTouched = false;
  store.damaged.add("0099");
  await eventually(() => store.steps.length > 7, { what: "some passes" });
  // The first pass has found damage, so the second one reads everything, too.
  assertEquals(store.steps.slice(0, 7), ["", "0063", "", "0063", "", "", ""]);
  await fixture.scrub.verify();
  assertEquals(store.steps.at(-1), "0063");
});

Deno.test("the background pass waits for verify(), and starts from the beginning after it", async () => {
  await using fixture = new Fixture(files(130), atOnce);
  const { store, scrub } = fixture;
  const hold = Promise.withResolvers<void>();
  store.held = hold.promise;
  await eventually(() => store.steps.length === 1, { what: "the background to begin" });
  const verified = scrub.verify();
  store.held = Promise.resolve();
  hold.resolve();
  await verified;
  const pass = ["", "0063", "0127"];
  assertEquals(store.steps, ["", ...pass]);
  await eventually(() => store.steps.length >= 7, { what: "the background to go on" });
  assertEquals(store.steps.slice(0, 7), ["", ...pass, ...pass]);
});

Deno.test("the background pass reads at most 14 MB in a second", async () => {
  await using fixture = new Fixture(files(4, 1_400_000), atOnce);
  const { store } = fixture;
  await eventually(() => store.steps.length > 3, { what: "four steps" });
  const leastMs = 300;
  const [first = 0, , , fourth = 0] = store.stepTimes;
  const tookMs = fourth - first;
  assert(tookMs >= leastMs - 20, `three files of 1.4 MB took ${tookMs} ms`);
});

Deno.test("small files are checked many in a step, large ones one by one", async () => {
  await using fixture = new Fixture([...files(65, 100), ...largeFiles()]);
  assertEquals((await fixture.scrub.verify()).checked, 68);
  assertEquals(fixture.store.steps, ["", "0063", "0064", "large-1", "large-2", "large-3"]);
});

for (
  const { what, error, says } of [
    {
      what: "no room",
      error: new StoreFullError("Cannot check the records: there is no room on the disk"),
      says: "the disk is full",
    },
    {
      what: "too many open files",
      error: Object.assign(new Error("Too many open files"), { code: "EMFILE" }),
      says: "there are too many open files",
    },
  ]
) {
  Deno.test(`verify() is refused when there is ${what}, and the background pass continues`, async () => {
    await using fixture = new Fixture(files(1), atOnce);
    const { store, scrub, repaired, failures } = fixture;
    store.failure = error;
    await eventually(() => store.failure === undefined, { what: "the background to fail" });
    store.damaged.add("0000");
    await eventually(() => repaired.length > 0, { what: "the background to go on" });

    await using quiet = new Fixture(files(1));
    quiet.store.failure = error;
    assertEquals(await quiet.scrub.verify(), {
      type: "VERIFY",
      status: 503,
      error: `Cannot check everything now: ${says}`,
    });
    assertEquals((await quiet.scrub.verify()).status, 200);
    assertEquals([failures, quiet.failures], [[], []]);
    await scrub.close();
  });
}

Deno.test("a failing disk is reported once, and not read again", async () => {
  await using fixture = new Fixture(files(1));
  const { store, scrub, failures } = fixture;
  const error = new StoreFailedError("Cannot check the records: input/output error");
  store.failure = error;
  assertEquals((await scrub.verify()).status, 503);
  assertEquals((await scrub.verify()).status, 503);
  assertEquals(failures, [error]);
  assertEquals(store.steps.length, 1);
});

Deno.test("close() ends a pass after the current step, and refuses verify()", async () => {
  await using fixture = new Fixture(files(200));
  const { store, scrub } = fixture;
  const hold = Promise.withResolvers<void>();
  store.held = hold.promise;
  const verified = scrub.verify();
  await eventually(() => store.steps.length === 1, { what: "the pass to begin" });
  const closed = scrub.close();
  hold.resolve();
  await closed;
  const stops = { type: "VERIFY", status: 503, error: "This server is stopping" };
  assertEquals<unknown>([await verified, await scrub.verify()], [stops, stops]);
  assertEquals(store.steps.length, 1);
});

function largeFiles(): FileRecord[] {
  return files(3, 2_000_000).map((record, i) => ({ ...record, name: `large-${i + 1}` }));
}
