/**
 * The reasons in alarms. The errors of mirrors and backups name files, and others may read a webhook. So an alarm gets
 * a fixed sentence for each code.
 */
import { type Code, type Coded, findText, type Texts } from "../protocol/codes.ts";

const ringIsFull = "The ring is out of disk space";
const wouldPublish = "A private file could become readable";

const reasons: Partial<Texts<Code>> = {
  noSpace: ringIsFull,
  protectedSpace: ringIsFull,
  diskFull: "No space is left on its disk",
  permissionDenied: "The system says: permission denied",
  readOnlyDisk: "Its disk is read-only",
  diskError: "Its disk reports errors",
  fileTooLarge: "A file is too large for its disk",
  notMounted: "Its disk is not mounted",
  noSuchFile: "A file or a folder is missing",
  otherFiles: "Its folder has other files",
  otherRing: "Its folder has the backup of another ring",
  massDeletion: "It would delete most of its files",
  backupRunning: "Another backup is writing to its folder",
  singleBackup: "Its folder has a backup without --keep",
  damaged: "A file is damaged",
  inUse: "A program keeps a file open",
  mayNotWrite: "Its key may not write a file",
  wouldPublish,
  losesPassword: wouldPublish,
  unpublishedVersion: wouldPublish,
  programData: wouldPublish,
  publicBucket: wouldPublish,
  unfinishedDownload: "A download is unfinished",
  inTheWay: "A link or a folder is in the way",
  badName: "A file's name cannot be used",
};

/** The most reasons in one alarm. */
const reasonsMax = 3;

/** The reasons for some errors, as sentences with a space after each. Other errors get none. */
export function explainErrors(errors: readonly Coded[]): string {
  const found = new Set(errors.flatMap((error) => findText(reasons, error) ?? []));
  return [...found].slice(0, reasonsMax).map((reason) => `${reason}. `).join("");
}

/** The same for a backup. A failure that names no path is shown as it is, such as that of `--report-failure`. */
export function explainBackup(failure: string, coded: Coded): string {
  return hasNoPath(failure) ? `The reason: ${failure}${failure.at(-1) === "." ? "" : "."} ` : explainErrors([coded]);
}

/** The errors of a backup have all paths in quotes or in commands. */
function hasNoPath(text: string): boolean {
  return /^[\p{L}\p{N} ,'()-]+\.?$/u.test(text);
}
