/**
 * The privacy of a whole ring (`lib/protocol/internal_files/privacy.ts`) in a backup, and in a restore:
 *
 * - A public ring that gets the whole backup becomes private, with the same published paths.
 * - A private ring keeps its own privacy: a restore publishes nothing.
 * - Only a ring that has no other files than the backup gets its site folder, and then all of its privacy. A ring that
 *   has a site folder gets that only if it is empty.
 * - A ring with a site folder refuses the whole backup of a ring whose public files had other paths.
 * - A file that was not published becomes private by itself wherever the ring would show it.
 */
import { recordOfListed } from "../../protocol/change_list.ts";
import {
  isPublished,
  isPublishedAlone,
  isSiteMark,
  linesOfMarks,
  linesOfPrivacy,
  privacyLines,
  privacyOf,
} from "../../protocol/internal_files/privacy.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { foldersAbove, namesText, toName } from "../../protocol/records/name.ts";
import type { ListedFile, Privacy, Readers, StatusAnswer } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { stampZero } from "../../ring/stamp.ts";
import { LocalError } from "../../sync/local_error.ts";
import type { BackedFile } from "../../sync/folder/backup_list.ts";
import { findNotUpgraded } from "../../sync/ring_sites.ts";

/** The records that stand for a privacy. A server with `--private` may not have stored them yet. */
export function recordsOfPrivacy(privacy: Privacy): readonly FileRecord[] {
  return linesOfPrivacy(privacy).map((line) => recordOfListed(line, { stamp: stampZero }));
}

/**
 * The outermost folders, or else files, that contain the hidden ones of these files, and nothing published. Empty for
 * all files.
 */
export function unpublishedPaths(
  privacy: Privacy,
  files: readonly Pick<FileRecord, "name" | "more">[],
): ReadonlySet<string> {
  const { published = [] } = privacy;
  const isClosed = (folder: string) => !published.some((place) => place.startsWith(toName(folder)));
  return new Set(
    files.filter((file) => isHidden(privacy, file)).map(({ name }) =>
      ["", ...foldersAbove(name)].find(isClosed) ?? name
    ),
  );
}

/** How a restore keeps the privacy of the ring that was backed up. */
export interface RestoredPrivacy {
  /** The lines that make the ring private before the files arrive. */
  readonly lines: readonly ListedFile[];
  /** The readers of a file that the ring would publish although the backup does not. */
  readonly readersOf: (file: BackedFile) => Readers | undefined;
  /** A sentence for the user. */
  readonly remark: string | undefined;
}

/** The ring that gets a restore. */
interface RestoredRing {
  readonly status: StatusAnswer;
  /** Whether all files are restored, by a client with the ring's secret. */
  readonly mayClose: boolean;
  /** How many of the restored names have a file in the ring already. */
  readonly presentCount?: number;
  /** The restored files that no mark keeps from visitors. */
  readonly unmarked?: readonly BackedFile[];
}

/**
 * Plans the privacy for a restore.
 *
 * @throws {LocalError} If a whole backup would lose its site.
 */
export function planRestoredPrivacy(
  backed: readonly BackedFile[],
  { status, mayClose, presentCount = 0, unmarked = [] }: RestoredRing,
): RestoredPrivacy {
  const { site, ...before } = privacyOf(backed);
  const { published = [] } = before;
  const isEmpty = status.files === (status.site === undefined ? presentCount : 0) && !status.mounts?.length;
  if (mayClose && site !== undefined && isEmpty) {
    const remark = `Visitors read only ${published.join(" ")} now, as in the backup`;
    const all = site === status.site
      ? [...published.flatMap((folder) => privacyLines(status, folder, "public-read")), ...linesOfMarks(before)]
      : linesOfPrivacy({ ...before, site });
    const lines = all.filter(({ name }) => !isSiteMark(name) || findNotUpgraded(status).length === 0);
    return { lines, readersOf: () => undefined, remark };
  }
  const displaced = site !== undefined || status.site === undefined
    ? []
    : unmarked.filter((file) => !isHidden(before, file) && isHidden(status, file)).map(({ name }) => name);
  const displacedText =
    `This backup is of a ring without a site folder, and its public files${namesText(displaced).slice(1)} ` +
    `are outside ${status.site}`;
  if (mayClose && displaced.length > 0) {
    throw new LocalError(
      `Nothing was restored. ${displacedText}. Restore it into a new ring with --site /; or restore ` +
        "single folders, which come back private",
    );
  }
  const closes = mayClose && before.isPrivate === true && !status.isPrivate;
  const after = closes ? before : status;
  const lost = published.filter((place) => !isPublished(after, place) && !isPublishedAlone(after, place));
  const except = published.length === 0 ? "" : `; visitors can read only ${published.join(" ")}`;
  const next = site === undefined
    ? "`ring public /` makes it public"
    : `Only a ring without other files gets ${site} as its site folder`;
  const remark = displaced.length > 0
    ? `${displacedText}: they come back private`
    : closes
    ? `The ring is private now, as it was in the backup${except}. ${next}`
    : mayClose && lost.length > 0
    ? `A restore publishes no folders. To publish those that were public in the backup: ring public ${lost.join(" ")}`
    : undefined;
  return {
    lines: closes ? linesOfPrivacy({ isPrivate: true, published }) : [],
    readersOf: (file) =>
      isHidden(before, file) && !isHidden(after, file) ? { users: [], place: "", isPrivate: true } : undefined,
    remark,
  };
}

/** Whether a privacy keeps visitors from a file. */
function isHidden(privacy: Privacy, file: Pick<FileRecord, "name" | "more">): boolean {
  return !isPublished(privacy, file.name) &&
    !(isPublishedAlone(privacy, file.name) && factOf(file, "acl") === "public-read");
}
