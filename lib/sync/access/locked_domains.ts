/**
 * Locked domains: a password protects a file at every address. With `--domain a.org --domain b.org=b/`, the files of
 * b.org are also at a.org/b/, so a password for `/*` of a.org locks b.org. People rely on that for `staging.`, so only
 * the command that begins it warns.
 */
import type { ReaderMap } from "../../client/reader_map.ts";
import type { Remote } from "../../client/remote.ts";
import { rulePathOf } from "../../files/site/path_table.ts";
import { isPublished } from "../../protocol/internal_files/privacy.ts";
import { foldersAbove, headersName, isHeadersFile, namesText, toName } from "../../protocol/records/name.ts";
import { askSites } from "../places.ts";
import { PasswordRules, type Pending } from "./password_rules.ts";

/** A command that may lock domains. */
interface Locking {
  /** The readers before the command. */
  readonly before: ReaderMap;
  /** The files to which it gives a password, or may, besides those that were public. */
  readonly written: readonly string[];
  /** Its changes, if it is a dry run. */
  readonly pending?: readonly Pending[];
}

/** The folder of some domains, which a `_headers` outside it has locked. */
interface Lock {
  readonly folder: string;
  readonly hosts: readonly string[];
  /** The folder of that `_headers`. */
  readonly top: string;
  /** The files and folders that it has locked, and the paths of their rules. */
  readonly names: readonly string[];
  readonly paths: ReadonlySet<string>;
}

/** Names each domain that a command locks with a password from outside its folder, with the lines that exempt it. */
export async function describeLockedDomains(remote: Remote, command: Locking): Promise<readonly string[]> {
  const { before, written, pending } = command;
  const status = await remote.status();
  const others = (await askSites(remote)).filter(({ folder }) =>
    folder !== (status.site ?? "") && isPublished(status, folder)
  );
  if (others.length === 0) return [];
  const known = [...before.files.keys(), ...written];
  const domains = Map.groupBy(others, ({ folder }) => folder);
  const rules = (await PasswordRules.download(remote, [...domains.keys(), ...known.filter(isHeadersFile)])).after(
    pending ?? [],
  );
  const lines: string[] = [];
  for (const [folder, sites] of domains) {
    const hosts = [...new Set(sites.map(({ url }) => new URL(url).hostname))];
    const locked = namesAtRisk(folder, command).flatMap((name) => {
      const { site: top = folder, protection } = rules.passwordOf(name) ?? {};
      return top.startsWith(folder) || !protection || "detail" in protection
        ? []
        : [{ name, top, path: protection.path }];
    });
    for (const [top, files] of Map.groupBy(locked, ({ top }) => top)) {
      const lock = {
        folder,
        hosts,
        top,
        names: files.map(({ name }) => name),
        paths: new Set(files.map(({ path }) => path)),
      };
      lines.push(...await describeLock(remote, { lock, rules, known, command }));
    }
  }
  if (status.site !== undefined || pending !== undefined || lines.length === 0) return lines;
  return [
    ...lines,
    `Upload a changed ${headersName} with \`ring put\`: after a deploy, the files of other sites would stay locked`,
  ];
}

/** The names in the folder of a domain that were public, or that are its first files. */
function namesAtRisk(folder: string, { before, written }: Locking): readonly string[] {
  const listed = ["", ...foldersAbove(folder)].findLast((place) => before.places.has(place));
  if (listed === undefined) return [];
  const isContent = (name: string) => name.startsWith(folder) && !isHeadersFile(name);
  const shown = [...before.files].filter(([name, visitors]) => isContent(name) && visitors !== "nobody");
  if (shown.length > 0) return shown.filter(([, visitors]) => visitors === "everybody").map(([name]) => name);
  // A key gets no files of another folder, but the readers of that folder.
  return [...written.filter(isContent), ...before.places.get(folder) === "everybody" ? [folder] : []];
}

/** The lines about one lock. Tries the advice on the `rules` first, with the `known` files. */
async function describeLock(
  remote: Remote,
  { lock: { folder, hosts, top, names, paths }, rules, known, command: { before, pending } }: {
    readonly lock: Lock;
    readonly rules: PasswordRules;
    readonly known: readonly string[];
    readonly command: Locking;
  },
): Promise<readonly string[]> {
  const address = folder.slice(folder.startsWith(top) ? top.length : 0, -1);
  const lines = [...paths].flatMap((
    path,
  ) => [rulePathOf(address) + (path.startsWith("/*") ? path : "/*"), "  ! Basic-Auth"]);
  const exempted = rules.withLines(top, lines);
  const start = `The password for ${[...paths].join(" and ")} in ${top}${headersName} ` +
    `${pending ? "would also lock" : "also locks"} ${hosts.join(" and ")}`;
  if (names.some((name) => exempted.passwordOf(name) !== undefined)) {
    return [`${start}, at least in part${namesText(names)}`];
  }
  // `/b/*` also matches `b.html` and `b/` of the first site.
  const namesakes = await remote.ask((client) =>
    Array.fromAsync(client.list(top + address), ({ name }) => toName(name))
  );
  const isMeant = (name: string) => name.startsWith(folder) && before.files.get(name) !== "password";
  const opened = [...new Set([...known, ...namesakes])].filter((name) =>
    !isHeadersFile(name) && !isMeant(name) && rules.passwordOf(name) !== undefined &&
    exempted.passwordOf(name) === undefined
  );
  return [
    `${start}. To exempt it, add these lines at the end of that file:`,
    ...lines.map((line) => `  ${line}`),
    ...opened.length === 0
      ? []
      : [`Those lines also open these files, so first give each a rule of its own${namesText(opened)}`],
  ];
}
