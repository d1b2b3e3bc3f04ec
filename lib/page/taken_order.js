/** Orders photos by when they were taken. The server reads these dates in the files (`lib/photos/dates.ts`). */
import { find, setAttributes } from "./element.js";
import { readJson } from "./read_json.js";
import { readStored, store } from "./stored.js";

/** @typedef {import("./folder.js").Entry} Entry */

/** The stored choice of this order. */
const orderKey = "ring-taken-order";

/** How long to wait before the dates are read again, as photos often arrive in a row; in milliseconds. */
const pauseMs = 3000;

/** The button for this order, and the dates of the folder that is shown. */
export class TakenOrder {
  #button = find("files-taken", HTMLButtonElement);
  #isOn = readStored(orderKey) !== undefined;
  /** @type {WeakMap<Entry, number>} in milliseconds since 1970. A file that changes gets a new entry. */
  #dates = new WeakMap();
  /** @type {string | undefined} the folder whose dates are being read */
  #reading;
  #onChange;

  /** @param {() => void} onChange */
  constructor(onChange) {
    this.#onChange = onChange;
    this.#button.addEventListener("click", () => {
      this.#choose(!this.#isOn);
      onChange();
    });
  }

  turnOff() {
    this.#choose(false);
  }

  /**
   * Returns the order for a folder; `undefined` if another one is wanted. A file without a date has that of its last change.
   *
   * @param {import("./folder.js").Folder} folder
   * @param {{ isTiled: boolean }} layout
   * @returns {((a: Entry, b: Entry) => number) | undefined}
   */
  update({ name, entries, search, at }, { isTiled }) {
    this.#button.hidden = !isTiled || search !== "" || at !== undefined;
    setAttributes(this.#button, { "aria-pressed": `${this.#isOn}` });
    if (this.#button.hidden || !this.#isOn) return undefined;
    const dates = this.#dates;
    const lacking = [...entries.values()].filter((entry) => !dates.has(entry));
    if (lacking.length > 0 && this.#reading !== name) this.#read(name, lacking);
    return (a, b) => (dates.get(a) ?? a.modified) - (dates.get(b) ?? b.modified);
  }

  /** @param {boolean} isOn */
  #choose(isOn) {
    this.#isOn = isOn;
    store(orderKey, isOn ? "yes" : undefined);
  }

  /**
   * @param {string} folder
   * @param {readonly Entry[]} entries
   */
  async #read(folder, entries) {
    this.#reading = folder;
    const taken = await readDates(folder);
    for (const entry of taken === undefined ? [] : entries) {
      // A date without a zone counts in that of this device.
      this.#dates.set(entry, Date.parse(taken?.get(entry.name) ?? "") || entry.modified);
    }
    this.#onChange();
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
    if (this.#reading === folder) this.#reading = undefined;
    this.#onChange();
  }
}

/**
 * The dates in a folder, by the names of the files; `undefined` if the server does not answer.
 *
 * @param {string} folder
 */
async function readDates(folder) {
  /** @type {Map<string, string>} */
  const dates = new Map();
  for (let after = /** @type {string | undefined} */ (""); after !== undefined;) {
    /** @type {{ taken: Record<string, string>, next?: string } | undefined} */
    const page = await readJson(`taken.json?${new URLSearchParams({ folder, after })}`);
    if (page === undefined) return undefined;
    for (const [name, date] of Object.entries(page.taken)) dates.set(name, date);
    after = page.next;
  }
  return dates;
}
