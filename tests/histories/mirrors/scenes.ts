/** The parts that the situations of mirrors share (`situations.ts`). */
import { type Content, encodePath, textOf } from "../names.ts";
import type { Step } from "../script.ts";
import type { MachineName } from "./machines.ts";
import { type MachineScene, type OnMachine, restAll, singleKinds } from "./single_steps.ts";

/** Lets all mirrors rest. Returns whether they are equal with the ring then. */
export async function* comeToRest(scene: MachineScene): AsyncGenerator<void, boolean> {
  yield* restAll(scene);
  return scene.machines.all.every(({ isUntouched, isWorking }) => isUntouched && isWorking);
}

/** Carries out a step of a person. */
export async function act<Fields extends Step & OnMachine>(step: Fields, scene: MachineScene): Promise<void> {
  const machine = scene.machines.get(step.on);
  await singleKinds[step.do]?.plan(step, { ...scene, machine })?.run();
}

/** Lets time pass on one machine. The model of the ring follows later. */
export async function pass({ machines }: MachineScene, { on, ms }: { on: MachineName; ms: number }): Promise<void> {
  await Array.fromAsync(machines.run(machines.get(on), { ms }));
}

/** Lets the owner save a file in the ring. `name` is that in the folders. */
export async function putInRing(
  { actor, machines }: MachineScene,
  { name, content }: { name: string; content: Content },
): Promise<void> {
  const path = encodePath(machines.prefix + name);
  const replaced = machines.files.get(name)?.content;
  const { isOk } = await actor.http({ method: "PUT", path, body: textOf(content) });
  if (isOk && replaced !== undefined) machines.release(replaced);
  if (isOk) machines.noteSaved(content, `${name} in the ring`);
  machines.lookAtRing({ isByMirror: true });
}

/** The machine that is not this one. */
export function otherThan(on: MachineName): MachineName {
  return on === "laptop" ? "desktop" : "laptop";
}

/** Checks some files of the ring, unless a mirror waits; `undefined` stands for none. */
export function expectInRing({ machines }: MachineScene, files: Readonly<Record<string, Content | undefined>>): void {
  for (const [name, content] of machines.all.every(({ isWorking }) => isWorking) ? Object.entries(files) : []) {
    const found = machines.files.get(name)?.content;
    if (found !== content) {
      machines.noteUnequal(`the ring has ${found ?? "nothing"} as ${name}, and not ${content ?? "nothing"}`);
    }
  }
}
