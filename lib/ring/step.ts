/**
 * The inputs and effects of the core: `node.step(input, now)` returns effects.
 *
 * The shell performs the effects of a step in their order, and only then passes the next input. An effect with a
 * `token` is answered by an input with the same token, at once or later, in any order. A `save` must be durable before
 * the next effect is performed, a `write` before it is answered.
 */
import type { Address } from "./address.ts";
import type { CollectAnswer, FileAnswer, Replaceable } from "./answer.ts";
import type { FileRecord } from "./file_record.ts";
import type { Member, MemberId } from "./membership/member.ts";
import type { MemberMessage, Within } from "./message.ts";
import type { SavedCompleteness } from "./repair/completeness.ts";
import type { SavedDue } from "./repair/due_records.ts";
import type { SavedPrivateDue } from "./repair/private_due.ts";
import type { Stamp } from "./stamp.ts";

/** The time of a step. */
export interface Now {
  /** Milliseconds of a clock that never goes back: for intervals and deadlines. */
  readonly monotonic: number;
  /** Milliseconds since 1970, of a clock that may jump: for stamps only. */
  readonly wall: number;
}

/** Identifies an effect that an input will answer. */
export type Token = number;

/** Identifies a connection, chosen by the shell: a `reply` is sent on the one on which the message came. */
export type Link = number;

/** Identifies a client's request, chosen by the shell. */
export type RequestId = number;

/** How many copies a PUT or a DELETE needs. */
export interface Quorum {
  /**
   * Present, and true, if one copy is enough, whatever `minCopies` is. Only the server's own parts set this: no request
   * of a client and no message has such a field.
   */
  readonly skipsQuorum?: true | undefined;
}

/** A client's request for a file, as the shell passes it to the core. */
export type FileRequest =
  | {
    readonly type: "GET";
    readonly item: string;
    /** Present, and true, if the store has the record, but its body turned out to be lost. */
    readonly bodyLost?: true;
    /** Present, and true, to find a newer write that another server has stored, and not acknowledged yet. */
    readonly asksAll?: true;
    /** Present, and true, to get only the newest record or tombstone of all servers. Nothing is fetched or stored. */
    readonly isLookUp?: true;
  }
  | Quorum & { readonly type: "DELETE"; readonly item: string; readonly replaces?: Replaceable; readonly more?: string }
  | Quorum & {
    readonly type: "PUT";
    readonly item: string;
    readonly replaces?: Replaceable;
    readonly sha256: string;
    readonly size: number;
    readonly contentType: string;
    /** When the file was last modified, in milliseconds since 1970. */
    readonly modified?: number;
    /** The field `more` of the new record. */
    readonly more?: string;
    readonly isStagedSpare?: true;
    /** The body, if it is at most `inlineBytesMax`; a larger one is in the store already. */
    readonly body?: Uint8Array;
    /** Identifies the transfer that sends a large body ahead. */
    readonly upload?: string;
    /** Stores the file only as the version before the one with this stamp. */
    readonly before?: Stamp;
  }
  /** Changes many files at one moment. Their list, and all bodies, were uploaded to the staging area before. */
  | {
    readonly type: "CHANGE";
    /** `changeName`. */
    readonly item: string;
    readonly list: BodyName;
    readonly more?: string;
  };

/** The name of a body: its hash and its size. */
export type BodyName = Pick<FileRecord, "sha256" | "size">;

/** A record to store, with its body if that is small and the record is no tombstone. */
export interface RecordWrite {
  readonly record: FileRecord;
  readonly body?: Uint8Array;
  /** For a change (`changeName`): the records that its list has. The shell adds them. */
  readonly listed?: readonly FileRecord[];
  /** Present if enough other servers have the record. The shell may answer `full` to keep space for the site. */
  readonly isSpare?: true;
}

/** The result of a {@linkcode RecordWrite}. */
export type WriteOutcome =
  /** The record is on disk now; `previous` is the one that it replaced. */
  | { readonly outcome: "stored"; readonly previous?: FileRecord }
  /** The existing record has the same stamp or a greater one, and stays. */
  | { readonly outcome: "superseded"; readonly previous: FileRecord }
  /** Neither the write nor the store has the body; nothing was changed. */
  | { readonly outcome: "bodyMissing" }
  /** There is no space on the disk; nothing was changed. */
  | { readonly outcome: "full" };

/** How the list of a change compares with the store. */
export interface ListCheck {
  /** Files that are not as the list expects them: the first `changedNamesMax`. */
  readonly changed: readonly string[];
  /** All names in the list; absent if it cannot be read here yet. */
  readonly names?: ReadonlySet<string>;
  /** For a `check` with `refused`: the records in that change that are newer than the store's. */
  readonly records?: readonly FileRecord[];
}

