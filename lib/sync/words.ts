/** Formats dates and names exactly, for the output of commands. `lib/status/units.ts` has the rounded forms. */
import { system } from "../runtime/system/system.ts";

/** Quotes a name or a path for a command that the user may copy. `./` keeps a dash from beginning a flag. */
export function shellWord(word: string): string {
  return system.shellWord(word.replace(/^-/, "./-"));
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
