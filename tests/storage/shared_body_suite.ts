/** Tests for every store: a body that several records and versions share stays until the last of them is gone. */
import { assertEquals } from "@std/assert";
import { inlineBytesMax, purgedFolder, stagingFolder } from "../../lib/ring/file_record.ts";
import { stampLast } from "../../lib/ring/stamp.ts";
import type { RecordWrite } from "../../lib/ring/step.ts";
import type { Store } from "../../lib/storage/store.ts";
import { keptBody } from "../../lib/storage/store_rules.ts";
import { keepMsDefault, stagedMs, versionsMax } from "../../lib/storage/versions/version_rules.ts";
import fc from "../support/property.ts";
import { changeOf, putStaged } from "./change_suite.ts";
import { bytesOf, inline, recordOf, sha256Of, tombstone, upload } from "./sample.ts";
import type { SuiteOptions } from "./store_suite.ts";

/** A body that is copied to the row of a version, one that stays in its row, and one in a file. */
const contents = [bytesOf(15), bytesOf(3000), bytesOf(inlineBytesMax + 1)] as const;
const [tiny, small] = contents;

/** Something that happens to a store. */
type Step =
  | { readonly do: "put" | "copy" | "late" | "change"; readonly name: string; readonly content: number }
  | { readonly do: "delete" | "purge" | "churn"; readonly name: string }
  | { readonly do: "stage"; readonly content: number }
  | { readonly do: "wait"; readonly ms: number }
  | { readonly do: "collect" };

/** Defines the tests for the store called `name`. */
export function testSharedBodies(name: string, { open, ignore = false }: SuiteOptions): void {
  /** Plays steps on a new store, and checks after each that every record and version has its body. */
  async function play(steps: readonly Step[]): Promise<void> {
    const clock = { now: Date.UTC(2026, 0) };
    using opened = open({ versions: { date: () => clock.now, now: () => clock.now } });
    for (const step of steps) {
      await playStep(step, { store: opened.store, clock });
      // The check would put the change in place.
      if (step.do === "change") continue;
      assertEquals(withoutBody(opened.store), [], `after ${JSON.stringify(step)}`);
    }
  }

  for (const [content, { length }] of [tiny, small].entries()) {
    const put = (name: string): Step => ({ do: "put", name, content });
    const remove = (name: string): Step => ({ do: "delete", name });

    Deno.test(
      `${name} keeps a file of ${length} bytes when two deleted copies expire together`,
      { ignore },
      () => play([...["a", "b", "c"].map(put), remove("a"), remove("c"), wait(keepMsDefault)]),
    );

    Deno.test(
      `${name} keeps a file of ${length} bytes when two versions with its content are purged`,
      { ignore },
      () => play([put("a"), put("b"), put("a"), remove("a"), { do: "purge", name: "a" }]),
    );
  }

  /** Makes a change with one file, and checks that its body is stored when the change is in place. */
  async function playChange(change: (store: Store, now: number) => Promise<void>): Promise<void> {
    const now = Date.UTC(2026, 0);
    using opened = open({ versions: { date: () => now } });
    await change(opened.store, now);
    while (opened.store.applyChange());
    await opened.store.sync();
    assertEquals(withoutBody(opened.store), []);
  }

  const keepsBody = `${name} keeps the body of a file of a change`;

  Deno.test(
    `${keepsBody} that restores a version which is thinned out by this change`,
    { ignore },
    () =>
      playChange(async (store, now) => {
        const bodyAt = (i: number) => bytesOf(15, i);
        // The version that lasted for the shortest time is thinned out first.
        const stampAt = (i: number) => now + 1000 * i + (i === 5 ? 999 : 0);
        for (let i = 0; i <= versionsMax; i++) {
          store.write([inline("a", { stamp: stampAt(i), body: bodyAt(i) })]);
        }
        await store.sync();
        store.write([changeOf([recordOf("a", { stamp: stampAt(200), body: bodyAt(5) })])]);
      }),
  );

  Deno.test(
    `${keepsBody} whose source is purged before the change is in place`,
    { ignore },
    () =>
      playChange(async (store, now) => {
        store.write([inline("a", { stamp: now + 1, body: tiny }), tombstone("a", now + 2)]);
        await store.sync();
        store.write([changeOf([recordOf("b", { stamp: now + 3, body: tiny })])]);
        store.write([inline(`${purgedFolder}a`, { stamp: now + 4, body: bytesOf(0) })]);
      }),
  );

  Deno.test(
    `${keepsBody} whose large body was released just before`,
    { ignore },
    () =>
      playChange(async (store, now) => {
        const [, , body] = contents;
        await upload(store, body);
        store.write([{ record: recordOf("a", { stamp: now + 1, body }) }, tombstone("a", now + 2)]);
        store.write([inline(`${purgedFolder}a`, { stamp: now + 3, body: bytesOf(0) })]);
        // A store in memory has removed the body already, so the caller would fetch it.
        if (!store.hasBody(sha256Of(body))) return;
        store.write([changeOf([recordOf("b", { stamp: now + 4, body })])]);
        await store.sync();
      }),
  );

  Deno.test(
    `${name} has the body of each record and version in random histories with three contents`,
    { ignore },
    () => fc.assert(fc.asyncProperty(fc.array(arbitraryStep(), { maxLength: 40, size: "max" }), play), { numRuns: 25 }),
  );
}

