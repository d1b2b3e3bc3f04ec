/** The situation with a file that only its owner may read (`situations.ts`). */
import { type Content, encodePath } from "../names.ts";
import { visitors } from "../people.ts";
import type { Machine } from "./machine.ts";
import { act, comeToRest, otherThan, putInRing } from "./scenes.ts";
import { inTurns, type MachineKind } from "./single_steps.ts";

interface ClosedFile {
  readonly contents: readonly Content[];
  /** Whether its folder gets the mode 700, instead of the file 600. */
  readonly isInFolder?: boolean;
  /** Whether all machines have the file before it is closed. */
  readonly isLate?: boolean;
  /** Whether a phone replaces it before the other machines run. */
  readonly isReplaced: boolean;
  /** The end: a program on another machine saves it as a new, open file; or its owner opens it again. */
  readonly end?: "saved" | "opened";
}

/**
 * Closes a file. Then no other user of any machine can read it, unless it is published, until a `chmod` opens it again.
 */
export const closedFile: MachineKind<ClosedFile> = {
  weight: 2,
  choose: (dice) => ({
    contents: [dice.content(), dice.content(), dice.content()],
    isInFolder: dice.chance(0.5),
    isLate: dice.chance(0.5),
    isReplaced: dice.chance(0.5),
    end: dice.oneOf("saved", "opened"),
  }),
  plan(step, scene) {
    const { id, on, contents: [first = "", later = "", last = ""], isInFolder, isLate, isReplaced, end } = step;
    const { machines, machine, ring } = scene;
    const name = isInFolder ? `diary${id}/may.txt` : `key${id}.txt`;
    const chmod = ({ folder, file }: { readonly folder: number; readonly file: number }) =>
      machines.chmod(machine, isInFolder ? { name: `diary${id}`, mode: folder } : { name, mode: file });
    const check = async (readers: readonly Machine[], { isMeantClosed }: { readonly isMeantClosed: boolean }) => {
      const { status } = await ring.at(0).get(visitors.stranger, encodePath(machines.prefix + name));
      for (const { folder, name: reader } of readers.filter(({ folder }) => folder.typeOf(name) === "file")) {
        const isClosed = ((Deno.statSync(`${folder.root}/${name}`).mode ?? 0) & 0o044) === 0;
        if (isClosed && status === 200) machines.noteWrongMode(`${reader} has closed the published file ${name}`);
        if (isClosed && !isMeantClosed) machines.noteWrongMode(`${reader} has not opened ${name}`);
        // In other mirrors, a password may protect a published file.
        if (!isClosed && isMeantClosed && status !== 200 && scene.setup.mirrors === "private") {
          machines.noteWrongMode(`other users of ${reader} can read ${name}`);
        }
      }
    };
    async function* turns() {
      if (!(yield* comeToRest(scene))) return;
      await act({ id, on, do: "save", name, content: first }, scene);
      if (isLate && !(yield* comeToRest(scene))) return;
      if (machine.folder.typeOf(name) !== "file") return;
      chmod({ folder: 0o700, file: 0o600 });
      yield* machines.run(machine, { ms: 15_000 });
      if (!machines.files.has(name)) return;
      if (isReplaced) await putInRing(scene, { name, content: later });
      yield;
      if (!(yield* comeToRest(scene))) return;
      const others = machines.all.filter((one) => one !== machine);
      await check(others, { isMeantClosed: true });
      if (end === "saved") {
        const writer = otherThan(on);
        await act({ id, on: writer, do: "save", name, content: last, how: "atomic" }, scene);
        if (!(yield* comeToRest(scene))) return;
        const readers = isInFolder ? others : machines.all;
        const isPublished = scene.setup.mirrors !== "private";
        await check(readers.filter((one) => one.name !== writer && !(isPublished && one === machine)), {
          isMeantClosed: true,
        });
      } else if (end === "opened" && !(isInFolder && isReplaced)) {
        // After the phone's save, the file in the folder has the mode 600 itself.
        chmod({ folder: 0o755, file: 0o644 });
        if (yield* comeToRest(scene)) await check(others, { isMeantClosed: false });
      }
    }
    return { ...inTurns(turns(), scene), hasSeveralCommands: true };
  },
};
