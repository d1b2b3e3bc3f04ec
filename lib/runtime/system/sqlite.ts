/** Opens SQLite databases. From Deno 2.9.7 on, `node:sqlite` refuses a path that has a symbolic link anywhere in it. */
import { basename, dirname } from "node:path";
import { DatabaseSync, type DatabaseSyncOptions } from "node:sqlite";
import { ignoring } from "../errors.ts";
import { isGranted } from "../permissions.ts";
import { realPath } from "./files.ts";

/**
 * Opens the database at a path, which need not exist yet, or `:memory:`.
 *
 * @throws {Error} The error of SQLite.
 */
export function openSqlite(path: string, options: DatabaseSyncOptions = {}): DatabaseSync {
  return new DatabaseSync(path === ":memory:" ? path : withoutLinks(path), options);
}

/** The real path of a file. Returns `path` itself if that cannot be found or used: SQLite then reports the reason. */
function withoutLinks(path: string): string {
  const real = ignoring([Error], () => realPath(path)) ??
    ignoring([Error], () => `${realPath(dirname(path))}/${basename(path)}`);
  // A program that embeds a server may have the permission only for the link.
  return real !== undefined && isGranted({ name: "read", path: real }) ? real : path;
}
