/** The most files in one command. */
import { assertEquals, assertRejects } from "@std/assert";
import { collectFiles } from "../../lib/client/files_limit.ts";
import { RingError } from "../../lib/client/ring_error.ts";
import { findLocalFiles } from "../../lib/sync/folder/local_files.ts";
import { ArgumentError } from "../../lib/sync/local_error.ts";
import { testInDirectory } from "../storage/in_directory.ts";

Deno.test("a list with too many files is refused before its rest is read", async () => {
  let read = 0;
  async function* list(count: number) {
    for (read = 0; read < count;) yield await Promise.resolve(++read);
  }
  assertEquals(await collectFiles(list(3), 3), [1, 2, 3]);
  await assertRejects(() => collectFiles(list(100), 3), RingError, "at most 3 files");
  assertEquals(read, 4);
});

testInDirectory("a folder with too many files is refused as a whole", async (folder) => {
  await Deno.mkdir(`${folder}/a/b`, { recursive: true });
  for (const name of ["1", "a/2", "a/b/3"]) await Deno.writeTextFile(`${folder}/${name}`, "");
  assertEquals((await findLocalFiles([folder], { filesMax: 3 })).files.length, 3);
  await assertRejects(() => findLocalFiles([folder], { filesMax: 2 }), ArgumentError, "at most 2 files");
});
