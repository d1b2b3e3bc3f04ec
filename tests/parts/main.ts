/**
 * `deno task test [PATH…] [--filter TEXT] [--verbose]`: runs the quick tests, or these files and folders. Other flags
 * of the form `--name=value` go to `deno test`.
 *
 * The files are divided into a few parts, each with a process of its own. `deno test --parallel` would use threads:
 * then a child process that one test starts holds the ports and locks of all others for a moment.
 */
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { forEachAtOnce } from "../../lib/runtime/pool.ts";
import { findDenoDir } from "./environment.ts";
import { Part } from "./part.ts";
import { countEnded, describePart, type PartResult, summarize } from "./report.ts";
import { divide, findTestFiles, type Share } from "./test_files.ts";

/** How many parts run at once: more than a small machine has cores, as tests often wait. Each takes up to 450 MB. */
const runningPartsMax = 3;

const usage = "Usage: deno task test [PATH…] [--filter TEXT] [--verbose]";

/** The signals that end a run. Windows has only the first. */
const signals = (["SIGINT", "SIGTERM", "SIGHUP"] as const).slice(0, Deno.build.os === "windows" ? 1 : undefined);

Deno.exit(await main(Deno.args));

/** Runs the tests, and returns the exit code. */
async function main(args: readonly string[]): Promise<number> {
  const isFlag = (word: string, index: number) => word.startsWith("-") || args[index - 1] === "--filter";
  const paths = args.filter((word, index) => !isFlag(word, index));
  const flags = args.filter((word, index) => isFlag(word, index) && word !== "--verbose");
  if (flags.includes("--help") || flags.includes("-h")) {
    console.log(usage);
    return 0;
  }
  const missing = paths.find((path) => !existsSync(path));
  const unknown = args.find((word, index) =>
    word.startsWith("-") && args[index - 1] !== "--filter" && !/^--(filter$|verbose$|[\w-]+=)/.test(word)
  );
  if ((missing ?? unknown) !== undefined) {
    console.error(`There is no ${missing === undefined ? `flag ${unknown}` : `file ${missing}`}. ${usage}`);
    return 2;
  }
  const files = findTestFiles(paths);
  console.log(`Running ${files.length} test ${files.length === 1 ? "file" : "files"}`);
  const results = await runParts(divide(files), flags);
  if (results === undefined) return 130;
  if (args.includes("--verbose")) console.log(results.map(({ output }) => output).join("\n"));
  // npx sets this variable. Its users have no `deno` on their PATH.
  const deno = Deno.env.get("npm_command") === "exec" ? `npx -y deno@${Deno.version.deno}` : "deno";
  const { lines, isOk } = summarize(results, `${deno} task test`);
  console.log(lines.join("\n"));
  return isOk ? 0 : 1;
}

/** Runs the parts, and prints a line for each. Returns `undefined` after a signal. Leaves no process. */
async function runParts(shares: readonly Share[], flags: readonly string[]): Promise<PartResult[] | undefined> {
  const parts: Part[] = [];
  let isEnded = false;
  const end = () => {
    isEnded = true;
    for (const part of parts) part.kill();
  };
  for (const signal of signals) Deno.addSignalListener(signal, end);
  process.umask(0o022);
  using held = new DisposableStack();
  const denoDir = findDenoDir();
  const folder = Deno.realPathSync(Deno.makeTempDirSync({ prefix: "ring-" }));
  held.defer(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
  held.defer(end);
  held.use(showCounter(parts));
  const act = async (share: Share) => {
    if (isEnded) return;
    const began = performance.now();
    const part = new Part(share, { home: join(folder, `${parts.length}`), denoDir, flags });
    parts.push(part);
    const result = await part.result;
    showOnTerminal("");
    if (!isEnded) console.log(describePart(result, performance.now() - began));
  };
  await forEachAtOnce(shares, { atOnce: runningPartsMax, act });
  return isEnded ? undefined : await Promise.all(parts.map(({ result }) => result));
}

/** Counts the finished tests in the last line of a terminal, until the result is disposed of. */
function showCounter(parts: readonly Part[]): Disposable {
  const timer = setInterval(() => {
    const count = parts.reduce((all, { output }) => all + countEnded(output), 0);
    showOnTerminal(`${count} tests after ${Math.round(performance.now() / 1000)} s`);
  }, 1000);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

function showOnTerminal(line: string): void {
  if (Deno.stdout.isTerminal()) Deno.stdout.writeSync(new TextEncoder().encode(`\r\x1b[K${line}`));
}
