/**
 * `ring service`: prints the file with which the system runs `ring server` with the same flags: a unit of systemd, on
 * macOS a property list of launchd, and on Windows a task for the Task Scheduler. `install_service.ts` has `--install`.
 *
 * Source: launchd.plist(5).
 */
import { hash } from "node:crypto";
import { basename, dirname, resolve } from "node:path";
import { optional } from "../../protocol/field.ts";
import { quotePath } from "../../protocol/records/name.ts";
import { escapeXml } from "../../runtime/xml.ts";
import { ignoring } from "../../runtime/errors.ts";
import { fullBuildText, isPlainBuild, readVariable } from "../../runtime/permissions.ts";
import { userFolder } from "../../runtime/system/files.ts";
import { systemOf } from "../../runtime/system/system.ts";
import { assertSystemStores } from "../../storage/system/data_directory.ts";
import { writePrivateFile } from "../../sync/folder/write_file.ts";
import { LocalError } from "../../sync/local_error.ts";
import { type Command, parseCall } from "../command.ts";
import type { CommandContext, Outcome } from "../context.ts";
import { publicFlag } from "../connection/common_flags.ts";
import { parseFlags } from "../flags/parse_flags.ts";
import { variableOf, type Variables } from "../flags/variables.ts";
import { backupCommand } from "../../features/backup/cli/backup.ts";
import { printText } from "../output.ts";
import { parseServerCommand, readServerFlags, serverFlags } from "../server/server_flags.ts";
import { serviceFolderOf } from "../connection/server_folder.ts";
import { stopMsMax } from "../server/stopping.ts";
import { installBackup } from "./backup_service.ts";
import { installServer } from "./install_service.ts";
import { checkFiles, readFolderCommand, wordsOf, writtenFolders } from "./service_flags.ts";
import { backupUnits, type FlaggedServer, flaggedUnit, openFilesMax } from "./systemd_units.ts";
import { windowsTask } from "./windows_task.ts";

/** The flags that `ring service` does not pass on to a server. */
const ownFlag = /^--?(json|q|quiet|h|help)$/;

const helpWord = /^--?(h|help)$/;

/** `ring service`. Its arguments are those of the command that the service runs. */
export const serviceCommand: Command<readonly string[]> = {
  headline: "ring service: run a server, a nightly backup or a mirror as a service of the system",
  usage: `\
  sudo ring service --install --ip 10.0.0.1               the first server of a ring
  sudo ring service --install --join INVITATION           another one
  sudo ring service backup /mnt/nas/ring --keep 30 --keep-monthly 12 --install

The flags are those of \`ring server\`. --install adds them to the settings in
/etc/ring.env, writes a unit for systemd, and starts the server. Its files are stored in
/var/lib/ring, unless you give --data.

Without --install, the command only prints a unit with the flags:
  ring service --ip 10.0.0.1 | sudo tee /etc/systemd/system/ring.service

On macOS it prints a property list for launchd:
  ring service --join INVITATION | sudo tee /Library/LaunchDaemons/ring.plist

To sync a folder with the ring while you are logged in, with the flags of \`ring mirror\`:
  ring service mirror ~/shared > ~/.config/systemd/user/ring-mirror-shared.service

On Windows it prints a task for the Task Scheduler:
  ring service mirror Documents > ring-mirror-Documents.xml
`,
  ring: "none",
  // A backup and a mirror get `--json` and `--quiet` themselves.
  ownArgs: (args) => args.filter((word) => (kindOf(args) === "server" ? ownFlag : helpWord).test(word)),
  async rewrite(args, parsing) {
    const mirror = parsing.commands.find(({ name }) => name === "mirror");
    if (kindOf(args) !== "mirror" || !args.some((word) => helpWord.test(word))) return undefined;
    return mirror && await parseCall(mirror, ["--help"], parsing);
  },
  read: (_, { args }) => args,
  run: runService,
};

/** The path of the program, if it does not know its own. */
const programDefault = "/usr/local/bin/ring";

/** Only privileged programs can listen on lower ports. */
const unprivilegedPortMin = 1024;

/** The command that the service runs. */
function kindOf(words: readonly string[]): "server" | "mirror" | "backup" {
  const first = words.find((word) => word !== "--install");
  return first === "mirror" || first === "backup" ? first : "server";
}

async function runService(context: CommandContext, words: readonly string[]): Promise<Outcome> {
  // A service reads its settings from variables, and reports to systemd over a socket.
  if (isPlainBuild) throw new LocalError(fullBuildText("`ring service`"));
  const args = words.filter((word) => word !== "--install");
  const installs = args.length < words.length;
  const host = { program: programPath(), folder: Deno.cwd(), variables: readVariable, os: Deno.build.os };
  const kind = kindOf(words);
  if (kind === "mirror") {
    await printText((await import("./mirror_service.ts")).mirrorUnit(words.slice(1), host));
  } else if (kind === "backup") {
    const backup = { ...host, name: "backup", command: backupCommand };
    const { path, flags, settings } = readFolderCommand(args.slice(1), backup);
    const added = ["--nightly", "--quiet"];
    const own = flags.filter((word) => !added.includes(word));
    const units = backupUnits([host.program, "backup", path, ...own, ...added], path);
    if (installs) await installBackup(units, { folder: path, settings, report: context });
    else await printText([...units.values()].join("\n"));
  } else {
    const flags = args.filter((word) => !ownFlag.test(word));
    if (!installs) return { json: { unit: printServer(context, flags, host) } };
    const problem = findPrivateProgram(host.program);
    if (problem !== undefined) throw new LocalError(problem);
    await installServer(context, { args: flags, program: host.program });
  }
  return { json: {} };
}

