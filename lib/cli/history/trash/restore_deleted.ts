/** `ring restore --deleted`: brings deleted files back, each as it was last. It replaces and deletes nothing. */
import { RingError } from "../../../client/ring_error.ts";
import { planUndelete } from "../../../files/trash/trash.ts";
import { optional } from "../../../protocol/field.ts";
import { namesText, quoteText } from "../../../protocol/records/name.ts";
import { isLog } from "../../../file_kinds/sqlite_files.ts";
import type { DeletedFile } from "../../../protocol/requests.ts";
import { pageRecordsMax } from "../../../ring/file_record.ts";
import { countText } from "../../../runtime/counts.ts";
import { mayAsk } from "../../../runtime/question.ts";
import { formatTime } from "../../../sync/past_time.ts";
import { shellWord } from "../../../sync/words.ts";
import type { CommandContext, Outcome } from "../../context.ts";
import { resolveTime } from "../command_time.ts";
import { carryOut, confirmPublic, possibleSteps, printSteps, type TrashSource } from "../restore_steps.ts";
import { showUndoEstimate } from "../undo_progress.ts";
import { filesText, judge, mergeFiles } from "../../../sync/send/judge.ts";
import { deletedJson } from "./list_deleted.ts";
import { downloadCommand, findPlace, readTrash } from "./read_trash.ts";
import { wayOfKeys, withWhereabouts } from "./whereabouts.ts";

/** How many commands for downloads are printed. */
const namedMax = 10;

/** Brings back a deleted file, or those of a folder. */
export async function restoreDeleted(
  context: CommandContext,
  { name, since, dryRun, yes }: TrashSource,
): Promise<Outcome> {
  await context.useProxy();
  const began = performance.now();
  const retry = (at: string) => `ring restore ${shellWord(name)} --deleted ${at} --dry-run`;
  const { prefix, time, status } = await context.askPast(async (client) => ({
    prefix: await findPlace(client, name),
    time: since === undefined ? undefined : await resolveTime(client, since, { retry }),
    status: await client.status(),
  }));
  const trash = await readTrash(context, { command: "restore", prefix, ...optional("since", time) });
  const [files, { others }] = [[...trash.files, ...trash.folders], trash];
  nameOthers(context, { prefix, others });
  if (files.length === 0 && others.length > 0) {
    throw new RingError(
      "notFound",
      `Cannot restore ${quoteText(name)}: other files now have the names of all its deleted files`,
    );
  }
  if (files.length === 0) throw await explainNone(context, { name, time });
  const planMs = performance.now() - began;
  const { steps, skipped } = planUndelete(files, prefix);
  if (skipped[0] !== undefined) {
    context.warn(
      "Rule files such as _headers, and compressed copies, stay deleted, as they would affect other " +
        `files${namesText(skipped)}. ` +
        `To get one back: ring restore ${shellWord(skipped[0])} --deleted`,
    );
  }
  const json = { name, skipped, others: others.map(deletedJson) };
  // A database and its logs come back together, or not at all.
  const mode = steps.some(({ item }) => isLog(item)) ? "whole" : "together";
  const { secret } = await context.connectOptions();
  if (secret?.user !== undefined) {
    throw new RingError("forbidden", `Cannot restore ${quoteText(name)} with a key: use ${wayOfKeys}`);
  }
  if (dryRun) return await printSteps(context, { steps, json, opensNew: true, skipsRefused: mode === "together" });
  // Without a secret, no file is private, and everybody can restore it: a refusal would guard nothing.
  if (secret === undefined ? mayAsk({ yes }) : !yes) {
    const { refusal, opened, added } = await judge(context, possibleSteps(steps));
    const shown = mergeFiles(opened, added);
    if (refusal !== undefined) confirmPublic(`${refusal}. Any other files come back, also into public folders`);
    else if (shown.count > 0) confirmPublic(`Everybody could then read ${filesText(shown)}`);
  }
  context.beginCommand(`restore ${prefix || "/"} --deleted`, { type: "restore" });
  using _ = steps.length > pageRecordsMax ? showUndoEstimate(context, planMs, "restore") : undefined;
  return await carryOut(context, { steps, json, status, mode, opensNew: true, yes });
}

/** Names the deleted files that stay in the trash, each with the command that downloads it. */
function nameOthers(
  context: CommandContext,
  { prefix, others }: { prefix: string; others: readonly DeletedFile[] },
): void {
  if (others.length === 0) return;
  context.warn(`Not restored: ${countText(others.length, "deleted file")} whose name was used again. To download:`);
  for (const file of others.slice(0, namedMax)) context.warn(`  ${downloadCommand(file)}`);
  if (others.length > namedMax) context.warn(`For the rest: ring list ${shellWord(prefix || "/")} --deleted`);
}

function explainNone(
  context: CommandContext,
  { name, time }: { name: string; time: number | undefined },
): Promise<unknown> {
  const reason = time !== undefined
    ? `nothing of that name was deleted since ${formatTime(time)}`
    : isLog(name)
    ? "the log of a database comes back only with its deleted database"
    : "`ring list --deleted` has no such file or folder";
  const error = new RingError("notFound", `Cannot restore ${quoteText(name)}: ${reason}`);
  return context.ask((client) => withWhereabouts(client, { name, error }));
}
