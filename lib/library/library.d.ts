/** The library for Deno and Node: `import { connect } from "ring-server"`. docs/reference/library.md introduces it. */

/** Which ring to use. Without any of these, it is the one that the user has joined last, with `ring join`. */
export interface ConnectOptions {
  /** A text that `ring invite` has printed. */
  readonly invitation?: string | undefined;
  /** One server or several, such as `10.0.0.1` or `10.0.0.1:4043`. */
  readonly address?: string | readonly string[] | undefined;
  /** With `address`: the ring's secret, or the password of a key. */
  readonly secret?: string | undefined;
  /** How long a call waits for a silent server, in milliseconds; 10,000 by default. */
  readonly timeoutMs?: number | undefined;
}

/** A file in the ring. */
export interface RingFile {
  readonly name: string;
  /** In bytes. */
  readonly size: number;
  readonly contentType: string;
}

/** A change of a file. After `missed`, any file may have changed whose name begins with `name`. */
export interface Change {
  readonly type: "put" | "delete" | "missed";
  readonly name: string;
}

/**
 * A connection to a ring. If its server dies, the next call uses another. Calls may overlap, and each fails alone: with
 * a {@linkcode RingError}, or a `TypeError` for an argument of the wrong type.
 */
export interface Ring {
  /** Stores a file; a string as UTF-8. Resolves when every live server has it on its disk. */
  put(name: string, content: string | Uint8Array): Promise<{ readonly copies: number }>;
  /** Reads a file as UTF-8. */
  get(name: string): Promise<string>;
  getBytes(name: string): Promise<Uint8Array<ArrayBuffer>>;
  delete(name: string): Promise<void>;
  /** Lists the files whose names begin with `prefix`. */
  list(prefix?: string): Promise<RingFile[]>;
  /** Resolves when it has begun to watch. The changes end when the ring is closed. */
  watch(prefix?: string): Promise<AsyncIterable<Change>>;
  close(): void;
}

/** A request has failed. With the kind `unknown`, a write may have been stored or not. */
export class RingError extends Error {
  readonly kind: "unavailable" | "notFound" | "conflict" | "forbidden" | "failed" | "unknown";
  /** The reason, for programs, such as `noSpace`. Not every error has one. The manual lists the codes. */
  readonly code?: string | undefined;
  readonly args?: Readonly<Record<string, string | number | boolean | undefined>> | undefined;
}

export function connect(options?: ConnectOptions): Promise<Ring>;
