/**
 * The history of the files: which commands have changed them, and which steps undo a command.
 *
 * Nothing is stored for this. Each record contains the ID of its command (`lib/protocol/records/origin.ts`), and a store keeps
 * replaced records as versions. So the log of commands is a list of records, in the order of their stamps, and the
 * state of a file at a time is its record with the greatest stamp up to that time.
 *
 * An undo and a restore are plans: a list of steps, one for each file, which the client then carries out. Each step is
 * a conditional write, so it does not overwrite what others have changed in the meantime.
 */
import { isMade } from "../protocol/own_files/marker.ts";
import { ownNames } from "../protocol/own_files/own_files.ts";
import { commandTime } from "../protocol/records/command_id.ts";
import { commandKindOf, undoneBy } from "../protocol/records/command_kind.ts";
import { factOf } from "../protocol/records/facts.ts";
import { quoteText } from "../protocol/records/name.ts";
import { isMirrorCommand, mirrorSaveText, type Origin, originOf } from "../protocol/records/origin.ts";
import { databaseOf, isLog, logsOf } from "../protocol/records/sqlite_files.ts";
import { logCommandsMax, logRecordsMax } from "../protocol/wire/history_messages.ts";
import { type FileRecord, newerOf, pageOf, pageRecordsMax } from "../ring/file_record.ts";
import type {
  HistoryRequest,
  ListAnswer,
  LogAnswer,
  PlanAnswer,
  PlannedStep,
  VersionsAnswer,
} from "../ring/request.ts";
import { type Stamp, stampMillis } from "../ring/stamp.ts";
import { utcText } from "../ring/utc_text.ts";
import type { BodyReader, LogPage, ScanOptions, Store } from "../storage/store.ts";
import { compareName } from "../storage/store_rules.ts";
import { compareStamps, formatLogCursor, hasVersions, readLogCursor } from "../storage/versions/version_rules.ts";
import { Turns } from "../runtime/turn.ts";
import { findRecord } from "./backend.ts";
import { Bin } from "./bin/bin.ts";
import { clockSkewMs, CommandList, mayHaveWritten } from "./command_list.ts";
import { nameForms } from "./file_request.ts";
import { folderOf } from "./folder.ts";
import { type Client, isSameClient, lastCommandFileOf, lastCommandText } from "./last_commands.ts";
import { earlierVersions, followedFileAt } from "./moves/earlier_names.ts";
import { forgottenNameText, keepIfOnlyCopy, stepUnder } from "./moves/moved_steps.ts";
import { findLogSteps, forgottenLogText } from "./past_databases.ts";
import { fileAt, haveSameContent, type PastFile, restoreStep, undoStep } from "./past_steps.ts";
import { PlanPage } from "./plan_page.ts";
import type { Backend } from "./server_backend.ts";
import { crossingError, findSiteMoment } from "./site_moment.ts";

/** Finds files, also those in buckets, and the site folder. */
type MountedFiles = Parameters<typeof findRecord>[0] & Partial<Pick<Backend, "privacy">>;

/** The methods of a store that are about the past. */
export type HistoryStore = Pick<
  Store,
  | ("look" | "scan" | "versions" | "recordsOf" | "history" | "endOf" | "mayLack")
  | ("versionsFrom" | "versionGaps" | "versionsExpired" | "keepsVersions" | "keepMs" | "droppedStamp" | "openBody")
>;

/** How many records are read at a time, before other requests may run: each may have 100 versions. */
const readRecordsMax = 100;

/**
 * How many entries of the log are read at a time: the store may look through 100 versions for each. Two such pages fill
 * one page of a plan.
 */
const readEntriesMax = pageRecordsMax / 2;

/**
 * After so many reads without a record, a page of the log ends. Older releases left the entries of dropped versions in the
 * log, hundreds of thousands for one file, and it takes a while to remove them.
 */
const emptyReadsMax = 100;

/** How many files are planned at a time: each may have 100 versions. */
const plannedAtOnce = 32;

/** How many files a plan looks for in buckets at the same time. */
const checkedAtOnce = 16;

/** How long a request may be on its way, in milliseconds. */
const transitMsMax = 1000;

/** How many files of a command are looked at for one page of a plan that has only lost ones. */
const plannedMax = 2000;

