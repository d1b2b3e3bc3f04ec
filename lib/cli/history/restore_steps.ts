/** Prints and carries out the steps of an undo or a restore, and asks before they give files new readers. */
import { ChangedError, RingError } from "../../client/ring_error.ts";
import { shownSteps } from "../../files/versions/past_steps.ts";
import { codeOfError, pickCode } from "../../protocol/codes.ts";
import { optional } from "../../protocol/field.ts";
import { isMarker } from "../../protocol/internal_files/marker.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { isFolderName, isHeadersFile, quoteText } from "../../protocol/records/name.ts";
import type { PlannedStep, Verdict } from "../../protocol/requests.ts";
import { countText, sizeText } from "../../runtime/counts.ts";
import { describeGains } from "../../status/gain_sentences.ts";
import { askReaders, ruledFolders } from "../../sync/access/readers_report.ts";
import { assertConsent } from "../../sync/consent.ts";
import { filesText, judge, reportGains, reportOlderPasswords, reportVerdict } from "../../sync/send/judge.ts";
import { isGone, send, type SendOptions } from "../../sync/send/send.ts";
import type { Step } from "../../sync/send/step.ts";
import { flagsOfServer } from "./trash/whereabouts.ts";
import type { CommandContext, Outcome } from "../context.ts";
import { describeFailure, exitCodeOf, failureJson, lacksSpace } from "../failure.ts";
import { printLastLines } from "../steps/last_lines.ts";
import { Tally } from "../steps/tally.ts";
import type { PastTime } from "../flags/flag_value.ts";

export interface Restored {
  /** A file, a folder with a slash at its end, or `/` for everything. */
  readonly name: string;
  readonly dryRun: boolean;
  readonly yes?: boolean;
}

/** The options of `ring restore --deleted`. */
export type TrashSource = Restored & { readonly since: PastTime | undefined };

/** The options of `ring restore --from FOLDER`. */
export type BackupSource = Restored & { readonly folder: string; readonly onlyLost: boolean };

/** Warns the user of a key of each `_headers` among restored files. The server tells no key whether passwords differ. */
export async function warnKeyOfOlderHeaders(context: CommandContext, restored: readonly string[]): Promise<void> {
  if ((await context.connectOptions()).secret?.user === undefined) return;
  for (const name of restored.filter((name) => isHeadersFile(name))) {
    context.warn(`This brings back the older ${name}. If that has other passwords, they work again`);
  }
}

/**
 * Asks before a restore shows guests what was deleted before their link was made. If the file `isMoved`
 * since that version, it asks about all readers that the move has given it.
 */
export function confirmReaders(
  context: CommandContext,
  { opened, gains = [] }: Verdict,
  { yes, isMoved = false }: { readonly yes: boolean | undefined; readonly isMoved?: boolean },
): void {
  const published = isMoved && opened
    ? [`That version was private, but after the restore everybody could read ${filesText(opened)}`]
    : [];
  const shown = describeGains(gains.filter((gain) => isMoved || gain.deletedBefore));
  if (yes) published.forEach((line) => context.warn(line));
  else if (published.length + shown.length > 0) confirmPublic([...published, ...shown].join(". "));
}

/** Asks whether to go on after a warning about readers. Throws unless the user agrees. */
export function confirmPublic(warning: string): void {
  assertConsent(`${warning}. Restore?`, { refusal: `Nothing was restored. ${warning}` });
}

interface PlanOutput {
  readonly steps: readonly PlannedStep[];
  readonly json: Record<string, unknown>;
  /** How many files the undone command has moved. Each has two steps. */
  readonly moved?: number | undefined;
  /** Present to name new public files even in a ring without a site folder. */
  readonly opensNew?: true;
}

