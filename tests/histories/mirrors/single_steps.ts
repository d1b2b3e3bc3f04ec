/**
 * The steps of the machines. Names are those in the folders, and may lack the folder of the ring. The steps of people
 * take no time: mirrors only move in `run` and `rest`.
 */
import type { Result } from "../actor.ts";
import { skip } from "../clock.ts";
import type { Write } from "../model.ts";
import { type Content, foldersOf, isFolder, isWithin, leafOf, textOf } from "../names.ts";
import type { Step } from "../script.ts";
import type { Plan, Scene } from "../steps/step.ts";
import type { MirrorDice } from "./dice.ts";
import { contentIn, type Copy, dateOfSave, type Folder, ignoreFile, stateFolder, twinOf } from "./folder.ts";
import type { Machine, Stretch } from "./machine.ts";
import type { MachineName, Machines } from "./machines.ts";
import type { Fate } from "./watched_disk.ts";

/** The fields of all steps on one machine. */
export interface OnMachine {
  readonly on: MachineName;
  readonly events?: Fate;
}

/** The scene of a step on one machine. */
export interface MachineScene extends Scene {
  readonly machines: Machines;
  readonly machine: Machine;
}

/** One kind of step, as in `steps/step.ts`. The dice choose the machine and the fate of the events. */
export interface MachineKind<Fields extends object = object> {
  readonly weight: number;
  choose(dice: MirrorDice, machine: Machine): Fields;
  plan(step: Fields & OnMachine & Step, scene: MachineScene): Plan | undefined;
}

const done: Result = { isOk: true, text: "" };

const fateTexts = { late: "come late", twice: "come twice", never: "never come", open: "lack the closing" };

/** A plan that changes nothing in the ring. */
function locally(act: () => void | Promise<void>): Plan {
  const run = async () => {
    await act();
    return done;
  };
  return { isByMirror: true, run };
}

/**
 * A plan that is run again after each change of the ring, until the turns of the mirrors are over. It expects no
 * writes: it only tells the model of files which ones have happened. The rules `saves` and `equal` judge them
 * (`machines.ts`).
 */
export function inTurns(turns: AsyncGenerator<void>, { machines, model, setup }: MachineScene): Plan {
  const writes: Write[] = [];
  let isOver = false;
  const run = async () => {
    const before = machines.files;
    const stopped = machines.all.filter(({ isRunning }) => !isRunning);
    isOver = (await turns.next()).done === true;
    const after = machines.files;
    writes.length = 0;
    for (const local of new Set([...before.keys(), ...after.keys()])) {
      if (before.get(local)?.stamp === after.get(local)?.stamp) continue;
      const name = machines.prefix + local;
      const { content, isByMirror = true } = after.get(local) ?? {};
      // In some situations, the owner changes the ring, too.
      writes.push({ name, content, putBy: isByMirror ? "person" : "either" });
    }
    // A private mirror makes its folder private, unless that has public files.
    const closes = setup.mirrors === "private" && model.privacy.site !== undefined && before.size === 0 &&
      (after.values().some(({ isByMirror }) => isByMirror) || stopped.some(({ isRunning }) => isRunning));
    return closes ? { ...done, privacy: model.privacy.after({ closes: machines.prefix }) } : done;
  };
  const mayClose = setup.mirrors === "private" ? "privateMirror" : undefined;
  return { isByMirror: true, writes, mayClose, run, continues: () => !isOver };
}

/** Adds a command of a person to the transcript. */
function say({ actor }: Scene, { events }: OnMachine, command: string): void {
  actor.say(events === undefined ? command : `${command}    # its events ${fateTexts[events]}`);
}

interface Save {
  readonly name: string;
  readonly content: Content;
  /**
   * `atomic` replaces the file by a new one. `dated` keeps the date, as programs do that remove the place from a photo.
   * `exact` makes a second file if the name is there with another encoding of its accents.
   */
  readonly how?: "atomic" | "dated" | "exact";
  /** Whether the person saves while the mirror is transferring the file, if it does so within a second. */
  readonly isDuring?: true;
}

