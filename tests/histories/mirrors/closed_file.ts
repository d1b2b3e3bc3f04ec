/** The situation with a file that only its owner may read (`situations.ts`). */
import { type Content, encodePath } from "../names.ts";
import { visitors } from "../people.ts";
import { act, comeToRest, putInRing } from "./scenes.ts";
import { inTurns, type MachineKind } from "./single_steps.ts";

/**
 * Saves a file with the mode 600. A phone may replace it before the other machines run. These create it
 * with that mode, unless it is published.
 */
export const closedFile: MachineKind<{ readonly contents: readonly Content[]; readonly isReplaced: boolean }> = {
  weight: 2,
  choose: (dice) => ({ contents: [dice.content(), dice.content()], isReplaced: dice.chance(0.5) }),
  plan(step, scene) {
    const { id, on, contents: [first = "", later = ""], isReplaced } = step;
    const { actor, machines, machine, ring } = scene;
    const name = `key${id}.txt`;
    async function* turns() {
      if (!(yield* comeToRest(scene))) return;
      await act({ id, on, do: "save", name, content: first }, scene);
      if (machine.folder.typeOf(name) !== "file") return;
      actor.say(`chmod 600 ${on}/${name}`);
      Deno.chmodSync(`${machine.folder.root}/${name}`, 0o600);
      yield* machines.run(machine, { ms: 5000 });
      if (!machines.files.has(name)) return;
      if (isReplaced) await putInRing(scene, { name, content: later });
      yield;
      if (!(yield* comeToRest(scene))) return;
      const { status } = await ring.at(0).get(visitors.stranger, encodePath(machines.prefix + name));
      for (const { folder, name: reader } of machines.all.filter((one) => one !== machine)) {
        if (folder.typeOf(name) !== "file") continue;
        const isClosed = ((Deno.statSync(`${folder.root}/${name}`).mode ?? 0) & 0o044) === 0;
        if (isClosed && status === 200) machines.noteUnequal(`${reader} has closed the published file ${name}`);
        // In other mirrors, a password may protect a published file.
        if (!isClosed && status !== 200 && scene.setup.mirrors === "private") {
          machines.noteUnequal(`other users of ${reader} can read ${name}`);
        }
      }
    }
    return { ...inTurns(turns(), scene), hasSeveralCommands: true };
  },
};
