/** A stand-in for the `node:sqlite` of Deno 2.9.7 and later, which refuses a path that has a symbolic link in it. */
import { lstatSync } from "node:fs";
import { dirname, resolve } from "node:path";
import process from "node:process";

export class DatabaseSync extends process.getBuiltinModule("node:sqlite").DatabaseSync {
  constructor(path, options = {}) {
    if (path !== ":memory:" && hasLink(resolve(path))) throw new Error(`unable to open database file: ${path}`);
    super(path, options);
  }
}

function hasLink(path) {
  if (Deno.permissions.querySync({ name: "read", path }).state !== "granted" || path === dirname(path)) return false;
  return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() || hasLink(dirname(path));
}
