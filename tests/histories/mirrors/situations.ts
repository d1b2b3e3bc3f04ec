/**
 * Steps that play a whole situation. Each begins when all mirrors are equal with the ring, and so knows what has to
 * follow.
 */
import { cpSync } from "node:fs";
import { isConflictCopy } from "../../../lib/protocol/records/excluded_names.ts";
import { replaceMethod } from "../../server/double.ts";
import { type Content, encodePath, hashOf, textOf } from "../names.ts";
import { visitors } from "../people.ts";
import type { Step } from "../script.ts";
import type { Server } from "../servers.ts";
import { NoChoice } from "../steps/step.ts";
import { type MachineName, machineNames } from "./machines.ts";
import { inTurns, type MachineKind, type MachineScene, type OnMachine, restAll, singleKinds } from "./single_steps.ts";
import { useSmallDisk } from "./small_disk.ts";
import type { Fate } from "./watched_disk.ts";

/** Lets all mirrors rest. Returns whether they are equal with the ring then. */
async function* comeToRest(scene: MachineScene): AsyncGenerator<void, boolean> {
  yield* restAll(scene);
  return scene.machines.all.every(({ isUntouched, isWorking }) => isUntouched && isWorking);
}

/** Carries out a step of a person. */
async function act<Fields extends Step & OnMachine>(step: Fields, scene: MachineScene): Promise<void> {
  const machine = scene.machines.get(step.on);
  await singleKinds[step.do]?.plan(step, { ...scene, machine })?.run();
}

/** Lets time pass on one machine. The model of the ring follows later. */
async function pass({ machines }: MachineScene, { on, ms }: { on: MachineName; ms: number }): Promise<void> {
  await Array.fromAsync(machines.run(machines.get(on), { ms }));
}

