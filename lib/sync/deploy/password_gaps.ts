/** Finds passwords in an upload that protect less than their author probably thinks. */
import type { RingClient } from "../../client/client.ts";
import type { Remote } from "../../client/remote.ts";
import { folderBeside, pageBeside, startPagePath, usersOf } from "../../files/access/guards.ts";
import { isCovered } from "../../files/access/readers.ts";
import { isContent } from "../../files/site/documents.ts";
import { pagesOfData } from "../../files/site/page_data.ts";
import { fixedStartOf, rulePathOf } from "../../files/site/path_table.ts";
import { likeHeaders, type SiteHeaders } from "../../files/site/site_headers.ts";
import { isPage } from "../../files/change_order.ts";
import {
  folderAbove,
  foldersAbove,
  headersName,
  isHeadersFile,
  isWithin,
  type Name,
  type Named,
  namesText,
  quotePath,
  toName,
} from "../../protocol/records/name.ts";
import { findUpgradeNeed } from "../../protocol/wire/last_release.ts";
import { ifFound } from "../../storage/system/data_directory.ts";
import { findMeantAmong } from "../access/meant_path.ts";
import { PasswordRules } from "../access/password_rules.ts";
import { ignoreFileName } from "../folder/excluded_files.ts";
import type { LocalFile, LocalFiles } from "../folder/local_files.ts";
import { readHeaders, readPasswords } from "../folder/site_rule_files.ts";
import { LocalError } from "../local_error.ts";
import { commonName } from "../ring_paths.ts";
import { findPublic } from "../public_paths.ts";
import { inheritingFolders } from "../../protocol/internal_files/privacy.ts";
import type { Privacy } from "../../protocol/requests.ts";

/** How many files of the ring are searched for one path of a rule. */
const searchedMax = 1000;

/**
 * A warning for each such password among the local `files`. The upload deletes the files `deleted`.
 *
 * @throws {LocalError} If a file with passwords has a wrong name, so that everybody would read it and their pages.
 */
export async function findPasswordGaps(
  remote: Remote,
  { files, deleted = [] }: {
    readonly files: readonly LocalFile[];
    readonly deleted?: readonly Named[];
  },
): Promise<readonly string[]> {
  const sentences: string[] = [];
  const gone = new Set(deleted.map(({ name }) => name));
  for (const file of files.filter(({ name }) => likeHeaders.test(name))) {
    const headers = readHeaders(file);
    if (headers === undefined || headers.protectedPaths.length === 0) continue;
    const folder = folderAbove(file.name);
    if (!isHeadersFile(file.name)) await assertNotPublic(remote, file, files);
    const upload = { headers, folder, files, gone };
    const gaps = isHeadersFile(file.name)
      ? [...await findGaps(remote, upload), ...await findOuterGaps(remote, upload)]
      : [`protects no file: only a file with the name ${headersName} has an effect`];
    sentences.push(...gaps.map((gap) => `A password in ${quotePath(file.path)} ${gap}`));
  }
  return sentences;
}

/**
 * Refuses an upload with a file that lacks its password because `.ringignore` leaves out a `_headers`. The server
 * cannot know of that file.
 *
 * @throws {LocalError} Unless the file is private, has `! Basic-Auth`, or gets a password that is as good.
 */
export async function assertNoIgnoredPassword(
  remote: Remote,
  { found: { files, places, ignoredHeaders = [] }, deleted = [] }: {
    readonly found: LocalFiles;
    readonly deleted?: readonly Named[];
  },
): Promise<void> {
  for (const { path, name: headers } of ignoredHeaders) {
    const size = ifFound(() => Deno.statSync(path))?.size ?? 0;
    const passwordOf = readPasswords([{ path, name: headers, size }]);
    const meant = files.map(({ name }) => name).filter((name) =>
      isContent(name) && passwordOf(name) !== undefined && !places.some((place) => isWithin(name, place))
    );
    if (meant.length === 0) continue;
    const shown = await remote.ask((client) => findPublic(client, meant));
    const rules = (await PasswordRules.download(remote, shown)).after([...deleted, ...files]);
    const wanted = rules.after([{ path, name: headers }]);
    const open = shown.filter((name) => {
      const [should, is] = [wanted.passwordOf(name), rules.passwordOf(name)];
      if (should === undefined) return false;
      if (is === undefined) return !isDeclaredOpen(name, { rules, within: should.place });
      // The ring may have its own version of the ignored file, with other passwords.
      const isOwn = is.site === should.site && is.place.length >= should.place.length;
      return !isOwn && !isCovered({ users: usersOf(should), place: name }, is);
    });
    if (open.length === 0) continue;
    throw new LocalError(
      `Nothing was changed, as ${ignoreFileName} leaves out ${quotePath(path)}, and these files would lack their ` +
        `password${namesText(open)}. To upload it, add the line !${headersName} to ${ignoreFileName}; ` +
        "or take its passwords out",
    );
  }
}