/** Saves a file. */
export const save: MachineKind<Save> = {
  weight: 30,
  choose(dice, machine) {
    const name = dice.localName(machine);
    const how = dice.oneOf("plain", "plain", "atomic", "dated");
    return {
      name,
      content: how === "dated" ? dice.shortContent() : dice.content(),
      ...(how !== "plain" && { how }),
      ...(!dice.lacks("during") && dice.chance(0.2) && { isDuring: true }),
    };
  },
  plan(step, scene) {
    const { on, name, content, how, events, isDuring } = step;
    const { machines, machine, actor } = scene;
    const { folder } = machine;
    const isPossible = () => folder.canContain(name) && folder.typeOf(name) !== "folder";
    if (!isPossible()) return undefined;
    const write = () => {
      machine.handleAnswer = () => {};
      if (!isPossible()) return;
      const keepsDate = how === "dated" && folder.typeOf(name) === "file";
      const local = how === "exact" ? name : folder.pathOf(name);
      const path = `${on}/${local}`;
      const [first, last] = [how === "atomic" ? `rm -f ${path}; ` : "", keepsDate ? " (same date)" : ""];
      say(scene, step, `${first}echo '[[${content}]]' > ${path}${last}`);
      skip(1);
      const act = () => folder.save(local, { content, isAtomic: how === "atomic", keepsDate });
      machines.change(machine, { act, events });
      machines.noteSaved(content, path);
    };
    if (!isDuring) return locally(write);
    async function* turns() {
      actor.say(`# ${on}: 1 s passes, and the next save comes during a transfer of its file`);
      const handleAnswer = machine.handleAnswer = (request) => {
        const isTransfer = request.type === "GET" || request.type === "PUT";
        if (isTransfer && request.item === machines.prefix + name.normalize()) write();
      };
      yield* machines.run(machine, { ms: 1000 });
      if (machine.handleAnswer === handleAnswer) write();
    }
    return inTurns(turns(), scene);
  },
};

/** Renames a file or a folder. A file may replace another one. */
export const rename: MachineKind<{ readonly place: string; readonly to: string }> = {
  weight: 10,
  choose(dice, machine) {
    const place = dice.localPlace(machine);
    if (isFolder(place)) return { place, to: dice.localFolder() };
    return { place, to: dice.localFolder() + (dice.chance(0.5) ? leafOf(place) : dice.leaf()) };
  },
  plan(step, scene) {
    const { on, place, to, events } = step;
    const { machines, machine } = scene;
    const { folder } = machine;
    const [type, target] = [folder.typeOf(place), to === "" ? "folder" : folder.typeOf(to)];
    const isFree = target === undefined || (target === "file" && type === "file");
    if (type !== (isFolder(place) ? "folder" : "file") || !isFree) return undefined;
    if (!folder.canContain(to) || isWithin(to.normalize(), place)) return undefined;
    return locally(() => {
      say(scene, step, `mv ${on}/${place} ${on}/${to}`);
      machines.change(machine, { act: () => folder.move(place, to), events });
      if (isFolder(place)) machine.renamedFolders.unshift({ from: place, to });
    });
  },
};

/** Folders with the names of temporary files. Mirrors take them, and `ring sync` leaves them out. */
export const oddFolders = ["~arch~/", "#Inbox#/", "1.part/", "~$ budget/"];

/** Gives a folder such a name. */
const renameOddly: typeof rename = {
  weight: 2,
  choose: (dice, { folder }) => ({
    place: dice.pick(foldersOf(folder.files.keys())),
    to: dice.pick(oddFolders),
  }),
  plan: rename.plan,
};

/** Copies a file. A mirror may take the copy for a renamed file. */
const duplicate: MachineKind<{ readonly name: string; readonly to: string }> = {
  weight: 4,
  choose: (dice, { folder }) => ({ name: dice.pick(folder.files.keys()), to: dice.localFolder() + dice.leaf() }),
  plan(step, scene) {
    const { on, name, to, events } = step;
    const { machines, machine } = scene;
    const { folder } = machine;
    if (folder.typeOf(name) !== "file" || folder.typeOf(to) || !folder.canContain(to)) {
      return undefined;
    }
    return locally(() => {
      say(scene, step, `cp ${on}/${name} ${on}/${to}`);
      machines.change(machine, { act: () => folder.duplicate(name, to), events });
    });
  },
};