/** Prints and returns the file for a server, and says what may keep it from working, or from being safe. */
function printServer(
  context: CommandContext,
  args: readonly string[],
  host: Parameters<typeof serviceUnit>[1],
): string {
  const command = parseServerCommand(args, host.variables);
  if (host.os === "linux") checkFiles(command, { folder: host.folder, report: context });
  // Deno has no function for the name of the user. On macOS it is also the name of their folder.
  const user = basename(readVariable("HOME") ?? "") || "nobody";
  const unit = serviceUnit(args, { ...host, user, keepSecret: (line) => keepSecret(context, line) });
  context.printAnswer(unit.replace(/\n$/, ""));
  if (host.os !== "linux") return unit;
  const problem = findPrivateProgram(host.program);
  if (problem !== undefined) context.warn(problem);
  if (command.invitation !== undefined) {
    context.warn(
      "All users of this machine can read the invitation in a unit, and get the ring's secret until the invitation " +
        "expires. `sudo ring service --install` keeps it from them",
    );
  }
  return unit;
}

/** Why the user of a service cannot run the program; `undefined` if it can. */
function findPrivateProgram(program: string): string | undefined {
  const part = privatePartOf(program);
  return part &&
    `The service cannot run ${quotePath(program)}, as ${quotePath(part)} is private. Install ring ` +
      "for all users, as with sudo sh install.sh, and repeat this command";
}

/** Saves the variable with the webhook's URL in a file that only this user and root can read. Returns its path. */
function keepSecret(context: CommandContext, line: string): string {
  const folder = userFolder("config");
  if (folder === undefined) {
    throw new LocalError("Cannot save the webhook's URL: set the variable HOME or XDG_CONFIG_HOME");
  }
  // Another service may have another webhook.
  const path = resolve(folder, "ring", `webhook-${hash("sha256", line, "hex").slice(0, 4)}.env`);
  writePrivateFile(path, `${line}\n`);
  context.warn(`The webhook's URL is in ${path}, as everybody can read a unit. Keep that file`);
  return path;
}

/**
 * The program, or the first folder on its path, that other users cannot open; `undefined` if they can run the program.
 */
export function privatePartOf(program: string): string | undefined {
  const folders: string[] = [];
  for (let path = program; path !== dirname(path); path = dirname(path)) folders.unshift(path);
  const isPrivate = (path: string) => ((Deno.statSync(path).mode ?? 0) & 0o001) === 0;
  // The program may be on another machine.
  return ignoring([Deno.errors.NotFound], () => folders.find(isPrivate));
}

/**
 * The unit for a server with these arguments, or on macOS its property list. Their paths are relative to `folder`.
 *
 * @throws {UsageError} if `ring server` would reject the arguments.
 */
export function serviceUnit(
  args: readonly string[],
  { program, folder, variables = () => undefined, os = "linux", user = "nobody", keepSecret }: {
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
  const given = parseFlags(args, serverFlags, variables);
  const command = readServerFlags(given, variables);
  const { data, options: { port, web, notify } } = command;
  const words = wordsOf(given, { table: serverFlags, folder });
  // `--join` and `--domain` imply `--public`. Adds it, so that the unit still works if the user removes them later.
  const isPublic = given.has("join") || given.has("domain");
  if (isPublic && !given.has(publicFlag.name)) words.push(`--${publicFlag.name}`);
  // On macOS only root can listen on an address of the machine with a port below 1024.
  const ports = [port, web?.port, web?.ringHttpPort, web?.plainPort];
  const needsPrivilege = given.has("domain") ||
    ports.some((port = unprivilegedPortMin) => port > 0 && port < unprivilegedPortMin);
  // A task of Windows belongs to its user. Both systemd and a shell can read a value in single quotes.
  const secretFile = notify === undefined || os === "windows"
    ? undefined
    : keepSecret?.(`${variableOf("notify")}='${notify.url.replaceAll("'", "%27")}'`);
  if (secretFile !== undefined) words.splice(words.indexOf("--notify"), 2);
  const service: FlaggedServer = {
    ...optional("secretFile", secretFile),
    words: [program, "server", ...words],
    ...writtenFolders(command, folder),
  };
  if (data !== "memory") assertSystemStores(systemOf(os));
  if (os === "windows") {
    return windowsTask({ name: "ring", words: service.words, folder }, variables);
  }
  return os === "darwin" ? launchdList(service, needsPrivilege ? "root" : user) : flaggedUnit(service);
}

function launchdList({ secretFile, ...service }: FlaggedServer, user: string): string {
  // launchd reads no variables from files.
  const shell = secretFile === undefined ? [] : ["/bin/sh", "-c", 'set -a; . "$0"; exec "$@"', secretFile];
  const words = [...shell, ...service.words];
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
  <key>ExitTimeOut</key><integer>${stopMsMax / 1000}</integer>
  <key>SoftResourceLimits</key>
  <dict><key>NumberOfFiles</key><integer>${openFilesMax}</integer></dict>
  <key>StandardOutPath</key>${string(`${folder}/ring.log`)}
  <key>StandardErrorPath</key>${string(`${folder}/ring.log`)}
</dict>
</plist>
`;
}

/** The path of this program. Its start script passes it in `RING_PROGRAM`. */
export function programPath(): string {
  const fromScript = readVariable("RING_PROGRAM");
  if (fromScript !== undefined) return fromScript;
  const path = Deno.execPath();
  return basename(path) === "deno" ? programDefault : path;
}
