/**
 * Spared files: those that a deploy leaves in the ring although its local folder lacks them.
 *
 * The record of a file names the last deploy that had it, also unchanged ({@linkcode planRemembering}). A deploy
 * deletes its own files everywhere, and all others unless their path is claimed:
 *
 * - The folder of an inner deploy is claimed.
 * - In the site's folder, only the folder of a mirror and the uploads of guests are claimed besides that.
 * - Elsewhere, all that is private is claimed, and all that a mirror, a link or a program has made. The marker of a
 *   folder records that (`isClaiming`). A folder without a marker is claimed by the files in it: mirrors mark only
 *   their own folder, and stored folders may have no marker at all.
 */
import type { RingClient } from "../../client/client.ts";
import type { ReaderMap } from "../../client/reader_map.ts";
import { isClaiming, markerNameOf } from "../../protocol/internal_files/marker.ts";
import { internalNames, placeOf } from "../../protocol/internal_files/names.ts";
import { factOf, factsBytesMax } from "../../protocol/records/facts.ts";
import { foldersAbove, foldersOf, isLongerThan, type Name, namesText } from "../../protocol/records/name.ts";
import { deployDepthOf, putByOf } from "../../protocol/records/origin.ts";
import { repositoryOf, repositoryParts } from "../../file_kinds/program_files.ts";
import type { Privacy } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { countText, numberText } from "../../runtime/counts.ts";
import type { Selection } from "../folder/selection.ts";
import { deployFacts, type NamedRecord } from "../plan.ts";
import type { Report } from "../report.ts";
import { type Copy, factsChangeOf } from "../send/step.ts";

/** The folder of the ring that a deploy changes. */
export interface DeployedFolder {
  /** Empty for all files, or with a slash at its end. */
  readonly prefix: Name;
  readonly privacy: Privacy;
  /** Its files (`deploy_list.ts`). */
  readonly listed: readonly NamedRecord[];
  /** The result of {@linkcode listMarkers}. */
  readonly markers: readonly FileRecord[];
}

/** Lists the markers of a folder, of those in it, and of those above it; also the deleted ones. */
export async function listMarkers(client: RingClient, prefix: Name | "" = ""): Promise<readonly FileRecord[]> {
  const markers = await Array.fromAsync(client.list(internalNames.markers + prefix, { tombstones: true }));
  for (const name of foldersAbove(prefix).map(markerNameOf)) {
    const { value: first } = await client.list(name, { tombstones: true }).next();
    if (first?.name === name) markers.push(first);
  }
  return markers;
}

/** Whether a folder is the site's folder of its ring, or is in it. */
export function isInSite(prefix: Name, { site }: Privacy): boolean {
  return site !== undefined && prefix.startsWith(site);
}

/** Returns a test for the files that the local folder lacks: whether the deploy must leave one. */
export function spareRule(
  folder: DeployedFolder,
  { selection, deletesClaimed }: {
    readonly selection: Pick<Selection, "isIgnored" | "isKept">;
    /** `--delete-private` */
    readonly deletesClaimed: boolean;
  },
): (record: NamedRecord) => boolean {
  const { prefix, privacy } = folder;
  const [depth, { length }] = [foldersOf(prefix).length, prefix];
  const isSite = isInSite(prefix, privacy);
  const places = [...innerDeploys(folder), ...isSite ? mirroredFolders(folder) : madePaths(folder)];
  const claimed = new Set(places);
  return (record) => {
    const { name } = record;
    if (selection.isIgnored(name)) return true;
    if ((deployDepthOf(record) ?? Infinity) <= depth) return false;
    const above = [...foldersAbove(name), name].filter((place) => claimed.has(place));
    // A mounted bucket does not store who has put a file. There, too, the folder that the user has named is the
    // deploy's.
    const isClaimed = isSite || factOf(record, "mounted")
      ? above.some((place) => place.length > length) || putByOf(record) === "link"
      : above.length > 0 || privacy.isPrivate === true;
    // No local folder uploads a file such as `.env` by default, so its absence says nothing.
    return isClaimed ? !deletesClaimed : !isSite && selection.isKept(name);
  };
}

/** The folders of the deploys within this one. */
function innerDeploys({ prefix, listed }: DeployedFolder): readonly string[] {
  const { length } = foldersOf(prefix);
  return listed.flatMap((record) => {
    const depth = deployDepthOf(record) ?? 0;
    return depth > length ? foldersAbove(record.name)[depth - 1] ?? [] : [];
  });
}