/** Whether a `_headers` says `! Basic-Auth` for a file, and for no more than the folder `within`. */
export function isDeclaredOpen(name: string, { rules, within }: { rules: PasswordRules; within: string }): boolean {
  return ["", ...foldersAbove(name)].some((folder) => {
    const path = rules.headersIn(folder)?.exceptionFor(`/${name.slice(folder.length)}`)?.path;
    return path !== undefined && (!path.includes("*") || (folder + fixedStartOf(path)).startsWith(within));
  });
}

/**
 * Refuses a misnamed `_headers` that visitors could read. The servers keep one from them that is next to the real one.
 */
async function assertNotPublic(remote: Remote, { name, path }: LocalFile, files: readonly LocalFile[]): Promise<void> {
  if (readPasswords(files)(name) !== undefined) return;
  if ((await remote.ask((client) => findPublic(client, [name]))).length === 0) return;
  throw new LocalError(
    `Cannot upload ${quotePath(path)}: everybody could read its passwords, and they would protect nothing. ` +
      `Rename it to ${headersName}, or name it in ${ignoreFileName}`,
  );
}

/** A `_headers` with passwords for a folder of the ring, the files of its upload, and the names that it deletes. */
interface UploadedHeaders {
  readonly headers: SiteHeaders;
  readonly folder: string;
  readonly files: readonly LocalFile[];
  readonly gone: ReadonlySet<Name>;
}

/** The ends of the sentences about the files in the folder of a `_headers`. */
async function findGaps(remote: Remote, { headers, folder, files, gone }: UploadedHeaders): Promise<readonly string[]> {
  const names = new Set<string>(files.map(({ name }) => name).filter((name) => name.startsWith(folder)));
  const ruleOf = (name: string) => headers.protectionOf(`/${name.slice(folder.length)}`)?.path;
  const hasStartPage = files.some(({ name }) => folderBeside(name) === folder);
  const isMeant = (name: string) => isContent(name) || ruleOf(name) !== "/*";
  const rulesOf = (name: string) => headers.matchingPaths(`/${name.slice(folder.length)}`);
  const findUnused = () =>
    new Set(headers.protectedPaths.filter((path) => !headers.isRedundant(path))).difference(
      new Set(names.values().filter(isMeant).flatMap(rulesOf)),
    );
  const lacking = [...findUnused()].map((path) => folder + fixedStartOf(path));
  const inRing = lacking.length === 0 ? [] : await remote.ask((client) => listStarts(client, lacking));
  for (const name of inRing) if (!gone.has(name)) names.add(name);
  const privacy: Privacy = lacking.length === 0 ? {} : await remote.status();
  // The passwords of a site folder also count for the other published folders, at their addresses.
  const starts = folder !== privacy.site
    ? []
    : [...findUnused()].map(fixedStartOf).flatMap((start) =>
      inheritingFolders(privacy).filter((other) => start === "" || start.startsWith(other)).map((other) =>
        start || other
      )
    );
  const others = starts.length === 0 ? [] : await remote.ask((client) => listStarts(client, starts));
  for (const name of others) names.add(folder + name);
  const gaps = [...findUnused()].flatMap((path) => {
    // The author has written the address in the site, as in a `_headers` at its top.
    if (fixedStartOf(path) !== "" && `/${folder}`.endsWith(`/${fixedStartOf(path)}`)) {
      return `protects no file: ${path} matches none, as paths begin at the folder of this file; did you mean /*?`;
    }
    if (path === "/*") {
      // All files are exempt, and this one is for later files.
      if (hasStartPage || names.values().some(isMeant)) return [];
      return "protects no file: its folder has no others. If its pages have moved, move it to their folder";
    }
    const meant = findMeantAmong(fixedStartOf(path), names.values().map((name) => name.slice(folder.length)));
    return `protects no file: ${path} matches none${meant === undefined ? "" : `; did you mean /${meant}?`}`;
  });
  const pages = names.values().filter((name) => isPage({ name }) && ruleOf(name) !== undefined);
  const passwordOf = readPasswords(files);
  const twins = twinsOf([...pages], names).filter((name) => passwordOf(name) === undefined);
  if (twins.length === 0) return gaps;
  return [
    ...gaps,
    `protects a page, but not a file with a similar name, which may have the same text${namesText(twins)}. ` +
    "Add a rule for each such file",
  ];
}

