/** The interface of all kinds of steps, and the random choices from which they are made. */
import type { Random } from "../../../lib/simulator/random.ts";
import type { Actor, Result } from "../actor.ts";
import type { Exception } from "../exceptions.ts";
import type { Files, Intent, Model } from "../model.ts";
import { type Content, folders, foldersOf, isWithin, mountedFolder, specialLeaves, usualLeaves } from "../names.ts";
import type { Person } from "../people.ts";
import type { Setup, Step } from "../script.ts";
import type { Ring, Server } from "../servers.ts";
import type { View } from "../view.ts";

/** One kind of step. `Fields` are the data that a step of this kind has besides those of {@linkcode Step}. */
export interface StepKind<Fields extends object = object> {
  /** How often it is chosen, in relation to the other kinds: a whole number. */
  readonly weight: number;
  /** Chooses a step that probably makes sense now. */
  choose(dice: Dice): Fields;
  /**
   * Says what the step should do, and how to carry it out. Changes nothing. Returns `undefined` if the step makes no
   * sense in this state, for example because a step that it refers to was shrunk away.
   */
  plan(step: Fields & Step, scene: Scene): Plan | undefined;
}

/** A step that is ready to be carried out. */
export interface Plan extends Intent {
  /** Whether it can affect every file, so that all doors are tried for all names. */
  readonly affectsAll?: true;
  /** The guest whose rights it changes, who then tries all doors for all names. */
  readonly guest?: number;
  /** Names for which all doors are tried, besides those that change. */
  readonly touches?: readonly string[];
  /** The person who has listened to events. The names in the result count as listed at a door. */
  readonly listener?: Person;
  /** The file that the step asks for. The contents in its result count as sent through a door. */
  readonly reads?: { readonly person: Person; readonly name: string };
  /** Whether mirrors make its changes of the ring, if there are any. */
  readonly isByMirror?: true;
  /** Whether one of its commands takes another back, so that the files show only one. */
  readonly hasSeveralCommands?: true;
  /** The exception by which its writes may join the command of an earlier step. Nobody undoes either of them then. */
  readonly joins?: Exception;
  /** How much time it lets pass while nothing else happens, in milliseconds. */
  readonly lastsMs?: number;
  run(): Promise<Result>;
  /** Whether it has only done a part. Then the model follows, the rules are checked, and it is run again. */
  continues?(): boolean;
}

/** The field of the steps that a guest can take, too. */
export interface ByGuest {
  /** The ID of the step that has made the key or the link; absent for the owner. */
  readonly by?: number | undefined;
}

/** The state in which a step is taken. Its local files are in the current folder. */
export interface Scene {
  readonly setup: Setup;
  readonly ring: Ring;
  /** The store behind the mounted folder, if there is one. */
  readonly store: Server | undefined;
  readonly model: Model;
  /** The files to plan with: those of the model, unless another writer may come first. */
  readonly files: Files;
  readonly view: View;
  readonly actor: Actor;
  /** Lets everybody try all doors of a server that is catching up. It may refuse them, but must give nothing away. */
  readonly tryDoorsEarly: (server: Server) => Promise<void>;
}

/** There is nothing to choose from in this state: another kind of step is chosen. */
export class NoChoice extends Error {
  override readonly name = "NoChoice";
}

/** The random choices of one history. They prefer files that are protected or shared, or have just changed. */
export class Dice {
  /** The ID of the step that is being chosen. */
  id = 0;
  readonly #random: Random;
  readonly #hasThreeContents: boolean;
  readonly #lacking = new Map<string, boolean>();
  #contentCount = 0;
  /** The file or folder on which the last step has acted. */
  #lastPlace: string | undefined;

  constructor(random: Random, readonly model: Model, readonly setup: Setup) {
    this.#random = random;
    this.#hasThreeContents = random.chance(0.5);
  }

  /** Notes the step that is played next. */
  noteStep({ to, name, place }: Step & { to?: string; name?: string; place?: string }): void {
    this.#lastPlace = to ?? name ?? place;
  }

  /** One of the names. Often it is one on which the last step has acted. */
  pickRecent(names: readonly string[]): string {
    const place = this.#lastPlace;
    const recent = names.filter((name) => place !== undefined && isWithin(name, place));
    return this.pick(recent.length > 0 && this.chance(0.7) ? recent : names);
  }

