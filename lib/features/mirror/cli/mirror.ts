/**
 * `ring mirror`: keeps a folder equal with the ring until it is ended, also if the disk of the folder goes and returns.
 */
import { basename } from "node:path";
import { isUnanswered, RingError } from "../../../client/ring_error.ts";
import { quotePath } from "../../../protocol/records/name.ts";
import type { StatusAnswer } from "../../../protocol/requests.ts";
import { ConnectionError } from "../../../protocol/wire/byte_stream.ts";
import { HandshakeError } from "../../../protocol/wire/protocol_error.ts";
import { type Address, isHidden } from "../../../ring/address.ts";
import { type Clock, systemClock } from "../../../runtime/clock.ts";
import { numberText, sizeText } from "../../../runtime/counts.ts";
import { messageOf } from "../../../runtime/errors.ts";
import { isGranted, refuseWithoutPrompt } from "../../../runtime/permissions.ts";
import { mayAsk } from "../../../runtime/question.ts";
import { onSignals } from "../../../runtime/signals.ts";
import { realPath } from "../../../runtime/system/files.ts";
import { isFault } from "../../../runtime/system_faults.ts";
import { isDataDirectory } from "../../../storage/system/data_directory.ts";
import type { WatchFs } from "../../../sync/folder/watches.ts";
import { watchInThread } from "../../../sync/folder/watcher_thread.ts";
import { exists } from "../../../sync/folder/write_file.ts";
import { hostName } from "../../../sync/host_name.ts";
import { attempt, attemptAsync, LocalError } from "../../../sync/local_error.ts";
import { FolderWriter, guessDisk, makeOwnFolder, prepareDisk } from "../act/folder_writer.ts";
import { LocalBodies } from "../act/local_bodies.ts";
import { stepsToJudge } from "../act/ring_steps.ts";
import { Mirror } from "../mirror.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import { dropForeignLog, hasSeal, noteClosed } from "../note/seal.ts";
import { MirrorState } from "../note/state.ts";
import { LocalTree } from "../notice/local_tree.ts";
import { MirroredFolder } from "../notice/mirrored_folder.ts";
import { MirroredNames } from "../notice/mirrored_names.ts";
import { MirroredRing } from "../notice/mirrored_ring.ts";
import type { FolderStep, RingStep } from "../plan.ts";
import { Notes } from "../report/notes.ts";
import { checkRing, findJoined, serversIn } from "../start/known_servers.ts";
import { guardState, identifyFolder, LostStateError, regainState } from "../start/lost_state.ts";
import { assertSamePath, type MirroredPath, mirroredPathIn, notePath, preparePlace } from "../start/mirrored_path.ts";
import { assertNotNested } from "../start/nested_mirrors.ts";
import { Alarm } from "../wait/alarm.ts";
import { judge, reportVerdict } from "../../../sync/send/judge.ts";
import { type Command, readCaution } from "../../../cli/command.ts";
import { thisMachine } from "../../../cli/connection/find_ring.ts";
import type { CommandContext, Outcome } from "../../../cli/context.ts";
import { dryRunFlag, yesFlag } from "../../../cli/connection/common_flags.ts";
import type { GivenFlags } from "../../../cli/flags/parse_flags.ts";
import { readRingFolder } from "../../../cli/flags/ring_names.ts";
import { findServerFolders, isServerFolder } from "../../../cli/connection/server_folder.ts";
import { confirmMerge } from "./first_merge.ts";
import { reportMissing } from "./missing_folder.ts";

export const mirrorCommand: Command<MirrorFlags> = {
  argument: { value: "FOLDER" },
  usage: `\
  ring mirror ~/Documents                  the private folder Documents/ of the ring
  ring mirror ~/photos --to photos/        only a folder of the ring
  ring mirror ~/all --to /                 all files of the ring
  ring mirror ~/all --dry-run              only print what would be done first

A file that you save in the folder reaches the ring and its other mirrors within a second.
If two people change a file at the same time, the newer change wins, and the other one is
kept as a conflict copy: "a (conflict ...).txt". Files that change together are one
change, which \`ring undo ID\` reverts. A missing disk deletes nothing.
To sync only some folders, list the others in FOLDER/.ringignore, such as /videos/.
`,
  flags: [
    dryRunFlag,
    yesFlag,
    {
      name: "to",
      synonyms: ["from"],
      value: "FOLDER/",
      isInRing: true,
      help: "mirror this folder of the ring; / for all files",
    },
    { name: "private", help: "make the folder in the ring private, and mirror hidden files, too (without --to)" },
    { name: "new-ring", help: "send all files to this ring, although the folder is the mirror of another one" },
    { name: "data", value: "DIR", help: "the folder of a server on this machine: large files are copied from there" },
    {
      name: "report-missing",
      help: "mirror nothing, and tell the ring if the folder is missing; a service does that",
      excludes: ["dry-run"],
    },
  ],
  read: readMirror,
  reconnects: () => true,
  run: (context, flags) => flags.reportsMissing ? reportMissing(context, flags.folder) : mirrorFolder(context, flags),
};

