/**
 * Runs the transfers of a mirror beside its loop, so that nothing waits for a slow line.
 *
 * 1. The steps of a plan are cut into batches. Each batch is confirmed by itself, so a stop loses little.
 * 2. Small, medium and large batches have lanes of their own, in each direction. The newest plan gets the next free
 *    lane.
 * 3. No other plan has the names of a batch until it ends. A batch that has not begun is dropped if one of its files
 *    changes.
 */
import { foldersOf, parentOf } from "../../../protocol/records/name.ts";
import { databaseOf } from "../../../file_kinds/sqlite_files.ts";
import { inlineBytesMax } from "../../../ring/file_record.ts";
import type { ReplacedFolders } from "../folders/replaced_folders.ts";
import type { Bookkeeping, MirrorParts } from "../note/bookkeeping.ts";
import type { FolderStep, RingStep } from "../plan.ts";

/**
 * The limits of a batch. A larger file is a batch by itself. The files of one turn (`turn_budget.ts`) make two batches:
 * with a third, small one, a server would write a tenth more to its disk.
 */
export const batchBytesMax = 4 * 1024 * 1024;
export const batchFilesMax = 1250;

/** The most bytes of a batch that passes quickly on any line. */
const quickBytesMax = 256 * 1024;

/** The lanes of one direction, by the most bytes of their batches. */
const lanes = [
  { bytesMax: quickBytesMax, count: 4 },
  { bytesMax: batchBytesMax, count: 2 },
  { bytesMax: Infinity, count: 4 },
] as const;

/**
 * A file counts with at least this many bytes when a lane is chosen, so that many tiny files do not fill the first one.
 */
const fileBytesMin = 4096;

type Step = RingStep | FolderStep;

/** Steps that are carried out together, and the bytes that travel for them. */
export interface Group<Kind extends Step = Step> {
  readonly steps: readonly Kind[];
  readonly bytes: number;
}

/** Some work in the background. */
export interface Batch extends Group {
  readonly to: "ring" | "folder";
  /** The folders whose changes on this machine wait until the batch has ended. */
  readonly heldFolders?: readonly string[];
  run(): Promise<void>;
}

/** A batch that waits or runs. */
interface Job extends Batch {
  readonly names: ReadonlySet<string>;
  readonly lane: string;
  readonly laneCount: number;
  /**
   * The folders that it moves files into. A renamed private folder stays private only if its new name has no files yet.
   * Also the replaced folders that it moves files out of: their links have to follow before new files end them.
   */
  readonly entered: ReadonlySet<string>;
}

/** Joins the steps that cannot be carried out apart: those of a renamed file, and those of a database and its logs. */
export function groupSteps<Kind extends Step>(
  steps: readonly Kind[],
  bytesOf: (step: Kind) => number,
): readonly Group<Kind>[] {
  const parents = new Map<string, string>();
  const rootOf = (name: string): string => {
    let root = databaseOf(name);
    for (let parent; (parent = parents.get(root)) !== undefined;) root = parent;
    return root;
  };
  for (const step of steps) {
    for (const other of namesOf(step).slice(1).map(rootOf)) {
      if (other !== rootOf(step.name)) parents.set(other, rootOf(step.name));
    }
  }
  return Map.groupBy(steps, ({ name }) => rootOf(name)).values().map((steps) => ({
    steps,
    bytes: steps.reduce((sum, step) => sum + bytesOf(step), 0),
  })).toArray();
}

/**
 * Cuts groups into batches. Moves and deletions come first, and are never divided. Then come the files that replace
 * others, and then the new ones, the smallest first. If there are several batches, the first is a quick one.
 * Very many small new files keep their order, so that a batch has whole folders.
 */
