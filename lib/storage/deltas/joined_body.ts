/** Reads a body that is stored as a delta, by joining its gaps with the ranges of its bases. */
import { BodyUnavailableError, type UncheckedBody } from "../bodies/checked_reader.ts";
import { firstIndex } from "../sorted_list.ts";
import { ifFound } from "../system/data_directory.ts";
import { isTooManyOpenFiles } from "../system/disk_error.ts";
import { OpenFile } from "../bodies/large_bodies.ts";
import { BodyDamagedError } from "../store.ts";
import { readTable, type Segment, segmentsOf } from "./delta_file.ts";

/** The most deltas between a body and a whole one: more than one file has versions. */
export const chainMax = 128;

/** The file of a delta. If it is replaced, so is this object. */
export interface Delta {
  readonly path: string;
  /** The size of the body. */
  readonly size: number;
  /** The hash of the base. */
  readonly base: string;
}

/** How the bodies of a store are stored at the moment. */
export interface StoredBodies {
  readonly deltaOf: (sha256: string) => Delta | undefined;
  readonly openWhole: (sha256: string) => OpenFile | undefined;
}

/** Bytes of a body that follow each other in one file: that of a delta, or the whole body with a hash. */
interface Extent {
  readonly source: Delta | string;
  readonly position: number;
  readonly length: number;
}

/**
 * Has only one file open at a time, however long the chain is. It finds each range when it gets there, so the bodies
 * may be stored in another way meanwhile. If the body is removed meanwhile, reading fails.
 */
export class JoinedBody implements UncheckedBody {
  readonly size: number;
  readonly #sha256: string;
  readonly #bodies: StoredBodies;
  readonly #segments = new WeakMap<Delta, readonly Segment[]>();
  #last: { readonly source: Extent["source"]; readonly file: OpenFile } | undefined;
  #isOpen = true;

  constructor({ sha256, size }: { sha256: string; size: number }, bodies: StoredBodies) {
    this.#sha256 = sha256;
    this.size = size;
    this.#bodies = bodies;
  }

  async read(buffer: Uint8Array, start: number): Promise<void> {
    try {
      for (let filled = 0; filled < buffer.length;) {
        // Follows the chain and opens the file in one step.
        const { source, position, length } = this.#find(start + filled, buffer.length - filled);
        await this.#open(source).read(buffer.subarray(filled, filled + length), position);
        filled += length;
      }
    } catch (error) {
      // Callers expect this error only when they open a body.
      if (!isTooManyOpenFiles(error)) throw error;
      throw new BodyUnavailableError("Cannot read an older version: too many files are open; try again", {
        cause: error,
      });
    }
  }

  close(): void {
    this.#isOpen = false;
    this.#last?.file.close();
  }

  /** Finds the bytes from a position of the body on, as far as they are in one file. */
  #find(position: number, length: number): Extent {
    let sha256 = this.#sha256;
    for (let depth = 0; depth <= chainMax && this.#isOpen; depth++) {
      const delta = this.#bodies.deltaOf(sha256);
      if (delta === undefined) return { source: sha256, position, length };
      const segment = this.#segmentAt(delta, position);
      length = Math.min(length, segment.at + segment.length - position);
      position += segment.from - segment.at;
      if (!segment.isInBase) return { source: delta, position, length };
      sha256 = delta.base;
    }
    throw removed();
  }

  #open(source: Extent["source"]): OpenFile {
    if (this.#last?.source === source) return this.#last.file;
    this.#last?.file.close();
    this.#last = undefined;
    const file = typeof source === "string" ? this.#bodies.openWhole(source) : ifFound(() => new OpenFile(source.path));
    if (file === undefined) throw typeof source === "string" ? removed() : incomplete();
    this.#last = { source, file };
    return file;
  }

  #segmentAt(delta: Delta, position: number): Segment {
    const segments = this.#segments.get(delta) ?? segmentsOf(readTable(delta.path));
    this.#segments.set(delta, segments);
    const segment = segments[firstIndex(segments.length, (index) => (segments[index]?.at ?? 0) > position) - 1];
    if (segment === undefined || position >= segment.at + segment.length) throw incomplete();
    return segment;
  }
}

function removed(): BodyUnavailableError {
  return new BodyUnavailableError("Cannot read an older version: it was removed, or its base is missing");
}

function incomplete(): BodyDamagedError {
  return new BodyDamagedError("Cannot read an older version: a part of its delta is missing. Run `ring verify`");
}
