/** The knowledge about photos that the server and the page share. */
import { countText } from "../runtime/counts.ts";

/** The facts that an album shows of a photo or a video, as far as the file has them. */
export interface PhotoFacts {
  /** When it was taken, as in ISO 8601. */
  readonly taken?: string | undefined;
  /** The length of a video. */
  readonly seconds?: number;
}

/**
 * Dates as in ISO 8601, and the lengths of videos, by the names of files. `next` is present if the folder has more
 * files.
 */
export interface DatePage {
  readonly taken: Readonly<Record<string, string>>;
  readonly seconds: Readonly<Record<string, number>>;
  readonly next?: string | undefined;
}

/** The facts on the cover of a folder. They include its subfolders. */
export interface Cover {
  /** The files of one shot count once. */
  readonly photos: number;
  readonly films: number;
  /** Whether the folder has more files than were counted. */
  readonly isMore: boolean;
  /** The dates of some of its photos, by their names. */
  readonly taken: Readonly<Record<string, string>>;
  readonly photo?: {
    readonly name: string;
    readonly size: number;
    readonly contentType: string;
    readonly sha256?: string | undefined;
    readonly etag?: string | undefined;
  };
}

/** Reads all pages of a folder's dates. Returns `undefined` as soon as `readPage` does. */
export async function collectFacts(
  readPage: (after: string) => Promise<DatePage | undefined>,
): Promise<Map<string, PhotoFacts> | undefined> {
  const facts = new Map<string, PhotoFacts>();
  for (let after: string | undefined = ""; after !== undefined;) {
    const page: DatePage | undefined = await readPage(after);
    if (page === undefined) return undefined;
    for (const [name, taken] of Object.entries(page.taken)) facts.set(name, { taken });
    for (const [name, seconds] of Object.entries(page.seconds)) facts.set(name, { ...facts.get(name), seconds });
    after = page.next;
  }
  return facts;
}

/** The two kinds of links that remove GPS positions. Documents are the files that are no photos, videos or sidecars. */
export const gpsRemovals = ["sendsDocuments", "holdsDocuments"] as const;
export type GpsRemoval = typeof gpsRemovals[number];

/** Some of the files that a link holds back. `next` is present if there are more to check. */
export interface HeldBackPage {
  readonly names: readonly string[];
  /** How many files cannot be read now. */
  readonly unread: number;
  readonly next?: string | undefined;
}

/** The files that a link holds back, sorted by name. There may be more, unless all files were checked. */
export interface HeldBack {
  readonly names: readonly string[];
  readonly isComplete: boolean;
}

/**
 * Reads the pages of the files that a link holds back. Returns `undefined` if the first `readPage` does.
 *
 * @param options `goesOn` is called with the result so far, before each further page
 */
export async function collectHeldBack(
  readPage: (after: string) => Promise<HeldBackPage | undefined>,
  { goesOn }: { readonly goesOn: (found: HeldBack) => boolean },
): Promise<HeldBack | undefined> {
  let found: HeldBack | undefined;
  for (let after = "", unread = 0;;) {
    const page = await readPage(after);
    if (page === undefined) return found;
    unread += page.unread;
    const names = [...found?.names ?? [], ...page.names].sort();
    found = { names, isComplete: page.next === undefined && unread === 0 };
    if (page.next === undefined || !goesOn(found)) return found;
    after = page.next;
  }
}

/** The sentence for the owner and the guests, without its full stop. */
export function describeHeldBack({ names: { length }, isComplete }: HeldBack): string {
  return `This link holds back ${isComplete ? "" : "at least "}${countText(length, "file")}, ` +
    `as it cannot remove GPS locations from ${length === 1 ? "it" : "them"}`;
}

/** Whether a name is that of a camera's raw file. Such files have no content type. */
export function isRawPhoto(name: string): boolean {
  return /\.(?:arw|cr[23w]|dng|nef|nrw|orf|pef|raf|rw[2l]|srw)$/i.test(name);
}
