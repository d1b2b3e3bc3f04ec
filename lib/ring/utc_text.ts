/** Writes milliseconds since 1970 for people, as `2026-01-31 23:59:59 UTC`. */
export function utcText(millis: number): string {
  // deno-lint-ignore ring/no-ambient -- with an argument, `Date` reads no clock
  return new Date(Math.min(millis, dateMax)).toISOString().replace("T", " ").replace(/\.\d+Z$/, " UTC");
}

/** The last time that `Date` can hold. Another server may send any time. */
const dateMax = 8.64e15;
