/** Writes a time for people. The core may not use `Date`, because that can read the clock. */

const dayMs = 86_400_000;
/** The number of days in 400 years, after which the calendar repeats itself. */
const eraDays = 146_097;
/** The number of days from 1 March of the year 0 to 1 January 1970. */
const epochDays = 719_468;

/** Writes milliseconds since 1970 as `2026-01-31 23:59:59 UTC`. */
export function utcText(millis: number): string {
  const seconds = Math.floor((millis - Math.floor(millis / dayMs) * dayMs) / 1000);
  const time = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60];
  return `${dateOf(Math.floor(millis / dayMs)).join("-")} ${time.map(twoDigits).join(":")} UTC`;
}

/**
 * Converts days to a date. Years begin on 1 March, so that a leap day is the last (Hinnant, "chrono-Compatible
 * Low-Level Date Algorithms").
 */
function dateOf(daysSince1970: number): readonly string[] {
  const days = daysSince1970 + epochDays;
  const era = Math.floor(days / eraDays);
  const dayOfEra = days - era * eraDays;
  const yearOfEra = Math.floor(
    (dayOfEra - Math.floor(dayOfEra / 1460) + Math.floor(dayOfEra / 36_524) - Math.floor(dayOfEra / 146_096)) / 365,
  );
  const dayOfYear = dayOfEra - (365 * yearOfEra + Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100));
  const monthFromMarch = Math.floor((5 * dayOfYear + 2) / 153);
  const day = dayOfYear - Math.floor((153 * monthFromMarch + 2) / 5) + 1;
  const month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9;
  const year = era * 400 + yearOfEra + (month <= 2 ? 1 : 0);
  return [String(year).padStart(4, "0"), twoDigits(month), twoDigits(day)];
}

function twoDigits(number: number): string {
  return String(number).padStart(2, "0");
}
