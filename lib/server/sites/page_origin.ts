/**
 * The origin of the ring's page: gives the page an origin of its own, while the ring has the file that asks for that.
 *
 * The first server of a new ring stores the file, so servers that join behave the same. `ring login separate` stores it
 * in an older ring, and `ring login shared` deletes it. `lib/server/web_front.ts` chooses the port, and says why;
 * `lib/web/origins.ts` explains how the page is protected there.
 */
import type { Activity } from "../../load/activity.ts";
import { logger } from "../../log.ts";
import { ownNames } from "../../protocol/own_files/own_files.ts";
import { StampClock } from "../../ring/stamp.ts";
import { sha256Of } from "../../storage/body.ts";
import type { Store } from "../../storage/store.ts";
import type { Driver } from "../driver.ts";
import type { Job } from "../jobs.ts";
import { ServerError, type ServerOptions } from "../options.ts";
import type { WebFront } from "../web_front.ts";

const log = logger("server");

/**
 * Stores the file that separates the page, before the server starts. A write through the ring could fail for long, as
 * with `--min-copies`.
 */
export async function separatePageIn(store: Store): Promise<void> {
  const [body, modified] = [new Uint8Array(), Date.now()];
  const stamp = new StampClock(store.id, store.load().highestStamp).next(modified);
  const content = { sha256: sha256Of(body), size: 0, contentType: "application/octet-stream" };
  store.write([{ record: { name: ownNames.separatePage, stamp, modified, ...content }, body }]);
  await store.sync();
}

/** Dependencies of {@linkcode PageOrigin}. */
export interface PageOriginOptions extends Pick<ServerOptions, "onPage" | "onSharedOrigin"> {
  readonly front: WebFront;
  readonly driver: Pick<Driver, "isCurrent" | "read">;
  readonly activity: Activity;
}

/** Follows the choice of a ring with a secret. */
export class PageOrigin implements Job {
  readonly purpose = "follow the origin of the page";
  readonly #options: PageOriginOptions;
  /** `activity.ownFiles` when the file was last read. */
  #version = -1;
  #isSeparate = false;
  /** Whether the ring may be of an older version, and its owner was not told yet that there is a choice. */
  #isHintDue = true;
  #opening: Promise<void> | undefined;
  #url: string | undefined;
  #isFollowing = false;

  constructor(options: PageOriginOptions) {
    this.#options = options;
  }

  /** The URL of the page's origin; `undefined` while the page shares that of the site. */
  get url(): string | undefined {
    this.run();
    return this.#isSeparate ? this.#url : undefined;
  }

  /** Opens the page's origin if the ring has one, and follows the ring from now on. */
  async start(): Promise<void> {
    this.#isFollowing = true;
    this.run();
    await this.#opening;
  }

  /** Stops; resolves when no port is being opened. */
  async close(): Promise<void> {
    this.#isFollowing = false;
    await this.#opening;
  }

  /** Looks whether the ring has changed its choice. Requests do that at once. */
  run(): void {
    if (!this.#isFollowing) return;
    const { driver, activity, onSharedOrigin } = this.#options;
    if (this.#version !== activity.ownFiles) {
      this.#version = activity.ownFiles;
      const record = driver.read((store) => store.look(ownNames.separatePage));
      this.#isSeparate = record !== undefined && record.deleted !== true;
      if (record !== undefined) this.#isHintDue = false;
      if (this.#isSeparate) this.#opening ??= this.#open();
    }
    if (!this.#isHintDue || !driver.isCurrent) return;
    this.#isHintDue = false;
    onSharedOrigin?.();
  }

  async #open(): Promise<void> {
    const { front, onPage } = this.#options;
    // Until its port is open, the page is unreachable, but the site already ignores the owner's login.
    this.#url = front.pageUrl;
    try {
      await front.openPage();
    } catch (error) {
      if (!(error instanceof ServerError)) throw error;
      return log.error(`The ring's page cannot be opened at this server. ${error.message}`);
    }
    this.#url = front.pageUrl;
    onPage?.(`${this.#url}_ring/`);
  }
}
