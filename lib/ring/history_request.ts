/** The requests and answers about the past: the log, older versions, and the plans that bring them back. */
import type { DeletedRequest, EmptyRequest } from "./bin_request.ts";
import type { FileRecord } from "./file_record.ts";
import type { InCommand, Replaceable } from "./request.ts";
import type { Stamp } from "./stamp.ts";

/** A request about older versions of files, and the commands that made them. Older servers answer it with 400. */
export type HistoryRequest =
  | DeletedRequest
  | EmptyRequest
  /** Lists the commands, the newest first. */
  | {
    readonly type: "LOG";
    /** Lists only commands before this stamp: the `next` of the page before. */
    readonly before?: Stamp;
    /** The most commands to list. */
    readonly limit?: number;
  }
  /** Lists the versions of a file, the newest first. */
  | {
    readonly type: "VERSIONS";
    readonly item: string;
    /** Present, and true, to get its versions under earlier names instead. Older servers ignore it. */
    readonly earlier?: true;
    /** Lists only versions before this stamp: the `next` of the page before. */
    readonly before?: Stamp;
  }
  /** Asks which steps undo a command. */
  | {
    readonly type: "PLAN";
    /** The ID of the command, or its first digits; empty for the newest command of this client. */
    readonly undo: string;
    /** Lists only steps after this name: the `next` of the page before; empty for the first page. */
    readonly after: string;
    /**
     * Present, and true, to get only the steps that are `lost`: so a client finds out quickly whether an undo would
     * bring everything back. Older servers ignore it.
     */
    readonly lost?: true;
    /** How long ago the command began. With it, the server need not look at each file if it has lost nothing since. */
    readonly ageMs?: number;
  }
  /** Asks which steps bring files back to an earlier time. */
  | {
    readonly type: "PLAN";
    /** Only for names that start with this; empty for all. */
    readonly prefix: string;
    /** The time, in milliseconds since 1970. */
    readonly at: number;
    readonly after: string;
    /**
     * Present, and true, if the client also takes a plan with files whose version of that time is `lost`. Otherwise
     * such a plan is refused.
     */
    readonly partial?: true;
    /** Present, and true, if the plan for a single SQLite database should also have the steps for its logs. */
    readonly withLogs?: true;
    /**
     * Present, and true, to follow moves. The step for a single file may then have a version under an earlier name. A
     * folder keeps each moved file whose earlier name has lost its versions.
     */
    readonly follows?: true;
  }
  /** Stores an earlier version of a file again. */
  | InCommand & {
    readonly type: "RESTORE";
    readonly item: string;
    /** The stamp of that version. */
    readonly stamp: Stamp;
    readonly replaces: Replaceable;
  }
  /** Deletes a file and all its versions for good. */
  | InCommand & { readonly type: "PURGE"; readonly item: string }
  /** Lists versions that were replaced: a server asks another one for those that it has missed. */
  | {
    readonly type: "ENDED";
    /** The `next` of the page before; or a time in milliseconds since 1970. */
    readonly after: string;
  };

/** A command that has changed files, reconstructed from its writes. */
export interface LoggedCommand {
  /** Empty if the writes name no command, like those of older servers. */
  readonly id: string;
  /** The IP address of the client. */
  readonly by?: string;
  /** The name of the computer, if the client has its key, or is a browser that it has logged in. */
  readonly computer?: string;
  /** The ID of the login, if the client is a browser of the owner. */
  readonly login?: string;
  readonly what?: string;
  /** When its first and its last write were made, in milliseconds since 1970. */
  readonly from: number;
  readonly until: number;
  /** How many files it has put, and how many it has deleted. */
  readonly put: number;
  readonly deleted: number;
  /** The names of the first files. */
  readonly names: readonly string[];
  /** The folder that has all its files, with a slash at its end; absent if only the root has them all. */
  readonly folder?: string;
  /** How many of the files that it has put are pictures; absent if there are none. */
  readonly pictures?: number;
  /** How many unchanged files a deploy has marked as its own; absent if none. Each also counts as put. */
  readonly adopted?: number;
  /** How many files it has moved; absent if none. Each also counts as put and as deleted. */
  readonly moved?: number;
  /** Its last move: the names of a file, or the folders of several `files`. The top of the ring is empty. */
  readonly move?: { readonly from: string; readonly to: string; readonly files: number };
}

