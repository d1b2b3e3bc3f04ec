/**
 * Lost bodies: gets damaged and missing files from other servers, and reports those that no server has.
 *
 * The scrub (`scrub.ts`) finds them, but its pass takes many minutes with a million files. So after each start a quick
 * search for missing small bodies comes first: older releases have deleted such bodies while files still needed them.
 */
import { logger } from "../../log.ts";
import { nameError } from "../../protocol/records/name.ts";
import type { ClientAnswer, EndedVersion } from "../../ring/request.ts";
import type { Store } from "../../storage/store.ts";
import { nextTurn } from "../../turn.ts";
import type { Driver } from "../driver.ts";
import type { Fetcher } from "./fetcher.ts";

/** How many files the search repairs at a time. */
const repairNamesMax = 64;

/** How many lost names are logged. They are remembered, so that they are not logged again at every pass. */
const lostNamesMax = 1024;

/** How many hashes of lost bodies are remembered. */
const lostBodiesMax = 100_000;

const log = logger("scrub");

/** Dependencies of {@linkcode LostBodies}. */
export interface LostBodiesOptions {
  readonly store: Pick<Store, "id" | "findLost" | "look" | "hasBody" | "keepVersions">;
  readonly driver: Pick<Driver, "repair" | "members">;
  readonly fetcher: Pick<Fetcher, "fetch">;
}

/** Repairs the files of one server, and remembers the lost ones. */
export class LostBodies {
  readonly #options: LostBodiesOptions;
  /** Names that were logged as lost. */
  readonly #lost = new Set<string>();
  /** The hashes of bodies that no server had. Some may have been uploaded again since. */
  readonly #lostBodies = new Set<string>();
  #closed = false;

  constructor(options: LostBodiesOptions) {
    this.#options = options;
  }

  /** Ends the search. */
  close(): void {
    this.#closed = true;
  }

  /** Adds to the answer to a LIST which of its bodies were found to be lost, and are still missing. */
  addTo(answer: ClientAnswer): ClientAnswer {
    if (answer.type !== "LIST" || this.#lostBodies.size === 0) return answer;
    const lost = new Set(answer.files.map(({ sha256 }) => sha256)).intersection(this.#lostBodies);
    for (const sha256 of lost) {
      if (!this.#options.store.hasBody(sha256)) continue;
      lost.delete(sha256);
      this.#lostBodies.delete(sha256);
    }
    return lost.size === 0 ? answer : { ...answer, lost: [...lost] };
  }

  /** Finds the files and versions whose small bodies are missing, and gets these from other servers. */
  async search(): Promise<void> {
    const { store } = this.#options;
    for (let after: string | undefined = ""; after !== undefined && !this.#closed;) {
      const { names, versions, next } = store.findLost(after);
      for (let at = 0; at < names.length && !this.#closed; at += repairNamesMax) {
        await this.repair(names.slice(at, at + repairNamesMax));
        await nextTurn();
      }
      for (const version of versions) await this.#fetchVersion(version);
      after = next;
      await nextTurn();
    }
  }

  /** Gets the body of a version from another server. If none has it, the next pass drops the version. */
  async #fetchVersion(version: EndedVersion): Promise<void> {
    const { store, driver, fetcher } = this.#options;
    if (this.#closed) return;
    const others = driver.members.filter(({ id, status }) => id !== store.id && status === "alive");
    const sources = others.map(({ address }) => address);
    const { body } = await fetcher.fetch({ record: version.record, sources });
    if (body !== undefined && !this.#closed) store.keepVersions([{ ...version, body }]);
  }

  /** Gets damaged files from other servers; returns the names of those that no server has. */
  async repair(damaged: readonly string[]): Promise<readonly string[]> {
    // If a name is invalid, it is damaged itself. Then the digests show that the record is missing, and other servers
    // send it.
    const names = damaged.filter((name) => nameError(name) === undefined);
    const lost = await this.#options.driver.repair(names);
    if (lost === undefined) return [];
    for (const name of damaged) this.#report(name, lost.includes(name));
    return lost;
  }

  #report(name: string, isLost: boolean): void {
    const text = `${JSON.stringify(name)} was damaged or missing on this disk`;
    if (!isLost) {
      this.#lost.delete(name);
      return log.warn(`${text}, and was repaired`);
    }
    const sha256 = this.#options.store.look(name)?.sha256;
    if (sha256 !== undefined && this.#lostBodies.size < lostBodiesMax) this.#lostBodies.add(sha256);
    if (this.#lost.has(name) || this.#lost.size >= lostNamesMax) return;
    this.#lost.add(name);
    const command = sha256 === undefined ? "NAME --from BACKUP" : "/ --lost --from BACKUP";
    log.warn(`${text}, and no other server has it. To bring it back: ring restore ${command}`);
    if (this.#lost.size === lostNamesMax) {
      log.warn("Further lost files are not logged: `ring verify` counts them");
    }
  }
}
