/**
 * `ring service mirror FOLDER`: prints the file with which the system runs `ring mirror` for one person: a unit of
 * systemd for that user, on macOS a property list of launchd, and on Windows a task for the Task Scheduler.
 */
import { hash } from "node:crypto";
import { basename, dirname } from "node:path";
import { escapeXml } from "../../runtime/xml.ts";
import { system } from "../../runtime/system/system.ts";
import { MirroredFolder } from "../../features/mirror/notice/mirrored_folder.ts";
import type { Variables } from "../flags/variables.ts";
import { mirrorCommand } from "../../features/mirror/cli/mirror.ts";
import { readFolderCommand } from "./service_flags.ts";
import { mirrorUserUnit, quoteWord } from "./systemd_units.ts";
import { windowsTask } from "./windows_task.ts";

/**
 * The file for a mirror with these arguments. Their paths are relative to `folder`.
 *
 * @throws {UsageError} if `ring mirror` would reject the arguments.
 */
export function mirrorUnit(
  args: readonly string[],
  { program, folder, variables, os }: {
    readonly program: string;
    readonly folder: string;
    readonly variables?: Variables | undefined;
    readonly os: typeof Deno.build.os;
  },
): string {
  const { path, flags } = readFolderCommand(args, { name: "mirror", command: mirrorCommand, folder, variables });
  // A service must not follow each ring that the user joins.
  const words = [program, "mirror", path, ...flags.filter((word) => word !== "--new-ring")];
  // The first start has to be by hand. Later, a missing state means that the disk is not mounted, or that a
  // private mirror could start as a public one.
  const state = MirroredFolder.statePath(path);
  const name = unitNameOf(path, variables?.(os === "windows" ? "USERPROFILE" : "HOME"));
  if (os === "windows") {
    return windowsTask({ name, words, folder, needs: state }, variables);
  }
  if (os !== "darwin") return systemdUnit(words, { name, state, folder });
  const log = `${variables?.("HOME") ?? folder}/Library/Logs/${name}.log`;
  const checked = ["/bin/sh", "-c", 'test -e "$0" && exec "$@"', state, ...words];
  return launchdList(checked, { name, folder, log });
}

/**
 * A name that differs for each folder: `ring-mirror-Documents` for one in the user's home, and with a hash for others.
 */
function unitNameOf(path: string, home: string | undefined): string {
  const word = basename(path).replace(/\W+/g, "-").slice(0, 64).replace(/^-|-$/g, "");
  const isPlain = dirname(path) === home && word === basename(path);
  return ["ring-mirror", word, isPlain ? "" : hash("sha256", path, "hex").slice(0, 6)].filter(Boolean).join("-");
}

function systemdUnit(
  words: readonly string[],
  { name, state, folder }: { name: string; state: string; folder: string },
): string {
  const line = words.slice(1).map((word) => system.shellWord(word)).join(" ").replaceAll("\n", " ");
  return `\
# ~/.config/systemd/user/${name}.service, made by \`ring service mirror\`. To start it:
#   ring ${line}      the first time, to see what it does; end it with Ctrl-C
#   systemctl --user enable --now ${name}
# To keep it running while you are logged out: loginctl enable-linger
` + mirrorUserUnit({
    state: quoteWord(state),
    command: words.map(quoteWord).join(" "),
    folder: folder.replaceAll("%", "%%").replaceAll("\n", " "),
  });
}

function launchdList(
  words: readonly string[],
  { name, folder, log }: { name: string; folder: string; log: string },
): string {
  return `\
<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<!-- ~/Library/LaunchAgents/${name}.plist, made by \`ring service mirror\`. Run the mirror once by hand, then:
  launchctl load ~/Library/LaunchAgents/${name}.plist
-->
<plist version="1.0">
<dict>
  <key>Label</key><string>${name}</string>
  <key>ProgramArguments</key>
  <array>
${words.map((word) => `    <string>${escapeXml(word)}</string>\n`).join("")}  </array>
  <key>WorkingDirectory</key><string>${escapeXml(folder)}</string>
  <key>StandardOutPath</key><string>${escapeXml(log)}</string>
  <key>StandardErrorPath</key><string>${escapeXml(log)}</string>
  <key>RunAtLoad</key><true/>
  <key>KeepAlive</key><dict><key>SuccessfulExit</key><false/></dict>
</dict>
</plist>
`;
}
