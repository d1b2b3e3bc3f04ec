/**
 * Only rings without a site folder, and older servers, need this folder. It gets no more rules: elsewhere the server
 * judges a deploy (`lib/sync/send/judge.ts`).
 *
 * The effect of a deploy on who can read what. Before the deploy, this is a forecast, which warns, asks, or closes
 * files. After it, the server is asked (`lib/sync/access/readers_report.ts`).
 */
import type { ReaderMap } from "../../../client/reader_map.ts";
import type { Remote } from "../../../client/remote.ts";
import { folderAbove, isWithin } from "../../../protocol/records/name.ts";
import type { StatusAnswer } from "../../../protocol/requests.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { countText } from "../../../runtime/counts.ts";
import { addMounted, askReaders, type ReadersQuestion, ruledFolders } from "../../access/readers_report.ts";
import type { LocalFile, LocalFiles } from "../../folder/local_files.ts";
import { hashFile } from "../../folder/read_file.ts";
import { readPasswords } from "../../folder/site_rule_files.ts";
import { LocalError } from "../../local_error.ts";
import { findMissing, type SyncPlan } from "../../plan.ts";
import type { Report } from "../../report.ts";
import { factsChangeOf, isUpload, type Step } from "../../send/step.ts";
import { namesText } from "../../words.ts";
import { listWithContents } from "../deploy_list.ts";
import { findLosingPassword } from "../removed_passwords.ts";
import { type AddedFile, findRenamed } from "./renamed_files.ts";
import { placesBesideSkipped } from "./skipped_readers.ts";

/** Whether a command has to make its own forecast. */
export function needsForecast({ site, judges }: StatusAnswer): boolean {
  return site === undefined || !judges;
}

/** A deploy that is planned. */
interface PlannedDeploy {
  readonly plan: SyncPlan;
  readonly found: Pick<LocalFiles, "files" | "places">;
  /** The files that it spares (`spared_files.ts`). */
  readonly spared: readonly FileRecord[];
  /** The files of the ring in its folder, and their readers. */
  readonly listed: readonly FileRecord[];
  /** The private folders of which only some files are listed (`deploy_list.ts`). */
  readonly skipped: readonly string[];
  readonly before: ReaderMap;
  readonly status: StatusAnswer;
  /** Whether it can change the record of a file without an upload, at the same moment as its files. */
  readonly canRewrite: boolean;
}

/** The changes of readers that a deploy is expected to cause. */
export interface DeployReaders {
  /** Makes kept files private that lose their password: they are no part of the site that is opened. */
  readonly steps: readonly Step[];
  /** The files that lose their password. */
  readonly losingPassword: readonly string[];
  /** The closed files that become public under another name: their old names, by the new ones. */
  readonly renamed: ReadonlyMap<string, string>;
  /** The question for the server after the deploy. */
  readonly question: ReadersQuestion;
}

/**
 * Forecasts who can read which files after a deploy.
 *
 * @throws {LocalError} If a file that the deploy keeps would become public, and cannot be closed.
 */
export async function planReaders(
  remote: Remote,
  { plan: { steps, deleted }, found, spared, listed, skipped, before, status, canRewrite }: PlannedDeploy,
): Promise<DeployReaders> {
  const isWhole = skipped.length === 0;
  const opened = new Set(await findLosingPassword(remote, { pending: steps, listed: isWhole ? undefined : listed }));
  // In a ring with a site folder, a password protects an address, and no file is private by itself.
  const records = status.site === undefined ? listed.filter(({ name }) => opened.has(name.normalize())) : [];
  const closed = findMissing({ files: found.files, records, isKept: () => false });
  if (closed.length > 0 && !canRewrite) {
    throw new LocalError(
      "Nothing was synced, as files that the deploy keeps would lose their " +
        `password${namesText(closed.map(({ name }) => name))}. ` +
        "Make them private with `ring private` first, or upgrade the servers",
    );
  }
  for (const { name } of closed) opened.delete(name.normalize());
  const uploads = steps.filter(isUpload);
  const added = uploads.filter(({ replaces }) => replaces === "").map((file) => ({
    name: file.name,
    size: file.size,
    hash: () => hashOf(file),
  }));
  const unlisted = isWhole ? [] : await findSkipped(remote, { added, listed, before });
  const formerNames = await findRenamed({ added, deleted, spared: [...spared, ...unlisted], before });
  const renamed = await findPublishing(remote, { formerNames, found });
  const places = [...uploads, ...closed].map(({ name }) => name);
  const ruled = ruledFolders(steps);
  await addMounted(remote, { readers: before, places: ruled });
  const asked = isWhole || !ruled.includes("") ? ruled : placesBesideSkipped({ skipped, listed, status });
  return {
    // With `aclFrom`, an undo of the deploy takes the permission back.
    steps: closed.map((record) => factsChangeOf(record, { acl: "private", aclFrom: "" })),
    losingPassword: [...opened],
    renamed,
    question: { before, places, formerNames, ruled: asked },
  };
}

