/** The knowledge about photos that the server and the page share. */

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

/** Whether a name is that of a camera's raw file. Such files have no content type. */
export function isRawPhoto(name: string): boolean {
  return /\.(?:arw|cr[23w]|dng|nef|nrw|orf|pef|raf|rw[2l]|srw)$/i.test(name);
}
