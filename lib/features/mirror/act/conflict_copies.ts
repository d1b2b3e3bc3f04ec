/**
 * Keeps the loser of a conflict as a file in the same folder, such as `plan (conflict laptop 2026-12-19 14.30).txt`. A
 * version in the ring is not enough: versions are dropped after some time, after many saves, or on a full disk.
 *
 * The mirror that finds the conflict writes the copy, before the loser is replaced. A private mirror then sends it like
 * any new file. Other mirrors leave it out (`lib/file_kinds/excluded_names.ts`), so that no site shows it.
 *
 * A file and a folder with one name are a conflict: the folder keeps the name, and the file becomes a conflict copy.
 * The ring refuses the one that comes second, and the mirror of that one makes the copy.
 */
import { basename, extname } from "node:path";
import type { RingClient } from "../../../client/client.ts";
import { markerNameOf } from "../../../protocol/internal_files/marker.ts";
import { isFromGuest } from "../../../protocol/records/guest_files.ts";
import { foldersOf, isLongerThan, parentOf } from "../../../protocol/records/name.ts";
import { originOf } from "../../../protocol/records/origin.ts";
import { databaseEndings } from "../../../file_kinds/sqlite_files.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { stampMillis } from "../../../ring/stamp.ts";
import { syncPath } from "../../../runtime/system/files.ts";
import { findOwnerOnly } from "../../../sync/folder/owner_only.ts";
import type { CreateFile } from "../../../sync/folder/part_files.ts";
import { hashFile } from "../../../sync/folder/read_file.ts";
import { exists } from "../../../sync/folder/write_file.ts";
import { LocalError } from "../../../sync/local_error.ts";
import { currentVersion, receive } from "../../../sync/receive.ts";
import { FileChangedError } from "../../../sync/send/put_file.ts";
import { sendAll } from "../../../sync/send/send.ts";
import type { Upload } from "../../../sync/send/step.ts";
import { dateText } from "../../../sync/words.ts";
import { type AsideDatabase, filesOf } from "../databases/aside_databases.ts";
import { noteCopy } from "../folders/private_folders.ts";
import type { Bookkeeping, MirrorParts } from "../note/bookkeeping.ts";
import { isExecutable } from "../plan.ts";
import { copyChecked } from "./local_bodies.ts";

/** The longest name of a file on most disks, and the longest ending that a copy keeps, in bytes. */
const nameBytesMax = 255;
const endingBytesMax = 32;

/** How many copies of one file can have the same machine and date. */
const numberMax = 1000;

/** The content that has lost a conflict, with the machine that has saved it. `modified` is the date of the file. */
interface Loser {
  readonly sha256: string;
  readonly machine: string;
  readonly modified: number;
}

/** The name of a copy, its temporary path, and the function that creates the file there. */
interface CopyFile {
  readonly copy: string;
  readonly path: string;
  readonly create: CreateFile;
}

/** The name for the copy of a file. `number` tells several copies of one minute apart. */
export function conflictName(
  name: string,
  { machine, modified, number }: Omit<Loser, "sha256"> & { readonly number: number },
): string {
  const last = basename(name);
  const ending = isLongerThan(extname(last), endingBytesMax) ? "" : extname(last);
  // Windows and exFAT allow no colons.
  const date = dateText(new Date(modified)).replace(":", ".");
  const writer = machine.replace(/[^\p{L}\p{N}.]+/gu, "-");
  const end = ` (conflict ${writer} ${date}${number === 1 ? "" : ` ${number}`})${ending}`;
  const start = [...last.slice(0, last.length - ending.length)];
  while (start.length > 0 && isLongerThan(start.join("") + end, nameBytesMax)) start.pop();
  return name.slice(0, -last.length) + start.join("") + end;
}

/** The writer of a file: the name of its computer, its key, or the server on its machine, or else its IP address. */
export function machineOf(
  record: Pick<FileRecord, "more">,
  { members }: { readonly members: readonly { readonly address: string; readonly name?: string }[] },
): string {
  const { by = "unknown", computer } = originOf(record);
  if (computer !== undefined) return computer;
  return members.find(({ address }) => address.startsWith(`${by}:`) || address.startsWith(`[${by}]:`))?.name ?? by;
}

/** The writer of a file, for a message. */
export function writerOf(record: FileRecord): string {
  const { by = "somebody else", computer = by } = originOf(record);
  return computer;
}

/** Writes the copies of one mirror. The methods return the name of the copy, and throw if it cannot be made. */
export class ConflictCopies {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;

  constructor(parts: MirrorParts, books: Bookkeeping) {
    this.#parts = parts;
    this.#books = books;
  }

