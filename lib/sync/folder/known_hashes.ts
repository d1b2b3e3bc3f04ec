/**
 * Remembers the hashes of the small files in a folder that have no secrets, so that the next sync need not read them.
 *
 * The user's cache has a file for each folder, with a line for each file: its identity (`known_files.ts`), and its hash.
 * Each sync replaces it. So a sync reads only as many lines as its own folder has had files. A damaged line is equal to
 * no file. If the cache cannot be read or written, or is deleted, files are read again.
 */
import { hash } from "node:crypto";
import { dirname, resolve } from "node:path";
import { logger } from "../../log.ts";
import { identityOf, isSettled, userCacheFolder } from "./known_files.ts";

const log = logger("client");

/** How many files of a folder are remembered, in about 25 MB. */
const filesMax = 200_000;

/** How many folders are remembered: those whose files have changed last. */
const foldersMax = 32;

/** The hashes for one sync of a folder. */
export class KnownHashes {
  readonly #path: string | undefined;
  readonly #now: () => number;
  /** The hashes by the identities of their files: those of the last sync, and those of this one. */
  readonly #last = new Map<string, string>();
  readonly #found = new Map<string, string>();
  #hasNew = false;

  /** `cache` is the user's cache folder; `now` returns the time in milliseconds since 1970. */
  constructor(
    folder: string,
    { cache = userCacheFolder(), now = Date.now }: { cache?: string; now?: () => number } = {},
  ) {
    this.#path = cache && `${cache}/ring/known-hashes/${hash("sha256", resolve(folder), "hex")}`;
    this.#now = now;
    this.#withCache((path) => {
      for (const line of Deno.readTextFileSync(path).split("\n").slice(0, -1)) {
        const end = line.lastIndexOf(" ");
        this.#last.set(line.slice(0, end), line.slice(end + 1));
      }
    });
  }

  /** The SHA-256 of a file, if it is known. */
  hashOf(info: Deno.FileInfo): string | undefined {
    const identity = identityOf(info);
    const sha256 = this.#last.get(identity);
    if (sha256 !== undefined) this.#found.set(identity, sha256);
    return sha256;
  }

  /** Remembers the SHA-256 of a file, after {@linkcode save}. */
  noteHash(info: Deno.FileInfo, sha256: string): void {
    if (!isSettled(info, this.#now()) || this.#found.size >= filesMax) return;
    this.#found.set(identityOf(info), sha256);
    this.#hasNew = true;
  }

  /** Writes the hashes that this sync has used or noted, and forgets all others. */
  save(): void {
    if (!this.#hasNew) return;
    this.#withCache((path) => {
      Deno.mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
      const lines = [...this.#found].map(([identity, sha256]) => `${identity} ${sha256}\n`);
      // Another sync of the folder must not read a mixture of two versions.
      const unfinished = `${path}.${Deno.pid}`;
      Deno.writeTextFileSync(unfinished, lines.join(""), { mode: 0o600 });
      Deno.renameSync(unfinished, path);
      if (this.#last.size === 0) removeOldest(dirname(path));
    });
  }

  #withCache(use: (path: string) => void): void {
    try {
      if (this.#path) use(this.#path);
    } catch (error) {
      log.debug(() => `Cannot use the cache ${this.#path}: ${error}`);
    }
  }
}

/** Leaves the {@linkcode foldersMax} newest files in a folder of the cache. */
function removeOldest(folder: string): void {
  const files = [...Deno.readDirSync(folder)].map(({ name }) => `${folder}/${name}`)
    .map((path) => ({ path, date: Number(Deno.statSync(path).mtime) }))
    .sort((a, b) => b.date - a.date);
  for (const { path } of files.slice(foldersMax)) Deno.removeSync(path);
}
