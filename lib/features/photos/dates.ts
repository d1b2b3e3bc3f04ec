/**
 * Dates: reads when the photos and videos of a folder were taken. The date of a file often says only when it was
 * copied.
 */
import { readRange } from "../../storage/body.ts";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import type { ClientFile } from "../../files/client_file.ts";
import type { Files } from "../../files/backend.ts";
import { dateIn, isRealDate } from "./formats/exif.ts";
import { type DatePage } from "../../protocol/photo_replies.ts";
import { type PhotoFacts } from "./page/arrangement.ts";
import { isRawPhoto } from "../../file_kinds/file_kind.ts";
import type { BodyReader } from "../../storage/store.ts";
import { Turns } from "../../runtime/turn.ts";
import { isMissing } from "../../files/missing.ts";
import { endOf, listOrThrow, mayLackFiles } from "../../files/walk.ts";
import { readVideo } from "./formats/boxes.ts";
import { formatOf, signatureBytes, UnknownLayout, Window, windowBytes } from "./formats/format.ts";
import { contentKeyOf, withContent } from "./open_file.ts";
import { partFinders } from "./formats/gps.ts";
import { type Part, partsOfJpeg } from "./formats/metadata.ts";

/** How many files one page covers, and how many dates are remembered. */
const pageFiles = 250;
const rememberedMax = 20_000;

/** Reads dates for one server. */
export class Dates {
  readonly #known = new BoundedMap<string, PhotoFacts>(rememberedMax);

  /**
   * The dates of the files directly in a `folder` whose names follow `after`. `files` are those that the client may
   * read. The page also passes the beginning of a name as `folder`, to get the dates of one shot.
   */
  async pageOf(
    files: Files,
    { folder, after }: { readonly folder: string; readonly after: string },
  ): Promise<DatePage> {
    const page = await listOrThrow(files, { prefix: folder, after, limit: pageFiles, errorOf: mayLackFiles });
    const [taken, seconds] = [new Map<string, string>(), new Map<string, number>()];
    const turns = new Turns();
    for (const file of page) {
      const isInside = !file.name.includes("/", folder.length);
      if (!isInside || !(/^(?:image|video)\//.test(file.contentType) || isRawPhoto(file.name))) continue;
      const facts = await this.factsOf(files, file);
      if (facts.taken !== undefined) taken.set(file.name, facts.taken);
      if (facts.seconds !== undefined) seconds.set(file.name, facts.seconds);
      await turns.share();
    }
    const last = page.length < pageFiles ? undefined : page.at(-1)?.name;
    const slash = last?.indexOf("/", folder.length) ?? -1;
    const next = last === undefined || slash === -1 ? last : endOf(last.slice(0, slash + 1));
    return { taken: Object.fromEntries(taken), seconds: Object.fromEntries(seconds), next };
  }

  /** The facts of one photo or video; none while only a server that is off has it. */
  async factsOf(files: Files, file: ClientFile): Promise<PhotoFacts> {
    if (isMissing(files, file.name)) return {};
    const key = contentKeyOf(file);
    const facts = this.#known.get(key) ?? await withContent(files, file, readFacts);
    this.#known.set(key, facts);
    return facts;
  }
}

/** When a photo or a video was taken, and how long a video is. */
export async function readFacts(body: BodyReader): Promise<PhotoFacts> {
  const format = formatOf(await readRange(body, { start: 0, end: signatureBytes }));
  if (format === undefined || format === "gif") return {};
  const file = new Window(body);
  try {
    if (format === "film") return await readVideo(file);
    if (format === "png") return { taken: await dateOfPng(file) };
    // Most raw files are TIFF files, like Exif.
    if (format === "other") return { taken: dateIn(await file.read(0, windowBytes)) };
    const parts = format === "jpeg" ? partsOfJpeg(file, { isHeadOnly: true }) : partFinders[format]?.(file);
    return { taken: parts && await dateInParts(file, parts) };
  } catch (error) {
    if (error instanceof UnknownLayout) return {};
    throw error;
  }
}

async function dateInParts(file: Window, parts: AsyncIterable<Part>): Promise<string | undefined> {
  let inXmp: string | undefined;
  for await (const { start, end, isExif, isSamples } of parts) {
    const date = isExif ? dateIn(await file.read(start, end - start)) : undefined;
    if (date !== undefined) return date;
    if (!isSamples && end - start <= windowBytes) inXmp ??= dateInXmp(await file.read(start, end - start));
  }
  return inXmp;
}

/** Searches both ends of a PNG file: its metadata are before or after the pixels, whose chunks may be thousands. */
async function dateOfPng(file: Window): Promise<string | undefined> {
  for (const start of new Set([0, Math.max(0, file.size - windowBytes)])) {
    const bytes = await file.read(start, windowBytes);
    const text = new TextDecoder("latin1").decode(bytes);
    const exif = text.search(/(?<=eXIf)(?:II|MM)/);
    const [, year, month, day, time] = /Creation Time\0+(\d{4})[:-](\d\d)[:-](\d\d)[T ]([\d:]{8})/.exec(text) ?? [];
    const date = (exif === -1 ? undefined : dateIn(bytes.subarray(exif))) ?? dateInXmp(bytes) ??
      `${year}-${month}-${day}T${time}`;
    if (isRealDate(date)) return date;
  }
  return undefined;
}

/** The date in XMP, as an attribute or as an element. */
function dateInXmp(bytes: Uint8Array): string | undefined {
  const text = new TextDecoder().decode(bytes);
  return ["exif:DateTimeOriginal", "photoshop:DateCreated", "xmp:CreateDate"]
    .map((field) => new RegExp(`${field}(?:=["']|>)([\\dTZ:.+-]{10,35})`).exec(text)?.[1] ?? "").find(isRealDate);
}