/**
 * The folders that mirrors have marked. Without such a marker, each folder with a mirror's file may be the mirror's.
 */
function mirroredFolders({ listed, markers }: DeployedFolder): readonly string[] {
  const isOfMirror = (record: FileRecord) => putByOf(record) === "mirror";
  const marked = new Set(markers.filter(isOfMirror).flatMap(({ name }) => placeOf(name) ?? []));
  const unmarked = listed.filter(isOfMirror).map(({ name }) => foldersAbove(name)).filter((folders) =>
    !folders.some((folder) => marked.has(folder))
  );
  return [...marked, ...unmarked.flat()];
}

/** The files and folders that are private, or that a mirror, a link or a program has made. */
function madePaths({ listed, markers }: DeployedFolder): readonly string[] {
  const marked = markers.filter(isClaiming).flatMap(({ name }) => placeOf(name) ?? []);
  // git makes only the inner folders of a bare repository that somebody has uploaded.
  const bare = marked.flatMap(foldersAbove).filter((folder) => folder.endsWith(".git/"));
  return [...marked, ...bare, ...listed.flatMap(pathsClaimedBy)];
}

/** The paths that a file claims: itself, or folders above it. */
export function pathsClaimedBy(record: FileRecord): readonly string[] {
  const { name } = record;
  const repository = repositoryOf(name);
  if (repository !== undefined) return repository === "" ? repositoryParts : [repository];
  if (factOf(record, "mounted")) return [];
  const putBy = putByOf(record);
  // Only S3 stores an entity tag.
  const isMade = putBy === undefined ? factOf(record, "etag") !== undefined : putBy === "mirror" || putBy === "link";
  if (isMade) return name.includes("/") ? foldersAbove(name) : [name];
  return putBy === "program" || factOf(record, "acl") === "private" ? [name] : [];
}

/**
 * The steps that note a deploy in the records of the unchanged files that it has `adopted`. Their contents, dates and
 * readers stay, so an undo has nothing to take back.
 */
export function planRemembering(
  adopted: readonly FileRecord[],
  { prefix, privacy }: Pick<DeployedFolder, "prefix" | "privacy">,
): readonly Copy[] {
  // A ring with a site folder refuses marks.
  const marks = privacy.site === undefined ? {} : { acl: undefined, aclFrom: undefined };
  const facts = { ...deployFacts(prefix), ...marks, adopted: true } as const;
  return adopted.map((record) => factsChangeOf(record, { ...facts, staysPrivate: factOf(record, "staysPrivate") }))
    .filter(({ content }) => !isLongerThan(content.more ?? "", factsBytesMax));
}

/**
 * Says how many files were spared, and names the public ones; with `isVerbose` all. Returns their names for `--json`.
 */
export function reportSpared(
  report: Report,
  { spared, readers, isVerbose, isWhole, prefix, isDone }: {
    readonly spared: readonly NamedRecord[];
    readonly readers: ReaderMap;
    readonly isVerbose: boolean;
    /** Whether `spared` has all of them. */
    readonly isWhole: boolean;
    readonly prefix: string;
    /** False for a dry run or a preview. */
    readonly isDone: boolean;
  },
): { readonly kept?: readonly string[] } {
  if (spared.length === 0) return {};
  const kept = spared.map(({ name }) => name);
  // Two deploys share a site for years, and each run would say the same.
  const { length: depth } = foldersOf(prefix);
  const areOfInner = isWhole && spared.every((record) => (deployDepthOf(record) ?? 0) > depth);
  if (areOfInner && isDone && !isVerbose) return { kept };
  for (const name of isVerbose ? kept : []) report.print(`kept ${name}`);
  // Only a few names are shown, and those of other deploys are the least surprising.
  const { true: deployed = [], false: others = [] } = Object.groupBy(
    spared.filter(({ name }) => !readers.isClosed(name)),
    (record) => `${putByOf(record) === "sync"}` as const,
  );
  const open = [...others, ...deployed].map(({ name }) => name);
  const verb = open.length === 1 ? "is" : "are";
  report.remarkOnce(
    `Kept ${isWhole ? "" : "at least "}${
      countText(kept.length, ["file that is", "files that are"])
    } not part of this deploy` +
      (isVerbose ? "" : "; --verbose lists them") +
      (open.length > 0 && readers.isKnown ? `. ${numberText(open.length)} ${verb} public${namesText(open)}` : ""),
  );
  return { kept };
}
