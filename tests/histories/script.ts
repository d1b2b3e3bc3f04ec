/** A history as plain data, which can be stored, replayed and shrunk. This file imports nothing. */

/** The `--max-bytes` of a ring with little room: enough for two large files, but not for their versions. */
export const littleRoomBytes = 150_000;

/** The ring with which a history begins. */
export interface Setup {
  readonly servers: number;
  /** One server can be reached. The others have `--hidden`, and only connect out. */
  readonly hasHidden?: true;
  /** `--private`, at the first server */
  readonly isPrivate?: true;
  /** `--site`, at the first server */
  readonly site?: string;
  /** No server has `--site`: that folder is the default of all. */
  readonly isSiteDefault?: true;
  /** `--domain`, for one folder */
  readonly hasDomain?: true;
  /** The page has an origin of its own, as in a ring that `ring server` has started. */
  readonly hasSeparatePage?: true;
  /** One folder is in the bucket of another store. */
  readonly hasMount?: true;
  /** `--max-bytes`, so that versions are dropped and some writes are refused */
  readonly hasLittleRoom?: true;
  /** `--keep-at-least 0`, so that last copies are evicted as they are by default after a week */
  readonly evictsLastCopies?: true;
  /** Most files are large. */
  readonly hasLargeFiles?: true;
  /** The connection of each large transfer breaks again and again (`transfers.ts`). */
  readonly hasBreaks?: true;
  /** `--notify`, at every server */
  readonly hasWebhook?: true;
  /** The authority refuses the certificate for `--domain`. */
  readonly lacksCertificate?: true;
  /** The steps are troubles that last, and the only rule is that on the status (`troubles/`). */
  readonly hasTroubles?: true;
  /** Three machines mirror a private folder, a public one, or the whole ring (`mirrors/`). */
  readonly mirrors?: "private" | "public" | "whole";
  /** The product's memories, pages and batches hold only a handful (`small_bounds.ts`). */
  readonly hasSmallBounds?: true;
}

/** One step. Its other fields depend on its kind (`steps/`). */
export interface Step {
  /** The number by which later steps refer to it. It stays the same when other steps are shrunk away. */
  readonly id: number;
  /** Its kind. */
  readonly do: string;
  /** The running server that it is sent to; the first one if absent. */
  readonly at?: number;
  /** Whether its command is first typed with `--dry-run` (`dry_runs.ts`). */
  readonly triesFirst?: true;
}

/** A whole history. */
export interface Script {
  readonly setup: Setup;
  readonly steps: readonly Step[];
}

/** A random history. */
export interface Seeded {
  readonly seed: number;
  readonly steps: number;
  /**
   * Whether the doors are tried only after the last step. All rules are still checked after each step, with the stores
   * and with a GET of each file.
   */
  readonly isQuick?: boolean;
  /** Whether machines run mirrors. Then the seed has another history. */
  readonly hasMirrors?: boolean;
  /** Whether its steps are troubles that last. Then the seed has another history. */
  readonly hasTroubles?: boolean;
  /** Whether its only steps are those about deploys. */
  readonly hasDeploys?: boolean;
  /** Whether its only step is that about private files that a server lacks. */
  readonly hasDueFiles?: boolean;
  /** Whether it has large files in any case. Otherwise a quarter of the seeds have them. */
  readonly isLarge?: boolean;
  /** Whether the product has small bounds. The seed makes the same choices. */
  readonly hasSmallBounds?: boolean;
}

/** A rule that does not hold. */
export interface Finding {
  /** The name of the rule (`rules.ts`). */
  readonly rule: string;
  readonly text: string;
}

/** A history that was played. It ends with the first step that has findings. */
export interface Played {
  /** The steps that could be played. */
  readonly script: Script;
  /** The same as commands for a shell. */
  readonly transcript: readonly string[];
  readonly findings: readonly Finding[];
  /** The IDs of the steps that the ring has refused. */
  readonly refused: readonly number[];
}
