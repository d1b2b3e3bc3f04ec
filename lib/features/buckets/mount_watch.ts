/**
 * Watches the stores of mounted folders. After a request has failed, it lists that folder until the store answers again.
 * A store that has failed for minutes is logged, and is a problem in the status.
 */
import { MountError } from "../../files/problem.ts";
import { lostNamesMax } from "../../protocol/health.ts";
import { quoteText } from "../../protocol/records/name.ts";
import type { Condition } from "../../protocol/requests.ts";
import { logger } from "../../runtime/log.ts";
import type { Job } from "../../server/jobs.ts";
import type { MountedFolder } from "./mounted_folder.ts";

/** How long a store may fail before that is a problem, in milliseconds. Its restart takes less time. */
export const failingMsMax = 120_000;

const log = logger("server");

/** The watch over the mounted folders of one server. */
export class MountWatch implements Job {
  readonly purpose = "check the stores of the mounted folders";
  readonly pauseMs = 15_000;
  readonly #folders: () => Iterable<MountedFolder>;
  /** The folders that are a problem, and since when each has failed. */
  #reported: ReadonlyMap<string, number> = new Map();

  constructor(folders: () => Iterable<MountedFolder>) {
    this.#folders = folders;
  }

  get condition(): Condition["failingMounts"] {
    if (this.#reported.size === 0) return undefined;
    const names = [...this.#reported.keys()];
    return { since: Math.min(...this.#reported.values()), count: names.length, names: names.slice(0, lostNamesMax) };
  }

  isDue(): boolean {
    return this.#reported.size > 0 || this.#failing.length > 0;
  }

  async run(): Promise<void> {
    await Promise.all(
      this.#failing.map((folder) =>
        folder.list({ prefix: folder.mount.folder, limit: 1 }).catch((error) => {
          // The folder has noted it.
          if (!(error instanceof MountError)) throw error;
        })
      ),
    );
    const reported = new Map<string, number>();
    for (const { mount: { folder }, failing } of this.#folders()) {
      if (failing !== undefined && Date.now() - failing.since >= failingMsMax) reported.set(folder, failing.since);
      if (reported.has(folder) === this.#reported.has(folder)) continue;
      if (reported.has(folder)) {
        log.warn(
          `The store of ${quoteText(folder)} has failed for minutes: ${failing?.reason}. The files of that mounted ` +
            "folder are unavailable until the S3 store works again. Check it, and its access key",
        );
      } else log.info(`The store of ${quoteText(folder)} answers again`);
    }
    this.#reported = reported;
  }

  get #failing(): readonly MountedFolder[] {
    return [...this.#folders()].filter(({ failing }) => failing !== undefined);
  }
}
