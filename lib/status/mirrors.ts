/** Describes mirrors, their events, and backups in words: for the page, `ring status`, and `--notify`. */
import { type Coded, hasCode } from "../protocol/codes.ts";
import { troubleOf } from "../protocol/internal_files/backup_states.ts";
import type { ListedBackup, ListedEvent, ListedMirror } from "../protocol/internal_files/mirror_list.ts";
import { countText } from "../runtime/counts.ts";
import type { State } from "./state.ts";
import { formatPast } from "./units.ts";

type StuckFile = ListedMirror["stuck"][number];

/** The computer of a mirror or a backup; or else its host name, and its key. */
export function nameMirror({ machine, computer, key }: Pick<ListedMirror, "machine" | "computer" | "key">): string {
  return key === undefined ? computer ?? machine : `${machine} (key ${key})`;
}

/** For example `up to date`, or `last seen today at 07:43`. */
export function describeMirror(mirror: ListedMirror): string {
  if (mirror.unsent === undefined) return describeProgress(mirror);
  const { count, names } = mirror.unsent;
  const named = [...names, ...count > names.length ? ["…"] : []].join(", ");
  return `${describeProgress(mirror)}; ${countText(count, "ignored file")} only there, never sent: ${named}`;
}

function describeProgress({ state, waiting, stuck, stuckCount, seenAt, folderGoneAt }: ListedMirror): string {
  if (folderGoneAt !== undefined) return `its folder is gone, noticed ${formatPast(folderGoneAt)}`;
  const word = stuck.length > 0 && stuck.every(isAboutMissingFile) ? "missing" : "stuck";
  const counts = [
    ...(waiting === 0 ? [] : [`${countText(waiting, "file")} to transfer`]),
    ...(stuckCount === 0 ? [] : [`${stuckCount.toLocaleString("en")} ${word}`]),
  ];
  switch (state) {
    case "current":
      return "up to date";
    case "behind":
    case "stuck":
      return ["behind", ...counts].join(", ");
    case "away":
      return [`last seen ${formatPast(seenAt)}`, ...counts].join(", ");
  }
}

/** Whether a mirror waits for a file because it is missing. */
export function isAboutMissingFile(file: Coded): boolean {
  return hasCode(file, "missing", "onlyInMirror");
}

/** Whether the folder of a mirror has the content of a missing file. */
export function isHeldByMirror(file: StuckFile): boolean {
  return hasCode(file, "onlyInMirror");
}

/** A line for each stuck file. */
export function describeStuck({ stuck, stuckCount }: ListedMirror): string[] {
  // deno-lint-ignore ring/no-text-match -- Only the wording depends on this.
  const lines = stuck.map(({ name, reason }) => reason.includes(name) ? reason : `${name}: ${reason}`);
  const more = stuckCount - stuck.length;
  return more > 0 ? [...lines, `and ${more.toLocaleString("en")} more`] : lines;
}

/** An event with its time and the name of its first file, for the owner. */
export function describeEvent(event: ListedEvent): string {
  const { title, advice } = wordsOf(event);
  const more = event.count > 1 ? " and others" : "";
  return `${title} ${formatPast(event.at)}: ${event.name}${more}. ${advice}`;
}

/** An event for a webhook. It names no file and no folder: others may read these messages. */
export function describeForWebhook(event: ListedEvent): State {
  const { title, advice } = wordsOf(event);
  return { tone: "late", title, why: [`${advice}. For the names: `, { code: "ring status" }] };
}

function wordsOf(event: ListedEvent): { title: string; advice: string } {
  const mirror = `The mirror on ${nameMirror(event)}`;
  const files = countText(event.count, "file");
  switch (event.type) {
    case "conflict":
      return {
        title: `${mirror} found ${countText(event.count, "conflict")}`,
        advice: 'The other change is kept as a conflict copy, with "conflict" in its name',
      };
    case "deletion":
      return { title: `${mirror} deleted ${files}`, advice: `To undo this: ring undo ${event.command ?? "ID"}` };
    case "revert":
      return {
        title: `${mirror} replaced ${files} with older versions`,
        advice: `To undo this: ring undo ${event.command ?? "ID"}`,
      };
    case "exposure":
      return {
        title: `${mirror} may have made ${files} public`,
        advice: "A private file was moved or copied to a public path. To make it private, move it to a private folder",
      };
  }
}

/**
 * For example `complete today at 02:00`, with the reason of a failure.
 *
 * @param now milliseconds since 1970
 */
export function describeBackup(backup: ListedBackup, now: number): string {
  const { doneAt, triedAt, failure } = backup;
  const never = failure === undefined ? `installed ${formatPast(triedAt, now)}, not run yet` : "never complete";
  const done = doneAt === undefined ? never : `last complete ${formatPast(doneAt, now)}`;
  const late = troubleOf(backup, now) === "late" ? "late, " : "";
  if (backup.held !== undefined) return `${late}${done}; ${failure}`;
  return late + done + (failure === undefined ? "" : `; failed ${formatPast(triedAt, now)}: ${failure}`);
}
