/**
 * The index of the objects whose keys are not the names of their files (`lib/protocol/records/object_key.ts`).
 *
 * Every write of such a file passes through here, whichever program makes it: so S3 lists the objects in the right
 * order, also after a backup was put back, or a change was undone. The index has an object before the file is there,
 * and until after it was deleted. S3 ignores an entry without a file.
 */
import type { Files } from "../../files/backend.ts";
import { isAscii, receiveBytes } from "../../files/file_request.ts";
import { isLongerThan, toName } from "../../protocol/records/name.ts";
import type { ListedFile } from "../../protocol/requests.ts";
import {
  indexNameOf,
  legacyNameOf,
  namesOf,
  type ObjectName,
  objectToIndex,
} from "../../protocol/records/object_key.ts";
import { type FileRecord, nameBytesMax } from "../../ring/file_record.ts";
import { logger } from "../../runtime/log.ts";
import { forEachAtOnce } from "../../runtime/pool.ts";
import { Turns } from "../../runtime/turn.ts";

/** How many entries are written at the same time. */
const writesMax = 64;

const log = logger("web");

/** A file that is put, or deleted if it has no `sha256`. */
type Write = Pick<ListedFile, "name" | "more" | "sha256">;

/** Keeps the index for one server. */
export class ObjectIndex {
  readonly #backend: Files;

  constructor(backend: Files) {
    this.#backend = backend;
  }

  /** Calls `write`, which puts or deletes these files, and updates the index before and after it. */
  async update<Answer>(files: readonly Write[], write: () => Promise<Answer>): Promise<Answer> {
    const added = new Map<string, ObjectName>();
    const removed = new Map<string, ObjectName>();
    const turns = new Turns();
    for (const file of files) {
      await turns.share();
      const { more, sha256 } = file;
      const name = toName(file.name);
      const object = sha256 === undefined ? undefined : objectToIndex({ name, ...more && { more } });
      if (object !== undefined) added.set(indexNameOf(object), object);
      const previous = this.#indexedBefore(name);
      if (previous !== undefined) removed.set(indexNameOf(previous), previous);
    }
    if (added.size + removed.size === 0) return await write();
    await this.#forEach(added.keys(), async (entry) => void await this.#add(entry));
    const answer = await write();
    await this.#forEach(added.entries(), async ([entry, object]) => {
      const { stamp } = this.#find(object) ?? {};
      if (stamp === undefined) return;
      // Another client may have deleted the older file meanwhile, and the entry with it.
      await this.#add(entry);
      // The same object may also be a legacy one (`lib/features/s3/legacy_objects.ts`).
      const legacy = this.#look(legacyNameOf(object));
      if (legacy !== undefined && legacy.stamp < stamp) await this.#remove(legacy.name);
    });
    await this.#forEach(removed.entries(), async ([entry, object]) => {
      if (this.#find(object) === undefined) await this.#remove(entry);
    });
    return answer;
  }

  /** The object that is in a file now. Most names can have none. */
  #indexedBefore(name: string): ObjectName | undefined {
    if (isAscii(name) && objectToIndex({ name }) === undefined) return undefined;
    const record = this.#look(name);
    return record && objectToIndex(record);
  }

  /** The file, or the marker of a folder, with this key. */
  #find(object: ObjectName): FileRecord | undefined {
    return namesOf(object).map((name) => this.#look(name)).find((record) =>
      record !== undefined && objectToIndex(record)?.key === object.key
    );
  }

  #look(name: string): FileRecord | undefined {
    const record = this.#backend.look(name);
    return record?.deleted ? undefined : record;
  }

  /** Adds a file to the index, if it belongs there. Returns `false` if the ring has refused the entry. */
  async note(record: Pick<FileRecord, "name" | "more">): Promise<boolean> {
    const object = objectToIndex(record);
    return object === undefined || await this.#add(indexNameOf(object));
  }

  async #add(entry: string): Promise<boolean> {
    if (this.#look(entry) !== undefined || isLongerThan(entry, nameBytesMax)) return true;
    const { answer: { status, error } } = await this.#backend.request(await receiveBytes(this.#backend, entry));
    if (status < 300) return true;
    log.warn(() =>
      `Cannot record the S3 key of a file: ${error ?? status}. The file itself is not affected, but S3 may list it ` +
      "by another name. If it does, upload it again"
    );
    return false;
  }

  async #remove(item: string): Promise<void> {
    if (this.#look(item) === undefined) return;
    const { answer: { status, error } } = await this.#backend.request({ type: "DELETE", item });
    if (status >= 300 && status !== 404) {
      log.debug(() => `Cannot remove ${item}: ${error ?? status}`);
    }
  }

  #forEach<Item>(items: Iterable<Item>, act: (item: Item) => Promise<void>): Promise<void> {
    return forEachAtOnce(items, { atOnce: writesMax, act });
  }
}
