/** A machine: a folder, a network that may fail, a clock of its own, and a mirror that may be running. */
import { resolve } from "node:path";
import { isConflictCopy } from "../../../lib/file_kinds/excluded_names.ts";
import type { ClientRequest } from "../../../lib/protocol/requests.ts";
import type { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { Exception } from "../exceptions.ts";
import { type Content, foldersOf } from "../names.ts";
import { Folder, ignoreFile, stateFolder, twinOf } from "./folder.ts";
import { type Host, MirrorProcess } from "./mirror_process.ts";
import { type Fate, WatchedDisk } from "./watched_disk.ts";

/** The files of the ring that mirrors have, by their names in the folders. */
export type RingFiles = ReadonlyMap<
  string,
  { readonly content: Content; readonly stamp: string; readonly isByMirror: boolean }
>;

/** The ring, as machines know it. */
export interface MirroredRing {
  /** The flags of `ring mirror`. */
  readonly flags: readonly string[];
  readonly addresses: readonly string[];
  readonly secret: Secret | undefined;
  /** It is another object whenever the ring may have changed. */
  readonly files: RingFiles;
  /** Whether a file of this name was ever purged, or deleted so long ago that its contents are dropped. */
  hasLostPast?(name: string): boolean;
  /** Whether the ring has had this content under a name that is deleted now. */
  hasDeleted?(name: string, content: Content | undefined): boolean;
  /** Whether the ring has a folder of this name, which has no slash at its end. */
  hasFolder?(name: string): boolean;
  /** Whether the owner has ever made the mirrored folder public. */
  readonly wasOpened?: boolean;
  /** Whether the mirrored folder has ever lost all its files. */
  readonly wasEmptied?: boolean;
  /** Whether the ring has ever had a mark or a password. */
  readonly hasHadPrivate?: boolean;
}

/** How a mirror spends some time. */
export interface Stretch {
  readonly ms: number;
  /** Whether the changes of the ring do not reach it yet. */
  readonly isDeaf?: true;
  /** The fate of the events for its own changes of the folder. */
  readonly events?: Fate;
}

/** A mirror that takes more turns in one stretch goes in circles. */
const turnsMax = 1000;

/** One of the machines of a history. */
export class Machine implements Host {
  readonly folder: Folder;
  readonly disk: WatchedDisk;
  now = 0;
  isOnline = true;
  hasLostAnswer = false;
  /** How long the transfers take that have at least so many bytes. */
  slowLine: { readonly ms: number; readonly bytesMin: number } | undefined;
  /** Whether its mirror was equal with the ring after a rest, and the person has changed nothing since. */
  isUntouched = false;
  /** The lines of `.ringignore` at the last rest of its mirror. */
  seenLines: readonly string[] = [];
  /** The lines that it has had since then. */
  passingLines: readonly string[] = [];
  /** The other contents of `.ringignore` with which its mirror has run since then. */
  glimpsedLines: (readonly string[])[] = [];
  handleAnswer: (request: ClientRequest) => void = () => {};
  /**
   * The files that the person has had, and that are missing or cut off although nobody has deleted them. A new file of
   * such a name replaces the old one: no mirror could tell it from an edit.
   */
  readonly lacking = new Map<string, Content>();
  /** The names that the person has renamed, with the contents that they had. */
  readonly renamed = new Map<string, Content>();
  /** The contents that the folder has had while its mirror was in doubt. */
  readonly doubted = new Set<Content | undefined>();
  /** The folders that the person has renamed, the last one first. */
  readonly renamedFolders: { readonly from: string; readonly to: string }[] = [];
  readonly #ring: MirroredRing;
  #mirror: MirrorProcess | undefined;
  /** How much of the output was taken. */
  #takenLength = 0;
  #heard: RingFiles = new Map();
  /** The names that the person has changed since the start of the mirror, without a prompt event. */
  readonly #untold = new Set<string>();
  /**
   * The names that were equal with the ring at rest, since the person's last change. They take part, also with a dot.
   */
  readonly #shared = new Set<string>();

  /** `name` is the path of its folder. */
  constructor(readonly name: string, ring: MirroredRing) {
    this.#ring = ring;
    this.folder = new Folder(resolve(name));
    this.disk = new WatchedDisk(this.folder.root);
  }

  get watchFs() {
    return this.disk.watchFs;
  }

  transferMs(bytes: number): number {
    return this.slowLine !== undefined && bytes >= this.slowLine.bytesMin ? this.slowLine.ms : 0;
  }

  get hasNews(): boolean {
    return this.#heard !== this.#ring.files;
  }

  hear(): void {
    this.#heard = this.#ring.files;
  }

  get isRunning(): boolean {
    return this.#mirror?.hasEnded === false;
  }

  /**
   * Whether its mirror runs, and has not said that it waits: for its disk, or until its folder in the ring is private,
   * or back.
   */
  get isWorking(): boolean {
    const lacksDisk = this.folder.typeOf(stateFolder) === undefined && this.output.includes("is gone");
    return this.isRunning && !lacksDisk && this.#claimedWait === undefined;
  }

  /** Whether its mirror waits for a folder in the ring that was never opened, or never gone. */
  get waitsWithoutReason(): boolean {
    const { flags, wasOpened, wasEmptied } = this.#ring;
    const wait = this.isRunning ? this.#claimedWait : undefined;
    return wait !== undefined && !(wait === "openedFolder" ? wasOpened && flags.includes("--private") : wasEmptied);
  }

  get #claimedWait(): Exception | undefined {
    if (this.output.includes("Nothing is uploaded")) return "openedFolder";
    return this.#mirror?.report?.stuck.some(({ reason }) => /was moved or deleted in the ring \(/.test(reason))
      ? "goneFolder"
      : undefined;
  }

  /** Whether its mirror has reported that nothing is left to do. */
  get isCurrent(): boolean {
    return this.#mirror?.report?.state === "current";
  }

  /** The names that its mirror has reported as stuck. */
  get stuckNames(): string[] {
    return this.#mirror?.report?.stuck.map(({ name }) => name) ?? [];
  }

  /** The first of the ignored files that its mirror has reported as never sent. */
  get unsentNames(): readonly string[] {
    return this.#mirror?.report?.unsent?.names ?? [];
  }

  /** All that the last mirror has printed. */
  get output(): string {
    return this.#mirror?.output ?? "";
  }

  /** The lines that the mirror has printed since the last call. */
  takeLines(): string[] {
    const text = this.output.slice(this.#takenLength);
    this.#takenLength = this.output.length;
    return text.split("\n").filter(Boolean);
  }

  /** Starts the mirror. It prefers the server with this number. */
  async start(at: number): Promise<void> {
    const { flags, addresses: all, secret } = this.#ring;
    const addresses = [...new Set([...all.slice(at % all.length), ...all])];
    this.#untold.clear();
    this.#takenLength = 0;
    this.#mirror = new MirrorProcess(this);
    await this.#mirror.start([this.name, ...flags], { addresses, ...secret && { secret } });
  }

  /** Ends the mirror. One that is killed leaves its state as it is. */
  async stop({ isKilled = false } = {}): Promise<void> {
    const state = isKilled ? this.folder.copy({ onlyState: true }) : new Map();
    await this.#mirror?.stop();
    this.folder.overwrite(state);
  }

  /** Lets the mirror's connection for changes die without an error. It times out when the result is disposed of. */
  dropWatch(): Disposable {
    const mirror = this.#mirror;
    mirror?.dropWatch();
    return { [Symbol.dispose]: () => mirror?.timeOutWatch() };
  }

  /** Lets the person change the folder. */
  change(act: (folder: Folder) => void, fate: Fate): void {
    const before = this.folder.filesByPath;
    this.isUntouched = false;
    this.#shared.clear();
    act(this.folder);
    const after = this.folder.filesByPath;
    const saved = [...before.keys(), ...after.keys()].filter((name) => before.get(name) !== after.get(name));
    const isWatched = this.disk.report({ now: this.now, fate, saved });
    if (!isWatched || fate === "late" || fate === "never") {
      for (const name of saved) this.#untold.add(name.normalize());
    }
  }

  /** Lets time pass, and yields after each turn in which the mirror has sent or printed something. */
  async *run({ ms, isDeaf, events }: Stretch): AsyncGenerator<void, void, void> {
    const [mirror, end] = [this.#mirror, this.now + ms];
    const { ignored } = this.folder;
    if (this.isRunning && ignored.join() !== this.seenLines.join()) this.glimpsedLines.push(ignored);
    for (let count = 0, activeAt = this.now; mirror?.hasEnded === false;) {
      await this.disk.deliver(this.now);
      const turn = await mirror.takeTurn({ isDeaf: isDeaf === true });
      if (turn === "none") {
        if (this.now >= end) return;
        // An idle mirror wakes later and later, as after a suspension: most turns would only cost time.
        const wakesAt = Math.max(mirror.nextAt, this.now + 2 * (this.now - activeAt));
        this.now = Math.min(wakesAt, this.disk.nextAt, end);
        continue;
      }
      if (++count > turnsMax) throw new Error(`The mirror of ${this.name} does not come to rest`);
      this.now++;
      if (turn === "idle") continue;
      activeAt = this.now;
      this.disk.report({ now: this.now, fate: events });
      yield;
    }
  }

  /**
   * Describes how the files that take part differ from the ring. Unless the mirror has had time to find everything,
   * leaves out the changes of which nobody has told it.
   */
  *differences({ hasRested }: { readonly hasRested: boolean }): Generator<string> {
    const [here, there] = [this.folder.files, this.#ring.files];
    for (const name of new Set([...here.keys(), ...there.keys()])) {
      const [content, file] = [here.get(name), there.get(name)];
      if (content === file?.content && hasRested) this.#shared.add(name);
      if (content === file?.content || this.folder.isIgnored(name) || isUnfinished(name)) continue;
      if (name.endsWith(".DS_Store")) continue;
      if (this.#leavesOut(name)) {
        if (hasRested && !isConflictCopy(name) && !this.output.includes(`"${name}"`)) {
          yield `it leaves out ${name} without a word`;
        }
        continue;
      }
      const isUntold = this.#untold.has(name.normalize()) || this.#heard.get(name)?.stamp !== file?.stamp;
      if (isUntold && !hasRested) continue;
      if (hasRested && this.#mayBeStuck(name)) continue;
      yield `${name} has ${content ?? "nothing"} there, and ${file?.content ?? "nothing"} in the ring`;
    }
  }

  /** Describes what is wrong with the report for `ring status`, after a rest. */
  *reportErrors(): Generator<string> {
    const { state, stuck = [], stuckCount = 0 } = this.#mirror?.report ?? {};
    const here = [...this.folder.files.keys()];
    const isUnsent = (name: string) => this.folder.files.get(name) !== this.#ring.files.get(name)?.content;
    const behind = here.filter((name) => (isUnfinished(name) && isUnsent(name)) || hasTwin(name, here))
      .filter((name) => !this.folder.isIgnored(name));
    for (const name of behind) {
      if (!this.reportsStuck(name)) yield `does not report that ${name} stays behind`;
    }
    for (const { name, reason } of stuck) {
      if (!behind.includes(name) && !this.#mayBeStuck(name)) yield `reports: ${reason}`;
    }
    if (state !== (stuckCount === 0 ? "current" : "stuck")) yield `reports the state ${state}`;
  }

  /** Whether the report for `ring status` names a file as stuck, or has no room for all names. */
  reportsStuck(name: string): boolean {
    const { stuck = [], stuckCount = 0 } = this.#mirror?.report ?? {};
    return stuckCount > stuck.length || stuck.some((file) => file.name === name.normalize());
  }

  /** The exception by which a file of a public mirror takes no part: it begins with a dot, or is a conflict copy. */
  #leavesOut(name: string): Exception | undefined {
    const isNew = !this.#ring.files.has(name) && !this.#shared.has(name) && !this.#ring.flags.includes("--private");
    return isNew && name !== ignoreFile && (/(^|\/)\./.test(name) || isConflictCopy(name)) ? "dotFile" : undefined;
  }

  /** The exception by which a file may have to wait. */
  #findWait(name: string): Exception | undefined {
    const { files } = this.#ring;
    const here = [...this.folder.files.keys()];
    // The situation `database` checks when these are reported, and when not.
    const database = name.replace(/-wal$/, "");
    if (here.includes(database) && here.includes(`${database}-wal`)) return "openDatabase";
    // A mirror in doubt holds back a file that may be one of these.
    const former = this.#namesOf(name);
    if (former.some((one) => this.#ring.hasLostPast?.(one))) return "olderThanPurge";
    const content = this.folder.files.get(name);
    if (this.doubted.has(content) && former.some((one) => this.#ring.hasDeleted?.(one, content))) {
      return "deletedBefore";
    }
    if (former.slice(1).some((one) => this.folder.isIgnored(one))) return "ignoredBefore";
    if (this.#ring.hasHadPrivate && !files.has(name) && this.#isHeld(name)) return "heldBack";
    // No disk can have a file and a folder with one name. S3 lets the ring have both.
    const isClash = (one: string) =>
      this.#ring.hasFolder?.(one) ||
      here.some((other) => other.startsWith(`${one}/`) && (this.#leavesOut(other) || this.folder.isIgnored(other)));
    const names = [name, ...foldersOf([name]).map((folder) => folder.slice(0, -1))];
    const inTheWay = names.slice(1).find((one) => here.includes(one) && !files.has(one));
    if (inTheWay !== undefined) return this.#findWait(inTheWay);
    return names.some((one) => files.has(one) && isClash(one)) ? "nameClash" : undefined;
  }

  #isHeld(name: string): boolean {
    const { stuck = [], stuckCount = 0 } = this.#mirror?.report ?? {};
    return stuckCount > stuck.length ||
      stuck.some((file) => file.name === name.normalize() && file.reason.includes("something private"));
  }

  /** A name, and those that it had before the renames of its folders. */
  #namesOf(name: string): readonly string[] {
    const names = [name];
    for (const { from, to } of this.renamedFolders) {
      names.push(...names.filter((one) => one.startsWith(to)).map((one) => from + one.slice(to.length)));
    }
    return names;
  }

  /** Whether a file may wait for the person. Under an exception, the mirror has to report that. */
  #mayBeStuck(name: string): boolean {
    const wait = this.#findWait(name);
    if (wait === "openDatabase" && this.reportsStuck(name.replace(/-wal$/, ""))) return true;
    if (wait !== undefined && this.reportsStuck(name)) return true;
    return hasTwin(name, [...this.folder.files.keys()]);
  }
}

/** Whether a name is among these in both encodings of its accents. */
function hasTwin(name: string, names: readonly string[]): boolean {
  return twinOf(name) !== name && names.includes(name) && names.includes(twinOf(name));
}

function isUnfinished(name: string): boolean {
  return name.endsWith(".part");
}
