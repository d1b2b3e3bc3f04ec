/** The line below the name of an album: when its photos were taken, and how many there are. */
import { countText } from "../../../runtime/counts.ts";
import { isFolder, isPicture, isVideo, type Named } from "../../../file_kinds/file_kind.ts";

/** For example `14 – 15 July 2024 · 6 photos, 1 film`. `times` are those of `timesOf()`. */
export function describeAlbum(tiles: readonly Named[], times: ReadonlyMap<string, number>): string {
  const [album = 0, photo = 0, film = 0] = [isFolder, isPicture, isVideo].map((test) => tiles.filter(test).length);
  const dates = formatDates(tiles.flatMap(({ name }) => times.get(name) ?? []), { dateStyle: "long" });
  return [dates, formatCounts({ album, photo, film })].filter(Boolean).join(" · ");
}

/** The range from the first to the last of these times; empty if there are none. */
export function formatDates(times: readonly number[], format: Intl.DateTimeFormatOptions): string {
  const sorted = times.toSorted((a, b) => a - b);
  const [first, last] = [sorted[0], sorted.at(-1)];
  if (first === undefined || last === undefined) return "";
  // The server and the browsers put different spaces around the dash.
  return new Intl.DateTimeFormat("en-GB", { ...format, timeZone: "UTC" }).formatRange(first, last).replace(
    /\s*–\s*/,
    " – ",
  );
}

/** For example `6 photos, 1 film`, from numbers by their nouns. A line does not break after a number. */
export function formatCounts(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts).filter(([, count]) => count > 0)
    .map(([noun, count]) => countText(count, noun).replace(" ", "\u00a0")).join(", ");
}
