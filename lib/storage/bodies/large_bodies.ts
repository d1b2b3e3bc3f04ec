/**
 * Large bodies: files named by their SHA-256, in `bodies/<its first 2 digits>/`.
 *
 * A new body gets its name in three steps, so that a file with a hash as its name is always complete and durable:
 *
 * 1. It is written to `bodies/tmp/` under a random name, and synced.
 * 2. It is renamed to its hash.
 * 3. The directory is synced, in the background. Until then the body is hidden: otherwise a record could be
 *    acknowledged, and a power failure could still lose its body.
 *
 * After a crash, files in `bodies/tmp/` and bodies without a record are removed when the store is opened.
 *
 * Source: Pillai et al., "All File Systems Are Not Created Equal", OSDI 2014.
 */
import { Turns } from "../../runtime/turn.ts";
import type { BlockSummer } from "./block_checksums.ts";
import { isSha256, SpareChunks } from "../body.ts";
import type { UncheckedBody } from "./checked_reader.ts";
import { changeMark, directoryMode, ifFound, makeDirectory, namesIn, syncDirectory } from "../system/data_directory.ts";
import { attempt, isUnreadable } from "../system/disk_error.ts";
import { FileWriter, type FileWriterOptions, GrowingFile } from "./file_writer.ts";
import { BodyDamagedError, type BodyWriter, type NewBody, randomId, type WrittenBody } from "../store.ts";

/** New writers gather their bytes in a chunk while there are fewer than this many. */
export const gatheringMax = 32;

/** A new body, and the store that it belongs to. */
export interface CreateOptions extends NewBody, Pick<FileWriterOptions, "attempts" | "onDiscard"> {
  /** Called when the body is durable. */
  readonly onArrival: (sha256: string, summer: BlockSummer) => void;
}

/** The files under `bodies/`. */
export class LargeBodies {
  /** The bodies that are being written. */
  readonly writers = new Set<FileWriter>();
  readonly spareChunks = new SpareChunks();
  readonly #directory: string;
  readonly #temporary: string;
  /** The readers of bodies that are being written. */
  readonly #growing = new Set<GrowingFile>();
  /** For each folder, the sum of the {@linkcode changeMark}s of its files, as far as this process knows. */
  readonly #marks = new Map<string, number>();
  /** The bodies whose directory is being synced, once for each writer. Nothing removes them meanwhile. */
  readonly #syncing: string[] = [];
  /** Those of them whose names are not durable yet. */
  readonly #hidden = new Set<string>();
  /** The folders whose own names are durable. */
  readonly #durableFolders: Set<string>;

