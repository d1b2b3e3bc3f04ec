/** Plans a deploy from what `observe.ts` has seen. It uses no disk, network or clock, and prints nothing. */
import type { ReaderMap } from "../../client/reader_map.ts";
import { isPage } from "../../files/change_order.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { isWithin } from "../../protocol/records/name.ts";
import { findMissing, isDrasticDeletion, type NamedRecord, planSync, type SyncPlan, type SyncSides } from "../plan.ts";
import { type Copy, isDeletion, isUpload } from "../send/step.ts";
import { only } from "../shared_lists.ts";
import type { Observed, WantedDeploy } from "./observe.ts";
import { planRemembering, spareRule } from "./spared_files.ts";

/**
 * How long a watched folder must be unchanged before a sync, in milliseconds: before one that only uploads, one that
 * also deletes, one that deletes pages or most files, and one that deletes while a program is still writing a file.
 * Programs that build a site delete the old one first.
 */
export const restMs = { upload: 200, deletion: 2000, drastic: 10_000, writing: 60_000 };

export interface DeployPlan extends SyncPlan {
  /** The files that it has compared. */
  readonly sides: SyncSides;
  /** The files that stay although the local folder lacks them (`spared_files.ts`). */
  readonly spared: readonly NamedRecord[];
  /** The steps that note the deploy in the records of unchanged files. */
  readonly remembering: readonly Copy[];
  /**
   * Whether the user may have forgotten `--to`: files go to the site's folder without a start page, although the site
   * has one or is empty.
   */
  readonly mayBeNoSite: boolean;
}

/** Plans the steps that make the folder of the ring equal to the local one. */
export function planDeploy(seen: Observed, { prefix, to, deletesPrivate }: WantedDeploy): DeployPlan {
  const { files, incomplete, same, kept, own, listed, markers, selection, status } = seen;
  const deployed = { prefix, privacy: status, listed, markers };
  const isKept = (name: string) => kept.has(name);
  const spares = spareRule(deployed, { selection, deletesClaimed: deletesPrivate });
  const spared = findMissing({ files, records: own, isKept }).filter(spares);
  const isExposed = exposedRule(seen.before, seen.found.places);
  const sides: SyncSides = {
    files: only(files, (file) => !incomplete.has(file)),
    prefix,
    records: spared.length === 0 ? own : [...new Set(own).difference(new Set(spared))],
    isSame: (file, record) => same.has(file) && !isExposed(record),
    isKept,
  };
  const plan = planSync(sides);
  const isStartPage = ({ name }: { readonly name: string }) => name === `${prefix}index.html`;
  const lacksStartPage = !files.some(isStartPage) && (listed.length === 0 || listed.some(isStartPage));
  return {
    ...plan,
    sides,
    spared,
    remembering: seen.canRewrite ? planRemembering(plan.adopted, deployed) : [],
    mayBeNoSite: to === undefined && status.site !== undefined && lacksStartPage && plan.steps.some(isUpload),
  };
}

/**
 * Returns a test for the files of the ring: whether everybody reads one although the private list names it. Such a file
 * is uploaded again, which closes it. One that was opened by its name stays open.
 */
function exposedRule(before: ReaderMap, places: readonly string[]): (record: NamedRecord) => boolean {
  return (record) =>
    places.some((place) => isWithin(record.name, place)) && before.isKnown &&
    !before.isClosed(record.name) && factOf(record, "acl") === undefined;
}

/** How long a watched folder must be unchanged before this plan, in milliseconds. */
export function restBefore(
  plan: SyncPlan,
  { sides, isWriting }: { readonly sides: SyncSides; readonly isWriting: boolean },
): number {
  const deleted = plan.steps.filter(isDeletion);
  if (deleted.length === 0) return restMs.upload;
  if (isWriting) return restMs.writing;
  return deleted.some(isPage) || isDrastic(plan, sides) ? restMs.drastic : restMs.deletion;
}

/** Describes why a watched folder may be half of a site, so that this plan must wait; `undefined` if it looks whole. */
export function describeMissing(
  { steps }: SyncPlan,
  { sides: { files }, prefix }: { readonly sides: SyncSides; readonly prefix: string },
): string | undefined {
  const deleted = steps.filter(isDeletion);
  if (deleted.some(isPage) && !files.some(isPage)) return "has no pages any more";
  const start = `${prefix}index.html`;
  return deleted.some(({ name }) => name === start) ? "has no index.html any more" : undefined;
}

/**
 * Whether a plan deletes everything, or more than half of the files. That may be a mistake: perhaps a disk is not
 * mounted.
 */
export function isDrastic({ steps }: SyncPlan, { files, records }: SyncSides): boolean {
  return isDrasticDeletion({
    deleted: steps.filter(isDeletion).length,
    ringFiles: records.length,
    localFiles: files.length,
  });
}