/**
 * A command may have run earlier than its ID says, by up to this many milliseconds: the client's clock may be wrong.
 */
const searchMs = 86_400_000;

/**
 * An undo without an ID skips the saves of mirrors for so many milliseconds after a command. If a mirror has saved later,
 * the user may mean that save, and has to give an ID.
 */
const skippedSavesMs = 600_000;

type LogRequest = Omit<Extract<HistoryRequest, { type: "LOG" }>, "type">;
type VersionsRequest = Omit<Extract<HistoryRequest, { type: "VERSIONS" }>, "type">;
type PlanRequest = Extract<HistoryRequest, { type: "PLAN" }>;
type UndoRequest = Omit<Extract<PlanRequest, { undo: string }>, "type">;
type RestoreRequest = Omit<Extract<PlanRequest, { prefix: string }>, "type">;

/** Names in alphabetical order, each with its current record and its versions, the newest first. */
export interface PastFiles {
  readonly files: ReadonlyMap<string, readonly FileRecord[]>;
  /** Present if there are more names: pass it as `after` to read them. */
  readonly next?: string;
}

/**
 * A command. `before` is the next newer write in the log: reading from there finds all writes of the command. It is
 * absent if the command has made the newest write.
 */
interface FoundCommand {
  readonly id: string;
  readonly before: string | undefined;
}

/** A command with its origin. `stamp` and `time` are those of its last write, in milliseconds since 1970. */
type DatedCommand = FoundCommand & Origin & { readonly stamp: Stamp; readonly time: number };

/** Reads the history of one store. */
export class History {
  readonly bin: Bin;
  readonly #read: <Value>(read: (store: HistoryStore) => Value) => Value;
  /** Resolves when the store can list versions without blocking the event loop. */
  readonly whenReady: () => Promise<void>;
  /**
   * Returns why this server cannot say now which older versions there are; `undefined` if it can. Waits for a while
   * until it can.
   */
  readonly findLack: () => Promise<string | undefined>;
  readonly #files: MountedFiles | undefined;

  /**
   * `read` calls a function with the store, and handles its errors. `whenReady` resolves when the store can list
   * versions quickly. `files` finds files in buckets; without it, there are no buckets.
   */
  constructor(
    read: <Value>(read: (store: HistoryStore) => Value) => Value,
    whenReady = () => Promise.resolve(),
    findLack: () => Promise<string | undefined> = () => Promise.resolve(undefined),
    files?: MountedFiles,
  ) {
    this.#read = read;
    this.bin = new Bin(this, read);
    this.whenReady = whenReady;
    this.findLack = findLack;
    this.#files = files;
  }

  /** All versions since this time are kept, in milliseconds since 1970. */
  get keptFrom(): number {
    return this.#read((store) => store.versionsFrom);
  }

  /** Lists the commands, the newest first. A command that is still running may be listed again on the next page. */
  async log({ before, limit = logCommandsMax }: LogRequest): Promise<LogAnswer> {
    const commands = new CommandList(Math.min(Math.max(1, limit), logCommandsMax));
    let [count, emptyReads] = [0, 0];
    let last: Stamp | undefined;
    /** Where the next page begins: after this record, the first command follows that is not on this page. */
    let next: Stamp | undefined;
    reading: for await (const { records: page, next: cursor } of this.#pages(before)) {
      if (page.length === 0 && cursor !== undefined && ++emptyReads >= emptyReadsMax) {
        next ??= readLogCursor(cursor).stamp;
        break;
      }
      for (const record of page) {
        const isListed = commands.add(record);
        if (!isListed) next ??= last;
        if (!isListed && !commands.mayGoOn(stampMillis(record.stamp))) break reading;
        last = record.stamp;
      }
      count += page.length;
      if (count < logRecordsMax) continue;
      next ??= await this.#skipListed(commands, last);
      break;
    }
    return {
      type: "LOG",
      status: 200,
      commands: commands.list,
      keptFrom: this.keptFrom,
      ...(next === undefined ? {} : { next }),
    };
  }

