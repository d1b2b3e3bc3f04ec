/** Joins many small files for one request (`lib/web/files/packed_puts.ts`). */
import type { NamedFile } from "./dropped.ts";

/** How many files a pack has at least and at most. With fewer, the list of uploads shows each file. */
const filesMin = 16;
const filesMax = 128;

/** The most bytes of a file in a pack, and of all its files: the limits of the server. */
const fileBytesMax = 64 * 1024;
const bytesMax = 256 * 1024;

/** How many of the waiting files are looked at for one pack: large files may be between the small ones. */
const searchedMax = 1000;

/**
 * Removes the files for a pack from those that wait, and returns them. Returns none if the next file is to be sent
 * alone.
 */
export function takePack<Waiting extends NamedFile & { isAlone?: boolean }>(waiting: Waiting[]): Waiting[] {
  const next = waiting.slice(0, searchedMax);
  const small = next.filter(({ file, isAlone }) => !isAlone && file.size <= fileBytesMax);
  if (small.length < filesMin || small[0] !== next[0]) return [];
  let bytes = 0;
  const pack = small.slice(0, filesMax).filter(({ file }) => (bytes += file.size) <= bytesMax);
  const taken = new Set(pack);
  waiting.splice(0, next.length, ...next.filter((file) => !taken.has(file)));
  return pack;
}

/** The body of the request for a pack. */
export function encodePack(pack: readonly NamedFile[]): Blob {
  const list = pack.map(({ name, file: { size, type, lastModified } }) => ({
    name,
    size,
    type,
    modified: Math.max(0, lastModified),
  }));
  return new Blob([`${JSON.stringify(list)}\n`, ...pack.map(({ file }) => file)]);
}
