/**
 * The reasons in alarms. Mirrors and backups of all releases report their errors as sentences, which name files. Others
 * may read a webhook, so an alarm gets a fixed sentence for each known kind of error. No decision depends on this.
 */

const reasons: readonly (readonly [error: RegExp, reason: string])[] = [
  // Only servers say "no room left". Any other lack of space is that of the computer with the mirror or the backup.
  [/\bno room left\b/, "The ring is out of disk space"],
  [
    /no space left|quota exceeded|not enough (disk )?space|\bdisk .*is full|^no (room|disk space) for/i,
    "No space is left on its disk",
  ],
  [/permission denied|not permitted/i, "The system says: permission denied"],
  [/read-only file system/i, "Its disk is read-only"],
  [/input\/output error|stale file handle/i, "Its disk reports errors"],
  [/file too large/i, "A file is too large for its disk"],
  [/not (be )?mount/, "Its disk is not mounted"],
  [/no such file or folder|is not a folder/, "A file or a folder is missing"],
  [/it has other files/, "Its folder has other files"],
  [/a ring with other servers/, "Its folder has the backup of another ring"],
  [/^The backup stays as it is/, "It would delete most of its files"],
  [/^Another `ring backup`/, "Another backup is writing to its folder"],
  [/without --keep/, "Its folder has a backup without --keep"],
  [/is damaged|has lost|is lost/, "A file is damaged"],
  [/a program (keeps writing|has .*open)/, "A program keeps a file open"],
  [/may (only read|not write|not change)/, "Its key may not write a file"],
  [/private|password|secret/, "A private file could become readable"],
  [/unfinished download/, "A download is unfinished"],
  [
    /(of|has) this name|symbolic link|is a link or a file|mirror itself|another disk/,
    "A link or a folder is in the way",
  ],
  [/\bnames?\b/, "A file's name cannot be used"],
];

/** The most reasons in one alarm. */
const reasonsMax = 3;

/** The reasons for some errors, as sentences with a space after each. Unknown errors get none. */
export function explainErrors(errors: readonly string[]): string {
  const found = new Set(errors.flatMap((error) => reasons.find(([pattern]) => pattern.test(error))?.[1] ?? []));
  return [...found].slice(0, reasonsMax).map((reason) => `${reason}. `).join("");
}

/**
 * The same for a backup. Its own errors have all paths in quotes or in commands. So plain words are passed on, such as
 * those of `--report-failure`.
 */
export function explainBackup(failure: string): string {
  if (/^[\p{L}\p{N} ,'()-]+\.?$/u.test(failure)) return `The reason: ${failure.replace(/\.$/, "")}. `;
  return explainErrors([failure.replace(/"(?:[^"\\]|\\.)*"/g, "")]);
}
