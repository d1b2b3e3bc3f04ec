/** The list of files: a folder, or the results of a search. Photos and films are shown as tiles. */
import { fileUrl } from "../addresses.ts";
import { announce } from "../controls/announcer.ts";
import { startDragging } from "./dragging.ts";
import { element, find, setAttributes, setText } from "../shared/element.ts";
import { describeEmpty, forAdders, forVisitors } from "./empty_list.ts";
import { isFilm, isFolder, isOfSystem, isPicture, isSideFile } from "./file_kind.ts";
import { fileRow, replaceRows } from "./file_row.ts";
import type { FirstList } from "./first_list.ts";
import { entriesMax, type Entry, Folder } from "./folder.ts";
import type { Deed } from "../history/history.ts";
import { LinkCounts } from "./link_counts.ts";
import { ListLayout } from "./list_layout.ts";
import { loadOnDemand } from "../load_on_demand.ts";
import { Locks } from "./locks.ts";
import { parentOf } from "./names.ts";
import type { Arrangement } from "../photos/arrangement.ts";
import type { Gallery } from "../photos/gallery.ts";
import { contentQuery, type Photo } from "../photos/pictures.ts";
import type { FileChange } from "../servers/ring.ts";
import { fileRoute } from "../route.ts";
import type { Selection } from "./selection.ts";
import { readStored, store } from "../shared/stored.ts";
import { formatAge, formatCount, formatPast, formatSize } from "../../status/units.ts";
import { versionUrl } from "../history/versions.ts";
import type { ViewerActions } from "../photos/viewer.ts";

type SortKey = "name" | "size" | "modified";

/**
 * How long to collect changes before the list is rendered, and typed letters before a search starts, in milliseconds.
 */
const renderMs = 100;
const searchMs = 200;

/** How long the first tiles of a folder wait for their dates, so that none moves under a finger; in milliseconds. */
const datesMsMax = 2000;

/** How often ages are rendered again, in milliseconds. */
const ageMs = 30_000;

/** The stored choice to show photos as rows, too. */
const tilesKey = "tiles";

/** The fewest photos and films that are shown as tiles. */
const tilesMin = 4;

const collator = new Intl.Collator("en", { numeric: true });

type Row = { entry: Entry; row: HTMLElement; look: string };

