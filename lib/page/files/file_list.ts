/**
 * The list of files: a folder, or the results of a search. This file sorts it, and shows the words around it.
 * `list_gallery.ts` chooses its look, `list_rows.ts` renders it, and `list_keys.ts` and `list_focus.ts` move through
 * it.
 */
import { folderAbove, toName, withoutAccents } from "../../protocol/records/name.ts";
import { countText, sizeText } from "../../runtime/counts.ts";
import type { Actions } from "../controls/actions.ts";
import { announce } from "../controls/announcer.ts";
import type { ChosenIn } from "../../features/photos/page/bundles.ts";
import { startDragging } from "./dragging.ts";
import { element, find, setAttributes, setText } from "../shared/element.ts";
import { isFolder, isOfSystem, type Named, withoutEnding } from "../../file_kinds/file_kind.ts";
import type { RowActions } from "./file_row.ts";
import type { FirstList } from "./first_list.ts";
import { type Access, entriesMax, type Entry, Folder } from "./folder.ts";
import type { Deed } from "../history/history.ts";
import { LinkCounts } from "./link_counts.ts";
import { type Shared, showGuestHead } from "./guest_head.ts";
import { ListGallery } from "../../features/photos/page/list_gallery.ts";
import { startKeys } from "./list_keys.ts";
import { ListRows } from "./list_rows.ts";
import { Locks } from "./locks.ts";
import { countNames } from "./names.ts";
import type { FileChange } from "../servers/ring.ts";
import { fileRoute } from "../route.ts";
import type { Selection } from "./selection.ts";
import { formatPast } from "../../status/units.ts";
import type { ViewerActions } from "../../features/photos/page/viewer.ts";

/** Whether users have a mouse to drop files with. */
const canDrop = matchMedia("(hover: hover)");

/** The text for people who were asked for files. */
const forAdders = {
  title: "Add your files here",
  text: "They go to the sender of this link. The link does not show what was added.",
};

/** The text for a folder that may be private. */
const forVisitors = {
  title: "Nothing is shared here",
  text: "Ask the owner for a link, or log in.",
};

type SortKey = "name" | "size" | "modified";

/**
 * How long to collect changes before the list is rendered, and typed letters before a search starts, in milliseconds.
 */
const renderMs = 100;
const searchMs = 200;

const collator = new Intl.Collator("en", { numeric: true });

/** Shows the files. Users can move through the list, select files, and open them. */
export class FileList {
  #folder;
  /** The list shows a padlock beside each locked file. */
  locks = new Locks(() => this.#schedule());
  links = new LinkCounts(() => this.#schedule());
  #selection;
  #gallery: ListGallery;
  #rows: ListRows;
  #onShow;
  #section = find("files", HTMLElement);
  #crumbs = find("crumbs", HTMLElement);
  #search = find("files-search", HTMLInputElement);
  #table = find("files-table", HTMLTableElement);
  #loading = find("files-loading", HTMLElement);
  #empty = find("files-empty", HTMLElement);
  #undoEmpty = find("files-undo", HTMLButtonElement);
  #summary = find("files-summary", HTMLElement);
  /** The deletion after which there are no files. */
  #emptied: Deed | undefined;
  /** Present for a guest. */
  #shared: Shared | undefined;
  #sortKey: SortKey = "name";
  #isDescending = false;
  /** The announcement about the current search. */
  #announced = "";
  #rendering: ReturnType<typeof setTimeout> | undefined;
  #searching: ReturnType<typeof setTimeout> | undefined;

  constructor(selection: Selection, { running, onUndo, onMove, onShow, viewer, firstList, ...actions }: RowActions & {
    running: Actions;
    onUndo: (command: string) => void;
    onMove: (names: readonly string[], folder: string) => void;
    onShow: () => void;
    viewer: Omit<ViewerActions, "onClose">;
    firstList?: FirstList | undefined;
  }) {
    const folder = this.#folder = new Folder(() => this.#schedule(), firstList);
    const onClose = (name: string) => this.#rows.focus.moveFar(this.#tiles.findIndex((entry) => entry.name === name));
    const gallery = this.#gallery = new ListGallery(folder, {
      viewer: { ...viewer, onClose },
      render: () => this.#render(),
    });
    this.#rows = new ListRows({ folder, selection, gallery, links: this.links, locks: this.locks, actions, running });
    this.#selection = selection;
    this.#onShow = onShow;
    this.#undoEmpty.addEventListener("click", () => onUndo(this.#emptied?.undo ?? ""));
    this.#search.addEventListener("input", () => {
      clearTimeout(this.#searching);
      this.#searching = setTimeout(() => this.#openFolder(this.#folder.name), searchMs);
    });
    for (const button of this.#table.querySelectorAll("button[data-sort]")) {
      button.addEventListener("click", () => this.#handleSort(button));
    }
    startKeys(this.#rows, (name) => {
      // The focus may be on a row that the user has just taken out of the selection.
      const { names } = selection;
      if (folder.at === undefined) actions.onDelete(names.length > 0 ? names : [name]);
    });
    startDragging(this.#section, { namesOf: (name) => selection.namesWith(name), onMove });
  }