export function cutBatches<Kind extends Step>(groups: readonly Group<Kind>[]): Group<Kind>[] {
  const rankOf = ({ steps }: Group) => steps.some(({ type }) => type === "remove") ? 0 : steps.every(isNew) ? 2 : 1;
  const newBytesMin = groups.length > batchFilesMax / 2 ? inlineBytesMax : 0;
  const ranked = groups.map((group) => {
    const rank = rankOf(group);
    return { group, rank, size: rank === 2 ? Math.max(group.bytes, newBytesMin) : group.bytes };
  });
  const batches: { steps: Kind[]; bytes: number }[] = [];
  const total = groups.reduce((sum, { bytes }) => sum + (bytes > batchBytesMax ? 0 : bytes), 0);
  let bytesMax = total > batchBytesMax ? quickBytesMax : batchBytesMax;
  let open: (typeof batches)[number] | undefined;
  for (const { group: { steps, bytes }, rank } of ranked.sort((a, b) => a.rank - b.rank || a.size - b.size)) {
    if (bytes > batchBytesMax) {
      batches.push({ steps: [...steps], bytes });
      continue;
    }
    const isFull = open !== undefined && (rank > 0 || bytes > 0) &&
      (open.bytes + bytes > bytesMax || open.steps.length >= batchFilesMax);
    if (isFull || bytes > bytesMax) bytesMax = batchBytesMax;
    if (open === undefined || isFull) batches.push(open = { steps: [], bytes: 0 });
    open.steps.push(...steps);
    open.bytes += bytes;
  }
  return batches;
}

function isNew(step: Step): boolean {
  return step.type === "put" ? step.replaces === "" : step.sha256 === undefined;
}

/** The name of a step, and the other names of its file. */
function namesOf(step: Step): readonly string[] {
  const old = step.type === "put"
    ? step.from ?? step.oldName
    : step.type !== "remove" && (step.follows ?? (step.type === "get" && step.from));
  if (!old) return [step.name];
  return step.type === "put" && step.successor ? [step.name, old, step.successor] : [step.name, old];
}

/** The transfers of one mirror. */
export class Transfers {
  readonly #parts: MirrorParts;
  readonly #books: Bookkeeping;
  /** The next one is the last of its lane. */
  readonly #waiting = new Map<string, Job[]>();
  readonly #running = new Set<Job>();
  /** The jobs that move or delete files of the ring. */
  readonly #removing = new Set<Job>();
  /** Whether a comparison has missed files that were being sent. They may be deleted since, without a tombstone. */
  #isComparisonDue = false;
  #isStopped = false;

  constructor(parts: MirrorParts, books: Bookkeeping) {
    this.#parts = parts;
    this.#books = books;
  }

  get #jobs(): readonly Job[] {
    return [...this.#running, ...[...this.#waiting.values()].flat()];
  }

  /** How many files wait for their transfer, or are in one. */
  get fileCount(): number {
    return this.#jobs.reduce((sum, { steps }) => sum + Math.max(1, steps.length), 0);
  }

