/**
 * Steps that play a whole situation. Each begins when all mirrors are equal with the ring, and so knows what has to
 * follow.
 */
import { cpSync } from "node:fs";
import { replaceMethod } from "../../server/double.ts";
import { type Content, hashOf } from "../names.ts";
import type { Server } from "../servers.ts";
import { NoChoice } from "../steps/step.ts";
import { closedFile } from "./closed_file.ts";
import { database, renameDatabase, staleDatabase } from "./databases.ts";
import { machineNames } from "./machines.ts";
import {
  hideFolder,
  movePlace,
  renameEdited,
  renameFolder,
  renameIgnored,
  renameInOutage,
  renamePrivate,
  renameWhileOff,
  replaceShared,
} from "./renames.ts";
import { act, comeToRest, otherThan, pass, putInRing } from "./scenes.ts";
import { inTurns, type MachineKind, restAll } from "./single_steps.ts";
import { useSmallDisk } from "./small_disk.ts";

/** The changes of one person. */
type Changes = readonly ({ readonly do: "save"; readonly name: string; readonly content: Content } | {
  readonly do: "rename" | "unlink";
  readonly place: string;
  readonly to?: string;
})[];

/**
 * Lets two servers be apart: each in turn runs alone, and gets the changes of one machine. The model follows when they
 * have met again. Only the first change of a person may delete a file, as the manual says.
 */
const apart: MachineKind<{ readonly laptop: Changes; readonly desktop: Changes }> = {
  weight: 8,
  choose(dice, machine) {
    if (dice.setup.servers < 2) throw new NoChoice();
    const name = dice.pick(machine.folder.files.keys());
    const saving = () => ({ do: "save", name, content: dice.content() }) as const;
    const changes = (): Changes =>
      dice.pick([
        [saving()],
        [saving(), saving()],
        [{ do: "unlink", place: name } as const],
        [{ do: "rename", place: name, to: `renamed${dice.id}.txt` } as const],
      ]);
    return { laptop: changes(), desktop: changes() };
  },
  plan(step, scene) {
    const { actor, machines, ring } = scene;
    const [first, second] = ring.live;
    if (first === undefined || second === undefined) return undefined;
    const changeAlone = async (on: "laptop" | "desktop") => {
      await ring.settle();
      machines.lookAtRing({ isByMirror: true });
      for (const change of step[on]) {
        if (change.do === "save") machines.noteLoser(machines.prefix + change.name, change.content);
        else machines.noteLoser(machines.prefix + change.place, undefined);
        await act({ id: step.id, on, ...change }, scene);
        await pass(scene, { on, ms: 30_000 });
      }
    };
    async function* turns(first: Server, second: Server) {
      if (!(yield* comeToRest(scene))) return;
      actor.say(`# stop ${second.name}`);
      await second.stop();
      await changeAlone("laptop");
      actor.say(`# stop ${first.name}, and start ${second.name}`);
      await first.stop();
      await second.start();
      await changeAlone("desktop");
      actor.say(`# start ${first.name}`);
      await first.start();
      await ring.settle();
      machines.lookAtRing({ isByMirror: true });
      yield;
      yield* restAll(scene);
    }
    return inTurns(turns(first, second), scene);
  },
};

interface ServerRestore {
  readonly changes: Changes;
  /** Whether the other machines have got these changes. */
  readonly areShared: boolean;
  /** The file that somebody saves in the restored ring, before a mirror connects. */
  readonly edit?: { readonly name: string; readonly content: Content };
  /** Whether the ring lists a second server, which has been off since before the backup. */
  readonly hasDeadServer?: true;
}

