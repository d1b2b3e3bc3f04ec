/** The list in "Deleted files": by folder and day, the newest first. */
import { folderAbove, isFolderName } from "../../protocol/records/name.ts";
import { countText, sizeText } from "../../runtime/counts.ts";
import { groupBy } from "../../runtime/group_by.ts";
import { daysBetween } from "../../status/units.ts";
import { fileIcon, icon } from "../controls/icon.ts";
import { lastPart } from "../files/names.ts";
import { authorOf } from "../history/authors.ts";
import { versionUrl } from "../history/versions.ts";
import { Thumbnails } from "../../features/photos/page/thumbnails.ts";
import type { Ring } from "../servers/ring.ts";
import { button, element } from "../shared/element.ts";
import { countDeleted, type Deleted, type DeletedFolder, findDeletedFolders } from "./deleted_folders.ts";

/** How many folders, and how many files of a day, are shown at first; and how many more after each click. */
const shownAtFirst = 8;
const shownLater = 100;

const dayFormat = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short" });

interface TrashListOptions {
  readonly ring: Ring;
  /** The folder of the dialog. */
  readonly folder: string;
  /** With `files`, only those of the folder. */
  readonly onRestore: (place: string, files?: readonly Deleted[]) => void;
}

export class TrashList {
  readonly root = element("div", { class: "deleted-files" });
  readonly #options: TrashListOptions;
  readonly #thumbnails = new Thumbnails();
  /** How many items each list shows, so that a restore does not fold it again. */
  readonly #shown = new Map<string, number>();

  constructor(options: TrashListOptions) {
    this.#options = options;
  }

  show(files: readonly Deleted[]): void {
    const { folders, singles } = findDeletedFolders(files);
    const groups = [
      ...folders.map((folder) => ({ files: folder.files, render: () => this.#deletedFolder(folder) })),
      ...[...groupBy(singles, ({ name }) => folderAbove(name))].map(([name, files]) => ({
        files,
        render: () => this.#folder(name, files),
      })),
    ].sort((a, b) => (a.files[0]?.deletion ?? "") < (b.files[0]?.deletion ?? "") ? 1 : -1);
    this.root.replaceChildren(...this.#listOf(groups, { key: "", noun: "folder", render: ({ render }) => render() }));
  }

  /** One row, which opens to show the files. */
  #deletedFolder({ name, files }: DeletedFolder): HTMLElement {
    const title = element("h3", {}, name.slice(this.#options.folder.length));
    const button = this.#restoreButton(name, { label: "Restore folder", files });
    const bytes = files.reduce((sum, { size }) => sum + size, 0);
    const facts = [dayOf(files[0]?.deleted ?? ""), countDeleted(files), ...bytes > 0 ? [sizeText(bytes)] : []];
    const header = element("div", { class: "deleted-folder" }, title, button);
    if (files[0]?.name === name) {
      return element("li", {}, header, element("small", { class: "soft" }, `${facts[0]} · empty`));
    }
    const details = element("details", {}, element("summary", { class: "soft" }, facts.join(" · ")));
    const render = (file: Deleted) => this.#row(file, file.name.slice(name.length));
    const fill = () => details.append(...this.#listOf(files, { key: name, noun: "file", render }));
    details.addEventListener("toggle", fill, { once: true });
    details.open = this.#shown.has(name);
    return element("li", {}, header, details);
  }

  #folder(folder: string, files: readonly Deleted[]): HTMLElement {
    const inner = folder.slice(this.#options.folder.length);
    const header = element("div", { class: "deleted-folder" }, element("h3", {}, inner || "This folder"));
    if (inner !== "" && files.filter(({ isOther }) => !isOther).length > 1) {
      header.append(this.#restoreButton(folder, { label: "Restore these", files }));
    }
    const days = [...groupBy(files, ({ deleted }) => dayOf(deleted))].flatMap(([day, files]) => [
      element("h4", { class: "soft" }, `${day} · ${countText(files.length, "file")}`),
      ...this.#listOf(files, { key: folder + day, noun: "file", render: (file) => this.#row(file) }),
    ]);
    return element("li", {}, header, ...days);
  }

  #row(file: Deleted, shownName = lastPart(file.name)): HTMLElement {
    const { name, size, contentType, written, until, onlyByName, isOther } = file;
    const isFolder = isFolderName(name);
    const picture = element("span", { class: "deleted-picture" }, isFolder ? icon("folder") : fileIcon(contentType));
    const url = versionUrl(name, { written });
    if (contentType.startsWith("image/")) {
      const image = picture.appendChild(element("img", { alt: "" }));
      this.#thumbnails.show(image, { ...file, url, modified: Date.parse(written) });
    }
    const facts = [
      isFolder ? "empty" : sizeText(size),
      authorOf(file, this.#options.ring),
      `stays until ${dayFormat.format(new Date(until))}`,
      onlyByName && "affects other files, so restore it by itself",
      isOther && "its name was used again",
    ];
    const title = isFolder ? shownName : element("a", { href: url, target: "_blank", rel: "noopener" }, shownName);
    const words = element("p", {}, title, element("small", { class: "soft" }, facts.filter(Boolean).join(" · ")));
    const link = { href: url, download: lastPart(name), "aria-label": `Download ${name}` };
    const action = isOther ? element("a", link, "Download") : this.#restoreButton(name, { label: "Restore" });
    return element("li", { class: "deleted-file" }, picture, words, action);
  }

  #restoreButton(place: string, { label, files }: { label: string; files?: readonly Deleted[] }): HTMLElement {
    const restore = () => this.#options.onRestore(place, files);
    return button({ class: "quiet", "aria-label": `${label} ${place}` }, restore, label);
  }

  /** A list with the first items, and a button that shows more. */
  #listOf<Item>(
    items: readonly Item[],
    { key, noun, render }: { key: string; noun: string; render: (item: Item) => HTMLElement },
  ): HTMLElement[] {
    const list = element("ul");
    const more = button({ class: "quiet" }, () => showUpTo(list.children.length + shownLater));
    const showUpTo = (count: number): void => {
      this.#shown.set(key, count);
      list.append(...items.slice(list.children.length, count).map(render));
      more.hidden = count >= items.length;
      more.textContent = more.hidden ? "" : `${countText(items.length - count, `more ${noun}`)}…`;
    };
    showUpTo(this.#shown.get(key) ?? shownAtFirst);
    return [list, more];
  }
}

function dayOf(time: string): string {
  return ["Today", "Yesterday"][daysBetween(new Date(time), new Date())] ?? dayFormat.format(new Date(time));
}