  /** Creates the directory if necessary, and removes unfinished bodies. */
  constructor(directory: string) {
    this.#directory = directory;
    this.#temporary = `${directory}/tmp`;
    makeDirectory(this.#temporary);
    for (const { name } of Deno.readDirSync(this.#temporary)) {
      Deno.removeSync(`${this.#temporary}/${name}`, { recursive: true });
    }
    // A process that was killed may have created directories here without a sync.
    syncDirectory(directory);
    this.#durableFolders = new Set(this.#folders());
  }

  /** Moves the bodies that are not needed to another directory, and returns how many. A body that `stays` is copied. */
  moveOut(
    isNeeded: (sha256: string) => boolean,
    { directory, stays }: { directory: string; stays: (sha256: string) => boolean },
  ): number {
    const others = this.all().filter((sha256) => !isNeeded(sha256));
    if (others.length > 0) makeDirectory(directory);
    for (const sha256 of others) {
      const move = stays(sha256) ? Deno.copyFileSync : Deno.renameSync;
      move(this.#pathOf(sha256), `${directory}/${sha256}`);
    }
    return others.length;
  }

  /** Lists the hashes of all bodies. */
  all(): string[] {
    return this.#folders().flatMap((folder) => namesIn(`${this.#directory}/${folder}`)).filter(isSha256);
  }

  #folders(): string[] {
    return namesIn(this.#directory).filter((folder) => /^[0-9a-f]{2}$/.test(folder));
  }

  has(sha256: string): boolean {
    return this.sizeOf(sha256) !== undefined;
  }

  /** Returns the size of a body in bytes. */
  sizeOf(sha256: string): number | undefined {
    if (!isSha256(sha256) || this.#hidden.has(sha256)) return undefined;
    return ifFound(() => Deno.statSync(this.#pathOf(sha256)))?.size;
  }

  /** Opens a body. The caller closes it. */
  open(sha256: string): OpenFile | undefined {
    if (!isSha256(sha256) || this.#hidden.has(sha256)) return undefined;
    return ifFound(() => new OpenFile(this.#pathOf(sha256)));
  }

  /** Starts a new body. */
  create({ onArrival, ...options }: CreateOptions): BodyWriter {
    const path = `${this.#temporary}/${randomId()}`;
    const open = () => Deno.openSync(path, { createNew: true, write: true });
    // A user may have removed the directory.
    const file = attempt("write a body", () => withDirectory(this.#temporary, open));
    const writer: FileWriter = new FileWriter(file, {
      ...options,
      path,
      keep: (sha256, summer) =>
        this.#keep(path, { sha256, onDurable: () => writer.isClosed || onArrival(sha256, summer) }),
      spareChunks: this.writers.size < gatheringMax ? this.spareChunks : undefined,
      onClose: () => this.writers.delete(writer),
      openWritten: () => this.#openWritten(path, writer),
    });
    this.writers.add(writer);
    return writer;
  }

  #openWritten(path: string, writer: FileWriter): WrittenBody {
    const onClose = () => this.#growing.delete(written);
    const written: GrowingFile = new GrowingFile(Deno.openSync(path), { writer, onClose });
    this.#growing.add(written);
    return written;
  }

  /** Removes a body. Returns whether it was there. */
  remove(sha256: string): boolean {
    if (!isSha256(sha256) || this.#syncing.includes(sha256)) return false;
    return this.#changing(sha256, () => ifFound(() => (Deno.removeSync(this.#pathOf(sha256)), true)) ?? false);
  }

  /** Whether another program has changed, added or removed a body since the last call. */
  async isTouched(): Promise<boolean> {
    const turns = new Turns();
    let isTouched = false;
    for (const folder of new Set([...this.#marks.keys(), ...this.#folders()])) {
      const path = `${this.#directory}/${folder}`;
      const marks = namesIn(path).reduce((sum, name) => sum + changeMark(`${path}/${name}`), 0);
      if (this.#marks.get(folder) !== marks) isTouched = true;
      this.#marks.set(folder, marks);
      await turns.share();
    }
    return isTouched;
  }

  /** Changes the file of a body, so that `isTouched` does not take it for the work of another program. */
  #changing<Result>(sha256: string, change: () => Result): Result {
    const folder = sha256.slice(0, 2);
    const before = changeMark(this.#pathOf(sha256));
    try {
      return change();
    } finally {
      const after = changeMark(this.#pathOf(sha256));
      this.#marks.set(folder, (this.#marks.get(folder) ?? 0) + after - before);
    }
  }

  /** Closes all writers. Unfinished bodies are lost. */
  close(): void {
    for (const file of [...this.#growing, ...this.writers]) file.close();
  }

  /** Renames a complete body to its hash, and makes that name durable. Calls `onDurable` as the body appears. */
  async #keep(path: string, { sha256, onDurable }: { sha256: string; onDurable: () => void }): Promise<void> {
    const name = sha256.slice(0, 2);
    const folder = `${this.#directory}/${name}`;
    if (!this.#durableFolders.has(name)) {
      Deno.mkdirSync(folder, { recursive: true, mode: directoryMode });
      using parent = Deno.openSync(this.#directory);
      await parent.sync();
      this.#durableFolders.add(name);
    }
    // Opened before the rename, because opening fails if too many files are open.
    using directory = withDirectory(folder, () => Deno.openSync(folder));
    const isNew = !this.has(sha256);
    this.#changing(sha256, () => Deno.renameSync(path, this.#pathOf(sha256)));
    if (isNew) this.#hidden.add(sha256);
    this.#syncing.push(sha256);
    try {
      await directory.sync();
    } finally {
      this.#syncing.splice(this.#syncing.indexOf(sha256), 1);
    }
    this.#hidden.delete(sha256);
    onDurable();
  }

  #pathOf(sha256: string): string {
    return `${this.#directory}/${sha256.slice(0, 2)}/${sha256}`;
  }
}

/**
 * Opens a file, and creates `directory` if that fails without it. The error of a needless `mkdir` costs more than the
 * call.
 */
function withDirectory(directory: string, open: () => Deno.FsFile): Deno.FsFile {
  return ifFound(open) ?? (makeDirectory(directory), open());
}

/** An open file of a body, or of a delta. It can be read to the end even if it is removed meanwhile. */
export class OpenFile implements UncheckedBody {
  readonly size: number;
  readonly #file: Deno.FsFile;

  constructor(path: string) {
    this.#file = Deno.openSync(path);
    this.size = this.#file.statSync().size;
  }

  async read(buffer: Uint8Array, position: number): Promise<void> {
    try {
      this.#file.seekSync(position, Deno.SeekMode.Start);
      for (let filled = 0; filled < buffer.length;) {
        const count = await this.#file.read(buffer.subarray(filled));
        if (count === null) {
          throw new BodyDamagedError("Cannot read the content of a file: its end is missing. Run `ring verify`");
        }
        filled += count;
      }
    } catch (error) {
      // Other servers have the body, so a bad sector does not stop this one.
      if (!isUnreadable(error)) throw error;
      throw new BodyDamagedError("Cannot read the content of a file: the disk cannot read it. Run `ring verify`", {
        cause: error,
      });
    }
  }

  close(): void {
    this.#file[Symbol.dispose]();
  }
}
