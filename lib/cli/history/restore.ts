/** `ring undo` and `ring restore`: bring files back as they were. */
import type { RingClient } from "../../client/client.ts";
import { RingError } from "../../client/ring_error.ts";
import { keepMovedFiles, shownSteps } from "../../files/versions/past_steps.ts";
import { isMarker, markerNameOf } from "../../protocol/internal_files/marker.ts";
import { emptyMirrorList, type ListedMirror } from "../../protocol/internal_files/mirror_list.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { isCommandIdStart } from "../../protocol/records/command_id.ts";
import { isFolderName, quotePath, quoteText, toName } from "../../protocol/records/name.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { logsOf } from "../../file_kinds/sqlite_files.ts";
import type { PlanAnswer, PlannedStep } from "../../protocol/requests.ts";
import { pageRecordsMax } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { countText, numberText } from "../../runtime/counts.ts";
import { nameMirror } from "../../status/mirrors.ts";
import { formatAgo } from "../../status/units.ts";
import { assertConsent } from "../../sync/consent.ts";
import { readMirrorList } from "../../sync/listed_mirrors.ts";
import { formatTime, timeExamples } from "../../sync/past_time.ts";
import { findEarlierFolder, hasFiles } from "../../sync/ring_files.ts";
import { compareAndChange, deployOf } from "../../sync/send/compare_again.ts";
import { filesText } from "../../sync/send/judge.ts";
import { shellWord } from "../../sync/words.ts";
import { withWhereabouts } from "./trash/whereabouts.ts";
import { type Caution, type Command, readCaution } from "../command.ts";
import type { CommandContext, Outcome } from "../context.ts";
import { confirmDeletion } from "../steps/confirm_deletion.ts";
import { atFlag, dryRunFlag, yesFlag } from "../connection/common_flags.ts";
import type { PastTime } from "../flags/flag_value.ts";
import type { GivenFlags } from "../flags/parse_flags.ts";
import { readNames } from "../flags/ring_names.ts";
import { adviseTimeOfId, resolveTime, timeBeforeId, withTimeOfId } from "./command_time.ts";
import { describeCommand, findCommand } from "./log.ts";
import { describeStuckMirrors } from "./stuck_mirrors.ts";
import { PlanProgress, showUndoEstimate } from "./undo_progress.ts";
import {
  type BackupSource,
  carryOut,
  obstacleTo,
  printSteps,
  type Restored,
  type TrashSource,
  warnKeyOfOlderHeaders,
} from "./restore_steps.ts";

export const undoCommand: Command<UndoOptions> = {
  argument: { value: "[ID]", optional: true },
  usage: `\
  ring undo                roll back the last put, sync or delete from this machine
  ring undo                run it again to roll back the command before that one
  ring undo 2al7ix8z2s     roll back this command; \`ring log\` shows the IDs
  ring undo --dry-run      only print what would be done

All files that the command has uploaded or deleted return to their previous state. A file
that was changed again since then stays as it is, and its name is printed. To revert an
undo, or a change that a mirror has made, give its ID.

The deploy of a site is undone whole, with later edits of its files, or not at all.
After a later deploy, use \`ring publish ID\`. A key can undo its own deploy by its ID.
`,
  flags: [dryRunFlag, yesFlag],
  read: (given) => ({ id: readCommandId(given), ...readCaution(given) }),
  async run(context, options) {
    await context.useProxy();
    return await compareAndChange(context, () => undo(context, options));
  },
};

