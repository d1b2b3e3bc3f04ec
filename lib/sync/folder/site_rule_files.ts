/** Reads the files `_headers` and `_redirects` of a site, and finds its service worker, before they are uploaded. */
import { guardAmong, readersAt } from "../../files/access/guards.ts";
import { describeIgnored, ruleBytesMax } from "../../files/site/path_table.ts";
import { Redirects, redirectsName } from "../../files/site/redirects.ts";
import { installsWorker, isWorkerName } from "../../files/site/service_workers.ts";
import { headersProblem, headersTooLarge, SiteHeaders } from "../../files/site/site_headers.ts";
import { headersName, isHeadersFile, quotePath, toName } from "../../protocol/records/name.ts";
import type { Readers } from "../../protocol/requests.ts";
import { sizeText } from "../../runtime/counts.ts";
import { ignoring } from "../../runtime/errors.ts";
import { decodeText } from "../../runtime/text.ts";
import { LocalError } from "../local_error.ts";
import type { LocalFile } from "./local_files.ts";

/** The largest page or script that is searched for a service worker, in bytes. */
const scriptBytesMax = 16 * 1024 * 1024;

/**
 * Sentences about the lines that the servers will ignore: one for each file and reason.
 *
 * @throws {LocalError} If a `_headers` is too large, or has passwords that would protect nothing.
 */
export function findIgnoredLines(files: readonly LocalFile[]): readonly string[] {
  return files.filter(isRuleFile).flatMap((file) => {
    const bytes = file.size > ruleBytesMax ? undefined : readFile(file.path);
    const problem = isHeadersFile(file.name) &&
      (file.size > ruleBytesMax ? headersTooLarge : bytes && headersProblem(bytes));
    if (problem) throw new LocalError(`Cannot upload ${quotePath(file.path)}. ${problem}`);
    return ignoredLinesIn(file, bytes);
  });
}

/**
 * Checks the `_redirects` among the files that are deployed to the folder `prefix`.
 *
 * @throws {LocalError} If the servers would drop rules because of a limit. The last rule is often a catch-all.
 */
export function assertRedirectsFit(files: readonly LocalFile[], prefix: string): void {
  const file = files.find(({ name }) => name === prefix + redirectsName);
  if (file === undefined) return;
  const reason = file.size > ruleBytesMax
    ? `it is larger than ${sizeText(ruleBytesMax)}`
    : new Redirects(decodeText(readFile(file.path) ?? new Uint8Array())).overflow;
  if (reason === undefined) return;
  throw new LocalError(
    `Nothing was changed, as the servers would ignore rules in ${quotePath(file.path)}: ${reason}. ` +
      "Remove rules, or combine similar ones with * or :name",
  );
}

/** Whether a file is a `_headers` or a `_redirects`. */
export function isRuleFile({ name }: { readonly name: string }): boolean {
  return [headersName, redirectsName].includes(name.slice(name.lastIndexOf("/") + 1));
}

/** The sentences of {@linkcode findIgnoredLines} for one such file. `bytes` are absent if it was not read. */
export function ignoredLinesIn(
  { path, name, size }: { path: string; name: string; size: number },
  bytes: Uint8Array | undefined,
): readonly string[] {
  if (size > ruleBytesMax) {
    return [`The servers will ignore ${quotePath(path)}: it is larger than ${sizeText(ruleBytesMax)}`];
  }
  if (bytes === undefined) return [];
  const text = decodeText(bytes);
  return describeIgnored(path, (isHeadersFile(name) ? new SiteHeaders(text) : new Redirects(text)).problems);
}

/** Whether these files have a service worker, or install one. */
export function hasServiceWorker(files: readonly LocalFile[]): boolean {
  return files.some(({ name }) => isWorkerName(name)) ||
    files.some(({ name, path, size }) =>
      /\.(html?|m?js)$/i.test(name) && size <= scriptBytesMax &&
      installsWorker(decodeText(readFile(path) ?? new Uint8Array()))
    );
}

/**
 * Returns a function that finds the readers of a file by the `_headers` among these files; `undefined` for everybody.
 */
export function readPasswords(files: readonly LocalFile[]): (name: string) => Readers | undefined {
  const rules = new Map<string, SiteHeaders>();
  for (const file of files) {
    const headers = isHeadersFile(file.name) ? readHeaders(file) : undefined;
    if (headers?.hasPasswords) rules.set(file.name, headers);
  }
  const headersIn = (folder: string) => rules.get(folder + headersName);
  return (name) => {
    const guard = rules.size > 0 && guardAmong(toName(name), { headersIn, closed: undefined });
    return guard ? readersAt(guard) : undefined;
  };
}

/** Parses a local file as a `_headers`; `undefined` if it is too large, or cannot be read. */
export function readHeaders({ path, size }: Pick<LocalFile, "path" | "size">): SiteHeaders | undefined {
  const bytes = size <= ruleBytesMax ? readFile(path) : undefined;
  return bytes && new SiteHeaders(decodeText(bytes));
}

/** Reads a local file; `undefined` if that fails. */
export function readFile(path: string): Uint8Array | undefined {
  // The upload reports the error.
  return ignoring([Error], () => Deno.readFileSync(path));
}