/** Makes a backup of the only server, lets a person work, and restores the server. */
const restoreServer: MachineKind<ServerRestore> = {
  weight: 5,
  choose(dice, machine) {
    if (dice.setup.servers > 1) throw new NoChoice();
    const name = dice.chance(0.8) ? dice.pick(machine.folder.files.keys()) : `new${dice.id}.txt`;
    const saving = { do: "save", name, content: dice.content() } as const;
    const changes = dice.pick<Changes>([
      [saving],
      [saving],
      [{ do: "unlink", place: name }],
      [{ do: "rename", place: name, to: `renamed${dice.id}.txt` }],
    ]);
    const edit = dice.chance(0.6) && { edit: { name, content: dice.content() } };
    return { changes, areShared: dice.chance(0.5), ...edit, ...(dice.chance(0.4) && { hasDeadServer: true }) };
  },
  plan(step, scene) {
    const { id, on, changes, areShared, edit, hasDeadServer } = step;
    const { actor, machines, ring } = scene;
    if (ring.servers.length > 1) return undefined;
    const copyData = async (from: string, to: string) => {
      actor.say(`# stop the server; cp -a ${from} ${to}; start it`);
      const server = ring.at(0);
      await server.stop();
      Deno.mkdirSync(to, { recursive: true });
      Deno.removeSync(to, { recursive: true });
      cpSync(from, to, { recursive: true });
      await server.start();
      await ring.settle();
      machines.lookAtRing({ isByMirror: true });
    };
    const describe = () => [...machines.files].map(([name, { content }]) => `${name}: ${content}`).sort().join(", ");
    async function* turns() {
      if (!(yield* comeToRest(scene))) return;
      const dead = hasDeadServer && await ring.startNewcomer();
      if (dead) {
        actor.say(`# ${dead.name} joins, and goes off for good`);
        await ring.settle();
        await dead.stop();
      }
      await copyData("data1", `backup${id}`);
      const backedUp = machines.files;
      for (const change of changes) await act({ id, on, ...change }, scene);
      for (const name of areShared ? [on, ...machineNames] : [on]) {
        await pass(scene, { on: name, ms: 30_000 });
      }
      const [wanted, sent] = [describe(), machines.files];
      await copyData(`backup${id}`, "data1");
      if (edit !== undefined) await putInRing(scene, edit);
      for (const machine of machines.all) machine.isUntouched = false;
      yield;
      yield* restAll(scene);
      for (const [name, { content }] of sent) {
        if (backedUp.get(name)?.content === content || name === edit?.name) continue;
        if (edit !== undefined && backedUp.get(edit.name)?.content === content) continue;
        if (machines.files.get(name)?.content !== content) machines.noteUnequal(`the ring still lacks ${name}`);
      }
      // While a server is away, a mirror cannot be sure that the ring was restored, and may delete nothing.
      if (dead) await ring.remove(dead);
      else if (edit === undefined && describe() !== wanted) {
        machines.noteUnequal(`the restored ring has ${describe()}, and not ${wanted}`);
      }
    }
    return inTurns(turns(), scene);
  },
};

interface OldFiles {
  readonly contents: readonly Content[];
  /** `copy` writes over the newer files, `unpack` deletes their folder first, and `install` begins without a state. */
  readonly how: "copy" | "unpack" | "install";
  /** Whether the mirror is off meanwhile. */
  readonly isOff: boolean;
}

/**
 * Copies a folder, then changes, deletes and renames its files, and brings the copy back with its dates. With the state
 * of the mirror, the copy is the last action of a person. At a first start, it loses, but keeps the deleted file.
 */
const oldFiles: MachineKind<OldFiles> = {
  weight: 4,
  choose: (dice) => ({
    contents: Array.from({ length: 6 }, () => dice.content()),
    how: dice.oneOf("copy", "unpack", "install"),
    isOff: dice.chance(0.5),
  }),
  plan(step, scene) {
    const { id, on, contents, how, isOff } = step;
    const { machines, machine } = scene;
    const place = `papers${id}/`;
    const nameAt = (index: number) => `${place}${index % 4}.txt`;
    const saveAt = (index: number) => act({ id, on, do: "save", name: nameAt(index), content: contents[index] }, scene);
    async function* turns() {
      for (const index of [0, 1, 2, 3]) await saveAt(index);
      if (!(yield* comeToRest(scene))) return;
      await act({ id, on, do: "copyFolder" }, scene);
      for (const index of [4, 5]) await saveAt(index);
      await act({ id, on, do: "unlink", place: nameAt(2) }, scene);
      await act({ id, on, do: "rename", place: nameAt(3), to: `${place}renamed.txt` }, scene);
      if (!(yield* comeToRest(scene))) return;
      if (isOff) await act({ id, on, do: "stop" }, scene);
      const printed = isOff ? 0 : machine.output.length;
      if (how === "install") await act({ id, on, do: "restoreFolder", step: id, how: "bare" }, scene);
      else await act({ id, on, do: "copyBack", step: id, ...how === "unpack" && { place } }, scene);
      yield;
      if (how === "install") {
        yield* restAll(scene);
        if (machine.folder.files.get(nameAt(2)) !== contents[2]) machines.noteUnequal(`${on} has lost ${nameAt(2)}`);
        await act({ id, on, do: "unlink", place: nameAt(2) }, scene);
      }
      if (!(yield* comeToRest(scene))) return;
      if (how !== "install" && !machine.output.includes("ring undo", printed)) {
        machines.noteUnequal(`${on} offers no undo for the older files in ${place}`);
      }
      for (const loser of how === "install" ? contents.slice(0, 2) : []) {
        if (machine.folder.replaced.some(({ content }) => content === loser)) continue;
        machines.noteUnequal(`${on} has not set ${loser} aside`);
      }
    }
    return inTurns(turns(), scene);
  },
};

