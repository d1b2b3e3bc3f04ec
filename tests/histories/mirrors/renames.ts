/** The situations in which a file or a folder is renamed (`situations.ts`). */
import { type Content, encodePath, hashOf } from "../names.ts";
import { type Person, visitors } from "../people.ts";
import { followLink } from "../steps/access.ts";
import { act, comeToRest, expectInRing, otherThan, pass, putInRing } from "./scenes.ts";
import { inTurns, type MachineKind, restAll } from "./single_steps.ts";
import type { Fate } from "./watched_disk.ts";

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
export const renamePrivate: MachineKind<RenamePrivate> = {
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
    const closed = machines.prefix + (isInFolder ? folder : name);
    async function* turns() {
      await act({ id, on, do: "save", name, content: first }, scene);
      if (!(yield* comeToRest(scene))) return;
      const wasPublic = (await ring.at(0).get(visitors.stranger, encodePath(machines.prefix + name))).status === 200;
      if (!(await actor.ring("private", closed)).isOk) return;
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
        machines.noteUnequal(`${on} does not say why ${to} waits`);
      }
    }
    return { ...inTurns(turns(), scene), closesMeanwhile: closed, hasSeveralCommands: true };
  },
};

/**
 * Renames a folder with a hidden file. On another machine, it has permissions of its own and a file that takes no part.
 */
export const renameFolder: MachineKind<{ readonly contents: readonly Content[]; readonly isInRing: boolean }> = {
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
      actor.say(`touch ${other.name}/${from}.DS_Store`);
      machines.chmod(other, { name: from, mode: 0o700 });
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
export const renameWhileOff: MachineKind<{ readonly contents: readonly Content[]; readonly isRenamerOff?: true }> = {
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
 * One machine renames a folder while the line of another is down. That one saves a new or an old file there before its
 * connection has timed out. The save has to arrive under the new name.
 */
export const renameInOutage: MachineKind<{ readonly contents: readonly Content[]; readonly isNew?: true }> = {
  weight: 2,
  choose: (dice) => ({
    contents: Array.from({ length: 3 }, () => dice.content()),
    ...(dice.chance(0.5) && { isNew: true }),
  }),
  plan({ id, on, contents, isNew }, scene) {
    const { actor, machines, machine } = scene;
    const [from, to, saved] = [`notes${id}/`, `paper${id}/`, isNew ? "2" : "0"];
    async function* turns() {
      for (const index of [0, 1]) {
        await act({ id, on, do: "save", name: `${from}${index}`, content: contents[index] }, scene);
      }
      if (!(yield* comeToRest(scene))) return;
      {
        actor.say(`# the line of ${on} is down for 12 s, and its connection gets no error`);
        using _ = machine.dropWatch();
        await act({ id, on: otherThan(on), do: "rename", place: from, to }, scene);
        yield* machines.run(machines.get(otherThan(on)), { ms: 12_000 });
        yield* machines.run(machine, { ms: 12_000 });
        await act({ id, on, do: "save", name: from + saved, content: contents[2] }, scene);
        yield* machines.run(machine, { ms: 5000 });
      }
      if (yield* comeToRest(scene)) expectInRing(scene, { [from + saved]: undefined, [to + saved]: contents[2] });
    }
    return inTurns(turns(), scene);
  },
};

/**
 * Renames a folder, deletes one of its files, and edits all others, while two mirrors are off. The edited files keep
 * their past, the new name never has the deleted one, and the other machine renames its folder. With `isShared`,
 * a key reads the new name, which must then get no older content.
 */
export const renameEdited: MachineKind<{ readonly contents: readonly Content[]; readonly isShared?: true }> = {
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
      machines.chmod(other, { name: `${from}edited`, mode: 0o640 });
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
        const mode = other.folder.typeOf(`${to}edited`) && Deno.statSync(`${other.folder.root}/${to}edited`).mode;
        if (!hasKey && mode !== 0o100640) machines.noteUnequal(`${to}edited has lost its mode on ${other.name}`);
      }
      // Later steps know no files that stay behind.
      for (const folder of [from, to]) other.folder.remove(`${folder}.DS_Store`);
      machines.destroyed.accept(other);
    }
    return inTurns(turns(), scene);
  },
};