  /** Whether this user was asked for files, and sees none. */
  isForAdding = false;
  /** Whether this user is not logged in, and so sees private folders as empty. */
  needsLogin = false;
  /** The ring's site folder, if it has one. */
  site: string | undefined;
  /** Whether this page can read files. It cannot if they have a port of their own. */
  areReadable = true;
  /** The folders that the key of this user reads; `undefined` without a key. */
  readable: readonly string[] | undefined;

  /** The folder that is shown: empty, or with a slash at its end. */
  get folder(): string {
    return this.#folder.name;
  }

  /** The files and folders in the list. */
  get shown(): Entry[] {
    return this.#rows.view.listed;
  }

  /** The same with those that the list leaves out. */
  get #entries(): Entry[] {
    return [...this.#folder.entries.values()];
  }

  /** The list as it is now, for an action: the user may open another folder while that waits for the server. */
  snapshot(): ChosenIn {
    const { entries } = this.#folder;
    return { entryOf: (name) => entries.get(name), companions: this.#rows.view.companions };
  }

  get #tiles(): Entry[] {
    return this.#rows.view.tiles;
  }

  /** The names for "Download all": the folder, or its only entry, or all that a search has found. */
  get wholeList(): string[] {
    const { name, search, entries } = this.#folder;
    return search === "" && entries.size !== 1 ? [name] : [...entries.keys()];
  }

