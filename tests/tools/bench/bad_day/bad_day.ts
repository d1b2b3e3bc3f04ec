/**
 * A bad day: does a second machine ever make a site worse than one Caddy?
 *
 * Real servers (`servers.ts`) get into one trouble after the other (`scenes.ts`). Meanwhile, visitors (`visitors.ts`)
 * ask each of them for a site (`site.ts`). They also ask a Caddy, which has no trouble, but shares the processors.
 * `report.ts` has the goal. To play the day with another release, name its executable in `RING_EXECUTABLE`.
 *
 * The day is played by a child process with its own namespaces (`../namespaces.ts`).
 */
import { fileURLToPath } from "node:url";
import { ringProgram } from "../../../e2e/ring_bundle.ts";
import { Machine } from "../../../e2e/ring_process.ts";
import { describeMachine, loadAverage } from "../machine.ts";
import { findNamespaceObstacle, spawnInNamespaces } from "../namespaces.ts";
import { startCaddy } from "../peers/caddy.ts";
import { reasonMissing, versionOf } from "../peers/programs.ts";
import { useRealRings } from "../real_ring.ts";
import { formatReport, meetsGoal, type Outcome } from "./report.ts";
import { playScene, scenes } from "./scenes.ts";
import { line, Servers } from "./servers.ts";
import { caddyDirectives, privateFolder, Site } from "./site.ts";

const exitCodes = { met: 0, missed: 1, notPlayed: 2 } as const;

/** The parts of the day to play. */
export interface BadDayOptions {
  /** All scenes if empty. */
  readonly sceneNames: readonly string[];
  /** The number of private files at the start. */
  readonly files: number | undefined;
}

/** Prints the report. Returns the exit code: 0 if the goal is met, 1 if not, and 2 if a scene could not be played. */
export async function playBadDay({ sceneNames, files = 20_000 }: BadDayOptions): Promise<number> {
  const obstacle = await findObstacle();
  if (obstacle !== undefined) {
    console.error(`Cannot play the bad day: ${obstacle}.`);
    return exitCodes.notPlayed;
  }
  // The build may need the internet, which the child cannot reach.
  ringProgram();
  using spawned = spawnInNamespaces(fileURLToPath(import.meta.url), [`${files}`, ...sceneNames]);
  const { child } = spawned;
  await child.stdout.pipeTo(Deno.stdout.writable, { preventClose: true });
  const { code, signal } = await child.status;
  return signal === null ? code : exitCodes.notPlayed;
}

async function findObstacle(): Promise<string | undefined> {
  const missing = reasonMissing(["caddy", "tc", "nft", "mkfs.ext4"]);
  return await findNamespaceObstacle() ?? (missing && `a program is ${missing}`);
}

async function playInNamespaces(files: number, sceneNames: readonly string[]): Promise<number> {
  using _ = useRealRings();
  await using machine = await Machine.create();
  const site = new Site(machine.path("site"));
  const caddy = await startCaddy(machine, { root: site.directory, directives: caddyDirectives });
  await using _caddy = caddy.process;
  console.error(`Starting two servers with ${files} private files.`);
  await using servers = await Servers.open(machine);
  await site.deploy(servers.rented);
  await servers.rented.put(privateFolder, Array.from({ length: files }, () => 100));
  await servers.waitUntilEqual();
  await servers.limitLines();

  const outcomes: Outcome[] = [];
  for (const [name, scene] of scenes) {
    if (sceneNames.length > 0 && !sceneNames.includes(name)) continue;
    console.error(`Playing ${name}, at a load of ${loadAverage()}.`);
    const outcome = { name, ...await playScene(scene, { servers, site, caddyUrl: caddy.url }) };
    outcomes.push(outcome);
    if (outcome.error === undefined) continue;
    // The next scene would need a healthy ring.
    for (const { transcript } of machine.servers) console.error(`---\n${transcript.slice(-3000)}`);
    break;
  }
  console.log(describeMachine());
  console.log(
    `${(await machine.run(["--version"])).stdout.trim()}, Caddy ${await versionOf("caddy")}, ${files} private files, ` +
      `homes behind ${line.megabits} Mbit/s, ${Math.round(performance.now() / 1000)} s in all\n`,
  );
  console.log(formatReport(outcomes));
  if (outcomes.some(({ error }) => error !== undefined)) return exitCodes.notPlayed;
  return outcomes.every(meetsGoal) ? exitCodes.met : exitCodes.missed;
}

if (import.meta.main) {
  const [files, ...sceneNames] = Deno.args;
  try {
    Deno.exit(await playInNamespaces(Number(files), sceneNames));
  } catch (error) {
    console.error("Cannot play the bad day:", error);
    Deno.exit(exitCodes.notPlayed);
  }
}
