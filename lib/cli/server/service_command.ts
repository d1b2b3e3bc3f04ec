/**
 * `ring service`: prints the file with which the system runs `ring server` with the same flags: a unit of systemd, on
 * macOS a property list of launchd, and on Windows a task for the Task Scheduler.
 *
 * Source: launchd.plist(5).
 */
import { hash } from "node:crypto";
import { basename, dirname, resolve } from "node:path";
import { optional } from "../../protocol/field.ts";
import { quoteText } from "../../protocol/records/name.ts";
import { escapeXml } from "../../protocol/xml.ts";
import { assertSystemStores } from "../../storage/data_directory.ts";
import { writePrivateFile } from "../../sync/folder/write_file.ts";
import { LocalError } from "../../sync/local_error.ts";
import { userFolder } from "../../system/files.ts";
import { systemOf } from "../../system/system.ts";
import { findUnusable, type ScheduledTask, taskXml } from "../../system/task_scheduler.ts";
import { type ExitCode, exitCode } from "../errors.ts";
import { reportFailure } from "../failure.ts";
import { flagsOf, type FlagTable, type GivenFlags, parseFlags, publicFlag } from "../flags/parse_flags.ts";
import { parseServerCommand, serverFlags } from "../flags/server_flags.ts";
import { readVariable, variableOf, type Variables } from "../flags/variables.ts";
import { printNote, printText } from "../output.ts";
import { serviceFolderOf } from "./server_folder.ts";

/** The help of `ring service`. */
export const serviceHelp = `\
ring service: print a systemd unit, which starts a server when the machine boots

Usage
  ring service --join INVITATION | sudo tee /etc/systemd/system/ring.service
  ring service --ip 10.0.0.1 --secret-file /etc/ring.secret |
    sudo tee /etc/systemd/system/ring.service

The flags are those of \`ring server\`. The files are stored in /var/lib/ring, unless you
give --data. The first lines of the unit say how to start it.

On macOS it prints a property list for launchd:
  ring service --join INVITATION | sudo tee /Library/LaunchDaemons/ring.plist

To keep a folder equal with the ring while you are logged in, with flags of \`ring mirror\`:
  ring service mirror ~/shared > ~/.config/systemd/user/ring-mirror.service

On Windows it prints a task for the Task Scheduler:
  ring service mirror Documents > ring-mirror.xml
`;

/** The path of the program, if it does not know its own. */
const programDefault = "/usr/local/bin/ring";

/** The file with the variables of a service that other users must not read. Everybody can read a unit. */
const variablesFile = "/etc/ring.env";

/** Only privileged programs can listen on lower ports. */
const unprivilegedPortMin = 1024;

/** The files that a server may have open. The default is too low on many systems; on macOS it is 256. */
const openFilesMax = 65_536;

/** A server, as the system starts it. */
interface Service {
  /** The command with its arguments. */
  readonly words: readonly string[];
  /** The folder for the data and that of the access log, if flags name them. */
  readonly dataFolder?: string;
  readonly logFolder?: string;
  /** The file with the variable for `--notify`. */
  readonly secretFile?: string;
  /** Whether the server listens on a port that only privileged programs can use. */
  readonly needsPrivilege: boolean;
}

/** Prints the unit for the arguments that follow `ring service`; returns the exit code. */
export async function runService(args: readonly string[]): Promise<ExitCode> {
  try {
    const program = programPath();
    if (args[0] === "mirror") {
      const { mirrorUnit } = await import("../mirror/mirror_service.ts");
      const place = { program, folder: Deno.cwd(), variables: readVariable, os: Deno.build.os };
      await printText(mirrorUnit(args.slice(1), place));
      return exitCode.done;
    }
    const text = serviceUnit(args, {
      program,
      folder: Deno.cwd(),
      variables: readVariable,
      os: Deno.build.os,
      // Deno has no function for the name of the user. On macOS it is also the name of their folder.
      user: basename(Deno.env.get("HOME") ?? "") || "nobody",
      keepSecret,
    });
    await printText(text);
    const privatePart = Deno.build.os === "linux" ? privatePartOf(program) : undefined;
    if (privatePart !== undefined) {
      printNote(
        `The service cannot run ${quoteText(program)}, as ${quoteText(privatePart)} is private. Install ring ` +
          "for all users, as with sudo sh install.sh, and repeat this command",
      );
    }
    return exitCode.done;
  } catch (error) {
    return reportFailure(error);
  }
}