function wait(ms: number): Step {
  return { do: "wait", ms };
}

function arbitraryStep(): fc.Arbitrary<Step> {
  const name = fc.constantFrom("a", "b", "c", "d");
  // Mostly one content, so that many rows share it.
  const content = fc.constantFrom(0, 0, 0, 0, 1, 1, 2);
  const weighted = (weight: number, arbitrary: fc.Arbitrary<Step>) => ({ weight, arbitrary });
  return fc.oneof(
    weighted(30, fc.record({ do: fc.constantFrom("put", "put", "copy", "late", "change"), name, content })),
    weighted(18, fc.record({ do: fc.constantFrom("delete", "delete", "purge"), name })),
    weighted(1, fc.record({ do: fc.constant("churn"), name })),
    weighted(4, fc.record({ do: fc.constant("stage"), content })),
    weighted(6, fc.constantFrom(stagedMs, keepMsDefault).map(wait)),
    weighted(2, fc.constant({ do: "collect" })),
  );
}

async function playStep(
  step: Step,
  { store, clock }: { readonly store: Store; readonly clock: { now: number } },
): Promise<void> {
  const stamp = clock.now += 10;
  const body = "content" in step ? contents[step.content] ?? tiny : tiny;
  const isLarge = body.length > inlineBytesMax;
  if (isLarge && step.do !== "copy" && step.do !== "change") await upload(store, body);
  const writeOf = (name: string, stamp: number): RecordWrite =>
    isLarge ? { record: recordOf(name, { stamp, body }) } : inline(name, { stamp, body });
  switch (step.do) {
    case "put":
      return void store.write([writeOf(step.name, stamp)]);
    case "late":
      return void store.write([writeOf(step.name, stamp - 25)]);
    case "copy":
      return void store.write([{ record: recordOf(step.name, { stamp, body }) }]);
    case "change":
      // The next steps happen before its record is in the table.
      if (!store.hasBody(sha256Of(body))) return;
      return void store.write([changeOf([recordOf(step.name, { stamp, body })])]);
    case "delete":
      return void store.write([tombstone(step.name, stamp)]);
    case "purge":
      store.write([inline(purgedFolder + step.name, { stamp, body: bytesOf(0) })]);
      return await store.sync();
    case "churn":
      return void store.write(
        Array.from(
          { length: versionsMax + 2 },
          (_, i) => inline(step.name, { stamp: ++clock.now, body: i % 3 === 0 ? small : tiny }),
        ),
      );
    case "stage":
      return void putStaged(store, body);
    case "wait":
      clock.now += step.ms + 1;
      store.keepVersions([]);
      return await store.sync();
    case "collect":
      return void store.collect({ upTo: stampLast, limit: 10 });
  }
}

/** The names of the records, versions and staged files whose bodies are missing. */
function withoutBody(store: Store): string[] {
  const limit = 1000;
  return [
    ...store.scan({ limit, tombstones: false }),
    ...store.versions({ limit }),
    ...store.versions({ limit, prefix: stagingFolder }),
  ].filter((record) => keptBody(record) !== undefined && !store.hasBody(record.sha256)).map(({ name }) => name);
}
