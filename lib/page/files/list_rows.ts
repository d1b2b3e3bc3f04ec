/** The rows or tiles that are in the document: only those near the screen, and each made again only after a change. */
import { isFolder } from "../../file_kinds/file_kind.ts";
import { formatAge } from "../../status/units.ts";
import type { Actions } from "../controls/actions.ts";
import { link } from "../login/link.ts";
import { element, find, setAttributes } from "../shared/element.ts";
import { fileRow, replaceRows, type RowActions } from "./file_row.ts";
import { accessOf, type Entry, type Folder } from "./folder.ts";
import type { LinkCounts } from "./link_counts.ts";
import { ListFocus } from "./list_focus.ts";
import { type ListGallery, type ListView, plainView } from "../../features/photos/page/list_gallery.ts";
import { ListLayout } from "./list_layout.ts";
import type { Locks } from "./locks.ts";
import type { Selection } from "./selection.ts";

/** How often ages are rendered again, in milliseconds. */
const ageMs = 30_000;

type Row = { entry: Entry; row: HTMLElement; look: string };

/** The sources of what a row shows. */
interface Parts {
  readonly folder: Folder;
  readonly selection: Selection;
  readonly gallery: ListGallery;
  readonly links: LinkCounts;
  readonly locks: Locks;
  readonly actions: RowActions;
  readonly running: Actions;
}

export class ListRows {
  readonly #parts: Parts;
  readonly #table = find("files-table", HTMLTableElement);
  readonly body = find("files-body", HTMLTableSectionElement);
  readonly layout = new ListLayout(this.body);
  readonly focus: ListFocus = new ListFocus(this);
  view: ListView = plainView([]);
  /** The file whose panel is open. */
  open = "";
  #rows = new Map<Entry, Row>();

  constructor(parts: Parts) {
    this.#parts = parts;
    const render = parts.selection.onChange = parts.running.onChange = () => this.render();
    this.body.addEventListener("click", (event) => this.#handleClick(event));
    addEventListener("scroll", () => this.layout.needsOthers() && render(), { passive: true });
    addEventListener("resize", render);
    // A panel can make the list narrower.
    new ResizeObserver(() => setTimeout(render)).observe(find("bar", HTMLElement));
    setInterval(render, ageMs);
  }

  /** Whether there are entries that wait for their order. */
  get isWaiting(): boolean {
    return this.view.tiles.length === 0 && this.view.listed.length > 0;
  }

  /** Whether the whole folder is shown. */
  get isComplete(): boolean {
    return this.#parts.folder.isLoaded && !this.isWaiting;
  }

  render(): void {
    const { tiles, tiles: { length }, headings, look } = this.view;
    this.#table.hidden = length === 0;
    this.layout.isTiled = this.#table.classList.toggle("tiles", look !== "rows");
    this.focus.keep(() => {
      const { first, end } = this.layout.choose({ length, starts: [...headings.keys()] }, () => this.render());
      const rows = tiles.slice(first, end).map((entry, index) => this.#rowOf(entry, first + index));
      // Keeps only these, as each photo has a thumbnail in its row.
      this.#rows = new Map(rows.map((row) => [row.entry, row]));
      replaceRows(this.body, [...this.#gap(0, first), ...rows.map(({ row }) => row), ...this.#gap(end, length)]);
      setAttributes(this.#table, { "aria-rowcount": `${length + 1}` });
    });
  }

  /** The place of the entries that the table leaves out. */
  #gap(first: number, end: number): HTMLTableRowElement[] {
    if (end <= first) return [];
    const cell = element("td", {});
    cell.style.height = `${this.layout.topOf(end) - this.layout.topOf(first)}px`;
    return [element("tr", { class: "gap", "aria-hidden": "true" }, cell)];
  }

  /** The row of an entry. Reuses the existing row if only its position has changed. */
  #rowOf(entry: Entry, index: number): Row {
    const { name, modified } = entry;
    const { folder: { at, search }, selection, gallery, links, locks, actions, running } = this.#parts;
    const { isTiled: isTile } = this.layout;
    const isPicked = selection.has(name);
    const facts = {
      at,
      isTile,
      isSearch: search !== "",
      access: this.#accessOf(entry),
      links: at === undefined ? links.describe(name) : "",
      badge: isTile ? gallery.loaded?.badgeOf(entry) ?? "" : "",
      isHeldBack: gallery.heldBack?.has(name),
      heading: this.view.headings.get(index) ?? "",
      lock: locks.of(name.replace(/\/$/, "")),
    };
    const look = JSON.stringify([facts, isTile || formatAge(modified), isPicked]);
    const known = this.#rows.get(entry);
    const row = known?.look === look ? known.row : fileRow(entry, {
      ...facts,
      url: gallery.photoOf(entry).url,
      pick: at === undefined ? [selection.checkbox(entry)] : [],
      thumbnail: isTile ? gallery.loaded?.thumbnailOf(entry) : undefined,
      ...actions,
    });
    const classes = [
      isPicked && "picked",
      name === this.open && "open",
      running.has(name) && "busy",
      ...this.layout.classesOf(index),
    ];
    setAttributes(row, { "data-index": index, "aria-rowindex": index + 2, class: classes.filter(Boolean).join(" ") });
    return { entry, row, look };
  }

  /** Marks each result of a search, and the entries whose readers are not those of their folder. */
  #accessOf(entry: Entry): string {
    const { at, search, access } = this.#parts.folder;
    if (link !== undefined || at !== undefined || entry.hasUnknownReaders) return "";
    if (search !== "") return accessOf(entry);
    // The list of a folder has only the passwords of folders.
    const own = accessOf({ hasPassword: access === "password" && !isFolder(entry), ...entry });
    return own === access ? "" : own;
  }

  /**
   * A click on a tile selects it while the user is selecting, and otherwise opens its photo or video in full size.
   * Other links, and clicks for a new tab, work as usual.
   */
  #handleClick(event: MouseEvent): void {
    const { selection, gallery } = this.#parts;
    const { target, ctrlKey, metaKey, shiftKey } = event;
    const name = target instanceof Element ? target.closest("td.name a")?.closest("tr")?.dataset.name : undefined;
    if (name === undefined || !this.layout.isTiled || ctrlKey || metaKey) return;
    if (selection.isActive) {
      event.preventDefault();
      selection.toggle(name, { isRange: shiftKey });
    } else if (!shiftKey && gallery.loaded?.open(name)) event.preventDefault();
  }
}
