/**
 * Tells the operator about damage: in the log at once, and for older versions also in the answer to the next VERIFY.
 */
import type { DamagedVersions } from "../../protocol/requests.ts";
import { verifyNamesMax } from "../../protocol/wire/control_messages.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { logger } from "../../runtime/log.ts";

/** How many lost files are logged. Their names are remembered, so that they are not logged again at every pass. */
const lostNamesMax = 1024;

/** How many damaged versions are remembered until the next VERIFY. */
const versionsMax = 100_000;

/** How many names of their files the answer has: few, as it shares a frame with the names of damaged files. */
const versionNamesMax = verifyNamesMax / 16;

/** The result of the repair of a version. `waiting`: a server that may have it has not sent it yet. */
export type VersionOutcome = "repaired" | "lost" | "waiting";

const outcomeTexts: Readonly<Record<VersionOutcome, string>> = {
  repaired: "and was repaired",
  lost: "and no other server has it: it is lost",
  waiting: "and no other server has sent it yet: this server keeps asking",
};

const log = logger("scrub");

/** The damage that one server has found. */
export class DamageLog {
  readonly #lostNames = new Set<string>();
  /** By the stamp and the name of each version. */
  readonly #versions = new Map<string, { readonly name: string; readonly outcome: VersionOutcome }>();

  /** Logs the repair of a file. Without a record, a backup can only bring it back by its name. */
  logFile(name: string, { isLost, hasRecord }: { isLost: boolean; hasRecord: boolean }): void {
    const text = `${JSON.stringify(name)} was damaged or missing on this disk`;
    if (!isLost) {
      this.#lostNames.delete(name);
      return log.warn(`${text}, and was repaired. If this happens often, replace the disk`);
    }
    if (this.#lostNames.has(name) || this.#lostNames.size >= lostNamesMax) return;
    this.#lostNames.add(name);
    const command = hasRecord ? "/ --lost --from BACKUP" : "NAME --from BACKUP";
    log.warn(`${text}, and no other server has it. To restore it: ring restore ${command}`);
    if (this.#lostNames.size === lostNamesMax) {
      log.warn("Further lost files are not logged: `ring verify` counts them");
    }
  }

  /** Logs the repair of a version, unless the last one had the same outcome. */
  logVersion({ name, stamp }: FileRecord, outcome: VersionOutcome): void {
    const key = `${stamp} ${name}`;
    const known = this.#versions.get(key);
    if (known === undefined && this.#versions.size >= versionsMax) return;
    this.#versions.set(key, { name, outcome });
    if (known?.outcome === outcome) return;
    const text = `An older version of ${JSON.stringify(name)} was damaged or missing on this disk`;
    log.warn(`${text}, ${outcomeTexts[outcome]}`);
  }

  /** Forgets the versions that were waiting. A VERIFY that begins now finds those again that still are. */
  forgetWaiting(): void {
    for (const [key, { outcome }] of this.#versions) {
      if (outcome === "waiting") this.#versions.delete(key);
    }
  }

  /** Returns the damaged versions since the last call, and those that still wait; `undefined` if there are none. */
  takeVersions(): DamagedVersions | undefined {
    const all = [...this.#versions.values()];
    for (const [key, { outcome }] of this.#versions) {
      if (outcome !== "waiting") this.#versions.delete(key);
    }
    if (all.length === 0) return undefined;
    const { repaired = [], lost = [], waiting = [] } = Object.groupBy(all, ({ outcome }) => outcome);
    const names = new Set([...lost, ...waiting, ...repaired].map(({ name }) => name));
    return {
      repaired: repaired.length,
      lost: lost.length,
      waiting: waiting.length,
      names: [...names].slice(0, versionNamesMax),
    };
  }
}