  /** Skips some more changes of listed commands, so that the next pages do not count a million files again. */
  async #skipListed(commands: CommandList, from: Stamp | undefined): Promise<Stamp | undefined> {
    const ids = new Set(commands.list.map(({ id }) => id));
    let [last, count] = [from, 0];
    for await (const { records } of this.#pages(from, { isBrief: true })) {
      for (const record of records) {
        const { command } = originOf(record);
        if (command === undefined || !ids.has(command) || ++count > logRecordsMax / 10) return last;
        last = record.stamp;
      }
    }
    return undefined;
  }

  /** All versions of a file with the current one, tombstones too, the newest first. */
  versions(name: string): readonly FileRecord[] {
    const found = this.#read((store) => store.recordsOf(nameForms(name)));
    return [...found.values()].flat().sort(compareStamps);
  }

  /** When a version ended, in milliseconds since 1970; `undefined` if this server does not have it. */
  endOf(version: FileRecord): number | undefined {
    return this.#read((store) => store.endOf(version));
  }

  /** Opens the content of a version; `undefined` if this server does not have it. */
  openBody(sha256: string): BodyReader | undefined {
    return this.#read((store) => store.openBody(sha256));
  }

  /** The next names after `after`, each with all its {@linkcode versions}. `next` is present if there are more. */
  filesAfter(query: { readonly prefix: string; readonly after: string }): PastFiles {
    return this.#read((store) => readFiles(store, query));
  }

  /** Answers a request for the versions of a file. */
  listVersions({ item, before, earlier }: VersionsRequest): VersionsAnswer {
    const all = earlier ? earlierVersions(this, item) : this.versions(item);
    const versions = all.filter(({ stamp }) => before === undefined || stamp < before);
    const records = pageOf(versions);
    const next = records.length < versions.length ? records.at(-1)?.stamp : undefined;
    const dropped = this.#read((store) =>
      nameForms(item).flatMap((form) => store.droppedStamp(form) ?? []).sort().at(-1)
    );
    return {
      type: "VERSIONS",
      status: 200,
      records,
      ...(dropped === undefined ? {} : { dropped }),
      ...(next === undefined ? {} : { next }),
    };
  }

  /** Answers a LIST with `versions`: the newest older version of each name. */
  async listNames(query: { prefix: string; after: string }): Promise<ListAnswer> {
    await this.whenReady();
    const { prefix, after } = query;
    const found = this.#read((store) => store.versions({ prefix, after, limit: pageRecordsMax }));
    const files = pageOf(found.filter(({ name }, index) => name !== found[index - 1]?.name));
    const next = files.at(-1)?.name;
    return { type: "LIST", status: 200, files, ...(next === undefined ? {} : { next }) };
  }

  /** The state of a file at a time, in milliseconds since 1970. */
  fileAt(name: string, at: number): PastFile {
    return this.#read((store) => fileAt(store, this.versions(name), at));
  }

  /**
   * The steps that undo a command. Without an ID, it is the last command of the `computer`, or else from this IP address,
   * that has changed something and is not undone yet. So repeated undos go further back.
   */
  async planUndo(request: UndoRequest & Pick<Client, "computer">, client: string): Promise<PlanAnswer> {
    const { undo, after, lost } = request;
    if (after !== "") return await this.#planUndoOf({ id: undo, before: after }, { lost });
    if (this.isNoneLost(request)) return new PlanPage().answer({ command: undo });
    const lack = await this.findLack();
    if (lack !== undefined) return refused(409, lack);
    if (undo === "") return await this.#planUndoOfLast({ by: client, computer: request.computer });
    const found = await this.#findByStart(undo);
    const [only, second] = found;
    if (only === undefined) return refused(404, `There is no command ${undo}`);
    if (second === undefined) return await this.#planUndoOf(only, { lost });
    const ids = found.slice(0, 5).map(({ id }) => id).join(", ");
    return refused(409, `Several commands begin with ${undo}: ${ids}`);
  }

  /** Plans an undo without an ID. It never takes back what a mirror has saved: that would change every mirrored folder. */
  async #planUndoOfLast(client: Client): Promise<PlanAnswer> {
    const fixed = this.#read((store) => store.look(lastCommandFileOf(client)));
    const stop = fixed && refused(409, lastCommandText(originOf(fixed).what ?? ""));
    let lastSave: DatedCommand | undefined;
    const marked = await this.#findLastMarking(client);
    for await (const command of this.#lastOf(client)) {
      if (stop !== undefined && command.stamp < (fixed?.stamp ?? "")) return stop;
      if (isMirrorCommand(command)) {
        lastSave ??= command;
        continue;
      }
      const isMarkingLater = marked !== undefined && marked.time > command.time;
      const { what = "" } = isMarkingLater ? marked : command;
      const plan = await this.#planUndoOf(command);
      const changesContent = !isMarkingLater &&
        plan.steps.some(({ item, to, lost, changed }) =>
          !lost && !changed && !haveSameContent(to, this.versions(item)[0])
        );
      // To undo an older command instead could delete a whole site.
      const how = changesContent ? undefined : howToTakeBack(what);
      if (how !== undefined) {
        // A private mirror closes its folder itself, and nobody should be told to open it.
        if (lastSave !== undefined) break;
        return refused(409, `The last command that is not undone yet is "${what}", ${how}`);
      }
      if (plan.steps.length === 0 && plan.status === 200) continue;
      if (lastSave === undefined || lastSave.time - command.time <= skippedSavesMs) {
        return { ...plan, ...await this.#findRival(command, client) };
      }
      return refused(409, `${mirrorSaveText(lastSave.id)}; for "${what}", \`ring undo ${command.id}\``);
    }
    if (lastSave !== undefined) {
      return refused(409, `${mirrorSaveText(lastSave.id)}; \`ring log\` shows the others`);
    }
    if (stop !== undefined) return stop;
    const keepsNone = !this.#read((store) => store.keepsVersions);
    return refused(
      404,
      keepsNone
        ? "This server keeps no older versions (--keep-versions 0)"
        : `There is no command from this machine (${
          client.computer ?? client.by
        }) that could be undone; \`ring log\` shows all`,
    );
  }

  /**
   * Finds another command that an undo without an ID may mean. For a computer, that is a later write of a program at its
   * address. If the `chosen` command is a program's itself, it is the last one that was typed there.
   */
  async #findRival(chosen: DatedCommand, client: Client): Promise<Pick<PlanAnswer, "rival">> {
    const isOfComputer = client.computer !== undefined;
    if (!isOfComputer && isTyped(chosen)) return {};
    const since = isOfComputer ? chosen.time : chosen.time - searchMs;
    for await (const command of this.#lastOf({ by: client.by }, since)) {
      if (!isMirrorCommand(command) && (isOfComputer || isTyped(command))) return { rival: command.id };
    }
    return {};
  }

  /** A client's last `ring private` or `ring public` of a folder. The log lacks it, as markers have no versions. */
  async #findLastMarking(client: Client): Promise<Pick<DatedCommand, "what" | "time"> | undefined> {
    let last: FileRecord | undefined;
    const turns = new Turns();
    for (let after: string | undefined = ""; after !== undefined; await turns.share()) {
      const query: ScanOptions = { prefix: ownNames.markers, after, limit: pageRecordsMax, tombstones: false };
      const markers = this.#read((store) => store.scan(query));
      for (const marker of markers) {
        const origin = originOf(marker);
        const { type } = commandKindOf(origin);
        const isMarking = type === "public" || (type === "private" && !isMade(marker));
        if (isMarking && isSameClient(origin, client)) last = newerOf(last, marker);
      }
      after = markers.at(-1)?.name;
    }
    return last && { ...originOf(last), time: stampMillis(last.stamp) };
  }

  /** Whether a client asks for the lost files of a command, and no version has been dropped since that began. */
  isNoneLost({ undo, after, lost, ageMs }: UndoRequest): boolean {
    if (!lost || undo === "" || after !== "") return false;
    const begunAt = ageMs === undefined ? commandTime(undo) - clockSkewMs : Date.now() - ageMs - transitMsMax;
    return this.keptFrom < begunAt;
  }

  /** With `lost`, the plan has only steps that are `lost`. */
  async #planUndoOf(
    command: FoundCommand,
    { lost = false }: { readonly lost?: boolean | undefined } = {},
  ): Promise<PlanAnswer> {
    const plan = new PlanPage();
    const { id } = command;
    await this.whenReady();
    const { cutAt } = this.#read((store) => store.history({ limit: 1 }));
    if (!lost && cutAt !== undefined && commandTime(id) <= cutAt) {
      return refused(410, cutText(id, cutAt));
    }
    const writes = new CommandList(1);
    const answer = (next?: string) => {
      const [undone] = writes.list;
      return this.#answer(plan, { command: id, ...(undone && { undone }), ...(next && { next }) });
    };
    let count = 0;
    const moment = lost ? undefined : findSiteMoment(this.#files);
    for await (const records of this.#writesOf(command)) {
      const past = this.#pastOf(records);
      for (const record of records) {
        const { name, stamp } = record;
        const crossing = moment && stamp <= moment.stamp &&
          crossingError(moment, { name, records: past.get(name) ?? [] });
        if (crossing) return refused(409, crossing);
        writes.add(record);
        const step = this.#read((store) => undoStep(store, record, { command: id, past }));
        if (step !== undefined && (!lost || step.lost)) plan.add(step, past.get(record.name));
        // Most files are not lost, but the client has to receive something regularly.
        if (plan.isFull || (lost && ++count === plannedMax)) {
          return await answer(formatLogCursor(record));
        }
      }
    }
    return await answer();
  }

  #pastOf(records: readonly FileRecord[]): ReturnType<HistoryStore["recordsOf"]> {
    return this.#read((store) => store.recordsOf(records.map(({ name }) => name)));
  }

  /** The answer with these steps. They keep the only copies of files that came from a bucket. */
  async #answer(plan: PlanPage, rest?: Parameters<PlanPage["answer"]>[0]): Promise<PlanAnswer> {
    const { steps, ...answer } = plan.answer(rest);
    const onlyCopies = new Set<string>();
    const turns = new Turns();
    for (let start = 0; start < plan.copied.length; start += checkedAtOnce) {
      await Promise.all(
        plan.copied.slice(start, start + checkedAtOnce).map(async (name) => {
          if (await this.#isOnlyCopy(name)) onlyCopies.add(name);
        }),
      );
      await turns.share();
    }
    const keep = ({ item, replaces }: PlannedStep): PlannedStep => ({ item, replaces, changed: true, moved: true });
    return { ...answer, steps: steps.map((step) => onlyCopies.has(step.item) ? keep(step) : step) };
  }

  /**
   * Whether the content of a file came from a bucket that does not have it now, as far as this is known. The ring keeps
   * no older versions of files in a bucket.
   */
  async #isOnlyCopy(name: string): Promise<boolean> {
    const files = this.#files;
    if (files === undefined) return false;
    const [current, ...older] = this.versions(name);
    if (current === undefined) return false;
    const same = [current, ...older.filter((version) => haveSameContent(version, current))];
    const copy = same.find((version) => factOf(version, "from") !== undefined);
    if (copy !== undefined) {
      const source = await findRecord(files, factOf(copy, "from") ?? "");
      return source.outcome !== "found" || source.record.size !== copy.size ||
        (source.record.modified ?? 0) > stampMillis(copy.stamp);
    }
    // Older versions of this program write only the words of the command.
    return same.some((version) => {
      const kind = commandKindOf(originOf(version));
      return kind.type === "move" && !folderOf(files, kind.names).hasRecords;
    });
  }

  /** Whether an undo of this command was interrupted: then some of its writes are still current. */
  async #isPartlyUndone(command: FoundCommand): Promise<boolean> {
    for await (const records of this.#writesOf(command)) {
      const past = this.#pastOf(records);
      for (const record of records) {
        if (past.get(record.name)?.[0]?.stamp !== record.stamp) continue;
        const step = this.#read((store) => undoStep(store, record, { command: command.id, past }));
        if (step !== undefined && !step.lost) return true;
      }
    }
    return false;
  }

  /** The writes of a command, the newest first, in groups of up to `plannedAtOnce`. */
  async *#writesOf({ id, before }: FoundCommand): AsyncGenerator<readonly FileRecord[]> {
    let from = before === undefined ? Infinity : stampMillis(before);
    const turns = new Turns();
    for await (const { records, next } of this.#pages(before, { moreWith: id })) {
      const writes: FileRecord[] = [];
      for (const record of records) {
        const time = stampMillis(record.stamp);
        if (!mayHaveWritten({ id, from }, time)) break;
        if (originOf(record).command !== id) continue;
        from = time;
        writes.push(record);
      }
      for (let start = 0; start < writes.length; start += plannedAtOnce) {
        await turns.share();
        yield writes.slice(start, start + plannedAtOnce);
      }
      if (next === undefined || !mayHaveWritten({ id, from }, stampMillis(next))) return;
    }
  }

  /** The steps that bring a file, or all files of a folder, back to an earlier time. */
  async planRestore(
    { prefix, at, after, partial = false, withLogs, follows }: Omit<RestoreRequest, "partial"> & {
      readonly partial?: boolean | undefined;
    },
  ): Promise<PlanAnswer> {
    const lack = await this.findLack();
    if (lack !== undefined) return refused(409, lack);
    const plan = new PlanPage();
    const moment = findSiteMoment(this.#files);
    const findCrossing = (name: string, records: readonly FileRecord[]) =>
      moment && at < stampMillis(moment.stamp) ? crossingError(moment, { name, records }) : undefined;
    if (prefix !== "" && !prefix.endsWith("/")) {
      const then = follows ? followedFileAt(this, { name: prefix, at }) : this.fileAt(prefix, at);
      if (then === "forgotten") {
        return refused(410, at < this.keptFrom ? forgottenText(this.keptFrom) : forgottenNameText);
      }
      const version = then === "missing" ? undefined : then;
      const records = this.versions(prefix);
      const step = stepUnder(this, { name: prefix, version });
      const crossing = step && findCrossing(prefix, records);
      if (crossing !== undefined) return refused(409, crossing);
      if (step !== undefined) plan.add(step, records);
      const logs = withLogs && await findLogSteps(this, { name: prefix, at, former: version?.name });
      if (logs === "forgotten") return refused(410, forgottenLogText);
      for (const log of logs ?? []) plan.add(log, this.versions(log.item));
      return await this.#answer(plan);
    }
    if (at < this.#read((store) => partial ? store.versionsExpired : store.versionGaps.until())) {
      return refused(410, forgottenText(this.keptFrom));
    }
    const turns = new Turns();
    for (let start = after;;) {
      await this.whenReady();
      const { files, next } = this.#read((store) => readFiles(store, { prefix, after: start }));
      for (const [name, records] of files) {
        const alone = this.#read((store) => restoreStep(store, records, at));
        const mayExist = (log: string) => files.has(log) || (next !== undefined && compareName(log, next) > 0);
        const step = isLog(name) || logsOf(name).some(mayExist)
          ? await this.#stepInDatabase(name, { alone, at })
          : alone;
        if (step?.lost && !partial) return refused(410, forgottenText(this.keptFrom, name));
        const crossing = step && findCrossing(name, records);
        if (crossing !== undefined) return refused(409, crossing);
        if (step !== undefined) plan.add(follows ? keepIfOnlyCopy(this, { step, records, at }) : step, records);
        if (plan.isFull) return await this.#answer(plan, { next: name });
        await turns.share();
      }
      if (next === undefined) return await this.#answer(plan);
      start = next;
      await turns.share();
    }
  }

  /** The step for a file that may belong to a database. `alone` is the step that any other file would get. */
  async #stepInDatabase(
    name: string,
    { alone, at }: { readonly alone: PlannedStep | undefined; readonly at: number },
  ): Promise<PlannedStep | undefined> {
    const logs = await findLogSteps(this, { name: databaseOf(name), at });
    if (logs === "forgotten") return alone && { item: name, replaces: alone.replaces, lost: true };
    return logs !== undefined && isLog(name) ? logs.find(({ item }) => item === name) : alone;
  }

  /**
   * Every write, the newest first. Other requests get their turn between the pages. With `isBrief`, reads at most one
   * page of a change, whose writes all have one stamp and one command.
   */
  async *#pages(
    before: string | undefined,
    { isBrief = false, ...options }: { readonly moreWith?: string; readonly isBrief?: boolean } = {},
  ): AsyncGenerator<LogPage> {
    const turns = new Turns();
    for (let start = before;;) {
      await this.whenReady();
      const page = this.#read((store) =>
        store.history({ ...options, ...(start === undefined ? {} : { before: start }), limit: readEntriesMax })
      );
      yield page;
      if (page.next === undefined) return;
      const last = page.records.at(-1);
      const isInChange = last !== undefined && page.next === formatLogCursor(last);
      start = isBrief && isInChange ? last.stamp : page.next;
      await turns.share();
    }
  }

  /** The commands whose IDs begin with `start`. */
  async #findByStart(start: string): Promise<readonly FoundCommand[]> {
    const found: FoundCommand[] = [];
    const begunAt = commandTime(start.padEnd(10, "0"));
    for await (const { id, before, time } of this.#commands()) {
      if (time < begunAt - searchMs) break;
      if (id.startsWith(start)) found.push({ id, before });
      if (id === start) break;
    }
    return found;
  }

  /**
   * The commands of a client that are not undone, or only partly, the newest first. The undos themselves are left out.
   */
  async *#lastOf(client: Client, since = 0): AsyncGenerator<DatedCommand> {
    const undoneIds = new Set<string>();
    for await (const command of this.#commands()) {
      const { id, before, time, what } = command;
      if (time < since) return;
      const undone = undoneBy({ what });
      if (undone !== undefined) {
        if (!undoneIds.has(id)) undoneIds.add(undone);
      } else if (isSameClient(command, client)) {
        const counts = !undoneIds.has(id) || await this.#isPartlyUndone({ id, before });
        if (counts) yield command;
      }
    }
  }

  /** All commands in the order of their last writes, the newest first. */
  async *#commands(): AsyncGenerator<DatedCommand> {
    const seen = new Set<string>();
    let before: Stamp | undefined;
    for await (const { records } of this.#pages(undefined, { isBrief: true })) {
      for (const record of records) {
        const { command: id, ...origin } = originOf(record);
        if (id !== undefined && !seen.has(id)) {
          seen.add(id);
          yield { id, before, stamp: record.stamp, time: stampMillis(record.stamp), ...origin };
        }
        before = record.stamp;
      }
    }
  }
}

