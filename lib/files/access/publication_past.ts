/**
 * The past of a publication: when its folder was public, and which commands have begun and ended that.
 *
 * Internal files have no versions. So a publication that the server writes or deletes, as its folder moves
 * (`lib/server/access/publications.ts`), lists its earlier records in the fact `turns`. `ring public` and `ring private`
 * write none: no undo reaches back beyond them.
 */
import { emptyFile, publicationOf } from "../../protocol/internal_files/privacy.ts";
import { factOf, type Turn, turnsMax, withFacts } from "../../protocol/records/facts.ts";
import type { ListedFile } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { Stamp } from "../../ring/stamp.ts";

type Publication = Pick<FileRecord, "stamp" | "deleted" | "more">;

/** The past of one name. */
export class PublicationPast {
  /** Beginnings and ends in turn, the oldest first. That of `ring public` has no command. */
  readonly #turns: readonly Turn[];

  /** `record` is the publication, or its tombstone. */
  constructor(readonly folder: string, readonly record: Publication | undefined) {
    const earlier = record && factOf(record, "turns");
    if (record === undefined || (earlier === undefined && record.deleted)) this.#turns = [];
    else if (earlier === undefined) this.#turns = [{ stamp: record.stamp }];
    else this.#turns = [...earlier, { stamp: record.stamp, command: factOf(record, "command") ?? "" }];
  }

  /** The stamp of the first beginning; empty if there is none. */
  get since(): Stamp {
    return this.#turns[0]?.stamp ?? "";
  }

  /** Whether the folder was public, until it was moved or deleted. */
  get hasEnded(): boolean {
    return this.record?.deleted === true && this.#turns.length > 0;
  }

  /** Whether a rename or an undo with this ID has published the folder. */
  wasBegunBy(command: string): boolean {
    return this.#turns.some((turn, index) => index % 2 === 0 && turn.command === command);
  }

  /** Whether a move, a deletion or an undo with this ID has ended the publication. */
  wasEndedBy(command: string): boolean {
    return this.#turns.some((turn, index) => index % 2 === 1 && turn.command === command);
  }

  /** Whether a version was public just before the write that has replaced or deleted it. */
  hasShown(version: Pick<FileRecord, "more">, end: Stamp): boolean {
    const index = this.#turns.findLastIndex(({ stamp }, index) => index % 2 === 0 ? stamp <= end : stamp < end);
    return index % 2 === 0 && (this.#turns[index]?.command === undefined || factOf(version, "shown") === true);
  }

  /** The line that publishes the folder. */
  beginning(): ListedFile {
    const turns = this.hasEnded ? this.#turns.slice(-turnsMax + 2) : [];
    return { ...emptyFile(publicationOf(this.folder)), replaces: "", more: withFacts(undefined, { turns }) };
  }

  /** The line that ends the publication. With its permission, the tombstone outlasts `ring gc`. */
  ending(): ListedFile {
    // A server that lacks the publication cannot list its past.
    const turns = this.#turns.length % 2 === 1 ? this.#turns : undefined;
    return { name: publicationOf(this.folder), more: withFacts(undefined, { turns, acl: "private" }) };
  }
}
