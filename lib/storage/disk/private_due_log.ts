/**
 * The file `due.private`: the log of the private due records (`lib/ring/repair/private_due.ts`). It exists while there
 * are such records. It has no space of its own, and grows while the disk has space.
 *
 * Each frame is a checksum, a length, and compressed JSON. A log that lacks entries ends with bytes that are no frame.
 * Its records still count after a restart, but its mark `named` does not.
 */
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import { listOf, objectOf, readCount } from "../../protocol/field.ts";
import { readDueEntry, readIds } from "../../protocol/wire/due_entries.ts";
import { type DueEntry, mergeDue } from "../../ring/repair/due_set.ts";
import type { SavedPrivateDue } from "../../ring/repair/private_due.ts";
import { writeAllSync } from "../../runtime/write_all.ts";
import type { DueLog } from "../store.ts";
import { ifFound, syncDirectory } from "../system/data_directory.ts";
import { attempt, ifSpace } from "../system/disk_error.ts";
import { compressDue, decodeDue } from "./due_space.ts";

/** The bytes before a frame: its checksum and its length. */
const frameHeadBytes = 8;

/** The most entries in a frame. A frame is in memory as one text. */
const frameEntriesMax = 500;

const fileMode = 0o600;
const purpose = "save the names of missing files";

const readFrame = objectOf({
  version: readCount,
  entries: listOf(readDueEntry, Infinity),
  holders: readIds,
  named: readIds,
  incarnation: readCount,
});

/** The log in one data directory. */
export class PrivateDueLog implements DueLog {
  isBroken = false;
  readonly #directory: string;
  readonly #path: string;
  /** The end of the last whole frame. */
  #end = 0;

  constructor(directory: string) {
    this.#directory = directory;
    this.#path = `${directory}/due.private`;
  }

  /** The records of the last run; `undefined` if there are none. */
  load(): SavedPrivateDue | undefined {
    const found = attempt("read the names of missing files", () => ifFound(() => Deno.readFileSync(this.#path)));
    const bytes = Buffer.from(found ?? []);
    const entries = new Map<string, DueEntry>();
    let last: SavedPrivateDue | undefined;
    for (this.#end = 0; this.#end + frameHeadBytes <= bytes.length;) {
      const [at, end] = [this.#end, this.#end + frameHeadBytes + bytes.readUInt32LE(this.#end + 4)];
      const isSound = end <= bytes.length && crc32(bytes.subarray(at + 4, end)) === bytes.readUInt32LE(at);
      const frame = isSound ? decodeDue(bytes.subarray(at + frameHeadBytes, end), readFrame) : undefined;
      if (frame === undefined) break;
      mergeDue(entries, frame.entries);
      [last, this.#end] = [frame, end];
    }
    this.isBroken = this.#end < bytes.length;
    return last && { ...last, entries: [...entries.values()], named: this.isBroken ? [] : last.named };
  }

  write(due: SavedPrivateDue): void {
    if (this.isBroken && !due.areAll) return;
    this.isBroken = ifSpace(purpose, () => due.areAll ? this.#replace(due) : this.#append(due)) === undefined;
    if (this.isBroken) attempt(purpose, () => this.#markBroken());
  }

  #append(due: SavedPrivateDue): true {
    const isNew = this.#end === 0;
    this.#end = writeFrames(this.#path, { due, at: this.#end });
    if (isNew) syncDirectory(this.#directory);
    return true;
  }

  #replace(due: SavedPrivateDue): true {
    if (due.entries.length === 0) {
      for (const path of [this.#path, `${this.#path}.new`]) ifFound(() => Deno.removeSync(path));
      this.#end = 0;
    } else {
      const end = writeFrames(`${this.#path}.new`, { due, at: 0 });
      Deno.renameSync(`${this.#path}.new`, this.#path);
      this.#end = end;
    }
    syncDirectory(this.#directory);
    return true;
  }

  /** Ends the log with a hole of one byte, which needs no space. */
  #markBroken(): void {
    ifFound(() => Deno.removeSync(`${this.#path}.new`));
    const mark = () => {
      using file = Deno.openSync(this.#path, { write: true });
      file.truncateSync(this.#end + 1);
      file.syncSync();
      return true;
    };
    if (ifSpace(purpose, () => ifFound(mark) ?? true)) return;
    Deno.removeSync(this.#path);
    this.#end = 0;
  }
}

/** Makes entries durable in a file, from a position on. Returns the end of the file. */
function writeFrames(path: string, { due, at }: { readonly due: SavedPrivateDue; readonly at: number }): number {
  const { entries, holders, incarnation } = due;
  using file = Deno.openSync(path, { write: true, create: true, truncate: at === 0, mode: fileMode });
  let end = file.seekSync(at, Deno.SeekMode.Start);
  for (let from = 0; from === 0 || from < entries.length; from += frameEntriesMax) {
    // A crash may leave only the first frames.
    const named = from + frameEntriesMax >= entries.length ? due.named : [];
    const bytes = encodeFrame({ entries: entries.slice(from, from + frameEntriesMax), holders, named, incarnation });
    writeAllSync(file, bytes);
    end += bytes.length;
  }
  file.syncDataSync();
  return end;
}

function encodeFrame(due: SavedPrivateDue): Buffer {
  const data = compressDue(due);
  const bytes = Buffer.concat([Buffer.alloc(frameHeadBytes), data]);
  bytes.writeUInt32LE(data.length, 4);
  bytes.writeUInt32LE(crc32(bytes.subarray(4)), 0);
  return bytes;
}
