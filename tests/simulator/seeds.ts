/**
 * The kind that a seed chooses, and the seeds that once failed, from `seeds.txt`.
 *
 * Each line of that file has a number and what the seed found. Between them stands its kind, such as `(links)`. A line
 * without a kind has a plain seed.
 */
import { type SeedKind, seedKinds } from "../../lib/simulator/seed_kinds.ts";
import { modeOfSeed } from "../support/modes.ts";
import text from "./seeds.txt" with { type: "text" };

/** A seed, and the kind in which it is played. */
export interface Seed {
  readonly seed: number;
  readonly kind: SeedKind;
}

/** One line of `seeds.txt`. */
export interface RecordedSeed extends Seed {
  readonly found: string;
}

/** How many of 113 seeds in a row have each kind. */
const kindShares: Readonly<Record<SeedKind, number>> = {
  plain: 40,
  site: 20,
  deploys: 20,
  private: 20,
  links: 2,
  slow: 2,
  contest: 2,
  locks: 2,
  hidden: 2,
  losers: 1,
  changes: 1,
  packs: 1,
};

const seedLine = new RegExp(`^([0-9]+) +(?:\\((${seedKinds.join("|")})\\) +)?(.+)$`);

/** Every recorded seed, in the order of the file. */
export const recordedSeeds: readonly RecordedSeed[] = parseSeeds(text);

/** The kind that a seed has unless a flag forces another one. */
export function kindOfSeed(seed: number): SeedKind {
  return modeOfSeed(seed, kindShares);
}

/** The seeds from `first` to `last`. Each has `kind`, or else the kind that it chooses. */
export function seedsBetween(first: number, last: number, { kind }: { kind?: SeedKind | undefined } = {}): Seed[] {
  return Array.from({ length: last - first + 1 }, (_, index) => first + index)
    .map((seed) => ({ seed, kind: kind ?? kindOfSeed(seed) }));
}

/** Whether `seeds.txt` lacks this seed of this kind. The recorded seeds are played anyway. */
export function isNew({ seed, kind }: Seed): boolean {
  return !recordedSeeds.some((each) => each.seed === seed && each.kind === kind);
}

/** Reads lines of a number, a space and a sentence; `#` begins a comment. */
export function parseSeeds(text: string): RecordedSeed[] {
  return text.split("\n").filter((line) => line.trim() !== "" && !line.startsWith("#")).map((line) => {
    const match = seedLine.exec(line);
    if (match === null) {
      throw new Error(`Cannot read the seed in "${line}": the line does not begin with a number`);
    }
    const kind = seedKinds.find((kind) => kind === match[2]) ?? "plain";
    return { seed: Number(match[1]), kind, found: match[3] ?? "" };
  });
}
