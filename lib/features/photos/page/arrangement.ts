/**
 * The tiles of an album: their order, their days, and the files that share a tile.
 *
 * Times here are those on the clock where the photo was taken, counted as if that clock showed UTC. So an evening in
 * Tokyo stays on its day wherever the album is opened, and a camera that names no zone fits between the photos of a
 * phone.
 */
import { groupBy } from "../../../runtime/group_by.ts";
import {
  isFolder,
  isPicture,
  isRawPhoto,
  isShot,
  isVideo,
  type Listed,
  type Named,
  stemOf,
} from "../../../file_kinds/file_kind.ts";
import type { DatePage } from "../../../protocol/photo_replies.ts";

/** The longest video of a Live Photo, in seconds. */
const liveSecondsMax = 6;

const dayMs = 86_400_000;

/** The times of the files of one shot differ by up to `shotMs`, and by steps of a time zone that one of them lacks. */
const shotMs = 10_000;
const zoneStepMs = 15 * 60_000;

/** The heading of the files that are no photos and no videos. */
const othersHeading = "Other files";

export interface Arrangement<Entry> {
  readonly tiles: Entry[];
  /** The further files of a tile, by its name: the video of a Live Photo, and a raw file. */
  readonly companions: ReadonlyMap<string, readonly Entry[]>;
  /** The headings, by the index of the first tile below each. */
  readonly headings: ReadonlyMap<number, string>;
}

/**
 * When photos and videos were taken, by their names. A video in UTC gets the zone of the photo that is nearest in time.
 */
export function timesOf(facts: ReadonlyMap<string, PhotoFacts>): Map<string, number> {
  const dates = [...facts].flatMap(([name, { taken = "" }]) => {
    const [, clock, zone] = /^(.+?)(Z|[+-]\d\d:\d\d)?$/.exec(taken) ?? [];
    const time = Date.parse(`${clock}Z`);
    return Number.isNaN(time) ? [] : [{ name, time, zone, utc: Date.parse(taken) }];
  });
  const zoned = dates.filter(({ zone }) => zone !== undefined && zone !== "Z");
  return new Map(dates.map(({ name, time, zone, utc }) => {
    if (zone !== "Z") return [name, time];
    let [distance, shifted] = [dayMs, clockHere(utc)];
    for (const photo of zoned) {
      const apart = Math.abs(photo.utc - utc);
      if (apart < distance) [distance, shifted] = [apart, utc + photo.time - photo.utc];
    }
    return [name, shifted];
  }));
}

/**
 * Arranges the entries of a folder. With `isByDay`, a photo that does not say when it was taken comes last on the day
 * of its file.
 *
 * @param entries in the order that the user has chosen, folders first
 */
export function arrange<Entry extends Listed>(
  entries: readonly Entry[],
  { facts, times, isByDay }: {
    facts: ReadonlyMap<string, PhotoFacts>;
    times: ReadonlyMap<string, number>;
    isByDay: boolean;
  },
): Arrangement<Entry> {
  const companions = new Map<string, Entry[]>();
  for (const files of groupBy(entries.filter(isShot), stemOf).values()) {
    const main = files.find(isMainPhoto);
    if (main === undefined || files.length === 1) continue;
    const others = files.filter((file) => isCompanion(file, { main, facts, times }));
    if (others.length > 0) companions.set(main.name, others);
  }
  const joined = new Set([...companions.values()].flat());
  const tiles = entries.filter((entry) => !joined.has(entry));
  const headings = new Map<number, string>();
  if (!isByDay) return { tiles, companions, headings };
  const folders = tiles.filter(isFolder);
  const photos = tiles.filter(isShot).map((entry) => ({
    entry,
    time: times.get(entry.name) ?? (Math.floor(clockHere(entry.modified) / dayMs) + 1) * dayMs - 1,
  })).sort((a, b) => a.time - b.time);
  let lastDay: number | undefined;
  for (const [index, { time }] of photos.entries()) {
    const day = Math.floor(time / dayMs);
    if (day !== lastDay) headings.set(folders.length + index, formatDay(time));
    lastDay = day;
  }
  const others = tiles.filter((entry) => !isFolder(entry) && !isShot(entry));
  if (others.length > 0) headings.set(folders.length + photos.length, othersHeading);
  return { tiles: [...folders, ...photos.map(({ entry }) => entry), ...others], companions, headings };
}

/** Whether a file is a photo that can have a video or a raw file. */
export function isMainPhoto(file: Named): boolean {
  return isPicture(file) && !isRawPhoto(file.name);
}

/** A photo, and what is known about the files that have its stem. */
interface Shot {
  readonly main: Named;
  readonly facts: ReadonlyMap<string, PhotoFacts>;
  readonly times: ReadonlyMap<string, number>;
}

/**
 * Whether a file is the video or the raw file of the photo `main`. A video and its photo both have to record their
 * time, because a site's video has the name of its poster, too.
 */
export function isCompanion(file: Named, shot: Shot): boolean {
  return mayBeCompanion(file, shot) && (!isVideo(file) || [file, shot.main].every(({ name }) => shot.times.has(name)));
}

/** Like {@linkcode isCompanion}, but also true if a time is unknown. */
export function mayBeCompanion(file: Named, { main, facts, times }: Shot): boolean {
  // Two phones give the same names to different photos.
  const apartMs = Math.abs((times.get(file.name) ?? NaN) - (times.get(main.name) ?? NaN));
  const isApart = apartMs > dayMs || (apartMs + shotMs) % zoneStepMs > 2 * shotMs;
  const isLive = isVideo(file) && (facts.get(file.name)?.seconds ?? Infinity) <= liveSecondsMax;
  return (isLive || isRawPhoto(file.name)) && !isApart;
}

/** For example `Sun 14 Jul 2024`. */
export function formatDay(time: number): string {
  const [weekday, day, month, year] = new Date(time).toUTCString().split(/,? /);
  return `${weekday} ${Number(day)} ${month} ${year}`;
}

/** For example `15:30`. */
export function formatClock(time: number): string {
  return new Date(time).toISOString().slice(11, 16);
}

/** The length of a video: `0:07`, or `1:02:03`. */
export function formatLength(seconds: number): string {
  return new Date(1000 * Math.max(1, Math.round(seconds))).toISOString().slice(11, 19).replace(/^0(?:0:0?)?/, "");
}

/** The time on the clock of this device. */
function clockHere(utc: number): number {
  return utc - 60_000 * new Date(utc).getTimezoneOffset();
}

/** The facts that an album shows of a photo or a video, as far as the file has them. */
export interface PhotoFacts {
  /** When it was taken, as in ISO 8601. */
  readonly taken?: string | undefined;
  /** The length of a video. */
  readonly seconds?: number;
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
