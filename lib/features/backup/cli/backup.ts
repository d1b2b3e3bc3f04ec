/** `ring backup`: makes a local folder equal to the ring (`lib/features/backup/backup.ts`). */
import { dirname } from "node:path";
import type { Explained } from "../../../protocol/codes.ts";
import { isInternalFile, namesText } from "../../../protocol/records/name.ts";
import { localAddressOf } from "../../../ring/address.ts";
import { countText, numberText, sizeText } from "../../../runtime/counts.ts";
import { makeBackup, planBackup } from "../backup.ts";
import { reportBackup } from "../backup_report.ts";
import { heldText, isKeptBackup, type Rotation } from "../kept_backups.ts";
import type { NextFiles } from "../next_files.ts";
import { assertConsent } from "../../../sync/consent.ts";
import { LocalError } from "../../../sync/local_error.ts";
import { shellWord } from "../../../sync/words.ts";
import { type Command, readCaution } from "../../../cli/command.ts";
import type { CommandContext, Outcome } from "../../../cli/context.ts";
import { exitCode } from "../../../cli/errors.ts";
import { describeFailure, failedOutcome } from "../../../cli/failure.ts";
import { printPlanned } from "../../../cli/steps/dry_run.ts";
import { Tally } from "../../../cli/steps/tally.ts";
import { dryRunFlag, yesFlag } from "../../../cli/connection/common_flags.ts";
import type { GivenFlags } from "../../../cli/flags/parse_flags.ts";

export const backupCommand: Command<BackupOptions> = {
  argument: { value: "FOLDER" },
  usage: `\
  ring backup backup/                      the first time, this downloads everything
  ring backup nights/ --keep 30            keep 30 backups: nights/2026-12-21_02-00-04/
  ring backup nights/ --keep 30 --keep-monthly 12      and the last one of 12 months

The folder has plain copies of all files, and the file .ringbackup with their types,
permissions and dates. If the command is interrupted, run it again: it resumes.
The folder remembers --keep and --keep-monthly: an omitted flag has its last value.
\`ring restore\` restores files from a backup, and can verify it.
`,
  flags: [
    {
      name: "keep",
      synonyms: ["retain", "rotate"],
      value: "NUMBER",
      help: "keep this many backups, each in a folder of its own, with hard links",
    },
    {
      name: "keep-monthly",
      value: "NUMBER",
      help: "keep the last backup of each of this many months; 0 turns that off",
    },
    { name: "nightly", help: "tell the ring that a timer runs this backup every night" },
    {
      name: "report-failure",
      value: "REASON",
      help: "make no backup, and tell the ring why: for example, a failed mount",
      excludes: ["dry-run"],
    },
    dryRunFlag,
    yesFlag,
  ],
  ring: "reads",
  read: readBackup,
  run: backUp,
};

type BackupOptions = ReturnType<typeof readBackup>;

function readBackup(given: GivenFlags) {
  const count = (flag: string, min: number) => given.value(flag)?.wholeNumber({ min, max: 10_000 });
  return {
    folder: given.argument.path,
    keep: count("keep", 1),
    keepMonthly: count("keep-monthly", 0),
    isNightly: given.has("nightly"),
    obstacle: given.value("report-failure")?.text,
    ...readCaution(given),
  };
}

/** Makes a backup, and prints its last line. */
async function backUp(
  context: CommandContext,
  { folder, keep, keepMonthly, yes, dryRun, isNightly, obstacle }: BackupOptions,
): Promise<Outcome> {
  const { secret } = await context.connectOptions();
  if (secret?.user !== undefined) {
    throw new LocalError(
      "A backup needs the ring's secret, as a key does not see everything. To download what it " +
        "sees: ring get FOLDER/ -o PATH",
    );
  }
  if (obstacle !== undefined) {
    await reportBackup(context, { folder, failure: { error: obstacle }, isNightly });
    throw new LocalError(`No backup was made: ${obstacle}`);
  }
  if (dryRun) {
    const { next, wanted, deleted, rotation } = await planBackup(context, { folder, keep, keepMonthly, yes });
    const planned = printPlanned(context, [
      ...wanted.map(({ name, size }) => ({ type: "get", name, size } as const)),
      ...deleted.map((name) => ({ type: "delete", name } as const)),
    ]);
    const lack = reportLack(context, { next, folder });
    const json = { folder, ...planned, ...lack, ...reportRotation(context, rotation) };
    return { exitCode: rotation?.held.length ? exitCode.failed : exitCode.done, json };
  }
  // An installed unit got its folder once, and on purpose.
  if (!yes && !isNightly && isKeptBackup(folder)) confirmOverwrite(folder);
  const tally = new Tally(context);
  // A user at a terminal sees a failure there, and its cause may be a typing error.
  const report = async (failure?: Explained, held?: string) => {
    if (failure === undefined || !Deno.stderr.isTerminal()) {
      await reportBackup(context, { folder, held, failure, isNightly });
    }
  };
  const backup = await makeBackup(context, { folder, keep, keepMonthly, yes, tally }).catch(async (error) => {
    const { kind, message, code } = describeFailure(error);
    if (kind !== "unavailable") await report({ error: message, code });
    throw error;
  });
  const { failures: { length: failed }, doneCount: got } = tally;
  const held = backup.rotation?.held.at(-1);
  await report(findFailure(backup.next, tally), held);
  const { bytes, deleted, deletedBackups = [] } = backup;
  const lack = reportLack(context, backup);
  const keptCount = lack.kept?.length ?? 0;
  const same = Math.max(0, backup.fileCount - got - failed - keptCount);
  const counts = [
    `${numberText(got)} new or changed (${sizeText(bytes)})`,
    `${numberText(deleted.length)} deleted`,
    `${numberText(same)} unchanged`,
    ...(keptCount === 0 ? [] : [`${numberText(keptCount)} kept`]),
    ...(failed === 0 ? [] : [`${numberText(failed)} missing`]),
  ];
  const older = countText(deletedBackups.length, "older backup");
  context.print(`${backup.folder}: ${counts.join(", ")}${deletedBackups.length === 0 ? "" : `; ${older} deleted`}`);
  const rotation = reportRotation(context, backup.rotation);
  const json = { folder: backup.folder, files: tally.files, deleted, deletedBackups, same, ...lack, ...rotation };
  if (held !== undefined) return failedOutcome(json, heldText(held));
  return { exitCode: failed === 0 ? exitCode.done : exitCode.failed, json };
}

