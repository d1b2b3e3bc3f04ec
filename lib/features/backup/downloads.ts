/** Downloads the files that a backup lacks, while others may change them in the ring. */
import type { Remote } from "../../client/remote.ts";
import { isNotFound, RingError } from "../../client/ring_error.ts";
import { optional } from "../../protocol/field.ts";
import { chunkedBytesMin } from "../../protocol/chunks.ts";
import { quotePath, quoteText } from "../../protocol/records/name.ts";
import { sizeText } from "../../runtime/counts.ts";
import { diskError } from "../../storage/system/disk_error.ts";
import { StoreFullError } from "../../storage/store.ts";
import { keptPathIn, removeAtInterrupt } from "../../sync/folder/part_files.ts";
import { removeIfExists } from "../../sync/folder/write_file.ts";
import { LocalError, localFailure } from "../../sync/local_error.ts";
import { currentVersion, receive, receiveSmall } from "../../sync/receive.ts";
import type { Progress, Report } from "../../sync/report.ts";
import { findRecord } from "../../sync/ring_files.ts";
import type { BackupFolder, BackupTally } from "./backup_folder.ts";
import { type BackedFile, stampOf } from "../../sync/folder/backup_list.ts";
import { backedFile } from "./backup_records.ts";

/** How often a file is fetched while others change it at the same time. */
const roundsMax = 5;

const fullSeriesText = "Older backups are deleted only after a complete one, so a lower --keep frees nothing now: " +
  "delete the oldest dated folders yourself";

interface DownloadOptions {
  readonly folder: BackupFolder;
  readonly tally: BackupTally;
  /** Whether earlier backups are kept beside this one. */
  readonly hasEarlier: boolean;
}

/** The downloads of one backup. */
export class Downloads {
  /** The size of the files that were fetched. */
  bytes = 0;
  readonly #context: Remote & Report;
  readonly #folder: BackupFolder;
  readonly #tally: BackupTally;
  readonly #hasEarlier: boolean;
  readonly #gone: BackedFile[] = [];

  constructor(context: Remote & Report, { folder, tally, hasEarlier }: DownloadOptions) {
    this.#context = context;
    this.#folder = folder;
    this.#tally = tally;
    this.#hasEarlier = hasEarlier;
  }

  /**
   * Takes the files that the server has listed, and then did not have: they were deleted, or another server has
   * answered.
   */
  takeGone(): readonly BackedFile[] {
    return this.#gone.splice(0);
  }

