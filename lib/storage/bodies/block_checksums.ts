/**
 * Block checksums: a CRC-32 for each block of a large body, in a file
 * `checksums/<first 2 digits>/<SHA-256 of the body>`.
 *
 * With them a read can check any range before it sends a byte, in a small part of the time that SHA-256 takes. They
 * describe the content, so they stay when a body becomes a delta.
 *
 * The files are not synced. Each is a row of pages, and each page ends with a CRC of its own. If a file is missing or
 * damaged, as after a crash or an upgrade, the scrub checks the SHA-256 of the body and writes the file again.
 *
 * ```
 * a page:  up to 1,023 CRCs of blocks, then the CRC of the hash, the page's number and those CRCs; all big endian
 * ```
 */
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import { isSha256 } from "../body.ts";
import { ifFound, namesIn } from "../system/data_directory.ts";
import { ifSpace, isTooManyOpenFiles, isUnreadable } from "../system/disk_error.ts";

/** The size of a block, in bytes. The last block of a body may be shorter. Part of the format. */
export const blockBytes = 16 * 1024;

const crcBytes = 4;
const pageBytes = 4096;
const pageBlocks = pageBytes / crcBytes - 1;

/** Computes the checksums of a body from its chunks, which may have any size. */
export class BlockSummer {
  readonly #crcs: number[] = [];
  #bytes = 0;

  update(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length;) {
      const filled = this.#bytes % blockBytes;
      const part = chunk.subarray(at, at + blockBytes - filled);
      this.#crcs.push(crc32(part, filled === 0 ? 0 : this.#crcs.pop()));
      this.#bytes += part.length;
      at += part.length;
    }
  }

  /** The content of the file for the body with this hash. */
  encode(sha256: string): Uint8Array {
    const pages: Uint8Array[] = [];
    for (let first = 0; first < this.#crcs.length; first += pageBlocks) {
      const crcs = this.#crcs.slice(first, first + pageBlocks);
      const page = Buffer.alloc((crcs.length + 1) * crcBytes);
      crcs.forEach((crc, index) => page.writeUInt32BE(crc, index * crcBytes));
      page.writeUInt32BE(crcOfPage(page, { sha256, number: pages.length }), page.length - crcBytes);
      pages.push(page);
    }
    return Buffer.concat(pages);
  }
}

/** The files under `checksums/`. */
export class ChecksumFiles {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Opens the checksums of a body; `undefined` if it has none that can be used. The caller closes them. */
  open(sha256: string): Checksums | undefined {
    const file = ifFound(() => Deno.openSync(this.#pathOf(sha256)));
    if (file === undefined) return undefined;
    const checksums = new Checksums(file, sha256);
    if (checksums.crcOf(0) !== undefined) return checksums;
    checksums.close();
    return undefined;
  }

  /** Stores the checksums of a body. Without space or a free handle, leaves that to the next scrub. */
  write(sha256: string, summer: BlockSummer): void {
    const path = this.#pathOf(sha256);
    const write = () => (Deno.writeFileSync(path, summer.encode(sha256)), true);
    try {
      ifSpace("write the checksums of a body", () => {
        // Makes a new file, as readers may have the old one open.
        this.remove(sha256);
        if (ifFound(write)) return;
        Deno.mkdirSync(this.#folderOf(sha256), { recursive: true, mode: 0o700 });
        write();
      });
    } catch (error) {
      if (!isTooManyOpenFiles(error)) throw error;
    }
  }

  remove(sha256: string): void {
    ifFound(() => Deno.removeSync(this.#pathOf(sha256)));
  }

  /** Removes the checksums of bodies that are gone, as after a crash. */
  sweep(bodies: ReadonlySet<string>): void {
    const folders = namesIn(this.#directory).filter((name) => /^[0-9a-f]{2}$/.test(name));
    for (const sha256 of folders.flatMap((folder) => namesIn(`${this.#directory}/${folder}`))) {
      if (isSha256(sha256) && !bodies.has(sha256)) this.remove(sha256);
    }
  }

  #folderOf(sha256: string): string {
    return `${this.#directory}/${sha256.slice(0, 2)}`;
  }

  #pathOf(sha256: string): string {
    return `${this.#folderOf(sha256)}/${sha256}`;
  }
}

/** The checksums of one body. Only one page is in memory, however large the body is. */
export class Checksums {
  readonly #sha256: string;
  /** Closed at once if it has only one page. */
  #file: Deno.FsFile | undefined;
  #page: { readonly number: number; readonly crcs: Buffer } | undefined;

  constructor(file: Deno.FsFile, sha256: string) {
    this.#file = file;
    this.#sha256 = sha256;
  }

  /** Whether these bytes are those of the body. They begin with a block, and end with one or with the body. */
  match(bytes: Uint8Array, position: number): boolean {
    for (let at = 0; at < bytes.length; at += blockBytes) {
      const crc = crc32(bytes.subarray(at, at + blockBytes));
      if (crc !== this.crcOf((position + at) / blockBytes)) return false;
    }
    return true;
  }

  /** The CRC of a block, counted from 0; `undefined` if its page is damaged or missing. */
  crcOf(block: number): number | undefined {
    const number = Math.floor(block / pageBlocks);
    if (this.#page?.number !== number) this.#page = { number, crcs: this.#readPage(number) };
    const at = (block % pageBlocks) * crcBytes;
    return at < this.#page.crcs.length ? this.#page.crcs.readUInt32BE(at) : undefined;
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
  }

  /** The CRCs in a page; none if it is damaged. */
  #readPage(number: number): Buffer {
    const buffer = Buffer.allocUnsafe(pageBytes);
    let length = 0;
    try {
      this.#file?.seekSync(number * pageBytes, Deno.SeekMode.Start);
      length = this.#file?.readSync(buffer) ?? 0;
    } catch (error) {
      if (!isUnreadable(error)) throw error;
    }
    if (number === 0 && length < pageBytes) this.close();
    const page = buffer.subarray(0, length);
    const isSound = length > crcBytes && length % crcBytes === 0 &&
      page.readUInt32BE(length - crcBytes) === crcOfPage(page, { sha256: this.#sha256, number });
    return page.subarray(0, isSound ? length - crcBytes : 0);
  }
}

function crcOfPage(page: Buffer, { sha256, number }: { sha256: string; number: number }): number {
  return crc32(page.subarray(0, -crcBytes), crc32(`${sha256} ${number}`));
}
