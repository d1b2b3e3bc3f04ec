/** The guesses that an upload should be private. Each refuses the upload at a public path, and marks nothing. */
import { explain } from "../../protocol/advice.ts";
import { isPublished } from "../../protocol/internal_files/privacy.ts";
import { confidentialIn } from "../../file_kinds/confidential.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { folderAbove, isHeadersFile, quoteText } from "../../protocol/records/name.ts";
import { isProgramFile, repositoryOf } from "../../file_kinds/program_files.ts";
import { describeSecrets, findSecretPath } from "../../file_kinds/secret_paths.ts";
import type { ListedFile, Privacy } from "../../protocol/requests.ts";
import { Turns } from "../../runtime/turn.ts";
import { takeSmall } from "../../storage/body.ts";
import type { Files, NameOptions, Refused } from "../backend.ts";
import { findRecord } from "../find_file.ts";
import type { FoundProtection } from "./guards.ts";
import { findProtection } from "./listed_readers.ts";
import { rulesAfter } from "./readers.ts";
import type { SiteRules } from "./site_rules.ts";
import type { Write, Writes } from "./write_intent.ts";

/** The writes of files in a change. */
interface PlannedFiles {
  readonly writes: Writes;
  /** The lines that have a permission, as they are stored. */
  readonly marks: readonly ListedFile[];
  readonly before: SiteRules;
  /** The privacy after the change. */
  readonly privacy: Privacy;
  readonly single: NameOptions | undefined;
  readonly hasSecret: boolean;
}

/** Refuses a change that would probably publish something by mistake. */
export async function findSuspect(backend: Files, change: PlannedFiles): Promise<Refused | undefined> {
  return await findProgramData(backend, change) ?? await findRenamed(backend, change) ??
    await findSecrets(backend, change);
}

/**
 * Refuses a move or a copy that lets visitors read the secrets or the repository of a private folder. A file that the
 * user moves by itself is meant to.
 */
async function findSecrets(backend: Files, change: PlannedFiles): Promise<Refused | undefined> {
  const { writes, marks, before, privacy } = change;
  const copies = () =>
    writes().filter(({ line: { name }, intent }) => intent.type === "copy" && isPublished(privacy, name));
  // Programs move a folder with a single write for each file.
  const isNamed = change.single === undefined && copies().take(2).toArray().length === 1;
  const [secrets, turns] = [new Set<string>(), new Turns()];
  let after: SiteRules | undefined;
  for (const { line: { name, sha256 }, sources: [source] } of copies()) {
    if (turns.isOver) await turns.share();
    if (source === undefined || !isForNobody(await findProtection(source.name, { backend, rules: before }))) continue;
    after ??= await rulesAfter(backend, [...marks, ...headersIn(writes)]);
    if (isForNobody(await findProtection(name, { backend, rules: after }))) continue;
    const place = findSecretPath(name, "") && findSecretPath(source.name, "");
    if (isNamed && !place?.endsWith("/")) continue;
    const bytes = place === undefined ? takeSmall(backend.openBody(sha256)) : undefined;
    if (place !== undefined || (bytes && confidentialIn(bytes, name))) secrets.add(place ?? source.name);
  }
  return secrets.size === 0
    ? undefined
    : { status: 409, error: describeSecrets([...secrets], privacy), code: "wouldPublish" };
}

function isForNobody(protection: FoundProtection): boolean {
  return protection !== undefined && ("detail" in protection || protection.users.length === 0);
}

/** Refuses a new repository of restic, or a new state of Terraform. A state can have passwords. */
async function findProgramData(backend: Files, change: PlannedFiles): Promise<Refused | undefined> {
  const { writes, marks, privacy, privacy: { site }, single, hasSecret } = change;
  let rules: SiteRules | undefined;
  for (const { line, line: { name }, intent, sources } of hasSecret ? writes() : []) {
    // Where the site is `/`, an ACL decides.
    const isUpload = intent.type === "upload" || (intent.type === "setAccess" && site !== undefined);
    if (!isUpload || sources.length > 0 || !isProgramFile(line, single)) continue;
    rules ??= await rulesAfter(backend, marks);
    const isOpen = site === undefined
      ? await findProtection(name, { backend, rules }) === undefined && !await isInUse(backend, name)
      : isPublished(privacy, name);
    if (!isOpen) continue;
    const error = `Everybody could read ${quoteText(name)}, the data of restic or Terraform`;
    if (site === undefined) return { status: 409, ...explain(error, { code: "programData" }) };
    return { status: 409, error: `${error}: use a private folder`, code: "wouldPublish" };
  }
  return undefined;
}

/** Whether a file belongs to a repository or a state that exists. Its program goes on, and the status names it. */
async function isInUse(backend: Files, name: string): Promise<boolean> {
  const repository = repositoryOf(name);
  const found = await findRecord(backend, repository === undefined ? name : `${repository}config`);
  // A lock of WebDAV creates an empty file.
  return found.outcome === "found" && found.record.size > 0;
}

/**
 * Refuses a deploy whose local folder has a new name for something private: it deletes a marked file and adds its
 * content, or it adds a file of a private folder in a new folder. A draft may move to a folder that exists.
 */
async function findRenamed(backend: Files, change: PlannedFiles): Promise<Refused | undefined> {
  const { writes, marks, before, privacy } = change;
  const isDeployed = ({ line, intent }: Write) => factOf(line, "putBy") === "sync" && intent.type === "upload";
  if (privacy.site !== undefined || !writes().some(isDeployed)) return undefined;
  const [deleted, turns] = [new Map<string | undefined, { name: string; closed: string }>(), new Turns()];
  for (const { here } of writes().filter(({ intent }) => intent.type === "delete")) {
    if (turns.isOver) await turns.share();
    if (!here?.size || here.deleted || isHeadersFile(here.name)) continue;
    const closed = await before.folders.find(here.name);
    if (typeof closed === "string") deleted.set(here.sha256, { name: here.name, closed });
  }
  let rules: SiteRules | undefined;
  for (const { line, line: { name }, here } of deleted.size === 0 ? [] : writes().filter(isDeployed)) {
    if (turns.isOver) await turns.share();
    const old = deleted.get(line.sha256);
    if (old === undefined || (here !== undefined && !here.deleted)) continue;
    rules ??= await rulesAfter(backend, [...marks, ...headersIn(writes)]);
    if (await findProtection(name, { backend, rules }) !== undefined) continue;
    const isFolder = old.closed !== old.name;
    if (isFolder && (await backend.list({ prefix: folderAbove(name), limit: 1 }))?.length !== 0) continue;
    const error = `Everybody could read ${quoteText(name)}, which replaces the private ${quoteText(old.name)}: ` +
      `list its new path in .ringprivate; or to publish it, first run \`ring public\` for ${quoteText(old.closed)}`;
    return { status: 409, error, code: "wouldPublish" };
  }
  return undefined;
}

function headersIn(writes: Writes): Iterable<ListedFile> {
  return writes().map(({ line }) => line).filter(({ name }) => isHeadersFile(name));
}