/** Gives a file on one machine and a folder on another the same name. That is a conflict: both contents stay. */
const fileAndFolder: MachineKind<{ readonly contents: readonly Content[]; readonly isFileFirst: boolean }> = {
  weight: 2,
  choose: (dice) => ({ contents: [dice.content(), dice.content()], isFileFirst: dice.chance(0.5) }),
  plan({ id, on, contents: [file, inner], isFileFirst }, scene) {
    async function* turns() {
      if (!(yield* comeToRest(scene))) return;
      await act({ id, on, do: "save", name: `plans${id}`, content: file }, scene);
      await act({ id, on: otherThan(on), do: "save", name: `plans${id}/x.txt`, content: inner }, scene);
      yield* scene.machines.run(scene.machines.get(isFileFirst ? on : otherThan(on)), { ms: 3000 });
      yield* restAll(scene);
    }
    return inTurns(turns(), scene);
  },
};

/** Puts a video that does not fit on a machine. It is stuck until there is room, and a small file goes on. */
const smallDisk: MachineKind<{ readonly content: Content }> = {
  weight: 1,
  choose: (dice) => ({ content: dice.shortContent() }),
  plan({ id, on, content }, scene) {
    const { actor, machines, machine, machine: { folder } } = scene;
    const [film, note] = [`film${id}.mp4`, `note${id}.txt`];
    async function* turns() {
      // The copies in `.ring/replaced` would make room.
      if (!(yield* comeToRest(scene)) || folder.replaced.length > 0) return;
      await putInRing(scene, { name: film, content: `large${9000 + id}` });
      await putInRing(scene, { name: note, content });
      yield;
      {
        actor.say(`# ${on} has 20 kB of room for a while`);
        using _ = useSmallDisk(folder.root, 20_000);
        await pass(scene, { on, ms: 130_000 });
      }
      if (folder.files.has(film) || !machine.reportsStuck(film)) machines.noteUnequal(`${film} does not wait on ${on}`);
      if (!folder.files.has(note)) machines.noteUnequal(`${note} waits for ${film} on ${on}`);
      yield* restAll(scene);
    }
    return inTurns(turns(), scene);
  },
};

/** Deletes all files of a folder, and may put an archive in their place. None of them may come back. */
const packAll: MachineKind<{ readonly contents: readonly Content[]; readonly staysEmpty?: true }> = {
  weight: 1,
  choose: (dice) => ({
    contents: Array.from({ length: 11 }, () => dice.shortContent()),
    ...(dice.chance(0.5) && { staysEmpty: true }),
  }),
  plan({ id, on, contents: [archive, ...contents], staysEmpty }, scene) {
    async function* turns() {
      for (const content of contents) await act({ id, on, do: "save", name: `logs${id}/${content}`, content }, scene);
      if (!(yield* comeToRest(scene))) return;
      const { files } = scene.machine.folder;
      if (!staysEmpty) await act({ id, on, do: "save", name: `all${id}.tar`, content: archive }, scene);
      for (const place of files.keys()) await act({ id, on, do: "unlink", place }, scene);
      yield* restAll(scene);
    }
    return inTurns(turns(), scene);
  },
};

/** Replaces a file in the ring, whose servers cannot read its older version while the mirrors follow. */
const loseVersion: MachineKind<{ readonly name: string; readonly content: Content }> = {
  weight: 2,
  choose: (dice, { folder }) => ({ name: dice.pick(folder.files.keys()), content: dice.content() }),
  plan({ name, content }, scene) {
    const { actor, machines, ring } = scene;
    async function* turns() {
      if (!(yield* comeToRest(scene))) return;
      const old = machines.files.get(name)?.content;
      if (old === undefined) return;
      await putInRing(scene, { name, content });
      yield;
      actor.say(`# the servers cannot read ${old} for a while`);
      using stack = new DisposableStack();
      for (const { store } of ring.live) {
        stack.use(
          replaceMethod(
            store,
            "openBody",
            (open) => (sha256) => sha256 === hashOf(old) ? undefined : open.call(store, sha256),
          ),
        );
      }
      for (const on of machineNames) await pass(scene, { on, ms: 3000 });
    }
    return inTurns(turns(), scene);
  },
};

