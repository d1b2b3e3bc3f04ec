/**
 * `ring restore NAME --from FOLDER`: brings files back from a backup (`lib/features/backup/`), with their types, dates,
 * permissions and metadata:
 *
 * 1. It reads the files of the backup, and leaves out those that are damaged. It names the files that are newer in the
 *    ring, and asks whether to replace them.
 * 2. The ring (`lib/features/backup/backup_privacy.ts`) and private folders become private, and so do newer files whose
 *    password the backup removes.
 * 3. The files are uploaded, and become live at one moment.
 * 4. Empty folders, the properties of WebDAV, and the domains follow (`../restored_sites.ts`).
 *
 * No file gets more readers than it had in the backup, and nothing is opened that is private in the ring. Files that
 * are as in the backup already, and those that are not in it, stay as they are. Only the later logs of a restored
 * database are deleted (`restore_plan.ts`).
 */
import { join } from "node:path";
import type { RingClient } from "../../../client/client.ts";
import { optional } from "../../../protocol/field.ts";
import { isPublished } from "../../../protocol/internal_files/privacy.ts";
import { factOf, withFacts } from "../../../protocol/records/facts.ts";
import { quoteText } from "../../../protocol/records/name.ts";
import { databaseOf } from "../../../file_kinds/sqlite_files.ts";
import { countText, numberText, sizeText } from "../../../runtime/counts.ts";
import { forEachAtOnce } from "../../../runtime/pool.ts";
import { askYesNo, mayAsk } from "../../../runtime/question.ts";
import { askBeforeRules } from "../../../sync/access/readers_report.ts";
import { checkRestored, chooseRestored, leaveOut, openBackup, unitOf } from "../restore_plan.ts";
import type { BackedFile } from "../../../sync/folder/backup_list.ts";
import { planRestoredPrivacy } from "../backup_privacy.ts";
import { readBackupReaders } from "../../../sync/folder/backup_readers.ts";
import { assertConsent } from "../../../sync/consent.ts";
import { putText } from "../../../sync/ring_files.ts";
import { judge, reportGains, reportOlderPasswords, reportVerdict } from "../../../sync/send/judge.ts";
import { sendAll } from "../../../sync/send/send.ts";
import { type Deletion, stepOfLine, type Upload } from "../../../sync/send/step.ts";
import type { CommandContext, Outcome } from "../../../cli/context.ts";
import { printLastLines } from "../../../cli/steps/last_lines.ts";
import { Uploads } from "../../../cli/steps/uploads.ts";
import { type BackupSource, confirmReaders } from "../../../cli/history/restore_steps.ts";
import { noSites, planRestoredSites } from "../restored_sites.ts";

/** How many of the internal files are stored at the same time. */
const ownAtOnce = 64;