  /** The readers of the folder that is shown. */
  get access(): Access {
    return this.#folder.access;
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

  /** The name that the folder had at the past time that is shown, if that was another one. */
  get earlierFolder(): string | undefined {
    return this.#folder.earlier;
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
  showForGuest(shared: Shared): void {
    if (this.#shared !== undefined && this.#shared.root === shared.root) return;
    this.#shared = shared;
    this.#renderCrumbs();
    this.#render();
  }

  /** @param name the file or folder in the address of the page, and `photo` the file for the viewer */
  show(name: string, photo: string = ""): void {
    this.#gallery.wantedPhoto = photo;
    const isFolder = name === "" || name.endsWith("/");
    this.#rows.open = isFolder ? "" : name;
    // The results of a search stay until the next search.
    if (!isFolder && this.#folder.search !== "") return this.#rows.render();
    const folder = isFolder ? name : folderAbove(name);
    const { name: last } = this.#folder;
    if (folder !== last) {
      const [part] = last.slice(folder.length).split("/");
      this.#rows.focus.left = last.startsWith(folder) ? `${folder}${part}/` : "";
      this.#search.value = "";
      this.#selection.clear();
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

  /** Removes the files that an action has deleted or moved at once. The server's events about them may come later. */
  remove(names: readonly string[]): void {
    if (this.#folder.at !== undefined) return;
    for (const name of names) this.#folder.entries.delete(name);
    this.#render();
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
    if (this.#tiles.length === 0 && this.#folder.entries.size > 0) this.#render();
    this.#rendering ??= setTimeout(() => {
      this.#rendering = undefined;
      this.#render();
    }, renderMs);
  }

  #render(): void {
    const sign = this.#isDescending ? -1 : 1;
    let sorted = this.#entries.filter((entry) => !isOfSystem(entry)).sort((a, b) =>
      Number(isFolder(b)) - Number(isFolder(a)) || sign * this.#compare(a, b) || collator.compare(a.name, b.name)
    );
    const { search } = this.#folder;
    if (search !== "" && this.#sortKey === "name" && !this.#isDescending) sorted = bestFirst(sorted, search);
    const { tiles, companions } = this.#rows.view = this.#gallery.arrange(sorted, {
      isBlank: this.#tiles.length === 0,
      isShared: this.#shared?.root !== undefined,
      areReadable: this.areReadable,
    });
    this.#selection.update(this.#folder.at === undefined ? tiles : [], companions);
    this.#showSummary();
    this.#showEmpty();
    this.#announceFound();
    if (tiles.length > 0 || !this.#empty.hidden || this.isForAdding) this.#showFrame();
    this.#rows.render();
    if (!this.#rows.isWaiting) this.#gallery.showViewer();
    this.#onShow();
  }

  /** Adapts the page to the look of the list. While a folder loads, the page stays as it is. */
  #showFrame(): void {
    const { look } = this.#rows.view;
    // The search field stays in its place while the user types.
    if (this.#folder.search === "" || look !== "rows") document.body.dataset.look = look;
    if (this.#shared === undefined) return;
    const gallery = document.body.classList.toggle("in-album", look !== "rows") ? this.#gallery.loaded : undefined;
    if (look === "tiles") gallery?.showCover();
    showGuestHead(this.#shared, { folder: this.folder, summary: gallery?.summary ?? "" });
  }

  /** Announces the number of search results to screen readers. */
  #announceFound(): void {
    const { search, isLoaded } = this.#folder;
    if (search !== "" && !isLoaded) return;
    const isNone = this.#tiles.length === 0;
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
    const items = crumbs.map(({ text, name }) => {
      const current = { "aria-current": "page", role: "heading", "aria-level": 2 };
      const crumb = name === folder ? element("span", current, text) : element("a", { href: fileRoute(name) }, text);
      return element("li", {}, crumb);
    });
    this.#crumbs.replaceChildren(element("ol", {}, ...items));
    // Each result of a search names its own readers. The word keeps its space, so that the search field stays in place.
    find("access", HTMLElement).style.visibility = this.#folder.search === "" ? "" : "hidden";
    this.#search.placeholder = folder === "" ? "Search all files" : "Search here";
  }

  #showSummary(): void {
    const { isLoaded, isPartial, search } = this.#folder;
    const files = this.shown.reduce((sum, entry) => sum + (isFolder(entry) ? entry.files ?? 0 : 1), 0);
    const size = this.shown.reduce((sum, { size = 0 }) => sum + size, 0);
    const isMore = this.#tiles.some((entry) => isFolder(entry) && (entry.isMore || entry.files === undefined));
    const count = isPartial
      ? `The first ${countText(entriesMax, "file")}; search for the others`
      : `${isMore ? "more than " : ""}${countText(files, "file")}`;
    const found = isPartial ? count : countNames(this.shown.map(({ name }) => name));
    const text = search !== "" ? `${found} found` : isMore ? count : `${count}, ${sizeText(size)}`;
    setText(this.#summary, !isLoaded || this.#tiles.length === 0 ? "" : text);
  }

  #showEmpty(): void {
    const isNone = this.#tiles.length === 0;
    const isLoaded = (this.#folder.isLoaded || this.#folder.problem !== undefined) && !this.#rows.isWaiting;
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
      : describeEmpty(this.#folder, {
        emptied: undo === undefined ? "" : formatPast(at),
        site: this.site,
        readable: this.readable,
      });
    setText(title, words.title);
    setText(text, words.text);
    this.#undoEmpty.hidden = undo === undefined || this.#folder.name !== "" ||
      this.#folder.search !== "" || this.#folder.at !== undefined;
  }

  #handleSort(button: Element): void {
    const key = button.getAttribute("data-sort") as SortKey;
    this.#isDescending = key === this.#sortKey ? !this.#isDescending : key !== "name";
    this.#sortKey = key;
    for (const header of this.#table.querySelectorAll("th")) {
      const order = this.#isDescending ? "descending" : "ascending";
      setAttributes(header, { "aria-sort": header.contains(button) && order });
    }
    this.#render();
  }
}

/**
 * Puts the exact name first. Then come the same name in another case or with other accents, that name with an ending,
 * the names that contain it, and the rest. Keeps the order within each group.
 */
function bestFirst<Found extends Named>(results: readonly Found[], query: string): Found[] {
  const typed = toName(query).replace(/^\/|\/$/g, "");
  const [wanted, parts] = [withoutAccents(typed), typed.split("/").length];
  const ranks = results.map((found) => {
    // A query with slashes is compared with as many parts of the path.
    const exact = found.name.replace(/\/$/, "").split("/").slice(-parts).join("/");
    const name = withoutAccents(exact);
    const tests = [exact === typed, name === wanted, withoutEnding(name) === wanted, name.includes(wanted), true];
    return { found, rank: tests.indexOf(true) };
  });
  return ranks.sort((a, b) => a.rank - b.rank).map(({ found }) => found);
}

/**
 * The text to show instead of an empty list.
 *
 * @param ring when all files were deleted, its site folder, and the folders that the key of this user reads
 */
function describeEmpty(
  { name, search, at, earlier, problem }: Folder,
  { emptied = "", site, readable }: {
    emptied?: string;
    site?: string | undefined;
    readable?: readonly string[] | undefined;
  } = {},
): { title: string; text: string } {
  if (problem !== undefined) return { title: "This folder cannot be shown now", text: problem };
  if (at !== undefined && earlier !== undefined) {
    return {
      title: `These files were in ${earlier} then`,
      text: "To see or restore them, look back in All files.",
    };
  }
  if (at !== undefined) return { title: "There was nothing here then", text: "" };
  if (search !== "") {
    const text = name === "" ? "Searched in all folders." : `Searched in ${name}`;
    return { title: `No file has “${search}” in its name`, text };
  }
  if ("link" in document.body.dataset) return { title: "There are no photos or files here yet", text: "" };
  if (readable?.every((own) => !name.startsWith(own)) && name !== "") {
    return { title: "Your key does not open this folder", text: "" };
  }
  if (name === "" && emptied !== "") {
    return { title: `All files were deleted ${emptied}`, text: "" };
  }
  if (name === site) {
    const text = "Add a folder with an index.html, or run “ring sync site/”. Everybody can read what is here.";
    return { title: "Your site goes here", text };
  }
  const what = site === undefined ? "A picture, a folder, a whole website. " : "";
  const first = canDrop.matches ? "Drop your first files here" : "Add your first files";
  return {
    title: name === "" ? first : "This folder is empty",
    text: `${what}Each file is copied to all servers within moments.`,
  };
}
