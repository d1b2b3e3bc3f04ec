/** `ring service backup FOLDER --install`: installs the nightly backup, and tells the ring to expect it. */
import { reportInstallation } from "../../features/backup/backup_report.ts";
import { assertDiskMounted } from "../../sync/folder/known_disks.ts";
import { readPrivateFile } from "../../sync/folder/write_file.ts";
import { LocalError } from "../../sync/local_error.ts";
import type { Report } from "../../sync/report.ts";
import { findRing, thisMachine } from "../connection/find_ring.ts";
import { CommandContext } from "../context.ts";
import { describeFailure } from "../failure.ts";
import type { CommonSettings } from "../connection/common_flags.ts";
import { printLine } from "../output.ts";
import { assertSystemd, type Files, systemctl, writeFiles } from "./systemctl.ts";
import { folderInBackupUnit, unitFolder } from "./systemd_units.ts";

/** Installs the units of a backup, and starts its timer. `settings` are those of its command. */
export async function installBackup(
  units: Files,
  { folder, settings, report }: { folder: string; settings: CommonSettings; report: Report },
): Promise<void> {
  assertSystemd();
  try {
    // Notes the disk for the first night: after a reboot, systemd does not know one that was mounted by hand.
    assertDiskMounted(folder);
  } catch (error) {
    if (!(error instanceof LocalError)) throw error;
    report.warn(error.message);
  }
  const former = folderInBackupUnit(readPrivateFile(`${unitFolder}/ring-backup.service`) ?? "");
  const replaces = former === folder ? undefined : former;
  writeFiles(new Map([...units].map(([name, text]) => [`${unitFolder}/${name}`, text])));
  if (!systemctl("enable", "--now", "--quiet", "ring-backup.timer")) {
    throw new LocalError("Cannot start the timer: `systemctl status ring-backup.timer` says why");
  }
  printLine("a backup runs every night at 4:00; to make one now: sudo systemctl start ring-backup");
  if (replaces !== undefined) {
    report.warn(`This replaces the nightly backup to ${replaces}. Its files stay, but it no longer runs`);
  }
  try {
    await reportInstallation(remoteOf(settings), { folder, replaces });
  } catch (error) {
    report.warn(
      `The nightly backup is installed, but the ring does not know of it yet: ${describeFailure(error).message}`,
    );
    const dismissal = replaces === undefined
      ? ""
      : ". When the former backup is reported as late, dismiss that problem";
    report.warn(
      "The ring can report a missed backup only after the first one, so make that now: sudo systemctl start " +
        `ring-backup${dismissal}`,
    );
  }
}

/** The ring that the unit will find: it has neither this folder nor the secret in this environment. */
function remoteOf({ secret: _, ...settings }: CommonSettings): CommandContext {
  const known = { ...thisMachine, settingsIn: () => undefined, withSecretFileIn: () => undefined };
  return new CommandContext({ ...settings, ...findRing(settings, known) });
}
