/** Shows the mirrors and the backups below the servers, to users with the ring's secret. */
import { element, find } from "./element.js";
import { describeBackup, describeEvent, describeMirror, describeStuck, nameMirror } from "./mirrors.js";
import { readJson } from "./read_json.js";

/** How often the list is read while it is shown, in milliseconds. */
const readMs = 3000;

/** The same for the status, while the ring has no list. */
const statusMs = 10_000;

/** The list of mirrors. It is hidden while it is empty. */
export class MirrorsView {
  #root = find("mirrors", HTMLElement);
  #readAt = -Infinity;
  #statusAt = performance.now();
  /** The text that is shown. The same text is not rendered again, so that it stays selected. */
  #shown = "";

  /**
   * Reads the list, unless it was read a moment ago.
   *
   * @param {import("./ring.js").Ring} ring
   */
  async show(ring) {
    const { mirrorDigest, needsLogin, rights } = ring.status ?? {};
    if (needsLogin || rights !== undefined) return this.#render([]);
    if (document.hidden || performance.now() - this.#readAt < readMs) return;
    // The status tells when the first mirror has come.
    if (mirrorDigest === undefined && performance.now() - this.#statusAt > statusMs) {
      this.#statusAt = performance.now();
      await ring.loadStatus();
    }
    if (mirrorDigest === undefined) return;
    this.#readAt = performance.now();
    /** @type {import("../protocol/own_files/mirror_list.ts").MirrorList | undefined} */
    const list = await readJson("mirrors.json");
    const { mirrors = [], events = [], backups = [] } = list ?? {};
    this.#render([
      ...mirrors.toSorted((a, b) => (a.machine + a.path).localeCompare(b.machine + b.path)).map(mirrorItem),
      ...backups.map(backupItem),
      ...events.map((event) => element("li", { class: "soft" }, describeEvent(event))),
    ]);
  }

  /** @param {readonly HTMLElement[]} items */
  #render(items) {
    const text = items.map((item) => item.textContent).join("\n");
    if (text === this.#shown) return;
    this.#shown = text;
    this.#root.hidden = items.length === 0;
    this.#root.replaceChildren(
      element("h2", {}, "Mirrors and backups"),
      element("ul", { class: "card", "aria-label": "Mirrors and backups" }, ...items),
    );
  }
}

/** @param {import("./mirrors.js").ListedMirror} mirror */
function mirrorItem(mirror) {
  const { path, folder, state } = mirror;
  return element(
    "li",
    {},
    element("b", {}, nameMirror(mirror)),
    ` ${path} ↔ ${folder || "/"} `,
    element("span", { class: `mirror-${state}` }, describeMirror(mirror)),
    ...describeStuck(mirror).map((line) => element("p", { class: "soft" }, line)),
  );
}

/** @param {import("./mirrors.js").ListedBackup} backup */
function backupItem(backup) {
  const state = element("span", {}, describeBackup(backup, Date.now()));
  return element("li", {}, element("b", {}, backup.machine), ` backup in ${backup.path} `, state);
}
