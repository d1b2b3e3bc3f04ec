/** The dates of photos. Phones often hand a page a fresh copy of a photo, whose date is the present. */
import { findDate } from "./jpeg_preview.js";

/** How much of a photo is read to find its date, in bytes: the segment of Exif has up to 64 KiB. */
const headBytes = 96 * 1024;

/**
 * The same file with the date at which the photo was taken, if the file has that date.
 *
 * @param {File} file
 */
export async function withPhotoDate(file) {
  try {
    const taken = findDate(new Uint8Array(await file.slice(0, headBytes).arrayBuffer()));
    if (taken === undefined || taken > Date.now()) return file;
    return new File([file], file.name, { type: file.type, lastModified: taken });
  } catch (error) {
    // The file cannot be read, which its upload will report.
    if (error instanceof DOMException) return file;
    throw error;
  }
}