export const restoreCommand: Command<RestoreOptions | BackupSource | TrashSource> = {
  argument: { value: "NAME", existing: true, isInRing: true },
  usage: `\
  ring restore photos/ --deleted                 its deleted files, and nothing else
  ring restore index.html --at "10 minutes ago"
  ring restore css/ --at yesterday --dry-run     only print what would be done
  ring restore / --at 2026-12-19                 everything, as that day began
  ring restore / --at 2al7ix8z2s                 as it was before this command
  ring restore / --from backup/                  everything, from a backup

With only --at, files that did not exist at that time are deleted. The command asks
before it changes a mirrored folder that you have not named, publishes a deleted file, or
overwrites a newer file with --from. A script needs --yes then. \`ring undo\` reverts it.
`,
  flags: [dryRunFlag, yesFlag, atFlag, {
    name: "deleted",
    synonyms: ["trash", "bin"],
    help: "restore files from the trash; with --at, those deleted since then",
    excludes: ["from", "lost"],
  }, {
    name: "from",
    synonyms: ["backup", "source"],
    value: "FOLDER",
    help: "restore files from this backup; with --dry-run, verify it",
    excludes: ["at"],
  }, {
    name: "lost",
    help: "with --from: restore only the files whose content no server has any more",
    excludes: ["at"],
  }],
  read: readRestore,
  async run(context, options) {
    if ("since" in options) return await (await import("./trash/restore_deleted.ts")).restoreDeleted(context, options);
    if ("at" in options) {
      await context.useProxy();
      return await restoreBesideMirrors(context, { ...options, restore: () => restoreFiles(context, options) });
    }
    if (options.onlyLost) {
      return await (await import("../../features/backup/cli/restore_lost.ts")).restoreLost(context, options);
    }
    const { restoreBackup } = await import("../../features/backup/cli/restore_backup.ts");
    return await restoreBesideMirrors(context, { ...options, restore: () => restoreBackup(context, options) });
  },
};

/** Restores a file or a folder, and then names the mirrors that may overwrite it again. */
async function restoreBesideMirrors(
  context: CommandContext,
  { name, restore }: { readonly name: string; readonly restore: () => Promise<Outcome> },
): Promise<Outcome> {
  const warnings = await describeStuckMirrors(context, name);
  const outcome = await compareAndChange(context, restore);
  for (const warning of warnings) context.warn(warning);
  return outcome;
}

/** `id` is that of a command, or its beginning; empty for the last command from this machine. */
type UndoOptions = Caution & { readonly id: string };

type RestoreOptions = Restored & { readonly at: PastTime };

function readCommandId({ argument, isArgumentOfFlag }: GivenFlags): string {
  const id = argument.text.toLowerCase();
  // `ring undo "$ID"` with an empty variable must not take back another command.
  const isEmpty = !isArgumentOfFlag && argument.texts[0] === "";
  if (isCommandIdStart(id) && !isEmpty) return id;
  throw argument.mustBe("the ID of a command", "; `ring log` shows the IDs");
}

function readRestore(given: GivenFlags): RestoreOptions | BackupSource | TrashSource {
  const [name = ""] = readNames(given.argument);
  const options = { name, ...readCaution(given) };
  const folder = given.value("from")?.path;
  if (folder !== undefined) return { ...options, folder, onlyLost: given.has("lost") };
  if (given.has("lost")) throw given.error("--lost needs a backup: --from FOLDER");
  const at = given.value("at")?.pastTime();
  if (given.has("deleted")) return { ...options, since: at };
  if (at !== undefined) return { ...options, at };
  throw given.error(
    `${given.argument.flag} needs a time: --at ${timeExamples}; or a backup: --from FOLDER; or --deleted`,
  );
}

/** Takes back a command. */
async function undo(
  context: CommandContext,
  { id, dryRun, yes }: UndoOptions,
): Promise<Outcome> {
  const began = performance.now();
  const { steps, command = id, undone, rival, site, status } = await context.askPast(async (client) => {
    // Older than the plan, so that the ring notices a deploy in between.
    const status = await client.status();
    using progress = new PlanProgress(context, client);
    const onPage = context.showsProgress ? (page: PlanAnswer) => progress.handlePage(page) : undefined;
    const plan = await readPlan(client, { undo: id, onPage }).catch(async (error) => {
      throw await withTimeOfId(client, { id, error, retry: (at) => `ring restore / ${at} --dry-run` });
    });
    return { ...plan, status, undone: plan.undone ?? await findCommand(client, plan.command ?? id) };
  });
  if (undone !== undefined) {
    const when = formatAgo(Date.now() - undone.until);
    context.print(`undoing ${command}, ${when}: ${describeCommand(undone)}`);
  }
  if (rival !== undefined) await confirmChoice(context, { command, rival, yes: yes || dryRun });
  const edited = steps.filter((step) => step.edited && obstacleTo(step) === undefined).map(({ item }) => item);
  const json = { id: command, ...(edited.length > 0 && { edited }) };
  if (edited.length > 0) {
    context.warn(`This also reverts later edits of ${filesText({ count: edited.length, names: edited })}`);
  }
  const planMs = performance.now() - began;
  if (dryRun) return await printSteps(context, { steps, json, moved: undone?.moved });
  // If the user repeats `ring undo` too often, it would take back the first upload, and so delete the whole site.
  if (id === "" && !yes) await assertSiteStays(context, steps);
  // The server parses this text to find out which command was undone.
  context.beginCommand(`undo ${command}`, { type: "undo", id: command });
  // A smaller plan is quick, even if the connection was slow.
  using _ = steps.length > pageRecordsMax ? showUndoEstimate(context, planMs) : undefined;
  await warnKeyOfOlderHeaders(context, steps.filter(({ to }) => to).map(({ item }) => item));
  const whole = site !== undefined && { mode: "whole", status, deploy: deployOf(status, [site || "/"]) } as const;
  return await carryOut(context, { steps, json, moved: undone?.moved, yes, ...whole });
}

