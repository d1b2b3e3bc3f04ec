/**
 * Known files: the store of a server as its readers see it, with its due records (`lib/ring/repair/due_set.ts`).
 *
 * A due record replaces the stored one, which then counts as an older version. If its body is not here, readers treat it
 * as a file whose body is lost: they ask the core, which fetches it or answers 503.
 */
import type { NameState } from "../../files/backend.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { type FileRecord, purgedFolder } from "../../ring/file_record.ts";
import type { Node } from "../../ring/node.ts";
import type { DueView } from "../../ring/repair/due_records.ts";
import type { PrivateDueView } from "../../ring/repair/private_due.ts";
import { isPermission } from "../../ring/repair/urgency.ts";
import { BytesReader } from "../../storage/body.ts";
import type { ComparedStore } from "../../storage/compared_pages.ts";
import { DueOverlay } from "../../storage/due_overlay.ts";
import type { Store, VersionsOptions } from "../../storage/store.ts";
import { compareName } from "../../storage/store_rules.ts";
import { compareStamps, purgedBefore } from "../../storage/versions/version_rules.ts";
import type { DueBodies } from "./due_bodies.ts";

/** The files that one server knows of. */
export class KnownFiles {
  readonly #node: Node;
  readonly #disk: Store;
  readonly #bodies: DueBodies;
  readonly #overlay: DueOverlay;
  readonly #withDue: Store;
  /** The due records that replace nothing, as a cache: each page of versions would look all of them up on the disk. */
  readonly #newFiles = new WeakSet<FileRecord>();
  /** The due files that none of the members in this list has sent. */
  #failed = { list: "", names: new Set<string>() };

