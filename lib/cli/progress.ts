/** The progress bar for transfers that take more than a second. It is shown on stderr, if that is a terminal. */
import { numberText, sizeText } from "../runtime/counts.ts";
import { ignoring } from "../runtime/errors.ts";
import type { Progress, ProgressTotals } from "../sync/report.ts";

/** How long a transfer runs before the bar appears, in milliseconds. */
const showAfterMs = 1000;

/** The shortest time between two updates, in milliseconds. */
const redrawMs = 100;

/** The bytes that are added to each file for the percentage and the time left: small files take time, too. */
const fileBytes = 16 * 1024;

/** The width of the bar, and of a terminal that does not report its width. */
const barColumns = { min: 8, max: 30 };
const terminalColumnsDefault = 80;

/** The state of a transfer. */
export interface ProgressState {
  /** The kind of transfer: `put`. */
  readonly label: string;
  readonly doneBytes: number;
  readonly totalBytes: number;
  readonly elapsedMs: number;
  /** Absent for a single file. The total is infinite during a search. */
  readonly files?: { readonly done: number; readonly total: number };
}

/**
 * Formats the progress as one line of at most `columns` characters: bar, percentage, files, bytes, rate, time left.
 *
 * @example `get [=============>              ]  48%  512 MB of 1.07 GB  210 MB/s  0:03 left`
 */
export function renderProgress(state: ProgressState, columns: number): string {
  const { label, doneBytes, totalBytes, elapsedMs, files } = state;
  if (files?.total === Infinity) return `${label} ${numberText(files.done)} files so far`.slice(0, columns);
  const [done, total] = [doneBytes + fileBytes * (files?.done ?? 0), totalBytes + fileBytes * (files?.total ?? 0)];
  const share = total === 0 ? 1 : Math.min(1, done / total);
  const bytesPerMs = elapsedMs > 0 ? doneBytes / elapsedMs : 0;
  const percent = `${Math.floor(share * 100)}%`.padStart(4);
  const facts = [
    percent,
    ...files === undefined ? [] : [`${numberText(files.done)} of ${numberText(files.total)} files`],
    ...totalBytes === 0 && files !== undefined ? [] : [`${sizeText(doneBytes)} of ${sizeText(totalBytes)}`],
    ...bytesPerMs > 0 ? [`${sizeText(Math.round(bytesPerMs * 1000))}/s`] : [],
  ];
  const left = done > 0 && elapsedMs > 0 ? [`${clockText(elapsedMs * (total - done) / done)} left`] : [];
  const join = () => [...facts, ...left].join("  ");
  // The time left matters more than the rate and the bytes.
  while (facts.length > 1 && label.length + 1 + join().length > columns) facts.pop();
  const text = join();
  const room = columns - label.length - text.length - 4;
  if (room < barColumns.min) return `${label} ${text}`.slice(0, columns);
  return `${label} ${bar(share, Math.min(room, barColumns.max))} ${text}`;
}

/**
 * Formats the progress of work that reports none, from the time that it is expected to take.
 *
 * @example `undo [=============>              ]  about 0:12 left`
 */
export function renderEstimate(
  { label, expectedMs, elapsedMs }: Pick<ProgressState, "label" | "elapsedMs"> & { readonly expectedMs: number },
  columns: number,
): string {
  const isLate = elapsedMs >= expectedMs;
  const text = isLate
    ? `${clockText(elapsedMs)} so far, longer than expected`
    : `about ${clockText(expectedMs - elapsedMs)} left`;
  return (isLate ? `${label} ${text}` : `${label} ${bar(elapsedMs / expectedMs, barColumns.max)}  ${text}`).slice(
    0,
    columns,
  );
}

/** Formats milliseconds as `m:ss`, or as `h:mm:ss` from an hour on. */
export function clockText(milliseconds: number): string {
  const seconds = Math.max(0, Math.round(milliseconds / 1000));
  const parts = [Math.floor(seconds / 60) % 60, seconds % 60];
  if (seconds >= 3600) parts.unshift(Math.floor(seconds / 3600));
  return parts.map((part, index) => index === 0 ? `${part}` : `${part}`.padStart(2, "0")).join(":");
}

/** The progress bar of one transfer, or of several files together. */
export class ProgressBar implements Progress {
  readonly #state: { label: string; totalBytes: number; expectedMs?: number };
  readonly #files: { done: number; total: number };
  #enabled: boolean;
  readonly #begun = performance.now();
  #doneBytes = 0;
  #drawnAt = 0;
  #drawn = false;

  /** @param enabled Whether the user wants a progress bar, and stderr is a terminal. */
  constructor(
    { totalFiles = 1, ...state }: ProgressTotals & { label: string },
    { enabled }: { enabled: boolean },
  ) {
    this.#state = state;
    this.#files = { done: 0, total: totalFiles };
    this.#enabled = enabled;
  }

  /** Whether the bar is shown instead of a line for each of several files. */
  get replacesLines(): boolean {
    return this.#enabled && this.#files.total > 1;
  }

  /** Counts a finished file, and updates the bar. */
  addFile(): void {
    this.add(0, 1);
  }

  /** Counts transferred bytes and finished files, and updates the bar. */
  add(bytes: number, files = 0): void {
    this.#files.done += files;
    this.#doneBytes += bytes;
    const now = performance.now();
    if (!this.#enabled || now - this.#begun < showAfterMs || now - this.#drawnAt < redrawMs) return;
    this.#drawnAt = now;
    const elapsedMs = now - this.#begun;
    const { expectedMs, ...state } = { ...this.#state, doneBytes: this.#doneBytes, elapsedMs };
    const columns = terminalColumns() - 1;
    const line = expectedMs === undefined
      ? renderProgress({ ...state, ...(this.#files.total > 1 && { files: this.#files }) }, columns)
      : renderEstimate({ ...state, expectedMs }, columns);
    this.#write(`\r${line}\x1b[K`);
    this.#drawn = true;
  }

  /** Removes the bar, at the end and before other output. */
  clear(): void {
    if (this.#drawn) this.#write("\r\x1b[K");
    this.#drawn = false;
  }

  [Symbol.dispose](): void {
    this.clear();
  }

  end(): void {
    this.clear();
    this.#enabled = false;
  }

  #write(text: string): void {
    // The terminal may have been closed.
    ignoring([Deno.errors.BrokenPipe], () => Deno.stderr.writeSync(new TextEncoder().encode(text)));
  }
}

function bar(share: number, columns: number): string {
  const inner = columns - 2;
  const filled = Math.floor(share * inner);
  const head = filled < inner ? ">" : "";
  return `[${("=".repeat(filled) + head).padEnd(inner)}]`;
}

function terminalColumns(): number {
  // Fails if there is no terminal.
  return ignoring([Error], () => Deno.consoleSize().columns) || terminalColumnsDefault;
}
