import { assertEquals } from "@std/assert";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import type { RecordWrite, WriteOutcome } from "../../../lib/ring/step.ts";
import { BodyCleaner } from "../../../lib/storage/body.ts";
import { bytesOf, recordOf, sha256Of, tombstone } from "../sample.ts";

const large = bytesOf(inlineBytesMax + 1, 2);
const largeHash = sha256Of(large);
const write: RecordWrite = { record: recordOf("large", { body: large }) };

/** A store with one large body and its record. */
class Kept {
  /** The bodies that records refer to. */
  readonly references = new Set<string>();
  hasLarge = false;
  readonly cleaner = new BodyCleaner({
    isNeeded: (sha256) => this.references.has(sha256),
    remove: () => this.hasLarge = false,
    now: () => 0,
  });

  /** Stores the body before its record. */
  upload(): void {
    this.hasLarge = true;
    this.cleaner.noteArrival(largeHash);
  }

  /** Stores the body, and commits its record. */
  put(): void {
    this.upload();
    this.references.add(largeHash);
    this.cleaner.noteCommit();
    this.noteWritten("stored");
  }

  /** Commits a tombstone that replaces the record. */
  delete(): void {
    this.references.delete(largeHash);
    this.cleaner.noteCommit();
    this.cleaner.noteWritten([tombstone("large", 2)], { outcomes: [{ outcome: "stored" }], replaced: [largeHash] });
  }

  noteWritten(outcome: Exclude<WriteOutcome["outcome"], "superseded">): void {
    this.cleaner.noteWritten([write], { outcomes: [{ outcome }], replaced: [] });
  }
}

Deno.test("BodyCleaner keeps a body that was replaced until all earlier commits are durable", () => {
  const kept = new Kept();
  kept.put();
  kept.delete();
  const noteSynced = kept.cleaner.beginSync();
  assertEquals(kept.hasLarge, true);
  noteSynced();
  assertEquals(kept.hasLarge, false);
});

Deno.test("BodyCleaner does not rely on a sync that began before a commit", () => {
  const kept = new Kept();
  kept.put();
  const noteSynced = kept.cleaner.beginSync();
  kept.delete();
  noteSynced();
  assertEquals(kept.hasLarge, true);
  kept.cleaner.beginSync()();
  assertEquals(kept.hasLarge, false);
});

Deno.test("BodyCleaner remembers what is durable even if an older sync ends after a newer one", () => {
  const kept = new Kept();
  const noteLate = kept.cleaner.beginSync();
  kept.cleaner.noteCommit();
  kept.cleaner.beginSync()();
  noteLate();
  kept.upload();
  kept.noteWritten("full");
  assertEquals(kept.hasLarge, false);
});

Deno.test("BodyCleaner removes a body at once if its record was refused and everything is durable", () => {
  const kept = new Kept();
  kept.upload();
  kept.noteWritten("bodyMissing");
  assertEquals(kept.hasLarge, true, "its record may still arrive");
  kept.noteWritten("full");
  assertEquals(kept.hasLarge, false);
});

Deno.test("BodyCleaner keeps a replaced body that another upload needs again", () => {
  const kept = new Kept();
  kept.put();
  kept.delete();
  kept.upload();
  kept.cleaner.beginSync()();
  assertEquals(kept.hasLarge, true, "another record may still arrive");
  kept.references.add(largeHash);
  kept.noteWritten("stored");
  assertEquals(kept.hasLarge, true);
});
