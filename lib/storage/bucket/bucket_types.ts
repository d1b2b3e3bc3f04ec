/** The addresses, objects and options of a bucket. */
import type { ByteRange } from "../../protocol/requests.ts";

/** The part of a store that belongs to a client. */
export interface BucketAddress {
  /**
   * `https://s3.example.com`, or `http://` for a store in your own network. The bucket is the first segment of each
   * path.
   */
  readonly endpoint: URL;
  readonly bucket: string;
  /** The beginning of all keys, which the client adds and removes: `films/`, or empty for the whole bucket. */
  readonly prefix: string;
  /** Found out if absent. */
  readonly region?: string | undefined;
}

export interface Credentials {
  readonly accessKey: string;
  readonly secretKey: string;
  /** Belongs to a temporary key. */
  readonly sessionToken?: string | undefined;
  /** Certificates of the authority that vouches for the store, in PEM, if that is no public one. */
  readonly authority?: string | undefined;
}

/** Header fields that are stored with an object, and sent with it again. */
export interface ObjectFields {
  /** The content type. */
  readonly type?: string | undefined;
  /** `cache-control` and the others in {@linkcode storedFieldNames}, by their names in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
  /** `x-amz-meta-*`, without that prefix. Values are ASCII. */
  readonly meta?: Readonly<Record<string, string>>;
}

/** An object. A list has neither its type nor other fields. */
export interface BucketObject extends ObjectFields {
  readonly key: string;
  /** In bytes. */
  readonly size: number;
  /** Without quotes. */
  readonly etag: string;
  /** When it was written, in milliseconds since 1970. After a write this is the time of the answer. */
  readonly modifiedMs: number;
}

export interface GetOptions {
  readonly range?: ByteRange | undefined;
  /** Gets the object only if it has this ETag. */
  readonly ifMatch?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** An object with its content. */
export interface Download {
  readonly object: BucketObject;
  /** The part of the object that `body` has. */
  readonly range: ByteRange;
  /** The content, once. If the connection breaks, it goes on with another one. */
  readonly body: AsyncIterable<Uint8Array>;
  /** Ends the transfer if `body` was not read. */
  close(): void;
}

/** Which object a write may replace. */
export interface WriteCondition {
  /** Only the one with this ETag. */
  readonly ifMatch?: string | undefined;
  /** None. */
  readonly ifNoneMatch?: "*" | undefined;
}

export interface PutOptions extends ObjectFields, WriteCondition {
  /** In bytes. If it is unknown, an object can have 10,000 parts of {@linkcode mountPartBytes}. */
  readonly size?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface ListOptions {
  /** The beginning of the keys. */
  readonly prefix?: string;
  /** Lists keys that are the same up to this text as one folder. */
  readonly delimiter?: string;
  /** Lists only keys after this one. */
  readonly after?: string | undefined;
  /** `next` of the page before. */
  readonly next?: string | undefined;
  /** The most objects and folders in the page: 1,000, or fewer. */
  readonly max?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** A part of a list. */
export interface ListPage {
  readonly objects: readonly BucketObject[];
  /** The common beginnings of several keys, with the delimiter: `2026/`. */
  readonly folders: readonly string[];
  /** Absent in the last page. */
  readonly next?: string;
}

/** Sizes and times that tests make smaller. */
export interface BucketLimits {
  /** The size of the parts of an upload, in bytes. */
  readonly partBytes?: number;
  /** The largest object that is copied in one request, in bytes. */
  readonly copyBytesMax?: number;
  readonly patience?: Patience;
}

/** How long to wait for a store, in milliseconds. */
export interface Patience {
  /** For a connection. */
  readonly connectMs: number;
  /** For the store to take or send the next bytes, and for the answer to a request that only reads. */
  readonly idleMs: number;
  /** For any sign of life, while large bodies may fill the line (`store_line.ts`). */
  readonly crowdedIdleMs: number;
  /** For how long a request is repeated if the store does not answer. */
  readonly silentMs: number;
  /** For how long a request is repeated if the store answers that it is busy. */
  readonly busyMs: number;
  /** Before a request is repeated for the first time. Each further pause is twice as long. */
  readonly pauseMs: number;
  /**
   * For how long an idle connection is kept. Firewalls forget idle connections without closing them: a request on
   * such a connection gets no answer.
   */
  readonly keepMs: number;
}