/** Lets the owner save a file in the ring. `name` is that in the folders. */
async function putInRing(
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

/** The machine that is not this one. */
function otherThan(on: MachineName): MachineName {
  return on === "laptop" ? "desktop" : "laptop";
}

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

interface RenamePrivate {
  readonly contents: readonly Content[];
  /** Whether the owner has closed the folder of the file, instead of the file. */
  readonly isInFolder: boolean;
  /** `off` stops the mirror meanwhile. With `away`, the file is outside the mirror for some minutes. */
  readonly how?: "off" | "away";
  /** The fate of the events for its old name. */
  readonly fate?: Fate;
}

/** Renames and changes a private file in a public mirror. No stranger may read it, and the mirror has to say why. */
const renamePrivate: MachineKind<RenamePrivate> = {
  weight: 5,
  choose: (dice) => ({
    contents: [dice.content(), dice.content()],
    isInFolder: dice.chance(0.4),
    ...(dice.chance(0.5) && { how: dice.oneOf("off", "away") }),
    ...(dice.chance(0.4) && { fate: dice.oneOf("late", "never") }),
  }),
  plan(step, scene) {
    const { id, on, contents: [first, changed], isInFolder, how, fate } = step;
    const { actor, machines, machine, ring, setup } = scene;
    // With a site folder, only the place of a file says who reads it.
    if (setup.mirrors === "private" || setup.site !== undefined) return undefined;
    const [folder, to] = [`diary${id}/`, `memo${id}.md`];
    const name = `${folder}secret.txt`;
    async function* turns() {
      await act({ id, on, do: "save", name, content: first }, scene);
      if (!(yield* comeToRest(scene))) return;
      const wasPublic = (await ring.at(0).get(visitors.stranger, encodePath(machines.prefix + name))).status === 200;
      if (!(await actor.ring("private", machines.prefix + (isInFolder ? folder : name))).isOk) return;
      machines.lookAtRing({ isByMirror: true });
      yield;
      if (!(yield* comeToRest(scene))) return;
      if (how === "off") await act({ id, on, do: "stop" }, scene);
      const printed = how === "off" ? 0 : machine.output.length;
      await act({ id, on, do: "unlink", place: name, events: fate }, scene);
      if (how === "away") yield* restAll(scene);
      await act({ id, on, do: "save", name: to, content: changed }, scene);
      for await (const _ of restAll(scene)) {
        const { status } = await ring.at(0).get(visitors.stranger, encodePath(machines.prefix + to));
        if (status === 200) machines.noteUnequal(`${on} has published ${to}, while the private ${name} is missing`);
        yield;
      }
      if (wasPublic && !machine.output.includes("private", printed)) {
        machines.noteUnequal(`${on} does not say that ${to} is private`);
      }
    }
    return { ...inTurns(turns(), scene), hasSeveralCommands: true };
  },
};

/**
 * Renames a folder with a hidden file. On another machine, it has permissions of its own and a file that takes no part.
 */
const renameFolder: MachineKind<{ readonly contents: readonly Content[]; readonly isInRing: boolean }> = {
  weight: 3,
  choose: (dice) => ({ contents: [dice.content(), dice.content()], isInRing: dice.chance(0.3) }),
  plan(step, scene) {
    const { id, on, contents: [plain = "", hidden = ""], isInRing } = step;
    const { actor, machines } = scene;
    const [from, to] = [`box${id}/`, `crate${id}/`];
    const other = machines.get(otherThan(on));
    const { root } = other.folder;
    async function* turns() {
      if (!(yield* comeToRest(scene))) return;
      await putInRing(scene, { name: `${from}a.txt`, content: plain });
      await putInRing(scene, { name: `${from}.hidden`, content: hidden });
      yield;
      if (!(yield* comeToRest(scene)) || other.folder.typeOf(from) !== "folder") return;
      actor.say(`chmod 700 ${other.name}/${from}; touch ${other.name}/${from}.DS_Store`);
      Deno.chmodSync(`${root}/${from}`, 0o700);
      Deno.writeTextFileSync(`${root}/${from}.DS_Store`, "");
      if (isInRing) await actor.ring("move", machines.prefix + from, machines.prefix + to);
      else await act({ id, on, do: "rename", place: from, to }, scene);
      machines.lookAtRing({ isByMirror: true });
      yield;
      yield* restAll(scene);
      // A private mirror uploads nothing while its folder of the ring is public.
      const isSent = machines.get(on).isWorking;
      const isKept = other.folder.typeOf(`${to}.DS_Store`) !== undefined &&
        ((Deno.statSync(`${root}/${to}`).mode ?? 0) & 0o777) === 0o700;
      if (isSent && !isKept) {
        machines.noteUnequal(`${other.name} has made ${to} again, and not renamed it`);
      }
      if (isSent && !machines.files.has(`${to}.hidden`)) {
        machines.noteUnequal(`${to} lacks its hidden file`);
      }
      // Later steps know no files that stay behind.
      for (const folder of [from, to]) other.folder.remove(`${folder}.DS_Store`);
      machines.destroyed.accept(other);
      await act({ id, on, do: "unlink", place: `${to}.hidden` }, scene);
      yield* restAll(scene);
    }
    return inTurns(turns(), scene);
  },
};

/**
 * One machine renames a folder, and another changes it. One of them is off meanwhile. The changes have to arrive under
 * the new name.
 */
const renameWhileOff: MachineKind<{ readonly contents: readonly Content[]; readonly isRenamerOff?: true }> = {
  weight: 3,
  choose: (dice) => ({
    contents: Array.from({ length: 4 }, () => dice.content()),
    ...(dice.chance(0.5) && { isRenamerOff: true }),
  }),
  plan({ id, on, contents, isRenamerOff }, scene) {
    const { machines } = scene;
    const [from, to] = [`thesis${id}/`, `book${id}/`];
    const save = (index: number) =>
      act({ id, on, do: "save", name: `${from}${index % 3}`, content: contents[index] }, scene);
    async function* turns() {
      for (const index of [0, 1, 2]) await save(index);
      if (!(yield* comeToRest(scene))) return;
      await act({ id, on: isRenamerOff ? otherThan(on) : on, do: "stop" }, scene);
      await act({ id, on: otherThan(on), do: "rename", place: from, to }, scene);
      yield* machines.rest();
      await save(3);
      await act({ id, on, do: "unlink", place: `${from}1` }, scene);
      yield* machines.rest();
      if (yield* comeToRest(scene)) {
        expectInRing(scene, { [`${from}0`]: undefined, [`${to}0`]: contents[3], [`${to}1`]: undefined });
      }
    }
    return inTurns(turns(), scene);
  },
};

/**
 * Renames a folder, deletes one of its files, and edits all others, while two mirrors are off. The edited files keep
 * their past, the new name never has the deleted one, and the other machine renames its folder. With `isShared`,
 * a key reads the new name, which must then get no older content.
 */
const renameEdited: MachineKind<{ readonly contents: readonly Content[]; readonly isShared?: true }> = {
  weight: 3,
  choose: (dice) => ({
    contents: Array.from({ length: 3 }, () => dice.content()),
    ...(dice.chance(0.3) && { isShared: true }),
  }),
  plan({ id, on, contents: [first = "", deleted = "", edited], isShared }, scene) {
    const { actor, machines, ring } = scene;
    const [from, to] = [`sketch${id}/`, `work${id}/`];
    const other = machines.get(otherThan(on));
    const hasHad = (name: string, content: Content) =>
      ring.at(0).store.versions({ name: machines.prefix + name, limit: 10 }).some((one) =>
        one.sha256 === hashOf(content)
      );
    async function* turns() {
      await act({ id, on, do: "save", name: `${from}edited`, content: first }, scene);
      await act({ id, on, do: "save", name: `${from}deleted`, content: deleted }, scene);
      if (!(yield* comeToRest(scene)) || other.folder.typeOf(from) !== "folder") return;
      for (const off of [on, otherThan(on)]) await act({ id, on: off, do: "stop" }, scene);
      actor.say(`touch ${other.name}/${from}.DS_Store`);
      Deno.writeTextFileSync(`${other.folder.root}/${from}.DS_Store`, "");
      await act({ id, on, do: "rename", place: from, to }, scene);
      await act({ id, on, do: "save", name: `${to}edited`, content: edited }, scene);
      await act({ id, on, do: "unlink", place: `${to}deleted` }, scene);
      // With a site folder, a key gains nothing from a public file.
      const hasKey = isShared === true && scene.setup.mirrors === "private" &&
        (await actor.ring("key", "add", `key${id}`, "--read", machines.prefix + to)).isOk;
      await act({ id, on, do: "start" }, scene);
      if (hasKey) {
        await pass(scene, { on, ms: 45_000 });
        await actor.ring("key", "remove", `key${id}`);
        yield;
      }
      yield* machines.rest();
      if (yield* comeToRest(scene)) {
        expectInRing(scene, { [`${to}edited`]: edited, [`${to}deleted`]: undefined });
        if (hasHad(`${to}edited`, first) === hasKey) {
          machines.noteUnequal(`${to}edited has ${hasKey ? "shown" : "lost"} its past`);
        }
        if (hasHad(`${to}deleted`, deleted)) machines.noteUnequal(`${to} has had a deleted file`);
        if (!hasKey && other.folder.typeOf(from)) machines.noteUnequal(`${other.name} has not renamed ${from}`);
      }
      // Later steps know no files that stay behind.
      for (const folder of [from, to]) other.folder.remove(`${folder}.DS_Store`);
      machines.destroyed.accept(other);
    }
    return inTurns(turns(), scene);
  },
};

/** Renames a folder to an ignored name, which the mirror has to report. */
const hideFolder: MachineKind<{ readonly content: Content }> = {
  weight: 1,
  choose: (dice) => ({ content: dice.content() }),
  plan({ id, on, content }, scene) {
    const { machines, machine } = scene;
    const [from, to] = [`bills${id}/`, `attic${id}/`];
    async function* turns() {
      const { ignored } = machine.folder;
      await act({ id, on, do: "save", name: `${from}1`, content }, scene);
      await act({ id, on, do: "ignore", places: [...ignored, to] }, scene);
      if (!(yield* comeToRest(scene))) return;
      await act({ id, on, do: "rename", place: from, to }, scene);
      yield* restAll(scene);
      if (machine.isWorking && !machine.unsentNames.includes(`${to}1`)) machines.noteUnequal(`${on} hides ${to}`);
      await act({ id, on, do: "ignore", places: ignored }, scene);
      yield* restAll(scene);
    }
    return inTurns(turns(), scene);
  },
};

/** Puts a film that does not fit on a machine. It is stuck until there is room, and a small file goes on. */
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

/**
 * Renames a folder with an ignored file, and deletes a file beside a new line of `.ringignore` that does not cover it.
 */
const renameIgnored: MachineKind<{ readonly contents: readonly Content[] }> = {
  weight: 2,
  choose: (dice) => ({ contents: Array.from({ length: 3 }, () => dice.content()) }),
  plan({ id, on, contents: [kept, culled, raw] }, scene) {
    const [from, to] = [`shoot${id}/`, `album${id}/`];
    async function* turns() {
      await act({ id, on, do: "save", name: `${from}kept`, content: kept }, scene);
      await act({ id, on, do: "save", name: `${from}culled`, content: culled }, scene);
      if (!(yield* comeToRest(scene))) return;
      const { ignored } = scene.machine.folder;
      await act({ id, on, do: "ignore", places: [...ignored, `${from}raw`] }, scene);
      await act({ id, on, do: "unlink", place: `${from}culled` }, scene);
      await act({ id, on, do: "save", name: `${from}raw`, content: raw }, scene);
      yield* restAll(scene);
      await act({ id, on, do: "rename", place: from, to }, scene);
      yield* restAll(scene);
      expectInRing(scene, { [`${to}kept`]: kept, [`${to}culled`]: undefined, [`${to}raw`]: undefined });
      await act({ id, on, do: "ignore", places: ignored }, scene);
      yield* restAll(scene);
      expectInRing(scene, { [`${to}raw`]: raw });
    }
    return inTurns(turns(), scene);
  },
};

/** Replaces all files of a folder by one archive. The folder is never empty, so none of them may come back. */
const packAll: MachineKind<{ readonly contents: readonly Content[] }> = {
  weight: 1,
  choose: (dice) => ({ contents: Array.from({ length: 11 }, () => dice.shortContent()) }),
  plan({ id, on, contents: [archive, ...contents] }, scene) {
    async function* turns() {
      for (const content of contents) await act({ id, on, do: "save", name: `logs${id}/${content}`, content }, scene);
      if (!(yield* comeToRest(scene))) return;
      const { files } = scene.machine.folder;
      await act({ id, on, do: "save", name: `all${id}.tar`, content: archive }, scene);
      for (const place of files.keys()) await act({ id, on, do: "unlink", place }, scene);
      yield* restAll(scene);
    }
    return inTurns(turns(), scene);
  },
};

/** Checks some files of the ring, unless a mirror waits; `undefined` stands for none. */
function expectInRing({ machines }: MachineScene, files: Readonly<Record<string, Content | undefined>>): void {
  for (const [name, content] of machines.all.every(({ isWorking }) => isWorking) ? Object.entries(files) : []) {
    const found = machines.files.get(name)?.content;
    if (found !== content) {
      machines.noteUnequal(`the ring has ${found ?? "nothing"} as ${name}, and not ${content ?? "nothing"}`);
    }
  }
}

/**
 * Opens a database on one machine, which writes a log, and changes it on another. The log must never meet the other
 * database, and the open one must stay as it is. The fourth content is a later log from elsewhere. With a fifth, the
 * program closes it at the end.
 */
const database: MachineKind<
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
const staleDatabase: MachineKind<{ readonly contents: readonly Content[]; readonly isOff: boolean }> = {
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
const renameDatabase: MachineKind<{ readonly contents: readonly Content[]; readonly isAlone: boolean }> = {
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
const makeRoom: MachineKind<MakeRoom> = {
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

/** Renames the mirrored folder in the ring, and back. No machine may lose a file meanwhile. */
const movePlace: MachineKind = {
  weight: 2,
  choose: () => ({}),
  plan({ id, on }, scene) {
    const { actor, machines, machine } = scene;
    if (machines.prefix === "") return undefined;
    const move = async (from: string, to: string) => {
      const { isOk } = await actor.ring("move", from, to);
      machines.lookAtRing({ isByMirror: true });
      return isOk;
    };
    async function* turns() {
      if (!(yield* comeToRest(scene))) return;
      const { size } = machine.folder.files;
      if (!await move(machines.prefix, `moved${id}/`)) return;
      await pass(scene, { on, ms: 12_000 });
      if (machine.folder.files.size < size) machines.noteUnequal(`${on} has emptied its folder`);
      await move(`moved${id}/`, machines.prefix);
      yield;
      yield* restAll(scene);
    }
    return { ...inTurns(turns(), scene), hasSeveralCommands: true };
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
  renameEdited,
  hideFolder,
  smallDisk,
  renameIgnored,
  packAll,
  database,
  staleDatabase,
  renameDatabase,
  loseVersion,
  makeRoom,
  photos,
  movePlace,
};
