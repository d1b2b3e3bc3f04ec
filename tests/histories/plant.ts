/**
 * Patches the product while the modules of a player are loaded: with the shortcuts, with the bug that the variable
 * `PLANTED_BUG` names, if any, and with small bounds if `SMALL_BOUNDS` is set. No file is changed.
 */
import { registerHooks } from "node:module";
import { applyMutant } from "../simulator/mutants/mutant.ts";
import { patchModule } from "../tools/planted_bugs/patch_module.ts";
import { plantedBugs } from "./planted_bugs.ts";
import { shortcuts } from "./shortcuts.ts";
import { smallBounds, withConstants } from "./small_bounds.ts";

const bugName = Deno.env.get("PLANTED_BUG");
const bugs = plantedBugs.filter(({ name }) => name === bugName);
if (bugName && bugs.length === 0) throw new Error("PLANTED_BUG is not the name of a planted bug");

for (const patch of [...shortcuts, ...bugs]) patchModule(patch.file, (text) => applyMutant(patch, text));
for (const [path, constants] of Deno.env.get("SMALL_BOUNDS") ? Object.entries(smallBounds) : []) {
  patchModule(`lib/${path}`, (text) => withConstants(text, constants));
}

const product = new URL("../../lib/", import.meta.url).href;
const timerPromises = new URL("./timer_promises.ts", import.meta.url).href;

registerHooks({
  resolve(specifier, context, resolve) {
    const isTimers = specifier === "node:timers/promises" && context.parentURL?.startsWith(product);
    return resolve(isTimers ? timerPromises : specifier, context);
  },
});
