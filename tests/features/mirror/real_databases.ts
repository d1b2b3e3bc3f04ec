/** Writes and reads the SQLite database `x.db` in the folders of mirrors. */
import { assertEquals } from "@std/assert";
import { cpSync } from "node:fs";
import { basename } from "node:path";
import type { DatabaseSync } from "node:sqlite";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import { ifFound } from "../../../lib/storage/system/data_directory.ts";
import type { Owner } from "../../cli/owner.ts";

/** Opens the database of a folder, and adds a row. */
export function openAndAdd(
  owner: Owner,
  folder: string,
  { row, mode = "WAL" }: { row: string; mode?: string },
): DatabaseSync {
  const database = openSqlite(owner.path(`${folder}/x.db`));
  database.exec(`PRAGMA journal_mode = ${mode}; CREATE TABLE IF NOT EXISTS t (row); INSERT INTO t VALUES ('${row}')`);
  return database;
}

/** The rows of each database in a copy of a folder, by name. */
export function rowsIn(owner: Owner, folder: string): string[] {
  const copy = Deno.makeTempDirSync({ dir: owner.home });
  cpSync(owner.path(folder), copy, { recursive: true });
  return [...Deno.readDirSync(copy)].filter(({ name }) => name.endsWith(".db")).map(({ name }) => {
    using database = openSqlite(`${copy}/${name}`);
    assertEquals(database.prepare("PRAGMA integrity_check").get()?.integrity_check, "ok", name);
    const rows = database.prepare("SELECT row FROM t").all().map(({ row }) => row).join(" ");
    return `${name.replace(/conflict [^)]*/, "conflict")}: ${rows}`;
  }).sort();
}

/** Puts a database into a folder as a program leaves it that is killed. */
export function crashIn(owner: Owner, folder: string, options: { row: string; mode?: string }): void {
  const crashed = basename(Deno.makeTempDirSync({ dir: owner.home }));
  ifFound(() => Deno.copyFileSync(owner.path(`${folder}/x.db`), owner.path(`${crashed}/x.db`)));
  using _ = openAndAdd(owner, crashed, options);
  cpSync(owner.path(crashed), owner.path(folder), { recursive: true });
}
