/**
 * A player: a process that plays histories one after the other. It reads a job from each line of stdin, and writes a
 * report for each to stdout, both in JSON.
 *
 * Commands use the current folder, variables, stdout and the clock, which belong to the whole process. So histories are
 * never played in the process of a test runner, and never two at a time.
 */
import "./clock.ts";
import "./disk.ts";
import "./memory.ts";
import process from "node:process";
import { used } from "./coverage.ts";
import { playDeploys, playDueFiles, playSeed, replay } from "./history.ts";
import { type Job, linesOf, type Report } from "./players.ts";
import type { Played, Script, Seeded } from "./script.ts";
import { shrink } from "./shrink.ts";
import { printForParent } from "./terminal.ts";
import { playTroubles, replayTroubles } from "./troubles/history.ts";
import "../support/internal_errors.ts";

/** The errors that nothing has caught. They would have ended a server. */
const uncaught: string[] = [];

addEventListener("error", (event) => noteUncaught(event, event.error));
addEventListener("unhandledrejection", (event) => noteUncaught(event, event.reason));

function noteUncaught(event: Event, error: unknown): void {
  event.preventDefault();
  uncaught.push(error instanceof Error ? error.stack ?? error.message : String(error));
}

/** Adds the errors that nothing has caught to the findings of a history. */
function withUncaught(played: Played): Played {
  const crashes = uncaught.splice(0).map((text) => ({ rule: "crash", text }));
  return { ...played, findings: [...played.findings, ...crashes] };
}

/** Notes in the script if this process has small bounds, so that a replay gets them, too. */
function withBounds(played: Played): Played {
  const { setup, steps } = played.script;
  if (!Deno.env.get("SMALL_BOUNDS")) return played;
  return { ...played, script: { setup: { ...setup, hasSmallBounds: true }, steps } };
}

async function playAgain(script: Script, options: { isQuick?: boolean } = {}): Promise<Played> {
  return withUncaught(await (script.setup.hasTroubles ? replayTroubles(script) : replay(script, options)));
}

function playRandom(seeded: Seeded): Promise<Played> {
  if (seeded.hasTroubles) return playTroubles(seeded);
  if (seeded.hasDeploys) return playDeploys(seeded);
  return seeded.hasDueFiles ? playDueFiles(seeded) : playSeed(seeded);
}

async function work(job: Job): Promise<Played> {
  switch (job.type) {
    case "seed":
      return withUncaught(await playRandom(job));
    case "replay":
      return await playAgain(job.script, job);
    case "shrink":
      return await shrink(job.played, playAgain) ?? job.played;
  }
}

/** Ends the process after an error outside of all steps: then no history can be played. */
function fail(error: unknown): never {
  Deno.stderr.writeSync(new TextEncoder().encode(`${Deno.inspect(error)}\n`));
  Deno.exit(2);
}

async function serve(): Promise<void> {
  for await (const line of linesOf(Deno.stdin.readable)) {
    const played = withBounds(await work(JSON.parse(line)));
    const { user, system } = process.cpuUsage();
    const report: Report = { played, used: [...used], cpuMs: (user + system) / 1000 };
    printForParent(JSON.stringify(report));
  }
}

// Printing fails if the parent was killed. The clock would keep this process running.
await serve().catch(fail);
Deno.exit(0);
