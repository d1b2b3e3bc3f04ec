/**
 * A module for `deno test` that plants a mutant, and then loads a test file. Arguments: the mutant's name, and that
 * file.
 */
import { patchModule } from "../../tools/planted_bugs/patch_module.ts";
import { applyMutant } from "./mutant.ts";
import { mutants } from "./mutants.ts";

const [name, path] = Deno.args;
const mutant = mutants.find((mutant) => mutant.name === name);
if (mutant === undefined) throw new Error(`There is no mutant "${name}"`);
patchModule(mutant.file, (text) => applyMutant(mutant, text));
await import(new URL(`../../../${path}`, import.meta.url).href);