/** Deletes a file or a folder. Ignored files are only removed to make room: the ring has to keep them. */
export const unlink: MachineKind<{ readonly place: string }> = {
  weight: 10,
  choose: (dice, machine) => ({
    place: machine.folder.ignored.length > 0 && dice.chance(0.6)
      ? dice.pick(machine.folder.ignored)
      : dice.localPlace(machine),
  }),
  plan(step, scene) {
    const { on, place, events } = step;
    const { machines, machine } = scene;
    const { folder } = machine;
    if (folder.typeOf(place) === undefined) return undefined;
    const isKept = (name: string, content: Content) =>
      folder.isIgnored(name) && machines.files.get(name.normalize())?.content === content;
    return locally(() => {
      say(scene, step, `rm -r ${on}/${place}`);
      machines.change(machine, { act: () => folder.remove(place), events, isKept });
    });
  },
};

/** Makes an empty folder. */
const makeFolder: MachineKind<{ readonly place: string }> = {
  weight: 4,
  choose: (dice) => ({ place: `empty${dice.id}/` }),
  plan: (step, scene) =>
    locally(() => {
      const { on, place, events } = step;
      const { machines, machine } = scene;
      say(scene, step, `mkdir ${on}/${place}`);
      machines.change(machine, { act: ({ root }) => Deno.mkdirSync(`${root}/${place}`), events });
      machines.emptyFolders.made.add(place);
      machines.emptyFolders.kept.add(place);
    }),
};

/** Deletes an empty folder. */
const dropFolder: MachineKind<{ readonly place: string }> = {
  weight: 4,
  choose: (dice) => ({ place: dice.pick(dice.machines.emptyFolders.made) }),
  plan(step, scene) {
    const { on, place, events } = step;
    const { machines, machine } = scene;
    if (machine.folder.typeOf(place) === undefined) return undefined;
    return locally(() => {
      say(scene, step, `rmdir ${on}/${place}`);
      machines.change(machine, { act: (folder) => folder.remove(place), events });
      machines.emptyFolders.kept.delete(place);
    });
  },
};

/** Writes `.ringignore`. */
const ignore: MachineKind<{ readonly places: readonly string[] }> = {
  weight: 6,
  choose: (dice, machine) => ({
    places: machine.folder.ignored.length > 0 && dice.chance(0.8) ? [] : [dice.localPlace(machine)],
  }),
  plan: (step, scene) =>
    locally(() => {
      const { on, places, events } = step;
      const lines = places.map((place) => `/${place}\\n`).join("");
      say(scene, step, `printf '${lines}' > ${on}/${ignoreFile}`);
      const { machines, machine } = scene;
      const { folder, lacking, seenLines } = machine;
      const passingLines = machine.passingLines = [...machine.passingLines, ...folder.ignored];
      const covered = [...lacking].filter(([name]) =>
        folder.isIgnored(name) || passingLines.some((line) => isWithin(name, line))
      );
      machines.change(machine, { act: () => folder.ignored = places, events, causesDoubt: true });
      // "A line that the mirror never saw protects nothing": this looks like a deletion beside an unrelated line.
      for (const [name, content] of covered) {
        // If the same lines are back, the mirror doubts all missing files, unless it has seen unrelated lines between.
        const isRelated = (lines: readonly string[]) => lines.some((line) => isWithin(name, line));
        const { glimpsedLines } = machine;
        const isDoubted = glimpsedLines.length === 0 || glimpsedLines.some(isRelated);
        if (places.join() === seenLines.join() && isDoubted) continue;
        if (!folder.isIgnored(name) && !isRelated(seenLines)) machines.release(content);
      }
    }),
};

/** Copies a folder with its state, for a later step. */
const copyFolder: MachineKind = {
  weight: 4,
  choose: () => ({}),
  plan: ({ id, on }, { actor, machines, machine: { folder } }) =>
    folder.typeOf(stateFolder) && locally(() => {
      actor.say(`cp -a ${on} copy${id}`);
      machines.copies.set(id, folder.copy());
    }),
};