/** The answer to a LOG. */
export interface LogAnswer {
  readonly type: "LOG";
  readonly status: 200;
  readonly commands: readonly LoggedCommand[];
  /** Present if there are more: to ask again with this as `before`. */
  readonly next?: Stamp;
  /** The time from which every version is kept, in milliseconds since 1970. */
  readonly keptFrom: number;
}

/** The answer to a VERSIONS. */
export interface VersionsAnswer {
  readonly type: "VERSIONS";
  readonly status: 200;
  /** The current record first, if there is one; tombstones, too. */
  readonly records: readonly FileRecord[];
  /** The stamp of the last tombstone of this name that a GC has dropped. Older servers leave it out. */
  readonly dropped?: Stamp;
  /** Present if there are more: to ask again with this as `before`. */
  readonly next?: Stamp;
}

/** One step of a {@linkcode PlanAnswer}: a conditional write. */
export interface PlannedStep {
  readonly item: string;
  /** The stamp of the current file; empty if there is none. */
  readonly replaces: Replaceable;
  /** The version to store again; absent if the step deletes the file. */
  readonly to?: FileRecord;
  /** The facts for the line that deletes the file, as in {@linkcode ListedFile}. */
  readonly more?: string;
  /**
   * In an undo: the content that the step deletes. With `to` or `changed`, the content that cannot come back, as others
   * have taken its name.
   */
  readonly sha256?: string;
  /** Present, and true, if others have changed the file since: the client must not change it. */
  readonly changed?: true;
  /** Present, and true, if the earlier version is not kept any more: the client must not change the file. */
  readonly lost?: true;
  /**
   * Present, and true, if the file was moved, and this may be its only copy. Then `changed` (it came from a bucket) or
   * `lost` (its old name cannot come back) is true as well, so that older clients do not change the file either.
   */
  readonly moved?: true;
}

/** The answer to a PLAN. */
export interface PlanAnswer {
  readonly type: "PLAN";
  /** 200; 404 if there is no such command, 409 if several commands match, 410 if the versions are not kept any more. */
  readonly status: 200 | 404 | 409 | 410;
  readonly steps: readonly PlannedStep[];
  /** Present if there are more: to ask again with this as `after`. */
  readonly next?: string;
  /** The ID of the command that the steps undo. */
  readonly command?: string;
  /** The writes of that command for which this page has the steps. Servers of older releases leave it out. */
  readonly undone?: LoggedCommand;
  /**
   * In an undo without an ID: another command that the user may mean. One of the two is a program's on that machine.
   */
  readonly rival?: string;
  readonly error?: string;
}

/** A version: a record that another one has replaced. */
export interface EndedVersion {
  readonly record: FileRecord;
  /** When it was replaced on the server that sends this, in milliseconds since 1970. */
  readonly ended: number;
}

/** The versions that a server may lack: those that ended up to a time, in milliseconds since 1970. */
export interface ListedGaps {
  /** The time for all files. */
  readonly until: number;
  /** The files with a later one. */
  readonly files?: readonly { readonly name: string; readonly until: number }[];
}

/** The answer to an ENDED. */
export interface EndedAnswer {
  readonly type: "ENDED";
  readonly status: 200;
  /** In the order in which they were replaced. */
  readonly versions: readonly EndedVersion[];
  /** The time from which every version is kept, in milliseconds since 1970. */
  readonly keptFrom: number;
  /** The gaps before `keptFrom`. Only in an answer without versions, and not from servers of older releases. */
  readonly gaps?: ListedGaps;
  /** How many bytes all versions of this server take. Absent if it is of an older release. */
  readonly bytes?: number;
  /** Present, and true, while this server is still getting versions from others. */
  readonly partial?: true;
  /** Present if there are more: to ask again with this as `after`. */
  readonly next?: string;
}
