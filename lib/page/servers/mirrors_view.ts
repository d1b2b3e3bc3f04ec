/** Shows the mirrors and the backups below the servers, to users with the ring's secret. */
import type { ListedBackup, ListedMirror } from "../../protocol/internal_files/mirror_list.ts";
import { element, find } from "../shared/element.ts";
import { describeBackup, describeEvent, describeMirror, describeStuck, nameMirror } from "../../status/mirrors.ts";
import { readJson } from "../read_json.ts";
import type { Ring } from "./ring.ts";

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

  /** Reads the list, unless it was read a moment ago. */
  async show(ring: Ring): Promise<void> {
    if (!ring.isOwner) return this.#render([]);
    const { mirrorDigest } = ring.status ?? {};
    if (document.hidden || performance.now() - this.#readAt < readMs) return;
    // The status tells when the first mirror has come.
    if (mirrorDigest === undefined && performance.now() - this.#statusAt > statusMs) {
      this.#statusAt = performance.now();
      await ring.loadStatus();
    }
    if (mirrorDigest === undefined) return;
    this.#readAt = performance.now();
    const { mirrors = [], events = [], backups = [] } = await readJson("mirrors.json") ?? {};
    this.#render([
      ...mirrors.toSorted((a, b) => (a.machine + a.path).localeCompare(b.machine + b.path)).map(mirrorItem),
      ...backups.map(backupItem),
      ...events.map((event) => element("li", { class: "soft" }, describeEvent(event))),
    ]);
  }

  #render(items: readonly HTMLElement[]): void {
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

function mirrorItem(mirror: ListedMirror): HTMLLIElement {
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

function backupItem(backup: ListedBackup): HTMLLIElement {
  const state = element("span", {}, describeBackup(backup, Date.now()));
  return element("li", {}, element("b", {}, nameMirror(backup)), ` backup in ${backup.path} `, state);
}
