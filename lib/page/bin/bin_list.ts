/** The list in "Deleted files": by folder and day, the newest first. */
import { countText } from "../../runtime/counts.ts";
import { daysBetween, formatSize } from "../../status/units.ts";
import { fileIcon } from "../controls/icon.ts";
import { lastPart, parentOf } from "../files/names.ts";
import { authorOf } from "../history/authors.ts";
import { versionUrl } from "../history/versions.ts";
import { Thumbnails } from "../photos/thumbnails.ts";
import type { Ring } from "../servers/ring.ts";
import { element } from "../shared/element.ts";

/** A file, as `deleted.json` has it. */
export interface Deleted {
  name: string;
  size: number;
  sha256: string;
  contentType: string;
  /** When it was written, when it was deleted, and until when it stays. */
  written: string;
  deleted: string;
  until: string;
  /** The stamp of its deletion. */
  deletion: string;
  /** The command that has deleted it. */
  id?: string;
  by?: string;
  computer?: string;
  onlyByName?: boolean;
}

/** How many folders, and how many files of a day, are shown at first; and how many more after each click. */
const shownAtFirst = 8;
const shownLater = 100;

const dayFormat = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short" });

interface BinListOptions {
  readonly ring: Ring;
  /** The folder of the dialog. */
  readonly folder: string;
  readonly onRestore: (place: string) => void;
}

export class BinList {
  readonly root = element("div", { class: "deleted-files" });
  readonly #options: BinListOptions;
  readonly #thumbnails = new Thumbnails();
  /** How many items each list shows, so that a restore does not fold it again. */
  readonly #shown = new Map<string, number>();

  constructor(options: BinListOptions) {
    this.#options = options;
  }

  show(files: readonly Deleted[]): void {
    const sorted = [...files].sort((a, b) => Number(a.deletion < b.deletion) - Number(a.deletion > b.deletion));
    const folders = groupBy(sorted, ({ name }) => parentOf(name));
    this.root.replaceChildren(
      ...this.#listOf(folders, { key: "", noun: "folder", render: (group) => this.#folder(...group) }),
    );
  }

  #folder(folder: string, files: readonly Deleted[]): HTMLElement {
    const inner = folder.slice(this.#options.folder.length);
    const header = element("div", { class: "deleted-folder" }, element("h3", {}, inner || "This folder"));
    if (inner !== "") header.append(this.#restoreButton(folder, "Restore folder"));
    const days = groupBy(files, ({ deleted }) => dayOf(deleted)).flatMap(([day, files]) => [
      element("h4", { class: "soft" }, `${day} · ${countText(files.length, "file")}`),
      ...this.#listOf(files, { key: folder + day, noun: "file", render: (file) => this.#row(file) }),
    ]);
    return element("li", {}, header, ...days);
  }

  #row(file: Deleted): HTMLElement {
    const { name, size, contentType, written, until, by, computer, onlyByName } = file;
    const picture = element("span", { class: "deleted-picture" }, fileIcon(contentType));
    if (contentType.startsWith("image/")) {
      const image = picture.appendChild(element("img", { alt: "" }));
      this.#thumbnails.show(image, { ...file, url: versionUrl(name, { written }), modified: Date.parse(written) });
    }
    const facts = [
      formatSize(size),
      computer ?? (by && authorOf(by, this.#options.ring)),
      `stays until ${dayFormat.format(new Date(until))}`,
      onlyByName && "affects other files, so restore it by itself",
    ];
    const words = element(
      "p",
      {},
      lastPart(name),
      element("small", { class: "soft" }, facts.filter(Boolean).join(" · ")),
    );
    return element("li", { class: "deleted-file" }, picture, words, this.#restoreButton(name, "Restore"));
  }

  #restoreButton(place: string, label: string): HTMLElement {
    const button = element("button", { type: "button", class: "quiet", "aria-label": `${label} ${place}` }, label);
    button.addEventListener("click", () => this.#options.onRestore(place));
    return button;
  }

  /** A list with the first items, and a button that shows more. */
  #listOf<Item>(
    items: readonly Item[],
    { key, noun, render }: { key: string; noun: string; render: (item: Item) => HTMLElement },
  ): HTMLElement[] {
    const [list, more] = [element("ul"), element("button", { type: "button", class: "quiet" })];
    const showUpTo = (count: number) => {
      this.#shown.set(key, count);
      list.append(...items.slice(list.children.length, count).map(render));
      more.hidden = count >= items.length;
      more.textContent = more.hidden ? "" : `${countText(items.length - count, `more ${noun}`)}…`;
    };
    more.addEventListener("click", () => showUpTo(list.children.length + shownLater));
    showUpTo(this.#shown.get(key) ?? shownAtFirst);
    return [list, more];
  }
}

function dayOf(time: string): string {
  return ["Today", "Yesterday"][daysBetween(new Date(time), new Date())] ?? dayFormat.format(new Date(time));
}

/** As `Map.groupBy`, which older browsers lack. */
function groupBy(files: readonly Deleted[], keyOf: (file: Deleted) => string): [string, Deleted[]][] {
  const groups = new Map<string, Deleted[]>();
  for (const file of files) {
    const key = keyOf(file);
    const group = groups.get(key) ?? [];
    group.push(file);
    groups.set(key, group);
  }
  return [...groups];
}
