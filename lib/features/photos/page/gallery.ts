/** The part of the list that a folder of photos needs: the order of its tiles, their thumbnails, and the viewer. */
import { readJson } from "../../../page/read_json.ts";
import { arrange, type Arrangement, collectFacts, formatLength, type PhotoFacts, timesOf } from "./arrangement.ts";
import { element, find, setAttributes } from "../../../page/shared/element.ts";
import { readStored, store } from "../../../page/shared/stored.ts";
import { isFolder, isShot, isVideo } from "../../../file_kinds/file_kind.ts";
import type { Entry, Folder } from "../../../page/files/folder.ts";
import { describeAlbum } from "./album_text.ts";
import { Covers } from "./covers.ts";
import type { Photo } from "./thumbnail_urls.ts";
import { Thumbnails } from "./thumbnails.ts";
import { type ViewedPhoto, Viewer, type ViewerActions } from "./viewer.ts";

/** The stored choice of another order than that of the dates. */
const orderKey = "ring-taken-order";

/** How long to wait before the dates are read again, as photos often arrive in a row; in milliseconds. */
const pauseMs = 2000;

/** The list of files, as the gallery uses it. */
interface List {
  readonly folder: Folder;
  readonly photoOf: (entry: Entry) => Photo;
  readonly render: () => void;
}

export class Gallery {
  readonly #list: List;
  readonly #thumbnails = new Thumbnails();
  readonly #covers = new Covers(this.#thumbnails);
  readonly #viewer: Viewer;
  readonly #button = find("files-taken", HTMLButtonElement);
  /** The URL of the photo in the head of a guest's album. */
  #coverUrl = "";
  #wantsDays = readStored(orderKey) !== "no";
  /** Absent for a search, and for the past. */
  #dates: FolderDates | undefined;
  #arranged: Arrangement<Entry> = { tiles: [], companions: new Map(), headings: new Map() };

  constructor(list: List, actions: ViewerActions) {
    this.#list = list;
    this.#viewer = new Viewer(this.#thumbnails, actions);
    this.#button.addEventListener("click", () => {
      this.#wantsDays = !this.#wantsDays;
      store(orderKey, this.#wantsDays ? undefined : "no");
      list.render();
    });
  }

  /** Whether the tiles will stay where they are. */
  get hasDates(): boolean {
    return this.#dates?.isRead ?? true;
  }

  /**
   * @param entries in the order of the table
   * @param view `isAlbum` for a guest, who always sees the days. `wantsViewer` if the address names a photo
   */
  arrange(
    entries: Entry[],
    { isTiled, isAlbum, wantsViewer }: { isTiled: boolean; isAlbum: boolean; wantsViewer: boolean },
  ): Arrangement<Entry> {
    const { folder: { name, search, at }, render } = this.#list;
    const isDated = (isTiled || wantsViewer || this.#viewer.isOpen) && search === "" && at === undefined;
    if (!isDated || this.#dates?.folder !== name) this.#dates = isDated ? new FolderDates(name, render) : undefined;
    const dates = this.#dates;
    dates?.cover(entries);
    this.#button.hidden = !isTiled || !isDated || isAlbum || !entries.some(isShot);
    setAttributes(this.#button, { "aria-pressed": `${this.#wantsDays}` });
    return this.#arranged = dates !== undefined && isTiled
      ? arrange(entries, {
        facts: dates.facts,
        times: dates.times,
        isByDay: dates.isRead && (this.#wantsDays || isAlbum),
      })
      : { tiles: entries, companions: new Map(), headings: new Map() };
  }

  /** The word in the corner of a tile: the length of a video, or the kind of its further file. */
  badgeOf(entry: Entry): string {
    if (this.#list.photoOf(entry).isHeldBack) return "Held back";
    const seconds = this.#dates?.facts.get(entry.name)?.seconds;
    const [other] = this.#arranged.companions.get(entry.name) ?? [];
    if (other !== undefined) return isVideo(other) ? "Live" : "Raw";
    return seconds === undefined ? "" : formatLength(seconds);
  }

  /** The thumbnail of a tile. Without a source it is not visible, and the icon is. */
  thumbnailOf(entry: Entry): HTMLElement | undefined {
    if (isFolder(entry) && this.#list.folder.at === undefined) return this.#covers.of(entry);
    if (!isShot(entry) || entry.isUnavailable) return undefined;
    const image = element("img", { alt: "" });
    this.#thumbnails.show(image, this.#list.photoOf(entry));
    return image;
  }

  /** Opens the viewer. Returns whether the list has this photo or video. */
  open(name: string): boolean {
    return this.#viewer.open(this.#photos, name);
  }

  /** Passes the list to the open viewer. */
  updateViewer(): void {
    if (this.#viewer.isOpen && this.#list.folder.isLoaded) this.#viewer.update(this.#photos);
  }

  /** The dates and numbers of the tiles, for the head of a guest's album. */
  get summary(): string {
    return describeAlbum(this.#arranged.tiles, this.#dates?.times ?? new Map());
  }

  /** Shows the first photo in that head. */
  showCover(): void {
    const shots = this.#arranged.tiles.filter((tile) => isShot(tile) && !tile.isUnavailable);
    const first = shots.find((shot) => !isVideo(shot)) ?? shots[0];
    const cover = first && this.#list.photoOf(first);
    if (cover === undefined || cover.url === this.#coverUrl) return;
    this.#coverUrl = cover.url;
    this.#thumbnails.show(find("album-cover", HTMLImageElement), cover);
  }

  get #photos(): ViewedPhoto[] {
    const { photoOf } = this.#list;
    const { tiles, companions } = this.#arranged;
    return tiles.filter(isShot).map((entry) => ({
      ...photoOf(entry),
      taken: this.#dates?.times.get(entry.name),
      companions: companions.get(entry.name)?.map(photoOf) ?? [],
    }));
  }
}

/** When the photos of a folder were taken, and how long its videos are (`lib/features/photos/dates.ts`). */
class FolderDates {
  readonly folder: string;
  /** By the names of the files. */
  facts: ReadonlyMap<string, PhotoFacts> = new Map();
  times: ReadonlyMap<string, number> = new Map();
  /** Whether the server has answered once, or has failed to. */
  isRead = false;
  /** The entries that the last answers cover. A file that changes gets a new entry. */
  #covered = new WeakSet<Entry>();
  #isReading = false;
  #onChange;

  constructor(folder: string, onChange: () => void) {
    this.folder = folder;
    this.#onChange = onChange;
  }

  /** Reads the dates again if some of these entries are new. */
  async cover(entries: readonly Entry[]): Promise<void> {
    if (this.#isReading || entries.every((entry) => this.#covered.has(entry))) return;
    this.#isReading = true;
    const { folder } = this;
    const facts = await collectFacts((after) => readJson("taken.json", { folder, after }));
    if (facts !== undefined) [this.facts, this.times, this.#covered] = [facts, timesOf(facts), new WeakSet(entries)];
    this.isRead = true;
    this.#onChange();
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
    this.#isReading = false;
    this.#onChange();
  }
}
