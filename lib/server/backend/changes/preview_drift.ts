/**
 * The drift of a preview: the changes of the live site since the preview was made.
 *
 * A preview stores only the files that differ from the live site, and takes the others from there. If one of those
 * changes, the preview is a mixture that nobody has built. The ring keeps no old live files for it: a withdrawn file must
 * stay withdrawn.
 */
import type { Drift } from "../../../files/admin.ts";
import type { Files } from "../../../files/backend.ts";
import type { PastFiles } from "../../../files/past.ts";
import { haveSameContent } from "../../../files/versions/past_steps.ts";
import { commandKindOf } from "../../../protocol/records/command_kind.ts";
import { foldersOf, isInternalFile } from "../../../protocol/records/name.ts";
import { deployDepthOf, isMirrorCommand, originOf } from "../../../protocol/records/origin.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { type Stamp, stampMillis } from "../../../ring/stamp.ts";
import { Turns } from "../../../runtime/turn.ts";
import type { Driver } from "../../driver/driver.ts";

/** A preview, as far as its drift depends on it. */
interface Previewed {
  /** Empty for all files, or with a slash at its end. */
  readonly folder: string;
  /** When it was made, in milliseconds since 1970. */
  readonly made: number;
  /** The stamp of the last deploy before its files were compared; absent if that is not known. */
  readonly since: Stamp | undefined;
  /** Whether its folder was deployed after that. This may have happened during its upload, before it was `made`. */
  readonly isDeployedSince: () => Promise<boolean>;
  /** The files that it puts or deletes. */
  readonly own: ReadonlySet<string>;
  /** The files that it takes from the live site although no deploy of its folder has put them. */
  readonly adopted: ReadonlySet<string>;
}

/** Follows the live site below one preview. Reads the whole folder once, and then only the files that change. */
export class PreviewDrift {
  readonly #preview: Previewed;
  readonly #driver: Driver;
  readonly #past: Files["past"];
  readonly #depth: number;
  /** The stamps of the files that it takes from the live site, and that differ now. */
  readonly #changed = new Map<string, Stamp>();
  readonly #added = new Set<string>();
  #drift: Drift = { changed: undefined, added: [] };
  /** The `filesVersion` of the last comparison, and its result. */
  #last: { readonly version: number; readonly drift: Promise<Drift> } | undefined;

  constructor(preview: Previewed, { driver, backend }: { readonly driver: Driver; readonly backend: Files }) {
    this.#preview = preview;
    this.#driver = driver;
    this.#past = backend.past;
    this.#depth = foldersOf(preview.folder).length;
  }

  /** Returns the same object for as long as the drift stays the same. */
  read(): Promise<Drift> {
    const [last, version] = [this.#last, this.#driver.filesVersion];
    if (last?.version === version) return last.drift;
    const compareAll = () => this.#compare(undefined);
    const drift = last?.drift.then(() => this.#compare(last.version), compareAll) ?? compareAll();
    this.#last = { version, drift };
    return drift;
  }

  /** Compares the files that have changed since a `filesVersion`; without one, all files. */
  async #compare(version: number | undefined): Promise<Drift> {
    const { folder, own } = this.#preview;
    const names = version === undefined ? undefined : this.#driver.changedSince(version);
    await this.#past.whenReady();
    const isDeployed = await this.#preview.isDeployedSince();
    const turns = new Turns();
    let hasMoved = false;
    for (
      const record of names === undefined ? this.#scan() : names.flatMap((name) => this.#past.versions(name)[0] ?? [])
    ) {
      if (turns.isOver) await turns.share();
      const { name, stamp } = record;
      if (!name.normalize().startsWith(folder) || own.has(name.normalize()) || isInternalFile(name)) continue;
      const state = this.#judge(record, isDeployed);
      const wasDrifting = this.#changed.delete(name) || this.#added.delete(name);
      if (state === "changed") this.#changed.set(name, stamp);
      if (state === "added") this.#added.add(name);
      hasMoved ||= wasDrifting || state !== undefined;
    }
    if (hasMoved) this.#drift = { changed: [...this.#changed.values()].sort().at(-1), added: [...this.#added] };
    return this.#drift;
  }

  /** The newest record of each file. After `ring gc`, the deletion of a file is only among its versions. */
  *#scan(): Generator<FileRecord, void, void> {
    for (let after: string | undefined = ""; after !== undefined;) {
      const { files, next }: PastFiles = this.#past.filesAfter({ prefix: this.#preview.folder, after });
      yield* files.values().flatMap((records) => records.slice(0, 1));
      after = next;
    }
  }

  /** Compares the current record of a file with the one that the preview was made for. */
  #judge(current: FileRecord, isDeployed: boolean): "changed" | "added" | undefined {
    const { made, since, adopted } = this.#preview;
    const isLater = (record: FileRecord) =>
      record.stamp > (since ?? "") &&
      (stampMillis(record.stamp) > made || (isDeployed && commandKindOf(originOf(record)).type === "deploy"));
    if (!isLater(current)) return undefined;
    const { name } = current;
    const isOfSite = (record: FileRecord) =>
      adopted.has(name.normalize()) || (deployDepthOf(record) ?? Infinity) <= this.#depth;
    const records = this.#past.versions(name);
    const then = records[records.findLastIndex(isLater) + 1];
    // A purge leaves a deletion as the first record.
    if (this.#past.fileAt(name, made) === "forgotten" || (then === undefined && records.at(-1)?.deleted)) {
      return (current.deleted ? !isMirrorCommand(originOf(current)) : isOfSite(current)) ? "changed" : undefined;
    }
    if (haveSameContent(then, current)) return undefined;
    if (then === undefined || then.deleted) return isOfSite(current) ? "added" : undefined;
    return isOfSite(then) ? "changed" : undefined;
  }
}
