/** The selection: files and folders that are selected in the list, for actions on several of them. */
import { element, find, setText } from "./element.js";
import { lastPart } from "./names.js";
import { formatCount, formatSize } from "./units.js";

/** @typedef {import("./folder.js").Entry} Entry */

/** Keeps the selected entries, and shows a bar with actions for them. */
export class Selection {
  #bar = find("selection", HTMLElement);
  #summary = find("selection-summary", HTMLElement);
  #head = find("files-select", HTMLInputElement);
  #announce;
  /** @type {Map<string, Entry>} by name */
  #picked = new Map();
  /** @type {readonly Entry[]} all entries in the list */
  #shown = [];
  /** The entry whose checkbox was clicked last. A range begins there. */
  #last = "";
  /** Called when the selection has changed. */
  onChange = () => {};

  /** @param {(text: string) => void} announce lets screen readers read a sentence */
  constructor(announce) {
    this.#announce = announce;
    this.#head.addEventListener("click", () => this.#set(this.#shown, this.#head.checked));
    find("selection-clear", HTMLButtonElement).addEventListener("click", () => this.clear());
  }

  /** The selected files and folders, sorted by name. */
  get names() {
    return [...this.#picked.values()].map(({ name }) => name).sort();
  }

  /** @param {string} name */
  has(name) {
    return this.#picked.has(name);
  }

  clear() {
    if (this.#picked.size > 0) this.#set([...this.#picked.values()], false);
  }

  /**
   * The checkbox of a row.
   *
   * @param {Entry} entry
   */
  checkbox({ name }) {
    const label = `Select ${lastPart(name)}`;
    const box = element("input", { type: "checkbox", "aria-label": label });
    box.checked = this.#picked.has(name);
    box.addEventListener("click", ({ shiftKey }) => {
      const range = this.#range(shiftKey ? this.#last : name, name);
      this.#last = name;
      this.#set(range, box.checked);
    });
    // With the label, a click anywhere in the cell selects the row.
    return element("label", {}, box);
  }

  /** @param {readonly Entry[]} shown all entries in the list */
  update(shown) {
    this.#shown = shown;
    // Updates the selected entries, as replaced files have new sizes.
    for (const entry of shown) {
      if (this.#picked.has(entry.name)) this.#picked.set(entry.name, entry);
    }
    this.#show();
  }

  /** @param {string} name of a file that is no longer there */
  forget(name) {
    if (this.#picked.delete(name)) this.#show();
  }

  /**
   * The entries between two names, in either direction.
   *
   * @param {string} from
   * @param {string} to
   */
  #range(from, to) {
    const end = this.#shown.findIndex(({ name }) => name === to);
    const start = this.#shown.findIndex(({ name }) => name === from);
    const ends = [start < 0 ? end : start, end];
    return this.#shown.slice(Math.min(...ends), Math.max(...ends) + 1);
  }

  /**
   * @param {readonly Entry[]} entries
   * @param {boolean} isSelected
   */
  #set(entries, isSelected) {
    for (const entry of entries) {
      if (isSelected) this.#picked.set(entry.name, entry);
      else this.#picked.delete(entry.name);
    }
    this.#show();
    this.onChange();
    this.#announce(`${this.#picked.size.toLocaleString("en")} selected`);
  }

  #show() {
    const selected = this.#shown.filter(({ name }) => this.#picked.has(name)).length;
    this.#head.checked = selected > 0 && selected === this.#shown.length;
    this.#head.indeterminate = selected > 0 && !this.#head.checked;
    setText(this.#summary, describe([...this.#picked.values()]));
    const isHidden = this.#picked.size === 0;
    const hadFocus = this.#bar.contains(document.activeElement);
    this.#bar.hidden = isHidden;
    if (isHidden && hadFocus) this.#head.focus({ preventScroll: true });
  }
}

/** @param {readonly Entry[]} entries */
function describe(entries) {
  const isKnown = entries.every(({ size }) => size !== undefined);
  const files = entries.reduce((sum, { files = 1 }) => sum + files, 0);
  const size = entries.reduce((sum, { size = 0 }) => sum + size, 0);
  if (!isKnown) return `${entries.length.toLocaleString("en")} selected`;
  return `${formatCount(files, "file")}, ${formatSize(size)}`;
}
