/**
 * Times in the past as people write them: `10 minutes ago`, `yesterday 14:30`, `2026-12-19`.
 *
 * - A text without a time zone is in the time zone of this machine.
 * - A day without a time means the beginning of that day.
 * - A time without a day is today, or yesterday if that time is still to come today.
 * - A time with seconds means the end of that second. So the time that `ring versions` shows for a version finds that
 *   version.
 */

const [secondMs, minuteMs, hourMs] = [1000, 60_000, 3_600_000];

const weekdays = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
const months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/** Three ways to write a time, for error messages. */
export const timeExamples = '"10 minutes ago", "yesterday 14:30" or 2026-12-19';

/**
 * Reads a time, in milliseconds since 1970; `undefined` if `text` has none of the known forms. Returns a time in the
 * future only if the text names its day.
 */
export function parsePastTime(text: string, now: number): number | undefined {
  const words = text.trim().toLowerCase().replace(/[,\s]+/g, " ");
  if (words === "now") return now;
  return readAgo(words, now) ?? readDayAndTime(words, now);
}

const agoPattern = /^(\d{1,6}|an?) ?(s|m|h|d|w|y|sec|second|min|minute|hr|hour|day|week|month|year)s?(?: ago)?$/;

/** `2h`, `10 minutes ago`. A day ago is the same time of that day, also if the clocks were changed since. */
function readAgo(words: string, now: number): number | undefined {
  const [, number, unit = ""] = agoPattern.exec(words) ?? [];
  if (number === undefined) return undefined;
  const count = number.startsWith("a") ? 1 : Number(number);
  const date = new Date(now);
  if (unit === "month" || unit.startsWith("y")) {
    date.setMonth(date.getMonth() - count * (unit === "month" ? 1 : 12));
    // A month before 31 March is the last day of February.
    if (date.getDate() !== new Date(now).getDate()) date.setDate(0);
  } else if (unit.startsWith("w")) date.setDate(date.getDate() - 7 * count);
  else if (unit.startsWith("d")) date.setDate(date.getDate() - count);
  else {
    const unitMs = unit.startsWith("h") ? hourMs : unit.startsWith("m") ? minuteMs : secondMs;
    return now - count * unitMs;
  }
  return validTime(date);
}

/** A day of the calendar. */
interface Day {
  readonly year: number;
  /** From 0. */
  readonly month: number;
  readonly day: number;
}

const timePattern =
  /(?:^|(?<=\d)t| at | )(\d{1,2})(?::(\d\d)(?::(\d\d)(?:\.(\d{1,3})\d*)?)?)? ?([ap]m)?(?: ?\(?((?:utc|gmt|z)?(?:[+-]\d{1,2}(?::?\d\d)?)?)\)?)?$/;

/** `14:30`, `yesterday`, `monday 9am`, `2026-12-19T10:00Z`, `19 Dec 2026 10:00 (UTC+1)`. */
function readDayAndTime(words: string, now: number): number | undefined {
  const day = readDay(words, now);
  if (day !== undefined) return localTime(day, [0, 0, 0, 0]);
  const match = timePattern.exec(words);
  if (match === null) return undefined;
  const time = readTime(match);
  const before = words.slice(0, match.index);
  const dayOfTime = before === "" ? dayOf(new Date(now)) : readDay(before, now);
  if (time === undefined || dayOfTime === undefined) return undefined;
  const at = timeAt(dayOfTime, time, match[6] ?? "");
  if (at === undefined || before !== "" || at <= now) return at;
  return timeAt({ ...dayOfTime, day: dayOfTime.day - 1 }, time, match[6] ?? "");
}

type TimeOfDay = readonly [hours: number, minutes: number, seconds: number, ms: number];

function readTime([, hour, minutes, seconds, fraction, half]: RegExpExecArray): TimeOfDay | undefined {
  // A number alone is no time.
  if (minutes === undefined && half === undefined) return undefined;
  const given = Number(hour);
  const hours = half === undefined ? given : (given % 12) + (half === "pm" ? 12 : 0);
  const isValid = half === undefined ? given < 24 : given >= 1 && given <= 12;
  const [minute, second] = [Number(minutes ?? 0), Number(seconds ?? 0)];
  const ms = fraction === undefined ? (seconds === undefined ? 0 : 999) : fraction.padEnd(3, "0");
  return isValid && minute < 60 && second < 60 ? [hours, minute, second, Number(ms)] : undefined;
}

