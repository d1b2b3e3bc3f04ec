/** The selection: files and folders that are selected in the list, for actions on several of them. */
import { element, find, setText } from "../../browser/element.ts";
import type { Entry } from "./folder.ts";
import { lastPart } from "./names.ts";
import { formatCount, formatSize } from "../../reports/units.ts";

/** Keeps the selected entries, and shows a bar with actions for them. */
export class Selection {
  #bar = find("selection", HTMLElement);
  #summary = find("selection-summary", HTMLElement);
  #head = find("files-select", HTMLInputElement);
  #announce;
  /** By name. */
  #picked = new Map<string, Entry>();
  /** All entries in the list. */
  #shown: readonly Entry[] = [];
  /** The entry whose checkbox was clicked last. A range begins there. */
  #last = "";
  /** Called when the selection has changed. */
  onChange = () => {};

  /** @param announce lets screen readers read a sentence */
  constructor(announce: (text: string) => void) {
    this.#announce = announce;
    this.#head.addEventListener("click", () => this.#set(this.#shown, this.#head.checked));
    find("selection-clear", HTMLButtonElement).addEventListener("click", () => this.clear());
  }

  /** The selected files and folders, sorted by name. */
  get names(): string[] {
    return [...this.#picked.values()].map(({ name }) => name).sort();
  }

  has(name: string): boolean {
    return this.#picked.has(name);
  }

  clear(): void {
    if (this.#picked.size > 0) this.#set([...this.#picked.values()], false);
  }

  /** The checkbox of a row. */
  checkbox({ name }: Entry): HTMLLabelElement {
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

  /** @param shown all entries in the list */
  update(shown: readonly Entry[]): void {
    this.#shown = shown;
    // Updates the selected entries, as replaced files have new sizes.
    for (const entry of shown) {
      if (this.#picked.has(entry.name)) this.#picked.set(entry.name, entry);
    }
    this.#show();
  }

  /** @param name of a file that is no longer there */
  forget(name: string): void {
    if (this.#picked.delete(name)) this.#show();
  }

  /** The entries between two names, in either direction. */
  #range(from: string, to: string): Entry[] {
    const end = this.#shown.findIndex(({ name }) => name === to);
    const start = this.#shown.findIndex(({ name }) => name === from);
    const ends = [start < 0 ? end : start, end];
    return this.#shown.slice(Math.min(...ends), Math.max(...ends) + 1);
  }

  #set(entries: readonly Entry[], isSelected: boolean): void {
    for (const entry of entries) {
      if (isSelected) this.#picked.set(entry.name, entry);
      else this.#picked.delete(entry.name);
    }
    this.#show();
    this.onChange();
    this.#announce(`${this.#picked.size.toLocaleString("en")} selected`);
  }

  #show(): void {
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

function describe(entries: readonly Entry[]): string {
  const isKnown = entries.every(({ size }) => size !== undefined);
  const files = entries.reduce((sum, { files = 1 }) => sum + files, 0);
  const size = entries.reduce((sum, { size = 0 }) => sum + size, 0);
  if (!isKnown) return `${entries.length.toLocaleString("en")} selected`;
  return `${formatCount(files, "file")}, ${formatSize(size)}`;
}
