/** Reads a body that is stored as a difference, by joining its gaps with the ranges of its bases. */
import { createHash } from "node:crypto";
import { rangeWithin } from "../body.ts";
import { isTooManyOpenFiles } from "../disk_error.ts";
import { BodyDamagedError, type BodyRange, type BodyReader, type ChunkOptions } from "../store.ts";
import { readGaps, readTable, type Segment, segmentsOf } from "./difference_file.ts";

/** The most differences between a body and a whole one: more than one file has versions. */
export const chainMax = 128;

/** The file of a difference. If it is replaced, so is this object. */
export interface Difference {
  readonly path: string;
  /** The size of the body. */
  readonly size: number;
  /** The hash of the base. */
  readonly base: string;
}

/** How the bodies of a store are stored at the moment. */
export interface StoredBodies {
  readonly differenceOf: (sha256: string) => Difference | undefined;
  readonly openWhole: (sha256: string) => BodyReader | undefined;
}

/**
 * A reader that has only one file open at a time, however long the chain is. It finds each range when it gets there, so
 * the bodies may be stored in another way meanwhile. If the body is removed meanwhile, reading fails as after damage.
 */
export class JoinedReader implements BodyReader {
  readonly size: number;
  readonly #sha256: string;
  readonly #bodies: StoredBodies;
  readonly #segments = new WeakMap<Difference, readonly Segment[]>();
  #whole: BodyReader | undefined;
  #isOpen = true;

  constructor({ sha256, size }: { sha256: string; size: number }, bodies: StoredBodies) {
    this.#sha256 = sha256;
    this.size = size;
    this.#bodies = bodies;
  }

  async *chunks(range?: BodyRange, options?: ChunkOptions): AsyncGenerator<Uint8Array> {
    const { start, end } = rangeWithin(this.size, range);
    const hash = start === 0 && end === this.size ? createHash("sha256") : undefined;
    try {
      for (let position = start; position < end;) {
        for await (const chunk of this.#readStart({ start: position, end }, options)) {
          position += chunk.length;
          hash?.update(chunk);
          if (position === end && hash !== undefined && hash.digest("hex") !== this.#sha256) {
            throw new BodyDamagedError("Cannot read a body: it is damaged, its hash is wrong");
          }
          yield chunk;
        }
      }
    } catch (error) {
      // Callers expect this error only when they open a body.
      if (!isTooManyOpenFiles(error)) throw error;
      throw new BodyDamagedError("Cannot read a body: too many files are open", { cause: error });
    }
  }

  close(): void {
    this.#isOpen = false;
    this.#whole?.close();
  }

  /** Reads the beginning of a range, as far as that is in one file. Follows the chain and opens the file in one step. */
  async *#readStart(range: BodyRange, options?: ChunkOptions): AsyncGenerator<Uint8Array> {
    let sha256 = this.#sha256;
    for (let depth = 0; depth <= chainMax && this.#isOpen; depth++) {
      const difference = this.#bodies.differenceOf(sha256);
      if (difference === undefined) return yield* this.#readWhole(sha256, { range, options });
      const { at, from, length, isInBase } = this.#segmentAt(difference, range.start);
      range = { start: from + range.start - at, end: from + Math.min(length, range.end - at) };
      if (!isInBase) return yield await readGaps(difference.path, range);
      sha256 = difference.base;
    }
    throw missing();
  }

  async *#readWhole(
    sha256: string,
    { range, options }: { range: BodyRange; options: ChunkOptions | undefined },
  ): AsyncGenerator<Uint8Array> {
    const whole = this.#whole = this.#bodies.openWhole(sha256);
    try {
      if (whole === undefined || whole.size < range.end) throw missing();
      yield* whole.chunks(range, options);
    } finally {
      whole?.close();
    }
  }

  #segmentAt(difference: Difference, position: number): Segment {
    const segments = this.#segments.get(difference) ?? segmentsOf(readTable(difference.path));
    this.#segments.set(difference, segments);
    for (let [low, high] = [0, segments.length]; low < high;) {
      const middle = (low + high) >> 1;
      const segment = segments[middle];
      if (segment === undefined || position < segment.at) high = middle;
      else if (position >= segment.at + segment.length) low = middle + 1;
      else return segment;
    }
    throw missing();
  }
}

function missing(): BodyDamagedError {
  return new BodyDamagedError("Cannot read a body: it was removed, or its base is missing");
}
