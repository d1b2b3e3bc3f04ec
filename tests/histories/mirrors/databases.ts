/** The situations with an SQLite database (`situations.ts`). */
import { isConflictCopy } from "../../../lib/file_kinds/excluded_names.ts";
import type { Content } from "../names.ts";
import type { MachineName } from "./machines.ts";
import { act, comeToRest, otherThan, putInRing } from "./scenes.ts";
import { inTurns, type MachineKind, type MachineScene, restAll } from "./single_steps.ts";

/**
 * Opens a database on one machine, which writes a log, and changes it on another. The log must never meet the other
 * database, and the open one must stay as it is. The fourth content is a later log from elsewhere. With a fifth, the
 * program closes it at the end.
 */
export const database: MachineKind<
  { readonly contents: readonly Content[]; readonly isDeaf: boolean; readonly restarts?: true }
> = {
  weight: 4,
  choose: (dice) => ({
    contents: Array.from({ length: dice.pick([4, 5]) }, () => dice.content()),
    isDeaf: dice.chance(0.5),
    ...(dice.chance(0.3) && { restarts: true }),
  }),
  plan(step, scene) {
    const { id, on, contents: [first = "", log = "", second = "", laterLog, last], isDeaf, restarts } = step;
    const { machines, machine: opener } = scene;
    const name = `notes${id}.db`;
    async function* turns() {
      await act({ id, on, do: "save", name, content: first }, scene);
      if (!(yield* comeToRest(scene)) || machines.files.get(name)?.content !== first) return;
      await act({ id, on, do: "save", name: `${name}-wal`, content: log }, scene);
      await act({ id, on: otherThan(on), do: "save", name, content: second }, scene);
      for (const machine of id % 2 ? machines.all : machines.all.toReversed()) {
        yield* machines.run(machine, { ms: 3000, ...isDeaf && { isDeaf } });
      }
      if (restarts) await act({ id, on, do: "stop" }, scene);
      yield* restAll(scene);
      for (const { name: machine, folder: { files } } of machines.all) {
        for (const [path, content] of files) {
          if (content !== log || files.get(path.slice(0, -"-wal".length)) === first) continue;
          machines.noteUnequal(`${machine} has ${path} beside another database`);
        }
      }
      if (laterLog === undefined) return;
      // The ring gets the log only if no other change came first. The others have downloaded it then.
      const isSent = machines.files.get(`${name}-wal`)?.content === log;
      if (isSent) {
        await putInRing(scene, { name: `${name}-wal`, content: laterLog });
        yield;
        yield* restAll(scene);
      }
      if (!machines.all.every(({ isWorking }) => isWorking)) return;
      const { files } = opener.folder;
      if (files.get(name) !== first || files.get(`${name}-wal`) !== log) {
        machines.noteUnequal(`${on} has changed the open database ${name}`);
      }
      const waiting = machines.all.filter(({ stuckNames }) => stuckNames.includes(name)).map(({ name }) => name);
      if (waiting.join() !== on) machines.noteUnequal(`${name} is open on ${on}, but waits on [${waiting}]`);
      if (last === undefined) return;
      await closeDatabase(scene, { id, on, name, content: last });
      yield* restAll(scene);
      if (opener.stuckNames.includes(name)) machines.noteUnequal(`${name} is closed on ${on}, and still waits`);
    }
    return inTurns(turns(), scene);
  },
};

/**
 * Changes a database that is open and mirrored on another machine. Its program then only closes it, which gives it the
 * newest date. The change has to stay the database of all machines.
 */
export const staleDatabase: MachineKind<{ readonly contents: readonly Content[]; readonly isOff: boolean }> = {
  weight: 2,
  choose: (dice) => ({ contents: Array.from({ length: 4 }, () => dice.content()), isOff: dice.chance(0.5) }),
  plan(step, scene) {
    const { id, on, contents: [first = "", log = "", changed = "", closed = ""], isOff } = step;
    const { machines } = scene;
    const name = `stale${id}.db`;
    async function* turns() {
      await act({ id, on, do: "save", name, content: first }, scene);
      await act({ id, on, do: "save", name: `${name}-wal`, content: log }, scene);
      if (!(yield* comeToRest(scene)) || machines.files.get(`${name}-wal`)?.content !== log) return;
      await closeDatabase(scene, { id, on: otherThan(on), name, content: changed });
      yield* restAll(scene);
      if (machines.files.get(name)?.content !== changed) return;
      if (isOff) await act({ id, on, do: "stop" }, scene);
      await closeDatabase(scene, { id, on, name, content: closed });
      yield* restAll(scene);
      if (machines.files.get(name)?.content !== changed) machines.noteUnequal(`the stale ${name} of ${on} has won`);
    }
    return inTurns(turns(), scene);
  },
};

/**
 * Renames a database that is open and mirrored on another machine: with its folder, or alone. Its program then closes
 * it. The last content has to be at the new name, or in a conflict copy if the open file could not follow.
 */
export const renameDatabase: MachineKind<{ readonly contents: readonly Content[]; readonly isAlone: boolean }> = {
  weight: 2,
  choose: (dice) => ({ contents: Array.from({ length: 3 }, () => dice.content()), isAlone: dice.chance(0.4) }),
  plan(step, scene) {
    const { id, on, contents: [first = "", log = "", closed = ""], isAlone } = step;
    const { machines, machine: { folder } } = scene;
    const [from, to] = [`shelf${id}/`, `rack${id}/`];
    const [name, renamed] = [`${from}old.db`, isAlone ? `${from}new.db` : `${to}old.db`];
    const moves = isAlone ? [[name, renamed], [`${name}-wal`, `${renamed}-wal`]] as const : [[from, to]] as const;
    async function* turns() {
      await act({ id, on, do: "save", name, content: first }, scene);
      await act({ id, on, do: "save", name: `${name}-wal`, content: log }, scene);
      if (!(yield* comeToRest(scene)) || machines.files.get(`${name}-wal`)?.content !== log) return;
      for (const [place, to] of moves) await act({ id, on: otherThan(on), do: "rename", place, to }, scene);
      yield* restAll(scene);
      if (!machines.all.every(({ isWorking }) => isWorking)) return;
      const open = isAlone ? name : renamed;
      if (folder.files.has(name) !== isAlone) machines.noteUnequal(`the open database of ${on} is not ${open}`);
      await closeDatabase(scene, { id, on, name: open, content: closed });
      yield* restAll(scene);
      const [kept = ""] = [...folder.files].find(([, content]) => content === closed) ?? [];
      if (isAlone ? !isConflictCopy(kept) : kept !== renamed) {
        machines.noteUnequal(`${on} has the last rows of ${renamed} in ${kept}, and no conflict`);
      }
      for (const { name: machine, stuckNames } of machines.all) {
        if (stuckNames.includes(renamed)) machines.noteUnequal(`${renamed} is closed, and waits on ${machine}`);
      }
    }
    return inTurns(turns(), scene);
  },
};

/** Closes a database as SQLite does: the file gets a new content, and the log is deleted. */
async function closeDatabase(
  scene: MachineScene,
  { id, on, name, content }: { id: number; on: MachineName; name: string; content: Content },
): Promise<void> {
  await act({ id, on, do: "save", name, content }, scene);
  await act({ id, on, do: "unlink", place: `${name}-wal` }, scene);
}
