/** Carries out the changes of the folder. Those that need a download run in the background (`transfers.ts`). */
import pLimit from "p-limit";
import { existsSync } from "node:fs";
import { unlessKind } from "../../../client/ring_error.ts";
import { chunkedBytesMin } from "../../../protocol/chunks.ts";
import { hasWonConflict } from "../../../protocol/records/command_kind.ts";
import { foldersAbove, foldersOf, parentOf } from "../../../protocol/records/name.ts";
import { conflictText } from "../../../protocol/records/command_text.ts";
import { originOf } from "../../../protocol/records/origin.ts";
import { filesOfDatabase } from "../../../file_kinds/sqlite_files.ts";
import { type FileRecord, inlineBytesMax } from "../../../ring/file_record.ts";
import { numberText, sizeText } from "../../../runtime/counts.ts";
import { forEachInTurns, Turns } from "../../../runtime/turn.ts";
import { writeAllSync } from "../../../runtime/write_all.ts";
import { findOwnerOnly, isOwnerOnly } from "../../../sync/folder/owner_only.ts";
import { hashFile } from "../../../sync/folder/read_file.ts";
import { exists } from "../../../sync/folder/write_file.ts";
import { LocalError, localFailure } from "../../../sync/local_error.ts";
import { currentVersion, receive, type Received, receiveSmall } from "../../../sync/receive.ts";
import { findRecord } from "../../../sync/ring_files.ts";
import { FileChangedError } from "../../../sync/send/put_file.ts";
import { sendAll } from "../../../sync/send/send.ts";
import { DatabaseChanges } from "../databases/database_changes.ts";
import { removeEmptied } from "../folders/empty_folders.ts";
import { RenamedFolders } from "../folders/renamed_folders.ts";
import { planFollowing } from "../folders/renamed_here.ts";
import type { Planned } from "../mirror.ts";
import type { Bookkeeping, Contents, MirrorParts } from "../note/bookkeeping.ts";
import { closedOnlyHere, type FileFacts, type SyncedFile, unknownChangeTime } from "../note/state.ts";
import { factsOf, findChmod } from "../notice/local_tree.ts";
import { askEach } from "../observe/ring_versions.ts";
import { type Erase, findRingChmod, type FolderStep, type Get, isExecutable } from "../plan.ts";
import { reportRepositories } from "../report/left_repositories.ts";
import { ConflictCopies, writerOf } from "./conflict_copies.ts";
import type { Leaving, ModeOrder } from "./folder_writer.ts";
import { findProven } from "./proofs.ts";
import { uploadOf } from "./ring_steps.ts";
import { canStage, StagedFolder } from "./staged_folder.ts";
import { batchBytesMax, cutBatches, groupSteps, type Transfers } from "./transfers.ts";

/** How many files are copied on this machine at the same time. */
const copiesAtOnceMax = 16;

/**
 * How many connections get large files at the same time: each waits for the disk after a file. Small files share one
 * more.
 */
const lanesMax = 8;

/** How many deleted files get their proofs at a time. */
const provenAtOnceMax = 1000;

/** The facts that the steps of one batch need to place their files. */
interface Placing {
  readonly contents: Contents;
  /** The names of the replaced files whose contents the ring has. */
  findProven(): Promise<ReadonlySet<string>>;
  /** The names in the ring of the files that only their owner may read. */
  readonly ownerOnly: ReadonlySet<string>;
}

interface GotMode extends ModeOrder {
  /** Whether the file was closed here, and that has yet to be sent. */
  readonly hasUnsentChmod: boolean;
  /** Whether only the umask, or a default ACL, can have closed the file. */
  readonly isByUmask: boolean;
}

/** A step, and the content that has arrived for it. */
interface Arrived {
  readonly step: Get;
  readonly bytes: Uint8Array;
}

/** Changes the folder as the ring has changed. */
export class FolderChanges {
  readonly databases: DatabaseChanges;
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  readonly #copies: ConflictCopies;
  readonly #transfers: Transfers;

  constructor(parts: MirrorParts, { books, transfers }: { books: Bookkeeping; transfers: Transfers }) {
    this.#parts = parts;
    this.#books = books;
    this.#transfers = transfers;
    this.databases = new DatabaseChanges(parts, books);
    this.#copies = new ConflictCopies(parts, books);
  }

