/**
 * The rule that keeps passwords (`kept_passwords.ts`), for uploads.
 *
 * An upload names no origin, so three more cases are about **documents**: all files but empty ones, styles, scripts,
 * fonts and icons, which public and protected pages share. A write opens a document that it uploads, if:
 *
 * 4. Its site has the same bytes only under a password. A rule that protects no document keeps its other files so, too.
 * 5. A password is idle. The change adds a rule that matches no file; or the document has a new name, and a rule stays
 *    but loses its last page; or a rule matches no file, and nearly names the document.
 * 6. It is the data that a generator writes for a protected page.
 */
import { isPage } from "../change_order.ts";
import { isPublished } from "../../protocol/internal_files/privacy.ts";
import { factOf } from "../../protocol/records/facts.ts";
import {
  folderAbove,
  foldersAbove,
  headersName,
  indexName,
  isInternalFile,
  quoteText,
  toName,
  topOf,
} from "../../protocol/records/name.ts";
import { deployDepthOf } from "../../protocol/records/origin.ts";
import type { ListedFile } from "../../protocol/requests.ts";
import { exists } from "../../ring/file_record.ts";
import type { Files, Refused } from "../backend.ts";
import { isContent, isDocument, type SizedFile } from "../site/documents.ts";
import { nearMatcher } from "../site/mistyped_paths.ts";
import { pagesOfData, rulePathOfData } from "../site/page_data.ts";
import { fixedStartOf } from "../site/path_table.ts";
import { SiteHeaders } from "../site/site_headers.ts";
import { listOrThrow, walk } from "../walk.ts";
import { folderBeside, type Guard, secretOnly, startPagePath, usersOf } from "./guards.ts";
import { findProtection } from "./listed_readers.ts";
import { consent, gainsReaders, type PlannedWrite, refuse, ruleText } from "./planned_write.ts";
import { isCovered } from "./readers.ts";
import { SameContent } from "./same_content.ts";
import type { Rule, SiteRules } from "./site_rules.ts";

/** A guard that any password replaces. Only a public file has more readers. */
const forNobody: Guard = { protection: secretOnly, place: "" };

/** How many records the search for a file of a rule reads at a time. The first ones usually end it. */
const searchedAtOnce = 100;

/** How many missing rules a refusal names. */
const advisedPathsMax = 5;

/** A line with new content from the client. */
interface Upload extends SizedFile {
  readonly sha256: string;
  /** Whether no file has its name yet. */
  readonly isNew: boolean;
}

interface UploadingWrite extends PlannedWrite {
  readonly uploads: readonly Upload[];
}

/** Refuses a write that opens a document which it uploads. `headers` are its lines of files `_headers`. */
export async function findOpenedUpload(
  planned: PlannedWrite,
  headers: readonly ListedFile[],
): Promise<Refused | undefined> {
  const write = { ...planned, uploads: await findUploads(planned) };
  if (write.uploads.length === 0) return undefined;
  return await findProtectedContent(write) ?? await findMistypedRule(write) ?? await findNewIdleRule(write, headers) ??
    await findEmptiedRule(write) ?? await findPageData(write);
}

/** Whether cases 4 to 6 may refuse a single upload, at a server that has all files. Most uploads need no more checks. */
export function mayOpenUpload(backend: Files, { line, rules }: { line: ListedFile; rules: SiteRules }): boolean {
  const { name, sha256 } = line;
  if (sha256 === undefined || line.size === 0 || !isPublished(backend.privacy.now, name)) return false;
  const hasRules = (folder: string) => {
    const headers = rules.files.headersHere(folder);
    return headers !== undefined && ("detail" in headers || headers.protectedPaths.length > 0);
  };
  if (["", ...foldersAbove(name)].some(hasRules)) return true;
  if (pagesOfData(name).some((page) => exists(backend.look(page)) && rules.hasPasswordHere(page))) return true;
  const copies = backend.server.filesWithBody({ sha256, prefix: siteOf(backend, name), limit: 1 });
  return copies === undefined || copies.some((copy) => rules.isProtected(copy.name));
}

/** The uploads of a write. Moves, copies and restores name their origins, and are case 2. */
async function findUploads({ writes, turns }: PlannedWrite): Promise<readonly Upload[]> {
  const uploads: Upload[] = [];
  for (const write of writes()) {
    if (turns.isOver) await turns.share();
    const { line, line: { name, sha256, size = 0 }, sources } = write;
    if (sha256 === undefined || size === 0 || !isContent(name) || sources.length > 0) continue;
    const isNew = !exists(write.here);
    if (factOf(line, "restores") !== undefined || (!isNew && write.here?.sha256 === sha256)) continue;
    uploads.push({ name, sha256, size, isNew });
  }
  return uploads;
}