/** Shows the other command that the user may mean. Throws unless the user agrees. */
async function confirmChoice(
  context: CommandContext,
  { command, rival, yes }: { readonly command: string; readonly rival: string; readonly yes: boolean },
): Promise<void> {
  const other = await context.askPast((client) => findCommand(client, rival));
  if (other === undefined) return;
  context.warn(`This machine has also run ${rival}, ${formatAgo(Date.now() - other.until)}: ${describeCommand(other)}`);
  assertConsent(`Undo ${command}?`, {
    yes,
    refusal: `Nothing was undone, as you may not mean ${command}`,
    other: `run \`ring undo ${rival}\` for the other command`,
  });
}

/** The plan of an undo or a restore. It keeps each file that may be the only copy of one that cannot come back. */
async function readPlan(
  client: RingClient,
  ...request: Parameters<RingClient["plan"]>
): ReturnType<RingClient["plan"]> {
  const plan = await client.plan(...request);
  return { ...plan, steps: keepMovedFiles(plan.steps) };
}

/** Asks the user to confirm an undo that brings nothing back, and deletes more than half of the files. */
async function assertSiteStays(context: CommandContext, steps: readonly PlannedStep[]): Promise<void> {
  if (shownSteps(steps).some(({ to }) => to !== undefined)) return;
  const count = steps.filter((step) => obstacleTo(step) === undefined && !isMarker(step.item)).length;
  const { files } = await context.status();
  if (count * 2 <= files) return;
  confirmDeletion(`${numberText(count)} of ${countText(files, "file")} in the ring`, "undone");
}

/** Brings files back as they were at a time. */
export async function restoreFiles(
  context: CommandContext,
  { name, at, dryRun, yes }: RestoreOptions,
): Promise<Outcome> {
  const prefix = name === "/" ? "" : name;
  const { steps, time, status, mirrors } = await context.askPast(async (client) => {
    const status = isFolderName(name) ? await client.status() : undefined;
    const retry = (at: string) => `ring restore ${shellWord(name)} ${at} --dry-run`;
    const time = await resolveTime(client, at, { retry });
    const purpose = `restore ${name} as of ${formatTime(time)}`;
    const what = { prefix, at: time, partial: true, withLogs: true, follows: true, withFolders: true } as const;
    const { steps } = await readPlan(client, what, purpose);
    if (typeof at === "string" && await bringsBackMore(client, { prefix, at: timeBeforeId(at), steps })) {
      context.warn(adviseTimeOfId(at, { retry }));
    }
    const named = steps.filter(({ item }) => isFolderName(name) || !logsOf(name).includes(item));
    if (named.every(({ to, lost }) => to === undefined && !lost)) {
      const deletions = named.filter(({ item }) => !isMarker(item)).length;
      await assertExisted(client, { name, time, deletions });
    }
    const { mirrors } = status === undefined ? emptyMirrorList : await readMirrorList(client, status);
    return { steps, time, status, mirrors };
  });
  context.print(`${name} as of ${formatTime(time)}`);
  const json = { name, at: new Date(time) };
  confirmMirrors(context, { prefix, steps, mirrors, yes: yes || dryRun });
  const earlier = steps.find(({ to }) => to && factOf(to, "restores")?.name)?.to?.name;
  if (earlier !== undefined) context.remark(`At that time, its name was ${quotePath(earlier)}`);
  if (dryRun) return await printSteps(context, { steps, json });
  context.beginCommand(`restore ${name} as of ${formatTime(time)}`, {
    type: "restore",
    ...(isFolderName(name) && { folder: prefix }),
  });
  // A database and its logs change together, or not at all.
  const mode = !isFolderName(name) && (steps.length > 1 || earlier !== undefined) ? "whole" : "together";
  const deploy = status && deployOf(status, [name]);
  return await carryOut(context, { steps, json, mode, status, deploy, yes, earlier });
}

