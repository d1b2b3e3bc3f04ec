/**
 * Hunts a planted bug: with histories, or with the simulator. Both try the stored find first, and search only if it
 * fails. A find counts only if it holds without the bug.
 */
import { fileURLToPath } from "node:url";
import { simulate } from "../../../lib/simulator/simulation.ts";
import { dueFileBugs } from "../../histories/due/planted_bugs.ts";
import { dueBugs } from "../../histories/due_bugs.ts";
import { mirrorBugs } from "../../histories/mirrors/planted_bugs.ts";
import type { PlantedBug } from "../../histories/planted_bugs.ts";
import { type Job, Player } from "../../histories/players.ts";
import type { Script } from "../../histories/script.ts";
import { readShortest } from "../../histories/shortest.ts";
import type { FailedSeed } from "../../simulator/mutants/hunt.ts";
import type { Mutant } from "../../simulator/mutants/mutant.ts";
import { recordedSeeds } from "../../simulator/seeds.ts";
import type { Find } from "./finds.ts";

/** The result of a hunt that has found its bug. */
export interface Found {
  /** The stored find itself, unless a search was necessary. */
  readonly find: Find;
  /** The rule or the check that has failed. */
  readonly check: string;
}

/** The options of a hunt. */
export interface Hunt {
  readonly stored: Find | undefined;
  /** How many seeds a search tries. With 0, only the stored find is played. */
  readonly seeds: number | undefined;
  /** A player without a bug. */
  readonly sound: Player;
}

/** How often a stored script is played before the search. Real servers race, so a single failure means little. */
const attemptsMax = 3;

/** Plays histories with a bug until its own rule fails. Shrinks the history if it is not the stored one. */
export async function huntInHistories(
  bug: PlantedBug,
  { stored, seeds = 500, sound }: Hunt,
): Promise<Found | undefined> {
  await using player = new Player({ bug: bug.name });
  const play = async (job: Job) => {
    const { played } = await player.run(job);
    const findings = played.findings.filter(({ rule }) => rule === bug.rule);
    return findings.length > 0 ? { ...played, findings } : undefined;
  };
  const holds = async (script: Script) => (await sound.run({ type: "replay", script })).played.findings.length === 0;

  for (let attempt = 0; typeof stored === "object" && attempt < attemptsMax; attempt++) {
    if (await play({ type: "replay", script: stored }) && await holds(stored)) return { find: stored, check: bug.rule };
  }
  for (const job of seeds > 0 ? searchFor(bug, seeds) : []) {
    const played = await play(job);
    const shrunk = played && await play({ type: "shrink", played });
    if (shrunk && await holds(shrunk.script)) return { find: shrunk.script, check: bug.rule };
  }
  return undefined;
}

/**
 * The histories that may find a bug. For mirrors and troubles, those that once failed do so sooner than random ones.
 */
function* searchFor(bug: PlantedBug, seeds: number): Generator<Job> {
  const [hasMirrors, hasTroubles] = [mirrorBugs.includes(bug), bug.rule === "status"];
  for (const { script } of readShortest().reverse()) {
    if (hasMirrors ? script.setup.mirrors : hasTroubles && script.setup.hasTroubles) yield { type: "replay", script };
  }
  const hasDeploys = dueBugs.includes(bug) || ["revocations", "built"].includes(bug.rule) ||
    bug.file.endsWith("password_notes.ts");
  for (let seed = 1; seed <= seeds; seed++) {
    yield {
      type: "seed",
      seed,
      steps: 30,
      hasMirrors,
      hasTroubles,
      hasDeploys,
      hasDueFiles: dueFileBugs.includes(bug),
      hasSmallBounds: bug.needsSmallBounds === true,
    };
  }
}

/** Whether a test in this file fails with a mutant. The quick tests show that it passes without one. */
async function failsWith({ name }: Mutant, path: string): Promise<boolean> {
  const loader = fileURLToPath(new URL("../../simulator/mutants/tests_with_mutant.ts", import.meta.url));
  const args = ["test", "--no-check", "--no-prompt", "--allow-read", "--reporter=tap", loader, "--", name, path];
  const { stdout } = await new Deno.Command(Deno.execPath(), { args }).output();
  const report = new TextDecoder().decode(stdout);
  // A file that cannot be loaded has no test that passes.
  return /^not ok /m.test(report) && /^ok /m.test(report);
}

/** Simulates rings with a mutant until a check fails. */
export async function huntInSimulator(mutant: Mutant, { stored, seeds = 2000 }: Hunt): Promise<Found | undefined> {
  const { name, kind = "plain" } = mutant;
  if (typeof stored === "string" && await failsWith(mutant, stored)) return { find: stored, check: "core test" };
  const recorded = recordedSeeds.filter((each) => each.kind === kind).map(({ seed }) => seed);
  const fresh = Array.from({ length: seeds }, (_, index) => index + 1);
  const tried = new Set([...typeof stored === "number" ? [stored] : [], ...seeds > 0 ? recorded : [], ...fresh]);
  const hunt = fileURLToPath(new URL("../../simulator/mutants/hunt.ts", import.meta.url));
  const args = ["run", "--no-prompt", "--allow-read", hunt, name, ...tried.values().map(String)];
  const { success, stdout } = await new Deno.Command(Deno.execPath(), { args, stderr: "inherit" }).output();
  if (!success) throw new Error(`Cannot simulate with the mutant "${name}"`);
  if (stdout.length === 0) return undefined;
  const { seed, check }: FailedSeed = JSON.parse(new TextDecoder().decode(stdout));
  if (simulate(seed, { kind, isTraced: false }).failure) {
    throw new Error(`The ${kind} seed ${seed} fails without a mutant`);
  }
  return { find: seed, check };
}