type MirrorFlags = ReturnType<typeof readMirror>;

export function readMirror(given: GivenFlags) {
  return {
    folder: given.argument.path,
    /** The folder of the ring, if the user names one: empty for all files, or ends in a slash. */
    ...(given.has("to") && { from: readRingFolder(given.value("to")) }),
    ...(given.has("report-missing") && { reportsMissing: true }),
    isPrivate: given.has("private"),
    acceptsNewRing: given.has("new-ring"),
    data: given.value("data")?.path,
    ...readCaution(given),
  };
}

/** The pause between two tries to reach the ring at a start, in milliseconds. */
const reachMs = 2000;

/** How often a mirror looks for a new `ring join`, in milliseconds. */
const joinMs = 1000;

/** The surroundings of a mirror. By default, they are those of the process. */
export interface MirrorOptions {
  /** Ends the mirror, as Ctrl-C does. */
  readonly signal?: AbortSignal | undefined;
  readonly clock?: Clock;
  readonly watchFs?: WatchFs;
}

/** Mirrors a folder until it is ended. With `--dry-run`, prints what it would do first. */
export async function mirrorFolder(
  context: CommandContext,
  flags: MirrorFlags,
  { signal, clock = systemClock, watchFs = watchInThread }: MirrorOptions = {},
): Promise<Outcome> {
  const { folder, dryRun, data } = flags;
  // A mirror has to know whether its disk is full, or shared with other machines.
  refuseWithoutPrompt({ name: "sys", kind: "statfs" });
  using following = followRing(context);
  const { restart } = following;
  // A first start creates nothing if the folder or the ring cannot be used.
  const isFirst = await isFirstStart(folder);
  const waiting = { context, signal, clock };
  const status = isFirst ? await waitForRing(() => reachRing(context), { ...waiting, waitsIf: isCut }) : undefined;
  if (data !== undefined && !isServerFolder(data)) {
    throw new LocalError(`Cannot use --data ${quotePath(data)}: it is not the data folder of a ring server`);
  }
  attempt(`mirror ${quotePath(folder)}`, () => prepareFolder(folder, { dryRun }));
  const choose = (state: MirrorState) => prepareRing(flags, { ...waiting, state, status });
  const opening = { choose, clock, watchFs };
  if (dryRun) return await showPlan(context, flags, opening);
  // Opens the mirror before it catches signals, so that Ctrl-C can end a question.
  let opened = await openAtStart(context, flags, { ...opening, signal });
  const end = AbortSignal.any([signal ?? abortAtSignal(), restart]);
  // The end does not wait for transfers: the next start finishes them.
  const ended = new Promise((resolve) => end.addEventListener("abort", resolve));
  context.print(`mirroring ${folder}; Ctrl-C stops this`);
  for (;;) {
    const folderId = identifyFolder(folder);
    let hasSaved = false;
    {
      using session = opened;
      const mirror = new Mirror(session);
      await Promise.race([mirror.run(end), ended]);
      if (end.aborted && session.folder.isThere) {
        await mirror.save();
        hasSaved = true;
      }
    }
    if (hasSaved) {
      noteClosed(folder, MirroredFolder.statePath(folder));
      break;
    }
    const { place, tree: { root }, ring: { servers }, selection: { ignored } } = opened;
    await regainState(opened, { place, root, servers, ignored, folderId, signal: end });
    if (end.aborted) break;
    makeOwnFolder(folder);
    const choose = (state: MirrorState) => {
      const before = mirroredPathIn(state);
      assertSamePath(folder, { before, prefix: place.prefix });
      return { ...place, isPrivate: place.isPrivate || before?.isPrivate === true };
    };
    opened = await openMirror(context, { ...flags, acceptsNewRing: false }, { ...opening, choose });
  }
  restart.throwIfAborted();
  return { json: {} };
}

