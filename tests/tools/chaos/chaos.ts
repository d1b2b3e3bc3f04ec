/**
 * The chaos test: real servers with real faults, and clients that record all their operations.
 *
 * A seed determines the faults, which come one after the other; a fault may begin while the ring still recovers from
 * the previous one. At the end all faults are repaired, and the ring gets a minute to settle. Then the test checks
 * whether the answers to clients fulfil all guarantees (`docs/guarantees.md`).
 */
import { join } from "node:path";
import type { Limits } from "../../support/control_group.ts";
import { readBack } from "./audit.ts";
import { Cluster } from "./cluster.ts";
import { copiesMsMax, timeUntilAllCopies } from "./copies.ts";
import { runDeployWorkload } from "./deploy_workload.ts";
import { beginFault, type Begun, type FaultScene } from "./faults.ts";
import { checkFiles, checkProcesses, checkSettled, checkUsage } from "./final_checks.ts";
import { History } from "./history.ts";
import { Observer } from "./observer.ts";
import { pause } from "./pause.ts";
import { duration, operationLines, Recoveries, usageLine } from "./report.ts";
import { runS3Workload } from "./s3_workload.ts";
import {
  divides,
  dividesHomes,
  type FaultKind,
  faultKinds,
  planFaults,
  type PlannedFault,
  routerKinds,
} from "./schedule.ts";
import type { ServerProcess } from "./server_process.ts";
import { runWorkload } from "./workload.ts";

/** The deadline for the ring to form, and to recover before a fault that waits for this, in milliseconds. */
const wholeMsMax = 30_000;

const serversDefault = 5;

/** A rented machine, and two homes. */
const homeServersDefault = 3;

/** The maximum number of violations that are printed. */
const violationsMax = 100;

export interface ChaosOptions {
  readonly seed: string;
  /** The duration of the run, in milliseconds. */
  readonly lastsMs: number;
  /** The kinds of faults. Kinds that this machine does not support are ignored. */
  readonly kinds?: readonly FaultKind[];
  /** How many servers there are; 5 if absent, or 3 with homes. */
  readonly serversCount?: number;
  /** The memory and CPU time of each server, as on a small machine; everything if absent. */
  readonly limits?: Limits | undefined;
  /** Whether to use only loopback addresses, without mounts and changed clocks, which need root. */
  readonly isLoopback?: boolean;
  /** Whether all servers but the first are behind routers (`homes.ts`). */
  readonly hasHomes?: boolean;
  /** Arguments for every server, for example `-v`. */
  readonly serverArgs?: readonly string[];
  /** Prints a line of the log. */
  readonly print: (line: string) => void;
  /** Ends the run early. */
  readonly signal?: AbortSignal;
}

/** The result of a run. */
export interface ChaosResult {
  /** Messages about broken guarantees; empty if the run passed. */
  readonly violations: readonly string[];
  readonly faults: number;
  readonly operations: number;
  /** The directory with logs and data, which is kept if a guarantee was broken. */
  readonly directory?: string;
}

/** Runs a ring with faults, and reports broken guarantees. */
export async function runChaos(options: ChaosOptions): Promise<ChaosResult> {
  const directory = await Deno.makeTempDir({ prefix: "ring-chaos-" });
  const run = new ChaosRun(options, directory);
  try {
    await run.play();
  } finally {
    await run[Symbol.asyncDispose]();
    if (run.violations.length === 0) await Deno.remove(directory, { recursive: true });
  }
  return {
    violations: run.violations,
    faults: run.recoveries.total,
    operations: run.history.operations.length,
    ...(run.violations.length === 0 ? {} : { directory }),
  };
}

class ChaosRun implements AsyncDisposable {
  readonly violations: string[] = [];
  readonly recoveries = new Recoveries();
  readonly history: History;
  readonly #options: ChaosOptions;
  readonly #serversCount: number;
  readonly #directory: string;
  readonly #startedAt = performance.now();
  readonly #resources = new AsyncDisposableStack();
  /** Aborted at the end of the run, or when a guarantee was broken. */
  readonly #stop = new AbortController();
  #lastKind: FaultKind | undefined;

