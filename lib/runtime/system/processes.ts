/**
 * Starts and ends the programs of other people, for `ring grade`.
 *
 * A program gets only a few environment variables, and so none of the user's secrets. Its children end with it. This is
 * no sandbox: the program can do everything that the user can.
 */
import { win32 } from "node:path";
import { ignoring } from "../errors.ts";
import { readVariable } from "../permissions.ts";
import { system } from "./system.ts";
import { programVariables } from "./windows.ts";

/** A command line, which may begin with variables such as `DEBUG=1`, and the folder in which it runs. */
export interface Command {
  readonly words: readonly string[];
  readonly directory?: string;
}

/** The resident memory of processes with their children, in bytes by their IDs; or why it cannot be measured. */
export type Memory = ReadonlyMap<number, number> | string;

/** The way in which one system runs programs. */
export interface Programs {
  /** The ending for the name of a compiled program. */
  readonly ending: string;
  /** The commands that may start Python 3, the most reliable one first. */
  readonly pythons: readonly [string, ...string[]];
  isExecutable(path: string): boolean;
  /** Whether a command can begin with this name or path. */
  isInstalled(name: string): Promise<boolean>;
  /** Starts a command with three pipes. If that fails, it throws, or the process ends with the exit code 126 or 127. */
  spawn(command: Command): Deno.ChildProcess;
  /** Kills a process and its children. */
  kill(process: Deno.ChildProcess): Promise<void>;
  measureMemory(): Promise<Memory>;
}

const pipes = { stdin: "piped", stdout: "piped", stderr: "piped" } as const;

/** The variables that a program inherits on Unix. A shell copies them, as `ring` may not read most of them. */
const inherited = ["PATH", "HOME", "LANG", "LC_ALL", "TMPDIR", "XDG_CACHE_HOME"];

/** On Unix, each program has a process group of its own. */
const unixPrograms: Programs = {
  ending: "",
  pythons: ["python3"],
  isExecutable: (path) => ((Deno.statSync(path).mode ?? 0) & 0o111) !== 0,
  async isInstalled(name) {
    const args = ["-c", 'path=$(command -v -- "$0") && [ -x "$path" ]', name];
    return (await new Deno.Command("/bin/sh", { args }).output()).success;
  },
  spawn({ words, directory }) {
    const variables = inherited.map((name) => `\${${name}:+"${name}=$${name}"}`);
    return new Deno.Command("/bin/sh", {
      args: ["-c", `exec env -i ${variables.join(" ")} "$@"`, "sh", ...words],
      ...pipes,
      detached: true,
      ...(directory !== undefined && { cwd: directory }),
    }).spawn();
  },
  kill({ pid }) {
    // The group may have ended already. macOS denies signals to a group of zombies.
    ignoring([Deno.errors.NotFound, Deno.errors.PermissionDenied], () => Deno.kill(-pid, "SIGKILL"));
    return Promise.resolve();
  },
  // A limit of the kernel, such as `ulimit -v`, would count the address space. Java, Go and Node reserve gigabytes of
  // it.
  async measureMemory() {
    const ps = new Deno.Command("ps", { args: ["-A", "-o", "pgid=", "-o", "rss="] });
    try {
      const table = new TextDecoder().decode((await ps.output()).stdout);
      const groups = new Map<number, number>();
      for (const [, group, kib] of table.matchAll(/^ *(\d+) +(\d+)$/gm)) {
        groups.set(Number(group), (groups.get(Number(group)) ?? 0) + 1024 * Number(kib));
      }
      return groups;
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) return "ps is not installed (package procps)";
      throw error;
    }
  },
};

/** The processes that have ended on Windows. Another process may have the ID of such a one. */
const ended = new WeakSet<Deno.ChildProcess>();

/** Windows has no process groups, and finds the children of a process only while it runs. */
const windowsPrograms: Programs = {
  ending: ".exe",
  // `python` may only lead to the Microsoft Store.
  pythons: ["py", "python"],
  isExecutable: (path) => /\.(exe|cmd|bat)$/i.test(path),
  isInstalled: (name) => Promise.resolve(findOnWindows(name) !== undefined),
  spawn({ words, directory }) {
    const start = words.findIndex((word) => !/^\w+=/.test(word));
    const [name = "", ...args] = words.slice(start);
    const path = findOnWindows(name, directory);
    if (path === undefined) throw new Deno.errors.NotFound(`There is no program ${name}`);
    const env = Object.fromEntries([
      ...programVariables.map((name) => [name, readVariable(name) ?? ""]),
      // Otherwise Python reads its input in the code page of the system.
      ["PYTHONUTF8", "1"],
      ...words.slice(0, start).map((word) => word.split(/=(.*)/s)),
    ]);
    const process = new Deno.Command(path, {
      ...pipes,
      args,
      env,
      clearEnv: true,
      ...(directory !== undefined && { cwd: directory }),
    }).spawn();
    void process.status.finally(() => ended.add(process));
    return process;
  },
  async kill(process) {
    if (ended.has(process)) return;
    const taskkill = `${readVariable("SystemRoot")}/System32/taskkill.exe`;
    await new Deno.Command(taskkill, { args: ["/f", "/t", "/pid", `${process.pid}`] }).output();
  },
  measureMemory: () => Promise.resolve("Windows has no ps"),
};

/** The programs of this machine. */
export const programs: Programs = system.name === "Windows" ? windowsPrograms : unixPrograms;

function findOnWindows(name: string, directory = "."): string | undefined {
  const folders = { directory: win32.resolve(directory), path: readVariable("PATH") ?? "" };
  // The aliases of the Microsoft Store can be started, but not opened. After an error, the next folder may have it.
  return windowsCandidates(name, folders).find((path) => ignoring([Error], () => !Deno.lstatSync(path).isDirectory));
}

/**
 * The paths that the first word of a command may stand for on Windows. Unlike cmd, this looks for a bare name only in
 * the `PATH`, and only for programs: in a student's folder, cmd would take `node.js` for `node`.
 */
export function windowsCandidates(
  name: string,
  { directory, path }: { readonly directory: string; readonly path: string },
): readonly string[] {
  const folders = /[\\/]/.test(name)
    ? [directory]
    : path.replaceAll('"', "").split(";").filter((folder) => win32.isAbsolute(folder));
  const endings = windowsPrograms.isExecutable(name) ? [""] : [".exe", ".cmd", ".bat"];
  const start = (folder: string) => win32.isAbsolute(name) ? name : win32.join(folder, name);
  return folders.flatMap((folder) => endings.map((ending) => start(folder) + ending));
}
