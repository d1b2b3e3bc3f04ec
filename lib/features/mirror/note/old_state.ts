/** Converts the database of a mirror (`lib/features/mirror/note/state.ts`) when it is opened. */
import type { DatabaseSync } from "node:sqlite";

/** Converts a state whose missing tables have been created. Changes nothing in a state of today. */
export function convertMirrorState(database: DatabaseSync): void {
  // The first mirrors did not know which files are executable, or were put from this folder.
  if (database.prepare("PRAGMA table_info(files)").all().every(({ name }) => name !== "own")) {
    database.exec(`
      BEGIN;
      ALTER TABLE files ADD executable INTEGER DEFAULT 0; ALTER TABLE files ADD own INTEGER DEFAULT 0;
      COMMIT;`);
  }
  // The private folders were in an object, by their inodes.
  database.exec(`
    UPDATE facts SET value = (SELECT json_group_array(folder.value) FROM json_each(facts.value) AS folder)
    WHERE name = 'privateFolders' AND value LIKE '{%'`);
}