/**
 * Lets a mirror take up a new `ring join`. `restart` aborts if only a new process can go on, as this one may not reach
 * a new server, or has read a secret that was changed since. The service of the mirror then starts it again.
 */
function followRing(context: CommandContext): { readonly restart: AbortSignal } & Disposable {
  const restart = new AbortController();
  context.onNoConnection = (error) => {
    if (context.takeUpJoin()) return;
    const remedy = "Start this mirror again; a service does that by itself";
    if (context.isJoined && error instanceof Deno.errors.NotCapable) {
      restart.abort(
        new LocalError(
          `The ring has a new server, at an address that this process has no permission to use. ${remedy}`,
        ),
      );
    } else if (!context.isJoined && error instanceof RingError && error.cause instanceof HandshakeError) {
      restart.abort(new LocalError(`${error.message}. ${remedy}`));
    }
  };
  // Checks also while a server answers: it may be the one that `ring secret change` has left out.
  const takeUp = () => {
    try {
      context.takeUpJoin();
    } catch (error) {
      if (!(error instanceof LocalError || error instanceof Deno.errors.PermissionDenied)) throw error;
      context.remarkOnce(error.message);
    }
  };
  if (context.isJoined) context.onConnection = takeUp;
  const timer = context.isJoined ? setInterval(takeUp, joinMs) : undefined;
  return { restart: restart.signal, [Symbol.dispose]: () => clearInterval(timer) };
}

/**
 * Whether a folder is no mirror yet.
 *
 * @throws {LocalError} if it cannot become one.
 */
async function isFirstStart(folder: string): Promise<boolean> {
  return await attemptAsync(`mirror ${quotePath(folder)}`, async () => {
    if (exists(MirroredFolder.statePath(folder))) return false;
    await assertNotNested(folder);
    return true;
  });
}

function abortAtSignal(): AbortSignal {
  const end = new AbortController();
  // SIGHUP means that the terminal was closed. Under `nohup`, the output is a file, and the signal stays ignored.
  const hangUp = Deno.stdout.isTerminal() ? ["SIGHUP"] as const : [];
  onSignals(["SIGINT", "SIGTERM", ...hangUp], () => end.abort());
  return end.signal;
}

/**
 * Connects to the ring of the folder, and prepares the path there. `status` is that of a ring which was reached
 * already.
 *
 * @throws {LocalError} if only another ring is found.
 */
async function prepareRing(
  flags: MirrorFlags,
  { context, signal, clock, state, status: reached }: Waiting & {
    state: MirrorState;
    status?: StatusAnswer | undefined;
  },
): Promise<MirroredPath> {
  const { folder: path, acceptsNewRing } = flags;
  if (context.isJoined && !acceptsNewRing) {
    const joined = findJoined(thisMachine.joined(), serversIn(state));
    if (joined !== undefined) context.useJoined(joined);
  }
  const before = mirroredPathIn(state);
  if (before === undefined && flags.from === undefined && !flags.isPrivate && hasSeal(path)) {
    throw new LocalError(
      `The mirror of ${quotePath(path)} has lost its state, so it does not know which folder of the ring to sync. ` +
        "Add --private or --to NAME/, as at its first start, or --to / for the whole ring",
    );
  }
  const isKnown = before !== undefined && !flags.dryRun;
  const assertState = isKnown ? guardState(path, { state, place: before }) : () => {};
  const canAsk = mayAsk({ isLasting: true });
  let isConfirmed = before !== undefined || flags.dryRun || flags.yes;
  const confirm = async (place: MirroredPath) => {
    if (!isConfirmed) await confirmMerge(context, { folder: path, place });
    isConfirmed = true;
  };
  let tryCount = 0;
  const prepare = async () => {
    // The server that the user has named may have left the ring.
    if (tryCount++ === 1) context.addServers(serversIn(state)?.addresses.filter(mayReach) ?? []);
    assertState();
    const status = reached ?? await reachRing(context);
    assertState();
    const check = { path, prefix: before?.prefix ?? "", state, status, acceptsNewRing };
    const isNew = await context.ask((client) => checkRing(client, check)) === "new";
    return await preparePlace(context, flags, { before, status, isNew, ...(canAsk && { confirm }) });
  };
  // A laptop starts its mirror before it has a network. At a first start, the address may be wrong.
  return await waitForRing(prepare, { context, signal, clock, waitsIf: isKnown ? isUnanswered : isCut });
}