/** Whether a person has given a command. A text of one word names a program. */
function isTyped({ what = "" }: Origin): boolean {
  return what.includes(" ");
}

/** Explains how to take back a command that has no steps for an undo; `undefined` for all others. */
function howToTakeBack(what: string): string | undefined {
  const kind = commandKindOf({ what });
  if (kind.type === "purge") return "which cannot be undone; `ring log` shows the others";
  if (kind.type !== "private" && kind.type !== "public") return undefined;
  const opposite = kind.type === "private" ? "public" : "private";
  return `which \`ring ${opposite} ${kind.names}\` takes back`;
}

function refused(status: 404 | 409 | 410, error: string): PlanAnswer {
  return { type: "PLAN", status, steps: [], error };
}

/** The error for a command whose first writes may be missing in the log. */
function cutText(id: string, cutAt: number): string {
  return `The log is full, and has only the writes of ${id} since ${utcText(cutAt)}: ` +
    "bring back the files of an earlier time with `ring restore`";
}

/** The error for a time from which not all versions are kept. */
export function forgottenText(keptFrom: number, name?: string): string {
  return `This server has older versions ${name === undefined ? "" : `of ${quoteText(name)} `}only since ${
    utcText(keptFrom)
  }`;
}

/** Reads the records and versions of the next names that can have versions. */
export function readFiles(
  store: HistoryStore,
  { prefix, after }: { readonly prefix: string; readonly after: string },
): PastFiles {
  const options = { prefix, after, limit: readRecordsMax };
  const lists = [store.scan({ ...options, tombstones: true }), store.versions(options)];
  // If a page is full, it may end before the other one. Only the names up to its end are complete.
  const ends = lists.filter(({ length }) => length >= readRecordsMax).map((list) => list.at(-1)?.name ?? "").sort(
    compareName,
  );
  const [next] = ends;
  const names = lists.flat().map(({ name }) => name).filter((name) =>
    hasVersions(name) && (next === undefined || compareName(name, next) <= 0)
  );
  const files = new Map<string, FileRecord[]>([...new Set(names)].sort(compareName).map((name) => [name, []]));
  for (const record of lists.flat()) files.get(record.name)?.push(record);
  for (const records of files.values()) records.sort(compareStamps);
  return { files, ...(next === undefined ? {} : { next }) };
}
