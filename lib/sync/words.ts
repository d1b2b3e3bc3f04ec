/** Formats sizes, dates and names exactly, for the output of commands. `lib/status/units.ts` has the rounded forms. */
import { format as formatBytes } from "@std/fmt/bytes";
import { quoteText } from "../protocol/records/name.ts";
import { numberText } from "../runtime/counts.ts";
import { system } from "../runtime/system/system.ts";

/** How many names of a long list are shown. */
const namesShownMax = 5;

/** Formats a size: `1.23 kB`. */
export function sizeText(bytes: number): string {
  return formatBytes(bytes);
}

/** Quotes a word of a command that the user may copy into a shell. */
export function shellWord(word: string): string {
  return system.shellWord(word);
}

/** The first of `count` names, after a colon: `: "a", "b" and 3 more`. Empty if there are no names. */
export function namesText(names: readonly string[], count = names.length): string {
  if (names.length === 0) return "";
  const shown = names.slice(0, namesShownMax).map(quoteText).join(", ");
  const more = count - Math.min(names.length, namesShownMax);
  return more === 0 ? `: ${shown}` : `: ${shown} and ${numberText(more)} more`;
}

/** A date as `2026-01-31 09:05`, in local time. */
export function dateText(date: Date, { hasSeconds = false } = {}): string {
  const [month, day, hours, minutes, seconds] = [
    date.getMonth() + 1,
    date.getDate(),
    date.getHours(),
    date.getMinutes(),
    date.getSeconds(),
  ].map((part) => `${part}`.padStart(2, "0"));
  const time = `${hours}:${minutes}${hasSeconds ? `:${seconds}` : ""}`;
  return `${date.getFullYear()}-${month}-${day} ${time}`;
}