/** Whether another time has a version of a file that is lost in these steps. */
async function bringsBackMore(
  client: RingClient,
  { steps, ...other }: { readonly prefix: string; readonly at: number; readonly steps: readonly PlannedStep[] },
): Promise<boolean> {
  const lost = new Set(steps.filter(({ lost }) => lost).map(({ item }) => item));
  if (lost.size === 0) return false;
  try {
    return (await client.plan({ ...other, partial: true })).steps.some(({ item, to }) => to && lost.has(item));
  } catch (error) {
    // The server refuses that time.
    if (error instanceof RingError && !client.closed) return false;
    throw error;
  }
}

/**
 * Names the mirrored folders within `prefix` that a restore changes, and asks: the user may have meant only the site
 * around them. Throws unless the user agrees.
 */
function confirmMirrors(
  context: CommandContext,
  { prefix, steps, mirrors, yes }: {
    readonly prefix: string;
    readonly steps: readonly PlannedStep[];
    readonly mirrors: readonly ListedMirror[];
    readonly yes: boolean;
  },
): void {
  const names = steps.filter((step) => obstacleTo(step) === undefined).map(({ item }) => toName(item));
  const named = toName(prefix);
  const lines = [...Map.groupBy(mirrors, ({ folder }) => folder)].flatMap(([folder, mirrors]) => {
    const count = named.startsWith(folder) ? 0 : names.filter((name) => name.startsWith(folder)).length;
    const files = countText(count, "file");
    return count === 0 ? [] : [`  ${folder}: ${files}, mirrored at ${mirrors.map(nameMirror).join(", ")}`];
  });
  if (lines.length === 0) return;
  for (const line of ["This restore also reverts the changes in mirrored folders:", ...lines]) context.warn(line);
  assertConsent("Restore these folders, too?", {
    yes,
    refusal: "Nothing was restored, as this would change mirrored folders",
    other: "name a folder or a file instead. `ring log` shows single commands to undo",
  });
}

/**
 * Throws if the restore would only delete files, and all of them. Then nothing existed at that time: most likely the
 * name or the time is wrong.
 *
 * @throws {RingError} `notFound`
 */
async function assertExisted(
  client: RingClient,
  { name, time, deletions }: { name: string; time: number; deletions: number },
): Promise<void> {
  const prefix = name === "/" ? "" : name;
  let count = 0;
  for await (const file of client.list(prefix)) {
    if (!isFolderName(name) && file.name !== prefix) break;
    if (++count > deletions) return;
  }
  if (prefix !== "" && isFolderName(name) && await hasOlderMarker(client, { folder: prefix, time })) return;
  const earlier = await findEarlierFolder(client, name, { since: time });
  if (earlier !== undefined) {
    const way = `ring restore ${shellWord(earlier)} --at ${new Date(time).toISOString()}`;
    const reason = `its files were moved here later, from ${quotePath(earlier)}. To restore that folder: ${way}`;
    throw new RingError("notFound", `Cannot restore ${quoteText(name)}: ${reason}`);
  }
  const hint = deletions === 0 ? "" : `; to delete it, use ring delete ${name}`;
  const reason = !isFolderName(name) && await isFolder(client, { name, time })
    ? `it is a folder; use ring restore ${name}/`
    : `it did not exist on ${formatTime(time)}${hint}`;
  const error = new RingError("notFound", `Cannot restore ${quoteText(name)}: ${reason}`);
  throw await withWhereabouts(client, { name, error });
}

/** Whether a folder, or one in it, has had its marker since a time. */
async function hasOlderMarker(
  client: RingClient,
  { folder, time }: { folder: string; time: number },
): Promise<boolean> {
  for await (const { name, stamp } of client.list(markerNameOf(folder))) {
    if (placeOf(name)?.startsWith(folder) && stampMillis(stamp) <= time) return true;
  }
  return false;
}

/** Whether there is a folder of this name, or was one at that time. */
async function isFolder(client: RingClient, { name, time }: { name: string; time: number }): Promise<boolean> {
  const { steps } = await client.plan({ prefix: `${name}/`, at: time });
  return steps.length > 0 || await hasFiles(client, `${name}/`);
}