  /** Keeps the content at `source`, which was saved on this machine, and loses against the record `winner`. */
  keepLocal(
    name: string,
    { source, winner, sha256, modified }: Omit<Loser, "machine"> & {
      readonly source: string;
      readonly winner: FileRecord;
    },
  ): Promise<string> {
    return this.#keep(name, {
      loser: { sha256, modified, machine: this.#parts.machine },
      record: winner,
      write: ({ path, create }) => {
        create(path).close();
        return copyChecked(source, { path, sha256, mode: null });
      },
    });
  }

  /** Keeps the ring's file that loses against a newer one of the folder, unless it is empty, and tells the user. */
  async keepLoser(name: string, record: FileRecord): Promise<void> {
    const kept = record.size === 0 ? "was empty" : `is kept: ${await this.keepRemote(name, record)}`;
    this.#parts.notes.warn(`Conflict in ${name}: yours is newer. The version of ${writerOf(record)} ${kept}`);
  }

  /** Keeps the current file of the ring, which loses against the file of the folder. */
  async keepRemote(name: string, record: FileRecord): Promise<string> {
    const { remote, report, ring, place } = this.#parts;
    const { sha256, modified = stampMillis(record.stamp) } = record;
    const write = async ({ copy, path, create }: CopyFile) => {
      using _ = await this.#books.space.admitCopy(name, record.size);
      if (!await this.#download(record, { path, create })) return false;
      await syncPath(path);
      if (!place.isPrivate || !isFromGuest(record)) return true;
      // The upload names its source, so the copy keeps the guest mark. Otherwise a guest's page could run scripts.
      Deno.utimeSync(path, new Date(), new Date(modified));
      const upload: Upload = {
        type: "upload",
        name: ring.nameInRing(copy),
        path,
        size: record.size,
        renamedFrom: record.name,
        replaces: "",
        mirrored: {},
      };
      await sendAll(remote, [upload], { mode: "alone", report });
      return true;
    };
    const loser = { sha256, modified, machine: machineOf(record, await remote.status()) };
    return await this.#keep(name, { loser, record, write });
  }

  /**
   * Renames a database of the folder with its logs, so that the copy can be opened. The ring's files are fetched then.
   * Returns `undefined` if the folder has none of these files.
   */
  async setDatabaseAside(name: string): Promise<string | undefined> {
    const { tree, writer, notes } = this.#parts;
    for (const ending of databaseEndings) this.#books.forget(name + ending);
    // Otherwise the files would count as deleted after a crash.
    await this.#books.save();
    const found = databaseEndings.filter((ending) => tree.findFacts(name + ending));
    if (found.length === 0) return undefined;
    const dates = found.map((ending) => tree.findFacts(name + ending)?.modified ?? 0);
    const copy = this.#chooseDatabaseName(name, Math.max(...dates));
    for (const ending of found) {
      writer.rename(name + ending, copy + ending);
      this.#books.planAgain(copy + ending);
    }
    await writer.syncFolder(parentOf(copy));
    notes.noteEvent({ type: "conflict", name, count: 1 });
    return copy;
  }

  /** Brings a database that was set aside back into the folder. Hard links let its program go on writing there. */
  async keepAsideDatabase(database: AsideDatabase): Promise<string> {
    const { tree, writer, notes } = this.#parts;
    // A file may have taken the name of its folder.
    const name = writer.makeFolders(database.name) === undefined ? database.name : basename(database.name);
    const files = filesOf(database);
    const copy = this.#chooseDatabaseName(name, Math.max(...files.map(({ facts }) => facts.modified)));
    for (const { ending, path } of files) {
      Deno.linkSync(path, tree.pathOf(copy + ending));
      this.#books.planAgain(copy + ending);
    }
    tree.refresh();
    await writer.syncFolder(parentOf(copy));
    writer.aside.databases.remove(database);
    notes.noteEvent({ type: "conflict", name: database.name, count: 1 });
    return copy;
  }

  /** Finds a name for a copy that is free for a database and for its logs. */
  #chooseDatabaseName(name: string, modified: number): string {
    const { tree, ring, machine } = this.#parts;
    const isFree = (file: string) => tree.look(file).type === "absent" && !ring.find(file);
    for (let number = 1; number <= numberMax; number++) {
      const copy = conflictName(name, { machine, modified, number });
      if (databaseEndings.every((ending) => isFree(copy + ending))) return copy;
    }
    throw noFreeName(name);
  }

  /** Downloads a file to `path`. Returns whether the ring still has this content. */
  async #download(record: FileRecord, { path, create }: Omit<CopyFile, "copy">): Promise<boolean> {
    const { remote, writer } = this.#parts;
    const options = {
      request: currentVersion,
      temporaryPath: () => writer.newTemporaryPath(),
      creatorOf: () => create,
    };
    for await (const result of receive(remote, [record], options)) {
      if (result.type === "failed") throw result.error;
      if (result.answer.sha256 === record.sha256) Deno.renameSync(result.path, path);
    }
    return exists(path);
  }

  /** `write` returns whether it has written the loser to a temporary path. `record` gives the mode. */
  async #keep(
    name: string,
    { loser, record, write }: {
      readonly loser: Loser;
      readonly record: FileRecord;
      readonly write: (file: CopyFile) => Promise<boolean>;
    },
  ): Promise<string> {
    const { remote, writer } = this.#parts;
    const { copy, isThere } = await this.#chooseName(name, loser);
    if (isThere) return copy;
    const isOwnerOnly = (await findOwnerOnly(remote, [record])).size > 0;
    const path = writer.newTemporaryPath();
    try {
      const dated = { ...record, modified: loser.modified };
      const order = { like: name, isOwnerOnly, isExecutable: isExecutable(record) };
      const isPlaced = await write({ copy, path, create: writer.creatorFor(copy, order) }) &&
        writer.makeFolders(copy) === undefined &&
        writer.place(dated, { name: copy, path, replaces: undefined, ...order }) !== undefined;
      if (!isPlaced) throw new FileChangedError(name);
    } finally {
      if (exists(path)) Deno.removeSync(path);
    }
    await writer.syncFolder(parentOf(copy));
    this.#books.planAgain(copy);
    this.#parts.notes.noteEvent({ type: "conflict", name, count: 1 });
    noteCopy(copy, this.#parts);
    return copy;
  }

  /** Finds a free name, or the copy that an earlier try has made. */
  async #chooseName(name: string, loser: Loser): Promise<{ copy: string; isThere: boolean }> {
    const { tree, folder, ring } = this.#parts;
    for (let number = 1; number <= numberMax; number++) {
      const copy = conflictName(name, { ...loser, number });
      const { type } = tree.look(copy);
      // The plan may have a step for this name, such as the deletion of an earlier copy.
      if (ring.changed.has(copy) || (type === "absent" && folder.changed.has(copy))) continue;
      const isThere = type === "file" && await hashFile(tree.pathOf(copy)) === loser.sha256;
      if (isThere || type === "absent") return { copy, isThere };
    }
    throw noFreeName(name);
  }
}

