/** The list of a backup: what a folder cannot hold. */
import { assertEquals, assertRejects } from "@std/assert";
import { emptySha256 } from "../../../lib/ring/file_record.ts";
import {
  type BackedFile,
  backupListName,
  readBackupList,
  writeBackupList,
} from "../../../lib/sync/folder/backup_list.ts";
import { LocalError } from "../../../lib/sync/local_error.ts";
import { testInDirectory } from "../../storage/in_directory.ts";

const file: BackedFile = {
  name: "a/ü.txt",
  path: "a/ü.txt",
  size: 5,
  sha256: "9f".repeat(32),
  contentType: "text/plain; charset=utf-8",
  modified: Date.parse("2026-12-21T01:02:03.004Z"),
};

const files: readonly BackedFile[] = [
  file,
  { ...file, name: "about", path: "about.file", more: '{"acl":"private","meta":{"by":"Ada"}}' },
  { ...file, name: "late", path: "late", isPending: true },
  { ...file, name: "_ring/folders/new", path: "_ring/folders/new", sha256: emptySha256, text: "" },
];

testInDirectory("the list of a backup is read as it was written", async (folder) => {
  assertEquals(await readBackupList(folder), undefined);
  await writeBackupList(folder, files);
  assertEquals(await readBackupList(folder), files);
});

testInDirectory("the list of a backup is read after an editor of Windows has saved it", async (folder) => {
  await writeBackupList(folder, files);
  const path = `${folder}/${backupListName}`;
  const text = `\ufeff${(await Deno.readTextFile(path)).replaceAll("\n", "\r\n")}\r\n`;
  await Deno.writeTextFile(path, text);
  assertEquals(await readBackupList(folder), files);
  await Deno.writeFile(path, new Uint8Array(Uint16Array.from(text, (c) => c.charCodeAt(0)).buffer));
  assertEquals(await readBackupList(folder), files);
});

testInDirectory("the kind of a command in a list of release 2.0.0 is no fact of the file", async (folder) => {
  await writeBackupList(folder, [{ ...file, more: '{"kind":{"type":"put","of":"m3xk2j9a0b"}}' }]);
  assertEquals(await readBackupList(folder), [file]);
});

testInDirectory("a list with 3,000 files is written and read in parts", async (folder) => {
  const many = Array.from({ length: 3000 }, (_, index) => ({ ...file, name: `ü${index}` }));
  await writeBackupList(folder, many);
  assertEquals((await readBackupList(folder))?.map(({ name }) => name), many.map((f) => f.name));
});

testInDirectory("a damaged list is refused with the number of its line", async (folder) => {
  await writeBackupList(folder, files);
  const path = `${folder}/${backupListName}`;
  const lines = (await Deno.readTextFile(path)).split("\n");
  const cases: readonly (readonly [string, string])[] = [
    ['{"name":"a"', "line 3 is damaged (it is not JSON)"],
    ['{"name":"a"}', "line 3 is damaged"],
    [lines[2]?.replace("about.file", "../about") ?? "", '".." may not be a segment'],
    ['{"ringbackup":2}', "a newer release of ring has written it"],
  ];
  for (const [line, message] of cases) {
    await Deno.writeTextFile(path, lines.with(2, line).join("\n"));
    await assertRejects(() => readBackupList(folder), LocalError, message);
  }
  // An umlaut in Latin-1, as old editors save it.
  await Deno.writeFile(path, Uint8Array.from(lines.join("\n"), (c) => c.charCodeAt(0)));
  await assertRejects(() => readBackupList(folder), LocalError, "it is not UTF-8");
});
