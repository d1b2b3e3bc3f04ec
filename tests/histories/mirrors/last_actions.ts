/**
 * The rule that a person's last action on a file stands: no mirror takes back a save, a rename or a deletion, whatever
 * its date and its content. There are two exceptions:
 *
 * 1. Somebody else has changed the file: later, or earlier if one of the two mirrors has not rested since. A change
 *    follows a renamed folder.
 * 2. The history has caused a doubt on the machine, and its mirror has not rested since. The files that a doubted
 *    folder has count as changes, except those whose contents the ring has had under their names: these lose.
 *
 * An action is looked for in the folder of its person. When the mirror has rested, it is looked for in the ring.
 */
import { isConflictCopy } from "../../../lib/file_kinds/excluded_names.ts";
import { type Content, foldersOf } from "../names.ts";
import type { Machine, MirroredRing } from "./machine.ts";

/** Contents by the names of their files. */
type Files = ReadonlyMap<string, Content>;

/** The last action on one name. */
interface Action {
  /** `undefined` for a deletion. */
  readonly content: Content | undefined;
  /** The machine of the person; `undefined` if the ring has to have the result. */
  readonly machine: Machine | undefined;
  /** The places that have changed with it, as the old name of a renamed file. A change of one of them ends it. */
  readonly places: readonly string[];
}

/** The places that may differ between a folder and the ring, since the last rest of its mirror. */
interface Lag {
  /** The places that its person has changed. */
  readonly unsent: Set<string>;
  /** The places that others have changed. */
  readonly unseen: Set<string>;
  isDoubted: boolean;
}

/** The last actions of all people of a history. */
export class LastActions {
  readonly #ring: MirroredRing;
  readonly #actions = new Map<string, Action>();
  readonly #lags: ReadonlyMap<Machine, Lag>;

  constructor(ring: MirroredRing, machines: readonly Machine[]) {
    this.#ring = ring;
    // A folder begins without a state.
    this.#lags = new Map(machines.map((one) => [one, { unsent: new Set(), unseen: new Set(), isDoubted: true }]));
  }

