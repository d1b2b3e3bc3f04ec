/**
 * Missing files: a server knows of them, and only a member that is off or forgotten has their content.
 *
 * One absent member is one problem (`health.ts`). This file finds all that would end with its return: the missing
 * files, the 503 for visitors and programs, and the mirrors and backups that wait for these files.
 */
import { hasCode } from "../protocol/codes.ts";
import { lostNamesMax } from "../protocol/health.ts";
import type { ListedBackup, ListedMirror, MirrorList } from "../protocol/internal_files/mirror_list.ts";
import type { FolderCount, StatusAnswer } from "../protocol/requests.ts";
import { codeOfOldSentence } from "../protocol/wire/code_fields.ts";
import type { MemberId } from "../ring/membership/member.ts";
import { countText } from "../runtime/counts.ts";
import type { Found } from "./found_problem.ts";
import { findForgotten, findGivenUp } from "./given_up.ts";
import type { HealthFacts, SeenServer } from "./health.ts";
import { isAboutMissingFile, isHeldByMirror, nameMirror } from "./mirrors.ts";
import { nameOf, shortList, type Words } from "./problem_words.ts";

const restoreStep = "restore the files at a server with disk space: `ring restore / --lost --from BACKUP`";

/** The files that only one member may have. */
export interface MissingFiles {
  /** How many of them have known names, including those of the site. */
  readonly count: number;
  /** Whether there may be more, in a number that is not known. */
  readonly hasUnknown: boolean;
  /** The folders with most of the private ones. */
  readonly folders: readonly FolderCount[];
  /** Present if visitors get 503. It has the names of a few of these files. */
  readonly ofSite?: readonly string[];
}

/** The files of a member that a server reports as missing, unless they are given up. */
export function findMissingAt(
  status: StatusAnswer,
  { holder, isDismissed = () => false }: { readonly holder: MemberId } & Pick<HealthFacts, "isDismissed">,
): MissingFiles | undefined {
  const { completeness, condition: { lacking, unserved } = {}, members, isPartial = false } = status;
  if (!completeness?.uncompared.includes(holder)) return undefined;
  if (findGivenUp(completeness, { members, isDismissed }).includes(holder)) return undefined;
  const { files = 0 } = completeness.onlyAt?.find(({ id }) => id === holder) ?? {};
  // The server does not say whose its other files are. A member that may return is the likelier holder.
  const isListed = (id: MemberId) => members.some((member) => member.id === id);
  if (files === 0 && !isListed(holder) && completeness.uncompared.some(isListed)) return undefined;
  if (files === 0 && unserved === undefined) {
    // These may be internal files.
    const isLasting = completeness.lacking > 0 && completeness.onlyAt === undefined && status.compared === undefined;
    return isLasting ? { count: completeness.lacking, hasUnknown: false, folders: [] } : undefined;
  }
  return {
    count: (files === 0 ? 0 : lacking?.count || (isPartial ? 0 : files)) + (unserved?.count ?? 0),
    hasUnknown: (files > 0 && isPartial) || unserved?.count === 0,
    folders: files === 0 ? [] : lacking?.folders ?? [],
    ...(unserved && { ofSite: unserved.names }),
  };
}

/** The same for all servers that answer. The server that knows the most names decides. */
export function findMissing(holder: MemberId, facts: HealthFacts): MissingFiles | undefined {
  const reports = facts.servers.flatMap((server) => findReport(server, { ...facts, holder }) ?? [])
    .sort((a, b) => b.count - a.count);
  const [most] = reports;
  const { ofSite } = reports.find(({ ofSite }) => ofSite !== undefined) ?? {};
  return most && { ...most, hasUnknown: reports.some(({ hasUnknown }) => hasUnknown), ...(ofSite && { ofSite }) };
}

function findReport(
  { status, isForVisitors }: SeenServer,
  options: Parameters<typeof findMissingAt>[1],
): MissingFiles | undefined {
  const missing = status && findMissingAt(status, options);
  if (missing === undefined || isForVisitors) return missing;
  const { ofSite: _, ...rest } = missing;
  return rest;
}

/** For example `11 files are missing`. */
export function describeCount({ count, hasUnknown }: Pick<MissingFiles, "count" | "hasUnknown">): string {
  return `${hasUnknown ? "an unknown number of files is" : countText(count, ["file is", "files are"])} missing`;
}

/** The one problem of the forgotten members whose files are missing, and not given up. */
export function findForgottenFiles(facts: HealthFacts): Found[] {
  const forgotten = facts.servers.flatMap(({ status: { completeness, members = [] } = {} }) =>
    completeness === undefined ? [] : findForgotten(completeness, members)
  ).filter((id) => facts.servers.every(({ member }) => member.id !== id));
  const found = [...new Set(forgotten)].sort().flatMap((id) => {
    const missing = findMissing(id, facts);
    return missing === undefined ? [] : { id, missing };
  });
  const [first] = found.toSorted((a, b) => b.missing.count - a.missing.count);
  if (first === undefined) return [];
  const [ids, { missing }] = [found.map(({ id }) => id), first];
  const cause = { title: "A server is forgotten", steps: ["Start that server with its data folder: it joins again"] };
  return [{
    kind: "missing",
    about: ids.join(" "),
    mark: "silenced",
    missing,
    ...describeMissing(missing, { cause, ids, facts }),
  }];
}