  constructor(options: ChaosOptions, directory: string) {
    this.#options = options;
    this.#serversCount = options.serversCount ?? (options.hasHomes ? homeServersDefault : serversDefault);
    this.#directory = directory;
    this.history = new History(this.#serversCount, (text) => this.#violate(text));
  }

  async play(): Promise<void> {
    const { isLoopback = false, hasHomes = false, serverArgs = [], limits, signal } = this.#options;
    const serversCount = this.#serversCount;
    const onViolation = (text: string) => this.#violate(text);
    const directory = this.#directory;
    signal?.addEventListener("abort", () => this.#stop.abort());
    const cluster = this.#resources.use(
      await Cluster.open({ serversCount, limits, directory, isLoopback, hasHomes, serverArgs, onViolation }),
    );
    this.#print(`seed ${this.#options.seed}, ${cluster.network.description}, ${directory}`);
    const missing = faultKinds.filter((kind) => !cluster.canSuffer(kind));
    if (missing.length > 0) this.#print(`not possible here: ${missing.join(", ")}`);
    await cluster.start();
    const watching = new AbortController();
    const observer = new Observer(cluster.servers, watching.signal);
    const { servers } = cluster;
    const scene = { cluster, servers, observer, history: this.history, onViolation };
    try {
      await this.#suffer(scene);
      if (signal?.aborted) return;
      await cluster.restore();
      this.#print("all faults have ended");
      const settled = await checkSettled(scene);
      if (settled !== undefined) this.#print(`settled after ${duration(settled)}`);
      await checkFiles(scene);
      checkUsage(scene);
    } finally {
      watching.abort();
      await observer.ended;
    }
    await checkProcesses(scene);
    await this.#keep(cluster);
    this.#report(observer);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#resources.disposeAsync();
  }

  /** Runs faults and clients until the time is over or a guarantee was broken. */
  async #suffer({ cluster, observer }: FaultScene): Promise<void> {
    const { seed } = this.#options;
    const { signal } = this.#stop;
    const { history } = this;
    const clients = { seed, servers: cluster.servers, history, signal };
    const workload = Promise.all([runWorkload, runS3Workload, runDeployWorkload].map((run) => run(clients)));
    try {
      const formed = await this.#waitUntilWhole(observer);
      this.#print(formed === undefined ? "the ring has not formed" : `formed: ${observer.describe()}`);
      if (formed === undefined) this.#violate("The ring has not formed");
      else if (cluster.homes !== undefined) await this.#checkCopies({ cluster, observer, history });
      const until = performance.now() + this.#options.lastsMs;
      const kinds = (this.#options.kinds ?? faultKinds).filter((kind) => cluster.canSuffer(kind));
      for (const fault of planFaults(seed, { kinds, servers: this.#serversCount })) {
        await this.#recover(fault, { cluster, observer, until });
        if (signal.aborted || performance.now() > until) break;
        // A fault ends with the run.
        const lastsMs = Math.min(fault.lastsMs, until - performance.now());
        await this.#inject({ ...fault, lastsMs }, { cluster, observer, history });
      }
    } finally {
      this.#stop.abort();
      await workload;
    }
  }

  /** Waits before a fault: for a short time, or until the ring has recovered. Then reads the latest writes. */
  async #recover(
    { gapMs, waits }: PlannedFault,
    { cluster: { servers }, observer, until }: {
      readonly cluster: Cluster;
      readonly observer: Observer;
      readonly until: number;
    },
  ): Promise<void> {
    const since = performance.now();
    const withinMs = waits ? Math.min(wholeMsMax, Math.max(until - since, 0)) : gapMs;
    const early = readBack(servers, this.history);
    const whole = await this.#waitUntilWhole(observer, withinMs);
    if (whole !== undefined) {
      this.history.noteWhole({ seenAt: observer.seenAt, now: performance.now() });
    }
    this.#reportRecovery(whole, observer);
    await early;
    await readBack(servers, this.history);
    const passed = waits ? 0 : performance.now() - since;
    await pause(Math.max(0, gapMs - passed), this.#stop.signal);
  }

  #reportRecovery(whole: number | undefined, observer: Observer): void {
    const kind = this.#lastKind;
    if (kind === undefined) return;
    if (whole !== undefined) this.recoveries.addWhole(kind, whole);
    const what = whole === undefined ? "not whole yet" : `whole after ${duration(whole)}`;
    this.#print(`      ${what}: ${observer.describe()}`);
  }

  /** Causes a fault, and repairs it when its time is over. */
  async #inject(fault: PlannedFault, scene: FaultScene): Promise<void> {
    const { kind, number, lastsMs } = fault;
    const { observer, history } = scene;
    const wasWhole = observer.isWhole(0);
    const isDividing = scene.cluster.homes === undefined ? divides(kind) : dividesHomes(fault);
    history.noteFault({ divides: isDividing }, performance.now());
    const begun = await beginFault(fault, scene);
    history.noteGroups(begun?.groups?.map(numbersOf), performance.now());
    this.#lastKind = begun === undefined ? undefined : kind;
    if (begun === undefined) return this.#print(`#${number} ${kind}: not possible now`);
    const end = performance.now() + lastsMs;
    this.recoveries.count(kind);
    this.#print(`#${number} ${kind}: ${begun.text}, for ${duration(lastsMs)}`);
    await this.#waitUntilClosed(fault, { begun, observer });
    await pause(Math.max(0, end - performance.now()), this.#stop.signal);
    this.#print(`      at its end: ${observer.describe()}`);
    history.noteGroups(undefined, performance.now());
    await begun.end();
    if (wasWhole && routerKinds.some((each) => each === kind)) await this.#checkCopies(scene);
  }

  async #checkCopies(scene: FaultScene): Promise<void> {
    const ms = await timeUntilAllCopies(scene);
    this.#print(`      a write at each server has all copies after ${duration(ms)}`);
    if (ms > copiesMsMax) this.#violate(`Writes have lacked copies for ${duration(ms)}`);
  }

  /** Measures, during a fault, how long the unaffected servers take to agree on a circle. */
  async #waitUntilClosed(
    { kind, lastsMs: withinMs }: PlannedFault,
    { begun: { groups }, observer }: { begun: Begun; observer: Observer },
  ): Promise<void> {
    if (groups === undefined) return;
    const since = performance.now();
    const { signal } = this.#stop;
    const agree = () => observer.agree(groups, since);
    const after = await observer.waitUntil(agree, { withinMs, signal });
    if (after !== undefined) this.recoveries.addClosed(kind, after);
  }

