/**
 * `deno task histories`: plays random histories of the whole product, and checks its rules after each step.
 * `history.ts` explains how. The exit code is 1 if a history does not hold.
 */
import { parseArgs } from "@std/cli";
import { modeOfSeed } from "../support/modes.ts";
import { formatPlayed, Player } from "./players.ts";
import type { Played, Seeded } from "./script.ts";

const usage = `\
deno task histories [FLAGS]

  --seeds N        how many histories to play (100; with --seed, one)
  --seed FIRST     the seed of the first one (1)
  --steps N        the steps of each (30)
  --large          give every history large files, not only a quarter
  --jobs N         how many are played at a time (one more than there are cores)
  --quick          try the doors only after the last step; until then, only a GET of each file
  --shrink N       shrink the first history of at most so many kinds of findings (5)
  --replay FILE    play the JSON that follows "script:" in the output
  --verbose        print every history as commands, and how often each kind of step was refused

Each seed chooses its mode. These flags force one mode for all seeds:

  --plain          only the usual steps
  --mirrors        let three machines run mirrors
  --troubles       let servers die, lack files and lose them, and check only the status
  --deploys        let deploys, closings and faults meet at a server for visitors
  --due            let people, programs and a mirror use a server that lacks private files
  --small-bounds   let memories, pages and batches hold a handful, so that few files take the paths of many
`;

const modeFlags = ["plain", "mirrors", "troubles", "deploys", "due", "small-bounds"];

/** How many of 31 seeds in a row have each mode. A mode is written as the flags that force it. */
const modeShares = {
  "--plain": 11,
  "--mirrors": 3,
  "--troubles": 4,
  "--deploys": 4,
  "--due": 4,
  "--small-bounds": 4,
  "--mirrors --small-bounds": 1,
};

/** The random histories to play. */
interface Options {
  readonly first: number;
  readonly seeds: number;
  readonly steps: number;
  readonly jobs: number;
  readonly shrinks: number;
  readonly isQuick: boolean;
  readonly isVerbose: boolean;
  readonly isLarge: boolean;
  /** The mode of all seeds. Without it, each seed chooses its own. */
  readonly forcedMode: string | undefined;
}

/** How often a long run says how far it is, in milliseconds. */
const progressMs = 60_000;

if (import.meta.main) Deno.exit(await main(Deno.args));

async function main(args: readonly string[]): Promise<number> {
  const flags = parseArgs(args, {
    string: ["seeds", "seed", "steps", "jobs", "shrink", "replay"],
    boolean: [...modeFlags, "quick", "large", "verbose", "help"],
  });
  const seedsDefault = flags.seed === undefined ? 100 : 1;
  const numbers = {
    seeds: Number(flags.seeds ?? seedsDefault),
    first: Number(flags.seed ?? 1),
    steps: Number(flags.steps ?? 30),
    // A player waits for a third of its time, as for the timers of TCP.
    jobs: Number(flags.jobs ?? navigator.hardwareConcurrency + 1),
    shrinks: Number(flags.shrink ?? 5),
  };
  if (flags.help || flags._.length > 0 || !Object.values(numbers).every(Number.isInteger)) {
    console.log(usage);
    return flags.help ? 0 : 2;
  }
  if (flags.planted !== undefined) {
    console.log("The planted bugs have their own command: deno task planted");
    return 2;
  }
  const options = {
    ...numbers,
    isQuick: !!flags.quick,
    isVerbose: !!flags.verbose,
    isLarge: !!flags.large,
    forcedMode: modeFlags.filter((name) => flags[name]).map((name) => `--${name}`).join(" ") || undefined,
  };
  const holds = flags.replay !== undefined ? await replayFile(String(flags.replay)) : await playSeeds(options);
  return holds ? 0 : 1;
}

async function replayFile(path: string): Promise<boolean> {
  await using player = new Player();
  const script = JSON.parse(await Deno.readTextFile(path));
  const { played } = await player.run({ type: "replay", script });
  console.log(formatPlayed(played));
  return played.findings.length === 0;
}

/** The settings of a history in this mode. */
function settingsOf(mode: string): Partial<Seeded> {
  const flags = mode.split(" ");
  return {
    hasMirrors: flags.includes("--mirrors"),
    hasTroubles: flags.includes("--troubles"),
    hasDeploys: flags.includes("--deploys"),
    hasDueFiles: flags.includes("--due"),
    hasSmallBounds: flags.includes("--small-bounds"),
  };
}

/** Plays random histories, and shrinks some that fail. Returns whether all hold. */
async function playSeeds(
  { seeds, first, steps, jobs, shrinks, isVerbose, forcedMode, ...features }: Options,
): Promise<boolean> {
  const began = performance.now();
  const waiting = Array.from({ length: seeds }, (_, index) => first + index).values();
  const all: Played[] = [];
  let progressAt = began + progressMs;
  /** How many histories have failed, by the rule and the kind of their last step. */
  const failures = new Map<string, number>();
  const cpuTimes = await Promise.all(Array.from({ length: Math.min(jobs, seeds) }, async () => {
    await using player = new Player();
    /** The CPU time of its two processes, by whether they have small bounds. */
    const spentMs = new Map<boolean | undefined, number>();
    for (const seed of waiting) {
      const mode = forcedMode ?? modeOfSeed(seed, modeShares);
      const settings = settingsOf(mode);
      const { played, cpuMs } = await player.run({ type: "seed", seed, steps, ...features, ...settings });
      spentMs.set(settings.hasSmallBounds, cpuMs);
      all.push(played);
      if (performance.now() > progressAt) {
        progressAt = performance.now() + progressMs;
        console.log(`${all.length} of ${seeds} played, ${sum([...failures.values()])} failed`);
      }
      if (isVerbose) console.log(`seed ${seed} ${mode}:\n${formatPlayed(played)}`);
      const [finding] = played.findings;
      if (finding === undefined) continue;
      const kind = `${finding.rule}, after ${played.script.steps.at(-1)?.do}`;
      console.log(`seed ${seed} ${mode}, step ${played.script.steps.length}: ${kind}: ${finding.text}`);
      const isNew = !failures.has(kind);
      failures.set(kind, (failures.get(kind) ?? 0) + 1);
      if (!isNew || failures.size > shrinks) continue;
      const shortest = await player.run({ type: "shrink", played });
      console.log(`seed ${seed} ${mode}, shrunk:\n${formatPlayed(shortest.played)}`);
    }
    return sum([...spentMs.values()]);
  }));
  if (isVerbose) printKinds(all);
  for (const [kind, count] of failures) console.log(`${String(count).padStart(5)} ${kind}`);
  const held = all.filter(({ findings }) => findings.length === 0).length;
  const stepCount = sum(all.map(({ script }) => script.steps.length));
  console.log(
    `${held} of ${seeds} histories hold: ${stepCount} steps in ` +
      `${((performance.now() - began) / 1000).toFixed(1)} s, ` +
      `${(sum(cpuTimes) / stepCount).toFixed(1)} ms of CPU time for each`,
  );
  return held === seeds;
}

/** Prints how often each kind of step was played, and refused: a kind that is always refused tests little. */
function printKinds(all: readonly Played[]): void {
  const steps = all.flatMap(({ script, refused }) =>
    script.steps.map((step) => ({ kind: step.do, isRefused: refused.includes(step.id) }))
  );
  for (const [kind, played] of Map.groupBy(steps, ({ kind }) => kind)) {
    const { length: refused } = played.filter(({ isRefused }) => isRefused);
    console.log(`${kind.padEnd(10)} ${String(played.length).padStart(6)}, ${refused} refused`);
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