/** The report of a backup that has saved everything but missing files. */
const incomplete = { error: "files of the ring are missing", code: "backupIncomplete" };

/** The reason why a backup is incomplete. It is complete if it has every missing file already. */
function findFailure(next: NextFiles, { failures, files }: Tally): Explained | undefined {
  if (failures.length === 0) return hasUnknownFiles(next) ? incomplete : undefined;
  const [missing, { lacking = 0 } = {}] = [namesWithoutContent(next), next.ring.status.completeness];
  const isExplained = files.every(({ name, error }) => error === undefined || missing.has(String(name)));
  // Damaged files have no content either.
  if (failures.length <= lacking && isExplained) return incomplete;
  const [first] = failures;
  return {
    error: `${numberText(failures.length)} of its files could not be saved: ${first?.message}`,
    code: first?.code,
  };
}

/** Says why backups stay that the flags would delete. Returns the properties for `--json`. */
function reportRotation(
  context: CommandContext,
  rotation: Rotation | undefined,
): { readonly heldBackups?: readonly string[] } {
  if (rotation === undefined) return {};
  if (rotation.retention === undefined) {
    context.warn(
      "No older backup is deleted, as this folder has not recorded which ones to keep. " +
        "Give both --keep and --keep-monthly once; --keep-monthly 0 keeps no monthly backups",
    );
  }
  if (rotation.held.length === 0) return {};
  for (const path of rotation.held) context.warn(heldText(path));
  context.warn(
    "That backup is kept beyond --keep. If the files were deleted on purpose, run this command once with --yes",
  );
  return { heldBackups: rotation.held };
}

/** Says which files the backup keeps, and why its server may lack some. Returns the properties for `--json`. */
function reportLack(
  context: CommandContext,
  { next, folder }: { readonly next: NextFiles; readonly folder: string },
): { readonly kept?: readonly string[]; readonly uncompared?: readonly string[] } {
  const { address, members, compared, completeness } = next.ring.status;
  const server = localAddressOf(address);
  const kept = next.kept.map(({ name }) => name).filter((name) => !isInternalFile(name) && !next.outdated.has(name));
  // A server that is full or catching up has passed on the list of one that is alive.
  const uncompared = members.filter(({ id }) => completeness?.uncompared.includes(id))
    .filter(({ status }) => compared === undefined || status !== "alive")
    .map(({ name, address }) => name ?? localAddressOf(address));
  if (uncompared.length > 0) {
    const others = uncompared.join(", ");
    const advice = "Run the backup again when `ring status` says that all is well";
    if (hasUnknownFiles(next)) {
      context.warn(`An unknown number of files is missing, as ${others} is off; the backup may lack them. ${advice}`);
    } else if (compared !== undefined || !completeness?.lacking) {
      context.remark(
        `${server} has not caught up with ${others} since it was away; the backup may lack files. ${advice}`,
      );
    }
  }
  if (kept.length > 0) {
    // A plain restore would also revert newer edits. But `--lost` needs the names of the missing files.
    const listed = namesWithoutContent(next);
    const lost = kept.every((name) => listed.has(name)) ? "--lost " : "";
    context.warn(
      `The backup keeps ${countText(kept.length, "file")} that ${server} is missing, or has only in an older ` +
        `version${namesText(kept)}. If no other server has them: ring restore / ${lost}--from ${shellWord(folder)}`,
    );
  }
  return { ...(kept.length > 0 && { kept }), ...(uncompared.length > 0 && { uncompared }) };
}

/** The listed files whose content no live server has. */
function namesWithoutContent({ ring: { records, lost } }: NextFiles): ReadonlySet<string> {
  return new Set(records.filter(({ sha256 }) => lost.has(sha256)).map(({ name }) => name));
}

/** Whether files are missing whose names the server of a backup does not know. */
function hasUnknownFiles({ ring: { status: { members, completeness, isPartial, lacksSite } } }: NextFiles): boolean {
  // The files of a forgotten server are a problem of the ring, and no later backup would have them.
  return (isPartial ?? lacksSite ?? false) && members.some(({ id }) => completeness?.uncompared.includes(id));
}

/** Asks before a dated backup gets today's files. The shell may have completed the name of the folder around it. */
function confirmOverwrite(folder: string): void {
  assertConsent(`${folder} is an earlier backup. Replace its files with those of today?`, {
    refusal: `No backup was made, as this would overwrite the earlier backup ${folder}`,
    other: `make a new one: ring backup ${shellWord(dirname(folder))}`,
  });
}
