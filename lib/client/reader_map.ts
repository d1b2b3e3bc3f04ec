/** Collects what a server says about the readers of files, from the pages of lists. */
import { toName } from "../protocol/records/name.ts";
import type { ListAnswer, ReachingKey, Visitors } from "../protocol/requests.ts";

/** The readers of some files at one time. All names are composed. */
export class ReaderMap {
  /** Whether the server has answered. It does not if it cannot read the passwords now. */
  isKnown = true;
  /** The readers of each listed file. */
  readonly files = new Map<string, Visitors>();
  /** The readers of each listed folder or name itself, also if it has no file. */
  readonly places = new Map<string, Visitors>();
  /** The links and keys that read something there; `undefined` if the client may not know them. */
  keys: readonly ReachingKey[] | undefined;
  /** Whether `keys` lacks some, as there are very many. */
  hasMoreKeys = false;

  /** Adds a page of the list of a prefix. */
  add(prefix: string, { files, readers }: ListAnswer): void {
    this.isKnown &&= readers?.files.length === files.length;
    if (readers === undefined) return;
    this.places.set(toName(prefix), readers.place);
    for (const [index, visitors] of readers.files.entries()) {
      this.files.set(toName(files[index]?.name ?? ""), visitors);
    }
    if (readers.keys !== undefined) this.keys = [...this.keys ?? [], ...readers.keys];
    this.hasMoreKeys ||= readers.hasMoreKeys === true;
  }

  /** Whether a listed file has a password. */
  get hasPasswords(): boolean {
    return this.files.values().some((visitors) => visitors === "password");
  }

  /** Whether the server has said that a file needs a password, a key or the secret. */
  isClosed(name: string): boolean {
    return (this.files.get(toName(name)) ?? "everybody") !== "everybody";
  }
}
