/**
 * The tiles of folders: a photo, the name, the months and the number of photos. Only those on the screen are asked for.
 */
import type { Cover } from "../../../protocol/photo_replies.ts";
import { formatCounts, formatDates } from "./album_text.ts";
import { timesOf } from "./arrangement.ts";
import { fileUrl } from "../../../page/addresses.ts";
import type { Entry } from "../../../page/files/folder.ts";
import { lastPart } from "../../../page/files/names.ts";
import { readJson } from "../../../page/read_json.ts";
import { element } from "../../../page/shared/element.ts";
import { contentQuery } from "./thumbnail_urls.ts";
import type { Thumbnails } from "./thumbnails.ts";

/** How long to wait before a cover is asked for again, in milliseconds. */
const retryMs = 5000;

export class Covers {
  readonly #thumbnails: Thumbnails;
  /** A folder whose files change gets a new entry. */
  readonly #known = new WeakMap<Entry, Cover>();
  readonly #folders = new WeakMap<Element, Entry>();
  readonly #screen = new IntersectionObserver((changes) => {
    for (const { target, isIntersecting } of changes) if (isIntersecting) this.#load(target);
  });

  constructor(thumbnails: Thumbnails) {
    this.#thumbnails = thumbnails;
  }

  /** The content of a folder's tile. It has only the name until it is on the screen. */
  of(folder: Entry): HTMLElement {
    const jacket = element("span", { class: "jacket" });
    this.#fill(jacket, folder);
    this.#folders.set(jacket, folder);
    if (!this.#known.has(folder)) this.#screen.observe(jacket);
    return jacket;
  }

  async #load(jacket: Element): Promise<void> {
    this.#screen.unobserve(jacket);
    const folder = this.#folders.get(jacket);
    if (folder === undefined) return;
    const cover = await readJson("taken.json?cover", { folder: folder.name });
    if (cover === undefined) return void setTimeout(() => this.#screen.observe(jacket), retryMs);
    this.#known.set(folder, cover);
    this.#fill(jacket, folder);
  }

  #fill(jacket: Element, folder: Entry): void {
    const cover = this.#known.get(folder);
    const image = element("img", { alt: "" });
    const name = element("b", {}, lastPart(folder.name).slice(0, -1));
    const lines = (cover === undefined ? [] : describeCover(cover, folder)).map((line) => element("small", {}, line));
    jacket.replaceChildren(image, element("span", {}, name, ...lines));
    const { photo } = cover ?? {};
    if (photo) this.#thumbnails.show(image, { ...photo, modified: 0, url: fileUrl(photo.name, contentQuery(photo)) });
  }
}

function describeCover({ photos, films, isMore, taken }: Cover, { files = 0 }: Entry): string[] {
  const times = timesOf(new Map(Object.entries(taken).map(([name, taken]) => [name, { taken }])));
  const count = formatCounts({ photo: photos, film: films }) || formatCounts({ file: files });
  const months = formatDates([...times.values()], { month: "short", year: "numeric" });
  return [months, count && isMore ? `over ${count}` : count].filter(Boolean);
}
