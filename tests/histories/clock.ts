/**
 * The clock of a process that plays histories: `Date.now`, `performance.now` and the timers. It differs from the real
 * one in two ways, which servers and commands cannot notice:
 *
 * - A history can skip time.
 * - It stands still while the process does not run. Otherwise a busy machine would cause timeouts.
 *
 * Importing this file replaces these global functions for good. So only `player.ts` does, in a process of its own.
 */
import { setImmediate as nextTurn } from "node:timers/promises";

// In a process with tests, the timer below would fail each of them as a leak.
if (!Deno.mainModule.endsWith("/player.ts")) {
  throw new Error("Only the player may import the clock");
}

/** The most real time that counts between two readings of the clock, in milliseconds. */
const gapMsMax = 10;

/** How much time {@linkcode waitUntil} skips before it looks again, in milliseconds: more if nothing has happened. */
const lookMs = { busy: 5, idleMin: 20, idleMax: 250 };

/** How long {@linkcode waitUntil} waits, in milliseconds without the skipped ones. */
const patienceMs = 15_000;

/** How long servers run in {@linkcode passLongTime}, in milliseconds: they notice a trouble, and send a message. */
const awakeMs = { before: 6000, after: 40_000 };

/**
 * How late a timer may be in {@linkcode passTime}, in milliseconds. So several fire together, and no server feels slow.
 */
const lateMs = 80;

const real = { now: Date.now, setTimeout: globalThis.setTimeout, clearTimeout: globalThis.clearTimeout };

const origin = real.now();
let lastReading = origin;
let readings = 0;
/** The time that has passed without being skipped, in milliseconds. */
let passedMs = 0;
/** The time at which {@linkcode passedMs} would be zero. Skipping moves it. */
let start = origin;

function now(): number {
  const reading = real.now();
  passedMs += Math.min(Math.max(0, reading - lastReading), gapMsMax);
  lastReading = reading;
  readings++;
  return start + passedMs;
}

/** The timers that are running. */
const running = new Set<Timer>();

/** The one real timer. It fires the others, and reads the clock often enough while the process is idle. */
let alarm: { readonly at: number; readonly id: ReturnType<typeof setTimeout> } | undefined;

/** The result of `setTimeout` and `setInterval`. */
class Timer {
  dueAt = 0;

  constructor(readonly call: () => void, readonly ms: number, readonly isInterval: boolean) {
    this.refresh();
  }

  refresh(): void {
    this.dueAt = now() + Math.max(1, this.ms);
    running.add(this);
    if (this.dueAt - start < (alarm?.at ?? Infinity)) setAlarm(this.ms);
  }
}

function setAlarm(dueMs: number): void {
  const ms = Math.min(Math.max(1, dueMs), gapMsMax);
  real.clearTimeout(alarm?.id);
  const ring = () => {
    setAlarm(gapMsMax);
    skip(0);
  };
  alarm = { at: passedMs + ms, id: real.setTimeout(ring, ms) };
}

/** How long it takes until the next timer is due, in milliseconds. */
function nextDueMs(): number {
  return running.values().reduce((first, { dueAt }) => Math.min(first, dueAt), Infinity) - now();
}

function stop(timer: unknown): void {
  if (timer instanceof Timer) running.delete(timer);
}

Date.now = now;
// In whole milliseconds: the real function takes ten times as long, and servers call it for each file that they read.
performance.now = () => now() - origin;
Object.assign(globalThis, {
  setTimeout: (call: (...args: unknown[]) => void, ms = 0, ...args: unknown[]) =>
    new Timer(() => call(...args), ms, false),
  setInterval: (call: () => void, ms = 0) => new Timer(call, ms, true),
  clearTimeout: stop,
  clearInterval: stop,
});
Object.assign(Deno, { unrefTimer() {} });
AbortSignal.timeout = (ms) => {
  const controller = new AbortController();
  setTimeout(() => controller.abort(new DOMException("Signal timed out.", "TimeoutError")), ms);
  return controller.signal;
};

