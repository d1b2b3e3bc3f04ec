/** Writes results to stdout and notes to stderr. */
import { dim, green } from "@std/fmt/colors";
import { printable } from "../protocol/records/name.ts";
import { writeAll, writeAllSync } from "../runtime/write_all.ts";
import { localFailure } from "../sync/local_error.ts";

/** The reader of stdout has closed it, as `| head` does. The command may stop without an error. */
export class OutputClosedError extends Error {
  override readonly name = "OutputClosedError";
}

/** Colours for text. */
export interface Painter {
  readonly dim: (text: string) => string;
  readonly green: (text: string) => string;
}

/** Colours text for a terminal. */
export const colourPainter: Painter = { dim, green };

/** Leaves text as it is. */
export const plainPainter: Painter = { dim: (text) => text, green: (text) => text };

/** The colours for stdout or stderr: none unless it is a terminal, and `NO_COLOR` is not set. */
export function painterFor(stream: { isTerminal(): boolean }): Painter {
  return stream.isTerminal() && !Deno.noColor ? colourPainter : plainPainter;
}

/**
 * Writes bytes to stdout.
 *
 * @throws {OutputClosedError} if the reader of stdout has closed it.
 * @throws {LocalError} if stdout cannot be written to, for example because a disk is full.
 */
export async function writeOutput(bytes: Uint8Array): Promise<void> {
  await writeAll(Deno.stdout, bytes).catch((cause) => Promise.reject(outputFailure(cause)));
}

/** Writes a text to stdout, such as the help. Throws as {@linkcode writeOutput} does. */
export async function printText(text: string): Promise<void> {
  await writeOutput(new TextEncoder().encode(text));
}

/** Writes a line to stdout at once. Throws as {@linkcode writeOutput} does. */
export function printLine(line: string): void {
  const bytes = new TextEncoder().encode(`${line}\n`);
  try {
    writeAllSync(Deno.stdout, bytes);
  } catch (cause) {
    throw outputFailure(cause);
  }
}

/** Writes an error or a hint to stderr, after the name of the program. */
export function printNote(text: string): void {
  console.error(`ring: ${printable(text)}`);
}

/** The length of the longest text of a column. */
export function widthOf(texts: readonly (string | undefined)[]): number {
  return texts.reduce((width, text = "") => Math.max(width, text.length), 0);
}

/** The lines of a table, with two spaces between its columns. */
export function columns(rows: readonly (readonly string[])[]): string[] {
  const widths = rows[0]?.map((_, at) => widthOf(rows.map((row) => row[at]))) ?? [];
  return rows.map((row) => row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join("  ").trimEnd());
}

function outputFailure(cause: unknown): unknown {
  // A terminal that was closed gives EIO.
  const isTerminalClosed = cause instanceof Error && "code" in cause && cause.code === "EIO";
  if (!(cause instanceof Deno.errors.BrokenPipe || isTerminalClosed)) {
    return localFailure(cause, "write to stdout");
  }
  return new OutputClosedError("Cannot write to stdout: its reader has closed it", { cause });
}