/** The records in some paths whose names come after one. */
export interface PathRange extends Pick<Within, "places"> {
  readonly after: string;
}

/** A message of another server. */
export interface MessageInput {
  readonly type: "message";
  readonly link: Link;
  readonly message: MemberMessage;
  /** The address of the server that it is from, if this server has connected to that. */
  readonly address?: Address;
}

/** Something that happens to a server. */
export type Input =
  /** The first input, once. */
  | { readonly type: "start" }
  /**
   * The files, and the folders with a slash at their end, to pull before all others (`repair/first_files.ts`).
   * `closing` has the beginnings of the names of those that revoke access when they are written. `isNew` says that this
   * server has never had them. Without this input, a host gets no `cancel`, and no `digest` with a range.
   */
  | {
    readonly type: "first";
    readonly places: readonly string[];
    readonly closing?: readonly string[];
    readonly isNew?: boolean;
  }
  /** This server has stored a deploy of the whole site. */
  | { readonly type: "deployed" }
  /** These due files are new, and all servers that had their bodies are forgotten. */
  | { readonly type: "abandon"; readonly names: readonly string[] }
  /** A stored change has these names, which may be private due files (`repair/private_due.ts`). */
  | { readonly type: "reviewDue"; readonly names: readonly string[] }
  /** No live server has stored this private due file, but its body is on this disk. */
  | { readonly type: "storeDue"; readonly name: string }
  /** The owner has given up the private due files. */
  | { readonly type: "giveUpDue" }
  /** The host needs a `log` with all private due records. */
  | { readonly type: "rewriteDue" }
  | MessageInput
  /**
   * The messages to `address` that are not answered yet may be lost. `refused`: the host runs and refuses connections,
   * as no process listens there. `closed`: a connection broke.
   */
  | { readonly type: "unreachable"; readonly address: Address; readonly reason: "refused" | "closed" }
  | { readonly type: "request"; readonly request: RequestId; readonly ask: FileRequest }
  | {
    readonly type: "written";
    readonly token: Token;
    readonly outcome: WriteOutcome;
    /** The digest of the store's files now. */
    readonly files: string;
  }
  | { readonly type: "looked"; readonly token: Token; readonly record?: FileRecord }
  | ({ readonly type: "checked"; readonly token: Token } & ListCheck)
  | FileCounts & {
    readonly type: "digested";
    readonly token: Token;
    readonly digests: string;
    readonly pages?: readonly string[];
  }
  | FileCounts & {
    readonly type: "compared";
    readonly token: Token;
    readonly records: readonly FileRecord[];
    readonly next?: string;
  }
  | {
    readonly type: "collected";
    readonly token: Token;
    readonly dropped: number;
    /** Present if the disk is too full even to drop tombstones. */
    readonly lacksRoom?: true;
    /** The digest of the store's files now. */
    readonly files: string;
  }
  /** A `fetch` has ended. A small body is in this input, a large one in the store. */
  | {
    readonly type: "fetched";
    readonly token: Token;
    readonly ok: boolean;
    /** Present, and true, if a source had the body, but there is no space for it here. */
    readonly lacksRoom?: true;
    readonly body?: Uint8Array;
  }
  /** The body that a `fetch` waits for is arriving; passed about once a second meanwhile. */
  | { readonly type: "moving"; readonly token: Token }
  /** The time of the last `wake` effect has come; an early or additional one does no harm. */
  | { readonly type: "wake" }
  /**
   * The files with these names were damaged, and have been removed from the store; answered by the effect `mended`.
   * `files` is the digest of the store's files now.
   */
  | { readonly type: "damaged"; readonly request: RequestId; readonly names: readonly string[]; readonly files: string }
  /** This server's disk has become full, or has space again. */
  | { readonly type: "room"; readonly isFull: boolean }
  /** A client asks to drop tombstones on all servers; answered by the effect `answer`. */
  | { readonly type: "collect"; readonly request: RequestId }
  /** A client declares that a member, which is dead or has left, will not return. */
  | { readonly type: "forget"; readonly member: MemberId }
  /** The server has to stop, and leaves the ring first. */
  | { readonly type: "leave" };

/** The limits of the core: open requests, searches on other servers, and the time of a circle. */
export type CoreBound = "requests" | "look_ups" | "circle_time";

/**
 * A file that is not stored here, as for lack of space: the shell passes its body on from the first source that has it.
 */
export interface Elsewhere {
  readonly record: FileRecord;
  readonly sources: readonly Address[];
}

