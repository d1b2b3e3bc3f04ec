/**
 * Keeps the failure of one test apart from the others. The test tasks load this module first, and it adds to each test
 * that is defined afterwards:
 *
 * - its place in the test file. Deno would name the function that calls `Deno.test`, such as `testWithNet`.
 * - the errors that nothing catches while it runs. Deno would cancel all other tests of the process.
 * - the internal errors of its servers (`internal_errors.ts`).
 * - the end of a log that it has switched on. Later tests would print their expected warnings.
 * - a time limit, which also ends an endless loop.
 * - for a quick test that does not say what it `needs`: no permission, as in `deno test` without flags.
 *
 * It also gives the process its own ports, and enough free disk space.
 */
import { tmpdir } from "node:os";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { getConfig, resetSync } from "@logtape/logtape";
import { configureLog } from "../../lib/runtime/log.ts";
import { useOwnPorts } from "./free_port.ts";
import { enlargeDisk } from "./large_disk.ts";
import { isGranted } from "./permission.ts";
import "./internal_errors.ts";

/** The time limits only end tests that hang: they leave room for a slow and busy machine. */
const quickTimeoutMs = 5 * 60_000;
const slowTimeoutMs = 20 * 60_000;

/** Deno reads the place of a test from this property of its function: `URL:line:column`. */
const placeKey = Symbol.for("Deno.test.location");

/** How long the timers and requests of a failed test have to end, in milliseconds. */
const leftoversMs = 400;

const defineTest = Deno.test;
/** Tests may replace the global function. */
const realSetTimeout = setTimeout;

/** The errors that nothing has caught, since the running test began. */
const uncaught: unknown[] = [];
/** The same for the time in which no test ran. */
const stray: unknown[] = [];
/** The place of the latest test that has begun. */
let latestPlace: string | undefined;

// A command must not wait for an answer if the tests run at a terminal.
Deno.stdin.isTerminal = Deno.stderr.isTerminal = () => false;

useOwnPorts();
if ((["read", "env", "sys"] as const).every(isGranted)) enlargeDisk(tmpdir());

addEventListener("error", (event) => noteUncaught(event, event.error));
addEventListener("unhandledrejection", (event) => noteUncaught(event, event.reason));
Object.defineProperty(Deno, "test", { value: Object.assign(defineGuarded, defineTest) });
defineTest.afterAll(() => {
  noteStray();
  if (stray.length > 0) throw new AggregateError(stray, "Errors were thrown outside of any test");
});

function noteUncaught(event: Event, error: unknown): void {
  event.preventDefault();
  uncaught.push(error);
}

function noteStray(): void {
  const when = latestPlace === undefined ? "before the first test" : `after ${latestPlace}`;
  stray.push(...uncaught.splice(0).map((cause) => new Error(`Uncaught ${when}`, { cause })));
}

/** One argument of `Deno.test`. */
type Argument = string | Deno.TestDefinition["fn"] | Partial<Deno.TestDefinition>;

function defineGuarded(...args: readonly Argument[]): void {
  const { fn, ...options }: Deno.TestDefinition = Object.assign({}, ...args.map(optionsOf));
  const place = new Error().stack?.match(/file:.+_test\.ts:\d+:\d+/g)?.at(-1);
  const isQuick = place !== undefined && !/_slow_test\.ts:|\/tests\/e2e\//.test(place);

  async function guarded(context: Deno.TestContext): Promise<void> {
    noteStray();
    latestPlace = place;
    try {
      await fn(context);
    } catch (error) {
      uncaught.push(error);
    }
    if (uncaught.length > 0) await endLeftovers();
    if (getConfig() !== null) {
      configureLog({ verbose: false, format: "text" });
      resetSync();
    }
    const errors = uncaught.splice(0);
    if (errors.length > 1) throw new AggregateError(errors, "The test has thrown several errors");
    if (errors.length === 1) throw errors[0];
  }

  defineTest({
    timeout: isQuick ? quickTimeoutMs : slowTimeoutMs,
    permissions: isQuick && options.ignore === undefined ? "none" : "inherit",
    ...options,
    fn: Object.assign(guarded, { [placeKey]: place }),
  });
}

/**
 * Closes the responses that a failed test has not read, and waits for its timers. Otherwise Deno would report them as
 * leaks of a later test.
 */
async function endLeftovers(): Promise<void> {
  const pause = () => new Promise((resolve) => realSetTimeout(resolve, leftoversMs / 2));
  await pause();
  setFlagsFromString("--expose-gc");
  runInNewContext("gc()");
  await pause();
}

function optionsOf(argument: Argument): Partial<Deno.TestDefinition> {
  if (typeof argument === "string") return { name: argument };
  return typeof argument === "function" ? { fn: argument } : argument;
}