  /** Gets files. If others change some of them meanwhile, gets those again. */
  async get(wanted: readonly BackedFile[]): Promise<void> {
    const totalBytes = wanted.reduce((sum, { size }) => sum + size, 0);
    using progress = this.#context.progress("get", { totalBytes, totalFiles: wanted.length });
    await this.#receiveSmall(wanted.filter(({ text }) => text === undefined), progress);
    const rest: readonly BackedFile[] = wanted.filter(({ name }) => this.#folder.files.get(name)?.isPending);
    for (let [files, rounds] = [rest, 1]; files.length > 0; rounds++) {
      const changed = await this.#receive(files, progress);
      if (rounds === roundsMax) {
        const reason = "was not backed up, as it changed during each download. Back up again later";
        for (const { name } of changed) this.#tally.fail({ name }, new LocalError(`${quoteText(name)} ${reason}`));
        return;
      }
      files = await this.#lookAgain(changed);
    }
  }

  /** Gets small files, as they were listed. A file that cannot be saved stays pending, and is tried again by itself. */
  async #receiveSmall(files: readonly BackedFile[], progress: Progress): Promise<void> {
    const { part } = this.#folder;
    using _ = removeAtInterrupt(() => part);
    for await (const { file, bytes } of receiveSmall(this.#context, files)) {
      try {
        Deno.writeFileSync(part, bytes, { createNew: true });
        this.#folder.place(file);
      } catch (error) {
        removeIfExists(part);
        // The second try reports the error.
        if (diskError("write", error) instanceof StoreFullError) return;
        continue;
      }
      this.#handleSaved(file);
      progress.add(bytes.length, 1);
    }
  }

  /** Gets files. Returns those that have another content than expected. */
  async #receive(files: readonly BackedFile[], progress: Progress): Promise<readonly BackedFile[]> {
    const { part } = this.#folder;
    /** Where the current file stays if it is interrupted. */
    let kept: string | undefined;
    using _ = removeAtInterrupt(() => part, () => kept);
    const basesOf = ({ path, size }: BackedFile) =>
      size < chunkedBytesMin
        ? undefined
        : { older: this.#folder.pathOf(path), kept: keptPathIn(this.#folder.path, path) };
    const temporaryPath = (file: BackedFile) => {
      kept = basesOf(file)?.kept;
      return part;
    };
    const changed: BackedFile[] = [];
    const options = { request: currentVersion, temporaryPath, basesOf, progress };
    for await (const result of receive(this.#context, files, options)) {
      const { file } = result;
      try {
        if (result.type === "failed") throw result.error;
        const { sha256, stamp = stampOf(file) } = result.answer;
        // Another server has answered. The folder may have a newer version than that.
        if (sha256 !== file.sha256 && stamp < stampOf(file)) {
          this.#gone.push(file);
          continue;
        }
        // One of the internal files is only text in the list.
        const saved = file.text === undefined
          ? file
          : { ...file, text: new TextDecoder().decode(Deno.readFileSync(part)) };
        if (file.text === undefined) this.#folder.place(file);
        if (sha256 === file.sha256) this.#handleSaved(saved);
        else {
          changed.push({ ...saved, sha256, stamp });
          this.#folder.files.set(file.name, { ...file, stamp, isPending: true });
        }
      } catch (error) {
        if (isNotFound(error)) this.#gone.push(file);
        else this.#failToSave(file, error);
      }
    }
    return changed;
  }

  /** Reports a file that was not saved. If the disk is full, throws: no other file is tried. */
  #failToSave({ name, path }: BackedFile, error: unknown): void {
    if (!(error instanceof RingError) && diskError("write", error) instanceof StoreFullError) {
      const hint = this.#hasEarlier ? `. ${fullSeriesText}` : "";
      throw new LocalError(
        `The disk with ${quotePath(this.#folder.path)} is full. ` +
          `Free some disk space there, and run the command again: it resumes where it stopped${hint}`,
        { code: "diskFull" },
      );
    }
    this.#tally.fail({ name }, localFailure(error, `write ${quotePath(this.#folder.pathOf(path))}`));
  }

  /** Looks up files that others have changed. Returns those that have to be fetched again. */
  async #lookAgain(changed: readonly BackedFile[]): Promise<readonly BackedFile[]> {
    if (changed.length === 0) return [];
    return await this.#context.ask(async (client) => {
      const wanted: BackedFile[] = [];
      for (const got of changed) {
        const record = await findRecord(client, got.name);
        if (record === undefined || record.stamp < stampOf(got)) {
          this.#gone.push(got);
          continue;
        }
        const file = { ...backedFile(record), stamp: record.stamp, path: got.path, ...optional("text", got.text) };
        if (file.sha256 !== got.sha256) wanted.push(file);
        else {
          const path = this.#folder.pathOf(file.path);
          if (file.text === undefined) Deno.utimeSync(path, new Date(), new Date(file.modified));
          this.#handleSaved(file);
        }
      }
      return wanted;
    });
  }

  /** Notes that a file is in the backup now. */
  #handleSaved(file: BackedFile): void {
    this.#folder.files.set(file.name, file);
    const { name, path, size, sha256, text } = file;
    if (text !== undefined) return;
    this.bytes += size;
    this.#tally.files.push({ name, path, size, sha256 });
    this.#context.printFile(`got ${name} ${sizeText(size)}`);
  }
}