  constructor(node: Node, { store, bodies }: { readonly store: Store; readonly bodies: DueBodies }) {
    this.#node = node;
    this.#disk = store;
    this.#bodies = bodies;
    this.#overlay = new DueOverlay(store, node);
    this.#withDue = withMembers(store, {
      look: (name) => this.newest(name, store.look(name)),
      scan: (options) => this.#overlay.scan(options),
      // The callers scan instead.
      search: () => undefined,
      count: () => undefined,
      openBody: (sha256) => {
        const kept = bodies.get(sha256);
        return kept === undefined ? store.openBody(sha256) : new BytesReader(kept);
      },
      recordsOf: (names) => this.#recordsOf(names),
      versions: (options) => this.#versions(options),
    });
  }

  /** The store with the due records. */
  get store(): Store {
    return this.#node.known.isEmpty ? this.#disk : this.#withDue;
  }

  /** The records that other servers get in a list of first files. */
  get listed(): ComparedStore {
    return this.#overlay.listed;
  }

  /** The due records of the files that visitors need. */
  get due(): DueView {
    return this.#node.due;
  }

  /** The due records of all other files. */
  get privateDue(): PrivateDueView {
    return this.#node.privateDue;
  }

  /** See `Node.goneHoldersOfDue`. */
  get goneHolders(): Node["goneHoldersOfDue"] {
    return this.#node.goneHoldersOfDue;
  }

  /** The private files that are out of reach, without those that are deleted. */
  get lackingNames(): readonly string[] {
    const { known, privateDue } = this.#node;
    return privateDue.names.filter((name) =>
      this.isOutOfReach(name) && (known.isUnconfirmed(name) || !known.newest(name, undefined)?.deleted)
    );
  }

  /** Whether a name is due; without a name, whether any is. */
  isDue(name?: string): boolean {
    return name === undefined ? !this.#node.known.isEmpty : this.#node.known.has(name);
  }

  /** Whether a name is due, and no live server has stored it; without a name, whether any private file may be. */
  isOutOfReach(name?: string): boolean {
    return name === undefined ? this.#node.hasPrivateDueOutOfReach : this.#node.isOutOfReach(name);
  }

  /** Whether any member has files whose names this server does not know. */
  get hasUnknownMembers(): boolean {
    return this.#node.hasUnknownMembers;
  }

  /** The record of a name that counts; `stored` is that of the disk. */
  newest(name: string, stored: FileRecord | undefined): FileRecord | undefined {
    const { known } = this.#node;
    if (known.isEmpty) return stored;
    const newest = known.newest(name, stored);
    // The former certificate is still valid, and HTTPS must go on.
    const isUnusable = newest !== stored && name.startsWith(internalNames.certificates) && !this.#hasBody(newest);
    return isUnusable ? stored : newest;
  }

  /** Whether a name is due, and the body of its record is not here. */
  lacksBody(name: string): boolean {
    return this.#node.known.has(name) && !this.#hasBody(this.newest(name, this.#disk.look(name)));
  }

  /** Whether this server answers 503 for a name: it lacks the body, and cannot get it now. */
  isUnserved(name: string): boolean {
    const hasFailed = this.#failed.list === this.#node.listDigest && this.#failed.names.has(name);
    return (hasFailed || this.#node.isOutOfReach(name)) && this.lacksBody(name);
  }

  /** The state of a name that is due. */
  stateOfDue(name: string): NameState {
    if (!this.#node.isOutOfReach(name)) return "elsewhere";
    return this.#findMissing(name) === undefined ? "unstored" : "missing";
  }

  /** See `ServerState.missingIn`. */
  *missingIn(prefix: string, after = ""): Generator<FileRecord, void> {
    if (!this.#node.hasPrivateDueOutOfReach) return;
    for (const name of this.#overlay.privateNamesIn({ prefix, after })) {
      const record = this.#findMissing(name);
      if (record !== undefined) yield record;
    }
  }

  /** A body on the disk does not count: it may go at any time, until `found_bodies.ts` has stored its record. */
  #findMissing(name: string): FileRecord | undefined {
    const node = this.#node;
    const record = node.privateDue.has(name) ? node.known.newest(name, undefined) : undefined;
    if (record === undefined || !node.isOutOfReach(name)) return undefined;
    return record.size > 0 || node.known.isUnconfirmed(name) ? record : undefined;
  }

  /** Call this after each step of the core. */
  noteStep(): void {
    this.#overlay.noteStep();
  }

  /** Notes whether another server has sent a due file for which there is no space here. */
  notePassOn(name: string, { isSent }: { readonly isSent: boolean }): void {
    const list = this.#node.listDigest;
    if (this.#failed.list !== list) this.#failed = { list, names: new Set() };
    if (isSent) this.#failed.names.delete(name);
    else this.#failed.names.add(name);
  }

  /** The unserved files that replace nothing, and protect nothing. */
  get unservedNewFiles(): readonly string[] {
    return this.#node.due.names.filter((name) => {
      const stored = this.#disk.look(name);
      return (stored === undefined || stored.deleted) && !isPermission({ name }) && this.isUnserved(name);
    });
  }

  #hasBody(record: FileRecord | undefined): boolean {
    if (record === undefined || record.size === 0) return true;
    return this.#bodies.get(record.sha256) !== undefined || this.#disk.hasBody(record.sha256);
  }

  #recordsOf(names: readonly string[]): ReadonlyMap<string, readonly FileRecord[]> {
    const stored = this.#disk.recordsOf(names);
    return new Map(names.flatMap((name) => {
      const [own, records = []] = [this.#disk.look(name), stored.get(name)];
      const newest = this.newest(name, own);
      const older = records.filter(({ stamp }) => stamp !== newest?.stamp).filter((record) => !this.#isPurged(record));
      const all = newest === undefined ? older : [newest, ...older];
      return all.length === 0 ? [] : [[name, all]];
    }));
  }

  #versions(options: VersionsOptions): FileRecord[] {
    const stored = this.#disk.versions(options);
    const last = stored.length < options.limit ? undefined : stored.at(-1)?.name;
    const found = [...stored];
    for (const name of options.name === undefined ? this.#overlay.namesIn(options) : [options.name]) {
      if (last !== undefined && compareName(name, last) > 0) break;
      const due = this.#node.known.newest(name, undefined);
      if (due !== undefined && options.name === undefined && this.#newFiles.has(due)) continue;
      const own = this.#disk.look(name);
      if (own === undefined && due !== undefined) this.#newFiles.add(due);
      if (own !== undefined && this.newest(name, own) !== own) found.push(own);
    }
    return found.filter((record) => !this.#isPurged(record))
      .sort((a, b) => compareName(a.name, b.name) || compareStamps(a, b));
  }

  /** Whether a purge has removed an older version on the servers that have stored its writes. */
  #isPurged({ name, stamp }: FileRecord): boolean {
    const mark = this.#withDue.look(purgedFolder + name);
    return mark !== undefined && !mark.deleted && purgedBefore(mark) > stamp;
  }
}

/** A store in which some members are replaced. */
function withMembers(store: Store, members: Partial<Store>): Store {
  return new Proxy(store, {
    get(_, key) {
      const value: unknown = Reflect.get(key in members ? members : store, key);
      return typeof value === "function" ? value.bind(store) : value;
    },
  });
}