interface ReplaceShared {
  readonly contents: readonly Content[];
  /** The fate of the shared folder. With `kept`, only its file is deleted. */
  readonly old: "deleted" | "renamed" | "kept";
  /** Whether the new file has the name of the old one. */
  readonly isSameName?: true;
  readonly isOff?: true;
}

/** Saves a file under the name of a shared folder. The guest may read it only if the folder is still the same. */
export const replaceShared: MachineKind<ReplaceShared> = {
  weight: 3,
  choose: (dice) => ({
    contents: [dice.content(), dice.content()],
    old: dice.oneOf("deleted", "renamed", "kept"),
    ...(dice.chance(0.5) && { isSameName: true }),
    ...(dice.chance(0.7) && { isOff: true }),
  }),
  plan({ id, on, contents: [first, second], old, isSameName, isOff }, scene) {
    const { actor, machines, ring, setup } = scene;
    if (setup.mirrors !== "private") return undefined;
    const [folder, renamed, key] = [`trip${id}/`, `past${id}/`, `guest${id}`];
    const name = folder + (isSameName ? "1" : "2");
    const server = ring.at(0);
    const isReadBy = async (person: Person, file: string) =>
      (await server.get(person, encodePath(machines.prefix + file))).status === 200;
    async function* turns() {
      await act({ id, on, do: "save", name: `${folder}1`, content: first }, scene);
      // The mirrored folder may be public.
      if (!(yield* comeToRest(scene)) || await isReadBy(visitors.stranger, `${folder}1`)) return;
      const { isOk, text } = await actor.ring("key", "add", key, "--link", "--read", machines.prefix + folder);
      if (!isOk) return;
      const guest: Person = { ...visitors.stranger, name: key, link: /_ring\/\S+/.exec(text)?.[0] ?? "" };
      await followLink(server, guest);
      if (!await isReadBy(guest, `${folder}1`)) machines.noteUnequal(`the link does not open ${folder}`);
      if (isOff) await act({ id, on, do: "stop" }, scene);
      if (old === "renamed") await act({ id, on, do: "rename", place: folder, to: renamed }, scene);
      if (old === "deleted") await act({ id, on, do: "unlink", place: folder }, scene);
      await act({ id, on, do: "save", name, content: second }, scene);
      if (old === "kept" && !isSameName) await act({ id, on, do: "unlink", place: `${folder}1` }, scene);
      if (isOff) await act({ id, on, do: "start" }, scene);
      await pass(scene, { on, ms: 45_000 });
      if (await isReadBy(guest, name) !== (old === "kept")) {
        machines.noteUnequal(`the link to ${folder} ${old === "kept" ? "has ended" : "opens another folder"}`);
      }
      if (old === "renamed" && !await isReadBy(guest, `${renamed}1`)) {
        machines.noteUnequal(`the link has not followed ${folder} to ${renamed}`);
      }
      await actor.ring("key", "remove", key);
      machines.lookAtRing({ isByMirror: true });
      yield;
      yield* restAll(scene);
    }
    return { ...inTurns(turns(), scene), hasSeveralCommands: true };
  },
};

/** Renames a folder to an ignored name, which the mirror has to report. */
export const hideFolder: MachineKind<{ readonly content: Content }> = {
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

/**
 * Renames a folder with an ignored file, and deletes a file beside a new line of `.ringignore` that does not cover it.
 */
export const renameIgnored: MachineKind<{ readonly contents: readonly Content[] }> = {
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

/** Renames the mirrored folder in the ring, and back. No machine may lose a file meanwhile. */
export const movePlace: MachineKind = {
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
