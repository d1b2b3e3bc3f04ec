import { assertEquals } from "@std/assert";
import { MemoryRecords } from "../../lib/storage/memory/memory_records.ts";
import { DormantTable } from "../../lib/storage/database/record_table.ts";
import { openDatabase } from "../../lib/storage/database/schema.ts";
import { testInDirectory } from "./in_directory.ts";
import { bytesOf, recordOf, stampAt, tombstone } from "./sample.ts";

const max = 100;
const names = Array.from({ length: 3 * max }, (_, n) => `${n}`);
const oldFiles = names.map((name) => ({ record: recordOf(name, { stamp: 1, body: bytesOf(1) }) }));

Deno.test("MemoryRecords remembers a limited number of dropped tombstones", () => {
  const records = new MemoryRecords({ keepMs: 0 }, max);
  const context = { hasBody: () => true, hasSpaceFor: () => true };
  for (const name of names) {
    records.write(tombstone(name, 2), context);
    records.collect({ upTo: stampAt(2), limit: 1 });
  }
  const outcomes = oldFiles.map((write) => records.write(write, context).outcome);
  assertEquals(outcomes.filter((outcome) => outcome === "superseded").length, max);
});

testInDirectory("DormantTable remembers a limited number of tombstones", (directory) => {
  const database = openDatabase(`${directory}/ring.db`);
  try {
    for (let round = 0; round < 2; round++) {
      const dormant = new DormantTable(database, max);
      for (const name of names) dormant.add(tombstone(name, 2).record);
      // Adding a known name again does not evict another one.
      for (const name of names.slice(-1)) dormant.add(tombstone(name, 3).record);
      const found = oldFiles.filter(({ record }) => dormant.find(record) !== undefined);
      assertEquals(found.length, max);
    }
  } finally {
    database.close();
  }
});
