/** Kinds of seeds: each adds other events to servers, clients and faults. */
import type { SimulationOptions } from "./simulation.ts";

export const seedKinds = [
  "plain",
  "links",
  "slow",
  "contest",
  "losers",
  "locks",
  "changes",
  "packs",
  "hidden",
  "site",
  "deploys",
  "private",
] as const;

/** One of {@linkcode seedKinds}. */
export type SeedKind = typeof seedKinds[number];

/** The options for seeds of one kind. */
export function optionsOf(kind: SeedKind): SimulationOptions {
  return {
    hasLinks: kind === "links",
    isSlow: kind === "slow",
    hasContest: kind === "contest" || kind === "losers",
    hasLosers: kind === "losers",
    hasLocks: kind === "locks",
    hasChanges: kind === "changes" || kind === "packs",
    hasPacks: kind === "packs",
    hasHomes: kind === "hidden",
    hasSite: kind === "site",
    hasDeploys: kind === "deploys" || kind === "private",
    hasPrivateFiles: kind === "private",
  };
}
