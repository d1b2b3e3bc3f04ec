/** Orders photos by when they were taken. The server reads these dates in the files (`lib/photos/dates.ts`). */
import { find, setAttributes } from "../../browser/element.ts";
import type { Entry, Folder } from "../files/folder.ts";
import { readJson } from "../read_json.ts";
import { readStored, store } from "../../browser/stored.ts";

/** The stored choice of this order. */
const orderKey = "ring-taken-order";

/** How long to wait before the dates are read again, as photos often arrive in a row; in milliseconds. */
const pauseMs = 3000;

/** The button for this order, and the dates of the folder that is shown. */
export class TakenOrder {
  #button = find("files-taken", HTMLButtonElement);
  #isOn = readStored(orderKey) !== undefined;
  /** In milliseconds since 1970. A file that changes gets a new entry. */
  #dates = new WeakMap<Entry, number | undefined>();
  /** The folder whose dates are being read. */
  #reading: string | undefined;
  #onChange;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
    this.#button.addEventListener("click", () => {
      this.#choose(!this.#isOn);
      onChange();
    });
  }

  turnOff(): void {
    this.#choose(false);
  }

  /**
   * Returns the order for a folder; `undefined` if another one is wanted. A file without a date has that of its last change.
   */
  update(folder: Folder, { isTiled }: { isTiled: boolean }): ((a: Entry, b: Entry) => number) | undefined {
    this.#button.hidden = !isTiled || folder.search !== "" || folder.at !== undefined;
    setAttributes(this.#button, { "aria-pressed": `${this.#isOn}` });
    if (this.#button.hidden || !this.#isOn) return undefined;
    const dates = this.#dates;
    this.#readLacking(folder);
    return (a, b) => (dates.get(a) ?? a.modified) - (dates.get(b) ?? b.modified);
  }

  /** The dates in the photos and films of a folder, as far as they are known. */
  datesIn(folder: Folder): number[] {
    this.#readLacking(folder);
    return [...folder.entries.values()].flatMap((entry) => this.#dates.get(entry) ?? []);
  }

  #readLacking({ name, entries }: Folder): void {
    const lacking = [...entries.values()].filter((entry) => !this.#dates.has(entry));
    if (lacking.length > 0 && this.#reading !== name) this.#read(name, lacking);
  }

  #choose(isOn: boolean): void {
    this.#isOn = isOn;
    store(orderKey, isOn ? "yes" : undefined);
  }

  async #read(folder: string, entries: readonly Entry[]): Promise<void> {
    this.#reading = folder;
    const taken = await readDates(folder);
    for (const entry of taken === undefined ? [] : entries) {
      // A date without a zone counts in that of this device.
      this.#dates.set(entry, Date.parse(taken?.get(entry.name) ?? "") || undefined);
    }
    this.#onChange();
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
    if (this.#reading === folder) this.#reading = undefined;
    this.#onChange();
  }
}

/** The dates in a folder, by the names of the files; `undefined` if the server does not answer. */
async function readDates(folder: string): Promise<Map<string, string> | undefined> {
  const dates = new Map<string, string>();
  for (let after = "" as string | undefined; after !== undefined;) {
    const page: { taken: Record<string, string>; next?: string } | undefined = await readJson(
      `taken.json?${new URLSearchParams({ folder, after })}`,
    );
    if (page === undefined) return undefined;
    for (const [name, date] of Object.entries(page.taken)) dates.set(name, date);
    after = page.next;
  }
  return dates;
}
