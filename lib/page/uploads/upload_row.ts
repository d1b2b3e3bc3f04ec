/** A row in the list of uploads. */
import { countText } from "../../runtime/counts.ts";
import { pressButton } from "../controls/presses.ts";
import { element, setText } from "../shared/element.ts";
import { words } from "../files/file_row.ts";
import { lastPart } from "../files/names.ts";
import type { LeftOut } from "./left_out.ts";

/** An upload shows a dot for each server, up to this number of servers. */
const dotsMax = 8;

/** Shows how much of a file is sent, and how many servers have stored it. */
export class UploadRow {
  #copies = element("span", { class: "copies", "aria-hidden": "true" });
  #result = element("small", {}, "waits");
  /** Ids of the servers that have stored it. */
  #holders = new Set<string>();
  #servers;
  root;
  name;
  /** The size of the file, and how much of it was sent, in bytes. */
  size;
  loaded = 0;

  /** @param servers how many servers will store it; 0 for a guest, who is not told of servers */
  constructor(name: string, size: number, servers: number) {
    this.name = name;
    this.size = size;
    this.#servers = servers;
    const dots = servers > dotsMax ? [] : Array.from({ length: servers }, () => element("i"));
    this.#copies.append(...dots);
    this.root = element("li", { class: "underway" }, words(name), this.#copies, this.#result);
    this.root.title = name;
  }

  progress(loaded: number): void {
    this.loaded = loaded;
    this.say(loaded < this.size ? `${Math.floor(100 * loaded / this.size)} %` : "storing");
  }

  say(text: string): void {
    setText(this.#result, text);
  }

  addHolder(id: string): void {
    this.#holders.add(id);
    this.#showCopies(this.#holders.size);
  }

  /** @param copies absent if the servers had the file already */
  succeed(copies?: number): void {
    this.root.className = "stored";
    if (copies === undefined) this.say("already there");
    else this.#showCopies(copies);
  }

  /** Keeps the row in the list, with a button that takes the file back. */
  offerTakeBack(act: () => Promise<void>): void {
    const button = pressButton({ class: "link", "aria-label": `Remove ${this.name}` }, act, "Remove");
    this.root.className = "own";
    this.root.replaceChildren(words(lastPart(this.name)), button);
  }

  fail(reason: string): void {
    this.root.className = "failed";
    this.#copies.remove();
    this.say(reason);
  }

  #showCopies(count: number): void {
    const all = Math.max(count, this.#servers);
    [...this.#copies.children].forEach((dot, index) => dot.classList.toggle("on", index < count));
    this.#copies.classList.toggle("all", count >= this.#servers);
    this.say(this.#servers === 0 ? "added" : `on ${count} of ${countText(all, "server")}`);
  }
}

/** Names all that an upload has left out, with a button that calls `add`. */
export function leftOutRow({ title, places }: LeftOut, add: () => Promise<void>): HTMLElement {
  const button = pressButton({}, add, "Add anyway");
  const names = element("small", { class: "soft", tabindex: "0" }, places.join("\n"));
  return element("div", { class: "left-out" }, element("span", {}, `${title}:`), button, names);
}
