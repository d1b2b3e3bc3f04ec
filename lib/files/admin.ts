/** The server as its owner uses it: all files (`backend.ts`), and the actions on the whole ring, which no view has. */
import type {
  AccessList,
  DeploysAnswer,
  DeploysRequest,
  EmptyAnswer,
  EmptyRequest,
  ErrorAnswer,
  FileAnswer,
  Forgotten,
  Health,
  MemberAnswer,
  Readers,
  RollbackAnswer,
  RollbackRequest,
  SecretUse,
} from "../protocol/requests.ts";
import type { ListedPreview } from "../protocol/wire/deploy_messages.ts";
import type { FileRecord } from "../ring/file_record.ts";
import { Turns } from "../runtime/turn.ts";
import type { ProtectedPath } from "../storage/versions/version_choice.ts";
import type { Computers } from "./access/computers.ts";
import type { RingPrivacy } from "./access/ring_privacy.ts";
import type { Files, Refused } from "./backend.ts";
import type { History } from "./history/history.ts";
import { ResourceError } from "./problem.ts";

/** A change of a site that is not published yet. */
export interface Preview {
  /** The records that it adds, and tombstones for the files that it deletes. Their stamps are above all others. */
  readonly files: readonly FileRecord[];
  /** The readers of its protected files when it was made, by their names. */
  readonly readers?: ReadonlyMap<string, Readers>;
  /** The time at which it ends, in milliseconds since 1970. */
  readonly until: number;
  /** Whether the change was published meanwhile. */
  readonly isPublished: () => boolean;
  /** The refusal if it has ended meanwhile, or if this server cannot tell. */
  readonly findEnd?: () => Promise<Refused | undefined>;
  /** Absent if the site below it cannot change. */
  readonly readBase?: () => Promise<PreviewBase>;
}

/** The files of a preview's site that have changed since it was made: their versions, and tombstones for later ones. */
export interface PreviewBase extends Required<Pick<Preview, "files" | "readers">> {
  /** Whether this server lacks one of the versions. */
  readonly isLost: boolean;
}

/** Whether a client has the password of a file, or needs none. */
export type MayUse = (name: string) => boolean | Promise<boolean>;

/** The actions on the whole ring. A client with a key has none of them. */
export interface Admin {
  /**
   * Gives another file or folder to a link that has lost its own.
   *
   * @throws {StatusError}
   */
  relink(key: FileRecord, place: string): Promise<void>;
  /** Purges deleted files (`trash/empty_trash.ts`). */
  emptyTrash(ask: EmptyRequest): Promise<EmptyAnswer | ErrorAnswer>;
  /** The paths of the last copies that this server protects, the largest first. */
  listProtected(): readonly ProtectedPath[];
  /** Opens the preview whose list has this hash, or returns why it cannot be opened. */
  openPreview(list: string): Promise<Preview | Refused>;
  /** The hash of the preview that a name leads to. `alias` is the name with its token. */
  resolvePreview(alias: string): Promise<string | undefined>;
  /** The previews on this server's disk that are neither published nor ended, the newest first. */
  listPreviews(): Promise<readonly ListedPreview[]>;
  /** Publishes the preview whose list has this hash. */
  publish(list: string): Promise<FileAnswer>;
  /** Revokes that preview, and the earlier ones of its name. */
  endPreview(list: string): Promise<FileAnswer>;
  /** Lists the deploys of sites, and makes one live again. Both throw a `ResourceError` to refuse. */
  listDeploys(ask: Omit<DeploysRequest, "type">): Promise<Pick<DeploysAnswer, "deploys" | "next">>;
  rollBack(ask: Omit<RollbackRequest, "type">, mayUse: MayUse): Promise<RollbackAnswer>;
  /** Asks all live members, unless that was done at most `ageMsMax` ago. */
  health(options?: { readonly ageMsMax?: number }): Promise<Health>;
  /** `undefined` if the ring has no secret. `forget` returns `undefined` if no computer has the name. */
  readonly computerKeeper:
    | {
      readonly computers: Computers;
      readonly secretUses: { note(use: Pick<SecretUse, "client" | "program">): void };
      forget(name: string): Promise<Forgotten | undefined>;
      /** `asker` has the IDs of the client's computer and login. */
      listAccess(asker: { computer?: string | undefined; login?: string | undefined }): Promise<AccessList>;
    }
    | undefined;
  /** Forgets a member that is gone for good; `text` is its address, or the first digits of its id. */
  forget(text: string): MemberAnswer;
  /** Asks the live member at this address to leave the ring, and to stop. */
  leave(address: string): Promise<MemberAnswer>;
}

/** The whole server, as its owner uses it. */
export interface Backend extends Files, Admin {
  readonly past: History;
  readonly privacy: RingPrivacy;
  /** The first names in a folder on this server's disk, without the folder. The other servers may have more. */
  namesHere(prefix: string, limit: number): readonly string[];
}

/** Refuses an action of the web UI if its client lacks the password of one of the files. A terminal has the secret. */
export async function assertMayUse(
  names: readonly string[],
  { mayUse, command }: { readonly mayUse: MayUse | undefined; readonly command: string },
): Promise<void> {
  const turns = new Turns();
  for (const name of mayUse === undefined ? [] : names) {
    await turns.share();
    if (await mayUse?.(name)) continue;
    throw new ResourceError(403, `Some of the files have passwords, so do this in a terminal: "ring ${command}"`);
  }
}