/** Prints the steps that would be done, and the server's verdict. */
export async function printSteps(
  context: CommandContext,
  { steps, json, moved, opensNew, skipsRefused }: PlanOutput & { readonly skipsRefused?: boolean },
): Promise<Outcome> {
  const counts = { restored: 0, deleted: 0 };
  const shown = shownSteps(steps);
  const failures = shown.flatMap((step) => obstacleTo(step) ?? []).map(describeFailure);
  const exitCode = exitCodeOf(failures, shown.length);
  const files = shown.map((step) => {
    const { item, to } = step;
    const name = placeOf(item) ?? item;
    const obstacle = obstacleTo(step);
    if (obstacle !== undefined) {
      context.print(obstacle.message);
      return { name, error: failureJson(describeFailure(obstacle)) };
    }
    counts[to === undefined ? "deleted" : "restored"]++;
    context.print(to === undefined ? `would delete ${name}` : `would restore ${describeRestored(to, name)}`);
    return to === undefined ? { name, deleted: true } : { name, size: to.size, stamp: to.stamp };
  });
  context.print(summary({ ...counts, moved, shown, isPlan: true }));
  const status = await context.status();
  const verdict = await judge(context, possibleSteps(steps));
  const { refusal, code, args } = verdict;
  if (skipsRefused && refusal !== undefined) {
    context.warn(`The ring would skip some files, and restore any others, also into public folders. ${refusal}`);
    const gains = reportGains(context, verdict, { isDone: false });
    return { exitCode, json: { ...json, dryRun: true, files, refusal, ...pickCode({ code, args }), ...gains } };
  }
  const foreseen = reportVerdict(context, { ...verdict, opensNew: opensNew ?? status.site !== undefined });
  return { exitCode, json: { ...json, dryRun: true, files, ...foreseen } };
}

/** Why a step cannot be done; `undefined` if it can. */
export function obstacleTo({ item, changed, lost, moved }: PlannedStep): RingError | undefined {
  const name = quoteText(item);
  if (moved) {
    const text = lost
      ? "it may be the only copy of a file that cannot be restored; you can move or delete it"
      : "it was moved out of a bucket, and is the only copy; to undo that, move it back with `ring move`";
    return new RingError("conflict", `${name} stays as it is: ${text}`);
  }
  if (changed) {
    return new RingError("conflict", `${name} stays as it is: it was changed again since then`);
  }
  if (!lost) return undefined;
  return new RingError("notFound", `${name} cannot be restored: this server has no version of it from that time`);
}

/** Names the other servers after a version was not found: each drops versions by its own space. */
async function suggestOtherServers(context: CommandContext): Promise<void> {
  const { id, members } = await context.status();
  const others = members.filter((member) => member.id !== id && member.status === "alive");
  if (others.length === 0) return;
  const flags = others.map(({ address }) => flagsOfServer(address));
  context.warn(`A server with more disk space may still have that version. To ask it, add ${flags.join(", or ")}`);
}

/** The name of a file with its size, or the name of a folder. */
function describeRestored({ size }: { readonly size: number }, name: string): string {
  return isFolderName(name) ? name : `${name} ${sizeText(size)}`;
}

function summary(
  { isPlan = false, shown, ...counts }:
    & Pick<PlanOutput, "moved">
    & { restored: number; deleted: number; shown: readonly PlannedStep[]; isPlan?: boolean },
): string {
  const noun = shown.some(({ item }) => isMarker(item)) ? "folder" : "file";
  const moved = Math.min(counts.moved ?? 0, counts.restored, counts.deleted);
  const [restored, deleted] = [counts.restored - moved, counts.deleted - moved];
  const [toRestore, toDelete] = isPlan ? ["to restore", "to delete"] : ["restored", "deleted"];
  const parts = [
    ...(moved === 0 ? [] : [`${countText(moved, "file")} ${isPlan ? "to move" : "moved"} back`]),
    ...(restored === 0 ? [] : [`${countText(restored, noun)} ${toRestore}`]),
    ...(deleted === 0 ? [] : [`${countText(deleted, noun)} ${toDelete}`]),
  ];
  return parts.join(", ") || "nothing to do";
}

