/** The saved facts about the files that a server lacks. */
import { assertEquals } from "@std/assert";
import { openSqlite } from "../../lib/runtime/system/sqlite.ts";
import { stampAt, stampZero } from "../../lib/ring/stamp.ts";
import { openDiskStore } from "../../lib/storage/disk/open_disk_store.ts";
import { formatVersion } from "../../lib/storage/database/schema.ts";
import { testInDirectory } from "./in_directory.ts";

const ring = { incarnation: 1, members: [], stampCeiling: stampZero };
const completeness = { lacks: [{ id: "b".repeat(32), files: 207 }], collectedUpTo: stampAt(5) };

testInDirectory("a store keeps a lack without another format, and opens although the facts are damaged", (path) => {
  const reopen = (saved?: typeof ring & { completeness?: typeof completeness }) => {
    const store = openDiskStore(path);
    try {
      const found = store.load().completeness;
      if (saved !== undefined) store.save(saved);
      return found;
    } finally {
      store.close();
    }
  };
  const full = { ...ring, completeness };
  assertEquals([reopen(full), reopen(ring), reopen(full)], [undefined, completeness, undefined]);
  {
    using database = openSqlite(`${path}/ring.db`);
    assertEquals(database.prepare("PRAGMA user_version").get()?.user_version, formatVersion);
    database.prepare("UPDATE completeness SET facts = substr(facts, 2)").run();
  }
  assertEquals(reopen(), undefined);
});
