/** Runs a seed of the simulator in a test. */
import type { SeedKind } from "../../lib/simulator/seed_kinds.ts";
import { simulate } from "../../lib/simulator/simulation.ts";

/** A trace costs time, and only a seed that fails needs one. */
export const untraced = { isTraced: false };

/** The kinds that the quick tests play. */
export const quickKinds: readonly SeedKind[] = ["plain", "hidden", "site"];

/** Runs a seed; if it fails, the error says why, and which command runs it again. */
export function assertHolds(seed: number, kind: SeedKind = "plain"): void {
  const { failure } = simulate(seed, { kind, ...untraced });
  if (failure === undefined) return;
  const { lines } = simulate(seed, { kind });
  const head = `Seed ${seed} fails (${failure.check}): ${failure.message}`;
  const again = `deno task sim --${kind} --seed ${seed} -v`;
  throw new Error(`${head}\nRun it again: ${again}\n${lines.join("\n")}`);
}
