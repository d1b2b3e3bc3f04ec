/** Formats times briefly, for the page and for commands. `lib/sync/words.ts` has the exact form of a date. */

/** Says how long ago something was: `3 min ago`. */
export function formatAgo(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (seconds < 60) return `${seconds} s ago`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min ago`;
  if (seconds < 48 * 3600) return `${Math.floor(seconds / 3600)} h ago`;
  return `${Math.floor(seconds / 86_400)} days ago`;
}

/**
 * For example `4 min ago`; the date if it is more than a day ago.
 *
 * @param time in milliseconds since 1970
 */
export function formatAge(time: number): string {
  const ms = Date.now() - time;
  return ms < 5000 ? "just now" : ms < 86_400_000 ? formatAgo(ms) : formatMoment(time);
}

/**
 * A date with its time, to the second: `23 Nov 2025, 07:43:05`.
 *
 * @param time in milliseconds since 1970
 */
export function formatExactly(time: number): string {
  const then = new Date(time);
  const { day, year } = partsOf(then);
  return `${day} ${year}, ${then.toTimeString().slice(0, 8)}`;
}

/**
 * The parts of a date. This does not use `Intl.DateTimeFormat`: creating the first one would take a tenth of the page's
 * start time.
 */
function partsOf(date: Date) {
  const [weekday, month, , year] = date.toDateString().split(" ");
  return { weekday, day: `${date.getDate()} ${month}`, year };
}

/**
 * A past time: `07:43`, `yesterday 07:43`, `Fri 07:43`, `23 Nov` or `23 Nov 2025`.
 *
 * @param time in milliseconds since 1970
 */
export function formatMoment(time: number, now: number = Date.now()): string {
  const then = new Date(time);
  const clock = then.toTimeString().slice(0, 5);
  const days = daysBetween(then, new Date(now));
  if (days === 0) return clock;
  if (days === 1) return `yesterday ${clock}`;
  const { weekday, day, year } = partsOf(then);
  if (days > 1 && days < 7) return `${weekday} ${clock}`;
  const isThisYear = then.getFullYear() === new Date(now).getFullYear();
  return isThisYear ? day : `${day} ${year}`;
}

/**
 * A past time in a short form: `07:43`, `Fri`, `23 Nov` or `23 Nov 2025`.
 *
 * @param time in milliseconds since 1970
 */
export function formatBriefly(time: number, now: number = Date.now()): string {
  const then = new Date(time);
  const days = daysBetween(then, new Date(now));
  return days > 0 && days < 7 ? partsOf(then).weekday ?? "" : formatMoment(time, now);
}

/**
 * A time in the past within a sentence: `today at 07:43`, `yesterday at 07:43`, `on Friday at 07:43` or
 * `on 23 November at 07:43`.
 *
 * @param time in milliseconds since 1970
 */
export function formatPast(time: number, now: number = Date.now()): string {
  const then = new Date(time);
  const days = daysBetween(then, new Date(now));
  const format: Intl.DateTimeFormatOptions = days < 7 ? { weekday: "long" } : { day: "numeric", month: "long" };
  const day = days <= 0 ? "today" : days === 1 ? "yesterday" : `on ${then.toLocaleDateString("en-GB", format)}`;
  return `${day} at ${then.toTimeString().slice(0, 5)}`;
}

/** How many midnights are between two times. */
export function daysBetween(from: Date, to: Date): number {
  const dayOf = (date: Date) => Date.UTC(date.getFullYear(), date.getMonth(), date.getDate());
  return (dayOf(to) - dayOf(from)) / 86_400_000;
}

/** Formats a duration, for example `2 min`. It is rounded up. */
export function formatDuration(ms: number): string {
  const seconds = Math.ceil(ms / 1000);
  if (seconds <= 60) return `${seconds} s`;
  const minutes = Math.ceil(seconds / 60);
  if (minutes < 60) return `${minutes} min`;
  return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
}

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/**
 * When a write was made, in milliseconds since 1970.
 *
 * @param stamp its first part is the time
 */
export function stampMillis(stamp: string): number {
  return parseInt(stamp.slice(0, 12), 16);
}

/** From so many bytes on, a command and the page say that deleted files still take space. */
export const largeDeletionBytes = 10_000_000;

/** The local day of a time in milliseconds since 1970: `2027-11-30`. */
export function formatDay(time: number): string {
  return new Date(time - new Date(time).getTimezoneOffset() * 60_000).toISOString().slice(0, 10);
}
