/**
 * Runs a bundle as a script, and keeps its compiled code for the next start.
 *
 * Before Deno imports a module, it parses it with a parser of its own, and never frees that memory: 65 MiB for a
 * server. A module also loads all its `node:` imports at once. A script has neither cost.
 *
 * V8 runs compiled code without checking it. So a file of the cache is used only if
 *
 * 1. it and its folder belong to this user, and are closed to all others, and
 * 2. it begins with the SHA-256 of the script and the code.
 *
 * In all other cases, and after any error of the disk, V8 compiles the script again.
 */
import type { Script } from "node:vm";
import { ignoring } from "../../runtime/errors.ts";

/** A file with compiled code. Its folder need not exist. */
export interface CodeCache {
  readonly folder: string;
  readonly name: string;
}

const digestBytes = 32;

/** Modules that most commands import, and few call. Together they take a tenth of the time of `ring get`. */
const lateModules = ["node:fs", "node:net", "node:tls", "node:zlib"];

/** Makes a script of a CommonJS bundle. Its lines keep their numbers. `lib/runtime/bundle_url.ts` reads `scriptUrl`. */
export function wrapScript(bundle: string): string {
  return `(function (module, require, scriptUrl) { "use strict"; ${bundle}\nreturn module.exports; })\n`;
}

/** Runs a script that {@linkcode wrapScript} has made, and returns its exports. */
export function runScript<Exports>(url: URL, cache?: CodeCache): Exports {
  const source = Deno.readFileSync(url);
  const cachedData = cache && ignoring([Error], () => readCode(cache, source));
  // Not imported: `start.js --permissions` would take three times as long.
  const { Script } = process.getBuiltinModule("node:vm");
  const script = new Script(new TextDecoder().decode(source), { filename: url.href, cachedData });
  if (cache !== undefined && (cachedData === undefined || script.cachedDataRejected)) {
    writeCodeAtExit(cache, { script, source });
  }
  return script.runInThisContext()({}, requireModule, url.href);
}

/** Returns a `node:` module. For a late one, returns an object that fetches each export at its first use. */
function requireModule(name: string): unknown {
  if (!lateModules.includes(name)) return process.getBuiltinModule(name);
  const fetchExport = (_: object, key: string, exports: object): unknown => {
    const value: unknown = Reflect.get(process.getBuiltinModule(name) ?? {}, key);
    Object.defineProperty(exports, key, { value });
    return value;
  };
  return Object.create(new Proxy({}, { get: fetchExport }));
}

function readCode({ folder, name }: CodeCache, source: Uint8Array): Uint8Array | undefined {
  if (!isPrivate(Deno.lstatSync(folder))) return undefined;
  using file = Deno.openSync(`${folder}/${name}`);
  // Checks the open file, as somebody may have replaced the folder meanwhile.
  const info = file.statSync();
  if (!isPrivate(info)) return undefined;
  const bytes = new Uint8Array(info.size);
  file.readSync(bytes);
  const code = bytes.subarray(digestBytes);
  return digestOf(source, code).every((byte, at) => byte === bytes[at]) ? code : undefined;
}

/** V8 compiles a function at its first call. So only the code after a successful command has all that it needs. */
function writeCodeAtExit({ folder, name }: CodeCache, { script, source }: { script: Script; source: Uint8Array }) {
  const write = () => {
    if (Deno.exitCode !== 0) return;
    Deno.mkdirSync(folder, { recursive: true, mode: 0o700 });
    if (!isPrivate(Deno.lstatSync(folder))) return;
    ignoring([Deno.errors.NotFound], () => Deno.removeSync(`${folder}/${name}`));
    using file = Deno.openSync(`${folder}/${name}`, { createNew: true, write: true, mode: 0o600 });
    const code = script.createCachedData();
    for (const bytes of [digestOf(source, code), code]) file.writeSync(bytes);
  };
  addEventListener("unload", () => ignoring([Error], write));
}

/** Never true on Windows, where Deno does not know who may write a file. */
function isPrivate({ uid, mode }: Deno.FileInfo): boolean {
  return uid !== null && uid === Deno.uid() && mode !== null && (mode & 0o077) === 0;
}

function digestOf(source: Uint8Array, code: Uint8Array): Uint8Array {
  return process.getBuiltinModule("node:crypto").createHash("sha256").update(source).update(code).digest();
}
