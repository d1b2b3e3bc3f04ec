/**
 * A program that has the database of its argument open, without a lock. It runs each chunk of its input as SQL, and
 * answers with a line. This needs a process of its own: within one process, SQLite knows its locks without the kernel.
 */
import { existsSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";

const [path = ""] = Deno.args;
using database = new DatabaseSync(path);
for await (const sql of Deno.stdin.readable.pipeThrough(new TextDecoderStream())) {
  database.exec(sql);
  // Closing any handle of a file ends the POSIX locks of the process on that file.
  if (existsSync(path)) Deno.readFileSync(path);
  console.log();
}
