/**
 * The answers that the core gives to clients. Each has the `type` of its request, and a `status` with HTTP's numbers.
 * `lib/protocol/requests.ts` has the requests, and all other answers.
 */
import type { MemberId } from "./membership/member.ts";
import type { Stamp } from "./stamp.ts";

/** The condition of a write: it may replace only the record with this stamp; if empty, no file at all. */
export type Replaceable = Stamp | "";

/** The code of a refusal (`lib/protocol/codes.ts`). The core gives no advice: the server adds that by the code. */
export interface Coded {
  readonly code?: string | undefined;
  readonly args?: Readonly<Record<string, string | number | boolean | undefined>> | undefined;
  /** The sentence without its advice for the command line; absent if it has none. */
  readonly summary?: string | undefined;
}

/** A sentence with its code. */
export interface Explained extends Coded {
  readonly error: string;
}

/** The answer to a request for one file. The body of a GET that is 200 follows it. */
export interface FileAnswer extends Coded {
  readonly type: "GET" | "PUT" | "DELETE" | "KEEP" | "CHANGE" | "RESTORE" | "PURGE" | "WITHDRAW" | "REPLACED";
  readonly item: string;
  /** 200, 201, 404, 409, 412, 503, 504 or 507, as in HTTP. With 412, the other fields describe the existing file. */
  readonly status: number;
  /** Bytes in the file. */
  readonly size?: number;
  /** In the answer to a `brief` GET, if the content is left out: the bytes in the file. Then `size` is 0. */
  readonly length?: number;
  readonly sha256?: string;
  /**
   * In place of `sha256`, the entity tag of a file in a mounted folder: mostly its MD5, or with a dash, that of its
   * parts.
   */
  readonly etag?: string;
  readonly contentType?: string;
  /** When the file was last modified, in milliseconds since 1970. */
  readonly modified?: number;
  readonly stamp?: Stamp;
  /** In the answer to a write: how many servers have this write on disk. */
  readonly copies?: number;
  /** In the answer to a change of the site: the servers for visitors that could not store it, if there are any. */
  readonly unstoredAt?: readonly MemberId[];
  /** For a write that revokes access: the servers that have not stored it, and that its readers can use. */
  readonly unreached?: readonly UnreachedServer[];
  /** In the answer to an upload to the staging area: whether the ring has no file of this name yet. */
  readonly isNew?: boolean;
  /** In the answer to a change: how many of the files there were before. */
  readonly replaced?: number;
  /** In the answer 412 to a change: files that others have changed meanwhile; not all, if there are many. */
  readonly changed?: readonly string[];
  /**
   * In the answer to a change that was not made: files that cannot be changed; not all, if there are many. If it was
   * made, the files that others had deleted already, with the status 404.
   */
  readonly refused?: readonly RefusedFile[];
  /**
   * In the answer to a write: files, and folders with a slash at their ends, that the server has made private, as not
   * everybody could read the sources of their content. Not all, if there are many.
   */
  readonly madePrivate?: readonly string[];
  /** In the answer to a write: sentences for the user about the links that it has moved, ended or brought back. */
  readonly linkNews?: readonly string[];
  /** The reason of a failure, in one sentence. */
  readonly error?: string;
}

/** A file that cannot be changed. */
export interface RefusedFile extends Coded {
  readonly item: string;
  readonly status: number;
  /** The reason, in one sentence. */
  readonly error: string;
}

/** A server that has not stored a write: it is full, or else not live. */
export interface UnreachedServer {
  readonly address: string;
  readonly name?: string;
  readonly isFull?: true;
  /** Present if the write has only removed public files. */
  readonly onlyRemoves?: true;
}

/** The answer to a GC. */
export interface CollectAnswer extends Coded {
  readonly type: "GC";
  /** 200; 409 if a server is missing or differs, 504 if not all have answered, 503 for another reason. */
  readonly status: 200 | 409 | 503 | 504;
  /** How many tombstones this server has dropped. */
  readonly dropped?: number;
  readonly error?: string;
}
