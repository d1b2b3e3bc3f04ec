/**
 * Uploads files to the server that the page came from, a few at a time. Shows for each how many servers have stored it.
 * Many small files are sent together, and have one row in the list.
 */
import { fileUrl, home, ringUrl } from "./addresses.js";
import { beginCommand, reasonIn } from "./command.js";
import { element, find, setText } from "./element.js";
import { words } from "./file_row.js";
import { mayWrite } from "./log_in.js";
import { parallelMax } from "./parallel.js";
import { formatCount } from "./units.js";
import { encodePack, takePack } from "./upload_packs.js";
import { UploadTotal } from "./upload_total.js";

/** The most uploads in the list. Successful ones are removed first, then failed ones. */
const shownMax = 40;

/** How long a successful upload stays in the list, in milliseconds. */
const doneMs = 4000;

/** An upload shows a dot for each server, up to this number of servers. */
const dotsMax = 8;

/** @typedef {import("./dropped.js").NamedFile} NamedFile */

/** The uploads of this page. */
export class Uploads {
  #panel = find("uploads", HTMLElement);
  #list = find("uploads-list", HTMLElement);
  #summary = find("uploads-summary", HTMLElement);
  #bar = find("uploads-progress", HTMLProgressElement);
  #close = find("uploads-close", HTMLButtonElement);
  #onDone;
  #countServers;
  #urlOf;
  /** @type {(NamedFile & { isAlone?: boolean })[]} `isAlone` if the file may not be sent in a pack */
  #waiting = [];
  /** @type {Map<XMLHttpRequest, UploadRow>} */
  #underWay = new Map();
  #total = new UploadTotal();
  #command = beginCommand("put");
  /** @type {Set<string>} */
  #notes = new Set();
  /** @type {string[]} the files of the command */
  #names = [];

  /**
   * @param {{
   *   onDone: (done: { text: string, command: string, names: readonly string[] }) => void,
   *   countServers: () => number,
   *   urlOf: (name: string) => string,
   * }} options `onDone` is called when all uploads are done, with a sentence about the result, the ID of the command, and its
   *   files; `countServers` returns the number of live servers, and `urlOf` the address to which a file is sent
   */
  constructor({ onDone, countServers, urlOf }) {
    this.#onDone = onDone;
    this.#countServers = countServers;
    this.#urlOf = urlOf;
    this.#close.addEventListener("click", () => this.#stop());
    // The browser then asks the user whether to leave the page.
    addEventListener("beforeunload", (event) => {
      if (this.left > 0) event.preventDefault();
    });
  }

  /** How many files are still waiting or being uploaded. */
  get left() {
    return this.#total.left;
  }

  /**
   * Uploads files. The user has to log in first, because a browser that is refused during an upload sends the rest of
   * the file before it reads the answer.
   *
   * @param {readonly NamedFile[]} files
   * @param {string} [note] about the choice of the files, for the end
   */
  async add(files, note = "") {
    const [first] = files;
    if (first === undefined || !await mayWrite()) return;
    if (this.#total.left === 0) {
      this.#total = new UploadTotal();
      this.#command = beginCommand(`put ${first.name}${files.length > 1 ? " …" : ""}`);
      this.#names = [];
      this.#notes = new Set();
    }
    if (note !== "") this.#notes.add(note);
    for (const file of files) {
      this.#names.push(file.name);
      // People who were asked for files send them to another address.
      this.#waiting.push({ ...file, isAlone: this.#urlOf(file.name) !== fileUrl(file.name) });
    }
    this.#total.add(files.map(({ file }) => file.size), Date.now());
    this.#next();
  }

  /**
   * Notes that a server has stored a file.
   *
   * @param {string} id
   * @param {string} name
   */
  handleStored(id, name) {
    for (const row of this.#underWay.values()) {
      if (row.name === name) row.addHolder(id);
    }
  }

