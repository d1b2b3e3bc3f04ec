/**
 * Remembers the hashes of the files in a folder, so that the next sync need not read them.
 *
 * The user's cache has a file for each folder, with a line for each file: its identity, and its hash. The identity
 * includes the change time, which is new after every write. Programs can set the date of a file, but not its change
 * time. (Where a file system has none, as sshfs, the date stands for it.)
 *
 * Each sync replaces the cache of its folder. So a sync reads only as many lines as its own folder has had files. A
 * damaged line is equal to no file. If the cache cannot be read or written, or is deleted, files are read again.
 */
import { hash } from "node:crypto";
import { dirname, resolve } from "node:path";
import { logger } from "../../runtime/log.ts";
import { userFolder } from "../../runtime/system/files.ts";

const log = logger("client");

/** How many small files of a folder are remembered, in about 25 MB. */
const filesMax = 200_000;

/** How many folders are remembered: those whose files have changed last. */
const foldersMax = 32;

/**
 * How long a file must be unchanged to be remembered, in milliseconds. Deno returns the change time in whole seconds,
 * so a file that was just written may change again without a new change time.
 */
const settledMs = 2000;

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
    { cache = userFolder("cache") ?? "", now = Date.now }: { cache?: string; now?: () => number } = {},
  ) {
    this.#path = cache && `${cache}/ring/known-hashes/${hash("sha256", resolve(folder), "hex")}`;
    this.#now = now;
    withCache(this.#path, (path) => {
      for (const line of Deno.readTextFileSync(path).split("\n").slice(0, -1)) {
        const end = line.lastIndexOf(" ");
        this.#last.set(line.slice(0, end), line.slice(end + 1));
      }
    });
  }

  /** The SHA-256 of a small file, if it is known that the file has no secrets. */
  hashOf(info: Deno.FileInfo): string | undefined {
    return this.#find(identityOf(info));
  }

  /** Remembers the SHA-256 of a small file without secrets, after {@linkcode save}. */
  noteHash(info: Deno.FileInfo, sha256: string): void {
    if (!isSettled(info, this.#now()) || this.#found.size >= filesMax) return;
    this.#note(identityOf(info), sha256);
  }

  /**
   * A hash of a large file, of the `kind` that `read` computes. Calls `read` only if it is not known.
   *
   * @throws An error of the system if the file cannot be read.
   */
  async hashOfLarge(
    path: string,
    { kind, read }: { readonly kind: string; readonly read: () => Promise<string> },
  ): Promise<string> {
    const info = Deno.statSync(path);
    const key = `${identityOf(info)} ${kind}`;
    const known = this.#find(key);
    if (known !== undefined) return known;
    // Before the file is read: a write meanwhile has to give it another identity.
    const mayRemember = isSettled(info, this.#now());
    const found = await read();
    if (mayRemember) this.#note(key, found);
    return found;
  }

  #find(key: string): string | undefined {
    const known = this.#last.get(key);
    if (known !== undefined) this.#found.set(key, known);
    return known;
  }

  #note(key: string, hash: string): void {
    this.#found.set(key, hash);
    this.#hasNew = true;
  }

  /** Writes the hashes that this sync has used or noted, and forgets all others. */
  save(): void {
    if (!this.#hasNew) return;
    withCache(this.#path, (path) => {
      Deno.mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
      const lines = [...this.#found].map(([identity, sha256]) => `${identity} ${sha256}\n`);
      // Another sync of the folder must not read a mixture of two versions.
      const unfinished = `${path}.${Deno.pid}`;
      Deno.writeTextFileSync(unfinished, lines.join(""), { mode: 0o600 });
      Deno.renameSync(unfinished, path);
      if (this.#last.size === 0) removeOldest(dirname(path));
    });
  }
}

/** Leaves the {@linkcode foldersMax} newest files in a folder of the cache. */
function removeOldest(folder: string): void {
  const files = [...Deno.readDirSync(folder)].map(({ name }) => `${folder}/${name}`).map((path) => ({
    path,
    date: Number(Deno.statSync(path).mtime),
  })).sort((a, b) => b.date - a.date);
  for (const { path } of files.slice(foldersMax)) Deno.removeSync(path);
}

/** Whether every write after the time `now` gives a file another identity, and no other file has the same. */
function isSettled({ ctime, ino }: Deno.FileInfo, now: number): boolean {
  // The file numbers of NTFS can be too large for JavaScript: then neighbours get the same one.
  return Number.isSafeInteger(ino) && ctime !== null && ctime.getTime() < now - settledMs;
}

/** The identity of a file with its present content: any write changes it. */
function identityOf({ dev, ino, size, mtime, ctime }: Deno.FileInfo): string {
  return `${dev} ${ino} ${size} ${mtime?.getTime()} ${ctime?.getTime()}`;
}

/** Uses a file of the user's cache. Returns `undefined` if there is no cache, or if that fails. */
export function withCache<Result>(path: string | undefined, use: (path: string) => Result): Result | undefined {
  try {
    return path ? use(path) : undefined;
  } catch (error) {
    log.debug(() => `Cannot use the cache ${path}: ${error}`);
    return undefined;
  }
}
