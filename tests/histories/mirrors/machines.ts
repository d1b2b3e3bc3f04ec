/**
 * The model of mirrors: three machines whose people save, rename and delete files in real folders. It does not say what
 * a mirror has to do, only what must never happen:
 *
 * 1. A saved content disappears, although no person has replaced or deleted it. Each save has a new content. It has to
 *    be a file in the ring or in a folder: a version is not enough, as it ends. And a mirror changes no file of the
 *    ring unless its person has changed the folder: so no deleted or purged file comes back.
 * 2. A mirror says that it is equal with the ring, and is not. After a rest, that also holds for what it has said
 *    earlier, and its report names exactly the files that stay behind.
 * 3. A mirror destroys the last copy of a content, even of a purged or deleted one (`destroyed_contents.ts`).
 * 4. A mirror takes back the last action of a person, without a change by somebody else or a doubt (`last_actions.ts`).
 *
 * One mirror runs at a time, in virtual time (`mirror_process.ts`), with the events that the history chooses
 * (`watched_disk.ts`).
 */
import { existsSync } from "node:fs";
import { isConflictCopy } from "../../../lib/file_kinds/excluded_names.ts";
import { isInternalFile } from "../../../lib/protocol/records/name.ts";
import { isMirrorCommand, originOf } from "../../../lib/protocol/records/origin.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { replaceMethod } from "../../server/double.ts";
import { type Content, contentOf, isWithin, passwordIn } from "../names.ts";
import type { Setup } from "../script.ts";
import type { Ring } from "../servers.ts";
import { changedNames, type View } from "../view.ts";
import { DestroyedContents } from "./destroyed_contents.ts";
import { EmptyFolders } from "./empty_folders.ts";
import { type Copy, type Folder, twinOf } from "./folder.ts";
import { changedPlaces, LastActions } from "./last_actions.ts";
import { Machine, type MirroredRing, type RingFiles, type Stretch } from "./machine.ts";
import { MirrorProcess } from "./mirror_process.ts";
import type { Fate } from "./watched_disk.ts";

export const machineNames = ["laptop", "desktop", "nas"] as const;

export type MachineName = (typeof machineNames)[number];

/** The folder of the ring that is mirrored, unless the whole ring is. */
export const mirroredFolder = "aaa/";

/** After this time a mirror has found every change, also without an event, and has tried again after a failure. */
const restMs = 130_000;

/** How often each mirror may rest until no other one changes the ring any more. */
const roundsMax = 12;

/** The findings of the model of mirrors. */
export interface MirrorFindings {
  readonly lost: readonly string[];
  readonly unequal: readonly string[];
  readonly wrongModes: readonly string[];
  readonly crashes: readonly string[];
}

/** The machines of one history. */
export class Machines implements MirroredRing, AsyncDisposable {
  readonly all: readonly Machine[];
  /** The folder of the ring that they mirror. */
  readonly prefix: string;
  readonly flags: readonly string[];
  files: RingFiles = new Map();
  wasOpened = false;
  wasEmptied = false;
  hasHadPrivate = false;
  /** The copies of folders, by the IDs of the steps that have made them. */
  readonly copies = new Map<number, Copy>();
  /** The losers of conflicts among the older versions, by their names in the ring. A deletion can lose, too. */
  readonly losers = new Map<string, Set<Content | undefined>>();
  /** The stamps of the writes of each command. A mirror sends many files in several batches. */
  readonly stampsOfCommands = new Map<string, Set<string>>();
  readonly emptyFolders: EmptyFolders;
  readonly destroyed: DestroyedContents;
  readonly #lastActions: LastActions;
  readonly #ring: Ring;
  readonly #transcript: string[];
  readonly #intercepted = new DisposableStack();
  /**
   * The contents that were saved, and that no person has replaced or deleted, with the places where they were saved.
   */
  readonly #saved = new Map<Content, string>();
  /**
   * The contents that people have removed from folders since all mirrors have rested. That may still reach the ring.
   */
  readonly #released = new Set<Content>();
  /** The content and the name of each file and older version that the ring has had. */
  readonly #everInRing = new Set<string>();
  /** Those of them that were purged. */
  readonly #purged = new Set<string>();
  /** The places that were purged, and the deleted files whose contents the ring has dropped. */
  readonly #withoutPast = new Set<string>();
  readonly #lost: string[] = [];
  readonly #unequal: string[] = [];
  readonly #wrongModes: string[] = [];
  readonly #crashes: string[] = [];

