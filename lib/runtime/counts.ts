/** Formats numbers and sizes for the user: in commands, in the server's messages, and on the page. */

/** Formats a whole number: `1,204`. The first call of `toLocaleString` would take 15 ms. */
export function numberText(number: number): string {
  return String(number).replace(/\B(?=(\d{3})+$)/g, ",");
}

/** Formats a number with its noun: `1 copy`, `3 copies`, `1,204 files`. The plural of a single noun gets an s. */
export function countText(count: number, noun: string | readonly [one: string, many: string]): string {
  const [one, many] = typeof noun === "string" ? [noun, `${noun}s`] : noun;
  return `${numberText(count)} ${count === 1 ? one : many}`;
}

/**
 * Formats a size in bytes with up to three digits: `1.23 kB`. The function of `@std/fmt/bytes` says `1000 kB`, and its
 * 0.9 kB would take the first load of the web UI over its limit.
 */
export function sizeText(bytes: number): string {
  const rounded = Number(bytes.toPrecision(3));
  const power = Math.min(Math.floor(Math.log10(Math.max(1, rounded)) / 3), 5);
  return `${rounded / 1000 ** power} ${" kMGTP".charAt(power).trim()}B`;
}