/** Shows the files. Users can move through the list, select files, and open them. */
export class FileList {
  #folder;
  /** The list shows a padlock beside each locked file. */
  locks = new Locks(() => this.#schedule());
  links = new LinkCounts(() => this.#schedule());
  #selection;
  #viewerActions;
  #onDelete;
  #onBringBack;
  #onShow;
  #section = find("files", HTMLElement);
  #crumbs = find("crumbs", HTMLElement);
  #search = find("files-search", HTMLInputElement);
  #table = find("files-table", HTMLTableElement);
  #body = find("files-body", HTMLTableSectionElement);
  #loading = find("files-loading", HTMLElement);
  #empty = find("files-empty", HTMLElement);
  #undoEmpty = find("files-undo", HTMLButtonElement);
  #summary = find("files-summary", HTMLElement);
  /** The deletion after which there are no files. */
  #emptied: Deed | undefined;
  /** The files and folders, sorted. */
  #listed: Entry[] = [];
  /** The same as rows or tiles: a tile may stand for several files. */
  #arranged: Arrangement = { tiles: [], companions: new Map(), headings: new Map() };
  /** The end of the first tiles' wait in this folder, in milliseconds of `performance.now()`. */
  #waitsUntil: number | undefined;
  #layout = new ListLayout(this.#body);
  /** Loaded for the first tiles. */
  #gallery: Gallery | undefined;
  #isLoadingGallery = false;
  /** The photo in the address of the page, until the viewer has opened it. */
  #wantedPhoto = "";
  /** The folder of a guest's link, and who has shared it. */
  #shared: { root: string | undefined; owner: string } | undefined;
  #asTiles = find("files-tiles", HTMLButtonElement);
  #sortKey: SortKey = "name";
  #isDescending = false;
  /** Those in the document. */
  #rows = new Map<Entry, Row>();
  /** The index of the row that had the focus before the rows were replaced; absent after the focus was restored. */
  #lostFocus: number | undefined;
  /** The folder that the user has left for its parent folder. Its row gets the focus there. */
  #left = "";
  /** The announcement about the current search. */
  #announced = "";
  /** The file whose panel is open. */
  #open = "";
  #rendering: ReturnType<typeof setTimeout> | undefined;
  #searching: ReturnType<typeof setTimeout> | undefined;

  /** @param options the actions delete files and folders, and restore an older version of a file */
  constructor(selection: Selection, {
    onDelete,
    onBringBack,
    onUndo,
    onMove,
    onShow,
    viewer,
    firstList,
  }: {
    onDelete: (names: readonly string[]) => void;
    onBringBack: (name: string, version: { stamp: string; written: string }) => void;
    onUndo: (command: string) => void;
    onMove: (names: readonly string[], folder: string) => void;
    onShow: () => void;
    viewer: Omit<ViewerActions, "onClose">;
    firstList?: FirstList | undefined;
  }) {
    this.#folder = new Folder(() => this.#schedule(), firstList);
    this.#selection = selection;
    this.#onDelete = onDelete;
    this.#onShow = onShow;
    this.#viewerActions = viewer;
    this.#onBringBack = onBringBack;
    selection.onChange = () => this.#renderRows();
    this.#undoEmpty.addEventListener("click", () => onUndo(this.#emptied?.undo ?? ""));
    this.#search.addEventListener("input", () => {
      clearTimeout(this.#searching);
      this.#searching = setTimeout(() => this.#openFolder(this.#folder.name), searchMs);
    });
    for (const button of this.#table.querySelectorAll("button[data-sort]")) {
      button.addEventListener("click", () => this.#handleSort(button));
    }
    this.#body.addEventListener("keydown", (event) => this.#handleKey(event));
    this.#body.addEventListener("click", (event) => this.#handleClick(event));
    startDragging(find("files", HTMLElement), {
      namesOf: (name) => selection.namesWith(name),
      onMove,
    });
    this.#asTiles.addEventListener("click", () => {
      const isWanted = this.#asTiles.getAttribute("aria-pressed") !== "true";
      store(tilesKey, isWanted ? undefined : "no");
      this.#render();
    });
    this.#search.addEventListener("keydown", (event) => {
      if (event.key !== "ArrowDown" || this.#shown.length === 0) return;
      event.preventDefault();
      this.#focusFar(0);
    });
    addEventListener("scroll", () => this.#handleScroll(), { passive: true });
    addEventListener("resize", () => this.#renderRows());
    // A panel can make the list narrower.
    new ResizeObserver(() => setTimeout(() => this.#renderRows())).observe(find("files-foot", HTMLElement));
    setInterval(() => this.#renderRows(), ageMs);
  }

  /** Whether this user was asked for files, and sees none. */
  isForAdding = false;
  /** Whether this user is not logged in, and so sees private folders as empty. */
  needsLogin = false;
  /** The ring's site folder, if it has one. */
  site: string | undefined;
  /** Whether this page can read files. It cannot if they have a port of their own. */
  areReadable = true;

  /** The folder that is shown: empty, or with a slash at its end. */
  get folder(): string {
    return this.#folder.name;
  }

  /** The files and folders in the list. */
  get shown(): Entry[] {
    return this.#listed;
  }

  get #shown(): Entry[] {
    return this.#arranged.tiles;
  }

  /** The names that stand for the whole list: that of the folder, unless the list has one entry, or leaves some out. */
  get wholeList(): string[] {
    const { name, search, entries, isPartial } = this.#folder;
    const isAll = search === "" && (isPartial || this.#listed.length === entries.size);
    return isAll && entries.size > 1 ? [name] : this.#listed.map(({ name }) => name);
  }

  /** Whether only people with a login or a link can read the folder that is shown. */
  get isPrivate(): boolean {
    return this.#folder.isPrivate;
  }

  /** The past time and the folder that the list shows; `undefined` if it shows the present. */
  get past() {
    const { at, name: folder, entries, isLoaded } = this.#folder;
    if (at === undefined) return undefined;
    const files = [...entries.values()].reduce((sum, { files = 1 }) => sum + files, 0);
    return { at, folder, ...(isLoaded ? { files } : {}) };
  }

  /** @param at the time to show, in milliseconds since 1970; `undefined` for the present */
  lookBack(at: number | undefined): void {
    this.#selection.clear();
    this.#search.value = "";
    this.#search.disabled = at !== undefined;
    this.#section.classList.toggle("then", at !== undefined);
    this.#folder.lookBack(at);
  }

  /** Whether the folder that is shown is empty. */
  get isEmpty(): boolean {
    return this.#folder.isLoaded && this.#folder.search === "" && this.#folder.entries.size === 0;
  }

  /** The entry of this name, if it is in the list. */
  entryOf(name: string): Entry | undefined {
    return this.#folder.entries.get(name);
  }

  /** Shows the files to a guest with a link. */
  showForGuest(shared: { root: string | undefined; owner: string }): void {
    if (this.#shared !== undefined && this.#shared.root === shared.root) return;
    this.#shared = shared;
    this.#renderCrumbs();
    this.#render();
  }

  /** @param name the file or folder in the address of the page, and `photo` the file for the viewer */
  show(name: string, photo: string = ""): void {
    this.#wantedPhoto = photo;
    const isFolder = name === "" || name.endsWith("/");
    this.#open = isFolder ? "" : name;
    // The results of a search stay until the next search.
    if (!isFolder && this.#folder.search !== "") return this.#renderRows();
    const folder = isFolder ? name : parentOf(name);
    const { name: last } = this.#folder;
    if (folder !== last) {
      const [part] = last.slice(folder.length).split("/");
      this.#left = last.startsWith(folder) ? `${folder}${part}/` : "";
      this.#search.value = "";
      this.#selection.clear();
      this.#waitsUntil = undefined;
      scrollTo({ top: 0 });
    }
    this.#openFolder(folder);
  }

  /** Notes the last change of files, which explains why there are none. */
  noteLast(deed: Deed | undefined): void {
    this.#emptied = deed?.isDeletion ? deed : undefined;
    this.#showEmpty();
  }

  /** Reads the folder again. Resolves when that is done. */
  load(): Promise<void> | undefined {
    this.locks.load();
    return this.#folder.reload();
  }

  /** Stops reading while the server does not answer. */
  stopLoading(): void {
    this.#folder.stop();
  }

  apply(record: FileChange["record"]): void {
    this.#folder.apply(record);
    if (record.deleted) this.#selection.forget(record.name);
  }

  #openFolder(name: string): void {
    const search = this.#search.value.trim();
    // Otherwise Delete would also remove files that the list no longer shows.
    if (search !== this.#folder.search) this.#selection.clear();
    this.#folder.open(name, search);
    this.#renderCrumbs();
    this.#render();
  }

  /** Renders the list after `renderMs`, once for all changes until then. The first files are rendered at once. */
  #schedule(): void {
    if (this.#shown.length === 0 && this.#folder.entries.size > 0) this.#render();
    this.#rendering ??= setTimeout(() => {
      this.#rendering = undefined;
      this.#render();
    }, renderMs);
  }

  #render(): void {
    const sign = this.#isDescending ? -1 : 1;
    this.#listed = [...this.#folder.entries.values()].filter((entry) => !isOfSystem(entry)).sort((a, b) =>
      Number(isFolder(b)) - Number(isFolder(a)) || sign * this.#compare(a, b) || collator.compare(a.name, b.name)
    );
    this.#chooseLayout();
    const { isTiled } = this.#layout;
    const isAlbum = isTiled && this.#shared?.root !== undefined;
    const plain = { tiles: this.#listed, companions: new Map(), headings: new Map() };
    const arranged = this.#gallery?.arrange(this.#listed, { isTiled, isAlbum, wantsViewer: this.#wantedPhoto !== "" });
    const isWaiting = isTiled && this.#shown.length === 0 && this.#waitsForDates();
    this.#arranged = isWaiting ? { ...plain, tiles: [] } : arranged ?? plain;
    this.#table.classList.toggle("days", this.#arranged.headings.size > 0);
    this.#selection.update(this.#folder.at === undefined ? this.#shown : [], this.#arranged.companions);
    this.#showSummary();
    this.#showEmpty();
    this.#announceFound();
    if (!isWaiting) this.#gallery?.show(isAlbum ? this.#shared?.owner : undefined);
    const hasList = this.#shown.length > 0 || !this.#empty.hidden;
    if (hasList || this.isForAdding) document.getElementById("opening")?.remove();
    this.#renderRows();
    if (!isWaiting && this.entryOf(this.#wantedPhoto) && this.#gallery !== undefined) {
      this.#gallery.open(this.#wantedPhoto);
      this.#wantedPhoto = "";
    }
    this.#onShow();
  }

  get #isWaiting(): boolean {
    return this.#shown.length === 0 && this.#listed.length > 0;
  }

  #waitsForDates(): boolean {
    if (this.#gallery?.hasDates && this.#folder.isLoaded) return false;
    if (this.#waitsUntil === undefined) setTimeout(() => this.#schedule(), datesMsMax);
    return performance.now() < (this.#waitsUntil ??= performance.now() + datesMsMax);
  }

  /** Shows tiles if most of the files are photos and films, unless the user prefers rows. */
  #chooseLayout(): void {
    const files = this.#listed.filter((entry) => !isFolder(entry) && !isSideFile(entry));
    const isShared = this.#shared?.root !== undefined;
    const seen = files.filter((file) => isPicture(file) || isFilm(file)).length;
    const canBeTiled = this.areReadable && seen >= (isShared ? 1 : tilesMin) && 2 * seen > files.length;
    const wantsTiles = canBeTiled && (isShared || readStored(tilesKey) !== "no");
    if (wantsTiles || this.#wantedPhoto !== "") this.#loadGallery();
    // The styles of tiles come with the gallery. Until then the list is empty, or has rows.
    const isTiled = wantsTiles && (this.#gallery !== undefined || (this.#shown.length === 0 && this.#waitsForDates()));
    if (isTiled && isShared) this.#listed = this.#listed.filter((entry) => !isSideFile(entry));
    this.#asTiles.hidden = !canBeTiled;
    setAttributes(this.#asTiles, { "aria-pressed": `${wantsTiles}` });
    this.#table.classList.toggle("tiles", isTiled);
    this.#layout.isTiled = isTiled;
  }

  async #loadGallery(): Promise<void> {
    if (this.#isLoadingGallery) return;
    this.#isLoadingGallery = true;
    try {
      const { Gallery } = await loadOnDemand();
      this.#gallery = new Gallery(
        { folder: this.#folder, photoOf: (entry) => this.#photoOf(entry), render: () => this.#render() },
        {
          ...this.#viewerActions,
          onClose: (name) => this.#focusFar(this.#shown.findIndex((entry) => entry.name === name)),
        },
      );
      this.#render();
    } catch (error) {
      // The server did not answer: tries again with the next list.
      if (!(error instanceof TypeError)) throw error;
      this.#isLoadingGallery = false;
    }
  }

  /** Announces the number of search results to screen readers. */
  #announceFound(): void {
    const { search, isLoaded } = this.#folder;
    if (search !== "" && !isLoaded) return;
    const isNone = this.#shown.length === 0;
    const found = isNone ? describeEmpty(this.#folder).title : this.#summary.textContent ?? "";
    const text = search === "" ? "" : found;
    if (text !== "" && text !== this.#announced) announce(text);
    this.#announced = text;
  }

  #compare(a: Entry, b: Entry): number {
    if (this.#sortKey === "name") return collator.compare(a.name, b.name);
    return (a[this.#sortKey] ?? 0) - (b[this.#sortKey] ?? 0);
  }

  #renderCrumbs(): void {
    const folder = this.#folder.name;
    const parts = folder.split("/").slice(0, -1);
    const crumbs = [
      { text: "All files", name: "" },
      ...parts.map((text, index) => ({ text, name: `${parts.slice(0, index + 1).join("/")}/` })),
    ].filter(({ name }) => name.length >= (this.#shared?.root?.length ?? 0));
    const items = crumbs.map(({ text, name }) =>
      element(
        "li",
        {},
        name === folder
          ? element("span", { "aria-current": "page" }, text)
          : element("a", { href: fileRoute(name) }, text),
      )
    );
    this.#crumbs.replaceChildren(element("ol", {}, ...items));
    this.#search.placeholder = folder === "" ? "Search all files" : "Search here";
  }

  #handleScroll(): void {
    if (this.#layout.needsOthers()) this.#renderRows();
  }

  #renderRows(): void {
    const { length } = this.#shown;
    const starts = [...this.#arranged.headings.keys()];
    const { first, end } = this.#layout.choose({ length, starts }, () => this.#renderRows());
    const focused = this.#focusedRow();
    const entries = this.#shown.slice(first, end);
    const rows = entries.map((entry, index) => this.#rowOf(entry, first + index));
    // Keeps only these, as each photo has a thumbnail in its row.
    this.#rows = new Map(rows.map((row) => [row.entry, row]));
    replaceRows(this.#body, [...this.#gap(0, first), ...rows.map(({ row }) => row), ...this.#gap(end, length)]);
    setAttributes(this.#table, { "aria-rowcount": `${length + 1}` });
    if (focused === undefined) this.#regainFocus();
    else this.#restoreFocus(focused);
  }

  /** The place of the entries that the table leaves out. */
  #gap(first: number, end: number): HTMLTableRowElement[] {
    if (end <= first) return [];
    const cell = element("td", {});
    cell.style.height = `${this.#layout.topOf(end) - this.#layout.topOf(first)}px`;
    return [element("tr", { class: "gap", "aria-hidden": "true" }, cell)];
  }

  /** The row of an entry. Reuses the existing row if only its position has changed. */
  #rowOf(entry: Entry, index: number): Row {
    const { name, modified } = entry;
    const { at, search } = this.#folder;
    const { isTiled: isTile } = this.#layout;
    const isPicked = this.#selection.has(name);
    const facts = {
      at,
      isTile,
      isSearch: search !== "",
      access: this.#accessOf(entry),
      links: at === undefined ? this.links.describe(name) : "",
      badge: isTile ? this.#gallery?.badgeOf(entry) ?? "" : "",
      heading: this.#arranged.headings.get(index) ?? "",
      lock: this.locks.of(name.replace(/\/$/, "")),
    };
    const look = JSON.stringify([facts, isTile || formatAge(modified), isPicked]);
    const known = this.#rows.get(entry);
    const row = known?.look === look ? known.row : fileRow(entry, {
      ...facts,
      url: this.#photoOf(entry).url,
      pick: at === undefined ? [this.#selection.checkbox(entry)] : [],
      thumbnail: isTile && (isPicture(entry) || isFilm(entry)) ? this.#gallery?.thumbnailOf(entry) : undefined,
      onDelete: this.#onDelete,
      onBringBack: this.#onBringBack,
    });
    const classes = [isPicked && "picked", name === this.#open && "open", ...this.#layout.classesOf(index)];
    setAttributes(row, { "data-index": index, "aria-rowindex": index + 2, class: classes.filter(Boolean).join(" ") });
    return { entry, row, look };
  }

  /** Names private entries, and the public ones in a private folder. Guests, searches and the past have no such word. */
  #accessOf({ isPrivate }: Entry): string {
    const { at, search } = this.#folder;
    if (this.#shared !== undefined) return "";
    return isPrivate ? "private" : this.isPrivate && at === undefined && search === "" ? "public" : "";
  }

  /** A file with its URL: that of its older version if the list shows the past. */
  #photoOf(entry: Entry): Photo {
    const { at } = this.#folder;
    if (at === undefined) return { ...entry, url: fileUrl(entry.name, contentQuery(entry)) };
    const written = new Date(at).toISOString();
    return { ...entry, url: versionUrl(entry.name, { written }), written };
  }

  #showSummary(): void {
    const { isLoaded, isPartial, search } = this.#folder;
    const files = this.#listed.reduce((sum, entry) => sum + (isFolder(entry) ? entry.files ?? 0 : 1), 0);
    const size = this.#listed.reduce((sum, { size = 0 }) => sum + size, 0);
    const isMore = this.#shown.some((entry) => isFolder(entry) && (entry.isMore || entry.files === undefined));
    const count = isPartial
      ? `The first ${formatCount(entriesMax, "file")}; search for the others`
      : `${isMore ? "more than " : ""}${formatCount(files, "file")}`;
    const text = search !== "" ? `${count} found` : isMore ? count : `${count}, ${formatSize(size)}`;
    setText(this.#summary, !isLoaded || this.#shown.length === 0 ? "" : text);
  }

  #showEmpty(): void {
    const isNone = this.#shown.length === 0;
    const isLoaded = (this.#folder.isLoaded || this.#folder.problem !== undefined) && !this.#isWaiting;
    this.#table.hidden = isNone;
    this.#loading.hidden = !isNone || isLoaded;
    setAttributes(this.#section, { "aria-busy": !isLoaded });
    this.#empty.hidden = !isNone || !isLoaded;
    const [title, text] = this.#empty.children;
    if (title === undefined || text === undefined) return;
    const { at = 0, undo } = this.#emptied ?? {};
    const words = this.isForAdding
      ? forAdders
      : this.needsLogin && this.isEmpty && this.folder !== ""
      ? forVisitors
      : describeEmpty(this.#folder, { emptied: undo === undefined ? "" : formatPast(at), site: this.site });
    setText(title, words.title);
    setText(text, words.text);
    this.#undoEmpty.hidden = undo === undefined || this.#folder.name !== "" ||
      this.#folder.search !== "" || this.#folder.at !== undefined;
  }

  #handleSort(button: Element): void {
    const key = button.getAttribute("data-sort") as SortKey;
    const wasByDay = this.#gallery?.leaveDays();
    this.#isDescending = key === this.#sortKey && !wasByDay ? !this.#isDescending : key !== "name";
    this.#sortKey = key;
    for (const header of this.#table.querySelectorAll("th")) {
      const order = this.#isDescending ? "descending" : "ascending";
      setAttributes(header, { "aria-sort": header.contains(button) && order });
    }
    this.#render();
  }

  /**
   * A click on a tile selects it while the user is selecting, and otherwise opens its photo or film in full size. Other
   * links, and clicks for a new tab, work as usual.
   */
  #handleClick(event: MouseEvent): void {
    const { target, ctrlKey, metaKey, shiftKey } = event;
    const name = target instanceof Element ? target.closest("td.name a")?.closest("tr")?.dataset.name : undefined;
    if (name === undefined || !this.#layout.isTiled || ctrlKey || metaKey) return;
    if (this.#selection.isActive) {
      event.preventDefault();
      this.#selection.toggle(name, { isRange: shiftKey });
    } else if (!shiftKey && this.#gallery?.open(name)) event.preventDefault();
  }

  /**
   * The arrow keys move the focus through the rows, and Home and End move it to the first and the last one. An open
   * panel then shows the focused file. Space selects, and Delete deletes.
   */
  #handleKey(event: KeyboardEvent): void {
    const { key, target } = event;
    const row = target instanceof Element ? target.closest("tr") : null;
    if (row === null) return;
    const { name = "", index = "" } = row.dataset;
    const neighbour = this.#layout.neighbourOf(Number(index), key) ?? -1;
    const next = this.#shown[neighbour];
    if (next !== undefined) {
      event.preventDefault();
      this.#focus(neighbour);
      if (this.#open !== "" && !isFolder(next)) location.replace(fileRoute(next.name));
    } else if (key === "Home" || key === "End") {
      event.preventDefault();
      this.#focusFar(key === "Home" ? 0 : this.#shown.length - 1);
    } else if (key === " " && target instanceof HTMLAnchorElement) {
      event.preventDefault();
      row.querySelector("input")?.click();
    } else if (key === "Delete" && this.#folder.at === undefined) {
      this.#onDelete(this.#selection.namesWith(name));
    }
  }

  /** Focuses a row that may not be visible. If the table does not have this row yet, scrolls to it first. */
  #focusFar(index: number): void {
    const { first, end } = this.#layout.range;
    if (index < first || index >= end) {
      const top = this.#body.getBoundingClientRect().top + this.#layout.topOf(index);
      scrollBy({ top: top - innerHeight / 2, behavior: "instant" });
      this.#renderRows();
    }
    this.#focus(index);
  }

  #focus(index: number): void {
    const link = () => {
      const found = this.#body.querySelector(`tr[data-index="${index}"] a`);
      return found instanceof HTMLElement ? found : undefined;
    };
    link()?.focus({ preventScroll: true });
    link()?.scrollIntoView({ block: "nearest" });
  }

  /** Focuses the row at the former index of the focused one, as soon as the folder is loaded. */
  #regainFocus(): void {
    if (this.#lostFocus === undefined || !this.#folder.isLoaded || this.#isWaiting) return;
    const index = Math.min(this.#lostFocus, this.#shown.length - 1);
    const left = this.#shown.findIndex(({ name }) => name === this.#left);
    this.#lostFocus = undefined;
    if (document.activeElement !== document.body) return;
    if (left >= 0) this.#focusFar(left);
    else if (index < 0) this.#search.focus({ preventScroll: true });
    else this.#focus(index);
  }

  /** Finds the row and the control that have the focus, to restore the focus after rendering. */
  #focusedRow() {
    const { activeElement } = document;
    const row = activeElement?.closest("tr");
    if (!row || !activeElement || !this.#body.contains(row)) return undefined;
    const all = [...row.querySelectorAll("a, button, input")];
    const { name, index } = row.dataset;
    return { name, index: Number(index), place: all.indexOf(activeElement) };
  }

  #restoreFocus(focused: { name: string | undefined; index: number; place: number }): void {
    const row = [...this.#body.rows].find(({ dataset }) => dataset.name === focused.name);
    const target = row?.querySelectorAll("a, button, input")[focused.place];
    if (target instanceof HTMLElement) return target.focus({ preventScroll: true });
    // The row does not exist any more. Focuses the next row. In a folder that was just opened, focuses the first row,
    // or the subfolder that the user came from.
    const isLoaded = this.#folder.isLoaded && !this.#isWaiting;
    if (isLoaded) this.#left = "";
    this.#lostFocus = isLoaded ? focused.index : 0;
    this.#regainFocus();
  }
}
