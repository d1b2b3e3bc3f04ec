/**
 * A process that plants a mutant, and simulates seeds until one fails. Arguments: the name of the mutant, and the
 * seeds. Prints the failure as one line of JSON, or nothing.
 */
import { patchModule } from "../../tools/planted_bugs/patch_module.ts";
import { applyMutant } from "./mutant.ts";
import { mutants } from "./mutants.ts";

/** The first seed that has failed. */
export interface FailedSeed {
  readonly seed: number;
  /** The name of the simulator's check. */
  readonly check: string;
}

const [name, ...seeds] = Deno.args;
const mutant = mutants.find((mutant) => mutant.name === name);
if (mutant === undefined) throw new Error(`There is no mutant "${name}"`);
patchModule(mutant.file, (text) => applyMutant(mutant, text));

// A static import would load the core before it is patched.
const { simulate } = await import("../../../lib/simulator/simulation.ts");
for (const seed of seeds.map(Number)) {
  const { failure } = simulate(seed, { kind: mutant.kind ?? "plain", isTraced: false });
  if (failure === undefined) continue;
  console.log(JSON.stringify({ seed, check: failure.check } satisfies FailedSeed));
  break;
}
