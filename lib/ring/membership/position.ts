/**
 * Positions: where a member is on the circle, as text, with space for another one between any two.
 *
 * A position is a fraction of the circle in hexadecimal digits, so text order is the order on the circle ("fractional
 * indexing"). The position of a newcomer between two others is computed from its id. So if two servers insert newcomers
 * into the same gap at the same time, they get different positions, and all servers see the same order. Each insertion
 * into the same gap takes about a bit and a half, because a random position leaves, on average, a gap 1/e as wide.
 */
import { assert } from "../assert.ts";
import type { MemberId } from "./member.ts";

/** The position of the first server of a ring. */
export const firstPosition = "00";

/** The most hexadecimal digits in a position: over a thousand insertions into one gap. */
export const positionDigitsMax = 512;

/** How many positions a gap must have, so that two ids are unlikely to get the same one. */
const positionsMin = 1n << 24n;

/**
 * Returns a position strictly between `low` and `high`; without `high`, between `low` and the end. Returns `undefined`
 * if the gap is so narrow that the position would have more than {@linkcode positionDigitsMax} digits.
 */
export function positionBetween(
  { low, high }: { low: string; high: string | undefined },
  id: MemberId,
): string | undefined {
  assert(high === undefined || low < high, `no gap between positions ${low} and ${high}`);
  for (let digits = 2; digits <= positionDigitsMax; digits += 2) {
    const start = fraction(low, digits) + 1n;
    const end = high === undefined ? 1n << BigInt(4 * digits) : fraction(high, digits);
    const count = end - start;
    if (count < positionsMin) continue;
    const position = start + BigInt(`0x${id}`) % count;
    return position.toString(16).padStart(digits, "0");
  }
  return undefined;
}

/** The first `digits` digits of a position, as a number. */
function fraction(position: string, digits: number): bigint {
  return BigInt(`0x${position.slice(0, digits).padEnd(digits, "0")}`);
}
