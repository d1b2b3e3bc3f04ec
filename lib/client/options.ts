/** The options and results of the methods of `RingClient`. */
import type { Hash } from "node:crypto";
import type { PreviewFacts } from "../protocol/change_list.ts";
import type {
  DeletedRequest,
  EmptyRequest,
  FileAnswer,
  InCommand,
  ListedFile,
  PackAnswer,
  PutPatch,
  Readers,
  Replaceable,
  Series,
  UnreachedServer,
} from "../protocol/requests.ts";
import type { Credentials } from "../protocol/wire/credentials.ts";
import type { Secret } from "../protocol/wire/secret.ts";
import type { Route } from "../protocol/wire/stall.ts";
import type { Address } from "../ring/address.ts";
import type { Stamp } from "../ring/stamp.ts";
import type { RateLimit } from "./rate_limit.ts";

/** How to connect. */
export interface ConnectOptions {
  /**
   * The timeout in milliseconds. It applies separately to the connection, to each part of a body that is sent or
   * received, and to each answer. The answer to a PUT, a DELETE or a GET may take longer, by the time limit that the
   * ring itself has for the request (`limit.ts`). For example, a write is answered only when every live server has
   * stored it. If a server does not respond, the ring waits until the others have declared it dead.
   */
  readonly timeoutMs: number;
  /** Gives answers no more than `timeoutMs`, except those to a WATCH and to the PUT of a large file. */
  readonly isStrict?: boolean;
  /** The timeout for opening the connection, in milliseconds; `timeoutMs` by default. */
  readonly connectMs?: number;
  /** Shared by the connections to one server: while one transfers a file, the others time out later. */
  readonly route?: Route;
  /** Cancels the attempt to connect. */
  readonly signal?: AbortSignal;
  /** The ring's secret, if it has one. */
  readonly secret?: Secret;
  /** Keeps this client out of `ring access`: the ring knows already that its machine has the secret. */
  readonly skipsNote?: boolean;
  /**
   * Certificates, if the ring uses a certificate authority. With a secret, the connection is encrypted without them.
   */
  readonly credentials?: Credentials;
  /**
   * Servers that may pass the connection on, if the server is hidden in another network. This needs the ring's secret.
   */
  readonly relays?: readonly Address[];
  /** Limits the bytes per second, together with all other connections that have this object. */
  readonly rateLimit?: RateLimit;
  /** The command that all writes of this connection belong to: the log shows it, and it can be undone as a whole. */
  readonly command?: InCommand;
  /** Gets the names of the files and folders that a server has made private (`madePrivate` in its answers). */
  readonly madePrivate?: Set<string>;
  /** Gets each sentence about links that a write has moved, ended or brought back. */
  readonly onLinkNews?: (sentence: string) => void;
  /** Gets the servers that have not stored a write which revokes access (`unreached` in an answer). */
  readonly onUnreached?: (servers: readonly UnreachedServer[]) => void;
}

/** The same as a program may give them: the secret can be a text, and the timeout is 10 seconds by default. */
export interface ClientOptions extends Partial<Omit<ConnectOptions, "secret">> {
  /** The ring's secret, or the password of a key. */
  readonly secret?: Secret | string | undefined;
}

/** Options of a PUT. */
export interface PutOptions {
  /** The size of the body in bytes. */
  readonly size: number;
  /**
   * The body. An array is sent together with the request, which is faster for small files. From an iterable, each chunk
   * is sent before the next one is read, so the source can reuse the memory of the chunk.
   */
  readonly body: Uint8Array | AsyncIterable<Uint8Array>;
  /** By default, the type follows from the ending of the name. */
  readonly contentType?: string;
  /** When the file was last modified, in milliseconds since 1970. By default this is the time of the PUT. */
  readonly modified?: number;
  /**
   * Puts the file only if the current file has this stamp, or, if the stamp is empty, only if there is no file of this
   * name.
   */
  readonly replaces?: Replaceable;
  /**
   * Stores the content on all servers, but does not replace the file yet: a later {@linkcode RingClient.change} does.
   */
  readonly beside?: boolean;
  /**
   * With `beside`: how many bytes the change still has to upload after this file. The server drops older versions to
   * make room only if those fit, too.
   */
  readonly following?: number;
  /** With `beside`: whether this is the content of a missing file. The server keeps its reserve for the site free. */
  readonly spare?: boolean;
  /** The name of the file of which this is a copy: the server keeps the copy private if that is. */
  readonly source?: string;
  /** The readers of the content. The server makes the file private if its path lets others in. */
  readonly readers?: Readers;
  /** Whether a mirror puts the file: `ring sync` spares it, unless a deploy has put the file that it replaces. */
  readonly mirrored?: boolean;
  /** With `mirrored`: the series of writes that this one belongs to. */
  readonly series?: Series;
  /** Whether only its owner may read the local file. Without it, the file keeps the mark that it has in the ring. */
  readonly ownerOnly?: boolean;
  /** Stores the file only as an older version: the one before the version with this stamp. */
  readonly before?: Stamp;
  /** As in {@linkcode RingClient.offer}: after a break, the server keeps what has arrived. */
  readonly transfer?: string;
  /** With `transfer`: the body has only the gaps of this patch (`lib/protocol/chunks.ts`). */
  readonly patch?: PutPatch;
}

/** Options of a GET. */
export interface GetOptions {
  /** Gets the version with this stamp. */
  readonly stamp?: Stamp;
  /** Lets the server leave out the content of a large file: {@linkcode RingClient.read} gets ranges of it. */
  readonly brief?: true;
}

/** A file for {@linkcode RingClient.putPack}. */
export interface SmallFile extends Pick<PutOptions, "modified"> {
  readonly name: string;
  readonly body: Uint8Array;
}

/** Facts about a file in the staging area, as a server answers them. */
export type KeptFile = Required<PackAnswer>["files"][number];

/** The answer to a GET, and the file. */
export interface Download {
  /** The hash is empty if the file is in a mounted folder. */
  readonly answer: FileAnswer & { readonly size: number; readonly sha256: string };
  /**
   * The content, which can be read once. Read it to the end: the hash is verified there, and an error is thrown if the
   * content is damaged. If you stop early, the client is closed. Answers to later requests wait until the body is read.
   */
  readonly body: AsyncIterable<Uint8Array>;
  /** The SHA-256 of the bytes that `body` has yielded: after a break, the rest of the content can be added. */
  readonly hash: Hash;
  /** Present, and true, if the server has left out the content, as `brief` allows. Then `body` is empty. */
  readonly isBrief?: true;
}

/** A change that is not made yet. */
export interface ReadPreview {
  /** The hash of the list of the change. */
  readonly sha256: string;
  readonly facts: PreviewFacts;
  readonly files: readonly ListedFile[];
}

/** The options of `RingClient.deleted`. */
export type DeletedOptions = Omit<DeletedRequest, "type" | "after">;

/** The options of `RingClient.emptyBin`. */
export type EmptyOptions = Omit<EmptyRequest, "type" | "after">;
