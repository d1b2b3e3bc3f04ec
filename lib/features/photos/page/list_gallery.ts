/**
 * Chooses between rows, tiles and covers, loads the gallery for the last two, and holds tiles back until their order is
 * known.
 */
import type { Arrangement } from "./arrangement.ts";
import { isFolder, isSideFile, type Look, lookOf } from "../../../file_kinds/file_kind.ts";
import { fileUrl } from "../../../page/addresses.ts";
import { versionUrl } from "../../../page/history/versions.ts";
import { loadOnDemand } from "../../../page/load_on_demand.ts";
import type { Gallery } from "./gallery.ts";
import { contentQuery, type Photo } from "./thumbnail_urls.ts";
import type { ViewerActions } from "./viewer.ts";
import { find, setAttributes } from "../../../page/shared/element.ts";
import { readStored, store } from "../../../page/shared/stored.ts";
import type { Entry, Folder } from "../../../page/files/folder.ts";
import { hasOpeningTiles } from "../../../page/files/guest_head.ts";
import type { HeldBackNotice } from "./held_back.ts";

/**
 * How long the first entries of a folder wait for their look and order, so that none moves under a finger; in
 * milliseconds.
 */
const waitMsMax = 2000;

/** The stored choice to show photos as rows, too. */
const tilesKey = "tiles";

/** A list as it is shown. Its `tiles` are the rows of a table, too. */
export interface ListView extends Arrangement<Entry> {
  readonly look: Look;
  /** All its files and folders: a tile may stand for several. */
  readonly listed: Entry[];
}

/** One row for each entry. */
export function plainView(listed: Entry[]): ListView {
  return { look: "rows", listed, tiles: listed, companions: new Map(), headings: new Map() };
}

export class ListGallery {
  readonly #folder: Folder;
  readonly #viewerActions: ViewerActions;
  readonly #render: () => void;
  readonly #button = find("files-tiles", HTMLButtonElement);
  /** Absent until it is loaded for the first tiles. */
  loaded: Gallery | undefined;
  /** Only for a guest, and loaded with the gallery. */
  heldBack: HeldBackNotice | undefined;
  #isLoading = false;
  /** The wait of a folder's first entries. */
  #wait: { readonly folder: string; isOver: boolean } | undefined;
  /** The photo in the address of the page, until the viewer has opened it. */
  wantedPhoto = "";

  constructor(folder: Folder, { viewer, render }: { viewer: ViewerActions; render: () => void }) {
    this.#folder = folder;
    this.#viewerActions = viewer;
    this.#render = render;
    this.#button.addEventListener("click", () => {
      store(tilesKey, this.#button.getAttribute("aria-pressed") === "true" ? "no" : undefined);
      render();
    });
    if (hasOpeningTiles()) this.#load();
  }

  /**
   * Arranges the sorted entries. The result has no tiles while they wait.
   *
   * @param list `isBlank` if it shows nothing yet; `isShared` for a guest; `areReadable` if the page can load pictures
   */
  arrange(
    entries: Entry[],
    { isBlank, isShared, areReadable }: { isBlank: boolean; isShared: boolean; areReadable: boolean },
  ): ListView {
    const { name: folder, isLoaded } = this.#folder;
    const possible = areReadable ? lookOf(entries, { folder, isShared }) : "rows";
    const wanted = isShared || readStored(tilesKey) !== "no" ? possible : "rows";
    const wantsViewer = this.wantedPhoto !== "";
    this.#button.hidden = possible === "rows";
    setAttributes(this.#button, { "aria-pressed": `${wanted !== "rows"}` });
    if (wanted !== "rows" || wantsViewer || isShared) this.#load();
    const look = this.loaded === undefined ? "rows" : wanted;
    const isAlbum = look !== "rows" && isShared;
    const listed = isAlbum ? entries.filter((entry) => !isSideFile(entry)) : entries;
    const arranged = this.loaded?.arrange(listed, { isTiled: look !== "rows", isAlbum, wantsViewer });
    // Only the whole list says which folders are albums.
    const mayGetCovers = folder !== "" && 2 * entries.filter(isFolder).length > entries.length;
    const mayMove = wanted === "rows" ? mayGetCovers && !isLoaded : !isLoaded || !this.loaded?.hasDates;
    if (isBlank && mayMove && this.#waits()) return { ...plainView([]), listed };
    this.#wait = undefined;
    // The server opens each file for this, so the list and its dates come first.
    if (isShared && isLoaded && !mayMove) this.heldBack?.cover(folder, entries);
    return { ...plainView(listed), ...arranged, look };
  }

  /** Passes the shown list to the viewer, and opens the photo in the address. */
  showViewer(): void {
    this.loaded?.updateViewer();
    if (this.loaded === undefined || !this.#folder.entries.has(this.wantedPhoto)) return;
    this.loaded.open(this.wantedPhoto);
    this.wantedPhoto = "";
  }

  /** A file with its URL: that of its older version if the list shows the past. */
  photoOf(entry: Entry): Photo {
    const { at } = this.#folder;
    if (at === undefined) {
      return { ...entry, url: fileUrl(entry.name, contentQuery(entry)), isHeldBack: this.heldBack?.has(entry.name) };
    }
    const written = new Date(at).toISOString();
    return { ...entry, url: versionUrl(entry.name, { written }), written };
  }

  /** Whether the first entries still wait. They do so without a limit while empty tiles hold their places. */
  #waits(): boolean {
    if (this.#wait?.folder !== this.#folder.name) {
      const wait = this.#wait = { folder: this.#folder.name, isOver: false as boolean };
      setTimeout(() => {
        wait.isOver = true;
        if (wait === this.#wait) this.#render();
      }, waitMsMax);
    }
    return !this.#wait.isOver || hasOpeningTiles();
  }

  async #load(): Promise<void> {
    if (this.#isLoading) return;
    this.#isLoading = true;
    try {
      const { Gallery, HeldBackNotice } = await loadOnDemand();
      const list = { folder: this.#folder, photoOf: (entry: Entry) => this.photoOf(entry), render: this.#render };
      this.loaded = new Gallery(list, this.#viewerActions);
      if ("link" in document.body.dataset) this.heldBack = new HeldBackNotice(this.#render);
      this.#render();
    } catch (error) {
      // The server did not answer: the next rendering tries again.
      if (!(error instanceof TypeError)) throw error;
      this.#isLoading = false;
      setTimeout(this.#render, waitMsMax);
    }
  }
}