  chance(probability: number): boolean {
    return this.#random.chance(probability);
  }

  /** @throws {NoChoice} If there are no items. */
  pick<Item>(items: Iterable<Item>): Item {
    const item = this.#random.pick([...items]);
    if (item === undefined) throw new NoChoice();
    return item;
  }

  /** One of the choices, each as often as its weight says. */
  weighted<Choice extends { readonly weight: number }>([first, ...rest]: readonly Choice[]): Choice {
    if (first === undefined) throw new NoChoice();
    return this.#random.weighted([first, ...rest]);
  }

  /**
   * Whether this history does without a kind of step, a door or a name. Each lacks some, so that the others meet more
   * often. Source: Groce et al., "Swarm Testing", ISSTA 2012.
   */
  lacks(word: string): boolean {
    return this.#lacking.getOrInsertComputed(word, () => this.#random.fork(word).chance(0.3));
  }

  /** One of the words that this history does not lack, or any of them if it lacks all. */
  oneOf<const Word extends string>(...words: Word[]): Word {
    // A command takes five times as long as a request, most of it for its TLS connections.
    const left = words.filter((word) => !this.lacks(word) && (word !== "cli" || this.chance(0.6)));
    return this.pick(left.length > 0 ? left : words);
  }

  content(): Content {
    if (this.chance(this.setup.hasLargeFiles ? 0.7 : 0.1)) return this.largeContent();
    return this.#hasThreeContents ? this.pick(["text1", "text2"]) : `text${++this.#contentCount}`;
  }

  largeContent(): Content {
    if (!this.#hasThreeContents) return `large${++this.#contentCount}`;
    return this.setup.hasLargeFiles ? this.pick(["large3", "large4", "large6"]) : "large3";
  }

  /** A name with a content for it. */
  upload(name: string): { name: string; content: Content } {
    return { name, content: this.content() };
  }

  /** The last part of the name of a new file. */
  leaf(): string {
    return this.pick([...usualLeaves, ...specialLeaves.filter((leaf) => !this.lacks(leaf))]);
  }

  /** A folder that may not exist yet. */
  anyFolder(): string {
    return this.pick(this.setup.hasMount ? [...folders, mountedFolder, mountedFolder] : folders);
  }

  /** A name for an upload: a new one, that of a file, or that of a deleted file. */
  anyName(): string {
    const { files, ended } = this.model;
    const known = [...files.keys(), ...ended.slice(-4).map(({ name }) => name)];
    if (known.length > 0 && this.chance(0.35)) return this.pick(known);
    return (this.chance(0.08) ? "" : this.anyFolder()) + this.leaf();
  }

  /** A file that exists. */
  file(): string {
    const hot = this.#hotNames;
    return this.pick([...this.model.files.keys(), ...hot, ...hot]);
  }

  /** A folder that probably has files. */
  folder(): string {
    const [all, hot] = [foldersOf(this.model.files.keys()), foldersOf(this.#hotNames)];
    return this.chance(0.1) ? this.anyFolder() : this.pick([...all, ...hot, ...hot]);
  }

  /** A file or a folder. */
  applyChange(): string {
    return this.chance(0.6) ? this.folder() : this.file();
  }

  /** The ID of a step that has changed files in one command; mostly the last one. */
  command(): number {
    const ids = [...this.model.steps].filter(([, { command }]) => command).map(([id]) => id);
    return this.pick(ids.slice(this.chance(0.6) ? -1 : -5));
  }

  /** Sometimes a guest who takes the step in place of the owner. */
  guest(): ByGuest {
    const { guests } = this.model;
    return guests.size > 0 && this.chance(0.3) ? { by: this.pick(guests.keys()) } : {};
  }

  get #hotNames(): string[] {
    const { model } = this;
    const last = model.steps.get(model.lastChange ?? -1)?.before;
    const isShared = (name: string) =>
      model.guests.values().some(({ shared }) => shared && isWithin(name, shared.place));
    return [...model.files.values()].filter((file) =>
      last?.get(file.name) !== file || !model.readersOf(file).has("stranger") || isShared(file.name)
    ).map(({ name }) => name);
  }
}