/** The folder that has all files of a file's site. */
function siteOf(backend: Files, name: string): string {
  return backend.privacy.now.site === undefined ? "" : topOf(name);
}

/** The files with one content that one rule protects. */
interface ProtectedCopy {
  readonly guard: Guard;
  /** The folder of their deploy. One with deploys of its own, such as `www/staging/`, is another site. */
  readonly site: string;
  /** Whether the write deletes or replaces them. */
  readonly isLeaving: boolean;
}

/** Case 4. */
async function findProtectedContent(write: UploadingWrite): Promise<Refused | undefined> {
  const { backend, writes, after, turns } = write;
  // Without a site folder, a server may catch up for days, and would list the whole ring for each upload.
  const mayList = backend.privacy.now.site !== undefined || writes().drop(1).some(() => true);
  const same = new SameContent(backend, { mayList });
  const known = new Map<string, readonly ProtectedCopy[]>();
  const areasWithDocuments = new Map<string, Promise<boolean>>();
  for (const upload of write.uploads) {
    if (turns.isOver) await turns.share();
    const { name, sha256 } = upload;
    const prefix = siteOf(backend, name);
    const copies = known.get(sha256 + prefix) ?? await findProtectedCopies(write, { same, sha256, prefix });
    if (copies === undefined) continue;
    known.set(sha256 + prefix, copies);
    const outer = await after.passwordOf(name);
    if (copies.some(({ guard }) => isCovered({ users: usersOf(guard), place: name }, outer))) continue;
    for (const { guard, site, isLeaving } of copies) {
      // A copy for other logins is no slip.
      if (!name.startsWith(site) || (outer !== undefined && !isLeaving)) continue;
      const check = () => protectsDocument(write, guard);
      if (!isDocument(upload) && await areasWithDocuments.getOrInsertComputed(ruleText(guard), check)) continue;
      if (!await gainsReaders(write, { name, guard, within: "" })) continue;
      const other = outer === undefined
        ? `To make it public, write ${consent} for its path`
        : `To let the logins for ${ruleText(outer)} open it, first write them into the old rule`;
      // A key may not be allowed to know the other file, or its rule.
      return refuse(name, `the site has this content only in protected files. Give its path their passwords. ${other}`);
    }
  }
  return undefined;
}

/** The protected files with a content in a site: none if a public file has it, too; `undefined` if no file has it. */
async function findProtectedCopies(
  { backend, before, repaired, names, turns }: PlannedWrite,
  { same, sha256, prefix }: { same: SameContent; sha256: string; prefix: string },
): Promise<readonly ProtectedCopy[] | undefined> {
  const isPublic = async (name: string) => await findProtection(name, { backend, rules: before }) === undefined;
  let copies: Map<string, ProtectedCopy> | undefined;
  for await (const record of same.filesWith(sha256, prefix)) {
    if (turns.isOver) await turns.share();
    copies ??= new Map();
    const name = toName(record.name);
    if (isInternalFile(name) || !isPublished(backend.privacy.now, name)) continue;
    if (await isPublic(name)) return [];
    const guard = await before.passwordOf(name, { repaired });
    if (guard === undefined || "detail" in guard.protection || !isContent(name)) continue;
    if ((await before.guardOf(name))?.closed !== undefined) continue;
    const site = ["", ...foldersAbove(name)][deployDepthOf(record) ?? 0] ?? "";
    const isLeaving = names().has(name);
    copies.set(`${isLeaving} ${site.length} ${ruleText(guard)}`, { guard, site, isLeaving });
  }
  const others = prefix === "" || !copies?.size ? [] : backend.privacy.now.published ?? [];
  for (const other of others.filter((folder) => folder !== prefix)) {
    for await (const { name } of same.filesWith(sha256, other)) if (await isPublic(name)) return [];
  }
  return copies && [...copies.values()];
}

/** Whether the rule of a guard protects a document before a write. */
async function protectsDocument(write: PlannedWrite, guard: Guard): Promise<boolean> {
  const rule = await write.before.findRuleOf(guard);
  const test = async (file: SizedFile) =>
    isDocument(file) && isSameRule(await write.before.passwordOf(file.name), guard);
  return rule === undefined || await hasFile(write, { prefixes: await write.before.prefixesOfRule(rule), test });
}