/** Something that the shell has to do. */
export type Effect =
  /** Make this server's own state and its list durable, before any effect after this one. */
  | ({ readonly type: "save" } & SavedRing)
  /** Make changes of the private due records durable, as far as there is space, before any effect after this one. */
  | ({ readonly type: "log" } & SavedPrivateDue)
  /** Make a record durable if it is newer than the existing one; answered by `written`. */
  | { readonly type: "write"; readonly token: Token; readonly write: RecordWrite }
  /** Read the record of a name; answered by `looked`. */
  | { readonly type: "look"; readonly token: Token; readonly item: string }
  /**
   * Compare the files in the list of a change with the store, after all writes that came before; answered by `checked`.
   * If the list is not here, it is fetched from `sources`.
   */
  | {
    readonly type: "check";
    readonly token: Token;
    readonly list: BodyName;
    readonly sources: readonly Address[];
    /** Present while this server may lack files: only records with greater stamps count. */
    readonly after?: string;
    /** The record of the change, if this server could not store it. Then nothing is compared: `records` are needed. */
    readonly refused?: FileRecord;
  }
  /** Compute the digests of all buckets, and of the next pages in `range`; answered by `digested`. */
  | { readonly type: "digest"; readonly token: Token; readonly range?: PathRange }
  /**
   * Read the records of the buckets whose digests differ from these, tombstones included, in the order of (bucket,
   * name), beginning after a name; answered by `compared`.
   */
  | {
    readonly type: "compare";
    readonly token: Token;
    readonly digests: string;
    readonly after: string;
    readonly limit: number;
    /** If present, only these records are needed. A host may ignore it. */
    readonly within?: Within;
  }
  /** Drop tombstones that are not above a stamp, at most `limit`; answered by `collected`. */
  | { readonly type: "collect"; readonly token: Token; readonly upTo: Stamp; readonly limit: number }
  /**
   * Get the body of `record`: wait for the transfer `upload` if it is arriving, else fetch it from the first source
   * that has it; and verify its hash. Answered by `fetched`.
   */
  | {
    readonly type: "fetch";
    readonly token: Token;
    readonly record: FileRecord;
    readonly sources: readonly Address[];
    readonly upload?: string;
    /** See {@linkcode RecordWrite}. */
    readonly isSpare?: true;
  }
  /** End the `fetch` with this token early, if possible. It is still answered by `fetched`. */
  | { readonly type: "cancel"; readonly fetch: Token }
  /** Send a message to a member, without waiting. If that fails there is an input `unreachable`. */
  | { readonly type: "send"; readonly address: Address; readonly message: MemberMessage }
  /** Send a message on the connection on which another one came, if that is still open. */
  | { readonly type: "reply"; readonly link: Link; readonly message: MemberMessage }
  /** Answer a client. If it is a GET with status 200, the body is in the store, or `elsewhere`. */
  | {
    readonly type: "answer";
    readonly request: RequestId;
    readonly answer: FileAnswer | CollectAnswer;
    readonly elsewhere?: Elsewhere;
  }
  /** The damaged files have been replaced, except those in `lost`. */
  | { readonly type: "mended"; readonly request: RequestId; readonly lost: readonly string[] }
  /** Pass the input `wake` at this monotonic time; replaces the last `wake` effect. */
  | { readonly type: "wake"; readonly at: number }
  /** The circle has changed. These are its members, from this server on. */
  | { readonly type: "circle"; readonly members: readonly Member[] }
  /** Count something that was refused or given up because of a limit. */
  | { readonly type: "refused"; readonly bound: CoreBound }
  /** Log a message for the operator. */
  | { readonly type: "note"; readonly level: "info" | "warning"; readonly text: string }
  /** Stop this server: it has left, or cannot go on. */
  | { readonly type: "stop"; readonly reason: "left" | "noPrevious" | "cloned"; readonly text: string };

/** The state of a server and its ring that is saved. */
export interface SavedRing {
  /** This server's incarnation; 0 if it has never run. */
  readonly incarnation: number;
  readonly members: readonly Member[];
  /** A stamp above all that this server has made. */
  readonly stampCeiling: Stamp;
  readonly completeness?: SavedCompleteness;
  readonly due?: SavedDue;
}

/** The saved state, as a server gets it when it is started. */
export interface StoredRing extends Omit<SavedRing, "stampCeiling"> {
  /** The highest stamp of any record, or the ceiling if that is higher; `stampZero` at the first start. */
  readonly highestStamp: Stamp;
  /** The result of all effects `log`. */
  readonly privateDue?: SavedPrivateDue;
}

/** The numbers of files in a store. Without them, a server notices fewer of the files that it lacks. */
export interface FileCounts {
  readonly fileCount?: number;
  /** Without the internal files and the first files. */
  readonly privateFileCount?: number;
}
