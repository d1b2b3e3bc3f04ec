/** `ring backup`: makes a local folder equal to the ring (`lib/sync/backup/backup.ts`). */
import { makeBackup } from "../../sync/backup/backup.ts";
import { planBackup } from "../../sync/backup/backup_plan.ts";
import { reportBackup } from "../../sync/backup/backup_report.ts";
import { LocalError } from "../../sync/local_error.ts";
import { numberText, sizeText } from "../../sync/words.ts";
import { exitCode } from "../errors.ts";
import type { ClientAction } from "../flags/client_actions.ts";
import type { ClientContext, Outcome } from "./client_context.ts";
import { printPlanned } from "./dry_run.ts";
import { Tally } from "./tally.ts";

/** Makes a backup, and prints its last line. */
export async function backUp(
  context: ClientContext,
  { folder, keep, yes, dryRun }: ClientAction & { type: "backup" },
): Promise<Outcome> {
  const { secret } = await context.connectOptions();
  if (secret?.user !== undefined) {
    throw new LocalError(
      "A backup needs the ring's secret, as a key does not see everything. To download what it " +
        "sees: ring get FOLDER/ -o PATH",
    );
  }
  if (dryRun) {
    const { wanted, deleted } = await planBackup(context, { folder, keep });
    const planned = printPlanned(context, [
      ...wanted.map(({ name, size }) => ({ type: "get", name, size } as const)),
      ...deleted.map((name) => ({ type: "delete", name } as const)),
    ]);
    return { exitCode: exitCode.done, json: { command: "backup", folder, ...planned } };
  }
  const tally = new Tally(context);
  // A user at a terminal sees a failure there, and its cause may be a typing error.
  const report = async (failure?: string) => {
    if (failure === undefined || !Deno.stderr.isTerminal()) {
      await reportBackup(context, { folder, failure });
    }
  };
  const backup = await makeBackup(context, { folder, keep, yes, tally }).catch(async (error) => {
    if (error instanceof LocalError) await report(context.explain(error));
    throw error;
  });
  const { failures: { length: failed }, doneCount: got } = tally;
  await report(failed === 0 ? undefined : `${numberText(failed)} of its files could not be saved`);
  const { bytes, deleted } = backup;
  const same = backup.fileCount - got - failed;
  const counts = [
    `${numberText(got)} new or changed (${sizeText(bytes)})`,
    `${numberText(deleted.length)} deleted`,
    `${numberText(same)} unchanged`,
    ...(failed === 0 ? [] : [`${numberText(failed)} missing`]),
  ];
  context.print(`${backup.folder}: ${counts.join(", ")}`);
  return {
    exitCode: failed === 0 ? exitCode.done : exitCode.failed,
    json: { command: "backup", folder: backup.folder, files: tally.files, deleted, same },
  };
}