  /** The folders that the batches hold. */
  get heldFolders(): ReadonlySet<string> {
    return new Set(this.#jobs.flatMap(({ heldFolders = [] }) => heldFolders));
  }

  /** Whether files of the ring are about to be moved or deleted. */
  get isRemoving(): boolean {
    return this.#removing.size > 0;
  }

  /** Whether files are being downloaded. */
  get isReceiving(): boolean {
    return this.#running.values().some(({ to }) => to === "folder");
  }

  /** The contents that are being sent, and whose files have changed meanwhile. They may have been renamed. */
  findLeaving(): ReadonlySet<string> {
    const puts = this.#running.values().flatMap(({ steps }) => steps).filter((step) => step.type === "put");
    // The event of a renamed folder covers only the files that the state has.
    const gone = new Map<string, boolean>();
    const hasLeft = (name: string) =>
      this.#books.isTouched(name, "folder") ||
      gone.getOrInsertComputed(parentOf(name), (folder) => folder !== "" && this.#parts.tree.isFree(folder));
    return new Set(puts.filter(({ name }) => hasLeft(name)).map(({ sha256 }) => sha256));
  }

  /** Adds the batches of one plan. They begin in this order, and before those of earlier plans. */
  add(batches: readonly Batch[]): void {
    for (const batch of batches.toReversed()) {
      const job = jobOf(batch, this.#parts.folder.replaced);
      for (const name of job.names) this.#books.hold(name);
      if (job.steps.some(({ type }) => type === "remove")) this.#removing.add(job);
      this.#waiting.getOrInsert(job.lane, []).push(job);
    }
    this.#begin();
  }

  /** Lets no further batch begin: the mirror ends. */
  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Drops the waiting batches whose files have changed, so that these are planned again. With `all`, drops every one.
   */
  dropOutdated({ all = false } = {}): void {
    const isTouched = (name: string) => this.#books.isTouched(name, "anywhere");
    this.#drop(({ names }) => all || names.values().some(isTouched));
  }

  #drop(isDropped: (job: Job) => boolean): readonly Job[] {
    const dropped = new Set([...this.#waiting.values()].flat().filter(isDropped));
    if (dropped.size === 0) return [];
    for (const [lane, jobs] of this.#waiting) {
      this.#waiting.set(lane, jobs.filter((job) => !dropped.has(job)));
    }
    for (const job of dropped) this.#release(job);
    // The files that have waited for a move must not go without it.
    const movers = [...dropped].filter(({ entered }) => entered.size > 0);
    return [...dropped, ...this.#drop((job) => movers.some((mover) => waitsFor(job, mover)))];
  }

  #begin(): void {
    if (this.#isStopped) return;
    for (const [lane, jobs] of this.#waiting) {
      let count = this.#running.values().filter((job) => job.lane === lane).toArray().length;
      for (;;) {
        const index = jobs.findLastIndex((job) =>
          count >= job.laneCount || !this.#removing.values().some((mover) => waitsFor(job, mover))
        );
        const job = jobs[index];
        if (job === undefined || count++ >= job.laneCount) break;
        jobs.splice(index, 1);
        this.#running.add(job);
        void this.run(job);
      }
    }
  }

  /** Runs a job to its end. Only the histories call this from outside: they decide when it begins. */
  async run(job: Job): Promise<void> {
    const { folder, ring, state, alarm } = this.#parts;
    const { comparisonCount } = ring;
    try {
      if (!folder.isThere) return;
      await job.run();
    } catch (error) {
      if (!folder.isThere) return;
      const following = this.#drop((other) => waitsFor(other, job));
      for (const name of [job, ...following].flatMap(({ names }) => [...names])) {
        if (folder.changed.has(name) || ring.changed.has(name)) {
          this.#books.postpone(name, error);
        }
      }
    }
    // Without any news, the same steps would be planned again at once.
    const hasNews = job.names.size === 0 || job.names.values().some((name) => this.#books.isTouched(name, "anywhere"));
    this.#running.delete(job);
    this.#release(job);
    this.#isComparisonDue ||= job.to === "ring" && ring.comparisonCount !== comparisonCount;
    if (this.#isComparisonDue && this.fileCount === 0 && folder.isThere) {
      this.#isComparisonDue = false;
      state.noteFact("digest", "");
      ring.requireComparison();
    }
    if (hasNews) alarm.ring();
    this.#begin();
  }

  #release(job: Job): void {
    this.#removing.delete(job);
    for (const name of job.names) this.#books.end(name, "held");
  }
}

function jobOf(batch: Batch, replaced: ReplacedFolders): Job {
  const { to, steps, bytes } = batch;
  const weight = Math.max(bytes, Math.min(steps.length * fileBytesMin, batchBytesMax));
  const { bytesMax, count } = lanes.find(({ bytesMax }) => weight <= bytesMax) ?? lanes[2];
  const moves = steps.filter((step) => step.type === "put").filter(({ from }) => from);
  // One move stands for all between the same two folders.
  const samples = new Map(moves.map(({ name, from = "" }) => [`${parentOf(from)}\n${parentOf(name)}`, { name, from }]));
  const entered = samples.values().flatMap(({ name, from }) =>
    foldersOf(name).filter((folder) => !from.startsWith(`${folder}/`)).concat(replaced.above(from))
  );
  return {
    ...batch,
    names: new Set(steps.flatMap(namesOf)),
    lane: `${to} ${bytesMax}`,
    laneCount: count,
    entered: new Set(entered),
  };
}

/** Whether a job puts files into a folder that another one has to move files into first. */
function waitsFor({ to, steps, entered }: Job, mover: Job): boolean {
  return to === "ring" && entered.size === 0 && mover.entered.size > 0 &&
    steps.some(({ name }) => foldersOf(name).some((folder) => mover.entered.has(folder)));
}
