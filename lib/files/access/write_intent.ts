/**
 * The intent of a write. Clients send the same lines for different purposes, so this file decodes the
 * purpose once. The rules about readers depend only on the result.
 */
import { subjectOf } from "../../protocol/internal_files/names.ts";
import { type Acl, factOf } from "../../protocol/records/facts.ts";
import { toName } from "../../protocol/records/name.ts";
import type { ListedFile } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { FileChange, Files, NameOptions, Source } from "../backend.ts";
import { sourcesOf } from "../path_move.ts";

/** The purpose of a write. */
export type Intent =
  | { readonly type: "delete" }
  /** New content from the client. The line may ask to keep it private. */
  | { readonly type: "upload" }
  /** A copy or a move. The line has the facts of its source, which ask for nothing. */
  | { readonly type: "copy" }
  /** An older version, or the line of a backup. */
  | { readonly type: "restore" }
  /** A request for a permission: `ring private`, `ring public`, or an ACL. It may come with new content. */
  | { readonly type: "setAccess"; readonly acl: Acl; readonly keepsContent: boolean };

/**
 * The writes of a change, in their order. Each call decodes them again: a small server has no memory for the records
 * of the largest change.
 */
export type Writes = () => IteratorObject<Write>;

/** The write of one file. */
export class Write {
  readonly line: ListedFile;
  /** The files whose content it copies. */
  readonly sources: readonly Source[];
  readonly #newest: Files["look"];
  readonly #single: NameOptions | undefined;
  #found: { readonly here: FileRecord | undefined } | undefined;

  /** Decodes the line `index` of a change. `single` are the options of a write that is no part of a change. */
  constructor(
    files: readonly FileChange[],
    { index, newest, single }: { index: number; newest: Files["look"]; single: NameOptions | undefined },
  ) {
    this.line = files[index] ?? { name: "" };
    this.sources = single?.sources ?? sourcesOf(files, index);
    this.#newest = newest;
    this.#single = single;
  }

  /** The record or the tombstone that it replaces. */
  get here(): FileRecord | undefined {
    return (this.#found ??= { here: this.#newest(this.line.name) }).here;
  }

  get intent(): Intent {
    return decodeIntent(this, this.#single);
  }
}

function decodeIntent(write: Write, { setsAcl = false }: NameOptions = {}): Intent {
  const { line, sources } = write;
  if (line.sha256 === undefined) return { type: "delete" };
  const isRestore = factOf(line, "restores") !== undefined;
  const acl = factOf(line, "acl");
  if (acl !== undefined) {
    // Commands set a permission by listing the file's own content again.
    const keepsContent = line.sha256 === write.here?.sha256 && !isRestore &&
      sources.every((source) => toName(source.name) === line.name);
    // A legacy object keeps its permission when it becomes a file.
    const wasLegacyObject = sources.some((source) => subjectOf(source.name).type === "object");
    const isAsked = setsAcl || wasLegacyObject || (keepsContent && factOf(line, "aclFrom") === undefined);
    if (isAsked) return { type: "setAccess", acl, keepsContent };
  }
  return { type: isRestore ? "restore" : sources.length > 0 ? "copy" : "upload" };
}
