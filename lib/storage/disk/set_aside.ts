/**
 * Files whose space is set aside: they are allocated in advance, and overwritten in place. So they can be written on a
 * full disk, and no other program can take their space. A file system with copy-on-write needs new blocks even so.
 */
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { crc32, deflateRawSync, inflateRawSync } from "node:zlib";
import { writeAllSync } from "../../runtime/write_all.ts";
import { ifFound, syncDirectory } from "../system/data_directory.ts";
import { attempt, ifSpace } from "../system/disk_error.ts";

/** The bytes before the data of a frame: a checksum, its generation, and its length. */
const frameHeadBytes = 12;

const fileMode = 0o600;

/** Some data with a checksum. Its generation tells it from the older frames that it overwrites in part. */
export interface Frame {
  readonly generation: number;
  readonly data: Uint8Array;
}

/** Such files in one data directory. */
export class SetAsideFiles {
  readonly #directory: string;
  readonly #what: string;

  /** `what` names their content in errors: `the due records`. */
  constructor(directory: string, what: string) {
    [this.#directory, this.#what] = [directory, what];
  }

  /** Fills a file up to a size, with random bytes, which no file system can compress. Returns whether it has that size. */
  extend(name: string, bytes: number): boolean {
    const at = ifFound(() => Deno.statSync(`${this.#directory}/${name}`))?.size ?? 0;
    if (at >= bytes) return true;
    const filling = Buffer.alloc(bytes - at, randomBytes(Math.min(bytes - at, 256 * 1024)));
    if (at === 0) filling.fill(0, 0, frameHeadBytes);
    const isWritten = this.write(name, { bytes: filling, at, isDurable: true });
    if (at === 0) ifSpace(`save ${this.#what}`, () => syncDirectory(this.#directory));
    return isWritten;
  }

  /** Reads a file. A missing one is empty. */
  read(name: string): Buffer {
    const read = () => ifFound(() => Deno.readFileSync(`${this.#directory}/${name}`));
    return Buffer.from(attempt(`read ${this.#what}`, read) ?? []);
  }

  /** Returns whether there was space. */
  write(name: string, { bytes, at, isDurable }: { bytes: Uint8Array; at: number; isDurable?: true }): boolean {
    return ifSpace(`save ${this.#what}`, () => {
      using file = Deno.openSync(`${this.#directory}/${name}`, { write: true, create: true, mode: fileMode });
      file.seekSync(at, Deno.SeekMode.Start);
      writeAllSync(file, bytes);
      if (isDurable) file.syncDataSync();
      return true;
    }) ?? false;
  }
}

export function encodeFrame({ generation, data }: Frame): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(frameHeadBytes), data]);
  bytes.writeUInt32LE(generation, 4);
  bytes.writeUInt32LE(data.length, 8);
  bytes.writeUInt32LE(crc32(bytes.subarray(4)), 0);
  return bytes;
}

/** Decodes the frame at an offset, and returns the offset of its end, too; `undefined` if there is no sound one. */
export function decodeFrame(bytes: Buffer, at: number): (Frame & { readonly end: number }) | undefined {
  if (at + frameHeadBytes > bytes.length) return undefined;
  const end = at + frameHeadBytes + bytes.readUInt32LE(at + 8);
  if (end > bytes.length || crc32(bytes.subarray(at + 4, end)) !== bytes.readUInt32LE(at)) return undefined;
  return { generation: bytes.readUInt32LE(at + 4), data: bytes.subarray(at + frameHeadBytes, end), end };
}

/**
 * A text in a file whose space is set aside. The file has two halves that alternate, so a crash leaves the new text or
 * the one before it.
 */
export class SetAsideText {
  /** The last text that was written; `undefined` if there is none. */
  text: string | undefined;
  readonly #files: SetAsideFiles;
  readonly #name: string;
  readonly #halfBytes: number;
  #generation = 0;
  #isAllocated = false;

  /** Reads the file, and allocates it if there is space. A compressed text may have about `halfBytes`. */
  constructor(files: SetAsideFiles, { name, halfBytes }: { readonly name: string; readonly halfBytes: number }) {
    [this.#files, this.#name, this.#halfBytes] = [files, name, halfBytes];
    const bytes = files.read(name);
    const frames = [0, halfBytes].flatMap((at) => decodeFrame(bytes, at) ?? []);
    const [last] = frames.sort((a, b) => b.generation - a.generation);
    if (last !== undefined) [this.#generation, this.text] = [last.generation, inflateRawSync(last.data).toString()];
    this.allocate();
  }

  /** Sets the space aside, if it is not yet. Returns whether it is. */
  allocate(): boolean {
    return this.#isAllocated ||= this.#files.extend(this.#name, 2 * this.#halfBytes);
  }

  /** Replaces the text durably. Returns whether there was space. */
  write(text: string): boolean {
    const generation = this.#generation + 1;
    const bytes = encodeFrame({ generation, data: deflateRawSync(text) });
    const at = generation % 2 * this.#halfBytes;
    if (bytes.length > this.#halfBytes || !this.allocate()) return false;
    if (!this.#files.write(this.#name, { bytes, at, isDurable: true })) return false;
    [this.#generation, this.text] = [generation, text];
    return true;
  }
}