function noFreeName(name: string): LocalError {
  return new LocalError(
    `Cannot keep both changes of ${name}: there is no free name for a conflict copy. ` +
      "Delete some of its conflict copies",
    { code: "badName" },
  );
}

/** Resolves the clash for which the ring has refused a file. Returns `false` if it had another reason. */
export async function resolveClash(
  name: string,
  { parts, copies }: { readonly parts: MirrorParts; readonly copies: ConflictCopies },
): Promise<boolean> {
  const { remote, ring, report, path } = parts;
  const tell = (name: string, copy: string) =>
    report.warn(`Conflict in ${name}: a file and a folder have this name. The file is kept: ${copy}`);
  const above = foldersOf(name).find((folder) => ring.hasNew(folder));
  const record = above === undefined ? undefined : ring.find(above);
  if (above !== undefined && record !== undefined) {
    const copy = await copies.keepRemote(above, record);
    ring.noteOwnChange();
    const deletion = { type: "delete", name: record.name, replaces: record.stamp, mirrored: {} } as const;
    await sendAll(remote.another(`mirror ${path}`, { type: "mirror" }), [deletion], { mode: "alone", report });
    await ring.refresh([above]);
    tell(above, copy);
    return true;
  }
  if (!await remote.ask((client) => hasNewFolder(name, { client, parts }))) return false;
  const copy = await copies.setDatabaseAside(name);
  if (copy !== undefined) tell(name, copy);
  // The empty folders below this name could not be made so far.
  ring.requireComparison();
  return true;
}

/**
 * Whether the ring has a file or a marker below a name that this folder has never had, and so is not about to delete.
 */
async function hasNewFolder(
  name: string,
  { client, parts: { ring, state } }: { readonly client: RingClient; readonly parts: MirrorParts },
): Promise<boolean> {
  const folder = ring.nameInRing(`${name}/`);
  for await (const file of client.list(folder)) {
    if (state.findFile(ring.localName(file))?.sha256 !== file.sha256) return true;
  }
  const marker = markerNameOf(folder);
  for await (const { name: found, stamp } of client.list(marker)) {
    const below = found.slice(marker.length);
    if (/^(\/|$)/.test(below) && state.findFolder(name + below)?.stamp !== stamp) return true;
  }
  return false;
}