/** The files that the list has skipped, and that have the content of an added file. */
async function findSkipped(
  remote: Remote,
  { added, listed, before }: Pick<PlannedDeploy, "listed" | "before"> & { readonly added: readonly AddedFile[] },
): Promise<readonly FileRecord[]> {
  const hashes: string[] = [];
  for (const { size, hash } of added) if (size > 0) hashes.push(...[await hash() ?? []].flat());
  if (hashes.length === 0) return [];
  const names = new Set(listed.map(({ name }) => name));
  const found = await remote.ask((client) => listWithContents(client, { hashes, readers: before }));
  return found.filter(({ name }) => !names.has(name));
}

/**
 * The renamed files that nothing closes at their new place: no rule of the ring, and none that is uploaded with them.
 */
async function findPublishing(
  remote: Remote,
  { formerNames, found: { files, places } }: Pick<PlannedDeploy, "found"> & {
    readonly formerNames: ReadonlyMap<string, string>;
  },
): Promise<ReadonlyMap<string, string>> {
  if (formerNames.size === 0) return formerNames;
  const passwordOf = readPasswords(files);
  const open = formerNames.keys().filter((name) =>
    passwordOf(name) === undefined && !places.some((place) => isWithin(name, place))
  );
  return await findPublicIn(remote, { formerNames, names: open });
}

/** The renamed files among these `names` whose new place is public now. Asks the server once for each folder. */
export async function findPublicIn(
  remote: Remote,
  { formerNames, names }: { readonly formerNames: ReadonlyMap<string, string>; readonly names: Iterable<string> },
): Promise<ReadonlyMap<string, string>> {
  const found = new Set<string>();
  for (const group of Map.groupBy(names, folderAbove).values()) {
    const { places } = await askReaders(remote, group.slice(0, 1));
    if (places.values().some((visitors) => visitors === "everybody")) {
      for (const name of group) found.add(name);
    }
  }
  return new Map(formerNames.entries().filter(([name]) => found.has(name)));
}

async function hashOf({ path, size, sha256 }: LocalFile): Promise<string | undefined> {
  try {
    return sha256 ?? await hashFile(path, size);
  } catch (error) {
    // The upload reports the error.
    if (error instanceof Error) return undefined;
    throw error;
  }
}

/** Prints what a deploy would open, for a dry run or a preview. Returns that for `--json`. */
export function reportForecast(
  report: Report,
  { losingPassword, renamed }: Pick<DeployReaders, "losingPassword" | "renamed">,
): { readonly opened?: readonly string[] } {
  if (losingPassword.length > 0) {
    const files = countText(losingPassword.length, "file");
    report.warn(`This would remove a password from _headers for ${files}${namesText(losingPassword)}`);
  }
  if (renamed.size > 0) report.warn(`This would publish ${describeRenamed(renamed)}`);
  const opened = [...new Set([...losingPassword, ...renamed.keys()])];
  return opened.length === 0 ? {} : { opened };
}

/** Names renamed files in a sentence. `renamed` has the old names by the new ones. */
export function describeRenamed(renamed: ReadonlyMap<string, string>): string {
  const files = countText(renamed.size, ["file that is", "files that are"]);
  const names = [...renamed].map(([name, former]) => `${former} → ${name}`);
  return `${files} private, or behind a password, under another name${namesText(names)}`;
}
