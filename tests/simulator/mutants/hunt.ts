/**
 * Runs the seeds from 1 on, and then the recorded ones, until one fails. Prints the result as one line of JSON. It runs
 * in a copy of the project with a planted mutant. Arguments: the number of seeds, and perhaps their kind.
 */
import { optionsOf, type SeedKind, seedKinds } from "../../../lib/simulator/seed_kinds.ts";
import { recordedSeeds } from "../seeds.ts";
import { simulate } from "../../../lib/simulator/simulation.ts";

/** The result of a hunt. */
export interface Hunt {
  /** The first seed that failed; absent if none did. */
  readonly seed?: number;
  /** The check that failed. */
  readonly check?: string;
  readonly message?: string;
}

if (import.meta.main) {
  const [seeds, kind] = Deno.args;
  console.log(JSON.stringify(hunt(Number(seeds), seedKinds.find((each) => each === kind) ?? "plain")));
}

function hunt(seedsMax: number, kind: SeedKind): Hunt {
  const recorded = recordedSeeds.filter((each) => each.kind === kind).map(({ seed }) => seed);
  const freshCount = Math.max(0, seedsMax - recorded.length);
  const fresh = Array.from({ length: freshCount }, (_, index) => index + 1);
  for (const seed of [...fresh, ...recorded].slice(0, seedsMax)) {
    const { failure } = simulate(seed, optionsOf(kind));
    if (failure !== undefined) return { seed, check: failure.check, message: failure.message };
  }
  return {};
}