/**
 * The end of the sentence about the files that belong to the pages of a folder, but lie outside it. Next and Astro can
 * write the start page of `members/` as `members.html`. `members/_headers` protects it only if no outer rule does.
 */
async function findOuterGaps(
  remote: Remote,
  { headers, folder, files, gone }: UploadedHeaders,
): Promise<readonly string[]> {
  if (folder === "") return [];
  const stem = `${folder.slice(0, -1)}.`;
  const inRing = await remote.ask((client) => listStarts(client, [stem]));
  const names = new Set([...files.map(({ name }) => name), ...inRing.filter((name) => !gone.has(name))]);
  const usersAt = (page: string) =>
    headers.protectionOf(page.startsWith(folder) ? page.slice(folder.length - 1) : startPagePath)?.users;
  const pages = [...names].filter((name) =>
    (name.startsWith(folder) || name === pageBeside(folder)) && isPage({ name }) && usersAt(name)
  );
  const outside = [...pages, ...twinsOf(pages, names)].filter((name) => !name.startsWith(folder));
  if (outside.length === 0) return [];
  const shown = await remote.ask((client) => findPublic(client, outside));
  const rules = (await PasswordRules.download(remote, shown)).after([
    ...Array.from(gone, (name) => ({ name })),
    ...files,
  ]);
  const members = new Set(pages.flatMap((page) => usersAt(page) ?? []));
  // A server of the last release shows that page to everybody.
  const isUpgraded = findUpgradeNeed((await remote.status()).members) === undefined;
  const missed = shown.filter((name) => {
    const guard = rules.passwordOf(name);
    if (guard?.isBeside && !isUpgraded) return true;
    return !hasOwnRule(name, rules) && (guard === undefined || usersOf(guard).some((user) => !members.has(user)));
  });
  const [first] = missed;
  if (first === undefined) return [];
  const top = commonName([folder, ...missed]);
  return [
    `does not reach files outside its folder that may have the text of its pages${namesText(missed)}. ` +
    `Give each a rule in ${top}${headersName}, such as ${rulePathOf(first.slice(top.length))}, ` +
    'with the same passwords, or with "! Basic-Auth" if it needs none',
  ];
}

/** Whether a rule about passwords names just this file: then its author has thought of it. */
function hasOwnRule(name: string, rules: PasswordRules): boolean {
  return ["", ...foldersAbove(name)].some((folder) => {
    const [headers, path] = [rules.headersIn(folder), `/${name.slice(folder.length)}`];
    return (headers?.protectionOf(path) ?? headers?.exceptionFor(path))?.path.includes("*") === false;
  });
}

/** The files among `names` that have the data of these pages. */
function twinsOf(pages: readonly string[], names: ReadonlySet<string>): readonly string[] {
  const known = new Set(pages);
  return [...names].filter((name) => pagesOfData(name).some((page) => known.has(page)));
}

/** The first names in the ring that a rule with one of these fixed starts may match, and their twins. */
async function listStarts(client: RingClient, starts: readonly string[]): Promise<readonly Name[]> {
  const names: Name[] = [];
  // Only the list of a mounted folder itself has its files.
  for (const prefix of new Set(starts.flatMap((start) => [start, start.replace(/\/$|\.html?$/, "")]))) {
    let count = 0;
    for await (const { name } of client.list(prefix)) {
      names.push(toName(name));
      if (++count === searchedMax) break;
    }
  }
  return names;
}