function isSameRule(one: Guard | undefined, other: Guard): boolean {
  return one !== undefined && ruleText(one) === ruleText(other);
}

/** A search among the files with some prefixes. */
interface FileSearch {
  readonly prefixes: ReadonlySet<string>;
  readonly test: (file: SizedFile) => boolean | Promise<boolean>;
}

/** Whether a file passes a test before a write. */
async function hasFile({ backend, turns }: PlannedWrite, { prefixes, test }: FileSearch): Promise<boolean> {
  for (const prefix of prefixes) {
    for await (const { name, size } of walk(backend, { prefix, limit: searchedAtOnce })) {
      if (turns.isOver) await turns.share();
      if (await test({ name: toName(name), size })) return true;
    }
  }
  return false;
}

/** Whether a file passes a test after a write. */
async function keepsFile(write: PlannedWrite, { prefixes, test }: FileSearch): Promise<boolean> {
  const { stored, names, turns } = write;
  const starts = [...prefixes];
  for (const { name, size = 0 } of stored()) {
    if (turns.isOver) await turns.share();
    if (starts.some((start) => name.startsWith(start)) && await test({ name, size })) return true;
  }
  return await hasFile(write, { prefixes, test: (file) => !names().has(file.name) && test(file) });
}

/** Whether a rule matches no file after a write, and is not just another spelling of a rule for its folder. */
async function isIdle(write: PlannedWrite, rule: Rule): Promise<boolean> {
  const { folder, path } = rule;
  const headers = await write.after.files.newestHeaders(folder);
  if (!(headers instanceof SiteHeaders) || headers.isRedundant(path)) return false;
  const pathOf = (name: string) =>
    folderBeside(name) === folder ? startPagePath : `/${name.startsWith(folder) ? name.slice(folder.length) : name}`;
  const test = ({ name }: SizedFile) =>
    (isContent(name) || !path.includes("*")) && headers.matchingPaths(pathOf(name)).includes(path);
  return !await keepsFile(write, { prefixes: await write.after.prefixesOfRule(rule), test });
}

/** Case 5, for the rules that nearly name an upload. Their `_headers` may have come in an earlier write. */
async function findMistypedRule(write: UploadingWrite): Promise<Refused | undefined> {
  const { after, turns } = write;
  const rulesIn = new Map<string, Promise<readonly (Rule & { guard: Guard; isNear: (name: string) => boolean })[]>>();
  const readRules = async (folder: string) => {
    const headers = await after.files.newestHeaders(folder);
    return !(headers instanceof SiteHeaders) ? [] : headers.protectedPaths.flatMap((path) => {
      const protection = headers.protectionOf(`/${fixedStartOf(path)}`);
      const guard = protection && { protection, place: folder + fixedStartOf(path), site: folder };
      return guard ? { folder, path, guard, isNear: nearMatcher(path, folder) } : [];
    });
  };
  const idle = new Map<Rule, Promise<boolean>>();
  for (const { name } of write.uploads.values().filter(isDocument)) {
    for (const folder of ["", ...foldersAbove(name)]) {
      if (turns.isOver) await turns.share();
      for (const rule of await rulesIn.getOrInsertComputed(folder, readRules)) {
        if (!rule.isNear(name) || !await gainsReaders(write, { name, guard: rule.guard, within: "" })) continue;
        if (await idle.getOrInsertComputed(rule, () => isIdle(write, rule))) return refuseIdle(rule, { name });
      }
    }
  }
  return undefined;
}

/** Case 5, for the rules that a change adds. One may be meant for a page that replaces a public placeholder. */
async function findNewIdleRule(write: UploadingWrite, headers: readonly ListedFile[]): Promise<Refused | undefined> {
  const { before, after } = write;
  const added: Rule[] = [];
  for (const folder of headers.map(({ name }) => folderAbove(name))) {
    const paths = (await after.pathsIn(folder)).closed.difference((await before.pathsIn(folder)).closed);
    for (const path of paths) added.push({ folder, path });
  }
  const name = added.length === 0 ? undefined : await findOpenedDocument(write, { guard: forNobody, onlyNew: false });
  if (name === undefined) return undefined;
  for (const rule of added) {
    if (!await isIdle(write, rule)) continue;
    return refuseIdle(rule, { name, advice: `. If its pages come later, first deploy ${headersName} alone` });
  }
  return undefined;
}

