/** Planted bugs with which a server gives up a content that it could have kept, or sends damage. */
import type { PlantedBug } from "./planted_bugs.ts";

/** The bugs about room and damage. */
export const storageBugs: readonly PlantedBug[] = [
  {
    name: "deleted files go before the older versions of a dump",
    rule: "room",
    file: "lib/storage/versions/version_choice.ts",
    find: 'depth === 0) return "lastCopies";',
    replace: 'depth === 0) return "older"; else return "lastCopies";',
  },
  {
    name: "each deletion of a dump counts as a deleted file",
    rule: "room",
    file: "lib/storage/versions/version_choice.ts",
    find: " && ended > protectedFrom",
    replace: "",
  },
  {
    name: "an upload of unknown size drops deleted files",
    rule: "room",
    file: "lib/storage/versions/version_choice.ts",
    find: "size === undefined || isInParts ?",
    replace: "isInParts ?",
  },
  {
    name: "a backup forgets the --keep of its folder",
    rule: "rotation",
    file: "lib/sync/backup/retention.ts",
    find: "keep ?? recorded?.last ?? 1",
    replace: "keep ?? 1",
  },
  {
    name: "the last backup before a cleanup is rotated away",
    rule: "rotation",
    file: "lib/sync/backup/retention.ts",
    find: ".filter((path) => !held.includes(path))",
    replace: "",
  },
  {
    name: "a deletion drops versions as if it had stored the deleted file",
    rule: "kept",
    file: "lib/storage/database/record_writer.ts",
    find: "if (isNewContent) progress.storedBytes += bytesOfVersion(record);",
    replace:
      "if (isNewContent || record.deleted) progress.storedBytes += bytesOfVersion(isNewContent ? record : previous);",
  },
  {
    name: "a copy or an undo drops versions as if its content were new",
    rule: "kept",
    file: "lib/storage/database/record_writer.ts",
    find: "keptBody(record) !== undefined && !versions.rows.isUsed(record.sha256);",
    replace: "keptBody(record) !== undefined;",
  },
  {
    name: "a change is refused on a disk that is almost full",
    rule: "effect",
    file: "lib/storage/space/batch_writer.ts",
    find: "const bytes = bytesOfRows(records);",
    replace: "const bytes = bytesOfRows(records) + 2_000_000;",
  },
  {
    name: "an upload that can never fit drops the versions before it is refused",
    rule: "kept",
    file: "lib/storage/space/room.ts",
    find: "const chosen = this.#choose({ bytes, besides: all - bytes + besides, upTo });",
    replace: "const chosen = this.#choose({ bytes: writeBytesMin });",
  },
  {
    name: "versions make room before the part of a cancelled upload does",
    rule: "kept",
    file: "lib/storage/space/room.ts",
    find: "    if (this.#dropLeftovers() && !space.isFull) yield;",
    replace: "while (this.#dropVersions({ bytes: 0 })) yield; if (this.#dropLeftovers()) yield;",
  },
  {
    name: "a new server trims the versions that it fetches before it makes differences",
    rule: "kept",
    file: "lib/storage/database/version_table.ts",
    find: "return Math.min(size, next?.size ?? size) >= piecedBytesMin",
    replace: "return Math.min(size, next?.size ?? 0) >= piecedBytesMin",
  },
  {
    name: "a damaged version is dropped although another server has it",
    rule: "kept",
    file: "lib/server/bodies/lost_bodies.ts",
    find: "const sources = this.#others.filter(isLive)",
    replace: `if (store.dropLost(record.sha256).length > 0) return "lost"; const sources = this.#others.filter(isLive)`,
  },
  {
    name: "a read that finds damage starts no repair",
    rule: "kept",
    file: "lib/server/parts.ts",
    find: "store.onDamage = (sha256) => lost.report(sha256);",
    replace: "",
  },
  {
    name: "a range is sent without a check",
    rule: "bytes",
    file: "lib/storage/bodies/checked_reader.ts",
    find: "const isRight = checksums?.match(chunk, position) ??",
    replace: "const isRight = (end - start < this.size || checksums?.match(chunk, position)) ??",
  },
];