interface MakeRoom {
  readonly contents: readonly Content[];
  /** The file that is saved last: a new one, or the one that the ring has. Without it, the ring has everything. */
  readonly unsent?: "new" | "old";
  /** The step that comes before that save. */
  readonly before?: "stop" | "offline";
  /** Whether the person deletes the folder in the end, instead of taking the line out. */
  readonly deletes: boolean;
}

/** Ignores a folder to make room. The mirror has to say whether the ring has its files, also after a restart. */
const makeSpace: MachineKind<MakeRoom> = {
  weight: 3,
  choose: (dice) => ({
    contents: [dice.content(), dice.content()],
    ...(dice.chance(0.75) && { unsent: dice.oneOf("new", "old") }),
    ...(dice.chance(0.5) && { before: dice.oneOf("stop", "offline") }),
    deletes: dice.chance(0.5),
  }),
  plan(step, scene) {
    const { id, on, contents: [sent = "", content = ""], unsent, before, deletes } = step;
    const { machines, machine } = scene;
    const place = `films${id}/`;
    const expect = (isReported: boolean) => {
      if (!machine.isWorking || machine.unsentNames.some((name) => name.startsWith(place)) === isReported) return;
      machines.noteUnequal(`${on} ${isReported ? "does not report" : "reports"} unsent files in the ignored ${place}`);
    };
    async function* turns() {
      await act({ id, on, do: "save", name: `${place}old.mp4`, content: sent }, scene);
      if (!(yield* comeToRest(scene))) return;
      const { ignored } = machine.folder;
      if (before !== undefined) await act({ id, on, do: before }, scene);
      if (unsent !== undefined) await act({ id, on, do: "save", name: `${place}${unsent}.mp4`, content }, scene);
      await act({ id, on, do: "ignore", places: [...ignored, place] }, scene);
      yield* restAll(scene);
      expect(unsent !== undefined);
      await act({ id, on, do: "stop", isKilled: true }, scene);
      yield* restAll(scene);
      expect(unsent !== undefined);
      await act(deletes ? { id, on, do: "unlink", place } : { id, on, do: "ignore", places: ignored }, scene);
      yield* restAll(scene);
      expect(false);
    }
    return inTurns(turns(), scene);
  },
};

/** Saves photos on a slow line. A small save and a small file of the ring must not wait for them. */
const photos: MachineKind<{ readonly contents: readonly Content[] }> = {
  weight: 2,
  choose: (dice) => ({ contents: [dice.shortContent(), dice.shortContent()] }),
  plan(step, scene) {
    const { id, on, contents: [saved = "", put = ""] } = step;
    const { actor, machines, machine } = scene;
    async function* turns() {
      if (!(yield* comeToRest(scene))) return;
      actor.say(`# each large transfer of ${on} takes 30 s`);
      machine.slowLine = { ms: 30_000, bytesMin: 60_000 };
      for (const number of [1, 2, 3, 4, 5]) {
        const content = `large${1000 * number + id}`;
        await act({ id, on, do: "save", name: `photos${id}/${number}.jpg`, content }, scene);
      }
      yield* machines.run(machine, { ms: 3000 });
      await act({ id, on, do: "save", name: `saved${id}.txt`, content: saved }, scene);
      await putInRing(scene, { name: `put${id}.txt`, content: put });
      yield;
      yield* machines.run(machine, { ms: 3000 });
      const isDone = machines.files.has(`saved${id}.txt`) && machine.folder.typeOf(`put${id}.txt`);
      if (!isDone && machine.isWorking) {
        machines.noteUnequal(`${on} lets small files wait for its photos`);
      }
    }
    return inTurns(turns(), scene);
  },
};

/** The kinds of situations. */
export const situations: Readonly<Record<string, MachineKind>> = {
  apart,
  restoreServer,
  oldFiles,
  fileAndFolder,
  renamePrivate,
  renameFolder,
  renameWhileOff,
  renameInOutage,
  renameEdited,
  replaceShared,
  hideFolder,
  smallDisk,
  renameIgnored,
  packAll,
  database,
  staleDatabase,
  renameDatabase,
  loseVersion,
  makeSpace,
  photos,
  movePlace,
  closedFile,
};