/** Brings back a file, a folder, or everything (`/`). */
export async function restoreBackup(
  context: CommandContext,
  { name, folder: given, dryRun, yes }: BackupSource,
): Promise<Outcome> {
  // Fails early if the secret or the certificates cannot be read.
  const { secret } = await context.connectOptions();
  const { folder, backed } = await openBackup(given, context);
  const { chosen, status } = await context.ask(async (client) => ({
    chosen: await chooseRestored(client, { backed, name, folder }),
    status: await client.status(),
  }));
  // A dry run also tests the backup.
  const checked = dryRun ? chosen.all : chosen.files;
  const { clashes } = chosen;
  const failures = await checkRestored(context, { folder, files: checked, mounts: status.mounts, clashes });
  const damaged = new Set(failures.map(({ path }) => path));
  const readersOf = readBackupReaders(folder, backed);
  const mayClose = name === "/" && secret !== undefined && secret.user === undefined;
  const privacy = planRestoredPrivacy(backed, {
    status,
    mayClose,
    presentCount: chosen.all.filter(({ name }) => chosen.replacedBy(name) !== "").length,
    unmarked: chosen.all.filter((file) => readersOf(file)?.isPrivate !== true && factOf(file, "acl") !== "private"),
  });
  const sites = mayClose ? await context.ask((client) => planRestoredSites(client, { backed, status })) : noSites;
  const whole = leaveOut(chosen, ({ path }) => damaged.has(join(folder, path)));
  const units = new Set(whole.map(({ name }) => unitOf(name, chosen.databases)));
  const newer = [...chosen.newer].filter((name) => units.has(unitOf(name, chosen.databases)));
  for (const name of newer) {
    context.warn(`${quoteText(name)} is newer in the ring than in the backup: restoring it replaces the newer version`);
  }
  const keepsNewer = newer.length > 0 && !yes && !dryRun && !mayReplace(newer);
  const files = leaveOut({ ...chosen, files: whole }, ({ name }) => keepsNewer && chosen.newer.has(name));
  const restored = new Set(files.map(({ name }) => unitOf(name, chosen.databases)));
  const deletions = chosen.laterLogs.filter((log) => restored.has(databaseOf(log)))
    .map((name): Deletion => ({ type: "delete", name, replaces: chosen.replacedBy(name) }));
  const taskOf = (file: BackedFile) => {
    const { name, path, size, contentType, modified, more } = file;
    const facts = { contentType, modified, ...optional("more", more) };
    return { name, path: join(folder, path), size, replaces: chosen.replacedBy(name), facts };
  };
  const tasks = files.map(taskOf);
  const same = chosen.all.length - chosen.files.length;
  const uploads = new Uploads(context);
  uploads.reportFound({ files: [], wrong: [], skipped: [], excluded: [], failures, places: chosen.places });
  const conclude = (summary: (putCount: number) => string) => {
    const { json, ...outcome } = uploads.conclude(checked.length, { summary });
    return {
      ...outcome,
      json: { ...json, name, from: folder, same, ...(newer.length > 0 && { newer }) },
    };
  };
  const { true: markers = [], false: others = [] } = Object.groupBy(
    chosen.own,
    (file) => `${factOf(file, "acl") !== undefined}` as const,
  );
  const lines = markers.map(({ name, sha256, size, contentType, modified, more }) => {
    return { name, sha256, size, contentType, modified, ...optional("more", more), replaces: chosen.replacedBy(name) };
  });
  const closing = [...privacy.lines, ...lines];
  const steps = files.map((file): Upload => {
    const { facts, ...task } = taskOf(file);
    const fields = { ...facts, more: withFacts(file.more, { restores: {} }) };
    return { type: "upload", ...task, fields, ...optional("readers", privacy.readersOf(file) ?? readersOf(file)) };
  });
  const unmarking = sites.unmarking.map(stepOfLine);
  const bringsRules = steps.some(({ name }) => name === sites.rulesName);
  const first = [...closing.map(stepOfLine), ...bringsRules ? [] : unmarking];
  const all = [...bringsRules ? unmarking : [], ...steps, ...deletions];
  const judgeAll = () => uploads.judge([...first, ...all], { mode: "whole", status });
  // The user has not named the public folders then.
  const opensNew = name === "/" && status.site !== undefined;
  if (dryRun) {
    for (const { name, size } of tasks) {
      context.print(`would restore ${name} ${sizeText(size)}`);
    }
    for (const { name } of deletions) context.print(`would delete ${name}`);
    const outcome = conclude(() =>
      `${folder}: ${numberText(tasks.length)} to restore, ${numberText(same)} unchanged, ` +
      `${numberText(damaged.size)} damaged`
    );
    const verdict = { ...await judgeAll(), opensNew };
    return { ...outcome, json: { ...outcome.json, dryRun: true, files: tasks, ...reportVerdict(context, verdict) } };
  }
  context.beginCommand(`restored ${name} from ${folder}`, { type: "restoreBackup" });
  const question = await askBeforeRules(context, tasks);
  const verdict = question.ruled?.length ? await judgeAll() : await judge(context, steps, { onlyGains: true });
  confirmReaders(context, verdict, { yes });
  const added = tasks.filter(({ name, replaces }) => opensNew && replaces === "" && isPublished(status, name));
  // First, so that no private file is public for a moment.
  await sendAll(context, first, { mode: "whole", status, report: context });
  for (const remark of [privacy.remark, sites.remark]) if (remark !== undefined) context.remark(remark);
  await uploads.change(all, { path: folder, mode: "whole", status });
  const putOwn = (client: RingClient) =>
    forEachAtOnce([...others, ...sites.records], {
      atOnce: ownAtOnce,
      act: ({ name, text, contentType, modified }) => putText(client, name, { text, contentType, modified }),
    });
  if (!uploads.canRetry) await context.ask(putOwn);
  const left = keepsNewer ? `, ${numberText(newer.length)} newer in the ring` : "";
  const outcome = conclude((putCount) =>
    `${folder}: ${numberText(putCount)} restored, ${numberText(same)} unchanged${left}`
  );
  const { putNames: names, hasReplaced } = uploads;
  const passwords = names.length > 0 && { ...reportOlderPasswords(context, verdict), ...reportGains(context, verdict) };
  return await printLastLines(context, {
    outcome: { ...outcome, json: { ...outcome.json, ...passwords } },
    names,
    hasReplaced,
    question: { ...question, opensNew, places: added.map(({ name }) => name) },
  });
}

/** Asks whether to replace newer files. Enter skips them. A script would not notice that, so it is refused. */
function mayReplace({ length }: readonly string[]): boolean {
  const files = countText(length, "newer file");
  const question = `Replace ${files}? If not, only the others are restored.`;
  if (mayAsk()) return askYesNo(question);
  assertConsent(question, {
    refusal: `Nothing was restored, as this would replace ${files}`,
    other: "name only the files or folders to restore",
  });
  return true;
}
