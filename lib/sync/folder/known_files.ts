/**
 * Remembers the hashes of large local files that were equal to a file of the ring, so that a sync need not read them
 * again. Also remembers which tags a bucket has given to files that it encrypts.
 *
 * The user's cache folder has a file with a line for each: the identity of the local file, and the hash that it had. The
 * identity includes the change time, which is new after every write. Programs can set the date of a file, but not its
 * change time. (Where a file system has none, as sshfs, the date stands for it.)
 *
 * Lines are only added, so several commands can do this at the same time. A damaged line is equal to no file. If the
 * cache cannot be read or written, or is deleted, files are read again.
 */
import { dirname } from "node:path";
import { logger } from "../../log.ts";

const log = logger("client");

/** The size at which the older half of the lines is dropped, in bytes: enough for more than 100,000 files. */
const cacheBytesMax = 16 * 1024 * 1024;

/**
 * How long a file must be unchanged to be remembered, in milliseconds. Deno returns the change time in whole seconds, so a
 * file that was just written may change again without a new change time.
 */
const settledMs = 2000;

/** The files that one command knows. */
export class KnownFiles {
  readonly #path: string | undefined;
  readonly #now: () => number;
  #lines: Set<string> | undefined;

  /** `folder` is the user's cache folder, if there is one; `now` returns the time in milliseconds since 1970. */
  constructor(folder: string | undefined, { now = Date.now }: { now?: () => number } = {}) {
    this.#path = folder ? `${folder}/ring/known-files` : undefined;
    this.#now = now;
  }

  /** Finds the cache folder by the environment of this process. */
  static ofUser(): KnownFiles {
    return new KnownFiles(userCacheFolder());
  }

  /**
   * Whether a file has this hash. Calls `hash` only if that is not known.
   *
   * @throws An error of the system if the file cannot be read.
   */
  async hasHash(path: string, expected: string, hash: () => Promise<string>): Promise<boolean> {
    const info = Deno.statSync(path);
    const line = `${identityOf(info)} ${expected}`;
    this.#lines ??= new Set(this.#read());
    if (this.#lines.has(line)) return true;
    if (await hash() !== expected) return false;
    if (isSettled(info, this.#now())) this.#add(line);
    return true;
  }

  /**
   * Remembers the entity tag that a bucket has given to content with this hash, if the tag is another one. So it is where
   * the store encrypts objects with a key of their owner.
   */
  noteTag(hash: string, tag: string): void {
    if (hash !== tag) this.#add(`${hash} ${tag}`);
  }

  /** Whether content with this hash has the entity tag in its bucket. */
  hasTag(hash: string, tag: string): boolean {
    this.#lines ??= new Set(this.#read());
    return hash === tag || this.#lines.has(`${hash} ${tag}`);
  }

  #read(): readonly string[] {
    if (this.#path === undefined) return [];
    try {
      const text = Deno.readTextFileSync(this.#path);
      if (text.length <= cacheBytesMax) return text.split("\n");
      const newer = text.slice(text.indexOf("\n", text.length / 2) + 1);
      Deno.writeTextFileSync(this.#path, newer);
      return newer.split("\n");
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) this.#giveUp(error);
      return [];
    }
  }

  #add(line: string): void {
    this.#lines?.add(line);
    if (this.#path === undefined) return;
    try {
      Deno.mkdirSync(dirname(this.#path), { recursive: true, mode: 0o700 });
      Deno.writeTextFileSync(this.#path, `${line}\n`, { append: true, mode: 0o600 });
    } catch (error) {
      this.#giveUp(error);
    }
  }

  #giveUp(error: unknown): void {
    log.debug(() => `Cannot use the cache ${this.#path}: ${error}`);
  }
}

/** The user's cache folder, by the environment of this process; empty if there is none. */
export function userCacheFolder(): string {
  const home = Deno.env.get("HOME");
  return Deno.env.get("XDG_CACHE_HOME") || (home ? `${home}/.cache` : "");
}

/** Whether every write after the time `now` gives a file another identity. */
export function isSettled({ ctime }: Deno.FileInfo, now: number): boolean {
  return ctime !== null && ctime.getTime() < now - settledMs;
}

/** The identity of a file with its present content: any write changes it. */
export function identityOf({ dev, ino, size, mtime, ctime }: Deno.FileInfo): string {
  return `${dev} ${ino} ${size} ${mtime?.getTime()} ${ctime?.getTime()}`;
}
