/** The selection: files and folders that are selected in the list, for actions on several of them. */
import { countText, sizeText } from "../../runtime/counts.ts";
import { announce } from "../controls/announcer.ts";
import { element, find, setAttributes, setText } from "../shared/element.ts";
import type { Entry } from "./folder.ts";
import { lastPart } from "./names.ts";

/** Keeps the selected entries, and shows a bar with actions for them. */
export class Selection {
  #bar = find("selection", HTMLElement);
  #summary = find("selection-summary", HTMLElement);
  #head = find("files-select", HTMLInputElement);
  /** Lets a tap on a tile select it. */
  #choose = find("album-choose", HTMLButtonElement);
  #isChoosing = false;
  /** By name. */
  #picked = new Map<string, Entry>();
  /** All entries in the list. */
  #shown: readonly Entry[] = [];
  /** The further files of tiles, which are selected with them. */
  #companions: ReadonlyMap<string, readonly Entry[]> = new Map();
  /** The entry whose checkbox was clicked last. A range begins there. */
  #last = "";
  /** Called when the selection has changed. */
  onChange = () => {};

  constructor() {
    this.#head.addEventListener("click", () => this.#set(this.#shown, this.#head.checked));
    find("selection-all", HTMLButtonElement).addEventListener("click", () => this.#set(this.#shown, true));
    find("selection-clear", HTMLButtonElement).addEventListener("click", () => this.clear());
    this.#choose.addEventListener("click", () => {
      if (this.isActive) return this.clear();
      this.#isChoosing = true;
      this.#show();
    });
  }

  /** Whether the user is selecting. */
  get isActive(): boolean {
    return this.#shown.length > 0 && (this.#isChoosing || this.#picked.size > 0);
  }

  /** The selected files and folders, sorted by name. */
  get names(): string[] {
    return this.#entries.map(({ name }) => name).sort();
  }

  get #entries(): Entry[] {
    return [
      ...new Set([...this.#picked.values()].flatMap((entry) => [entry, ...this.#companions.get(entry.name) ?? []])),
    ];
  }

  /** The files that an action on one row is about: the selection if the row is in it, or else that row. */
  namesWith(name: string): string[] {
    return this.has(name) ? this.names : [name];
  }

  has(name: string): boolean {
    return this.#picked.has(name);
  }

  clear(): void {
    this.#isChoosing = false;
    if (this.#picked.size > 0) this.#set([...this.#picked.values()], false);
    else this.#show();
  }

  /** Ends the selection after an action on these files, but keeps those that the user has selected meanwhile. */
  release(names: readonly string[]): void {
    for (const name of names) this.#picked.delete(name);
    if (this.#picked.size === 0) this.#isChoosing = false;
    this.#show();
    this.onChange();
  }

  /** Selects an entry, or ends that. With `isRange`, the same happens to all since the last one. */
  toggle(name: string, { isRange }: { isRange: boolean }): void {
    const range = this.#range(isRange ? this.#last : name, name);
    this.#last = name;
    this.#set(range, !this.has(name));
  }

  /** The checkbox of a row. */
  checkbox({ name }: Entry): HTMLLabelElement {
    const label = `Select ${lastPart(name)}`;
    const box = element("input", { type: "checkbox", "aria-label": label });
    box.checked = this.#picked.has(name);
    box.addEventListener("click", ({ shiftKey }) => this.toggle(name, { isRange: shiftKey }));
    // With the label, a click anywhere in the cell selects the row.
    return element("label", {}, box);
  }

  /** @param shown all entries in the list */
  update(shown: readonly Entry[], companions: ReadonlyMap<string, readonly Entry[]>): void {
    this.#companions = companions;
    this.#shown = shown;
    // Replaced files have new sizes, and another device may have removed a folder.
    this.#picked = new Map(shown.filter(({ name }) => this.has(name)).map((entry) => [entry.name, entry]));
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
    announce(`${this.#picked.size.toLocaleString("en")} selected`);
  }

  #show(): void {
    const selected = this.#shown.filter(({ name }) => this.#picked.has(name)).length;
    this.#head.checked = selected > 0 && selected === this.#shown.length;
    this.#head.indeterminate = selected > 0 && !this.#head.checked;
    setText(this.#summary, describe(this.#entries));
    setAttributes(this.#choose, { "aria-pressed": `${document.body.classList.toggle("choosing", this.isActive)}` });
    const isHidden = this.#picked.size === 0;
    const hadFocus = this.#bar.contains(document.activeElement);
    this.#bar.hidden = isHidden;
    // Tiles have no head.
    if (isHidden && hadFocus) (this.#head.offsetParent ? this.#head : this.#choose).focus({ preventScroll: true });
  }
}

function describe(entries: readonly Entry[]): string {
  const isKnown = entries.every(({ size }) => size !== undefined);
  const files = entries.reduce((sum, { files = 1 }) => sum + files, 0);
  const size = entries.reduce((sum, { size = 0 }) => sum + size, 0);
  if (!isKnown) return `${entries.length.toLocaleString("en")} selected`;
  return `${countText(files, "file")}, ${sizeText(size)}`;
}
