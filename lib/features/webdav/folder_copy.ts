/**
 * COPY and MOVE of a folder, with everything in it, as one change (`lib/files/change.ts`).
 *
 * The contents are not sent: the list of the change names their hashes. Properties and the markers of folders are
 * copied, too; locks are not. Files that others add to the source meanwhile stay there, and files that they add at the
 * destination are not replaced.
 *
 * A MOVE that takes several steps first writes the destination into the marker of the source. So if it fails halfway,
 * the client can repeat it, and files that have moved already stay where they are.
 */
import type { ChangeResult, FileChange } from "../../files/backend.ts";
import { type ClientFile, isInRing, tagOf } from "../../files/client_file.ts";
import { searchedForms } from "../../files/file_request.ts";
import { ResourceError } from "../../files/problem.ts";
import { spelledAs } from "../../files/access/spellings.ts";
import { internalNames, kindOf } from "../../protocol/internal_files/names.ts";
import { commandId } from "../../protocol/records/command_id.ts";
import { isHeadersFile, isInternalFile, quoteText } from "../../protocol/records/name.ts";
import { factsWithoutOrigin } from "../../protocol/records/origin.ts";
import { emptySha256 } from "../../ring/file_record.ts";
import type { Stamp } from "../../ring/stamp.ts";
import { forEachInTurns } from "../../runtime/turn.ts";
import {
  assertChanged,
  assertName,
  ChangedError,
  deletionOf,
  inCommand,
  type Resources,
  typeOfCopy,
} from "./resources.ts";

/** How many changed files an error names. */
const namedMax = 20;

/** A COPY or MOVE that is allowed. */
export interface Copying {
  readonly from: string;
  readonly to: string;
  /** `to` in the client's form of Unicode. Without it, a copy of the same name keeps the spelling of its source. */
  readonly spelled?: string;
  /** Whether the source is deleted. */
  readonly isMove: boolean;
  /** Empty if no file may be replaced. */
  readonly replaces: "" | undefined;
}

/** The same for a folder. */
export interface FolderCopying extends Copying {
  /** Whether everything in the folder is copied, too. */
  readonly isDeep: boolean;
  /** Whether the same MOVE has failed halfway before. Files that are at the destination then belong to the folder. */
  readonly isRepeated: boolean;
}

/** The copying of one folder, which may take several tries. */
export class FolderCopy {
  readonly #resources: Resources;
  /**
   * The files at the destination that may be replaced, by name: those of the first try, and copies of earlier tries.
   * Others may have put more since then.
   */
  #replaceable: Map<string, Stamp> | undefined;
  /** The files at the destination that were written or deleted so far. */
  readonly #changed = new Set<string>();
  /** All steps and tries are one command, so that one undo also brings back the replaced files. */
  readonly #command = commandId(Date.now());

  constructor(resources: Resources) {
    this.#resources = resources;
  }

  /**
   * Copies or moves the folder, and replaces what is at the destination.
   *
   * @throws {ChangedError} If others change the same files meanwhile.
   */
  copy(copying: FolderCopying): Promise<void> {
    const [from, to] = [`${copying.from}/`, `${copying.to}/`];
    const what = `${copying.isMove ? "move" : "copy"} ${from} to ${to}`;
    const kind = copying.isMove ? { type: "move", from, to } as const : { type: "other" } as const;
    return inCommand({ what, kind, id: this.#command }, () => this.#copy(copying));
  }

  async #copy(copying: FolderCopying): Promise<void> {
    const { from, isMove } = copying;
    const files = await this.#list(copying);
    const result = await this.#resources.changeFiles(files, {
      beforeSteps: () => isMove ? this.#beginMove(copying) : this.#beginCopy(copying),
    });
    await forEachInTurns(result.stamps, ([name, stamp]) => this.#replaceable?.set(name, stamp));
    await forEachInTurns(result.stamps.keys(), (name) => this.#changed.add(name));
    this.#assertChanged(result);
    if (isMove) this.#resources.noteRemoved(from);
  }

  /** Throws if a change was refused. In a bucket, files change one by one: the error names those that have changed. */
  #assertChanged(result: ChangeResult): void {
    try {
      assertChanged(result);
    } catch (error) {
      const isFinal = error instanceof ResourceError && !(error instanceof ChangedError);
      const changes = this.#describeChanges();
      if (!isFinal || changes === undefined) throw error;
      throw new ResourceError(error.status, error.message + changes);
    }
  }

  /** The end of an error, if files have changed before it. */
  #describeChanges(): string | undefined {
    const names = [...this.#changed].filter((name) => !isInternalFile(name));
    if (names.length === 0) return undefined;
    const shown = names.slice(0, namedMax).map(quoteText).join(", ");
    const more = names.length > namedMax ? ` and ${names.length - namedMax} more` : "";
    return `. Already changed: ${shown}${more}`;
  }

