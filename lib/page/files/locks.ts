/** Locks of files and folders, by WebDAV clients. */
import type { Lock } from "../../protocol/http_replies.ts";
import { readJson } from "../read_json.ts";

/** How long to collect changes before the locks are requested, in milliseconds. */
const collectMs = 120;

/**
 * The shortest and the longest time until the locks are requested again, in milliseconds. The page does this when a
 * lock should have ended; the minimum is there because the clocks of the browser and the server differ.
 */
const askMsMin = 10_000;
const askMsMax = 60 * 60_000;

/** The locks of the ring. */
export class Locks {
  /** By the names of the locked files and folders. */
  #locks = new Map<string, Lock>();
  #onChange;
  #asking: ReturnType<typeof setTimeout> | undefined;
  /** The time of the next request, in milliseconds since 1970. */
  #askingAt = Infinity;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** Requests the locks after a delay. */
  load(afterMs = collectMs): void {
    const at = Date.now() + afterMs;
    if (at >= this.#askingAt) return;
    clearTimeout(this.#asking);
    this.#askingAt = at;
    this.#asking = setTimeout(() => {
      this.#askingAt = Infinity;
      this.#ask();
    }, afterMs);
  }

  /** The lock that applies to a file: its own, or the lock of a folder that contains it. */
  of(name: string): Lock | undefined {
    const own = this.#locks.get(name);
    if (own !== undefined || this.#locks.size === 0) return own;
    for (let end = name.lastIndexOf("/"); end > 0; end = name.lastIndexOf("/", end - 1)) {
      const above = this.#locks.get(name.slice(0, end));
      if (above?.isDeep) return above;
    }
    return undefined;
  }

  async #ask(): Promise<void> {
    const answer = await readJson("locks.json");
    // The page requests the locks again as soon as the server answers.
    if (answer === undefined) return;
    const { locks } = answer;
    const hadAny = this.#locks.size > 0;
    this.#locks = new Map(locks.map((lock) => [lock.name, lock]));
    if (hadAny || locks.length > 0) this.#onChange();
    const ends = locks.map(({ until }) => Date.parse(until) - Date.now());
    if (ends.length > 0) this.load(Math.min(askMsMax, Math.max(askMsMin, Math.min(...ends))));
  }
}