  #next() {
    while (this.#underWay.size < parallelMax) {
      const pack = takePack(this.#waiting);
      if (pack.length > 0) {
        this.#sendPack(pack);
        continue;
      }
      const file = this.#waiting.shift();
      if (file === undefined) break;
      this.#send(file);
    }
    this.#show();
    if (this.#total.left > 0) return;
    const text = [this.#total.outcome, ...this.#notes].join(" ");
    this.#onDone({ text, command: this.#command.id, names: this.#names });
  }

  /** @param {NamedFile} named */
  #send({ name, file }) {
    const row = this.#addRow(name, file.size);
    const request = this.#open(row, { method: "PUT", url: this.#urlOf(name) });
    if (file.type !== "") request.setRequestHeader("Content-Type", file.type);
    request.setRequestHeader("X-OC-MTime", `${Math.floor(file.lastModified / 1000)}`);
    /** @param {string} [reason] why it has failed */
    const end = (reason) => {
      if (reason === undefined) {
        this.#succeed(row, Number(request.getResponseHeader("Ring-Copies") ?? 1));
      } else row.fail(reason);
      this.#total.handleEnd(reason === undefined);
      this.#end(row, request);
    };
    request.onload = () => {
      const { status, responseText } = request;
      end(status === 201 || status === 204 ? undefined : reasonIn(status, responseText));
    };
    request.onerror = () => end("the server did not answer");
    request.onabort = () => end("stopped");
    request.send(file);
  }

  /**
   * Sends small files in one request. Those that fail are sent again one by one, so that each gets a row with its reason.
   *
   * @param {readonly NamedFile[]} pack
   */
  #sendPack(pack) {
    const size = pack.reduce((sum, { file }) => sum + file.size, 0);
    const row = this.#addRow(`${pack[0]?.name} and ${pack.length - 1} more`, size);
    const request = this.#open(row, { method: "POST", url: ringUrl(home, "put") });
    request.responseType = "json";
    request.onload = request.onerror = () => {
      /** @type {{ copies?: number }[]} */
      const results = request.response?.files ?? [];
      const copies = results.flatMap(({ copies }) => copies ?? []);
      const failed = pack.filter((_, index) => results[index]?.copies === undefined);
      if (failed.length === 0) this.#succeed(row, Math.min(...copies));
      else row.root.remove();
      for (const _ of copies) this.#total.handleEnd(true);
      for (const { file } of failed) this.#total.handleProgress(-file.size);
      this.#waiting.unshift(...failed.map((file) => ({ ...file, isAlone: true })));
      this.#end(row, request);
    };
    request.onabort = () => {
      row.fail("stopped");
      for (const _ of pack) this.#total.handleEnd(false);
      this.#end(row, request);
    };
    request.send(encodePack(pack));
  }

  /**
   * @param {string} name
   * @param {number} size in bytes
   */
  #addRow(name, size) {
    const row = new UploadRow(name, size, this.#countServers());
    this.#list.prepend(row.root);
    this.#bound();
    return row;
  }

  /**
   * Opens a request of the command, whose progress the row shows.
   *
   * @param {UploadRow} row
   * @param {{ method: string, url: string }} target
   */
  #open(row, { method, url }) {
    const request = new XMLHttpRequest();
    this.#underWay.set(request, row);
    request.open(method, url);
    for (const [field, value] of Object.entries(this.#command.headers)) {
      request.setRequestHeader(field, value);
    }
    request.upload.onprogress = ({ loaded }) => {
      // The list at the beginning of a pack does not count.
      const sent = Math.min(loaded, row.size);
      this.#total.handleProgress(sent - row.loaded);
      row.progress(sent, row.size);
      this.#show();
    };
    return request;
  }

  /**
   * @param {UploadRow} row
   * @param {number} copies
   */
  #succeed(row, copies) {
    row.succeed(copies);
    setTimeout(() => {
      row.root.remove();
      this.#show();
    }, doneMs);
  }

  /**
   * @param {UploadRow} row
   * @param {XMLHttpRequest} request
   */
  #end(row, request) {
    this.#underWay.delete(request);
    // The rest of a failed file will not be sent: count it as done.
    this.#total.handleProgress(row.size - row.loaded);
    this.#next();
  }

  /** Stops all uploads. If none is running, hides the failed ones. */
  #stop() {
    const isRunning = this.#total.left > 0;
    for (const { file } of this.#waiting.splice(0)) {
      this.#total.handleProgress(file.size);
      this.#total.handleEnd(false);
    }
    for (const request of [...this.#underWay.keys()]) request.abort();
    if (!isRunning) this.#list.replaceChildren();
    this.#show();
  }

  #show() {
    const { left, fraction } = this.#total;
    setText(this.#summary, this.#total.describe(Date.now()));
    setText(this.#close, left > 0 ? "Stop" : "Close");
    this.#bar.value = fraction;
    this.#bar.hidden = left === 0;
    this.#panel.hidden = left === 0 && this.#list.children.length === 0;
  }

  #bound() {
    while (this.#list.children.length > shownMax) {
      const rows = [...this.#list.children].reverse();
      const done = rows.find(({ className }) => className === "stored") ??
        rows.find(({ className }) => className === "failed");
      (done ?? this.#list.lastElementChild)?.remove();
    }
  }
}

/** One upload in the list. */
class UploadRow {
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

  /**
   * @param {number} loaded
   * @param {number} total
   */
  progress(loaded, total) {
    this.loaded = loaded;
    setText(this.#result, loaded < total ? `${Math.floor(100 * loaded / total)} %` : "storing");
  }

  /** @param {string} id */
  addHolder(id) {
    this.#holders.add(id);
    this.#showCopies(this.#holders.size);
  }

  /** @param {number} copies */
  succeed(copies) {
    this.root.className = "stored";
    this.#showCopies(copies);
  }

  /** @param {string} reason */
  fail(reason) {
    this.root.className = "failed";
    this.#copies.remove();
    setText(this.#result, reason);
  }

  /** @param {number} count */
  #showCopies(count) {
    const all = Math.max(count, this.#servers);
    [...this.#copies.children].forEach((dot, index) => dot.classList.toggle("on", index < count));
    this.#copies.classList.toggle("all", count >= this.#servers);
    setText(this.#result, `on ${count} of ${formatCount(all, "server")}`);
  }
}
