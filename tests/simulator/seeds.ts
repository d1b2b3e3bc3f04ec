/**
 * The seeds that once failed, from `seeds.txt`. Each line has a number and what the seed found. Between them
 * `(links)` means that servers are in different places, `(slow)` that processes get little CPU time,
 * `(contest)` that clients change the same files, `(losers)` that they also add older versions, `(locks)` that they
 * take locks and move files, `(changes)` that they change several files at one moment, `(packs)` that they also upload
 * these in packs, `(hidden)` that most servers are behind routers, and `(site)` that they pull some files first.
 */
import { type SeedKind, seedKinds } from "../../lib/simulator/seed_kinds.ts";
import text from "./seeds.txt" with { type: "text" };

/** One line of `seeds.txt`. */
export interface RecordedSeed {
  readonly seed: number;
  readonly kind: SeedKind;
  readonly found: string;
}

const seedLine = new RegExp(`^([0-9]+) +(?:\\((${seedKinds.join("|")})\\) +)?(.+)$`);

/** Every recorded seed, in the order of the file. */
export const recordedSeeds: readonly RecordedSeed[] = parseSeeds(text);

/** The seeds from `first` to `last`, without the recorded ones of this kind: these are played anyway. */
export function newSeeds(kind: SeedKind, { first, last }: { first: number; last: number }): number[] {
  const recorded = new Set(recordedSeeds.filter((each) => each.kind === kind).map(({ seed }) => seed));
  return Array.from({ length: last - first + 1 }, (_, index) => first + index).filter((seed) => !recorded.has(seed));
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
