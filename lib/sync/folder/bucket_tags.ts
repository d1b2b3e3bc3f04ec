/**
 * Remembers which entity tags buckets have given to the files that they encrypt: these tags are no hashes of the
 * content.
 *
 * The user's cache folder has a file with a line for each: the hash, and the tag. Lines are only added, so several
 * commands can do this at the same time. If the cache cannot be read or written, or is deleted, the files are uploaded
 * again.
 */
import { dirname } from "node:path";
import { userFolder } from "../../runtime/system/files.ts";
import { ifFound } from "../../storage/system/data_directory.ts";
import { withCache } from "./known_hashes.ts";

/** The size at which the older half of the lines is dropped, in bytes: enough for more than 100,000 files. */
const cacheBytesMax = 16 * 1024 * 1024;

/** The tags that one command knows. */
export class BucketTags {
  readonly #path: string | undefined;
  #lines: Set<string> | undefined;

  /** `cache` is the user's cache folder; empty if there is none. */
  constructor(cache = userFolder("cache")) {
    this.#path = cache ? `${cache}/ring/known-files` : undefined;
  }

  /**
   * Remembers the entity tag that a bucket has given to content with this hash, if the tag differs from the hash. That
   * happens where the store encrypts objects with a key of their owner.
   */
  noteTag(hash: string, tag: string): void {
    if (hash !== tag) this.#add(`${hash} ${tag}`);
  }

  /** Whether content with this hash has the entity tag in its bucket. */
  hasTag(hash: string, tag: string): boolean {
    return hash === tag || (this.#lines ??= new Set(this.#read())).has(`${hash} ${tag}`);
  }

  #read(): readonly string[] | undefined {
    return withCache(this.#path, (path) => {
      const text = ifFound(() => Deno.readTextFileSync(path)) ?? "";
      if (text.length <= cacheBytesMax) return text.split("\n");
      const newer = text.slice(text.indexOf("\n", text.length / 2) + 1);
      Deno.writeTextFileSync(path, newer);
      return newer.split("\n");
    });
  }

  #add(line: string): void {
    this.#lines?.add(line);
    withCache(this.#path, (path) => {
      Deno.mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
      Deno.writeTextFileSync(path, `${line}\n`, { append: true, mode: 0o600 });
    });
  }
}
