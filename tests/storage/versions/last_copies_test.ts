/** The default protection of last copies, in a store whose memory is full. */
import { assertEquals } from "@std/assert";
import { withFacts } from "../../../lib/protocol/records/facts.ts";
import { type FileRecord, tombstoneOf } from "../../../lib/ring/file_record.ts";
import { stampAt } from "../../../lib/ring/stamp.ts";
import { sha256Of } from "../../../lib/storage/body.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { LastCopies } from "../../../lib/storage/versions/last_copies.ts";
import { testInDirectory } from "../in_directory.ts";
import { bytesOf, inline } from "../sample.ts";

const dayMs = 86_400_000;
const fileBytes = 60_000;

/** A store with space for three and a half files. */
class SmallStore {
  date = Date.UTC(2027, 0, 1);
  readonly lastCopies = new LastCopies();
  readonly store = new MemoryStore("a".repeat(32), {
    bytesMax: 3.5 * fileBytes,
    versions: { lastCopies: this.lastCopies, date: () => this.date, now: () => this.date, keepMs: 365 * dayMs },
  });

  put(name: string, { what = "put it" } = {}): boolean {
    const body = new TextEncoder().encode(`${++this.date}`.padEnd(fileBytes));
    const [stamp, more] = [stampAt(this.date), withFacts(undefined, { what })];
    const record: FileRecord = { name, stamp, more, size: fileBytes, sha256: sha256Of(body), contentType: "" };
    return this.store.write([{ record, body }])[0]?.outcome === "stored";
  }

  delete(name: string): void {
    this.store.write([{ record: tombstoneOf(name, stampAt(++this.date)) }]);
  }

  /** Fills the store, and deletes one of the files. */
  fill(): this {
    for (const name of ["a", "b", "dumps/1"]) this.put(name);
    this.delete("dumps/1");
    return this;
  }
}

Deno.test("a deleted file is protected for seven days", () => {
  const small = new SmallStore().fill();
  small.date += 6.9 * dayMs;
  assertEquals(small.put("c"), false);
  small.date += 0.2 * dayMs;
  assertEquals(small.put("c"), true);
});

Deno.test("a folder whose rotation was accepted is not protected", () => {
  const small = new SmallStore().fill();
  small.lastCopies.rotatingFolders = ["dumps/"];
  assertEquals(small.put("c"), true);
});

Deno.test("a larger server takes over only the copies that had ended when it answered", () => {
  const small = new SmallStore().fill();
  small.lastCopies.keptElsewhereUntil = small.date - 1;
  assertEquals(small.put("c"), false);
  small.lastCopies.keptElsewhereUntil = small.date;
  assertEquals(small.put("c"), true);
});

for (const [days, fits] of [[1, true], [31, false]] as const) {
  Deno.test(`a write ${fits ? "evicts" : "keeps"} the older version of its name that had stood for ${days} d`, () => {
    const small = new SmallStore();
    small.put("a");
    small.put("photo");
    small.date += days * dayMs;
    small.put("photo");
    assertEquals(small.put("photo"), fits);
  });
}

Deno.test("an older version stays for the write of another name, unless a deploy has replaced it", () => {
  for (const what of ["put it", "sync it"]) {
    const small = new SmallStore();
    for (const name of ["a", "page", "page"]) small.put(name, { what });
    assertEquals(small.put("c"), what === "sync it");
  }
});

testInDirectory("--keep-at-least refuses no dump that has rotated since before the flag", (directory) => {
  let date = Date.now();
  for (const keepAtLeastMs of [0, 7 * dayMs]) {
    const versions = { keepAtLeastMs, date: () => date, now: () => date };
    const store = openDiskStore(directory, { versions, quota: { bytesMax: 100_000 } });
    using _ = { [Symbol.dispose]: () => store.close() };
    for (let night = 0; night < 10; night++) {
      date += dayMs;
      assertEquals(store.lacksSpaceFor("dump", 32_000), undefined, `night ${night} with ${keepAtLeastMs} ms`);
      store.write([inline("dump", { stamp: date, body: bytesOf(32_000, date % 2 ** 31) })]);
    }
  }
});