  constructor(
    mirrors: NonNullable<Setup["mirrors"]>,
    { ring, transcript }: { readonly ring: Ring; readonly transcript: string[] },
  ) {
    [this.#ring, this.#transcript] = [ring, transcript];
    this.prefix = mirrors === "whole" ? "" : mirroredFolder;
    this.emptyFolders = new EmptyFolders(ring, this.prefix);
    this.flags = ["--to", this.prefix || "/", ...mirrors === "private" ? ["--private"] : []];
    this.all = machineNames.map((name) => new Machine(name, this));
    this.destroyed = new DestroyedContents(ring, this.all);
    this.#lastActions = new LastActions(this, this.all);
    this.#intercepted.use(MirrorProcess.intercept());
    for (const name of ["statSync", "lstatSync"] as const) {
      const missing = new Map<string | URL, Error>();
      this.#intercepted.use(replaceMethod(Deno, name, (stat) => (path) => {
        const info = statQuickly(path, { stat, missing });
        const machine = this.all.find(({ folder }) => String(path).startsWith(folder.root));
        if (machine !== undefined && info.isFile) info.ctime = machine.disk.changeTimeOf(info.ino);
        return info;
      }));
    }
  }

  get addresses(): readonly string[] {
    return this.#ring.servers.map(({ address }) => address);
  }

  get secret(): Secret {
    return new Secret(this.#ring.at(0).owner.login?.password ?? "");
  }

  hasLostPast(name: string): boolean {
    return this.#withoutPast.values().some((place) => isWithin((this.prefix + name).normalize(), place));
  }

  hasDeleted(name: string, content: Content | undefined): boolean {
    return !this.files.has(name) && [name, twinOf(name)].some((one) => this.#everInRing.has(`${content} ${one}`));
  }

  hasFolder(name: string): boolean {
    return this.files.keys().some((other) => other.startsWith(`${name}/`)) ||
      this.emptyFolders.isMarked(this.prefix + name);
  }

  /** Notes that a file or a folder of the ring is purged. */
  notePurge(place: string): void {
    this.#withoutPast.add(place.normalize());
    for (const version of this.#everInRing) {
      if (isWithin(this.prefix + version.slice(version.indexOf(" ") + 1), place)) this.#purged.add(version);
    }
  }

  get(name: MachineName): Machine {
    return this.all[machineNames.indexOf(name)] as Machine;
  }

  /**
   * Lets a person change a folder. The contents that this removes from it may disappear everywhere, unless `isKept`.
   * With `isRestore`, a file that comes back as the ring once had it is an old one, and no new name of a removed file.
   * With `causesDoubt`, the mirror cannot be sure what the person has done.
   */
  change(
    machine: Machine,
    { act, events, isKept = () => false, isRestore = false, causesDoubt = false }: {
      readonly act: (folder: Folder) => void;
      readonly events: Fate;
      readonly isKept?: (name: string, content: Content) => boolean;
      readonly isRestore?: boolean;
      readonly causesDoubt?: boolean;
    },
  ): void {
    const before = machine.folder.files;
    const lacked = [...machine.lacking];
    this.#checkDisk(machine);
    this.emptyFolders.change(machine, () => machine.change(act, events));
    this.destroyed.accept(machine);
    const after = machine.folder.files;
    if (causesDoubt) this.#lastActions.noteDoubt(machine);
    if (!causesDoubt) this.#lastActions.noteAction(changedPlaces(before, after), { after, machine });
    const isOld = (name: string, content: Content) =>
      isRestore && before.get(name) !== content && this.#everInRing.has(`${content} ${name}`);
    const countIn = (files: typeof before, content: Content) =>
      [...files].filter(([name, other]) => other === content && !isOld(name, other)).length;
    for (const [name, content] of before) {
      const isRemoved = after.get(name) !== content && countIn(after, content) < countIn(before, content);
      if (!isRemoved && after.get(name) !== content) machine.renamed.set(name.normalize(), content);
      if (!isRemoved) continue;
      const hasTwinLeft = before.has(twinOf(name)) && before.get(twinOf(name)) === after.get(name.normalize());
      if (isKept(name, content) && !hasTwinLeft) machine.lacking.set(name.normalize(), content);
      else this.release(content);
      // If the mirror has not seen a rename, it misses the file under its old name.
      for (const [old, had] of machine.renamed) {
        if (had !== content || this.files.get(old)?.content !== content) continue;
        if (!after.has(old)) machine.lacking.set(old, content);
        else if (after.get(old) !== content && after.get(old) === before.get(old)) {
          this.release(content);
        }
      }
    }
    for (const [name, content] of lacked) {
      if (after.get(name) !== before.get(name) && after.has(name)) this.release(content);
    }
  }

  /** Notes that a person has replaced or deleted a content. */
  release(content: Content): void {
    this.#saved.delete(content);
    this.#released.add(content);
  }

  /** Notes that a change may have lost a conflict. `name` is that in the ring. */
  noteLoser(name: string, content: Content | undefined): void {
    this.losers.getOrInsert(name, new Set()).add(content);
  }

  /** Notes that a person has saved a new content. */
  noteSaved(content: Content, place: string): void {
    this.#saved.set(content, place);
  }

  /** Notes that a mirror does not tell the truth about its folder. */
  noteUnequal(text: string): void {
    this.#unequal.push(text);
  }

  /** Notes that other users of a machine can read a closed file, or cannot read an open one. */
  noteWrongMode(text: string): void {
    this.#wrongModes.push(text);
  }

  /** Lets a person change the mode of a file or a folder. */
  chmod(machine: Machine, { name, mode }: { readonly name: string; readonly mode: number }): void {
    this.#transcript.push(`chmod ${mode.toString(8)} ${machine.name}/${name}`);
    this.change(machine, { act: ({ root }) => Deno.chmodSync(`${root}/${name}`, mode), events: undefined });
  }

  async start(machine: Machine): Promise<void> {
    this.#transcript.push(`ring mirror ${machine.name} ${this.flags.join(" ")} &`);
    await machine.start(this.all.indexOf(machine));
    this.#checkDisk(machine);
    this.#takeLines(machine);
  }

  /** Lets time pass on one machine. Yields whenever its mirror has changed the ring, so that the model can follow. */
  async *run(machine: Machine, stretch: Stretch): AsyncGenerator<void, void, void> {
    for await (const _ of machine.run(stretch)) {
      this.#checkDisk(machine);
      const files = this.#readRing();
      const changed = [...files.keys(), ...this.files.keys()].filter((name) =>
        files.get(name)?.stamp !== this.files.get(name)?.stamp
      );
      // A mirror that is not private sends its conflict copies when it notices that their folder has become private.
      const isLateCopy = (name: string) =>
        this.hasHadPrivate && !this.flags.includes("--private") && isConflictCopy(name) && !this.files.has(name);
      for (const name of machine.isUntouched ? changed.filter((name) => !isLateCopy(name)) : []) {
        this.#lost.push(`${machine.name} has changed ${name} in the ring, and its person has not`);
      }
      const hasChanged = this.emptyFolders.follow({ isByMirror: true }) || changed.length > 0;
      this.#lastActions.noteSent(machine, placesBetween(this.files, files));
      if (hasChanged) this.files = files;
      this.#takeLines(machine);
      if (hasChanged) yield;
    }
    this.#checkDisk(machine);
  }

  #checkDisk(machine: Machine): void {
    this.#lost.push(...this.destroyed.check(machine));
    // A write was cut off: the mirror cannot know whether the file in the ring is its own.
    if (machine.hasLostAnswer) this.#lastActions.noteDoubt(machine);
    machine.hasLostAnswer = false;
  }

  /** Lets the mirrors run until none of them has anything to do. Yields as {@linkcode run} does. */
  async *rest(): AsyncGenerator<void, void, void> {
    const machines = this.all.filter(({ isOnline }) => isOnline);
    for (const machine of machines) machine.slowLine = undefined;
    const rested = new Set<Machine>();
    for (let round = 0; rested.size < machines.length; round++) {
      if (round === roundsMax) throw new Error("The mirrors do not stop changing the ring");
      for (const machine of machines) {
        if (rested.has(machine)) continue;
        rested.add(machine);
        for await (const _ of this.run(machine, { ms: restMs })) yield rested.clear();
      }
    }
    for (const machine of machines) {
      if (machine.waitsWithoutReason) this.#unequal.push(`${machine.name} says that it waits, but has no reason`);
    }
    const working = machines.filter(({ isWorking, isOnline }) => isWorking && isOnline);
    if (working.length === this.all.length) {
      this.#released.clear();
      this.#unequal.push(...this.emptyFolders.differences(working));
    }
    this.#lost.push(...this.#lastActions.takenBack());
    for (const machine of working) {
      this.#lastActions.noteRest(machine);
      machine.seenLines = machine.folder.ignored;
      machine.passingLines = [];
      machine.glimpsedLines = [];
      machine.isUntouched = machine.isCurrent && machine.unsentNames.length === 0;
      for (const text of [...machine.differences({ hasRested: true }), ...machine.reportErrors()]) {
        this.#unequal.push(`${machine.name} is at rest, but ${text}`);
      }
    }
  }

  /** Reads the files of the ring again. All mirrors have news then. */
  lookAtRing({ isByMirror }: { readonly isByMirror: boolean }): void {
    const before = this.files;
    this.files = this.#readRing();
    const places = placesBetween(before, this.files);
    if (isByMirror) this.#lastActions.noteUpheaval(places);
    else this.#lastActions.noteAction(places, { after: contentsOf(this.files) });
    this.emptyFolders.follow({ isByMirror });
  }

  /** Follows a step. If it is no mirror's, a person has made its changes of the ring. */
  follow(
    { before, after, views, isByMirror }: { before: View; after: View; views: Iterable<View>; isByMirror: boolean },
  ): MirrorFindings {
    const hasPassword = after.files.values().some(({ content }) => passwordIn(content));
    this.hasHadPrivate ||= after.marks.closed.size > 0 || hasPassword;
    if (!isByMirror) {
      const names = changedNames(before, after).filter((name) =>
        before.files.get(name)?.content !== after.files.get(name)?.content
      );
      for (const name of names) this.#saved.delete(before.files.get(name)?.content ?? "");
      for (const [name, { content }] of after.files) {
        if (!names.includes(name) || this.#released.has(content)) continue;
        this.#saved.set(content, `${name} in the ring`);
      }
      this.lookAtRing({ isByMirror });
    }
    for (const [stamp, command] of after.commands) {
      this.stampsOfCommands.getOrInsert(command, new Set()).add(stamp);
    }
    // A large loser of a conflict is at first only at the server that has got it.
    const stored = isByMirror ? [...views].flatMap(({ stored }) => stored) : after.stored;
    for (const { name, stamp, content } of stored) {
      if (isWithin(name, this.prefix)) {
        this.#everInRing.add(`${content} ${name.slice(this.prefix.length)}`);
      }
      const isKnown = before.stored.some((other) => other.name === name && other.stamp === stamp);
      if (!isKnown && after.files.get(name)?.stamp !== stamp) this.noteLoser(name, content);
    }
    const kept = new Set(stored.map(({ name }) => name.normalize()));
    for (const version of this.#everInRing) {
      const name = (this.prefix + version.slice(version.indexOf(" ") + 1)).normalize();
      if (!kept.has(name)) this.#withoutPast.add(name);
    }
    this.#lastActions.followDoubts((name, content) =>
      this.#purged.has(`${content} ${name}`) ||
      stored.some((one) => one.content === content && one.name.normalize() === this.prefix + name.normalize())
    );
    const missing = new Map(this.#saved);
    for (const { content } of after.files.values()) missing.delete(content);
    for (const { folder } of this.all) {
      if (missing.size > 0) {
        for (const content of folder.files.values()) missing.delete(content);
      }
    }
    const lost = [...missing].map(([content, place]) => `${content}, which was saved as ${place}, is no file any more`);
    lost.push(...this.#lost.splice(0), ...this.#lastActions.takenBack());
    const [unequal, wrongModes] = [this.#unequal.splice(0), this.#wrongModes.splice(0)];
    return { lost, unequal, wrongModes, crashes: this.#crashes.splice(0) };
  }

  /** Adds the output of a mirror to the transcript, and checks it. */
  #takeLines(machine: Machine): void {
    for (const line of machine.takeLines()) {
      this.#transcript.push(`#   ${machine.name}> ${line}`);
      if (line.includes("internal error")) this.#crashes.push(line);
      if (!line.endsWith("equal with the ring")) continue;
      for (const text of machine.differences({ hasRested: false })) {
        this.#unequal.push(`${machine.name} says that it is equal, but ${text}`);
      }
    }
  }

  #readRing(): RingFiles {
    const records = this.#ring.at(0).store.scan({ limit: 1000, tombstones: false }).filter(({ name }) =>
      isWithin(name, this.prefix) && !isInternalFile(name)
    );
    this.wasEmptied ||= records.length === 0 && this.files.size > 0;
    return new Map(
      records.map((
        record,
      ) => [record.name.slice(this.prefix.length), {
        content: contentOf(record.sha256),
        stamp: record.stamp,
        isByMirror: isMirrorCommand(originOf(record)),
      }]),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    using _ = this.#intercepted;
    for (const machine of this.all) await machine.stop();
  }
}

function contentsOf(files: RingFiles): Map<string, Content> {
  return new Map(files.entries().map(([name, { content }]) => [name, content]));
}

/** The places that differ between two states of the ring, also by their records alone. */
function placesBetween(before: RingFiles, after: RingFiles): string[] {
  const stampsOf = (files: RingFiles) => new Map(files.entries().map(([name, { stamp }]) => [name, stamp]));
  return changedPlaces(stampsOf(before), stampsOf(after));
}

/**
 * Mirrors look for many files that are not there, and making these errors takes a tenth of a history's time. So they
 * have no stack trace, and `missing` keeps them for the next time.
 */
function statQuickly(
  path: string | URL,
  { stat, missing }: { stat: typeof Deno.statSync; missing: Map<string | URL, Error> },
): Deno.FileInfo {
  const known = missing.get(path);
  if (known !== undefined && !existsSync(path)) throw known;
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = 0;
  try {
    return stat(path);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) missing.set(path, error);
    throw error;
  } finally {
    Error.stackTraceLimit = limit;
  }
}
