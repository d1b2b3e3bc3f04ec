import { assert, assertEquals } from "@std/assert";
import { largeFetchesMax, smallFetchesMax } from "../../../lib/ring/replication/fetch_queues.ts";
import { LocalStore, type StoreJob, type StoreResult } from "../../../lib/ring/replication/local_store.ts";
import { type FileRecord, inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { StampClock, stampZero } from "../../../lib/ring/stamp.ts";
import type { WriteOutcome } from "../../../lib/ring/step.ts";
import { PartHarness, partsFrom } from "../part_harness.ts";
import { addressOf, bodyOf, idOf, recordOf, stampAt } from "../sample.ts";

const sources = [addressOf("B"), addressOf("C")];

/** The local store of A, and its results. */
class StoreHarness extends PartHarness {
  override readonly clock = new StampClock(idOf("A"), stampZero);
  readonly localStore = new LocalStore(
    partsFrom({
      effects: this.effects,
      clock: this.clock,
      firstFiles: this.firstFiles,
      due: this.due,
      privateDue: this.privateDue,
    }),
  );
  readonly results: StoreResult[] = [];
  readonly events: string[] = [];
  #writes: readonly { readonly token: number }[] = [];

  store(record: FileRecord, more: Partial<StoreJob> = {}) {
    this.step(() =>
      this.localStore.store({ record, sources, ...more }, (result) => {
        this.results.push(result);
        this.events.push(`${record.name} ${result.status}`);
      })
    );
  }

  /** Answers the oldest open write. */
  written(outcome: WriteOutcome): void {
    const [write, ...rest] = [...this.#writes, ...this.take("write")];
    assert(write !== undefined, "there is no write to answer");
    this.#writes = rest;
    this.finish({ type: "written", token: write.token, outcome, files: "" });
  }
}

const previous = recordOf("a", "old", { stamp: stampAt(1) });

const outcomes: readonly { rule: string; outcome: WriteOutcome; result: StoreResult }[] = [
  {
    rule: "a new record is stored",
    outcome: { outcome: "stored" },
    result: { status: "stored", previous: undefined, changed: true },
  },
  {
    rule: "a record that replaces one is stored",
    outcome: { outcome: "stored", previous },
    result: { status: "stored", previous, changed: true },
  },
  {
    rule: "a record that is superseded counts as stored, and changes nothing",
    outcome: { outcome: "superseded", previous },
    result: { status: "stored", previous, changed: false },
  },
  {
    rule: "a full disk is a failure",
    outcome: { outcome: "full" },
    result: { status: "failed", reason: "full", records: [recordOf("a", "text")] },
  },
];

for (const { rule, outcome, result } of outcomes) {
  Deno.test(`store(): ${rule}, without a fetch`, () => {
    const harness = new StoreHarness();
    harness.store(recordOf("a", "text"));
    harness.written(outcome);
    assertEquals(harness.results, [result]);
    assertEquals(harness.take("fetch"), []);
  });
}

Deno.test("store() passes the body to the write, if there is one", () => {
  const harness = new StoreHarness();
  const record = recordOf("a", "text");
  harness.store(record, { body: bodyOf("text") });
  harness.store(record);
  assertEquals(harness.take("write").map(({ write }) => write), [{ record, body: bodyOf("text") }, { record }]);
});

Deno.test("store() fetches a body that is missing, and writes the record again", () => {
  const harness = new StoreHarness();
  const record = recordOf("a", "text");
  harness.store(record, { upload: "upload 1" });
  harness.written({ outcome: "bodyMissing" });
  const [fetch] = harness.take("fetch");
  assert(fetch !== undefined);
  assertEquals(fetch, { type: "fetch", token: fetch.token, record, sources, upload: "upload 1" });
  assertEquals(harness.results, []);
  harness.finish({ type: "fetched", token: fetch.token, ok: true, body: bodyOf("text") });
  const [write] = harness.take("write");
  assertEquals(write?.write, { record, body: bodyOf("text") });
});

Deno.test("store() returns the result of the write after a fetch", () => {
  const cases: readonly [WriteOutcome, string][] = [
    [{ outcome: "stored" }, "a stored"],
    [{ outcome: "superseded", previous }, "a stored"],
    [{ outcome: "full" }, "a failed"],
    [{ outcome: "bodyMissing" }, "a failed"],
  ];
  for (const [outcome, expected] of cases) {
    const harness = new StoreHarness();
    harness.store(recordOf("a", "text"));
    harness.written({ outcome: "bodyMissing" });
    for (const fetch of harness.take("fetch")) {
      harness.finish({ type: "fetched", token: fetch.token, ok: true });
    }
    harness.written(outcome);
    assertEquals(harness.events, [expected]);
  }
});

Deno.test("store() fails if no source has the body, or there is no source", () => {
  const harness = new StoreHarness();
  harness.store(recordOf("a", "text"));
  harness.written({ outcome: "bodyMissing" });
  for (const fetch of harness.take("fetch")) {
    harness.finish({ type: "fetched", token: fetch.token, ok: false });
  }
  harness.store(recordOf("b", "text"), { sources: [] });
  harness.written({ outcome: "bodyMissing" });
  assertEquals(harness.take("fetch"), []);
  const failed = { status: "failed", reason: "bodyMissing" } as const;
  assertEquals(harness.results, ["a", "b"].map((name) => ({ ...failed, records: [recordOf(name, "text")] })));
});

Deno.test("store() puts the clock above the stamp of the record", () => {
  const harness = new StoreHarness();
  const stamp = stampAt(2 ** 41);
  harness.store(recordOf("a", "text", { stamp }));
  assert(harness.clock.next(0) > stamp);
});

/** A record whose body is too large for the same message. */
function largeRecordOf(name: string): FileRecord {
  return recordOf(name, name, { size: inlineBytesMax + 1 });
}

for (
  const { kind, max, record } of [
    { kind: "small", max: smallFetchesMax, record: (name: string) => recordOf(name, name) },
    { kind: "large", max: largeFetchesMax, record: largeRecordOf },
  ]
) {
  Deno.test(`store() fetches at most ${max} ${kind} bodies at once, the others in turn`, () => {
    const harness = new StoreHarness();
    const count = max + 3;
    for (let n = 0; n < count; n++) harness.store(record(`file ${n}`));
    for (let n = 0; n < count; n++) harness.written({ outcome: "bodyMissing" });
    const fetches = [...harness.take("fetch")];
    assertEquals(fetches.length, max);
    for (let done = 1; done <= count; done++) {
      const fetch = fetches.shift();
      assert(fetch !== undefined);
      harness.finish({ type: "fetched", token: fetch.token, ok: done % 2 === 0 });
      fetches.push(...harness.take("fetch"));
      assertEquals(fetches.length, Math.min(max, count - done));
    }
    assertEquals(harness.results.length, Math.ceil(count / 2));
  });
}

Deno.test("store() fetches a body once for all records that have it", () => {
  for (const ok of [true, false]) {
    const harness = new StoreHarness();
    for (const name of ["a", "b"]) harness.store(recordOf(name, "text"));
    for (let n = 0; n < 2; n++) harness.written({ outcome: "bodyMissing" });
    const [fetch, ...others] = harness.take("fetch");
    assert(fetch !== undefined);
    assertEquals(others, []);
    harness.finish({ type: "fetched", token: fetch.token, ok });
    if (ok) harness.written({ outcome: "stored" });
    // If the fetch succeeded, the store has the body for both records. If not, the body is fetched again for the second
    // one.
    harness.written({ outcome: ok ? "stored" : "bodyMissing" });
    assertEquals(harness.take("fetch").length, ok ? 0 : 1);
    assertEquals(harness.events, ok ? ["a stored", "b stored"] : ["a failed"]);
  }
});

Deno.test("store() calls `onMoving` for all records that wait for the same body", () => {
  const harness = new StoreHarness();
  const moving: string[] = [];
  for (const name of ["a", "b"]) {
    const onMoving = () => moving.push(name);
    const application = { record: recordOf(name, "text"), sources, onMoving };
    harness.step(() => harness.localStore.store(application, () => {}));
  }
  for (let n = 0; n < 2; n++) harness.written({ outcome: "bodyMissing" });
  const [fetch] = harness.take("fetch");
  harness.step(() => harness.effects.noteMoving(fetch?.token ?? 0));
  assertEquals(moving, ["a", "b"]);
});

Deno.test("small and large bodies do not wait for each other", () => {
  const harness = new StoreHarness();
  for (let n = 0; n < largeFetchesMax; n++) harness.store(largeRecordOf(`large ${n}`));
  for (let n = 0; n < smallFetchesMax; n++) harness.store(recordOf(`small ${n}`, `text ${n}`));
  for (let n = 0; n < largeFetchesMax + smallFetchesMax; n++) {
    harness.written({ outcome: "bodyMissing" });
  }
  assertEquals(harness.take("fetch").length, largeFetchesMax + smallFetchesMax);
});

Deno.test("a body that is arriving does not wait for bodies that are pulled", () => {
  const harness = new StoreHarness();
  for (let n = 0; n < largeFetchesMax; n++) harness.store(largeRecordOf(`pulled ${n}`));
  for (let n = 0; n < 2; n++) harness.store(largeRecordOf(`put ${n}`), { upload: `upload ${n}`, kind: "write" });
  for (let n = 0; n < largeFetchesMax + 2; n++) harness.written({ outcome: "bodyMissing" });
  const uploads = harness.take("fetch").map(({ upload }) => upload).filter(Boolean);
  assertEquals(uploads, ["upload 0", "upload 1"]);
});

Deno.test("bodies that are pulled do not wait for bodies that are arriving", () => {
  const harness = new StoreHarness();
  for (let n = 0; n < largeFetchesMax; n++) {
    harness.store(largeRecordOf(`put ${n}`), { upload: `upload ${n}`, kind: "write" });
  }
  harness.store(largeRecordOf("pulled"));
  for (let n = 0; n <= largeFetchesMax; n++) harness.written({ outcome: "bodyMissing" });
  assertEquals(harness.take("fetch").length, largeFetchesMax + 1);
});

Deno.test("the local store is idle when no write, and no fetch, is under way", () => {
  const harness = new StoreHarness();
  const isIdle: boolean[] = [harness.localStore.isIdle];
  harness.store(recordOf("a", "text"));
  harness.store(recordOf("b", "text"));
  isIdle.push(harness.localStore.isIdle);
  harness.written({ outcome: "stored" });
  harness.written({ outcome: "bodyMissing" });
  isIdle.push(harness.localStore.isIdle);
  for (const fetch of harness.take("fetch")) {
    harness.finish({ type: "fetched", token: fetch.token, ok: true });
  }
  isIdle.push(harness.localStore.isIdle);
  harness.written({ outcome: "stored" });
  isIdle.push(harness.localStore.isIdle);
  assertEquals(isIdle, [true, false, false, false, true]);
});
