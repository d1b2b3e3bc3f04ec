/** Tests for every store: a body that several records and versions share stays until the last of them is gone. */
import { assertEquals } from "@std/assert";
import { besideFolder, inlineBytesMax, purgedFolder } from "../../lib/ring/file_record.ts";
import { stampLast } from "../../lib/ring/stamp.ts";
import type { RecordWrite } from "../../lib/ring/step.ts";
import type { Store } from "../../lib/storage/store.ts";
import { keptBody } from "../../lib/storage/store_rules.ts";
import { besideMs, keepMsDefault, versionsMax } from "../../lib/storage/version_rules.ts";
import fc from "../property.ts";
import { putBeside } from "./change_suite.ts";
import { bytesOf, inline, recordOf, tombstone, upload } from "./sample.ts";
import type { SuiteOptions } from "./store_suite.ts";

/** A body that is copied to the row of a version, one that stays in its row, and one in a file. */
const contents = [bytesOf(15), bytesOf(3000), bytesOf(inlineBytesMax + 1)] as const;
const [tiny, small] = contents;

/** Something that happens to a store. */
type Step =
  | { readonly do: "put" | "copy" | "late"; readonly name: string; readonly content: number }
  | { readonly do: "delete" | "purge" | "churn"; readonly name: string }
  | { readonly do: "stage"; readonly content: number }
  | { readonly do: "wait"; readonly ms: number }
  | { readonly do: "collect" };

/** Defines the tests for the store called `name`. */
export function testSharedBodies(name: string, { open, ignore = false }: SuiteOptions): void {
  /** Plays steps on a new store, and checks after each that every record and version has its body. */
  async function play(steps: readonly Step[]): Promise<void> {
    const clock = { now: Date.UTC(2026, 0) };
    using opened = open({ versions: { evenMs: 0, date: () => clock.now } });
    for (const step of steps) {
      await playStep(step, { store: opened.store, clock });
      assertEquals(withoutBody(opened.store), [], `after ${JSON.stringify(step)}`);
    }
  }

  function test(what: string, fn: () => Promise<void>): void {
    Deno.test({ name: `${name} ${what}`, ignore, fn });
  }

  for (const [content, { length }] of [tiny, small].entries()) {
    const put = (name: string): Step => ({ do: "put", name, content });
    const remove = (name: string): Step => ({ do: "delete", name });

    test(`keeps a file of ${length} bytes when two deleted copies expire together`, () =>
      play([...["a", "b", "c"].map(put), remove("a"), remove("c"), wait(keepMsDefault)]));

    test(`keeps a file of ${length} bytes when two versions with its content are purged`, () =>
      play([put("a"), put("b"), put("a"), remove("a"), { do: "purge", name: "a" }]));
  }

  test("has the body of each record and version in random histories with three contents", () =>
    fc.assert(fc.asyncProperty(fc.array(arbitraryStep(), { maxLength: 40, size: "max" }), play), {
      numRuns: 25,
    }));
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
    weighted(30, fc.record({ do: fc.constantFrom("put", "put", "copy", "late"), name, content })),
    weighted(18, fc.record({ do: fc.constantFrom("delete", "delete", "purge"), name })),
    weighted(1, fc.record({ do: fc.constant("churn"), name })),
    weighted(4, fc.record({ do: fc.constant("stage"), content })),
    weighted(6, fc.constantFrom(besideMs, keepMsDefault).map(wait)),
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
  if (isLarge && step.do !== "copy") await upload(store, body);
  const writeOf = (name: string, stamp: number): RecordWrite =>
    isLarge ? { record: recordOf(name, { stamp, body }) } : inline(name, { stamp, body });
  switch (step.do) {
    case "put":
      return void store.write([writeOf(step.name, stamp)]);
    case "late":
      return void store.write([writeOf(step.name, stamp - 25)]);
    case "copy":
      return void store.write([{ record: recordOf(step.name, { stamp, body }) }]);
    case "delete":
      return void store.write([tombstone(step.name, stamp)]);
    case "purge":
      store.write([inline(purgedFolder + step.name, { stamp, body: bytesOf(0) })]);
      return await store.sync();
    case "churn":
      return void store.write(Array.from(
        { length: versionsMax + 2 },
        (_, i) => inline(step.name, { stamp: ++clock.now, body: i % 3 === 0 ? small : tiny }),
      ));
    case "stage":
      return void putBeside(store, body);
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
    ...store.versions({ limit, prefix: besideFolder }),
  ].filter((record) => keptBody(record) !== undefined && !store.hasBody(record.sha256))
    .map(({ name }) => name);
}
