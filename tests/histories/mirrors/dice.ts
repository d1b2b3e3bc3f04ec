/** The random choices of a history with mirrors. */
import { isConflictCopy } from "../../../lib/file_kinds/excluded_names.ts";
import type { Random } from "../../../lib/simulator/random.ts";
import type { Model } from "../model.ts";
import { type Content, foldersOf } from "../names.ts";
import type { Setup, Step } from "../script.ts";
import { kinds } from "../steps/kinds.ts";
import { Dice, NoChoice } from "../steps/step.ts";
import type { Machine } from "./machine.ts";
import { type Machines, mirroredFolder } from "./machines.ts";
import { machineKinds } from "./steps.ts";

/** The steps of the whole product that happen beside those of the machines, and their weights. */
const ringWeights = {
  put: 6,
  delete: 3,
  move: 3,
  sync: 2,
  private: 2,
  public: 1,
  undo: 5,
  restore: 2,
  purge: 3,
  gc: 3,
  wait: 2,
  restart: 1,
  leave: 3,
  comeBack: 6,
};

/** The kinds that no history lacks: they are its substance, or complete another step. */
const neededKinds = ["save", "start", "online", "run", "rest", "comeBack"];

/** The steps in which a person changes a folder. */
const changes = [
  "save",
  "twin",
  "rename",
  "renameOddly",
  "duplicate",
  "unlink",
  "makeFolder",
  "dropFolder",
  "ignore",
  "restoreFolder",
  "copyBack",
  "dropState",
];

const folders = ["", "", "", "sub/", "sub/", "vid/"].map((folder) => mirroredFolder + folder);

/** Chooses the ring and the place of a history with mirrors. */
export function chooseMirrorSetup(random: Random): Setup {
  const mirrors = random.pick(["private", "private", "public", "whole"] as const) ?? "private";
  return { servers: random.chance(0.25) ? 2 : 1, mirrors };
}

/** Dice that choose few names, most of them in the mirrored folder, and never the same content twice. */
export class MirrorDice extends Dice {
  readonly machines: Machines;
  readonly #stepCount: number;
  #contentCount = 0;
  #last: (Step & { readonly on?: string }) | undefined;

  constructor(
    random: Random,
    { model, setup, machines, steps }: {
      readonly model: Model;
      readonly setup: Setup;
      readonly machines: Machines;
      readonly steps: number;
    },
  ) {
    super(random, model, setup);
    [this.machines, this.#stepCount] = [machines, steps];
  }

  /** Whether all machines rest in this step. The files that they begin with come first. */
  get isFirstOrLast(): boolean {
    return this.id === 4 || this.id === this.#stepCount;
  }

  /** Chooses a step; `undefined` if the kind that it has chosen has nothing to act on. */
  chooseStep(): Step | undefined {
    try {
      const step = this.#choose(this.#chooseKind());
      // The name of a copy has the time of day, so a script with it could not be played again.
      return this.#last = isConflictCopy(JSON.stringify(step)) ? undefined : step;
    } catch (error) {
      if (!(error instanceof NoChoice)) throw error;
      return undefined;
    }
  }

  #chooseKind(): string {
    if (this.isFirstOrLast) return "rest";
    if (this.id < 4) return "save";
    if (changes.includes(this.#last?.do ?? "") && this.chance(0.4)) return "run";
    // A person makes room on a laptop, and later wants the files back.
    const { folder } = this.machines.all.find(({ name }) => name === this.#last?.on) ?? {};
    if (folder?.ignored[0] !== undefined && this.chance(0.4)) {
      return folder.typeOf(folder.ignored[0]) === undefined ? "ignore" : "unlink";
    }
    // The ring loses a content before a mirror has followed, which may be off.
    if (this.#last?.do === "stop" && !this.lacks("purge") && this.chance(0.2)) return "purge";
    if (["put", "delete"].includes(this.#last?.do ?? "") && !this.lacks("wait") && this.chance(0.2)) return "wait";
    const weights = [
      ...Object.entries(ringWeights).map(([name, weight]) => ({ name, weight })),
      ...[...machineKinds].map(([name, { weight }]) => ({ name, weight })),
    ];
    return this.weighted(weights.filter(({ name }) => neededKinds.includes(name) || !this.lacks(name))).name;
  }

  #choose(name: string): Step {
    const step = { id: this.id, do: name };
    const kind = machineKinds.get(name);
    if (kind === undefined) {
      const at = this.setup.servers > 1 && this.chance(0.5) && { at: 1 };
      // Nobody tries the doors in these histories, also not at a server that catches up.
      const { isSlow: _, ...fields } = { isSlow: true, ...kinds.get(name)?.choose(this) };
      const isMirrored = name === "purge" && this.chance(0.6);
      const place = isMirrored && { name: this.#placeInRing(this.localPlace(this.pick(this.machines.all))) };
      return { ...step, ...at, ...fields, ...place };
    }
    const { all } = this.machines;
    const same = all.find(({ name }) => name === this.#last?.on);
    const machine = same !== undefined && this.chance(0.7) ? same : this.pick(all);
    const hasFate = (name === "run" || changes.includes(name)) && this.chance(0.3);
    const events = hasFate && { events: this.oneOf("late", "twice", "never", "open") };
    const onMachine = { ...step, on: machine.name };
    return { ...onMachine, ...kind.choose(this, machine), ...events };
  }

  /**
   * The name of a local place in the ring. A command accepts both encodings of an accent, but the model only the
   * ring's.
   */
  #placeInRing(local: string): string {
    const place = this.machines.prefix + local;
    return this.model.files.keys().find((name) => name.normalize() === place.normalize()) ?? place;
  }

  override lacks(word: string): boolean {
    // A mirror leaves out a `_headers` with passwords.
    return word === "password" || super.lacks(word);
  }

  override content(): Content {
    return `${this.chance(this.setup.hasLargeFiles ? 0.6 : 0.05) ? "large" : "draft"}${++this.#contentCount}`;
  }

  /** A content that is shorter than those of {@linkcode content}. */
  shortContent(): Content {
    return `t${++this.#contentCount}`;
  }

  override leaf(): string {
    const special = ["sub", "caf\u00e9.txt", "cafe\u0301.txt"].filter((leaf) => !this.lacks(leaf));
    return this.pick(["x.txt", "x.txt", "x.txt", "y.txt", "y.txt", ...this.chance(0.5) ? special : []]);
  }

  override anyFolder(): string {
    return this.pick([...folders, "bbb/"]);
  }

  /** A folder in the folder of a machine, which may not exist yet. */
  localFolder(): string {
    return this.pick(folders).slice(this.machines.prefix.length);
  }

  /** A name for a save: mostly that of a file, here or on another machine. */
  localName(machine: Machine): string {
    const { files } = (this.chance(0.7) ? machine : this.pick(this.machines.all)).folder;
    if (files.size > 0 && this.chance(0.7)) return this.pick(files.keys());
    return this.localFolder() + this.leaf();
  }

  /** A file or a folder of a machine. */
  localPlace({ folder: { files } }: Machine): string {
    const name = this.pick(files.keys());
    const above = foldersOf([name]);
    return above.length > 0 && this.chance(0.35) ? this.pick(above) : name;
  }
}
