/**
 * A bad day: does a second machine ever make a site worse than one Caddy?
 *
 * Real servers (`servers.ts`) get into one trouble after the other (`scenes.ts`). Meanwhile, visitors (`visitors.ts`)
 * ask each of them for a site (`site.ts`). They also ask a Caddy, which has no trouble, but shares the processors.
 * `report.ts` has the goal. To play the day with another release, name its executable in `RING_EXECUTABLE`.
 *
 * The day is played by a child process with its own namespaces for networks, mounts and processes. So the kernel
 * removes all servers, links and disks when that process ends, even if it is killed.
 */
import { fileURLToPath } from "node:url";
import { ringProgram } from "../../../e2e/ring_bundle.ts";
import { Machine, sendSignal } from "../../../e2e/ring_process.ts";
import { runCommand } from "../../chaos/command.ts";
import { describeMachine, loadAverage } from "../machine.ts";
import { startCaddy } from "../peers/caddy.ts";
import { reasonMissing, versionOf } from "../peers/programs.ts";
import { useRealRings } from "../real_ring.ts";
import { formatReport, meetsGoal, type Outcome } from "./report.ts";
import { playScene, scenes } from "./scenes.ts";
import { line, Servers } from "./servers.ts";
import { caddyDirectives, privateFolder, Site } from "./site.ts";

const exitCodes = { met: 0, missed: 1, notPlayed: 2 } as const;

const unshareFlags = ["--net", "--pid", "--mount-proc", "--kill-child"];

/** Prepares the namespaces, and runs its arguments. `ip netns` keeps its names in `/run/netns`. */
const prepareScript = 'ip link set lo up && mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns && exec "$@"';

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
  using stack = new DisposableStack();
  const directory = await Deno.makeTempDir({ prefix: "ring-bad-day-" });
  stack.defer(() => Deno.removeSync(directory, { recursive: true }));
  const command = [Deno.execPath(), "run", "-A", fileURLToPath(import.meta.url), `${files}`, ...sceneNames];
  const child = new Deno.Command("unshare", {
    args: [...unshareFlags, "sh", "-c", prepareScript, "sh", ...command],
    env: { TMPDIR: directory, XDG_CONFIG_HOME: directory, NO_PROXY: "*" },
    stdout: "piped",
  }).spawn();
  const kill = () => sendSignal(child, "SIGKILL");
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    Deno.addSignalListener(signal, kill);
    stack.defer(() => Deno.removeSignalListener(signal, kill));
  }
  await child.stdout.pipeTo(Deno.stdout.writable, { preventClose: true });
  const { code, signal } = await child.status;
  return signal === null ? code : exitCodes.notPlayed;
}

async function findObstacle(): Promise<string | undefined> {
  if (Deno.build.os !== "linux" || Deno.uid() !== 0) return "it needs root on Linux, to make networks and a small disk";
  const missing = reasonMissing(["caddy", "tc", "nft", "mkfs.ext4", "unshare"]);
  if (missing !== undefined) return `a program is ${missing}`;
  try {
    await runCommand(["unshare", ...unshareFlags, "true"]);
    return undefined;
  } catch (error) {
    return `this machine allows no namespaces (${error})`;
  }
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
