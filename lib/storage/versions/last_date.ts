/** Finds the last date of a store that has no record of its clock yet (`expiry_clock.ts`). */
import { stampMillis, stampZero } from "../../ring/stamp.ts";
import type { RecordTotals } from "../store_rules.ts";
import { keepMsDefault, type VersionOptions } from "./version_rules.ts";

/** How far the stamp of a write may be ahead of the clock, in milliseconds. */
const skewMs = 60_000;

/**
 * The date of the last write, in milliseconds since 1970; `undefined` if there was none. Each write has also moved
 * `versionsFrom` to the date at which versions expired, once the clock had run for an hour. If the last one has not, its
 * clock may have been wrong, and the date is `versionsFrom`: all versions begin to age now.
 */
export function lastDateOf(
  { highestStamp, versionsFrom }: RecordTotals,
  { keepMs = keepMsDefault }: VersionOptions = {},
): number | undefined {
  if (highestStamp === stampZero) return undefined;
  const written = stampMillis(highestStamp);
  return written <= versionsFrom + keepMs + skewMs ? written : versionsFrom;
}