function timeAt(day: Day, time: TimeOfDay, zone: string): number | undefined {
  if (zone === "") return localTime(day, time);
  const [, sign, hours = "0", minutes = "0"] = /([+-])(\d{1,2}):?(\d\d)?$/.exec(zone) ?? [];
  const offsetMs = Number(hours) * hourMs + Number(minutes) * minuteMs;
  return Date.UTC(day.year, day.month, day.day, ...time) - (sign === "-" ? -offsetMs : offsetMs);
}

function localTime({ year, month, day }: Day, time: TimeOfDay): number | undefined {
  return validTime(new Date(year, month, day, ...time));
}

function validTime(date: Date): number | undefined {
  return Number.isNaN(date.getTime()) ? undefined : date.getTime();
}

function readDay(words: string, now: number): Day | undefined {
  const today = dayOf(new Date(now));
  if (words === "today") return today;
  if (words === "yesterday") return { ...today, day: today.day - 1 };
  const [, last, weekday] = /^(last )?([a-z]{3,9})$/.exec(words) ?? [];
  const weekdayIndex = indexOfName(weekdays, weekday);
  if (weekdayIndex !== -1) {
    const days = (new Date(now).getDay() - weekdayIndex + 7) % 7;
    return { ...today, day: today.day - (days === 0 && last !== undefined ? 7 : days) };
  }
  return readDate(words, now);
}

/** `2026-12-19`, `19 dec`, `sat 19 dec 2026`, `december 19 2026`. */
function readDate(words: string, now: number): Day | undefined {
  const iso = /^(\d{4})-(\d\d)-(\d\d)$/.exec(words);
  if (iso !== null) {
    return existingDay({ year: Number(iso[1]), month: Number(iso[2]) - 1, day: Number(iso[3]) });
  }
  const [first = "", ...others] = words.split(" ");
  const parts = indexOfName(weekdays, first) === -1 ? [first, ...others] : others;
  const [dayText = "", monthText, yearText, extra] = /^\d/.test(parts[0] ?? "")
    ? parts
    : [parts[1], parts[0], ...parts.slice(2)];
  const month = indexOfName(months, monthText);
  const isDate = /^\d{1,2}$/.test(dayText) && month !== -1 && extra === undefined;
  if (!isDate || !/^(\d{4})?$/.test(yearText ?? "")) return undefined;
  const day = Number(dayText);
  if (yearText !== undefined) return existingDay({ year: Number(yearText), month, day });
  const year = new Date(now).getFullYear();
  return existingDay({ year: new Date(year, month, day).getTime() > now ? year - 1 : year, month, day });
}

/** The index of a name that is written out, or shortened to three letters or more; -1 if there is none. */
function indexOfName(names: readonly string[], text = ""): number {
  const full =
    /^(?:sun|mon|tues|wednes|thurs|fri|satur)day$|^(?:january|february|march|april|june|july|august|september|october|november|december|tues?|thurs?|sept)$/;
  if (text.length !== 3 && !full.test(text)) return -1;
  return names.findIndex((name) => name.toLowerCase() === text.slice(0, 3));
}

function existingDay(day: Day): Day | undefined {
  const date = new Date(day.year, day.month, day.day);
  return date.getMonth() === day.month && date.getDate() === day.day ? day : undefined;
}

function dayOf(date: Date): Day {
  return { year: date.getFullYear(), month: date.getMonth(), day: date.getDate() };
}

/** Says when something was, so that everybody understands it: `Sat 19 Dec 2026, 00:00 (UTC+1)`. */
export function formatTime(at: number): string {
  const date = new Date(at);
  const day = `${weekdays[date.getDay()]} ${date.getDate()} ${months[date.getMonth()]}`;
  const seconds = date.getSeconds() === 0 ? "" : `:${twoDigits(date.getSeconds())}`;
  const time = `${twoDigits(date.getHours())}:${twoDigits(date.getMinutes())}${seconds}`;
  return `${day} ${date.getFullYear()}, ${time} (${zoneText(-date.getTimezoneOffset())})`;
}

function zoneText(minutes: number): string {
  if (minutes === 0) return "UTC";
  const [hours, rest] = [Math.floor(Math.abs(minutes) / 60), Math.abs(minutes) % 60];
  return `UTC${minutes < 0 ? "-" : "+"}${hours}${rest === 0 ? "" : `:${twoDigits(rest)}`}`;
}

function twoDigits(number: number): string {
  return String(number).padStart(2, "0");
}