interface Restore {
  /** The step that has made the copy, perhaps on another machine. Without it, the folder itself is copied. */
  readonly step?: number;
  /**
   * `over` keeps newer files, `rsync` deletes them, and `new` makes another folder. `bare` does so without the state.
   */
  readonly how: "over" | "rsync" | "new" | "bare";
  /** The file or folder that a new folder lacks, and the file that is cut off there: the copying has ended early. */
  readonly lacks?: string;
  readonly cut?: string;
}

/** Replaces a folder by a copy. Only contents that the ring does not have may get lost by that. */
const restoreFolder: MachineKind<Restore> = {
  weight: 7,
  choose(dice, machine) {
    const step = dice.machines.copies.size > 0 && dice.chance(0.8) ? dice.pick(dice.machines.copies.keys()) : undefined;
    const how = step === undefined ? "new" : dice.oneOf("over", "rsync", "new", "bare");
    const place = how === "new" && dice.chance(0.7) ? dice.localPlace(machine) : undefined;
    const damage = place && (isFolder(place) || dice.chance(0.7) ? { lacks: place } : { cut: place });
    return { how, ...(step && { step }), ...damage };
  },
  plan(step, scene) {
    const { on, how, lacks, cut, events } = step;
    const { machines, machine } = scene;
    const { folder } = machine;
    const whole = step.step === undefined ? folder.copy() : machines.copies.get(step.step);
    if (!whole || !foldersOf(whole.keys()).includes(stateFolder)) return undefined;
    const left = how === "bare" ? stateFolder : lacks;
    const copy = new Map([...whole].filter(([path]) => !left || !isWithin(path, left)));
    if (looksRenamed(whole, { copy, machines })) return undefined;
    const isDraft = (file?: { bytes: Uint8Array }) => file && contentIn(file.bytes).startsWith("draft");
    if (cut !== undefined) {
      if (!isDraft(copy.get(cut))) return undefined;
      const bytes = new TextEncoder().encode(textOf("cut"));
      copy.set(cut, { bytes, modified: dateOfSave() });
    }
    const source = step.step === undefined ? "old" : `copy${step.step}`;
    const commands = {
      over: [`cp -a ${source}/. ${on}`, () => folder.overwrite(copy)],
      rsync: [`rsync -a --delete ${source}/ ${on}`, () => folder.equalize(copy)],
      new: [`mv ${on} old; cp -a ${source} ${on}`, () => folder.replace(copy)],
      bare: [`mv ${on} old; cp -a ${source} ${on}; rm -r ${on}/${stateFolder}`, () => folder.replace(copy)],
    } as const;
    const [command, act] = commands[how];
    const damage = lacks ? ` (ends before ${lacks})` : cut ? ` (ends within ${cut})` : "";
    const isKept = (_: string, content: Content) => machines.files.values().some((file) => file.content === content);
    return locally(async () => {
      // The machine is installed again.
      if (how === "bare") await stop.plan(step, scene)?.run();
      say(scene, step, command + damage);
      machines.change(machine, { act, events, isKept, isRestore: true, causesDoubt: true });
      for (const [path, file] of whole) {
        if (copy.get(path) === file) continue;
        const [name, content] = [path.normalize(), contentIn(file.bytes)];
        // The name in its other encoding takes the place of the file, as a new file would.
        if (!copy.has(path) && copy.has(twinOf(path))) machines.release(content);
        // If an earlier copy has cut the file off, the folder still lacks the whole one.
        else if (isKept(name, content) || !machine.lacking.has(name)) {
          machine.lacking.set(name, content);
        }
      }
    });
  },
};

/** Whether a copy lacks a file, and has an unsent duplicate of it. A rename would leave exactly the same folder. */
function looksRenamed(whole: Copy, { copy, machines }: { copy: Copy; machines: Machines }): boolean {
  const files = [...whole].filter(([path]) => !isWithin(path, stateFolder))
    .map(([path, { bytes }]) => ({ path, content: contentIn(bytes) }));
  const lacked = new Set(files.flatMap(({ path, content }) => copy.has(path) ? [] : content));
  return files.some(({ path, content }) =>
    copy.has(path) && lacked.has(content) && machines.files.get(path.normalize())?.content !== content
  );
}

interface CopyBack {
  /** The step that has made the copy. */
  readonly step: number;
  /** The folder that is deleted first, and alone comes back, as from an archive. */
  readonly place?: string;
}

