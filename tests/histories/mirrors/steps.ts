/** All kinds of steps of a history with mirrors. */
import { isWithin } from "../names.ts";
import type { Step } from "../script.ts";
import { kinds } from "../steps/kinds.ts";
import type { Plan, Scene } from "../steps/step.ts";
import type { Machines } from "./machines.ts";
import { situations } from "./situations.ts";
import { type MachineKind, oddFolders, type OnMachine, singleKinds } from "./single_steps.ts";

/** The kinds of steps of the machines, by the names that scripts use. */
export const machineKinds: ReadonlyMap<string, MachineKind> = new Map(
  Object.entries({ ...singleKinds, ...situations }),
);

/** Plans any step of a history with mirrors; `undefined` if it makes no sense now. */
export function planBesideMirrors(
  step: Step & Partial<OnMachine>,
  scene: Scene & { readonly machines: Machines },
): Plan | undefined {
  const { on = "laptop" } = step;
  const kind = machineKinds.get(step.do);
  if (kind) return kind.plan({ ...step, on }, { ...scene, machine: scene.machines.get(on) });
  // The model of `ring sync` knows no folders that are left out.
  const isOdd = (name: string) => oddFolders.some((folder) => name.includes(folder));
  if (step.do === "sync" && (scene.files.keys().some(isOdd) || isOdd(JSON.stringify(step)))) return undefined;
  // The model knows only commands of one step.
  const { command = "" } = ("step" in step && scene.model.steps.get(Number(step.step))) || {};
  const batchCount = scene.machines.stampsOfCommands.get(command)?.size ?? 0;
  if (step.do === "undo" && batchCount > 1) return undefined;
  // The model knows one spelling of each name, and a mirror sends the composed one.
  const name = "name" in step ? String(step.name) : "";
  const isRespelt = step.do === "purge" && name !== name.normalize() && !scene.files.has(name);
  const plan = kinds.get(step.do)?.plan({ ...step, ...(isRespelt && { name: name.normalize() }) }, scene);
  if (plan?.opens === scene.machines.prefix) scene.machines.wasOpened = true;
  if (plan?.purges !== undefined) return withPurge(plan, { ...scene, place: plan.purges });
  if (plan === undefined || !["undo", "restore"].includes(step.do)) return plan;
  return withLosers(withoutBlocked(plan, scene), scene);
}

/** Tells the machines of a purge. One that finds no file leaves its mark, too, for servers that may have versions. */
function withPurge(plan: Plan, { place, machines, view }: Scene & { place: string; machines: Machines }): Plan {
  const isUnknown = !view.stored.some(({ name }) => isWithin(name, place));
  const run = async () => {
    const result = await plan.run();
    if (result.isOk || isUnknown) machines.notePurge(place);
    return result;
  };
  return { ...plan, run };
}

/** Expects that no file comes back in the place of an empty folder: a mirror marks that in a command of its own. */
function withoutBlocked(plan: Plan, { machines, view }: Scene & { machines: Machines }): Plan {
  if (plan.returnsTo === undefined) return plan;
  const files = [...plan.returnsTo.files].filter(([name]) =>
    view.files.has(name) || !machines.emptyFolders.isMarked(name)
  );
  return { ...plan, returnsTo: { ...plan.returnsTo, files: new Map(files) } };
}

/**
 * Lets a step bring back the loser of a conflict instead of what it plans: an older version that never was the file.
 */
function withLosers(plan: Plan, { machines }: Scene & { machines: Machines }): Plan {
  if (machines.losers.size === 0) return plan;
  const { returnsTo: _, ...inexact } = plan;
  const alternatives = [...machines.losers].flatMap(([name, losers]) =>
    Array.from(losers, (content) => ({ name, content, isRestored: true, optional: "loser" } as const))
  );
  return { ...inexact, alternatives };
}
