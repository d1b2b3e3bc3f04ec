/**
 * Deletions with which a program would destroy a file that it wants to keep. The server recognises two kinds by the
 * client's last write of that name. It stops each of them once: a second deletion is meant.
 *
 * 1. rclone deletes a name after its upload has failed, to remove a partial file. A ring stores no partial files, so
 *    that would delete the old one. This deletion is refused.
 * 2. A list can spell an accent in another form of Unicode than the client (`lib/files/access/spellings.ts`). lftp misses its
 *    name there, writes it, and then deletes the listed one, which is the same file or folder. This deletion succeeds
 *    and does nothing. Finder deletes by the name that it has written.
 *
 * `moves_to_itself.ts` recognises another kind, which follows no write.
 */
import { isAscii } from "../../files/file_request.ts";
import { folderAbove, foldersAbove, isName, toName } from "../../protocol/records/name.ts";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import type { Authorization } from "../auth/authorization.ts";
import type { Reply } from "../http/reply.ts";
import { programOf, type WebRequest } from "../http/request.ts";

/** How long after a write its deletion may come, in milliseconds. rclone slows down after errors. */
const failedMs = { rclone: 5 * 60_000, others: 10_000 };
/** lftp deletes at the end of its run. */
const respelledMs = { lftp: 24 * 3_600_000, others: 10 * 60_000 };

/** How many writes of each kind are remembered. */
const writesMax = 50_000;

/** Watches the writes to the files of one site. */
export class MistakenDeletions {
  readonly #authorization: Pick<Authorization, "requesterOf">;
  /** The time until which a deletion is mistaken, by client and composed name. */
  readonly #failed = new BoundedMap<string, number>(writesMax);
  readonly #respelled = new BoundedMap<string, Respelled>(writesMax);

  constructor(authorization: Pick<Authorization, "requesterOf">) {
    this.#authorization = authorization;
  }

  /** Notes the answer to a PUT. After a conflict, other clients than rclone know that the old file is still there. */
  notePut(request: WebRequest, { name, status, listed }: Written): void {
    const isRclone = status >= 400 && programOf(request) === "rclone";
    if (isRclone || (status >= 400 && ![409, 412, 423].includes(status))) {
      this.#failed.set(this.#keyOf(request, name), Date.now() + (isRclone ? failedMs.rclone : failedMs.others));
    } else if (this.#failed.size > 0) this.#failed.delete(this.#keyOf(request, name));
    if (status !== 201) this.#noteExisting(request, { name, listed });
  }

  /** Notes the answer to a MKCOL. rclone sends one before each upload, and deletes files one by one. */
  noteFolder(request: WebRequest, { name, status, listed }: Written): void {
    if (status === 405 && programOf(request) !== "rclone") {
      this.#noteExisting(request, { name: withoutSlash(name), listed });
    }
  }

  /** The reply to a DELETE that must not be carried out. `hasContent` is false for an empty file. */
  replyTo(request: WebRequest, { name, hasContent }: { name: string; hasContent: boolean }): Reply | undefined {
    const path = withoutSlash(name);
    const isCleanup = Date.now() < (this.#failed.get(this.#keyOf(request, path)) ?? 0) && hasContent;
    const isRespelled = [...foldersAbove(path).map(withoutSlash), path].some((path) => {
      const written = this.#respelled.get(this.#keyOf(request, path));
      return written !== undefined && Date.now() < written.until && !path.endsWith(written.end);
    });
    for (const writes of [this.#failed, this.#respelled]) writes.delete(this.#keyOf(request, path));
    return isRespelled ? { status: 204 } : isCleanup ? keptOldFile : undefined;
  }

  /** Notes the write of a name that was there already. The web UI knows that both spellings are one file. */
  #noteExisting(request: WebRequest, { name, listed }: Omit<Written, "status">): void {
    const [program, last] = [programOf(request), name.slice(folderAbove(name).length)];
    if (isAscii(name) || program === "browser") return;
    // The page of a folder has composed names.
    const isListed = isName(last) && last === (listed ?? last);
    if (isListed && program !== "rclone") return;
    const until = Date.now() + (program === "lftp" ? respelledMs.lftp : respelledMs.others);
    this.#respelled.set(this.#keyOf(request, name), { until, end: program === "rclone" ? name : last });
  }

  #keyOf(request: WebRequest, path: string): string {
    return `${this.#authorization.requesterOf(request).by} ${programOf(request)} ${toName(path)}`;
  }
}

/** The name of a write as the client has spelled it, and the status of its answer. */
interface Written {
  readonly name: string;
  readonly status: number;
  /** The last part of the name in the lists of WebDAV, if this server knows it. */
  readonly listed: string | undefined;
}

/** The write of a name that was there already. */
interface Respelled {
  /** In milliseconds since 1970. */
  readonly until: number;
  /** The end of the name as the client has spelled it. A deletion with the same end is meant. */
  readonly end: string;
}

const keptOldFile: Reply = {
  status: 409,
  detail:
    "Your upload to this name has just failed, and has changed nothing. To delete the old file, repeat this request",
};

function withoutSlash(name: string): string {
  return name.replace(/\/$/, "");
}
