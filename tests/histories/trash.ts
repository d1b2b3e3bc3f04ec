/**
 * The model of the trash and of moves. It works both out from the steps so far.
 *
 * It does not know which of two racing writers came first, which of several equal files a mirror has taken for moved,
 * or what a step has written and deleted again. It says nothing about such names.
 */
import { keptMs } from "./kept_contents.ts";
import type { Model, Past, Version } from "./model.ts";
import { isWithin, mountedFolder, parentOf } from "./names.ts";
import type { Scene } from "./steps/step.ts";

/** The trash at the server of a step. */
export class TrashModel {
  /** The names whose past is not known exactly. */
  readonly unknown = new Set<string>();
  /** The versions that were moved, each with the version at its new name. */
  readonly #moves = new Map<Version, Version>();
  /** The versions after which their names had no file. */
  readonly #deleted = new Set<Version>();
  /** The last version of each name. */
  readonly #last = new Map<string, Version>();
  /** The older versions that the server has. The rule `kept` checks the reasons for which it lacks the others. */
  readonly #stored = new Set<Version>();
  readonly #model: Model;

  constructor({ model, actor }: Scene) {
    this.#model = model;
    for (const { name, stamp, deleted } of actor.server.store.versions({ limit: 10_000 })) {
      if (deleted || name.startsWith("_ring/")) continue;
      const version = model.ended.find((one) => one.name === name && one.stamp === stamp);
      if (version !== undefined) this.#stored.add(version);
      // A server that was away keeps a version for longer.
      if (Date.now() - (version?.endedAt ?? 0) >= keptMs) this.unknown.add(name);
    }
    for (const step of model.steps.values()) this.#follow(step);
  }

  #follow({ do: kind, intent: { writes = [], route }, before, after }: Past): void {
    const gone = [...before.values()].filter(({ name }) => !after.has(name));
    const usesBucket = [route?.place, route?.to].some((place) => place?.startsWith(mountedFolder));
    for (const { name, source, isRestored } of writes) {
      const arrival = after.get(name) ?? after.get(name.normalize());
      if (source === undefined || arrival === undefined || arrival === before.get(arrival.name)) continue;
      const way = isRestored ? this.#wayFrom(name) : [source];
      const moved = way.at(-1);
      const isUnknown = kind === "race" || kind === "mirror" ||
        (way.length > 1 && way.some((one) => this.unknown.has(one.name) || !this.#stored.has(one))) ||
        (isRestored && this.unknown.has(name));
      if (isUnknown) { for (const one of [arrival, ...gone]) this.unknown.add(one.name); }
      if (moved && gone.includes(moved) && moved.content === arrival.content && !usesBucket) {
        this.#moves.set(moved, arrival);
      }
    }
    for (const version of gone) {
      this.#deleted.add(version);
      if (kind === "race" || this.#mayBeSave(version)) this.unknown.add(version.name);
    }
    // A race may delete a file just before its upload replaces it.
    for (const { name, content } of kind === "race" ? writes : []) if (content === undefined) this.unknown.add(name);
    for (const [name, version] of after) this.#last.set(name, version);
  }

  /** Whether a deleted file was moved aside and replaced by a rename. Only the seconds between the steps decide then. */
  #mayBeSave(deleted: Version): boolean {
    const [source] = this.#moves.entries().find(([, arrival]) => arrival === deleted) ?? [];
    if (source === undefined || this.#moves.has(deleted) || parentOf(source.name) !== parentOf(deleted.name)) {
      return false;
    }
    return this.#model.steps.values().some(({ intent: { writes = [] }, after }) =>
      (after.get(source.name)?.stamp ?? "") > deleted.stamp &&
      writes.some((one) => one.name === source.name && one.source)
    );
  }

  /** The last version of a name, and of each name to which that was moved. */
  #wayFrom(name: string): readonly Version[] {
    const last = this.#last.get(name);
    const next = last && this.#moves.get(last);
    // Leaves out the moves of the step that is being followed.
    const isEarlier = next !== undefined && (this.#last.get(next.name)?.stamp ?? "") >= next.stamp;
    return last === undefined ? [] : [last, ...isEarlier ? this.#wayFrom(next.name) : []];
  }

  /** The files at a place that can come back. */
  filesAt(place: string): readonly Version[] {
    return [...this.#last.values()].filter((last) => isWithin(last.name, place) && this.#deleted.has(last))
      .flatMap((last) => this.#moves.has(last) ? this.#findDeletedBefore(last) ?? [] : last)
      .filter((version) => this.#stored.has(version));
  }

  /** The last deleted file among those that had the name of a moved one. A deletion may have been taken back. */
  #findDeletedBefore({ name }: Version): Version | undefined {
    return this.#model.versionsOf(name).findLast((one, index, all) =>
      this.#deleted.has(one) && !this.#moves.has(one) && all[index + 1]?.content !== one.content
    );
  }

  /** Whether the model knows the whole past of every file, and the server has it. */
  get knowsAll(): boolean {
    return this.unknown.size === 0 && this.#model.ended.every((version) => this.#stored.has(version));
  }

  /** The versions of the file of a name under its earlier names. */
  earlierOf(name: string): readonly Version[] {
    const found = new Set(this.#model.versionsOf(name));
    for (const version of found) {
      for (const [source, arrival] of this.#moves) if (arrival === version) found.add(source);
      const all = this.#model.versionsOf(version.name);
      const before = all[all.indexOf(version) - 1];
      if (before && (!this.#deleted.has(before) || before.content === version.content)) found.add(before);
    }
    return [...found].filter((version) => version.name !== name);
  }

  /** The names that a purge of the deleted files at a place removes. */
  purgedAt(place: string): readonly string[] {
    const model = this.#model;
    const needed = new Set(model.files.keys().flatMap((name) => this.earlierOf(name).map((old) => old.name)));
    return this.filesAt(place).filter(({ name }) => !needed.has(name)).flatMap(({ name }) => {
      const earlier = this.earlierOf(name);
      const hasNothingElse = (other: string) => model.versionsOf(other).every((one) => earlier.includes(one));
      return [name, ...earlier.map((old) => old.name).filter((other) => !needed.has(other) && hasNothingElse(other))];
    });
  }
}
