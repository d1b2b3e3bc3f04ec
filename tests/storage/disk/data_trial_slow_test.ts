import { assertEquals, assertThrows } from "@std/assert";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { tryData } from "../../../lib/storage/disk/data_trial.ts";
import { deltasFormat, formatVersion } from "../../../lib/storage/database/schema.ts";
import { StoreOpenError } from "../../../lib/storage/store.ts";
import { contentsOf, inline } from "../sample.ts";
import { testInDirectory, visit } from "../in_directory.ts";

testInDirectory("tryData() opens the data of a running server without changing them", (directory) => {
  const store = openDiskStore(directory, { copyBytes: 64 * 1024 });
  try {
    const names = () => [...Deno.readDirSync(directory)].map(({ name }) => name).sort();
    const before = names();
    // The newest files are in the log, and some of them are copied into the database meanwhile.
    for (let count = 1; count <= 12; count++) {
      store.write([inline(`file ${count}`, { body: new Uint8Array(10_000).fill(count) })]);
      const { files, format, ownFormat } = tryData(directory);
      assertEquals([files, format, ownFormat], [count, formatVersion, formatVersion]);
    }
    assertEquals(names(), before);
    assertEquals(contentsOf(store).records.length, 12);
  } finally {
    store.close();
  }
});

testInDirectory("tryData() refuses newer data, and an empty directory", async (directory) => {
  assertThrows(() => tryData(directory), StoreOpenError, "There are no data of a ring server");
  await visit(directory, () => {});
  const database = openSqlite(`${directory}/ring.db`);
  database.exec(`CREATE TABLE later (a); PRAGMA user_version = ${deltasFormat + 1}`);
  database.close();
  assertThrows(
    () => tryData(directory),
    StoreOpenError,
    `another version of ring wrote it (format ${deltasFormat + 1})`,
  );
});