  /** Notes that a person has changed a folder; without `machine`, the ring. */
  noteAction(places: readonly string[], { after, machine }: { after: Files; machine?: Machine }): void {
    const own = machine && this.#lags.get(machine);
    const others = [...this.#lags.values()].filter((lag) => lag !== own);
    const earlier = places.flatMap((place) => {
      const action = this.#actions.get(place);
      return machine !== undefined && action?.machine === machine ? action.places : [];
    });
    // This action may bring a deleted folder back under another name. To a mirror that has missed both, that is a rename.
    const following = others.flatMap(({ unsent, unseen }) => withNewNames([...unsent], unseen, places));
    const rivals = [...own?.unseen ?? [], ...following];
    const stands = !own?.isDoubted && !overlap(places, rivals);
    this.#end(withNewNames(places, own?.unseen), { except: stands ? machine : undefined });
    for (const place of places) {
      own?.unsent.add(place);
      for (const { unseen } of others) unseen.add(place);
      // Two conflict copies of the same minute have the same name.
      if (!stands || place.endsWith("/") || isConflictCopy(place)) continue;
      this.#actions.set(place, { content: after.get(place), machine, places: [...new Set([...places, ...earlier])] });
    }
  }

  /** Notes that the mirror of a machine has changed the ring. That excuses nothing. */
  noteSent(machine: Machine, places: readonly string[]): void {
    for (const [other, { unseen }] of this.#lags) {
      for (const place of other === machine ? [] : places) unseen.add(place);
    }
  }

  /** Notes that the ring has changed in a way that no single person has chosen, as when a server is restored. */
  noteUpheaval(places: readonly string[]): void {
    this.#end(places);
    for (const { unseen } of this.#lags.values()) for (const place of places) unseen.add(place);
  }

  /** Notes that the history has caused a doubt on a machine. */
  noteDoubt(machine: Machine): void {
    const lag = this.#lagOf(machine);
    lag.isDoubted = true;
    for (const [name, action] of this.#actions) if (action.machine === machine) this.#actions.delete(name);
  }

  /**
   * Counts the files of doubted folders as changes, unless the ring has them as files or versions, or has purged them.
   */
  followDoubts(hasHad: (name: string, content: Content) => boolean): void {
    for (const [machine, { isDoubted }] of this.#lags) {
      const files: Files = isDoubted ? machine.folder.files : new Map();
      for (const content of files.values()) machine.doubted.add(content);
      // An empty folder of the ring gets everything.
      const unknown = [...files].filter(([name, content]) => this.#ring.files.size === 0 || !hasHad(name, content));
      this.noteAction(unknown.map(([name]) => name.normalize()), { after: files, machine });
    }
  }

  /** Notes that a mirror has had the time to do everything. */
  noteRest(machine: Machine): void {
    const lag = this.#lagOf(machine);
    const { files } = machine.folder;
    const differing = [...files.keys(), ...this.#ring.files.keys()].filter((name) =>
      files.get(name) !== this.#ring.files.get(name)?.content
    ).map((name) => name.normalize());
    for (const places of [lag.unsent, lag.unseen]) {
      for (const place of places) if (!overlap([place], differing)) places.delete(place);
    }
    lag.isDoubted = false;
    for (const [name, action] of this.#actions) {
      if (action.machine !== machine || lag.unsent.has(name)) continue;
      this.#actions.set(name, { ...action, machine: undefined, places: [name] });
    }
  }

  /** Describes the actions that were taken back. */
  *takenBack(): Generator<string> {
    const folders = new Map<Machine, Files>();
    for (const [name, { content, machine }] of this.#actions) {
      const found = machine === undefined
        ? this.#ring.files.get(name)?.content
        : folders.getOrInsertComputed(machine, ({ folder }) => folder.files).get(name);
      if (found === content) continue;
      const action = content === undefined ? `deleted ${name}` : `saved ${content} as ${name}`;
      yield `a person has ${action}, but ${machine?.name ?? "the ring"} has ${found ?? "nothing"} there`;
    }
  }

  /** Ends the actions at these places. Those of the machine `except` are only replaced, name by name. */
  #end(places: readonly string[], { except }: { except?: Machine | undefined } = {}): void {
    for (const [name, action] of this.#actions) {
      if (except !== undefined && action.machine === except) continue;
      if (overlap(places, action.places)) this.#actions.delete(name);
    }
  }

  #lagOf(machine: Machine): Lag {
    const lag = this.#lags.get(machine);
    if (lag === undefined) throw new TypeError(`${machine.name} is no machine of this history`);
    return lag;
  }
}

/** The files that differ between two states, and the folders that have gone: they may have been renamed. */
export function changedPlaces(before: Files, after: Files): string[] {
  const names = [...before.keys(), ...after.keys()].filter((name) => before.get(name) !== after.get(name));
  const gone = new Set(foldersOf(before.keys())).difference(new Set(foldersOf(after.keys())));
  return [...new Set([...names, ...gone].map((place) => place.normalize()))];
}

/** Some places, and the names that they may have got with a folder whose rename is `unseen`, or ends with `added`. */
function withNewNames(
  places: readonly string[],
  unseen: ReadonlySet<string> = new Set(),
  added: readonly string[] = [],
): string[] {
  const gone = [...unseen].filter((place) => place.endsWith("/"));
  const ends = gone.flatMap((folder) =>
    places.filter((place) => place !== folder && place.startsWith(folder)).map((place) =>
      place.slice(folder.length - 1)
    )
  );
  return [...places, ...[...unseen, ...added].filter((name) => ends.some((end) => name.endsWith(end)))];
}

/** Whether two lists share a place: the same name, a folder and a name in it, or a database and its log. */
function overlap(some: readonly string[], others: readonly string[]): boolean {
  const pathOf = (place: string) => place.replace(/(-wal|\/)?$/, "/");
  const paths = others.map(pathOf);
  return some.map(pathOf).some((one) => paths.some((other) => one.startsWith(other) || other.startsWith(one)));
}
