/**
 * The most files in one command. A command holds all its files in memory, with up to 2 KB for each, and V8 ends a
 * program whose objects take 4 GB.
 */
import { RingError } from "./ring_error.ts";

/** The most files that one command uploads, downloads or changes. */
export const commandFilesMax = 2_000_000;

/** The reason to refuse a command with more files than `max`. */
export function tooManyFilesText(max = commandFilesMax): string {
  return `One command can handle at most ${max.toLocaleString("en")} files, so nothing was done: ` +
    "run it for one folder at a time";
}

/** @throws {RingError} `failed` if there are too many files for one command. */
export function assertFewEnough(count: number, max = commandFilesMax): void {
  if (count > max) throw new RingError("failed", tooManyFilesText(max));
}

/**
 * Reads all files of a list.
 *
 * @throws {RingError} `failed` as soon as there are too many for one command.
 */
export function collectFiles<File>(files: AsyncIterable<File>, max = commandFilesMax): Promise<File[]> {
  return Array.fromAsync(files, (file, index) => {
    assertFewEnough(index + 1, max);
    return file;
  });
}
