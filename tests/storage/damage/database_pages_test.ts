/** Reads databases that SQLite refuses to read. `salvage_slow_test.ts` tests more kinds of damage with whole stores. */
import { assert, assertEquals } from "@std/assert";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import { DatabasePages, type Value } from "../../../lib/storage/damage/database_pages.ts";
import { pageBytes } from "../../../lib/storage/database/schema.ts";
import { testInDirectory } from "../in_directory.ts";

/** A row: the length of its header, four types (text of 1 byte, 2 integers of 1 byte, null), and the values. */
const row = [5, 15, 1, 1, 0, 0x61, 7, 8];

/** Writes a database with this row, changes its bytes, and reads all rows. */
function readDamaged(directory: string, damage: (database: Uint8Array, row: number) => void) {
  const path = `${directory}/test.db`;
  {
    using database = openSqlite(path);
    database.exec("CREATE TABLE t (a, b, c, d); INSERT INTO t VALUES ('a', 7, 8, NULL)");
  }
  const bytes = Deno.readFileSync(path);
  const at = bytes.findIndex((_, i) => row.every((byte, n) => bytes[i + n] === byte));
  assert(at > 0);
  damage(bytes, at);
  Deno.writeFileSync(path, bytes);
  using pages = new DatabasePages(path);
  return [...pages.rows()].filter(([type]) => type !== "table");
}

const damages: readonly { what: string; damage: (database: Uint8Array, row: number) => void; rows: Value[][] }[] = [
  { what: "every row of an undamaged database", damage: () => {}, rows: [["a", 7n, 8n, null]] },
  {
    what: "the other values if an integer ends after its row",
    damage: (database, row) => database[row + 4] = 6,
    rows: [["a", 7n, 8n, null]],
  },
  {
    what: "the other values if a text ends after its row",
    damage: (database, row) => database[row + 3] = 99,
    rows: [["a", 7n, null, null]],
  },
  {
    what: "all rows if the page size in the header is damaged",
    damage: (database) => database.fill(0, 16, 18),
    rows: [["a", 7n, 8n, null]],
  },
];

for (const { what, damage, rows } of damages) {
  testInDirectory(`DatabasePages returns ${what}`, (directory) => {
    assertEquals(readDamaged(directory, damage), rows);
  });
}

testInDirectory("DatabasePages ignores a damaged page number in the log", (directory) => {
  const path = `${directory}/test.db`;
  using database = openSqlite(path);
  database.exec("PRAGMA journal_mode = WAL; CREATE TABLE t (a); INSERT INTO t VALUES (7)");
  const copy = `${directory}/copy.db`;
  Deno.copyFileSync(path, copy);
  const log = Deno.readFileSync(`${path}-wal`);
  // Damages the page number of the second page in the log. The row is in a later page.
  new DataView(log.buffer).setUint32(32 + 24 + pageBytes, 0xf0000000);
  Deno.writeFileSync(`${copy}-wal`, log);
  using pages = new DatabasePages(copy);
  assertEquals([...pages.rows()].filter(([type]) => type !== "table"), [[7n]]);
});
