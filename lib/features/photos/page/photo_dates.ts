/** The dates of photos. Phones often hand a page a fresh copy of a photo, whose date is the present. */
import { dateIn, exifName, viewOf } from "../formats/exif.ts";
import type { NamedFile } from "../../../page/uploads/dropped.ts";

/** A photo whose file is younger than this is probably a copy that a phone has made for the page, in milliseconds. */
const freshMs = 10 * 60_000;

/** How much of a photo is read to find its date, in bytes: the segment of Exif has up to 64 KiB. */
const headBytes = 96 * 1024;

/** The same file with the date at which the photo was taken, if the file has that date. */
export async function withPhotoDate(file: File): Promise<File> {
  try {
    const taken = findDate(new Uint8Array(await file.slice(0, headBytes).arrayBuffer()));
    // A file of the ring cannot have a date before 1970.
    if (taken === undefined || taken < 0 || taken > Date.now()) return file;
    return new File([file], file.name, { type: file.type, lastModified: taken });
  } catch (error) {
    // The file cannot be read, which its upload will report.
    if (error instanceof DOMException) return file;
    throw error;
  }
}

/**
 * When a JPEG photo was taken, in milliseconds since 1970; `undefined` if it does not say. A time without a zone is in
 * the zone of this device.
 *
 * @param head the beginning of the file: a row of segments, each with `ff`, a type, and its length
 */
export function findDate(head: Uint8Array): number | undefined {
  for (let at = 2; at + 4 <= head.length && head[at] === 0xff;) {
    const segment = head.subarray(at + 4, at += 2 + viewOf(head).getUint16(at + 2));
    if (String.fromCharCode(...segment.subarray(0, exifName.length)) !== exifName) continue;
    const date = dateIn(segment.subarray(exifName.length));
    return date === undefined ? undefined : Date.parse(date);
  }
  return undefined;
}

/** Gives fresh copies of photos the dates at which they were taken. */
export async function withDates(files: readonly NamedFile[]): Promise<readonly NamedFile[]> {
  const since = Date.now() - freshMs;
  const dated = [];
  for (const named of files) {
    const isFresh = named.file.type === "image/jpeg" && named.file.lastModified > since;
    dated.push(isFresh ? { ...named, file: await withPhotoDate(named.file) } : named);
  }
  return dated;
}
