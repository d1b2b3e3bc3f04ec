/**
 * The start of `ring`, in every form in which it is built: gives a command the permissions that it needs (`reach.ts`),
 * and then loads it. Deno enforces them, and a program cannot regain a permission.
 *
 * Deno cannot reduce the permission for all hosts to a list of hosts. There are two ways round that:
 *
 * 1. A start script asks `start.js --permissions WORDS` for the flags, and then starts Deno with only these
 *    (`lib/build/run.sh`). The question takes a process, but no memory afterwards.
 * 2. The flags of `deno compile` are the same for all commands, and so allow all hosts. This module then starts itself
 *    again in a worker that has only the list (`worker.ts`). The worker costs about 10 MB.
 */
import { ignoring } from "../../runtime/errors.ts";
import { proxyVariables } from "../../runtime/proxy_variables.ts";
import { HostListError } from "./hosts.ts";
import { type BuiltReach, type Reach, reachOf, type Surroundings } from "./reach.ts";
import { type CodeCache, runScript } from "./script.ts";
import { connectToMainThread, isWorker, startWorker } from "./worker.ts";

/** The form of the bundles. The file of `deno compile` has modules, and all others have scripts (`script.ts`). */
export type BundleForm = "module" | "script";

/** The exports of a bundle, which is made from `main.ts`. */
interface Program {
  readonly runProcess: () => Promise<never>;
}

/** Any error: most files that the start reads are missing or not ours. A command that needs one reports the reason. */
const unreadable = [Error];

const helpFlags = ["-h", "-help", "--help"];

/** The commands that need the modules of the server. */
const serverCommands = ["server", "lab", "grade", "upgrade", "help", ...helpFlags];

/** The exit code for a command line that is not valid (`lib/cli/errors.ts`). */
const usageExitCode = 2;

/** The bundle that runs these words. The smaller one for clients starts faster. */
export function bundleFor(words: readonly string[]): "ring.js" | "client.js" {
  // `ring completion --words -- server` needs the flags of that command.
  const command = words[0] === "completion" ? words[3] : words[0];
  return serverCommands.includes(command ?? "") ? "ring.js" : "client.js";
}

/**
 * Runs the command of this process.
 *
 * @param url The URL of `start.js`. The bundles are in the same folder.
 */
export async function start(url: string, { form, ...built }: BuiltReach & { form: BundleForm }): Promise<void> {
  const [command, ...others] = Deno.args;
  if (command === "--permissions") {
    console.log(flagsFor(reachHere(others, built)).join(" "));
    // Ends 3 ms sooner than a return.
    Deno.exit();
  }
  if (form === "module" && !isWorker()) await prepareEnvironment(built);
  if (isWorker()) {
    connectToMainThread();
  } else if (isGranted("net") || isGranted("run")) {
    const { hosts, runsPrograms } = reachHere(Deno.args, built);
    if (!runsPrograms) Deno.permissions.revokeSync({ name: "run" });
    if (hosts !== "all" && isGranted("net")) return startWorker(url, hosts);
  }
  // `ring --version` and `ring --help` connect to nothing.
  if (!command?.startsWith("-")) seedRandomness();
  const bundle = new URL(bundleFor(Deno.args), url);
  const program: Program = form === "module" ? await import(bundle.href) : loadScript(bundle);
  await program.runProcess();
}

/** Prepares the variables of the compiled file. The other forms have a start script for that (`lib/build/run.sh`). */
async function prepareEnvironment({ isFixed }: BuiltReach): Promise<void> {
  // Deno does not check a proxy against the list of hosts.
  if (isFixed) proxyVariables.forEach((name) => Deno.env.delete(name));
  // A unit of systemd without `User=` has no HOME, and would miss the rings that root has joined.
  if (Deno.env.get("HOME") || Deno.build.os === "windows") return;
  const { homedir } = await import("node:os");
  // A container may run as a user that the system does not know.
  const home = ignoring(unreadable, homedir);
  if (home) Deno.env.set("HOME", home);
}

/** Loads a bundle. Ends the process if the file is damaged: the start script checks only its size. */
function loadScript(bundle: URL): Program {
  try {
    return runScript(bundle, codeCacheFor(Deno.args, Deno.env.get("DENO_DIR")));
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof ReferenceError)) throw error;
    console.error(`ring: ${damagedText(decodeURIComponent(new URL(".", bundle).pathname))}`);
    return Deno.exit(1);
  }
}

/** The error for a folder whose program does not load. */
export function damagedText(folder: string): string {
  return `The program in ${folder} seems damaged. If that folder is in a cache, delete it; otherwise install ring again`;
}

/**
 * The file for the compiled code of a command, in the cache that the start script has chosen. Each command has its own,
 * with the functions that it calls. A server starts too seldom for that, and a help text calls too few functions.
 */
export function codeCacheFor(words: readonly string[], cache: string | undefined): CodeCache | undefined {
  const [name = ""] = words;
  const isKept = /^[a-z-]+$/.test(name) && bundleFor(words) === "client.js" &&
    !words.some((word) => helpFlags.includes(word));
  return cache && isKept ? { folder: `${cache}/ring_code`, name } : undefined;
}

/**
 * Deno's library for TLS measures the jitter of the processor before its first random number: a fifth of the time of a
 * short command. A key that nobody uses makes another thread do that, while this one loads the program.
 */
function seedRandomness(): void {
  if (navigator.hardwareConcurrency < 2) return;
  crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, false, ["sign"]).catch(
    () => {},
  );
}

/** The flags of `deno run` that give a command this reach. */
export function flagsFor({ hosts, runsPrograms }: Reach): readonly string[] {
  const net = hosts === "all" ? "--allow-net" : `--allow-net=${hosts.join(",")}`;
  return runsPrograms ? [net, "--allow-run"] : [net];
}

/** Whether the process has a permission as a whole, and not only for a list. */
function isGranted(name: "net" | "run"): boolean {
  return Deno.permissions.querySync({ name }).state === "granted";
}

/** The reach of a command on this machine. Ends the process if `RING_NET` is not valid. */
function reachHere(words: readonly string[], built: BuiltReach): Reach {
  try {
    return reachOf(words, { built, machine: thisMachine });
  } catch (error) {
    if (!(error instanceof HostListError)) throw error;
    console.error(`ring: ${error.message}`);
    return Deno.exit(usageExitCode);
  }
}

const thisMachine: Surroundings = {
  variable: (name) => Deno.env.get(name),
  readText: (path) => ignoring(unreadable, () => Deno.readTextFileSync(path)),
  namesIn: (folder) => ignoring(unreadable, () => [...Deno.readDirSync(folder)].map(({ name }) => name)) ?? [],
};
