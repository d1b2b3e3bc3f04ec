/** `ring publish` of a deploy: makes the files of a site as they were then. The server plans and makes the change. */
import type { RingClient } from "../../client/client.ts";
import { describeOthers } from "../../status/deploy_sentences.ts";
import type { CountedFiles, RollbackAnswer } from "../../protocol/requests.ts";
import { countText, numberText } from "../../runtime/counts.ts";
import { askReaders, ruledFolders } from "../../sync/access/readers_report.ts";
import { confirmExempted } from "../../sync/deploy/exempted_files.ts";
import { reportGains, reportOlderPasswords, reportVerdict } from "../../sync/send/judge.ts";
import type { Caution } from "../command.ts";
import type { CommandContext, JsonFields, Outcome } from "../context.ts";
import { printLastLines } from "../steps/last_lines.ts";
import { confirmReaders, warnKeyOfOlderHeaders } from "./restore_steps.ts";

/** Makes the deploy `id` live again, in one new deploy. */
export async function rollBack(
  context: CommandContext,
  { id, yes, dryRun }: Caution & { id: string },
): Promise<Outcome> {
  await context.useProxy();
  const status = await context.status();
  context.beginCommand(`publish ${id}`, { type: "deploy" });
  const plan = await context.askPast((client) => client.rollBack(id, { dryRun: true }));
  const { folder, verdict = {} } = plan;
  const opensNew = status.site !== undefined;
  if (dryRun) {
    const json = printChanges(context, { id, answer: plan, dryRun });
    for (const line of describeOthers(plan)) context.warn(line);
    await warnKeyOfOlderHeaders(context, plan.put.names);
    return { json: { ...json, dryRun, ...reportVerdict(context, { ...verdict, opensNew }) } };
  }
  const names = [...plan.put.names, ...plan.deleted.names];
  const files = names.map((name) => ({ name }));
  // The answer to a large rollback names only some of its files.
  const hasAllNames = names.length === plan.put.count + plan.deleted.count;
  const [places, ruled] = hasAllNames ? [names, ruledFolders(files)] : [[folder], [folder]];
  // No question comes before a refusal.
  if (verdict.refusal === undefined) {
    for (const line of describeOthers(plan)) context.warn(line);
    confirmReaders(context, verdict, { yes });
    await confirmExempted(context, { files, status, yes, judge: () => Promise.resolve(verdict) });
  }
  const question = { places, ruled, opensNew, before: await askReaders(context, [...places, ...ruled]) };
  const request = (client: RingClient) => client.rollBack(id);
  const answer = await context.askPast((client) => context.repeat(client, { request, isIdempotent: false }));
  const json = printChanges(context, { id, answer, dryRun });
  const hasChanged = answer.put.count + answer.deleted.count > 0;
  await warnKeyOfOlderHeaders(context, answer.put.names);
  const warned = hasChanged &&
    { ...reportOlderPasswords(context, answer.verdict ?? verdict), ...reportGains(context, verdict) };
  return await printLastLines(context, {
    outcome: { json: { ...json, ...warned } },
    names: [folder],
    deploy: { folder, isSite: true },
    hasChanged,
    question,
  });
}

/** Prints the files of a rollback, and a summary. Returns the properties for `--json`. */
function printChanges(
  context: CommandContext,
  { id, answer, dryRun }: { readonly id: string; readonly answer: RollbackAnswer; readonly dryRun: boolean },
): JsonFields {
  const { folder, label, put, deleted, copies, stamp } = answer;
  const printFiles = (verb: string, { count, names }: CountedFiles) => {
    for (const name of names) context.print(`${verb} ${name}`);
    if (count > names.length) context.print(`${verb} ${countText(count - names.length, "more file")}`);
  };
  printFiles(dryRun ? "would put" : "put", put);
  printFiles(dryRun ? "would delete" : "deleted", deleted);
  const [putText, deletedText] = [put.count, deleted.count].map(numberText);
  const counts = dryRun ? `${putText} to put, ${deletedText} to delete` : `${putText} put, ${deletedText} deleted`;
  const servers = copies === undefined ? "" : `, ${countText(copies, ["copy", "copies"])}`;
  const summary = put.count + deleted.count === 0 ? "the site has these files already" : counts + servers;
  context.print(`${id}${label === undefined ? "" : ` (${label})`}: ${summary}`);
  const files = { files: put.names.map((name) => ({ name })), deleted: deleted.names };
  const others = { purged: answer.purged?.names, kept: answer.kept?.names, keptCount: answer.kept?.count };
  return { id, folder, label, ...files, ...others, putCount: put.count, deletedCount: deleted.count, copies, stamp };
}