/**
 * The words and the names of a problem with missing files. `cause` has the beginning of the title, and the steps that bring the members
 * with these `ids` back.
 */
export function describeMissing(
  missing: MissingFiles,
  { cause, ids, facts }: { cause: Omit<Words, "risk">; ids: readonly MemberId[]; facts: HealthFacts },
): Words & Pick<Found, "folders" | "names"> {
  const { count, hasUnknown, folders, ofSite } = missing;
  const holders = facts.mirrors.filter(({ state, stuck }) => state !== "away" && stuck.some(isHeldByMirror));
  const computers = shortList([...new Set(holders.map(nameMirror))]);
  const backups = shortList([...new Set(facts.backups.filter(lacksMissingFiles).map(nameMirror))]);
  const risk = [
    "Start that server: no other one has the missing files.",
    hasUnknown
      ? "Until then, programs get 503 for all lists over S3, WebDAV and restic."
      : "Until then, they get 503, and so do the lists of their folders over S3, WebDAV and restic.",
    ofSite && "Visitors get 503 for a part of the site.",
    computers && `The mirror on ${computers} has missing files, and uploads them when a server has disk space.`,
    backups && `The last backup on ${backups} is incomplete without them.`,
  ];
  const names = [
    ...ofSite ?? [],
    ...holders.slice(0, lostNamesMax).map((mirror) => `a copy is in ${nameMirror(mirror)}:${mirror.path}`),
  ];
  return {
    title: `${cause.title}: ${describeCount(missing)}`,
    risk: risk.filter(Boolean).join(" "),
    steps: [
      ...cause.steps,
      ...count > 0 ? [`If it cannot return, ${restoreStep}`] : [],
      ...hasUnknown ? ["To see which files only a backup has: `ring restore / --from BACKUP --dry-run`"] : [],
      ...ofSite ? ["Or deploy the site again, if need be without its large files: `ring sync site/`"] : [],
      "Last, give up the files that are still missing. Programs that sync will delete their copies: " +
      shortList(ids.map((id) => `\`ring forget ${id.slice(0, 8)}\``)),
    ],
    ...(folders.length > 0 && { folders }),
    ...(names.length > 0 && { names }),
  };
}

/** The sentence about the servers that have started alone, and wait for this member. Empty if there are none. */
export function describeWait(id: MemberId, servers: readonly SeenServer[]): string {
  // A ring without a secret never waits.
  const waiting = servers.filter(({ status }) => status?.rotates && status.completeness?.awaited?.includes(id));
  if (waiting.length === 0) return "";
  return `${shortList(waiting.map(({ member }) => nameOf(member)))} has started alone, and cannot know whether files ` +
    "are missing. Programs get 503 there for lists over S3, WebDAV and restic, until that server is back or forgotten.";
}

/** Mirrors and backups without the troubles that these missing files explain. */
export function withoutMissing<List extends Pick<MirrorList, "mirrors" | "backups">>(
  list: List,
  missing: readonly MissingFiles[],
): List {
  const countMax = Math.max(0, ...missing.map(({ count, hasUnknown }) => hasUnknown ? Infinity : count));
  return {
    ...list,
    mirrors: list.mirrors.map((mirror) =>
      // The report of a mirror that is away may be older than the end of the problem.
      mirror.state === "away"
        ? withoutMissingFiles(mirror, Infinity)
        : countMax > 0
        ? withoutMissingFiles(mirror, countMax)
        : mirror
    ),
    backups: list.backups.map((backup) => countMax > 0 && lacksMissingFiles(backup) ? withoutFailure(backup) : backup),
  };
}

function withoutMissingFiles(mirror: ListedMirror, countMax: number): ListedMirror {
  const stuck = mirror.stuck.filter((file) => !isAboutMissingFile(file));
  if (stuck.length === mirror.stuck.length) return mirror;
  // A report names only its first files. The others may be missing ones, too.
  const unnamed = mirror.stuckCount - mirror.stuck.length;
  const stuckCount = stuck.length + Math.max(0, unnamed - Math.max(0, countMax - (mirror.stuck.length - stuck.length)));
  const state = stuckCount === 0 && mirror.state === "stuck" ? "behind" : mirror.state;
  return { ...mirror, worst: mirror.worst ?? mirror, stuck, stuckCount, state };
}

function lacksMissingFiles(backup: ListedBackup): boolean {
  return hasCode(backup.code === undefined ? codeOfOldSentence(backup.failure ?? "") : backup, "backupIncomplete");
}

function withoutFailure({ failure: _failure, code: _code, ...backup }: ListedBackup): ListedBackup {
  return backup;
}
