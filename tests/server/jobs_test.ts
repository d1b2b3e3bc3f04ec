import { assert, assertEquals } from "@std/assert";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type Job, Jobs } from "../../lib/server/jobs.ts";
import { recordLog } from "./recorded_log.ts";

/** A runner in virtual time. */
class Runner {
  #now = 0;
  #look: (() => void) | undefined;
  readonly jobs = new Jobs({
    clock: {
      now: () => this.#now,
      every: (_, look) => {
        this.#look = look;
        return () => this.#look = undefined;
      },
    },
  });

  constructor(...jobs: Job[]) {
    this.jobs.start(jobs);
  }

  async pass(seconds: number): Promise<void> {
    await nextTurn();
    for (let second = 0; second < seconds; second++) {
      this.#now += 1000;
      this.#look?.();
      await nextTurn();
    }
  }
}

/** A job whose runs end when the test says so. */
class HeldJob implements Job {
  readonly purpose = "wait";
  readonly runs: { readonly signal: AbortSignal; readonly end: () => void }[] = [];

  run(signal: AbortSignal): Promise<void> {
    return new Promise((end) => this.runs.push({ signal, end }));
  }
}

Deno.test("a job runs at the start, and then whenever it is due and its pause is over", async () => {
  let [isDue, count] = [true, 0];
  const runner = new Runner({ purpose: "count", pauseMs: 5000, isDue: () => isDue, run: () => void count++ });
  assertEquals(count, 1);
  await runner.pass(10);
  assertEquals(count, 3);
  isDue = false;
  await runner.pass(20);
  assertEquals(count, 3);
});

Deno.test("runs of one job never overlap, and a slow job holds up no other", async () => {
  const held = new HeldJob();
  let count = 0;
  const runner = new Runner(held, { purpose: "count", run: () => void count++ });
  await runner.pass(3);
  assertEquals([held.runs.length, count], [1, 4]);
});

Deno.test("a job that is woken during a run runs once more, and the callers wait for that", async () => {
  const held = new HeldJob();
  const runner = new Runner(held);
  let woken = 0;
  for (const _ of [1, 2]) void runner.jobs.wake(held).then(() => woken++);
  held.runs[0]?.end();
  await runner.pass(0);
  assertEquals([held.runs.length, woken], [2, 0]);
  held.runs[1]?.end();
  await runner.pass(0);
  assertEquals([held.runs.length, woken], [2, 2]);
});

Deno.test("a job that has failed waits, unless it is woken early", async () => {
  let count = 0;
  const job = { purpose: "count", retryMs: 10_000, run: () => Promise.reject(new Error(`failure ${++count}`)) };
  const runner = new Runner(job);
  await runner.pass(9);
  await runner.jobs.wake(job);
  assertEquals(count, 1);
  await runner.pass(1);
  assertEquals(count, 2);
  await runner.jobs.wakeEarly(job);
  assertEquals(count, 3);
});

Deno.test("failures that go on for half a minute get one warning, and their end is logged", async () => {
  using log = recordLog();
  let isBroken = true;
  const runner = new Runner({
    purpose: "store a file",
    run() {
      if (isBroken) throw new Error("the disk is full");
    },
  });
  await runner.pass(29);
  assertEquals(log.lines, []);
  await runner.pass(100);
  isBroken = false;
  await runner.pass(2);
  assertEquals(log.lines, [
    "Cannot store a file: the disk is full. This server keeps trying",
    "This server can store a file again",
  ]);
});

Deno.test("close() aborts a run, waits for it, and begins no other", async () => {
  const held = new HeldJob();
  const runner = new Runner(held);
  let isClosed = false;
  void runner.jobs.wake(held);
  void runner.jobs.close().then(() => isClosed = true);
  await runner.pass(2);
  assert(held.runs[0]?.signal.aborted && !isClosed);
  held.runs[0].end();
  await runner.pass(2);
  assertEquals([held.runs.length, isClosed], [1, true]);
});
