/**
 * `deno task chaos [--minutes M] [--seed S] [--servers N] [--memory MIB] [--cpu PERCENT] [--only KIND] [--without KIND]
 * [--loopback | --homes] [-v]`: runs real servers with faults for M minutes.
 *
 * `--memory` and `--cpu` limit what each server can use, in MiB and in percent of one core: this needs root. `--only`
 * and `--without` may be repeated. With `--homes`, all servers but the first are behind routers (`homes.ts`).
 */
import { parseArgs } from "@std/cli";
import { runChaos } from "./chaos.ts";
import { type FaultKind, faultKinds, routerKinds } from "./schedule.ts";

const allKinds = [...faultKinds, ...routerKinds];

const minutesDefault = "2";
const minutesMax = 24 * 60;

/** A cut in halves needs three servers. */
const serversLimits = { least: 3, most: 20 };
/** In MiB. */
const memoryLimits = { least: 64, most: 65_536 };
/** In percent of one core. */
const cpuLimits = { least: 1, most: 1_000 };

/** The exit code after Ctrl-C, by the convention of shells. */
const interrupted = 130;

if (import.meta.main) Deno.exit(await main(Deno.args));

/** Runs the chaos test with these arguments, and returns the exit code. */
export async function main(args: readonly string[]): Promise<number> {
  const flags = parseArgs(args, {
    string: ["minutes", "seed", "servers", "memory", "cpu", "only", "without"],
    collect: ["only", "without"],
    boolean: ["loopback", "homes", "verbose"],
    alias: { verbose: "v" },
    default: { minutes: minutesDefault, seed: "1" },
    unknown: refuseFlag,
  });
  const [only, without] = [readKinds("only", flags.only), readKinds("without", flags.without)];
  const hasHomes = flags.homes === true;
  const all = hasHomes ? allKinds : faultKinds;
  const kinds = (only.length > 0 ? only : all).filter((kind) => all.some((each) => each === kind)).filter((kind) =>
    !without.includes(kind)
  );
  if (kinds.length === 0) return refuse("No kind of fault is left");
  const stop = new AbortController();
  const abort = () => stop.abort();
  Deno.addSignalListener("SIGINT", abort);
  Deno.addSignalListener("SIGTERM", abort);
  const seed = String(flags.seed);
  const lastsMs = readMinutes(flags.minutes) * 60_000;
  const memoryMiB = readWhole("memory", flags.memory, memoryLimits);
  const cpuPercent = readWhole("cpu", flags.cpu, cpuLimits);
  const serversCount = readWhole("servers", flags.servers, serversLimits);
  const { violations, faults, operations, directory } = await runChaos({
    seed,
    lastsMs,
    kinds,
    ...(serversCount !== undefined && { serversCount }),
    ...((memoryMiB ?? cpuPercent) !== undefined && { limits: { memoryMiB, cpuPercent } }),
    hasHomes,
    isLoopback: flags.loopback === true,
    serverArgs: flags.verbose === true ? ["--verbose"] : [],
    print: (line) => console.log(line),
    signal: stop.signal,
  });
  if (stop.signal.aborted) return interrupted;
  if (violations.length === 0) {
    console.log(`Seed ${seed} passed: ${faults} faults, ${operations} operations.`);
    return 0;
  }
  for (const violation of violations) console.log(`VIOLATION: ${violation}`);
  console.log(`Seed ${seed} failed after ${faults} faults. Logs and data are in ${directory}.`);
  console.log(`Repeat it with: deno task chaos ${args.join(" ")}`);
  return 1;
}

function readMinutes(value: unknown): number {
  const minutes = Number(value);
  if (minutes > 0 && minutes <= minutesMax) return minutes;
  return refuse(`--minutes must be a number above 0, up to ${minutesMax}, not "${value}"`);
}

/** Reads a flag that is a whole number in a range; `undefined` if it was not given. */
function readWhole(
  flag: string,
  value: unknown,
  { least, most }: { readonly least: number; readonly most: number },
): number | undefined {
  if (value === undefined) return undefined;
  const number = Number(value);
  if (Number.isInteger(number) && number >= least && number <= most) return number;
  return refuse(`--${flag} must be a whole number from ${least} to ${most}, not "${value}"`);
}

function readKinds(flag: string, value: unknown): readonly FaultKind[] {
  const texts: readonly unknown[] = Array.isArray(value) ? value : [];
  return texts.map((text) =>
    allKinds.find((kind) => kind === text) ?? refuse(`--${flag} must be one of: ${allKinds.join(", ")}; not "${text}"`)
  );
}

function refuseFlag(flag: string): never {
  return refuse(
    `Unknown flag ${flag}; there are --minutes, --seed, --servers, --memory, --cpu, --only, --without, ` +
      "--loopback, --homes and --verbose",
  );
}

function refuse(text: string): never {
  console.error(`${text}.`);
  Deno.exit(2);
}
