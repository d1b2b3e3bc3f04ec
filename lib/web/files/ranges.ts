/**
 * Ranges: sends parts of a file (RFC 9110, section 14).
 *
 * A short request must not cause a long reply. So ranges that overlap or touch are joined, and the client gets the
 * whole file if there would be too many parts, or more bytes than the file has.
 */
import type { BodyRange, BodyReader } from "../../storage/store.ts";
import type { Representation } from "./representation.ts";

/** The most parts in one reply. */
export const partsMax = 16;

/** The most ranges that are read from one request. */
const rangesMax = 1024;

/** The meaning of a `Range` field: the whole file, parts of it in the requested order, or an error (416). */
export type RangeVerdict =
  | { readonly type: "whole" }
  | { readonly type: "parts"; readonly parts: readonly BodyRange[] }
  | { readonly type: "unsatisfiable" };

const whole: RangeVerdict = { type: "whole" };

/** Reads the `Range` of a request for a file of `size` bytes. Malformed fields and other units are ignored. */
export function parseRange(header: string, size: number): RangeVerdict {
  const [, list] = /^bytes=(.*)$/i.exec(header.trim()) ?? [];
  if (list === undefined) return whole;
  const specs = list.split(",", rangesMax + 1).map((spec) => spec.trim()).filter((spec) => spec);
  if (specs.length === 0 || specs.length > rangesMax) return whole;
  const asked: BodyRange[] = [];
  for (const spec of specs) {
    const range = readRange(spec, size);
    if (range === undefined) return whole;
    if (range.start < range.end) asked.push(range);
  }
  if (asked.length === 0) return size === 0 ? wholeIfEmpty(specs) : { type: "unsatisfiable" };
  const bytes = asked.reduce((sum, { start, end }) => sum + end - start, 0);
  if (bytes > size) return whole;
  const parts = joinRanges(asked);
  return parts.length > partsMax ? whole : { type: "parts", parts };
}

/** The `Content-Range` of a part. */
export function formatContentRange({ start, end }: BodyRange, size: number): string {
  return `bytes ${start}-${end - 1}/${size}`;
}

/** Reads one range: an empty one if it cannot be satisfied, `undefined` if it is malformed. */
function readRange(spec: string, size: number): BodyRange | undefined {
  const [, first, last] = /^(\d*)-(\d*)$/.exec(spec) ?? [];
  if (first === undefined || last === undefined || (first === "" && last === "")) return undefined;
  if (first === "") return { start: Math.max(0, size - Number(last)), end: size };
  if (last !== "" && Number(last) < Number(first)) return undefined;
  const end = last === "" ? size : Math.min(size, Number(last) + 1);
  return { start: Math.min(Number(first), size), end };
}

/** For an empty file, the last N bytes are the whole file. No `Content-Range` could describe them. */
function wholeIfEmpty(specs: readonly string[]): RangeVerdict {
  return specs.some((spec) => /^-0*[1-9]/.test(spec)) ? whole : { type: "unsatisfiable" };
}

/** Joins ranges that overlap or touch. The result keeps the position of the first of them. */
function joinRanges(asked: readonly BodyRange[]): readonly BodyRange[] {
  const sorted = asked.map((range, index) => ({ ...range, index })).sort((a, b) => a.start - b.start);
  const joined: { start: number; end: number; index: number }[] = [];
  for (const range of sorted) {
    const last = joined.at(-1);
    if (last === undefined || range.start > last.end) {
      joined.push(range);
    } else {
      last.end = Math.max(last.end, range.end);
      last.index = Math.min(last.index, range.index);
    }
  }
  return joined.sort((a, b) => a.index - b.index).map(({ start, end }) => ({ start, end }));
}

const encoder = new TextEncoder();

/** How many digits of the hash are in the boundary: 128 bits. */
const boundaryDigits = 32;

/** Several parts of a file in one body: `multipart/byteranges` (RFC 9110, section 14.6). */
export class Multipart {
  /** Bytes. */
  readonly size: number;
  readonly contentType: string;
  readonly #parts: readonly { readonly range: BodyRange; readonly heading: Uint8Array }[];
  readonly #end: Uint8Array;

  constructor(ranges: readonly BodyRange[], { etag, contentType, size }: Representation) {
    // No file can contain its own hash, so the boundary is in none of the parts.
    const boundary = `ring-${etag.slice(1, 1 + boundaryDigits)}`;
    this.contentType = `multipart/byteranges; boundary=${boundary}`;
    this.#parts = ranges.map((range, index) => ({
      range,
      heading: encoder.encode(
        `${index === 0 ? "" : "\r\n"}--${boundary}\r\nContent-Type: ${contentType}\r\n` +
          `Content-Range: ${formatContentRange(range, size)}\r\n\r\n`,
      ),
    }));
    this.#end = encoder.encode(`\r\n--${boundary}--\r\n`);
    this.size = this.#parts.reduce(
      (sum, { range, heading }) => sum + heading.length + range.end - range.start,
      this.#end.length,
    );
  }

  /** The body, with the parts read from the file. */
  async *chunks(reader: Pick<BodyReader, "chunks">): AsyncGenerator<Uint8Array> {
    for (const { range, heading } of this.#parts) {
      yield heading;
      yield* reader.chunks(range);
    }
    yield this.#end;
  }
}
