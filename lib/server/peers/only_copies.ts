/**
 * Only copies: says whether a server that is asked to leave has current files that no other live server has.
 *
 * Another server has them all if it is alive, or has compared its files with this one. Otherwise this server stays while
 * one of the others makes progress, and refuses to leave when none does. If all of them are full, it asks one to use its
 * reserve for the site.
 */
import { setTimeout as delay } from "node:timers/promises";
import { explain } from "../../protocol/advice.ts";
import type { ErrorAnswer, StatusAnswer } from "../../protocol/requests.ts";
import { countText } from "../../runtime/counts.ts";
import { nameOf } from "../../status/problem_words.ts";
import type { Activity } from "../../status/traffic/activity.ts";
import { askMember, type Dialler } from "./dialler.ts";
import type { MemberList } from "./member_list.ts";

/**
 * How long the others may be without progress, in milliseconds. A full server tries again within the shorter time. The
 * end of a large file may wait in the buffers of a thin line for most of the longer one.
 */
export const stallMsMax = { full: 12_000, fetching: 60_000 };

/** How long the first request waits for a server that has only just restarted, in milliseconds. */
const patienceMs = 2000;
const lookMs = 250;

/** The pause before the answer to a further request, in milliseconds. After three times as long, a new wait begins. */
const repeatMs = 1000;

interface OnlyCopiesOptions {
  readonly backend: { status(): StatusAnswer };
  readonly members: Pick<MemberList, "others">;
  readonly dialler: Pick<Dialler, "ask">;
  readonly activity: Pick<Activity, "sentChunks">;
}

/** The server that lacks the fewest files of this one. */
interface Gap {
  readonly server: string;
  readonly files: number;
  /** Whether all others are full. */
  readonly isFull: boolean;
  /** Changes when a server makes progress. */
  readonly mark: string;
}

/** Checks the requests to leave of one server. */
export class OnlyCopies {
  readonly #options: OnlyCopiesOptions;
  /** The wait of a command that repeats its request. Times are those of `performance.now()`. */
  #wait: { readonly mark: string; readonly movedAt: number; readonly answeredAt: number } | undefined;
  /** Whether all others were full at some time of this wait. A server is not full while it uses its reserve. */
  #needsReserve = false;

  constructor(options: OnlyCopiesOptions) {
    this.#options = options;
  }

  /** Why this server should not leave yet. The error is `busy` while another server is fetching the files. */
  async findLoss(): Promise<ErrorAnswer | undefined> {
    const began = performance.now();
    const wait = this.#wait && began - this.#wait.answeredAt < 3 * repeatMs ? this.#wait : undefined;
    this.#needsReserve &&= wait !== undefined;
    let gap = await this.#findGap();
    while (gap !== undefined && wait === undefined && performance.now() < began + patienceMs) {
      await delay(lookMs);
      gap = await this.#findGap();
    }
    if (gap === undefined) return undefined;
    const { server, files, isFull, mark } = gap;
    const movedAt = mark === wait?.mark ? wait.movedAt : performance.now();
    if (performance.now() - movedAt >= stallMsMax[isFull ? "full" : "fetching"]) {
      this.#wait = undefined;
      const reason = isFull ? "is full. Free disk space there, or add a server" : "makes no progress";
      const error = `It has the only copy of about ${countText(files, "file")}, and ${server} ${reason}`;
      return { type: "ERROR", status: 409, ...explain(error, { code: "onlyCopies", args: { of: "files", isFull } }) };
    }
    // The server does not leave at the end of this pause: the user may have cancelled the command.
    if (wait !== undefined) await delay(repeatMs);
    this.#wait = { mark, movedAt, answeredAt: performance.now() };
    const error = `The server ${server} still lacks about ${countText(files, "file")}`;
    return { type: "ERROR", status: 503, error, busy: true };
  }

  async #findGap(): Promise<Gap | undefined> {
    const { others } = this.#options.members;
    if (others.length === 0 || others.some(({ status }) => status === "alive")) return undefined;
    const statuses = await Promise.all(others.map((member) => askMember(this.#options.dialler, member)));
    const own = this.#options.backend.status();
    const counts = statuses.map((status) => countLacking(status, own));
    const files = Math.min(...counts);
    const index = counts.indexOf(files);
    const best = own.members.find(({ id }) => id === others[index]?.id);
    if (files === 0 || best === undefined) return undefined;
    const isFull = statuses.every((status) => status?.readOnly);
    this.#needsReserve ||= isFull;
    if (this.#needsReserve) {
      await askMember(this.#options.dialler, best, {
        leavesBytes: Math.max(0, own.bytes - (statuses[index]?.bytes ?? 0)),
      });
    }
    // A full server fetches files for its visitors, too.
    const mark = `${statuses.map((status) => status?.files)} ${
      isFull ? "" : `${files} ${this.#options.activity.sentChunks}`
    }`;
    return { server: nameOf(best), files, isFull, mark };
  }
}

/** About how many files of this server another one lacks; all of them if it does not answer. */
function countLacking(other: StatusAnswer | undefined, own: StatusAnswer): number {
  if (other === undefined || own.files === 0) return own.files;
  if (other.digest === own.digest || other.completeness?.uncompared.includes(own.id) === false) return 0;
  return Math.min(own.files, Math.max(1, own.files - other.files, other.completeness?.lacking ?? 0));
}