/** Copies older files back with their dates, and without the state. These are saves like any other. */
const copyBack: MachineKind<CopyBack> = {
  weight: 6,
  choose(dice, { folder }) {
    const step = dice.pick(dice.machines.copies.keys());
    return dice.chance(0.5) ? { step } : { step, place: dice.pick(foldersOf(folder.files.keys())) };
  },
  plan(step, scene) {
    const { on, place, events } = step;
    const { machines, machine } = scene;
    const isChosen = (path: string) => isWithin(path, place ?? "") && !isWithin(path, stateFolder);
    const files = [...machines.copies.get(step.step) ?? []].filter(([path]) => isChosen(path));
    if (files.length === 0) return undefined;
    const act = (folder: Folder) => {
      if (place !== undefined) folder.remove(place);
      folder.overwrite(new Map(files.map(([path, file]) => [folder.pathOf(path), file])));
    };
    return locally(() => {
      const source = `copy${step.step}`;
      say(scene, step, place ? `rm -r ${on}/${place}; tar xf ${source}.tar ${place}` : `cp -a ${source}/* ${on}`);
      const rules = machine.folder.ignored.join();
      machines.change(machine, { act, events, isRestore: true });
      // New rules let a mirror doubt missing files.
      if (machine.folder.ignored.join() !== rules) machines.change(machine, { act() {}, events, causesDoubt: true });
    });
  },
};

/** Saves a file with the name of an unfinished download. It stays on its machine. */
const unfinished: MachineKind<Save> = {
  weight: 2,
  choose: (dice) => ({ name: `download${dice.id}.part`, content: dice.content() }),
  plan: save.plan,
};

/** Saves a file whose name differs from another one only by the encoding of an accent. */
const twin: MachineKind<Save> = {
  weight: 10,
  choose: (dice, { folder }) => ({
    name: dice.pick(folder.filesByPath.keys().map(twinOf).filter((name) => twinOf(name) !== name)),
    content: dice.content(),
    how: "exact",
  }),
  plan: save.plan,
};

/** Keeps a file open, and writes it every few seconds. The mirror has to send it, or to report it as stuck. */
const keepWriting: MachineKind<{ readonly name: string; readonly contents: readonly Content[] }> = {
  weight: 2,
  choose: (dice, machine) => ({
    name: dice.localName(machine),
    contents: Array.from({ length: 5 }, () => dice.content()),
  }),
  plan(step, scene) {
    const { on, name, contents } = step;
    const { machines, machine } = scene;
    const isAble = () => machine.isWorking && machine.isOnline && !machine.slowLine && !machine.folder.isIgnored(name);
    // A public mirror leaves out new hidden files.
    if (!isAble() || (scene.setup.mirrors !== "private" && leafOf(name).startsWith("."))) return undefined;
    async function* turns() {
      // The mirror may still have to connect, or to find its folder.
      yield* machines.run(machine, { ms: 20_000 });
      for (const content of contents) {
        const plan = save.plan({ ...step, content, events: "open" }, scene);
        if (plan === undefined) return;
        await plan.run();
        scene.actor.say(`# ${on}: 6 s pass`);
        yield* machines.run(machine, { ms: 6000 });
      }
      const isSent = machines.files.values().some(({ content }) => contents.includes(content));
      if (isSent || !isAble() || machine.reportsStuck(name)) return;
      machines.noteUnequal(`${on} does not report that ${name} stays open`);
    }
    return inTurns(turns(), scene);
  },
};

/** Deletes the state of a mirror. */
const dropState: MachineKind = {
  weight: 1,
  choose: () => ({}),
  plan: (step, scene) =>
    locally(() => {
      say(scene, step, `rm -rf ${step.on}/${stateFolder}`);
      const act = () => scene.machine.folder.remove(stateFolder);
      scene.machines.change(scene.machine, { act, events: step.events, causesDoubt: true });
    }),
};

/** Starts a mirror. A private one may close its folder. */
const start: MachineKind = {
  weight: 20,
  choose: () => ({}),
  plan: (_, { machines, machine }) =>
    machine.isRunning ? undefined : { ...locally(() => machines.start(machine)), mayClose: "privateMirror" },
};

