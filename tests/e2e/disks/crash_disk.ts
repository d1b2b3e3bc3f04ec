/**
 * A model of a disk during a power failure: keeps the files that the system calls so far have written.
 *
 * Only synced data is certain to survive. Of the changes to a file since its last fsync, any may survive or be lost,
 * and a write may survive in part. Of the changes to a directory, the first ones survive, up to any point. POSIX
 * allows this, and file systems do it. Source: Pillai et al., "All File Systems Are Not Created Equal", OSDI
 * 2014.
 */
import type { SystemCall } from "../../storage/system_calls.ts";

/** Selects the unsynced changes that survive the crash. */
export type Loss =
  | { readonly type: "all" }
  /** Nothing is lost, but the last write survives only in part. */
  | { readonly type: "tear"; readonly random: (below: number) => number }
  | { readonly type: "some"; readonly random: (below: number) => number };

/** The block that a disk writes atomically, in bytes. A crash may separate any two blocks. */
const sectorBytes = 512;

type Change = { readonly offset: number; readonly bytes: Uint8Array } | { readonly size: number };

/** A file; its names are in the directories, as with inodes. */
class File {
  /** The durable state. */
  durable = new Uint8Array(0);
  /** The changes that are not durable. */
  changes: Change[] = [];

  sync(): void {
    this.durable = apply(this.durable, this.changes);
    this.changes = [];
  }
}

type Entry = File | Directory;

class Directory {
  durable = new Map<string, Entry>();
  entries = new Map<string, Entry>();
  changes: { readonly name: string; readonly entry: Entry | undefined }[] = [];

  set(name: string, entry: Entry | undefined): void {
    this.changes.push({ name, entry });
    setEntry(this.entries, { name, entry });
  }

  sync(): void {
    this.durable = new Map(this.entries);
    this.changes = [];
  }
}

/** The part of the disk below one directory, which exists and is empty at first. */
export class CrashDisk {
  readonly #path: string;
  readonly #root = new Directory();
  /** The file of the last write, if no other system call followed it. */
  #written: File | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  /** Applies a system call to the model. */
  call(call: SystemCall): void {
    this.#written = undefined;
    switch (call.type) {
      case "print":
        return;
      case "open":
        return this.#open(call.path, call.isTruncated);
      case "write":
        this.#written = this.#findFile(call.path);
        this.#written?.changes.push({ offset: call.offset, bytes: call.bytes });
        return;
      case "truncate":
        this.#findFile(call.path)?.changes.push({ size: call.size });
        return;
      case "sync":
        return this.#find(call.path)?.sync();
      case "mkdir":
        return this.#set(call.path, new Directory());
      case "unlink":
        return this.#set(call.path, undefined);
      case "rename": {
        const entry = this.#find(call.from);
        this.#set(call.from, undefined);
        return this.#set(call.to, entry);
      }
    }
  }

  /** Writes the files that survive a crash into the empty directory `target`. */
  crash(target: string, loss: Loss): void {
    this.#writeDirectory(this.#root, { target, loss });
  }

  #writeDirectory(directory: Directory, { target, loss }: { target: string; loss: Loss }): void {
    const { durable, changes } = directory;
    const entries = new Map(durable);
    for (const change of changes.slice(0, keptChanges(changes.length, loss))) {
      setEntry(entries, change);
    }
    for (const [name, entry] of entries) {
      const path = `${target}/${name}`;
      if (entry instanceof File) {
        Deno.writeFileSync(path, this.#contentsOf(entry, loss));
      } else {
        Deno.mkdirSync(path);
        this.#writeDirectory(entry, { target: path, loss });
      }
    }
  }

  #contentsOf(file: File, loss: Loss): Uint8Array {
    const { durable, changes } = file;
    switch (loss.type) {
      case "all":
        return durable;
      case "tear":
        if (file !== this.#written) return apply(durable, changes);
        return apply(durable, [
          ...changes.slice(0, -1),
          ...changes.slice(-1).map((change) => torn(change, loss.random)),
        ]);
      case "some": {
        const { random } = loss;
        const kept = changes.filter(() => random(2) === 0);
        return apply(durable, kept.map((change) => random(4) === 0 ? torn(change, random) : change));
      }
    }
  }

  #open(path: string, isTruncated: boolean): void {
    const file = this.#find(path);
    if (file === undefined) this.#set(path, new File());
    else if (isTruncated && file instanceof File) file.changes.push({ size: 0 });
  }

  #find(path: string): Entry | undefined {
    let entry: Entry | undefined = this.#root;
    for (const name of this.#namesIn(path)) {
      entry = entry instanceof Directory ? entry.entries.get(name) : undefined;
    }
    return entry;
  }

  /** Finds a file by its path. Files without a name are ignored, because no crash brings them back. */
  #findFile(path: string): File | undefined {
    const entry = this.#find(path);
    return entry instanceof File ? entry : undefined;
  }

  #set(path: string, entry: Entry | undefined): void {
    const slash = path.lastIndexOf("/");
    const directory = this.#find(path.slice(0, slash));
    if (!(directory instanceof Directory)) throw new Error(`${path} is in no directory`);
    directory.set(path.slice(slash + 1), entry);
  }

  #namesIn(path: string): string[] {
    return path.slice(this.#path.length).split("/").filter((name) => name !== "");
  }
}

function keptChanges(count: number, loss: Loss): number {
  switch (loss.type) {
    case "all":
      return 0;
    case "tear":
      return count;
    case "some":
      return loss.random(count + 1);
  }
}

function setEntry(entries: Map<string, Entry>, { name, entry }: { name: string; entry: Entry | undefined }): void {
  if (entry === undefined) entries.delete(name);
  else entries.set(name, entry);
}

/** Returns the part of a write that reached the disk. */
function torn(change: Change, random: (below: number) => number): Change {
  if ("size" in change) return change;
  const sectors = random(Math.ceil(change.bytes.length / sectorBytes));
  return { offset: change.offset, bytes: change.bytes.subarray(0, sectors * sectorBytes) };
}

function apply(contents: Uint8Array, changes: readonly Change[]): Uint8Array<ArrayBuffer> {
  const largest = changes.reduce(
    (size, change) => Math.max(size, "size" in change ? change.size : change.offset + change.bytes.length),
    contents.length,
  );
  const bytes = new Uint8Array(largest);
  bytes.set(contents);
  let size = contents.length;
  for (const change of changes) {
    if ("size" in change) {
      bytes.fill(0, change.size);
      size = change.size;
    } else {
      bytes.set(change.bytes, change.offset);
      size = Math.max(size, change.bytes.length === 0 ? 0 : change.offset + change.bytes.length);
    }
  }
  return bytes.slice(0, size);
}
