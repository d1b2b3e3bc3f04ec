/** The steps that commands plan, and their lines in the list of a change. `send.ts` carries them out. */
import { lineOfRecord, lineOfStep } from "../../protocol/change_list.ts";
import { optional } from "../../protocol/field.ts";
import { type Facts, withFacts } from "../../protocol/records/facts.ts";
import { type Named, spelledName } from "../../protocol/records/name.ts";
import type { FileAnswer, ListedFile, Readers, Replaceable, Series } from "../../protocol/requests.ts";
import { assert } from "../../ring/assert.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { Stamp } from "../../ring/stamp.ts";
import type { LocalFile } from "../folder/local_files.ts";
import type { UploadSource } from "../folder/read_file.ts";

/** A change of one file of the ring. */
export type Step = Upload | Copy | Move | Restore | Deletion;

/** The fields of all steps. */
interface StepBase {
  /** The path as it is sent. The server records the spelling of a new file, and a bucket needs it. */
  readonly name: string;
  /** The stamp of the file that it may replace; empty if there was none. Without it, any file is replaced. */
  readonly replaces?: Replaceable;
  /** Present if a mirror writes the file. */
  readonly mirrored?: { readonly series?: Series };
}

/** The fields of a file besides its name and its bytes. */
export type FileFields = Pick<ListedFile, "contentType" | "modified" | "more">;

/** Puts a local file. */
export interface Upload extends StepBase, Omit<LocalFile, keyof Named> {
  readonly type: "upload";
  /** The bytes, if they are not those at `path`. */
  readonly source?: UploadSource;
  /** The content that the plan has seen. The step fails with a `FileChangedError` if the file has another one. */
  readonly expected?: { readonly sha256: string; readonly isUnchanged: () => boolean };
  /** Used in place of what the server finds out about the file. A single PUT cannot carry them. */
  readonly fields?: FileFields;
  /** The readers by the local `_headers` or a backup. The file in the ring gets no others. */
  readonly readers?: Readers;
  /** The old name of a renamed file, so that a private file stays private. Only a single PUT can carry it. */
  readonly renamedFrom?: string;
  /** Stores the file only as an older version, before the one with this stamp. Needs a single PUT. */
  readonly before?: Stamp;
  /** The deletion of its old name, at the same moment. */
  readonly old?: Deletion;
}

/** Stores a content that the ring has already: under another name, or with other facts. Needs a list. */
export interface Copy extends StepBase {
  readonly type: "copy";
  readonly content: FileFields & Pick<ListedFile, "sha256" | "size">;
  /** The deletion of its old name, at the same moment. */
  readonly old?: Deletion;
}

/** Gives a file a name that is free, also in or from a bucket. */
export interface Move extends StepBase {
  readonly type: "move";
  readonly from: FileRecord;
  /** The facts of the tombstone at the old name. */
  readonly more: string;
}

/** Stores an older version of a file again. */
export interface Restore extends StepBase {
  readonly type: "restore";
  readonly version: FileRecord;
  readonly replaces: Replaceable;
}

/** Deletes a file. */
export interface Deletion extends StepBase {
  readonly type: "delete";
  /** The facts of the tombstone. */
  readonly more?: string;
  /** Whether the content gets another name: then the ring keeps a private file private. */
  readonly isMoved?: boolean;
}

/** The content of an upload in the staging area, as the server has described it. */
export interface Staged {
  readonly size: number;
  readonly sha256?: string | undefined;
  readonly contentType?: string | undefined;
  readonly modified?: number | undefined;
  readonly isNew?: FileAnswer["isNew"];
}

/** Whether a step deletes a file. */
export function isDeletion(step: Step): step is Deletion {
  return step.type === "delete";
}

/** Whether a step uploads a file. */
export function isUpload(step: Step): step is Upload {
  return step.type === "upload";
}

/** The deletion of a file, if it is still the same. */
export function deletionOf(record: Pick<FileRecord, "name" | "stamp">): Deletion {
  return { type: "delete", name: spelledName(record), replaces: record.stamp };
}

/** The step that changes facts of a file, such as its permission, if it is still the same. */
export function factsChangeOf(record: FileRecord, facts: Facts): Copy {
  const { name, ...content } = lineOfRecord(record);
  const more = withFacts(content.more, facts);
  return { type: "copy", name, replaces: record.stamp, content: { ...content, more } };
}

/** The step for the line of one of the internal files, such as the marker of a folder. */
export function stepOfLine({ name, replaces, ...content }: ListedFile): Copy | Deletion {
  const base = { name, ...optional("replaces", replaces) };
  return content.sha256 === undefined
    ? { type: "delete", ...base, ...optional("more", content.more) }
    : { type: "copy", ...base, content };
}

/** Whether a step has a second line, which deletes the old name of its file. */
export function hasOldName(step: Step): boolean {
  return step.type === "move" || ("old" in step && step.old !== undefined);
}

/** The lines of a step in the list of a change. An upload needs its `staged` content. */
export function linesOf(step: Step, staged?: Staged): readonly ListedFile[] {
  const { name, replaces, mirrored } = step;
  const base = { name, ...optional("replaces", replaces) };
  const series = optional("series", mirrored?.series);
  const written = (content: Omit<ListedFile, "name">, old: Deletion | undefined) => {
    const more = mirrored && withFacts(content.more, { putBy: "mirror", ...series });
    return [{ ...content, ...base, ...optional("more", more) }, ...old ? linesOf(old) : []];
  };
  switch (step.type) {
    case "upload": {
      assert(staged?.sha256 !== undefined, "an upload is listed before it is staged");
      const { size, sha256, contentType, modified } = staged;
      const found = { size, sha256, ...optional("contentType", contentType), ...optional("modified", modified) };
      const { fields, readers, isOwnerOnly: ownerOnly } = step;
      const mark = ownerOnly && { more: withFacts(fields?.more, { ownerOnly }) };
      return written({ ...found, ...fields, ...mark, ...optional("readers", readers) }, step.old);
    }
    case "copy":
      return written(step.content, step.old);
    case "move": {
      const old = { ...deletionOf(step.from), more: step.more, isMoved: true };
      return [{ ...lineOfRecord(step.from), name, replaces: "" }, ...linesOf(old)];
    }
    case "restore":
      return [lineOfStep({ item: name, replaces: step.replaces, to: step.version })];
    case "delete": {
      const more = mirrored ? withFacts(step.more, series) : step.more;
      return [{ ...base, ...optional("more", more), ...(step.isMoved && { moved: true }) }];
    }
  }
}
