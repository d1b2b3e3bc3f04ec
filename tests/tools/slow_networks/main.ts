/**
 * `deno run -A tests/tools/slow_networks/main.ts [--servers N] [--delay MS] [--jitter MS] [--loss PERCENT]
 * [--rate MBIT/S] [--tcp NAME] [--work NAME] [--seconds S] [--ring PATH | --source] [--tls] [-v]`: measures
 * real servers on simulated machines that are far apart. Needs Linux, root, iproute2 and /dev/net/tun.
 *
 * `--work` selects a task and may be repeated; by default all tasks run, each in a new ring. The servers run
 * `./ring`, the executable that `--ring` names, or the source with `--source`; with `-v` they log every message.
 * `--rate 0` means no limit. `--tcp` selects the congestion control of TCP, for example `bbr`, or `reno`, which slows
 * down after every lost packet. Other programs can use `--json`, which prints a finding per line, and `--logs DIR`.
 */
import { join, resolve } from "node:path";
import { parseArgs } from "@std/cli";
import { FarRing } from "./far_ring.ts";
import { formatFinding, sentSince } from "./report.ts";
import type { Finding, Outcome, Work } from "./work.ts";
import { works } from "./works.ts";

/** The exit code after Ctrl-C, by the convention of shells. */
const interrupted = 130;

const numbers = ["servers", "delay", "jitter", "loss", "rate", "seconds"] as const;

const flags = parseArgs(Deno.args, {
  string: [...numbers, "tcp", "work", "ring", "logs"],
  boolean: ["source", "tls", "verbose", "json"],
  alias: { verbose: "v" },
  collect: ["work"],
  default: { servers: "4", delay: "80", jitter: "0", loss: "0", rate: "10", seconds: "60" },
  unknown: (flag) => refuse(`Unknown argument ${flag}`),
});
const kind = {
  delayMs: readNumber("delay"),
  jitterMs: readNumber("jitter"),
  lossPercent: readNumber("loss"),
  megabits: readNumber("rate") || Infinity,
};
const named = (Array.isArray(flags.work) ? flags.work : []).map(String);
for (const name of named) if (!works.has(name)) refuse(`There is no work called ${name}`);
if (flags.source !== true) Deno.env.set("RING_EXECUTABLE", resolve(String(flags.ring ?? "ring")));
const logs = flags.logs === undefined ? await Deno.makeTempDir({ prefix: "ring-links-" }) : resolve(String(flags.logs));
if (flags.json !== true) console.log(`logs  ${logs}`);
const stop = new AbortController();
const stopped = new Promise((resolve) => stop.signal.addEventListener("abort", resolve));
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  Deno.addSignalListener(signal, () => stop.abort());
}
for (const [name, work] of works) {
  const isChosen = named.length === 0 || named.includes(name);
  if (isChosen && !stop.signal.aborted) await doWork(name, work);
}
Deno.exit(stop.signal.aborted ? interrupted : 0);

/** Runs one task in a new ring, which is removed afterwards. */
async function doWork(name: string, work: Work): Promise<void> {
  const directory = join(logs, name);
  await Deno.mkdir(directory, { recursive: true });
  const start = performance.now();
  await using ring = await FarRing.open({
    servers: readNumber("servers"),
    kind,
    congestionControl: flags.tcp === undefined ? undefined : String(flags.tcp),
    isEncrypted: flags.tls === true,
    serverArgs: flags.verbose === true ? ["--verbose"] : [],
    directory,
  });
  const forming = { name: `ring of ${ring.servers.length}`, seconds: secondsSince(start) };
  print({ ...forming, outcome: {}, sent: ring.network.sent });
  const measure = async (name: string, run: () => Promise<Outcome>) => {
    const [before, start] = [ring.network.sent, performance.now()];
    const { seconds = secondsSince(start), ...outcome } = await run();
    const sent = sentSince(before, ring.network.sent);
    print({ name, seconds: Number(seconds), outcome, sent });
  };
  await Promise.race([stopped, work({ ring, lastsMs: readNumber("seconds") * 1000, measure })]);
}

function print(finding: Finding): void {
  if (stop.signal.aborted) return;
  console.log(flags.json === true ? JSON.stringify(finding) : formatFinding(finding));
}

function secondsSince(start: number): number {
  return (performance.now() - start) / 1000;
}

function readNumber(flag: typeof numbers[number]): number {
  const number = Number(flags[flag]);
  if (number >= 0) return number;
  return refuse(`--${flag} must be a number from 0, not "${flags[flag]}"`);
}

function refuse(text: string): never {
  console.error(`${text}.`);
  Deno.exit(2);
}