/** Whether this process may connect to a server directly. */
function mayReach(host: Address): boolean {
  return !isHidden(host) && isGranted({ name: "net", host });
}

/** Whether a server is there, but has closed the connection, as a busy one does. */
function isCut(error: unknown): error is RingError {
  const causes: unknown[] = [error];
  for (const one of causes) if (one instanceof Error && one.cause) causes.push(one.cause);
  const isClosed = (one: unknown) =>
    [ConnectionError, Deno.errors.ConnectionReset, Deno.errors.BrokenPipe].some((kind) => one instanceof kind);
  return isUnanswered(error) && (causes.length === 1 || causes.some(isClosed));
}

/** The surroundings of a start that may have to wait for the ring. */
type Waiting = { readonly context: CommandContext; readonly signal: AbortSignal | undefined; readonly clock: Clock };

/** Repeats some requests while they fail in a way that may pass. */
async function waitForRing<Result>(
  ask: () => Promise<Result>,
  { context, signal, clock, waitsIf }: Waiting & { waitsIf: (error: unknown) => error is RingError },
): Promise<Result> {
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      if (!waitsIf(error)) throw error;
      context.remarkOnce(`Waiting for the ring. ${error.message}. The mirror tries again by itself`);
      await clock.sleep(reachMs, signal);
      signal?.throwIfAborted();
    }
  }
}

/**
 * Returns the status of the ring. Checks that all servers can be used for a mirror: another one may have to answer
 * later.
 *
 * @throws {RingError} if one of them cannot.
 */
async function reachRing(context: CommandContext): Promise<StatusAnswer> {
  const status = await context.status();
  if (status.undoBytes !== undefined) return status;
  throw new RingError(
    "failed",
    "Cannot mirror: the ring keeps no older versions, so one of two simultaneous changes would be lost. " +
      "Start its servers without --keep-versions 0",
  );
}

/**
 * Creates the folder, but not its parents, and not for a dry run. Other users of this machine cannot read it: files may
 * be private.
 */
function prepareFolder(folder: string, { dryRun }: { dryRun: boolean }): void {
  if (!exists(folder)) {
    if (dryRun) return;
    Deno.mkdirSync(folder, { mode: 0o700 });
  }
  const names = [...Deno.readDirSync(folder)].map(({ name }) => name);
  if (isDataDirectory(names)) {
    throw new LocalError(
      `Cannot mirror ${quotePath(folder)}: it is the data folder of a ring server; choose another folder`,
    );
  }
  if (!dryRun) makeOwnFolder(folder);
}

interface Opening extends Pick<MirrorParts, "clock" | "watchFs"> {
  /** Chooses the folder of the ring for a mirror with this state. */
  choose(state: MirrorState): MirroredPath | Promise<MirroredPath>;
}

/** Opens a mirror at its start. While it waits for the ring, a backup may be restored, or the disk taken away. */
async function openAtStart(
  context: CommandContext,
  flags: MirrorFlags,
  { signal = new AbortController().signal, ...opening }: Opening & Pick<MirrorOptions, "signal">,
): Promise<MirrorParts & Disposable> {
  const { folder: path } = flags;
  for (;;) {
    try {
      return await openMirror(context, flags, opening);
    } catch (error) {
      if (!(error instanceof LostStateError)) throw error;
      await regainState({ ...opening, remote: context, report: context, path }, { ...error.belonging, signal });
      signal.throwIfAborted();
      makeOwnFolder(path);
    }
  }
}

