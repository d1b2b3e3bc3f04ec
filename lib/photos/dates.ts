/** Dates: reads when the photos and films of a folder were taken. The date of a file often says only when it was copied. */
import { type ClientFile, StatusError } from "../files/backend.ts";
import { endOf } from "../files/folder.ts";
import type { Backend } from "../files/server_backend.ts";
import { dateIn, isRealDate } from "../protocol/exif.ts";
import type { BodyReader } from "../storage/store.ts";
import { Turns } from "../turn.ts";
import { UnknownLayout } from "./boxes.ts";
import { formatOf, readRange, signatureBytes, Window, windowBytes } from "./format.ts";
import { ContentFacts, contentKeyOf, withContent } from "./open_file.ts";
import { partFinders } from "./gps.ts";
import { partsOfJpeg } from "./metadata.ts";

/** How many files one page covers, and how many dates are remembered. */
const pageFiles = 250;
const rememberedMax = 20_000;

/** Dates as in ISO 8601, by the names of files. `next` is present if the folder has more files. */
export interface DatePage {
  readonly taken: Readonly<Record<string, string>>;
  readonly next?: string | undefined;
}

/** Reads dates for one server. */
export class Dates {
  /** Empty for a content without a date. */
  readonly #known = new ContentFacts<string>(rememberedMax);

  /** The dates of the files directly in a `folder` whose names follow `after`. `files` are those that the client may read. */
  async pageOf(
    files: Backend,
    { folder, after }: { readonly folder: string; readonly after: string },
  ): Promise<DatePage> {
    const page = await files.list({ prefix: folder, after, limit: pageFiles });
    if (page === undefined) throw new StatusError(503, "This server may lack files; try again");
    const taken = new Map<string, string>();
    const turns = new Turns();
    for (const file of page) {
      const isInside = !file.name.includes("/", folder.length);
      if (!isInside || !/^(?:image|video)\//.test(file.contentType)) continue;
      const date = await this.#dateOf(files, file);
      if (date !== "") taken.set(file.name, date);
      await turns.share();
    }
    const last = page.length < pageFiles ? undefined : page.at(-1)?.name;
    const slash = last?.indexOf("/", folder.length) ?? -1;
    const next = last === undefined || slash === -1 ? last : endOf(last.slice(0, slash + 1));
    return { taken: Object.fromEntries(taken), next };
  }

  async #dateOf(files: Backend, file: ClientFile): Promise<string> {
    const key = contentKeyOf(file);
    return this.#known.get(key) ?? this.#known.set(key, await withContent(files, file, readDate) ?? "");
  }
}

/** When a photo or a film was taken; `undefined` if it does not say. */
export async function readDate(body: BodyReader): Promise<string | undefined> {
  const format = formatOf(await readRange(body, { start: 0, end: signatureBytes }));
  // A PNG file is seldom a photo, and would have to be read to its end.
  if (format === undefined || format === "png") return undefined;
  const file = new Window(body);
  const parts = format === "jpeg" ? partsOfJpeg(file, { isHeadOnly: true }) : partFinders[format]?.(file);
  let inXmp: string | undefined;
  try {
    for await (const { start, end, isExif, isSamples, taken } of parts ?? []) {
      const date = isExif ? dateIn(await file.read(start, end - start)) : taken;
      if (date !== undefined) return date;
      if (!isSamples && end - start <= windowBytes) inXmp ??= dateInXmp(await file.read(start, end - start));
    }
  } catch (error) {
    if (!(error instanceof UnknownLayout)) throw error;
  }
  return inXmp;
}

/** The date in XMP, as an attribute or as an element. */
function dateInXmp(bytes: Uint8Array): string | undefined {
  const pattern = /(?:exif:DateTimeOriginal|photoshop:DateCreated)(?:=["']|>)([\dTZ:.+-]{10,35})/;
  const [, date = ""] = pattern.exec(new TextDecoder().decode(bytes)) ?? [];
  return isRealDate(date) ? date : undefined;
}
