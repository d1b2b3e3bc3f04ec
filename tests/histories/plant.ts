/** Plants the bug that the variable `PLANTED_BUG` names while the modules of a player are loaded. No file is changed. */
import { readFileSync } from "node:fs";
import { registerHooks, stripTypeScriptTypes } from "node:module";
import { applyMutant } from "../simulator/mutants/mutant.ts";
import { plantedBugs } from "./planted_bugs.ts";

const bug = plantedBugs.find(({ name }) => name === Deno.env.get("PLANTED_BUG"));
if (bug === undefined) throw new Error("PLANTED_BUG is not the name of a planted bug");
const file = new URL(`../../${bug.file}`, import.meta.url);
const patched = applyMutant(bug, readFileSync(file, "utf8"));
const source = stripTypeScriptTypes(patched, { mode: "transform" });

registerHooks({
  load: (url, context, load) =>
    url === file.href ? { source, format: "module", shortCircuit: true } : load(url, context),
});