  /** Makes space for a MOVE in several steps, and notes that it has begun. */
  async #beginMove(copying: FolderCopying): Promise<void> {
    const { from, to, isRepeated } = copying;
    if (isRepeated) return;
    await this.#deleteAt(to, await this.#replaceableAt(copying));
    await this.#resources.internal.change(internalNames.markers + from, () => to);
    // The list of files is outdated now. The next try continues the MOVE.
    throw new ChangedError();
  }

  /**
   * Makes space for a COPY in several steps: the links and passwords of the old folder must not count for the first
   * copies. A bucket has no versions, so its files stay until they are replaced.
   */
  async #beginCopy(copying: FolderCopying): Promise<void> {
    const there = await this.#replaceableAt(copying);
    if (!there.some((file) => isHeadersFile(file.name) || (!isInternalFile(file.name) && isInRing(file)))) return;
    await this.#deleteAt(copying.to, there);
    throw new ChangedError();
  }

  /** The files at the destination, without those that others have written there since the first try. */
  async #replaceableAt(copying: FolderCopying): Promise<readonly ClientFile[]> {
    return [...(await this.#filesAt(copying)).values()].filter((file) => this.#mayReplace(file));
  }

  /** Deletes these files at the destination. */
  async #deleteAt(to: string, files: readonly ClientFile[]): Promise<void> {
    const replaced = files.map((file) => deletionOf(file, to));
    this.#assertChanged(await this.#resources.changeFiles(replaced));
    await forEachInTurns(replaced, ({ name }) => this.#changed.add(name));
    // The folder above may have lost its last file, and the next try needs it.
    this.#resources.noteRemoved(to);
  }

  /** The files to change. */
  async #list(copying: FolderCopying): Promise<readonly FileChange[]> {
    const { from, to, isMove, isDeep, isRepeated } = copying;
    const there = await this.#filesAt(copying);
    const files: FileChange[] = [];
    const add = (given: string, file: Omit<FileChange, "name">) => {
      // A bucket keeps the form of Unicode in which a name was written.
      const forms = file.source?.etag === undefined ? [] : searchedForms(given);
      const name = forms.find((form) => there.has(form)) ?? given;
      assertName(name);
      const replaced = there.get(name);
      there.delete(name);
      if (replaced === undefined || this.#mayReplace(replaced)) {
        files.push({ name, replaces: replaced?.stamp ?? "", ...file });
        return;
      }
      // It was copied before the same MOVE has failed.
      const tag = tagOf({ ...file.source, ...file });
      if (isRepeated && tagOf(replaced) === tag) return;
      const changes = this.#describeChanges() ?? ", so nothing was changed";
      throw new ResourceError(412, `Somebody else has just written ${quoteText(name)}${changes}`);
    };
    const marker = await this.#resources.internal.find(internalNames.markers + from);
    const replacesFolder = !isRepeated && there.values().some((file) => this.#mayReplace(file));
    const content = { ...marker && contentOf(marker, marker.name), sha256: emptySha256, size: 0 };
    add(internalNames.markers + to, { ...spelledAs(content, copying.spelled ?? to), replacesFolder });
    const parts = isDeep ? this.#resources.partsOf(from) : await this.#resources.internalFiles(from);
    const moved: FileChange[] = [];
    for await (const record of parts) {
      const name = nameOfCopy(record.name, copying);
      const isCopied = !isInternalFile(name) || kindOf(name)?.isCopied;
      if (isCopied && name !== internalNames.markers + to) add(name, contentOf(record, name));
      if (isMove) moved.push({ ...deletionOf(record, from), ...(isCopied && { moved: true }) });
    }
    for (const change of moved) files.push(change);
    if (!isRepeated) {
      for (const record of there.values()) {
        if (this.#mayReplace(record)) files.push(deletionOf(record, to));
      }
    }
    return files;
  }

  /** Whether a file at the destination may be replaced or deleted. */
  #mayReplace({ name, stamp }: ClientFile): boolean {
    return this.#replaceable?.get(name) === stamp;
  }

  /** Everything that is at the destination now, by name: a file, or what is in a folder. */
  async #filesAt({ to, replaces }: FolderCopying): Promise<Map<string, ClientFile>> {
    const file = await this.#resources.file(to);
    const records = await Array.fromAsync(this.#resources.partsOf(to));
    if (file !== undefined) records.push(file);
    const replaceable = replaces === "" ? [] : records;
    this.#replaceable ??= new Map(replaceable.map(({ name, stamp }) => [name, stamp]));
    return new Map(records.map((record) => [record.name, record]));
  }
}

/**
 * The new name of a file after its folder was copied. Its properties, locks and markers get new names in the same way.
 */
function nameOfCopy(name: string, { from, to }: Pick<Copying, "from" | "to">): string {
  const { prefix: own = "" } = kindOf(name) ?? {};
  return own + to + name.slice(own.length + from.length);
}

/** The content of a copy, as a change lists it. */
export function contentOf(record: ClientFile, copy: string): Omit<FileChange, "name"> {
  const { sha256, size, modified } = record;
  const more = factsWithoutOrigin(record);
  return {
    size,
    contentType: typeOfCopy(record, copy),
    source: record,
    ...(sha256 !== undefined && { sha256 }),
    ...(modified !== undefined && { modified }),
    ...(more !== undefined && { more }),
  };
}
