/**
 * The flags of Deno for `ring`, in all forms in which it is built.
 *
 * - Network and programs: `lib/cli/start/reach.ts` decides for each command. Metadata services are always denied.
 * - Files: all, as users keep their files anywhere. A server gives up all but its data when it starts
 *   (`lib/cli/server/sandbox.ts`). For that, the permission must be for the root directory, and not unlimited.
 * - System: the free space of a disk, the size of the memory, the name and the addresses of the machine, and the
 *   number of the user. The compiled file may also ask for the user's home folder.
 *
 * Foreign functions and importing remote code are never allowed. A missing permission is an error, not a prompt.
 */
import { deniedHosts, HostListError, parseHostList, privateHosts } from "../cli/start/hosts.ts";
import { type BuiltReach, socketsFor } from "../cli/start/reach.ts";
import { flagsFor } from "../cli/start/start.ts";
import { proxyVariables } from "../runtime/proxy_variables.ts";
import { type System, system } from "../runtime/system/system.ts";
import { BuildError } from "./run_deno.ts";

/**
 * The environment variables that the program reads. `RING_*` are mostly flags, such as `RING_PORT` for `--port`
 * (`lib/cli/flags/variables.ts`).
 */
export const envNames: readonly string[] = [
  ...["NO_COLOR", "RING_*", "HOME", "XDG_CACHE_HOME", "XDG_CONFIG_HOME"],
  // From the start script: the folder for compiled code.
  "DENO_DIR",
  // From systemd.
  ...["NOTIFY_SOCKET", "WATCHDOG_USEC", "JOURNAL_STREAM"],
  // The key of a bucket, for `ring mount`.
  ...["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"],
  ...["AWS_REGION", "AWS_DEFAULT_REGION", "AWS_CA_BUNDLE"],
];

/**
 * The flags of V8 for its garbage. V8 sizes its heap by the memory of the machine, even if a process may use only a
 * part of it. By default, a server that needs 20 MiB collects its garbage after a sync only at 70 to 100 MiB. These
 * flags do not limit what the program can use.
 */
export const heapFlags: readonly string[] = [
  // The space for new objects, in MiB. With 8, an upload leaves more garbage, and with 2, a sync takes more CPU time.
  "--max-semi-space-size=4",
  // Collects garbage for the first time at 32 MiB, and then whenever the heap has grown by 40 %. If it could double, a
  // change of 100,000 files would not fit a machine with 256 MB.
  "--initial-old-space-size=32",
  "--heap-growing-percent=40",
];

/**
 * The flags that all commands have: permissions, those for garbage, and no cache of compiled code in Deno. If that
 * cache is damaged, every start crashes. `lib/cli/start/script.ts` keeps one that it checks.
 */
export const commonFlags: readonly string[] = commonFlagsOn(system);

/** Without a start script, the program needs more permissions: it prepares its environment itself (`start.ts`). */
function commonFlagsOn({ fileRoots, variables }: System, { hasStartScript = true } = {}): readonly string[] {
  return [
    `--deny-net=${deniedHosts.join(",")}`,
    `--allow-env=${[...envNames, ...variables, ...hasStartScript ? [] : proxyVariables].join(",")}`,
    // All other variables count as not set. Only then can a server list its variables, to find misspelt ones.
    "--ignore-env",
    `--allow-read=${fileRoots.join(",")}`,
    `--allow-write=${fileRoots.join(",")}`,
    `--allow-sys=statfs,hostname,systemMemoryInfo,networkInterfaces,uid${hasStartScript ? "" : ",homedir"}`,
    // For datagrams to systemd.
    "--unstable-net",
    // For HTTP/2. The compiled file ignores it (`lib/web/http/http2/connection.ts`).
    "--unstable-no-legacy-abort",
    "--no-remote",
    "--no-prompt",
    "--no-code-cache",
    `--v8-flags=${heapFlags.join(",")}`,
  ];
}

/** Flags that make Deno ignore the configuration files of the user. */
export const isolationFlags: readonly string[] = ["--no-config", "--no-lock", "--no-npm"];

/** The flags of a command that reaches only private networks and these hosts, and runs no programs. */
export function runtimeFlags(extraHosts: readonly string[] = []): readonly string[] {
  const hosts = [...privateHosts, ...extraHosts];
  return [...flagsFor({ hosts, runsPrograms: false }), ...commonFlags];
}

/**
 * The flags that `deno compile` stores. They allow all that any command may need, and `start.js` takes away the rest.
 * They also suit `deno run start.js` on a system without a start script.
 */
export function compiledFlags({ hosts, isFixed }: BuiltReach, target: System = system): readonly string[] {
  const common = commonFlagsOn(target, { hasStartScript: false });
  if (!isFixed) return [...flagsFor({ hosts: "all", runsPrograms: true }), ...common, "--unstable-worker-options"];
  const fixed = [...privateHosts, ...hosts, ...socketsFor("/run/systemd/notify")];
  return [...flagsFor({ hosts: fixed, runsPrograms: false }), ...common];
}

/**
 * The reach of the program that is being built, with the hosts in `RING_NET`.
 *
 * @throws {BuildError} if `RING_NET` is not valid.
 */
export function builtReach({ isFixed = false }: { isFixed?: boolean } = {}): BuiltReach {
  try {
    return { hosts: parseHostList(Deno.env.get("RING_NET") ?? ""), isFixed };
  } catch (error) {
    if (error instanceof HostListError) throw new BuildError(`${error.message}.`);
    throw error;
  }
}
