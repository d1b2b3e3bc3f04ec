/** Opening databases. `tests/e2e/build/compiled_environment_test.ts` plays a Deno that refuses symbolic links. */
import { assertEquals, assertThrows } from "@std/assert";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import { needs } from "../../support/permission.ts";
import { TempDirectory } from "../../support/temp_directory.ts";

Deno.test("a database behind a symbolic link is created, and opened again", needs("read", "write"), () => {
  using directory = new TempDirectory();
  Deno.mkdirSync(`${directory.path}/disk`);
  Deno.symlinkSync("disk", `${directory.path}/link`);
  {
    using created = openSqlite(`${directory.path}/link/a.db`);
    created.exec("PRAGMA user_version = 7");
  }
  Deno.symlinkSync("link/a.db", `${directory.path}/b.db`);
  using opened = openSqlite(`${directory.path}/b.db`, { readOnly: true });
  assertEquals(opened.prepare("PRAGMA user_version").get()?.user_version, 7);
  assertThrows(() => openSqlite(`${directory.path}/missing/a.db`), Error, "unable to open database file");
});

function* sourcesIn(folder: URL): Generator<URL> {
  for (const { name, isDirectory } of Deno.readDirSync(folder)) {
    if (isDirectory) yield* sourcesIn(new URL(`${name}/`, folder));
    else if (name.endsWith(".ts")) yield new URL(name, folder);
  }
}

Deno.test("the program opens every database through openSqlite()", needs("read"), () => {
  const lib = new URL("../../../lib/", import.meta.url);
  const opening = sourcesIn(lib).filter((url) => Deno.readTextFileSync(url).includes("new DatabaseSync("));
  assertEquals(opening.map(({ href }) => href.slice(lib.href.length)).toArray(), ["runtime/system/sqlite.ts"]);
});