/** Opens the state of a mirror, and puts its parts together. */
async function openMirror(
  context: CommandContext,
  { folder: path, dryRun, data, acceptsNewRing }: MirrorFlags,
  { choose, clock, watchFs }: Opening,
): Promise<MirrorParts & Disposable> {
  using opened = new DisposableStack();
  const state = opened.adopt(openState(path, { dryRun }), (state) => {
    try {
      state.close();
    } catch (error) {
      // The disk may be gone: then the next start compares more files.
      context.remark(
        `Cannot close the mirror's database in ${path}: ${error}. Check that the disk is connected and works. ` +
          "This changes none of your files: the next start compares them with the ring again",
      );
    }
  });
  const root = realPath(path);
  // The folder may have been moved or copied into another mirror.
  if (![root, ""].includes(state.fact("root"))) await assertNotNested(path);
  const place = await choose(state);
  if (!dryRun) {
    notePath(state, place);
    if (state.fact("root") === "") state.noteFact("root", root);
  }
  const traits = dryRun ? guessDisk(root) : prepareDisk(root);
  const tree = new LocalTree(root, traits);
  const alarm = new Alarm(clock);
  const notes = opened.use(new Notes(context, { ...place, clock }));
  const ring = new MirroredRing(context, { path, ...place, state, alarm, clock, notes, acceptsNewRing });
  const access = await context.ringAccess();
  const scope = place.isPrivate ? "private" : "site";
  const selection = new MirroredNames({ tree, state, ring, notes, scope, ...access });
  const folder = opened.use(new MirroredFolder({ tree, selection, state, notes, alarm, clock, watchFs }));
  const writer = new FolderWriter(tree, clock);
  const bodies = new LocalBodies(root, { servers: data === undefined ? findServerFolders() : [data] });
  if (bodies.sharesBlocks) {
    context.remark("Large files share their blocks with the server on this disk");
  }
  const stack = opened.move();
  return {
    remote: context,
    report: context,
    path,
    place,
    tree,
    selection,
    folder,
    writer,
    bodies,
    ring,
    state,
    notes,
    alarm,
    hasKey: access.secret?.user !== undefined,
    machine: context.computerName ?? hostName() ?? "localhost",
    clock,
    watchFs,
    [Symbol.dispose]: () => stack.dispose(),
  };
}

function openState(folder: string, { dryRun }: { dryRun: boolean }): MirrorState {
  const path = MirroredFolder.statePath(folder);
  try {
    dropForeignLog(folder, path);
    return new MirrorState(dryRun && !exists(path) ? ":memory:" : path);
  } catch (cause) {
    const reason = messageOf(cause);
    const text = isFault(cause, "sqliteLocked")
      ? `Another ring mirror uses ${quotePath(folder)}: stop that one first`
      : `Cannot use ${quotePath(path)}: ${reason}. ` +
        "Delete that file, and start the mirror again: it then compares both sides";
    throw new LocalError(text, { cause });
  }
}

/** Prints what the first comparison would change. A folder that does not exist yet counts as an empty one. */
async function showPlan(context: CommandContext, flags: MirrorFlags, opening: Opening): Promise<Outcome> {
  using stack = new DisposableStack();
  const folder = exists(flags.folder)
    ? flags.folder
    : stack.adopt(Deno.makeTempDirSync(), (path) => Deno.removeSync(path));
  const session = stack.use(await openMirror(context, { ...flags, folder }, opening));
  await context.ask((client) => session.ring.compare(client, { dryRun: true }));
  const plan = await new Mirror(session).compare();
  const steps = [...plan.ring, ...plan.folder];
  const sizeOf = (name: string) => session.tree.findFacts(name)?.size ?? 0;
  const describe = (step: RingStep | FolderStep) => {
    const { name } = step;
    switch (step.type) {
      case "put":
        return `would put ${name} ${sizeText(sizeOf(name))}`;
      case "remove":
        return `would delete ${name} in the ring`;
      case "get":
        return `would get ${name} ${sizeText(step.record.size)}`;
      case "erase":
        return `would delete ${basename(flags.folder)}/${name}`;
    }
  };
  for (const step of steps) context.print(describe(step));
  for (const name of plan.open) context.print(`would wait for ${name}, which a program has open`);
  const namesOf = (type: string) => steps.filter((step) => step.type === type).map(({ name }) => name);
  const [put, deletedInRing, got, deleted] = ["put", "remove", "get", "erase"].map(namesOf);
  let [uploadBytes, downloadBytes] = [0, 0];
  for (const step of steps) {
    if (step.type === "put" && !step.from) uploadBytes += sizeOf(step.name);
    if (step.type === "get" && !step.from) downloadBytes += step.record.size;
  }
  const count = (names: readonly string[] = []) => numberText(names.length);
  context.print(
    `${flags.folder}: ${count(put)} to put and ${count(deletedInRing)} to delete in the ring, ` +
      `${count(got)} to get and ${count(deleted)} to delete here`,
  );
  if (uploadBytes + downloadBytes > 0) {
    context.print(`would upload ${sizeText(uploadBytes)} and download ${sizeText(downloadBytes)} in all`);
  }
  const status = await context.status();
  const verdict = await judge(context, stepsToJudge(plan.ring, session));
  const opensNew = status.site !== undefined && session.place.prefix === "";
  const json = { dryRun: true, put, deletedInRing, got, deleted, uploadBytes, downloadBytes };
  return { json: { ...json, ...reportVerdict(context, { ...verdict, opensNew }) } };
}
