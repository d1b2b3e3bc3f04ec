/**
 * Found bodies: stores each missing file whose body is on this disk, whatever the quota and the reserve say. Such a body
 * was staged for a change that did not fit, or belongs to an older version. The ordinary pull then spreads the file.
 */
import { commandKindOf } from "../../protocol/records/command_kind.ts";
import { originOf } from "../../protocol/records/origin.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { Node } from "../../ring/node.ts";
import { forEachInTurns } from "../../runtime/turn.ts";
import type { Store } from "../../storage/store.ts";
import type { Job } from "../jobs.ts";
import type { Driver } from "./driver.ts";

/** The pause after a search is so many times as long as the search, up to so many milliseconds. */
const pause = { factor: 20, msMax: 10_000 };

interface FoundBodiesOptions {
  readonly node: Node;
  readonly store: Pick<Store, "hasBody">;
  readonly hasSite: () => boolean;
}

/** The job that searches the disk of one server. */
export class FoundBodies implements Job {
  readonly purpose = "store the missing files that this disk has";
  pauseMs = 0;
  readonly #driver: Driver;
  readonly #options: FoundBodiesOptions;
  /** `#version` at the last search. */
  #searched = -1;

  constructor(driver: Driver, options: FoundBodiesOptions) {
    this.#driver = driver;
    this.#options = options;
  }

  get #version(): number {
    return this.#options.node.missingVersion + this.#driver.filesVersion;
  }

  isDue(): boolean {
    return this.#options.node.hasPrivateDueOutOfReach && this.#version !== this.#searched;
  }

  async run(): Promise<void> {
    const begunAt = performance.now();
    this.#searched = this.#version;
    // Without a site folder, visitors would get half of a deploy. Its bodies stay until the owner gives up the rest.
    const hasSite = this.#options.hasSite();
    await this.store((record) => hasSite || commandKindOf(originOf(record)).type !== "deploy");
    this.pauseMs = Math.min(pause.factor * (performance.now() - begunAt), pause.msMax);
  }

  /** Passes the missing files whose bodies are here to the core, as far as they are meant. */
  async store(isMeant: (record: FileRecord) => boolean = () => true): Promise<void> {
    const { node, store } = this.#options;
    await forEachInTurns(node.privateDue.names, (name) => {
      const record = node.known.newest(name, undefined);
      if (record === undefined || record.deleted || !node.isOutOfReach(name) || this.#driver.isStopped) return;
      const isHere = record.size === 0 || this.#driver.read(() => store.hasBody(record.sha256));
      if (isHere && isMeant(record)) this.#driver.handle({ type: "storeDue", name });
    });
  }
}
