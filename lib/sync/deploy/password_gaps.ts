/** Finds passwords in an upload that protect less than their author probably thinks. */
import type { RingClient } from "../../client/client.ts";
import type { Remote } from "../../client/remote.ts";
import { likeHeaders, type SiteHeaders } from "../../files/site/site_headers.ts";
import { folderAbove, headersName, isHeadersFile, quoteText } from "../../protocol/records/name.ts";
import { ifFound } from "../../storage/disk/data_directory.ts";
import { findMeantAmong } from "../access/meant_place.ts";
import { ignoreFileName } from "../folder/excluded_files.ts";
import type { LocalFile, LocalFiles } from "../folder/local_files.ts";
import { readHeaders, readPasswords } from "../folder/site_rule_files.ts";
import { LocalError } from "../local_error.ts";
import { findPublic } from "../public_places.ts";
import { namesText } from "../words.ts";

/** How many files of the ring are searched for one path of a rule. */
const searchedMax = 1000;

/** The end of the name of a page, and of the data that Next, Nuxt or SvelteKit write beside it. */
const pageEnd = /(?:\/index)?\.html?$/;
const dataEnd = /(?:\/(?:index|_payload|__data))?\.(?:txt|json|rsc|md)$/;

/** The folders in which Next and Gatsby keep the data of pages. */
const dataFolders = /(?<=^|\/)(?:_next\/data\/[^/]+\/|page-data\/)|\/page-data(?=\.json$)/g;

/**
 * A warning for each such password among the local `files`. The upload deletes the files `deleted`.
 *
 * @throws {LocalError} If a file with passwords has a wrong name, so that everybody would read it and their pages.
 */
export async function findPasswordGaps(
  remote: Remote,
  { files, deleted = [] }: {
    readonly files: readonly LocalFile[];
    readonly deleted?: readonly { readonly name: string }[];
  },
): Promise<readonly string[]> {
  const sentences: string[] = [];
  const gone = new Set(deleted.map(({ name }) => name.normalize()));
  for (const file of files.filter(({ name }) => likeHeaders.test(name))) {
    const headers = readHeaders(file);
    if (headers === undefined || headers.protectedPaths.length === 0) continue;
    const folder = folderAbove(file.name.normalize());
    if (!isHeadersFile(file.name)) await assertNotPublic(remote, file, files);
    const gaps = isHeadersFile(file.name)
      ? await findGaps(remote, { headers, folder, files, gone })
      : [`protects no file: only a file with the name ${headersName} has an effect`];
    sentences.push(...gaps.map((gap) => `A password in ${quoteText(file.path)} ${gap}`));
  }
  return sentences;
}

/** A warning for each `_headers` that `.ringignore` leaves out, although it has passwords for uploaded files. */
export function findIgnoredPasswords({ files, ignoredHeaders = [] }: LocalFiles): readonly string[] {
  return ignoredHeaders.flatMap(({ path, name }) => {
    const size = ifFound(() => Deno.statSync(path))?.size ?? 0;
    const passwordOf = readPasswords([{ path, name, size }]);
    const meant = files.map((file) => file.name).filter((other) => passwordOf(other) !== undefined);
    return meant.length === 0 ? [] : [
      `${ignoreFileName} leaves out ${quoteText(path)}, so these files may lack their password${namesText(meant)}. ` +
      `To upload it, add the line !${headersName}`,
    ];
  });
}

/**
 * Refuses a misnamed `_headers` that visitors could read. The servers keep one from them that is next to the real one.
 */
async function assertNotPublic(remote: Remote, { name, path }: LocalFile, files: readonly LocalFile[]): Promise<void> {
  if (readPasswords(files)(name) !== undefined) return;
  if ((await remote.ask((client) => findPublic(client, [name]))).length === 0) return;
  throw new LocalError(
    `Cannot upload ${quoteText(path)}: everybody could read its passwords, and they would protect nothing. ` +
      `Rename it to ${headersName}, or name it in ${ignoreFileName}`,
  );
}

/** The ends of the sentences about the `_headers` in a folder of the ring. */
async function findGaps(
  remote: Remote,
  { headers, folder, files, gone }: {
    readonly headers: SiteHeaders;
    readonly folder: string;
    readonly files: readonly LocalFile[];
    readonly gone: ReadonlySet<string>;
  },
): Promise<readonly string[]> {
  const names = new Set(files.map(({ name }) => name.normalize()).filter((name) => name.startsWith(folder)));
  const ruleOf = (name: string) => headers.protectionOf(`/${name.slice(folder.length)}`)?.path;
  const findUnused = () => new Set(headers.protectedPaths).difference(new Set(names.values().map(ruleOf)));
  const lacking = [...findUnused()].map((path) => folder + fixedStartOf(path));
  const inRing = lacking.length === 0 ? [] : await remote.ask((client) => listStarts(client, lacking));
  for (const name of inRing) if (!gone.has(name)) names.add(name);
  const { site, published = [] } = lacking.length === 0 ? {} : await remote.status();
  // The passwords of a site folder also count for the other published folders, at their addresses.
  const starts = folder !== site
    ? []
    : [...findUnused()].map(fixedStartOf).filter((start) =>
      published.some((other) => other !== site && start.startsWith(other))
    );
  const others = starts.length === 0 ? [] : await remote.ask((client) => listStarts(client, starts));
  for (const name of others) names.add(folder + name);
  const gaps = Array.from(findUnused(), (path) => {
    // The author has written the address in the site, as in a `_headers` at its top.
    if (fixedStartOf(path) !== "" && `/${folder}`.endsWith(`/${fixedStartOf(path)}`)) {
      return `protects no file: ${path} matches none, as paths begin at the folder of this file; did you mean /*?`;
    }
    const meant = findMeantAmong(fixedStartOf(path), names.values().map((name) => name.slice(folder.length)));
    return `protects no file: ${path} matches none${meant === undefined ? "" : `; did you mean /${meant}?`}`;
  });
  const pages = names.values().filter((name) => pageEnd.test(name) && ruleOf(name) !== undefined);
  const addresses = new Set(pages.map((name) => `/${name}`.replace(pageEnd, "")));
  const passwordOf = readPasswords(files);
  const twins = [...names].filter((name) =>
    dataEnd.test(name) && addresses.has(`/${name.replace(dataFolders, "")}`.replace(dataEnd, "")) &&
    passwordOf(name) === undefined
  );
  if (twins.length === 0) return gaps;
  return [...gaps, `protects a page, but not its twin, which may have the same text${namesText(twins)}. Add a rule`];
}

/** The decoded path of a rule up to its first placeholder, without the slash at its beginning. */
export function fixedStartOf(path: string): string {
  const [start = ""] = path.split(/\*|(?<=\/):/, 1);
  return decodeURIComponent(start.slice(1)).normalize();
}

/** The first names in the ring that a rule with one of these fixed starts may match, and their twins. */
async function listStarts(client: RingClient, starts: readonly string[]): Promise<readonly string[]> {
  const names: string[] = [];
  // Only the list of a mounted folder itself has its files.
  for (const prefix of new Set(starts.flatMap((start) => [start, start.replace(/\/$|\.html?$/, "")]))) {
    let count = 0;
    for await (const { name } of client.list(prefix)) {
      names.push(name.normalize());
      if (++count === searchedMax) break;
    }
  }
  return names;
}
