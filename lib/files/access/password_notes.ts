/**
 * Password notes: no file loses its password when the writes of servers that were apart are merged.
 *
 * `kept_passwords.ts` judges each write, but two harmless writes can open a file together: one side puts a page into
 * `members/`, while the other one deletes that folder with its `_headers`. Such a file is **locked**: it needs the secret
 * until it is written again, or gets a password. Records arrive in any order, so a lock never waits for a further one:
 *
 * 1. A file that is written under a password says so in its own record, with the fact `guarded`.
 * 2. A write of `_headers` leaves a note for each rule that it changes (`note_changes.ts`). A note is about the files that
 *    were written up to its stamp.
 * 3. The note `set` stands for the fact in the files that were public before. It counts if the rule is gone all the same.
 * 4. The note `opened` ends both: the rule has ended as the manual allows.
 * 5. The note `dropped` ends a `set`, except for the files that a merge has brought back.
 *
 * A file that a merge brings back keeps its age (`writtenAt`), as the notes of a third side may arrive only later.
 */
import { hash } from "node:crypto";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { factOf, type PasswordRule, withFacts } from "../../protocol/records/facts.ts";
import { toName } from "../../protocol/records/name.ts";
import type { ListedFile } from "../../protocol/requests.ts";
import { emptySha256, type FileRecord } from "../../ring/file_record.ts";
import type { Stamp } from "../../ring/stamp.ts";
import { protectedPath, type Protection } from "../site/basic_auth.ts";
import { SiteHeaders } from "../site/site_headers.ts";
import { folderBeside, startPagePath } from "./guards.ts";

/** A note, with its rule as the only one of a `_headers`. */
export type PasswordNote = PasswordRule & { readonly stamp: Stamp; readonly headers: SiteHeaders };

type NoteRecord = Pick<FileRecord, "stamp" | "more">;

const decoded = new WeakMap<readonly NoteRecord[], readonly PasswordNote[]>();

export function decodeNotes(records: readonly NoteRecord[]): readonly PasswordNote[] {
  return decoded.getOrInsertComputed(records, () =>
    records.flatMap((record) => {
      const rule = factOf(record, "rule");
      return rule ? { ...rule, stamp: record.stamp, headers: new SiteHeaders(`${rule.path}\n  Basic-Auth: a:b`) } : [];
    }));
}

/** The line that stores the note of a rule. Each state has its own file, so that no side replaces that of another. */
export function lineOfNote(rule: PasswordRule): ListedFile {
  const name = internalNames.passwordNotes + hash("sha256", `${rule.folder}\n${rule.path}\n${rule.state}`).slice(0, 32);
  return { name, sha256: emptySha256, size: 0, contentType: "", more: withFacts(undefined, { rule }) };
}

/**
 * Whether a file is locked.
 *
 * @param options.depth The length of the path whose password the file has now; -1 if it has none.
 * @param options.isInForce Whether the `_headers` of a note has its rule.
 */
export function isLocked(
  file: Pick<FileRecord, "name" | "stamp" | "more">,
  { notes, depth, isInForce }: {
    readonly notes: readonly PasswordNote[];
    readonly depth: number;
    readonly isInForce: (note: PasswordNote) => boolean;
  },
): boolean {
  const guarded = factOf(file, "guarded") ?? -1;
  const writtenAt = factOf(file, "writtenAt");
  const later = notes.filter(({ stamp }) => stamp >= (writtenAt ?? file.stamp));
  const isOpened = (since: Stamp, within: number) =>
    later.some((note) => note.state === "opened" && note.stamp >= since && depthIn(note, file.name) >= within);
  const isDropped = ({ folder, path, stamp }: PasswordNote) =>
    writtenAt === undefined &&
    later.some((note) =>
      note.state === "dropped" && note.stamp > stamp && note.folder === folder && note.path === path
    );
  if (guarded > depth && !isOpened("", guarded)) return true;
  return later.some((note) => {
    const own = note.state === "set" ? depthIn(note, file.name) : -1;
    return own > depth && !isInForce(note) && !isDropped(note) && !isOpened(note.stamp, own);
  });
}

/** The length of the path that the rule of a note protects; -1 if the rule is not for this file. */
function depthIn({ folder, headers }: PasswordNote, file: string): number {
  const name = toName(file);
  if (folderBeside(name) === folder) return headers.protectionOf(startPagePath) === undefined ? -1 : name.length;
  const found: Protection | undefined = name.startsWith(folder)
    ? headers.protectionOf(`/${name.slice(folder.length)}`)
    : undefined;
  return found === undefined ? -1 : protectedPath(found, { name, folder }).length;
}
