/**
 * Moves of a file to another spelling of its own name. rclone looks up the source and the target, finds two equal files,
 * and only deletes the source. Both names are one file (`lib/files/access/spellings.ts`), so that deletion is refused.
 *
 * The deletion itself looks like any other. The requests before it tell them apart:
 *
 * | command of rclone    | looks up                                                        |
 * | -------------------- | --------------------------------------------------------------- |
 * | `moveto`             | the file by one spelling, and then by the other                 |
 * | `move`               | each folder by both spellings                                   |
 * | `move --no-traverse` | the folder by the source's spelling, the file by the target's   |
 * | a real deletion      | the file or its folder by one spelling, after the folders above |
 */
import { isAscii } from "../../files/file_request.ts";
import { folderAbove, foldersAbove, toName } from "../../protocol/records/name.ts";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import type { Authorization } from "../auth/authorization.ts";
import { programOf, type WebRequest } from "../http/request.ts";

/** The most time between the lookups of a source and of its target, in milliseconds. */
const pairMsMax = 60_000;

/** How many lookups are remembered. */
const lookupsMax = 50_000;

/** The reason for the refusal. */
export const movedToItself = "This file was just looked up with another encoding of an accent, as for a move. " +
  "Both names are the same file, so it needs no move, and was not deleted";

/** The last lookup of a file or a folder. */
interface Lookup {
  /** The name as the client has spelled it, without a slash at its end. */
  readonly path: string;
  /** Grows with each lookup. */
  readonly number: number;
  /** In milliseconds since 1970. */
  readonly at: number;
  /** Whether the lookup just before it had another spelling. */
  readonly isPair: boolean;
}

/** Watches the lookups of rclone over one protocol. */
export class MovesToItself {
  readonly #authorization: Pick<Authorization, "requesterOf">;
  /** By client and composed name. */
  readonly #lookups = new BoundedMap<string, Lookup>(lookupsMax);
  #count = 0;

  constructor(authorization: Pick<Authorization, "requesterOf">) {
    this.#authorization = authorization;
  }

  /** Notes a request for the properties of a file, or for the list of a folder. */
  noteLookup(request: WebRequest, name: string): void {
    // A name in ASCII counts only as a folder above an earlier lookup.
    if ((this.#lookups.size === 0 && isAscii(name)) || programOf(request) !== "rclone") return;
    const [path, at] = [name.replace(/\/$/, ""), Date.now()];
    const before = isAscii(path) ? undefined : this.#latestOf(request, path);
    const isPair = before !== undefined && before.path !== path && at - before.at < pairMsMax;
    this.#lookups.set(this.#keyOf(request, path), { path, number: ++this.#count, at, isPair });
  }

  /** Whether the deletion of a file is the end of a move to itself. */
  includes(request: WebRequest, name: string): boolean {
    if (isAscii(name) || programOf(request) !== "rclone") return false;
    const own = this.#latestOf(request, name);
    if (own === undefined) return this.#lookups.get(this.#keyOf(request, folderAbove(name)))?.isPair === true;
    // Each retry of a move looks the file up again. A mount only repeats its deletion, which is meant.
    this.#lookups.delete(this.#keyOf(request, name));
    return own.isPair || own.path !== name;
  }

  /** The last lookup of a name, unless a folder above it was listed since. */
  #latestOf(request: WebRequest, path: string): Lookup | undefined {
    const lookup = this.#lookups.get(this.#keyOf(request, path));
    const isOutdated = lookup !== undefined &&
      ["", ...foldersAbove(path)].some((folder) =>
        (this.#lookups.get(this.#keyOf(request, folder))?.number ?? 0) > lookup.number
      );
    return isOutdated ? undefined : lookup;
  }

  #keyOf(request: WebRequest, name: string): string {
    return `${this.#authorization.requesterOf(request).by} ${toName(name.replace(/\/$/, ""))}`;
  }
}
