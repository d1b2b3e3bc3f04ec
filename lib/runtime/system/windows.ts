/**
 * The rules of Windows.
 *
 * Source: learn.microsoft.com, "Naming Files, Paths, and Namespaces" and "System Error Codes".
 */
import type { System } from "./system.ts";

/** The longest part of a path, in UTF-16 code units. */
const partLengthMax = 255;

/** The names of devices. They stand for the device in every folder, and with every ending. */
const devices = /^(con|conin\$|conout\$|prn|aux|nul|com[\d¹²³]|lpt[\d¹²³])(?= *(\.|$))/i;

/** The environment variables without which many programs fail. */
export const programVariables: readonly string[] = [...[
  "PATH",
  "PATHEXT",
  "SystemRoot",
  "SystemDrive",
  "ComSpec",
  "TEMP",
  "TMP",
], ...["USERPROFILE", "APPDATA", "LOCALAPPDATA"]];

/** The rules of Windows. */
export const windows: System = {
  name: "Windows",
  separator: "\\",
  portablePath,
  typedPath(text, variables) {
    // A tab in PowerShell completes to '.\my site\', which a program gets as `.\my site"`. No path has a quote.
    const path = portablePath(text.replace(/"$/, "/"));
    const home = /^~(\/|$)/.test(path) ? variables("USERPROFILE") : undefined;
    return home ? portablePath(home) + path.slice(1) : path;
  },
  expandsPatterns: false,
  // cmd knows no single quotes.
  shellWord: (word) => /^[\p{L}\p{M}\p{N}_+:./-]+$/u.test(word) ? word : `"${word.replaceAll('"', '""')}"`,
  variables: [...programVariables, "USERDOMAIN", "USERNAME"],
  userFolder(kind, variables) {
    const folder = variables(`XDG_${kind.toUpperCase()}_HOME`) ||
      variables(kind === "config" ? "APPDATA" : "LOCALAPPDATA");
    return folder ? portablePath(folder) : undefined;
  },
  allowsName: (name) => name.split("/").every((part) => part.length <= partLengthMax && withoutReserved(part) === part),
  hasModes: false,
  unlinksOpenFiles: false,
  locksFolders: false,
  syncNeedsWrite: true,
  errors: {
    // INVALID_FUNCTION, ACCESS_DENIED (a folder to which the user may add no files), NOT_SUPPORTED, INVALID_PARAMETER.
    noSync: [1, 5, 50, 87],
    // HANDLE_DISK_FULL, DISK_FULL, DISK_QUOTA_EXCEEDED.
    full: [39, 112, 1295],
  },
  fileRoots: Array.from("ABCDEFGHIJKLMNOPQRSTUVWXYZ", (drive) => `${drive}:/`),
  // After a failed sync, `lib/storage/database/write_ahead_log.ts` has to rename the open log. SQLite does not allow
  // that here.
  whyNoStore: "on Windows, a server could lose confirmed files after an error of the disk. " +
    "Run it on Linux or in WSL; for a trial, add --memory",
  // Deno 2.9 uses notify 8.2, which does not watch again after its buffer has overflowed.
  watcher: { coversTrees: true, reportsClose: false, mayStop: true },
  eventPath: (root, path) => root + portablePath(path).slice(root.replace(/\/\.$/, "").length),
  portsCommand: "netstat -ano",
};

/**
 * `E:\` becomes `E:/.`, and `E:` becomes `E:.`: these keep their meanings when a slash is added or removed at the end.
 */
function portablePath(path: string): string {
  return path.replaceAll("\\", "/").replace(/^[a-z]:\/*$/i, "$&.");
}

/**
 * Replaces everything that Windows refuses or misreads in one part of a path. It would take `a.` for the file `a`,
 * `a:b` for a hidden stream of that file, and `con.txt` for the console.
 */
export function withoutReserved(part: string): string {
  return part.replace(/[<>:"|?*]|[ .]$/g, "_").replace(devices, "$1_");
}