/** Case 5, for the rules that stay, but lose their last page, or their last document. */
async function findEmptiedRule(write: UploadingWrite): Promise<Refused | undefined> {
  const { writes, before, after, repaired, names, turns } = write;
  if (!write.uploads.some((upload) => upload.isNew && isDocument(upload))) return undefined;
  const losing = new Map<string, { readonly guard: Guard; readonly losesPage: boolean }>();
  for (const { here } of writes().filter(({ line }) => line.sha256 === undefined && !line.moved)) {
    if (turns.isOver) await turns.share();
    if (here === undefined || here.deleted || !isDocument(here)) continue;
    const guard = await before.passwordOf(here.name, { repaired });
    if (guard === undefined || "detail" in guard.protection) continue;
    // The rule for `members/` also protects `members.html`, whose path ends at the dot.
    const place = guard.isBeside ? guard.site ?? "" : guard.place.replace(/\.$/, "/");
    const losesPage = isPage(here) || losing.get(ruleText(guard))?.losesPage === true;
    losing.set(ruleText(guard), { guard: { ...guard, place }, losesPage });
  }
  for (const { guard, losesPage } of losing.values()) {
    const rule = await after.findRuleOf(guard);
    if (rule === undefined) continue;
    // A start page that the write replaces may only say where the others are now.
    const isNotice = (name: string) =>
      (name === guard.place + indexName || folderBeside(name) === guard.place) && names().has(name);
    const test = async (file: SizedFile) =>
      isDocument(file) && (isPage(file) || !losesPage) && !isNotice(file.name) &&
      isSameRule(await after.passwordOf(file.name), guard);
    if (await keepsFile(write, { prefixes: await after.prefixesOfRule(rule), test })) continue;
    const name = await findOpenedDocument(write, { guard, onlyNew: true });
    if (name !== undefined) return refuseIdle(rule, { name, isEmptied: true });
  }
  return undefined;
}

/** The first document that a write uploads for readers whom a guard keeps out. */
async function findOpenedDocument(
  write: UploadingWrite,
  { guard, onlyNew }: { guard: Guard; onlyNew: boolean },
): Promise<string | undefined> {
  for (const { name, isNew } of write.uploads.values().filter(isDocument)) {
    if (write.turns.isOver) await write.turns.share();
    if ((isNew || !onlyNew) && await gainsReaders(write, { name, guard, within: "" })) return name;
  }
  return undefined;
}

function refuseIdle(
  { folder, path }: Rule,
  { name, isEmptied = false, advice = "" }: { name: string; isEmptied?: boolean; advice?: string },
): Refused {
  const [state, remedy] = isEmptied
    ? ["loses its last page", `If its pages have moved, move the rule with them. If they have ended, remove the rule`]
    : ["matches no file", `Correct its path, which begins at ${folder || "the top of the ring"}, or remove the rule`];
  const error = `The password for ${path} in ${folder}${headersName} ${state}, and ${quoteText(name)} would be ` +
    `published without it. ${remedy}${advice}`;
  return { status: 409, error, code: "wouldPublish" };
}

/** Case 6. The refusal names all rules that one site lacks. */
async function findPageData(write: UploadingWrite): Promise<Refused | undefined> {
  const { backend, writes, after, names, turns } = write;
  let deleted: ReadonlySet<string> | undefined;
  const willExist = async (page: string) => {
    deleted ??= new Set(
      writes().filter(({ line }) => line.sha256 === undefined).map(({ line }) => line.name),
    );
    if (names().has(page)) return !deleted.has(page);
    return (await listOrThrow(backend, { prefix: page, limit: 1 }))[0]?.name === page;
  };
  const paths = new Set<string>();
  let first: { readonly name: string; readonly page: string; readonly top: string } | undefined;
  for (const { name } of write.uploads) {
    if (turns.isOver) await turns.share();
    const top = siteOf(backend, name);
    if (paths.size === advisedPathsMax || top !== (first?.top ?? top)) break;
    for (const page of pagesOfData(name)) {
      const guard = await after.passwordOf(page);
      if (guard === undefined || usersOf(guard).length === 0) continue;
      if (!await gainsReaders(write, { name, guard: forNobody, within: "" }) || !await willExist(page)) continue;
      first ??= { name, page, top };
      paths.add(rulePathOfData(name.slice(top.length), guard.place.slice(top.length)));
    }
  }
  if (first === undefined) return undefined;
  const error = `Everybody could read ${quoteText(first.name)}, which may have the text of the protected page ` +
    `${quoteText(first.page)}. Add ${[...paths].join(" and ")} to ${first.top}${headersName}, ` +
    `with the same passwords, or with ${consent}`;
  return { status: 409, error, code: "wouldPublish" };
}
