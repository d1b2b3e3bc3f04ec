/** Reads the files `_headers` and `_redirects` of a site before they are uploaded. */
import { guardAmong, readersAt } from "../../files/access/site_rules.ts";
import { decodeRules, type LineProblem, ruleBytesMax } from "../../files/site/path_table.ts";
import { Redirects, redirectsName } from "../../files/site/redirects.ts";
import { headersProblem, SiteHeaders } from "../../files/site/site_headers.ts";
import { headersName, isHeadersFile, quoteText } from "../../protocol/records/name.ts";
import type { Readers } from "../../ring/request.ts";
import { LocalError } from "../local_error.ts";
import { sizeText } from "../words.ts";
import type { LocalFile } from "./local_files.ts";

/**
 * A sentence for each line that the servers will ignore.
 *
 * @throws {LocalError} If a `_headers` has passwords that would protect nothing.
 */
export function findIgnoredLines(files: readonly LocalFile[]): readonly string[] {
  return files.flatMap((file) => {
    const base = file.name.slice(file.name.lastIndexOf("/") + 1);
    if (base !== headersName && base !== redirectsName) return [];
    const path = quoteText(file.path);
    const bytes = file.size > ruleBytesMax ? undefined : readFile(file.path);
    const problem = bytes && base === headersName ? headersProblem(bytes) : undefined;
    if (problem !== undefined) throw new LocalError(`Cannot upload ${path}. ${problem}`);
    if (file.size > ruleBytesMax) {
      return [`The servers will ignore ${path}: it is larger than ${sizeText(ruleBytesMax)}`];
    }
    if (bytes === undefined) return [];
    const text = decodeRules(bytes);
    const { problems }: { readonly problems: readonly LineProblem[] } = base === headersName
      ? new SiteHeaders(text)
      : new Redirects(text);
    return problems.map(({ line, reason }) =>
      `The servers will ignore line ${line} of ${path}: ${reason}`
    );
  });
}

/** Returns a function that finds the readers of a file by the `_headers` among these files; `undefined` for everybody. */
export function readPasswords(files: readonly LocalFile[]): (name: string) => Readers | undefined {
  const rules = new Map<string, SiteHeaders>();
  for (const { name, path, size } of files) {
    const bytes = isHeadersFile(name) && size <= ruleBytesMax ? readFile(path) : undefined;
    const headers = bytes && new SiteHeaders(decodeRules(bytes));
    if (headers?.hasPasswords) rules.set(name.normalize(), headers);
  }
  const headersIn = (folder: string) => rules.get(folder + headersName);
  return (name) => {
    const guard = rules.size > 0 && guardAmong(name.normalize(), { headersIn, closed: undefined });
    return guard ? readersAt(guard) : undefined;
  };
}

function readFile(path: string): Uint8Array | undefined {
  try {
    return Deno.readFileSync(path);
  } catch {
    // The upload reports the error.
    return undefined;
  }
}