/** Saves the variable with the webhook's URL in a file that only this user and root can read. Returns its path. */
function keepSecret(line: string): string {
  const folder = userFolder("config");
  if (folder === undefined) {
    throw new LocalError("Cannot save the webhook's URL: set the variable HOME or XDG_CONFIG_HOME");
  }
  // Another service may have another webhook.
  const path = resolve(folder, "ring", `webhook-${hash("sha256", line, "hex").slice(0, 4)}.env`);
  writePrivateFile(path, `${line}\n`);
  printNote(`The webhook's URL is in ${path}, as everybody can read a unit. Keep that file`);
  return path;
}

/** The program, or the first folder on its path, that other users cannot open; `undefined` if they can run the program. */
export function privatePartOf(program: string): string | undefined {
  const folders: string[] = [];
  for (let path = program; path !== dirname(path); path = dirname(path)) folders.unshift(path);
  const isPrivate = (path: string) => ((Deno.statSync(path).mode ?? 0) & 0o001) === 0;
  try {
    return folders.find(isPrivate);
  } catch (error) {
    // The program may be on another machine.
    if (error instanceof Deno.errors.NotFound) return undefined;
    throw error;
  }
}

/**
 * The unit for a server with these arguments, or on macOS its property list. Their paths are relative to `folder`. With
 * `--help`, the help.
 *
 * @throws {UsageError} if `ring server` would reject the arguments.
 */
export function serviceUnit(
  args: readonly string[],
  { program, folder, variables, os = "linux", user = "nobody", keepSecret }: {
    readonly program: string;
    readonly folder: string;
    readonly variables?: Variables;
    readonly os?: typeof Deno.build.os;
    /** The user that runs the server on macOS. */
    readonly user?: string;
    /** Saves a line with a secret variable, and returns the path of its file. */
    readonly keepSecret?: (line: string) => string;
  },
): string {
  const command = parseServerCommand(args, variables);
  if (command.type === "help") return serviceHelp;
  const { data, accessLog, options: { port, web, notify } } = command;
  const given = parseFlags(args, serverFlags, variables);
  const words = wordsOf(given, { table: serverFlags, folder });
  // `--join` and `--domain` imply `--public`. Adds it, so that the unit still works if the user removes them later.
  const isPublic = given.has("join") || given.has("domain");
  if (isPublic && !given.has(publicFlag.name)) words.push(`--${publicFlag.name}`);
  const ports = [port, web?.port, web?.ringHttpPort, web?.plainPort];
  const needsPrivilege = given.has("domain") ||
    ports.some((port = unprivilegedPortMin) => port > 0 && port < unprivilegedPortMin);
  // A task of Windows belongs to its user. Both systemd and a shell can read a value in single quotes.
  const secretFile = notify === undefined || os === "windows"
    ? undefined
    : keepSecret?.(`${variableOf("notify")}='${notify.url.replaceAll("'", "%27")}'`);
  if (secretFile !== undefined) words.splice(words.indexOf("--notify"), 2);
  const service: Service = {
    ...optional("secretFile", secretFile),
    words: [program, "server", ...words],
    ...(data === undefined || data === "memory" ? {} : { dataFolder: resolve(folder, data.directory) }),
    ...(accessLog === undefined ? {} : { logFolder: dirname(resolve(folder, accessLog)) }),
    needsPrivilege,
  };
  if (data !== "memory") assertSystemStores(systemOf(os));
  if (os === "windows") {
    return windowsTask({ name: "ring", words: service.words, folder }, variables);
  }
  return os === "darwin" ? launchdList(service, user) : systemdUnit(service);
}

/**
 * The task for the Task Scheduler that runs a command for this user.
 *
 * @throws {LocalError} if a task cannot have this command.
 */
export function windowsTask(command: Omit<ScheduledTask, "user">, variables: Variables = readVariable): string {
  const user = [variables("USERDOMAIN"), variables("USERNAME")].filter(Boolean).join("\\");
  const task = { ...command, user };
  const word = findUnusable(task);
  if (word === undefined) return taskXml(task);
  throw new LocalError(
    `Cannot make a task with ${quoteText(word)}: Windows would change a % or a quote; use another name`,
  );
}

/** The flags that are given, as words of a command. Their paths are relative to `folder`. */
export function wordsOf(
  given: GivenFlags,
  { table, folder }: { readonly table: FlagTable; readonly folder: string },
): string[] {
  return flagsOf(table).flatMap(({ name, value: placeholder = "" }) => {
    const value = given.value(name);
    if (value === undefined || placeholder === "") return value === undefined ? [] : [`--${name}`];
    // The service runs in another folder.
    const isPath = placeholder === "FILE" || placeholder === "DIR";
    return value.texts.flatMap((text) => [`--${name}`, isPath ? resolve(folder, text) : text]);
  });
}

