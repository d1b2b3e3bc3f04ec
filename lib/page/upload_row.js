/** A row in the list of uploads. */
import { element, setText } from "./element.js";
import { words } from "./file_row.js";
import { formatCount } from "./units.js";

/** An upload shows a dot for each server, up to this number of servers. */
const dotsMax = 8;

/** Shows how much of a file is sent, and how many servers have stored it. */
export class UploadRow {
  #copies = element("span", { class: "copies", "aria-hidden": "true" });
  #result = element("small", {}, "waits");
  /** @type {Set<string>} ids of the servers that have stored it */
  #holders = new Set();
  #servers;
  root;
  name;
  /** The size of the file, and how much of it was sent, in bytes. */
  size;
  loaded = 0;

  /**
   * @param {string} name
   * @param {number} size
   * @param {number} servers how many servers will store it
   */
  constructor(name, size, servers) {
    this.name = name;
    this.size = size;
    this.#servers = servers;
    const dots = servers > dotsMax ? [] : Array.from({ length: servers }, () => element("i"));
    this.#copies.append(...dots);
    this.root = element("li", { class: "underway" }, words(name), this.#copies, this.#result);
    this.root.title = name;
  }

  /** @param {number} loaded */
  progress(loaded) {
    this.loaded = loaded;
    this.say(loaded < this.size ? `${Math.floor(100 * loaded / this.size)} %` : "storing");
  }

  /** @param {string} text */
  say(text) {
    setText(this.#result, text);
  }

  /** @param {string} id */
  addHolder(id) {
    this.#holders.add(id);
    this.#showCopies(this.#holders.size);
  }

  /** @param {number} [copies] absent if the servers had the file already */
  succeed(copies) {
    this.root.className = "stored";
    if (copies === undefined) this.say("already there");
    else this.#showCopies(copies);
  }

  /** @param {string} reason */
  fail(reason) {
    this.root.className = "failed";
    this.#copies.remove();
    this.say(reason);
  }

  /** @param {number} count */
  #showCopies(count) {
    const all = Math.max(count, this.#servers);
    [...this.#copies.children].forEach((dot, index) => dot.classList.toggle("on", index < count));
    this.#copies.classList.toggle("all", count >= this.#servers);
    this.say(`on ${count} of ${formatCount(all, "server")}`);
  }
}