  /** Carries out the steps that need no download, and begins the others. Those that fail are planned again later. */
  async begin(steps: readonly FolderStep[], contents: Contents): Promise<void> {
    const groups = groupSteps(steps, (step) => {
      if (step.type === "erase") return 0;
      const here = contents.get(step.name);
      const isHere = step.from !== undefined || here?.sha256 === step.record.sha256;
      // An empty file needs a request, too.
      return (isHere ? 0 : step.record.size || 1) + (step.keep ? here?.facts.size ?? 0 : 0);
    });
    const { local = [], remote = [] } = Object.groupBy(groups, ({ bytes }) => bytes === 0 ? "local" : "remote");
    await this.#carryOut(local.flatMap(({ steps }) => steps), contents);
    this.#transfers.add(
      cutBatches(remote).map((batch) => ({ ...batch, to: "folder", run: () => this.#carryOut(batch.steps, contents) })),
    );
  }

  /** Applies a `chmod` from another computer to the files that were edited here. Their uploads would skip it. */
  async closeEdited({ plan, entries, contents }: Planned): Promise<void> {
    const { remote, writer } = this.#parts;
    const closed = entries.flatMap(({ name, local, remote: record, synced = { stamp: "" } }) =>
      record && local?.hasClosedMode === false && findRingChmod(record, synced) === "closes" ? { name, record } : []
    );
    if (closed.length === 0) return;
    const puts = new Set(plan.ring.map(({ name }) => name));
    const edited = closed.filter(({ name }) => puts.has(name));
    const ownerOnly = await findOwnerOnly(remote, edited.map(({ record }) => record));
    for (const { name, record } of edited) {
      const facts = contents.get(name)?.facts;
      try {
        if (facts && ownerOnly.has(record.name)) writer.changeMode(name, { facts, isOwnerOnly: true });
      } catch (error) {
        this.#parts.notes.reportFailure(name, error);
      }
    }
  }

  /** Renames the folders that the ring has renamed. Returns whether that has outdated the plan. */
  async renameFolders(planned: Planned): Promise<boolean> {
    if (planned.plan.folder.length === 0) return false;
    const folders = new RenamedFolders(planned, { parts: this.#parts, books: this.#books });
    let hasChanged = false;
    try {
      for await (const { renaming, first } of folders.find()) {
        hasChanged ||= first.length > 0;
        await reportRepositories(first, { parts: this.#parts, inside: renaming });
        await this.#carryOut(first, planned.contents);
        if (await folders.rename(renaming, first)) hasChanged = true;
      }
    } catch (error) {
      // The files are moved one by one.
      this.#parts.notes.reportFailure(this.#parts.path, error);
    }
    return hasChanged;
  }

  /** Begins to bring the changes of the ring into the folders that were renamed here. Returns whether there are any. */
  async beginFollowing(planned: Planned): Promise<boolean> {
    const { steps, renamings } = await planFollowing(planned.entries, { parts: this.#parts, books: this.#books });
    if (steps.length === 0) return false;
    const run = async () => {
      const { losing = [], others = [] } = Object.groupBy(steps, ({ loses }) => loses ? "losing" : "others");
      await this.#carryOut(others, planned.contents);
      for (const step of losing) {
        await this.#keepFollower(step).catch((error) => this.#books.postpone(step.name, error));
      }
      // The old names rest again, so that the rename is one change with the files that have just arrived.
      const names = renamings.flatMap(({ from }) => this.#parts.state.names(from).toArray());
      await forEachInTurns(names, (name) => this.#books.planAgain(name));
    };
    const bytes = steps.reduce((sum, { record }) => sum + record.size, 0);
    const heldFolders = renamings.flatMap(({ from, to }) => [from, to]);
    this.#transfers.add([{ to: "folder", steps, bytes, heldFolders, run }]);
    return true;
  }

  /** Keeps the ring's file as a conflict copy in a renamed folder. The file here then counts as an edit of it. */
  async #keepFollower(step: FolderStep): Promise<void> {
    const { name, record, record: { sha256, size, modified = 0 } } = step;
    await this.#copies.keepLoser(name, record);
    const facts = { size, modified, changed: unknownChangeTime };
    this.#books.noteReceived(step, { sha256, facts, isExecutable: isExecutable(record), isOwn: false });
  }

  async #carryOut(planned: readonly FolderStep[], contents: Contents): Promise<void> {
    const { remote, report, path, tree } = this.#parts;
    if (planned.length === 0) return;
    using admitted = await this.#books.space.admit(planned);
    const steps = await this.databases.prepare(admitted.steps, contents);
    const gets = steps.filter((step) => step.type === "get");
    const erasures = steps.filter((step) => step.type === "erase");
    const sources = new Set(gets.map(({ from }) => from));
    const done = { get: 0, erase: 0 };
    const turns = new Turns();
    const attempt = async (step: FolderStep, change: () => boolean | Promise<boolean>) => {
      if (turns.isOver) await turns.share();
      if (this.#books.flushing !== undefined) await this.#books.flushing;
      try {
        if (await change()) done[step.type]++;
      } catch (error) {
        this.#books.postpone(step.name, error);
      }
    };
    using _ = remote.keepConnection();
    const ownerOnly = await this.#findOwnerOnly(gets);
    const prove = (steps: readonly FolderStep[]) => {
      const leaving = steps.filter(({ name, doubt }) => !doubt && contents.has(name) && tree.findFacts(name));
      return findProven(leaving, { contents, parts: this.#parts });
    };
    const erase = async (steps: readonly Erase[], { isAlone }: { isAlone: boolean }) => {
      for (let start = 0; start < steps.length; start += provenAtOnceMax) {
        const some = steps.slice(start, start + provenAtOnceMax);
        const proving = prove(some);
        for (const step of some) {
          await attempt(step, async () => this.#erase(step, { contents, proven: await proving, isAlone }));
        }
      }
    };
    // Deleted files go first, as a new folder may need the name of one. The sources of moves go last.
    const { first = [], last = [] } = Object.groupBy(erasures, ({ name }) => sources.has(name) ? "last" : "first");
    await erase(first, { isAlone: erasures.length === 1 });
    const replaced = gets.filter(({ keep, sha256, record }) => !keep && sha256 !== record.sha256);
    let proving: Promise<ReadonlySet<string>> | undefined;
    const replacing = { contents, ownerOnly, findProven: () => proving ??= prove(replaced) };
    // Small files get their proofs before their download, large ones after it. The steps that need them report a
    // failure.
    if (gets.every(({ record }) => record.size <= batchBytesMax)) await replacing.findProven().catch(() => {});
    const inNewFolders = this.#findInNewFolders(gets);
    const wanted = [...inNewFolders];
    await pLimit(copiesAtOnceMax).map(
      gets.filter((step) => !inNewFolders.has(step)),
      (step) =>
        attempt(step, async () => {
          const result = await this.#getHere(step, replacing);
          if (result === "wanted") wanted.push(step);
          return result === true;
        }),
    );
    // Each file replaces nothing, so it does no harm if the ring has a newer version by now.
    const added = wanted.filter(({ name }) => !contents.has(name)).map((step) => ({ ...step.record, step }));
    const rest = new Set(wanted);
    for await (const [folder, files] of byFolder(receiveSmall(remote, added))) {
      for (const { step } of files) rest.delete(step);
      if (turns.isOver) await turns.share();
      if (files.every(({ step }) => inNewFolders.has(step)) && await this.#placeFolder(folder, { files, ownerOnly })) {
        done.get += files.length;
        continue;
      }
      for (const { step, bytes } of files) await attempt(step, () => this.#placeBytes(step, { ...replacing, bytes }));
    }
    const use = (result: Received<Get>) =>
      attempt(result.file, async () => {
        if (result.type === "failed") throw result.error;
        const { file: step, path, answer } = result;
        // If the ring has a newer version by now, the next plan gets that.
        if (answer.sha256 !== step.record.sha256) return false;
        return this.#place(step, { ...replacing, path, replaces: await findLeaving(step, replacing) });
      });
    await this.#download([...rest], { ownerOnly, use });
    await erase(last, { isAlone: false });
    if (done.get + done.erase > 1) {
      report.print(`${path}: ${numberText(done.get)} got, ${numberText(done.erase)} deleted`);
    }
  }

  /** Finds the files that only their owner may read. The record of a doubted file may be from the state, without facts. */
  async #findOwnerOnly(gets: readonly Get[]): Promise<ReadonlySet<string>> {
    const { remote } = this.#parts;
    const doubted = gets.filter(({ doubt, record }) => doubt !== undefined && record.contentType === "");
    const found = doubted.length === 0
      ? []
      : await remote.ask((client) =>
        Array.fromAsync(askEach(doubted, ({ record }) => findRecord(client, record.name)))
      );
    return await findOwnerOnly(remote, [...gets.map(({ record }) => record), ...found.flatMap(([, one]) => one ?? [])]);
  }

  /**
   * The steps that only add a small file to a folder that does not exist yet: folder by folder, the outer ones first.
   */
  #findInNewFolders(gets: readonly Get[]): ReadonlySet<Get> {
    const { tree, state } = this.#parts;
    const isPlain = ({ sha256, from, follows, record }: Get) =>
      (sha256 ?? from ?? follows) === undefined && record.size <= inlineBytesMax;
    const folders = Map.groupBy(canStage(tree.traits) ? gets.filter(isPlain) : [], ({ name }) => parentOf(name));
    const isNew = (folder: string) => folder !== "" && tree.isFree(folder) && !state.hasFolder(folder);
    return new Set(folders.keys().filter(isNew).toArray().sort().flatMap((folder) => folders.get(folder) ?? []));
  }

  /** Creates a folder together with its files. Returns whether that was possible. */
  async #placeFolder(
    name: string,
    { files, ownerOnly }: Pick<Placing, "ownerOnly"> & { readonly files: readonly Arrived[] },
  ): Promise<boolean> {
    const { tree, folder, writer, report } = this.#parts;
    const added = new Map<Get, Deno.FileInfo>();
    try {
      using staged = new StagedFolder(tree, name);
      await forEachInTurns(files, ({ step, step: { record }, bytes }) => {
        const mode = { isExecutable: isExecutable(record), isOwnerOnly: ownerOnly.has(record.name) };
        added.set(step, staged.add(step.name, { bytes, modified: record.modified, ...mode }));
      });
      if (this.#books.flushing !== undefined) await this.#books.flushing;
      if (!folder.isThere || writer.makeFolders(name) !== undefined || !staged.place()) return false;
      // Reads the mode of the folder for `closedInodeOf`.
      tree.look(name);
    } catch (error) {
      // The files are placed one by one, which reports the error.
      if (localFailure(error, `create ${name}`) instanceof LocalError) return false;
      throw error;
    }
    const synced = new Map<string, SyncedFile>();
    for (const [{ name, record, record: { sha256, stamp } }, info] of added) {
      const isByUmask = isOwnerOnly(info) && !ownerOnly.has(record.name);
      const closedInode = isByUmask ? closedOnlyHere : tree.closedInodeOf(name, info);
      const mode = { isExecutable: isExecutable(record), closedInode };
      synced.set(name, { sha256, stamp, facts: factsOf(info), ...mode, isOwn: false });
    }
    this.#books.noteNewFolder(name, synced);
    for (const { step } of files) report.printFile(gotText(step));
    return true;
  }

  /**
   * Gets a file without a download. Returns whether the folder has it now, or that its content is `wanted` from the
   * ring.
   */
  async #getHere(step: Get, replacing: Placing): Promise<boolean | "wanted"> {
    const { contents } = replacing;
    const { tree, writer, bodies } = this.#parts;
    const { name, record, keep, from = "" } = step;
    const here = contents.get(name);
    if (keep) await this.#keepLoser(step, contents);
    if (here?.sha256 === record.sha256) {
      const mode = this.#decideMode(step, replacing);
      const facts = writer.changeMode(name, { facts: here.facts, ...mode });
      return facts !== undefined && this.#handleGot(step, { facts, ...mode });
    }
    const source = contents.get(from);
    // Nothing may be awaited while a file is taken away.
    const leaving = source && await findLeaving(step, replacing);
    if (source !== undefined) this.#assertChangeable(from, contents);
    const movedMode = source && this.#decideMode(step, replacing);
    const taken = source && writer.take(record, { name: from, facts: source.facts });
    const path = taken ?? writer.newTemporaryPath();
    try {
      // Creates no folder yet: the download may not happen.
      const types = foldersOf(name).values().map((folder) => tree.look(folder).type);
      const outermost = types.find((type) => type !== "folder") ?? "absent";
      if (outermost !== "absent" && !this.#makeFolders(name)) return false;
      if (taken !== undefined) return this.#place(step, { ...replacing, path, replaces: leaving, mode: movedMode });
      const create = writer.creatorFor(name, { isOwnerOnly: replacing.ownerOnly.has(record.name) });
      if (!await bodies.copyBody(record, { path, create })) return "wanted";
      return this.#place(step, { ...replacing, path, replaces: await findLeaving(step, replacing) });
    } finally {
      if (taken !== undefined && exists(path)) writer.putBack(path, from);
      if (taken === undefined && existsSync(path)) Deno.removeSync(path);
    }
  }

  /**
   * Downloads files, and calls `use` for each. After a failure, waits for all connections: the next plan must not
   * overlap with them.
   */
  async #download(
    steps: readonly Get[],
    { ownerOnly, use }: Pick<Placing, "ownerOnly"> & { readonly use: (result: Received<Get>) => Promise<void> },
  ): Promise<void> {
    const { remote, writer, state, tree } = this.#parts;
    const isChunked = ({ record }: Get) => record.size >= chunkedBytesMin;
    const copies = state.findContents(steps.filter(isChunked).map(({ record }) => record.sha256));
    const basesOf = (step: Get) => {
      if (!isChunked(step)) return undefined;
      const older = tree.pathOf(copies.get(step.record.sha256) ?? step.name);
      return { older, kept: writer.keptPathOf(step.name) };
    };
    let largeCount = 0;
    const lanes = Map.groupBy(steps, ({ record }) => record.size <= inlineBytesMax ? "small" : largeCount++ % lanesMax);
    const results = await Promise.allSettled(
      lanes.values().map(async (files) => {
        const received = receive(remote, files, {
          request: (client, { record }, options) => currentVersion(client, record, options),
          basesOf,
          temporaryPath: () => writer.newTemporaryPath(),
          creatorOf: ({ name, record }) => writer.creatorFor(name, { isOwnerOnly: ownerOnly.has(record.name) }),
          syncsLarge: true,
        });
        for await (const result of received) await use(result);
      }),
    );
    for (const result of results) if (result.status === "rejected") throw result.reason;
  }

  /** Writes a new file. Returns whether that was possible. */
  #placeBytes(step: Get, { bytes, ...placing }: Placing & { readonly bytes: Uint8Array }): boolean {
    const { writer } = this.#parts;
    const path = writer.newTemporaryPath();
    try {
      {
        using file = writer.creatorFor(step.name, { isOwnerOnly: placing.ownerOnly.has(step.record.name) })(path);
        writeAllSync(file, bytes);
      }
      return this.#place(step, { ...placing, path, replaces: undefined });
    } finally {
      if (existsSync(path)) Deno.removeSync(path);
    }
  }

  /** Renames the complete file at `path` to its name in the folder. Returns whether that was possible. */
  #place(
    step: Get,
    { path, contents, replaces, ownerOnly, mode = this.#decideMode(step, { contents, ownerOnly }) }: Placing & {
      readonly path: string;
      readonly replaces: Leaving | undefined;
      readonly mode?: GotMode | undefined;
    },
  ): boolean {
    const { tree, folder, writer } = this.#parts;
    const { name, record } = step;
    this.#assertChangeable(name, contents);
    // A program has written another file of this database during the download.
    const isSaved = (other: string) =>
      other !== name && folder.changed.has(other) && !contents.has(other) && tree.findFacts(other) &&
      !writer.isDetached(other);
    if (filesOfDatabase(name).some(isSaved)) throw new FileChangedError(name);
    if (!this.#makeFolders(name)) return false;
    const facts = writer.place(record, { name, path, replaces, ...mode });
    // Somebody has changed the file meanwhile. The ring still has the other content.
    if (facts === undefined) throw new FileChangedError(name);
    return this.#handleGot(step, { facts, ...mode });
  }

  /** The changes of the mode by a step. Call it while the folder still has the file that the step replaces or moves. */
  #decideMode(step: Get, { contents, ownerOnly }: Pick<Placing, "contents" | "ownerOnly">): GotMode {
    const { tree, state } = this.#parts;
    const { name, record, follows } = step;
    const before = contents.has(name) ? name : step.from;
    const [found, synced] = before === undefined ? [] : [tree.findFile(before), state.findFile(follows ?? before)];
    const isOwnerOnly = ownerOnly.has(record.name);
    const closes = found && synced && findChmod(found, synced) === "closes";
    return {
      isExecutable: step.isExecutable ?? isExecutable(record),
      isOwnerOnly,
      opens: !closes && Boolean(found?.closedInode) && synced !== undefined &&
        findRingChmod(record, synced) === "opens",
      hasUnsentChmod: closes === true && !isOwnerOnly,
      isByUmask: !isOwnerOnly && (found === undefined || synced?.closedInode === closedOnlyHere),
    };
  }

  /**
   * Ends a step if the folder has gone since the plan, or if a program has opened or written the database of this name.
   */
  #assertChangeable(name: string, contents: Contents): void {
    if (this.databases.isInUse(name, contents) || !this.#parts.folder.isThere) throw new FileChangedError(name);
  }

  /** Creates the folders of a file. Returns whether nothing is in the way. */
  #makeFolders(name: string): boolean {
    const obstacle = this.#parts.writer.makeFolders(name);
    if (obstacle !== undefined) this.#books.noteObstacle(name, obstacle);
    return obstacle === undefined;
  }

  /** Notes that the folder has the file of the ring, and prints it. */
  #handleGot(step: Get, { facts, hasUnsentChmod, isByUmask }: GotMode & { readonly facts: FileFacts }): true {
    const { report, state, tree } = this.#parts;
    const { name, record, keep } = step;
    const wasOwn = state.findFile(name)?.isOwn === true;
    const found = tree.findFile(name);
    const closedInode = hasUnsentChmod ? "" : isByUmask && found?.hasClosedMode ? closedOnlyHere : found?.closedInode;
    const file = { sha256: record.sha256, facts, isExecutable: isExecutable(record), closedInode, isOwn: false };
    this.#books.noteReceived(step, file);
    report.printFile(gotText(step));
    const origin = wasOwn && !keep ? originOf(record) : {};
    if (step.isExecutable !== undefined || hasUnsentChmod) this.#books.planAgain(name);
    // The winner may mirror another folder of the ring, and uses its own names.
    const names = ["", ...foldersAbove(record.name)].map((folder) => record.name.slice(folder.length));
    if (names.some((name) => hasWonConflict(origin, name))) {
      // The mirror of the winner has made the copy.
      this.#reportConflict(step, `ring versions ${record.name}`);
    }
    return true;
  }

  /** Keeps the file of the folder as a copy, and as the version before the one that wins. */
  async #keepLoser(step: Get, contents: Contents): Promise<void> {
    const { remote, report, path, tree, ring, notes } = this.#parts;
    const { name, record } = step;
    const here = contents.get(name);
    if (here === undefined || here.facts.size === 0) {
      return notes.warn(`${name} is empty here, as after a power failure: the mirror downloads it again`);
    }
    const copy = await this.#copies.keepLocal(name, {
      source: tree.pathOf(name),
      winner: record,
      sha256: here.sha256,
      modified: here.facts.modified,
    });
    // The ring has the winner under its old name, which may have more readers.
    if (step.follows !== undefined) return this.#reportConflict(step, copy);
    const command = remote.another(`mirror ${path}${conflictText}${name}`, { type: "mirror", conflicts: [name] });
    const upload = { ...uploadOf(name, { tree, ring, content: here }), before: record.stamp };
    // With a key that may only read, the copy has to do.
    await unlessKind(["forbidden"], sendAll(command, [upload], { mode: "alone", report }));
    this.#reportConflict(step, copy);
  }

  #reportConflict({ name, record }: Get, kept: string): void {
    this.#parts.report.warn(`Conflict in ${name}: the version of ${writerOf(record)} is newer. Yours is kept: ${kept}`);
  }

  #erase(
    step: Erase,
    { contents, proven, isAlone }: { contents: Contents; proven: ReadonlySet<string>; isAlone: boolean },
  ): true {
    const { report, tree, writer } = this.#parts;
    const { name, record } = step;
    this.#assertChangeable(name, contents);
    const facts = contents.get(name)?.facts;
    const file: Leaving | undefined = facts && { facts, keptIn: proven.has(name) ? "ring" : "nowhere" };
    const isErased = tree.look(name).type !== "file" || (file !== undefined && writer.erase(record, { name, file }));
    if (!isErased) throw new FileChangedError(name);
    removeEmptied({ name, record, isAlone }, this.#parts);
    this.#books.noteReceived(step);
    report.printFile(`deleted ${name}`);
    return true;
  }

  /** Keeps what a program has written into a file after the mirror has replaced or deleted it. */
  async keepLateWrite(path: string, winner: FileRecord): Promise<void> {
    const { remote, report, tree, writer, ring, notes, path: folder } = this.#parts;
    const name = ring.localName(winner);
    const kept = await this.#copyLateWrite(path, winner).then(
      (copy) => ({ text: copy, path: tree.pathOf(copy) }),
      (error) => {
        // The program is still writing, or the folder of the file has become something else.
        if (!(error instanceof FileChangedError)) throw error;
        const aside = writer.setAside(path, name);
        return { text: aside, path: aside };
      },
    );
    report.warn(lateWriteText(name, kept.text));
    const { size } = Deno.statSync(kept.path);
    const upload = { type: "upload", name: winner.name, path: kept.path, size, before: winner.stamp } as const;
    const run = () =>
      sendAll(remote.another(`mirror ${folder}`, { type: "mirror" }), [upload], { mode: "alone", report }).catch((
        error,
      ) => notes.reportFailure(name, error));
    this.#transfers.add([{ to: "ring", steps: [], bytes: size, run }]);
  }

  /** Keeps the late writes at the end of the mirror. They become only copies: the end does not wait for the ring. */
  async keepLateWritesHere(): Promise<void> {
    const { writer, ring, notes } = this.#parts;
    await this.databases.keepLateWrites();
    for (const [path, winner] of writer.findLateWrites()) {
      const name = ring.localName(winner);
      try {
        notes.warn(lateWriteText(name, await this.#copyLateWrite(path, winner)));
      } catch (error) {
        notes.reportFailure(name, error);
      }
    }
  }

  async #copyLateWrite(path: string, winner: FileRecord): Promise<string> {
    const name = this.#parts.ring.localName(winner);
    const modified = Math.max(0, Deno.statSync(path).mtime?.getTime() ?? 0);
    const sha256 = await hashFile(path);
    return await this.#copies.keepLocal(name, { source: path, winner, sha256, modified });
  }
}

/** The file that a step replaces; `undefined` if its name is free. */
async function findLeaving({ name, keep }: Get, { contents, findProven }: Placing): Promise<Leaving | undefined> {
  const facts = contents.get(name)?.facts;
  if (facts === undefined) return undefined;
  return { facts, keptIn: keep ? "folder" : (await findProven()).has(name) ? "ring" : "nowhere" };
}

/** Collects the files of one folder that arrive one after another. */
async function* byFolder(
  received: AsyncIterable<{ readonly file: { readonly step: Get }; readonly bytes: Uint8Array }>,
): AsyncGenerator<readonly [folder: string, files: readonly Arrived[]], void, void> {
  let [folder, files]: [string, Arrived[]] = ["", []];
  for await (const { file: { step }, bytes } of received) {
    if (parentOf(step.name) !== folder) {
      if (files.length > 0) yield [folder, files];
      [folder, files] = [parentOf(step.name), []];
    }
    files.push({ step, bytes });
  }
  if (files.length > 0) yield [folder, files];
}

function gotText({ name, record }: Get): string {
  return `got ${name} ${sizeText(record.size)}`;
}

function lateWriteText(name: string, copy: string): string {
  return `${name} was changed here after the mirror had replaced it. Your change is kept: ${copy}`;
}