/** The steps for `send`, without those that have an obstacle. */
export function possibleSteps(steps: readonly PlannedStep[]): readonly Step[] {
  return steps.filter((step) => obstacleTo(step) === undefined).map(stepOf);
}

/** The step for `send`. The servers have the older versions, so no content is sent. */
function stepOf({ item: name, replaces, to, more }: PlannedStep): Step {
  return to === undefined
    ? { type: "delete", name, replaces, ...optional("more", more) }
    : { type: "restore", name, replaces, version: to };
}

const fullText =
  "Nothing was changed, and the older versions stay: delete other files, or give the server more disk space " +
  "(--max-bytes, or a larger disk), and run this again";

/** Carries out the steps of a plan. Files that others have changed since then stay, and are named. */
export async function carryOut(
  context: CommandContext,
  { steps, json, moved, mode = "together", yes, earlier, ...options }:
    & Partial<Pick<SendOptions, "status" | "deploy" | "mode">>
    & { readonly yes: boolean | undefined; readonly earlier?: string | undefined }
    & PlanOutput,
): Promise<Outcome> {
  const tally = new Tally(context);
  const { files, failures } = tally;
  const counts = { restored: 0, deleted: 0 };
  for (const step of steps) {
    const obstacle = obstacleTo(step);
    if (obstacle !== undefined) tally.fail({ name: step.item }, obstacle);
  }
  if (steps.some(({ lost }) => lost)) await suggestOtherServers(context);
  const open = possibleSteps(steps);
  const shown = shownSteps(steps);
  const showsFolders = shown.some(({ item }) => isMarker(item));
  const [places, ruled] = [open.map(({ name }) => name).filter((name) => !isMarker(name)), ruledFolders(open)];
  const status = options.status ?? await context.status();
  const opensNew = options.opensNew ?? status.site !== undefined;
  const question = { places, ruled, opensNew, before: await askReaders(context, [...places, ...ruled]) };
  const verdict = await judge(context, open, { onlyGains: ruled.length === 0 && earlier === undefined });
  confirmReaders(context, verdict, { yes, isMoved: earlier !== undefined });
  const results = send(context, open, { ...options, mode, report: context });
  try {
    for await (const result of tally.attempted(results)) {
      const { step } = result;
      const name = placeOf(step.name) ?? step.name;
      if (isMarker(step.name) && !showsFolders) continue;
      if (result.type === "failed") {
        if (!isGone(result)) tally.fail({ name }, result.error);
      } else if (step.type === "restore") {
        const { size, sha256 } = step.version;
        context.print(`restored ${describeRestored(step.version, name)}`);
        files.push({ name, size, sha256, stamp: result.answer.stamp });
        counts.restored++;
      } else {
        context.print(`deleted ${name}`);
        files.push({ name, deleted: true, stamp: result.answer.stamp });
        counts.deleted++;
      }
    }
  } catch (error) {
    if (lacksSpace(codeOfError(error))) context.warn(fullText);
    const isRefused = error instanceof RingError && error.kind === "conflict" && !(error instanceof ChangedError);
    if (!isRefused || mode !== "whole" || options.deploy === undefined) throw error;
    tally.fail({ name: options.deploy.folder }, error);
  }
  const hasChanged = counts.restored + counts.deleted > 0;
  if (hasChanged || steps.length === 0) context.print(summary({ ...counts, moved, shown }));
  if (!hasChanged) {
    context.warn(
      failures.some(lacksSpace)
        ? fullText
        : "Nothing was changed. `ring log` shows all commands: `ring undo` and --at take their IDs",
    );
  }
  const passwords = hasChanged && { ...reportOlderPasswords(context, verdict), ...reportGains(context, verdict) };
  const outcome = { exitCode: tally.exitCodeFor(shown.length), json: { ...json, files, ...passwords } };
  const names = files.flatMap(({ name, error }) => typeof name === "string" && error === undefined ? [name] : []);
  return await printLastLines(context, { outcome, names, isGone: counts.restored === 0, hasChanged, question });
}