/** Skips time, and fires each timer that is due then. An interval fires once, as after a suspension. */
export function skip(ms: number): void {
  // A timer may have a fraction of a millisecond, but `Date.now()` never has one.
  start += Math.ceil(ms);
  const time = now();
  const due = [...running].filter(({ dueAt }) => dueAt <= time);
  for (const timer of due.sort((a, b) => a.dueAt - b.dueAt)) {
    // An earlier timer may have cancelled it.
    if (!running.delete(timer)) continue;
    if (timer.isInterval) timer.refresh();
    timer.call();
  }
  const dueMs = nextDueMs();
  if (passedMs + dueMs < (alarm?.at ?? Infinity)) setAlarm(dueMs);
}

/** Returns to the real time, between two histories. Cancels the timers that the last one has left. */
export function resetClock(): void {
  running.clear();
  start += real.now() - now();
}

/**
 * Lets time pass quickly until a condition holds. Messages on loopback arrive within a few turns of the event loop, so
 * no server takes another one for dead meanwhile.
 *
 * @throws {Error} If it does not hold in time. `what` completes "Timeout while waiting until".
 */
export async function waitUntil(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  const end = passedMs + patienceMs;
  while (!await condition()) {
    if (passedMs > end) throw new Error(`Timeout while waiting until ${what}`);
    if (await isIdle()) skip(Math.min(Math.max(lookMs.idleMin, nextDueMs()), lookMs.idleMax));
    else skip(lookMs.busy);
  }
}

/** Lets time pass second by second: each timer of a server fires. */
export async function passTime(ms: number): Promise<void> {
  for (const end = now() + ms; now() < end;) {
    if (await isSilent()) skip(Math.max(1, Math.min(nextDueMs() + lateMs, end - now())));
  }
}

/** Lets any time pass quickly. Servers run at its start and end, and are suspended in between. */
export async function passLongTime(ms: number): Promise<void> {
  await passTime(awakeMs.before);
  // The last timers may have sent requests, which would time out.
  while (!await isSilent());
  skip(Math.max(0, ms - awakeMs.before - awakeMs.after));
  await passTime(awakeMs.after);
}

/** Both ends of a connection on loopback. */
let echo: Promise<[Deno.Conn, Deno.Conn]> | undefined;

async function openEcho(): Promise<[Deno.Conn, Deno.Conn]> {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  return await Promise.all([Deno.connect({ ...listener.addr, transport: "tcp" }), listener.accept()]);
}

/**
 * Whether no message is under way. A busy process seldom looks at its sockets, and a real timer takes a millisecond. So
 * this sends a byte: it arrives after all messages that were sent before.
 */
async function isSilent(): Promise<boolean> {
  const [sender, receiver] = await (echo ??= openEcho());
  const before = readings;
  await Promise.all([receiver.read(new Uint8Array(2)), nextTurn().then(() => sender.write(Uint8Array.of(0)))]);
  await nextTurn();
  return readings === before;
}

/** Whether nothing happens for a moment. Servers and clients read the clock for each message. */
async function isIdle(): Promise<boolean> {
  const before = readings;
  await nextTurn();
  await nextTurn();
  if (readings !== before) return false;
  // Another thread reports the changes in a folder.
  await new Promise((resolve) => real.setTimeout(resolve, 0));
  return readings === before;
}

/** Waits for work, for at most twice the time of {@linkcode waitUntil}. Skips no time. */
export async function withDeadline<Result>(what: string, work: Promise<Result>): Promise<Result> {
  const { promise: late, reject } = Promise.withResolvers<never>();
  const end = passedMs + 2 * patienceMs;
  const check = () => passedMs > end && reject(new Error(`Timeout while waiting until ${what}`));
  const timer = setInterval(check, 1000);
  try {
    return await Promise.race([work, late]);
  } finally {
    clearInterval(timer);
  }
}

/** Waits for work that has pauses of its own, and skips these. */
export async function hurry<Result>(what: string, work: Promise<Result>): Promise<Result> {
  let isSettled = false;
  const settle = () => isSettled = true;
  work.then(settle, settle);
  await nextTurn();
  await waitUntil(what, () => isSettled);
  return await work;
}
