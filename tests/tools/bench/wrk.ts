/**
 * Sends requests with `wrk`, from one thread over several connections. Each connection waits for the answer before
 * its next request.
 */

export interface WrkOptions {
  readonly url: string;
  readonly connections: number;
  readonly seconds: number;
  /** A `wrk` script in Lua. By default `wrk` sends GETs for the URL. */
  readonly script?: string | undefined;
}

export interface WrkReport {
  readonly requests: number;
  readonly seconds: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** CPU time of `wrk` itself, in seconds. */
  readonly cpuSeconds: number;
}

/** A shell script that runs the command in its arguments, and then prints its CPU time. */
const timedScript = '"$@"; code=$?; times; exit $code';

const millisecondsIn: ReadonlyMap<string, number> = new Map([["us", 1e-3], ["ms", 1], ["s", 1e3]]);

/**
 * Runs `wrk`, and waits until it ends.
 *
 * @throws {Error} if any request failed.
 */
export async function runWrk(options: WrkOptions): Promise<WrkReport> {
  const { url, connections, seconds, script } = options;
  await using held = new AsyncDisposableStack();
  const scriptFlags = script === undefined ? [] : ["--script", await writeScript(script, held)];
  const loadFlags = ["--connections", `${connections}`, "--duration", `${seconds}s`];
  const args = ["--threads", "1", "--latency", ...loadFlags, ...scriptFlags, url];
  const command = new Deno.Command("sh", { args: ["-c", timedScript, "sh", "wrk", ...args] });
  const { code, stdout, stderr } = await command.output();
  if (code !== 0) throw new Error(`wrk failed: ${new TextDecoder().decode(stderr)}`);
  return parseWrk(new TextDecoder().decode(stdout));
}

/** Writes a script to a temporary file, which is removed when `held` is disposed of. Returns its path. */
async function writeScript(script: string, held: AsyncDisposableStack): Promise<string> {
  const path = await Deno.makeTempFile({ prefix: "ring-wrk-", suffix: ".lua" });
  held.defer(() => Deno.remove(path));
  await Deno.writeTextFile(path, script);
  return path;
}

/**
 * Parses the output of `wrk --latency`, followed by that of the shell's `times`.
 *
 * @throws {Error} if any request failed, or a figure is missing.
 */
export function parseWrk(text: string): WrkReport {
  if (/Non-2xx|Socket errors/.test(text)) throw new Error(`Some requests of wrk failed:\n${text}`);
  const [, requests, amount, unit] = /(\d+) requests in ([\d.]+)(s|m),/.exec(text) ?? [];
  if (requests === undefined) throw new Error(`wrk has printed no totals:\n${text}`);
  if (requests === "0") throw new Error(`wrk has received no answer:\n${text}`);
  return {
    requests: Number(requests),
    seconds: Number(amount) * (unit === "m" ? 60 : 1),
    p50Ms: readPercentile(text, 50),
    p99Ms: readPercentile(text, 99),
    cpuSeconds: readTimes(text),
  };
}

/** Reads a percentile from a line such as `   99%  1.27ms`. A unit of one letter is followed by a space. */
function readPercentile(text: string, percent: number): number {
  const [, amount, unit = ""] = new RegExp(`^ +${percent}% +([\\d.]+)(\\w+) ?$`, "m").exec(text) ?? [];
  const factor = millisecondsIn.get(unit);
  if (factor === undefined) throw new Error(`wrk has not printed its ${percent}%:\n${text}`);
  return Number(amount) * factor;
}

/**
 * Reads the CPU time from the last line of `times`, which has the user and system time of the shell's children:
 * `0m1.50s 0m0.25s`.
 */
function readTimes(text: string): number {
  const times = [...text.matchAll(/(\d+)m([\d.]+)s/g)].slice(-2);
  if (times.length < 2) throw new Error(`The shell has not printed the CPU time of wrk:\n${text}`);
  return times.reduce((sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds), 0);
}
