/**
 * When the photos of a folder were taken, and how long its videos are. The server reads that
 * (`lib/files/photos/dates.ts`).
 */
import { collectFacts, type PhotoFacts } from "../../protocol/photo_facts.ts";
import type { Entry } from "../files/folder.ts";
import { readJson } from "../read_json.ts";
import { timesOf } from "../../albums/arrangement.ts";

/** How long to wait before the dates are read again, as photos often arrive in a row; in milliseconds. */
const pauseMs = 2000;

/** The dates of one folder. */
export class FolderDates {
  readonly folder: string;
  /** By the names of the files. */
  facts: ReadonlyMap<string, PhotoFacts> = new Map();
  times: ReadonlyMap<string, number> = new Map();
  /** Whether the server has answered once, or has failed to. */
  isRead = false;
  /** The entries that the last answers cover. A file that changes gets a new entry. */
  #covered = new WeakSet<Entry>();
  #isReading = false;
  #onChange;

  constructor(folder: string, onChange: () => void) {
    this.folder = folder;
    this.#onChange = onChange;
  }

  /** Reads the dates again if some of these entries are new. */
  async cover(entries: readonly Entry[]): Promise<void> {
    if (this.#isReading || entries.every((entry) => this.#covered.has(entry))) return;
    this.#isReading = true;
    const { folder } = this;
    const facts = await collectFacts((after) => readJson("taken.json", { folder, after }));
    if (facts !== undefined) [this.facts, this.times, this.#covered] = [facts, timesOf(facts), new WeakSet(entries)];
    this.isRead = true;
    this.#onChange();
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
    this.#isReading = false;
    this.#onChange();
  }
}