/** Ends a mirror. */
const stop: MachineKind<{ readonly isKilled?: true }> = {
  weight: 6,
  choose: (dice) => dice.chance(0.4) ? { isKilled: true } : {},
  plan: ({ on, isKilled }, { actor, machine }) =>
    !machine.isRunning ? undefined : locally(async () => {
      actor.say(`kill ${isKilled ? "-KILL " : ""}%?${on}`);
      await machine.stop({ isKilled });
    }),
};

/** Takes a machine off the network: now, or when the ring has carried out the next write of its mirror. */
const offline: MachineKind<{ readonly losesAnswer?: true }> = {
  weight: 4,
  choose: (dice) => dice.chance(0.6) ? { losesAnswer: true } : {},
  plan: ({ on, losesAnswer }, { actor, machine }) =>
    !machine.isOnline ? undefined : locally(() => {
      actor.say(`# ${on} goes offline${losesAnswer ? " before the answer to its next write" : ""}`);
      machine.isOnline = losesAnswer === true;
      machine.handleAnswer = (request) => {
        const isWrite = request.type === "PUT" ? !request.beside : request.type === "CHANGE";
        if (isWrite || request.type === "DELETE") machine.isOnline = false;
      };
    }),
};

const online: MachineKind = {
  weight: 16,
  choose: () => ({}),
  plan: (_, scene) => scene.machine.isOnline ? undefined : locally(() => connect(scene.machine, scene)),
};

function connect(machine: Machine, { actor }: Scene): void {
  if (!machine.isOnline) actor.say(`# ${machine.name} is online again`);
  machine.isOnline = true;
  machine.handleAnswer = () => {};
}

/** Lets time pass on one machine, while the others stand still. */
const run: MachineKind<Stretch> = {
  weight: 22,
  choose: (dice) => ({
    ms: dice.pick([100, 1000, 1000, 3000, 3000, 12_000, 40_000]),
    ...(dice.chance(0.2) && { isDeaf: true }),
  }),
  plan(step, scene) {
    const { on, ms, isDeaf } = step;
    if (!scene.machine.isRunning) return undefined;
    async function* turns() {
      say(scene, step, `# ${on}: ${ms / 1000} s pass${isDeaf ? " without news of the ring" : ""}`);
      yield* scene.machines.run(scene.machine, step);
    }
    return inTurns(turns(), scene);
  },
};

/** Lets the mirrors run until all is done. With `isAll`, first starts all of them, and connects all machines. */
const rest: MachineKind<{ readonly isAll?: true }> = {
  weight: 7,
  choose: (dice) => dice.isFirstOrLast || dice.chance(0.2) ? { isAll: true } : {},
  plan: ({ isAll }, scene) => inTurns(isAll ? restAll(scene) : restRunning(scene), scene),
};

export async function* restAll(scene: MachineScene): AsyncGenerator<void> {
  for (const machine of scene.machines.all) {
    connect(machine, scene);
    if (!machine.isRunning) await scene.machines.start(machine);
  }
  yield* restRunning(scene);
}

async function* restRunning({ actor, machines }: MachineScene): AsyncGenerator<void> {
  actor.say("# some minutes pass on all machines");
  yield* machines.rest();
}

/** Lets each transfer of a machine take some time from now on, until all rest. */
const slowLine: MachineKind<{ readonly ms: number }> = {
  weight: 6,
  choose: (dice) => ({ ms: dice.pick([500, 2500, 8000]) }),
  plan: ({ on, ms }, { actor, machine }) =>
    locally(() => {
      actor.say(`# each transfer of ${on} takes ${ms / 1000} s`);
      machine.slowLine = { ms, bytesMin: 0 };
    }),
};

/** The kinds of single steps. */
export const singleKinds: Readonly<Record<string, MachineKind>> = {
  save,
  rename,
  renameOddly,
  unlink,
  makeFolder,
  dropFolder,
  ignore,
  copyFolder,
  restoreFolder,
  dropState,
  copyBack,
  duplicate,
  unfinished,
  twin,
  keepWriting,
  slowLine,
  start,
  stop,
  offline,
  online,
  run,
  rest,
};
