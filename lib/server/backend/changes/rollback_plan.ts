/**
 * Plans the change that makes a deploy live again: each of its files gets the content that it had
 * (`deploy_content.ts`), and the files that later deploys of its folder have added are deleted. Other files stay.
 */
import { findProtection } from "../../../files/access/listed_readers.ts";
import { decodeNotes, isLocked } from "../../../files/access/password_notes.ts";
import { rulesAfter } from "../../../files/access/readers.ts";
import type { Files, Refused } from "../../../files/backend.ts";
import { stepTo } from "../../../files/versions/past_steps.ts";
import { lineOfStep } from "../../../protocol/change_list.ts";
import { isHeadersFile, namesText } from "../../../protocol/records/name.ts";
import type { CountedFiles, PlannedStep } from "../../../protocol/requests.ts";
import { exists, type FileRecord } from "../../../ring/file_record.ts";
import type { Stamp } from "../../../ring/stamp.ts";
import { countText } from "../../../runtime/counts.ts";
import { DeployContent, historiesIn } from "./deploy_content.ts";
import type { DeployRecord } from "./deploy_records.ts";

interface Rollback {
  readonly target: DeployRecord;
  /** All deploys of its folder, the newest first. */
  readonly deploys: readonly DeployRecord[];
  /** For a key: what was replaced or deleted before this stamp does not come back. */
  readonly keyFrom?: Stamp | undefined;
}

export interface RollbackPlan {
  readonly steps: readonly PlannedStep[];
  /** The files of the deploy that are left out, as the owner has purged them. */
  readonly purged: readonly string[];
  /** The files that stay in the folder, and are not the deploy's. */
  readonly kept: readonly string[];
}

/** The plan of a rollback, or why the ring cannot show exactly that deploy. */
export async function planRollback(
  backend: Files,
  { target, deploys, keyFrom = "" }: Rollback,
): Promise<RollbackPlan | Refused> {
  const content = new DeployContent(target, { deploys, past: backend.past });
  const [steps, own, kept]: [PlannedStep[], FileRecord[], string[]] = [[], [], []];
  for await (const history of historiesIn(backend, target.folder)) {
    const [found, { name, records, records: [now] }] = [content.add(history), history];
    const then = found === "purged" ? undefined : found;
    if (content.isOfSite(then)) own.push(then);
    else if (found === "purged" || !content.isOfSite(now)) {
      if (exists(now)) kept.push(name);
      continue;
    }
    const step = stepTo(then, now);
    if (step === undefined) continue;
    const end = records.findLast(({ stamp }) => stamp > (step.to?.stamp ?? stamp));
    if (end !== undefined && end.stamp <= keyFrom) {
      return { status: 403, error: `A file of the deploy ${target.id} was changed before this key was made` };
    }
    steps.push(step);
  }
  const { gone, purged } = content;
  if (gone.count > 0) return { status: 410, error: describeGone(target, gone) };
  const opened = purged.some(isHeadersFile) ? await findOpened(backend, { target, own, steps }) : [];
  if (opened.length === 0) return { steps, purged, kept };
  const error = `The _headers of the deploy ${target.id} was purged, so everybody could read ` +
    `${countText(opened.length, "protected file")}${namesText(opened)}. First deploy a _headers with the password`;
  return { status: 409, error };
}

function describeGone({ id }: DeployRecord, { count, names }: CountedFiles): string {
  const which = names.length > count ? `, among these${namesText(names)}` : namesText(names, count);
  return `This server no longer has ${countText(count, "file")} of the deploy ${id}${which}. Deploy that build again`;
}

/** The files that had a password at a deploy, and would have none after these steps. */
async function findOpened(
  backend: Files,
  { target, own, steps }: Pick<Rollback, "target"> & Pick<RollbackPlan, "steps"> & { own: readonly FileRecord[] },
): Promise<readonly string[]> {
  const notes = decodeNotes(backend.server.passwordNotes).filter(({ stamp }) => stamp <= target.stamp);
  const rules = await rulesAfter(backend, steps.filter(({ item }) => isHeadersFile(item)).map(lineOfStep));
  const opened: string[] = [];
  // Without any rule, exactly the files that had a password would be locked.
  for (const { name } of own.filter((file) => isLocked(file, { notes, depth: -1, isInForce: () => false }))) {
    if (await findProtection(name, { backend, rules }) === undefined) opened.push(name);
  }
  return opened;
}