  #waitUntilWhole(observer: Observer, withinMs = wholeMsMax): Promise<number | undefined> {
    const since = performance.now();
    const { signal } = this.#stop;
    return observer.waitUntil(() => observer.isWhole(since), { withinMs, signal });
  }

  /** Keeps the logs and data that are needed to find the cause. */
  async #keep(cluster: Cluster): Promise<void> {
    if (this.violations.length === 0) return;
    const lines = this.history.operations.map((operation) => JSON.stringify(operation));
    await Deno.writeTextFile(join(this.#directory, "operations.jsonl"), lines.join("\n"));
    for (const { disk, index } of cluster.servers) {
      await disk.copyTo(join(this.#directory, `data-${index + 1}`));
    }
  }

  #report({ growths }: Observer): void {
    const { print } = this.#options;
    for (const line of this.recoveries.lines()) print(line);
    for (const line of operationLines(this.history.operations)) print(line);
    print(usageLine(growths));
  }

  #violate(text: string): void {
    // Ignores errors after Ctrl-C, which also ends the servers.
    if (this.#options.signal?.aborted || this.violations.length >= violationsMax) return;
    this.violations.push(text);
    // Ends the run: the consequences of a violation would bury it in the log.
    this.#stop.abort();
    this.#print(`VIOLATION: ${text}`);
  }

  #print(line: string): void {
    const seconds = (performance.now() - this.#startedAt) / 1000;
    this.#options.print(`${seconds.toFixed(1).padStart(7)}  ${line}`);
  }
}

function numbersOf(servers: readonly ServerProcess[]): readonly number[] {
  return servers.map(({ index }) => index);
}
