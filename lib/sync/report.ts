/** The output of the engines. A command prints it; a test collects it. */
import type { Remote } from "../client/remote.ts";

/** Tells the user what happens. */
export interface Report {
  /** A line about something that was done. */
  print(line: string): void;
  /** A line about one of many files. A progress bar may replace it. */
  printFile(line: string): void;
  /** A warning or an error, after which the work goes on. */
  warn(text: string): void;
  /** A warning that the user may hide. */
  remark(text: string): void;
  /** A remark, unless it is the same as the last one of this method. */
  remarkOnce(text: string): void;
  /** The sentence about an error. */
  explain(error: unknown): string;
  /** Begins to show the progress of a transfer, such as `put`. */
  progress(label: string, totals: ProgressTotals): Progress;
}

/** The size of a transfer; by default, it has one file. Work on files that transfers nothing has 0 bytes. */
export interface ProgressTotals {
  readonly totalBytes: number;
  readonly totalFiles?: number;
  /** For work that cannot be counted: how long it is expected to take, in milliseconds. `add(0)` updates the bar. */
  readonly expectedMs?: number;
}

/** The progress of a transfer. Disposing of it clears it. */
export interface Progress extends Disposable {
  /** Counts transferred bytes, and finished files. */
  add(bytes: number, files?: number): void;
  /** Counts a finished file. */
  addFile(): void;
  /** Removes it from the screen. */
  clear(): void;
  /** Removes it for good, in a command that goes on: each file gets a line again. */
  end(): void;
}

/** A progress that nobody sees. */
export const noProgress: Progress = { add() {}, addFile() {}, clear() {}, end() {}, [Symbol.dispose]() {} };

/** How many private files and folders are named. */
const namedMax = 5;

/** Passes on chunks, and counts each when the next one is requested. */
export async function* counted(
  chunks: AsyncIterable<Uint8Array>,
  progress: Progress,
): AsyncGenerator<Uint8Array, void, void> {
  for await (const chunk of chunks) {
    yield chunk;
    progress.add(chunk.length);
  }
}

/**
 * Tells the user which files and folders the server has kept private since the last call. Returns them, for the result.
 */
export function reportPrivate({ madePrivate }: Remote, report: Report): { readonly private?: readonly string[] } {
  const names = [...madePrivate];
  madePrivate.clear();
  if (names.length === 0) return {};
  const shown = names.slice(0, namedMax).join(" ") + (names.length > namedMax ? " …" : "");
  report.print(`still private: ${shown}`);
  return { private: names };
}