function systemdUnit({ words, dataFolder, logFolder, secretFile, needsPrivilege }: Service): string {
  const directory = dataFolder === undefined ? undefined : quoteWord(dataFolder);
  // Without its disk, the server would begin an empty ring in the folder below the mount point.
  const mounts = directory === undefined ? "" : `RequiresMountsFor=${directory}\n`;
  const secret = secretFile === undefined ? "" : `EnvironmentFile=${secretFile.replaceAll("%", "%%")}\n`;
  const lines = [
    // The plus sign lets systemd create the folder as root.
    ...(directory === undefined ? [] : [
      `ExecStartPre=+/usr/bin/install --directory --mode=700 --owner=ring ${directory}`,
      `ReadWritePaths=${directory}`,
    ]),
    // systemd creates /var/log/ring. Another folder has to exist, and belong to the user.
    ...(logFolder === undefined ? [] : ["LogsDirectory=ring", `ReadWritePaths=-${quoteWord(logFolder)}`]),
    ...(needsPrivilege ? ["AmbientCapabilities=CAP_NET_BIND_SERVICE"] : []),
  ];
  return `\
# /etc/systemd/system/ring.service, made by \`ring service\`. To start it:
#   useradd --system ring
#   systemctl enable --now ring
[Unit]
Description=ring server: a web server that keeps a copy of every file of its ring
After=network-online.target
Wants=network-online.target
StartLimitIntervalSec=0
${mounts}
[Service]
User=ring
StateDirectory=ring
CacheDirectory=ring
Environment=XDG_CACHE_HOME=/var/cache XDG_CONFIG_HOME=/var/lib
${secret}EnvironmentFile=-${variablesFile}
WorkingDirectory=${serviceFolderOf("linux")}
ExecStart=${words.map(quoteWord).join(" ")}
ExecReload=/bin/kill -HUP $MAINPID
Restart=on-failure
RestartSec=5
LimitNOFILE=${openFilesMax}
NoNewPrivileges=yes
PrivateTmp=yes
ProtectHome=read-only
ProtectSystem=strict
${lines.map((line) => `${line}\n`).join("")}
[Install]
WantedBy=multi-user.target
`;
}

/** On macOS only root can listen on an address of the machine with a port below 1024. */
function launchdList({ secretFile, needsPrivilege, ...service }: Service, owner: string): string {
  // launchd reads no variables from files.
  const shell = secretFile === undefined ? [] : ["/bin/sh", "-c", 'set -a; . "$0"; exec "$@"', secretFile];
  const words = [...shell, ...service.words];
  const user = needsPrivilege ? "root" : owner;
  const folder = serviceFolderOf("darwin");
  const string = (text: string) => `<string>${escapeXml(text)}</string>`;
  return `\
<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<!-- /Library/LaunchDaemons/ring.plist, made by \`ring service\`. To start it:
  sudo mkdir -p ${folder}
  sudo chown ${user.replaceAll("--", "")} ${folder}
  sudo launchctl bootstrap system /Library/LaunchDaemons/ring.plist
-->
<plist version="1.0">
<dict>
  <key>Label</key>${string("ring")}
  <key>UserName</key>${string(user)}
  <key>WorkingDirectory</key>${string(folder)}
  <key>EnvironmentVariables</key>
  <dict><key>XDG_CACHE_HOME</key>${string(`${folder}/cache`)}</dict>
  <key>ProgramArguments</key>
  <array>
${words.map((word) => `    ${string(word)}\n`).join("")}  </array>
  <key>RunAtLoad</key><true/>
  <key>KeepAlive</key><dict><key>SuccessfulExit</key><false/></dict>
  <key>SoftResourceLimits</key>
  <dict><key>NumberOfFiles</key><integer>${openFilesMax}</integer></dict>
  <key>StandardOutPath</key>${string(`${folder}/ring.log`)}
  <key>StandardErrorPath</key>${string(`${folder}/ring.log`)}
</dict>
</plist>
`;
}

/** Quotes a word for systemd, for which `%` and `$` are special characters. */
export function quoteWord(word: string): string {
  const text = word.replaceAll("%", "%%").replaceAll("$", "$$$$");
  return /^[\w@%+=:,./$-]+$/.test(text) ? text : JSON.stringify(text);
}

/** The path of this program. Its start script passes it in `RING_PROGRAM`. */
export function programPath(): string {
  const fromScript = Deno.env.get("RING_PROGRAM");
  if (fromScript !== undefined) return fromScript;
  const path = Deno.execPath();
  return basename(path) === "deno" ? programDefault : path;
}
