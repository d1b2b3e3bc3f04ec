/** Gives a write the facts and the notes that keep passwords through a merge (`password_notes.ts`). */
import { inheritingFolders, isPublished } from "../../protocol/internal_files/privacy.ts";
import { factOf, type PasswordRule, withFacts } from "../../protocol/records/facts.ts";
import { folderAbove, isHeadersFile, isInternalFile, toName } from "../../protocol/records/name.ts";
import type { ListedFile, Privacy } from "../../protocol/requests.ts";
import { findUpgradeNeed } from "../../protocol/wire/last_release.ts";
import { pageRecordsMax } from "../../ring/file_record.ts";
import { Turns } from "../../runtime/turn.ts";
import type { Files } from "../backend.ts";
import { currentRequester } from "../client_changes.ts";
import { isContent } from "../site/documents.ts";
import { walk } from "../walk.ts";
import { type Guard, usersOf } from "./guards.ts";
import { isTooLong } from "./permission.ts";
import { rulesAfter } from "./readers.ts";
import type { SiteRules } from "./site_rules.ts";
import { fixedStartOf, rulePathOf } from "../site/path_table.ts";

/** A write that was accepted. */
interface Accepted {
  readonly backend: Files;
  readonly before: SiteRules;
  readonly after: SiteRules;
  readonly newest: Files["look"];
}

/**
 * Sets the fact `guarded` in the `lines`, and returns the rules that they change. `asked` are the same lines as they
 * were sent. Only those of a merge keep the fact `writtenAt`.
 *
 * @throws {UnlistedError}
 */
export async function notePasswords(
  lines: ListedFile[],
  { asked, privacy, ...rest }: Omit<Accepted, "after"> & { asked: readonly ListedFile[]; privacy: Privacy },
): Promise<readonly PasswordRule[]> {
  const { backend, before } = rest;
  const hasRecords = ({ name }: ListedFile) => !isInternalFile(name) && backend.folderOf(name).hasRecords;
  const headers = asked.filter((line) => isHeadersFile(line.name) && hasRecords(line));
  const write = { ...rest, after: headers.length === 0 ? before : await rulesAfter(backend, headers) };
  const [turns, isMerge] = [new Turns(), currentRequester()?.isMerge];
  for (const [index, line] of lines.entries()) {
    if (turns.isOver) await turns.share();
    const sent = asked[index] ?? line;
    const mayHavePassword = line.sha256 !== undefined && isPublished(privacy, line.name) && hasRecords(line);
    const depth = mayHavePassword ? await findGuarded(sent, write) : -1;
    const guarded = depth === -1 ? undefined : depth;
    const writtenAt = isMerge ? factOf(sent, "writtenAt") : undefined;
    if ((guarded ?? writtenAt) === undefined) continue;
    const more = withFacts(line.more, { guarded, writtenAt });
    if (!isTooLong({ more })) lines[index] = { ...line, more };
  }
  const rules: PasswordRule[] = [];
  for (const { name } of headers) rules.push(...await findChangedRules(folderAbove(name), write, lines));
  return rules;
}

/** The fact `guarded` of a line; -1 for none. A merge has asked nobody for consent, so it keeps what a file had. */
async function findGuarded(line: ListedFile, { backend, before, after, newest }: Accepted): Promise<number> {
  const { name } = line;
  if (!isContent(name)) return -1;
  const depthOf = (guard: Guard | undefined) => guardedBy(guard, backend);
  const depth = depthOf(await after.passwordOf(name));
  if (!currentRequester()?.isMerge) {
    // An undo skips a file whose content has stayed the same.
    const here = depth === -1 ? undefined : newest(name);
    const wasPublic = here?.sha256 === line.sha256 && depthOf(await before.passwordOf(name)) === -1;
    return wasPublic ? -1 : depth;
  }
  const version = backend.past.versions(name).find(({ stamp }) => stamp === factOf(line, "restores")?.stamp);
  return Math.max(depth, depthOf(await before.passwordOf(name)), (version && factOf(version, "guarded")) ?? -1);
}

/** The length of the path that a password protects; -1 without a login that works. */
function guardedBy(guard: Guard | undefined, backend: Files): number {
  if (guard === undefined || usersOf(guard).length === 0) return -1;
  if (!guard.isBeside) return guard.place.length;
  // Any outer password may take over. A server of the last release would find none, and refuse even the logins.
  return findUpgradeNeed(backend.status().members) === undefined ? 0 : -1;
}

/** The rules that a write changes in the `_headers` of a folder. */
async function findChangedRules(
  folder: string,
  write: Accepted,
  lines: readonly ListedFile[],
): Promise<readonly PasswordRule[]> {
  const [old, now] = [await write.before.pathsIn(folder), await write.after.pathsIn(folder)];
  const states = new Map<string, PasswordRule["state"]>();
  for (const path of now.closed.difference(old.closed)) states.set(path, "set");
  if (!currentRequester()?.isMerge) {
    const dropped = old.closed.difference(now.closed);
    for (const path of dropped) states.set(path, "dropped");
    const left = dropped.size === 0 ? [] : await findLeftOpen(folder, write, lines);
    for (const path of [...left, ...now.open.difference(old.open)]) states.set(path, "opened");
  }
  const privacy = write.backend.privacy.now;
  const rules = [...states].map(([path, state]) => ({ folder, path, state }));
  const opened = folder === privacy.site ? rules.filter(({ state }) => state === "opened") : [];
  return [
    ...rules,
    ...opened.flatMap((rule) => pathsInOthers(rule.path, privacy).map((path) => ({ ...rule, path, folder: "" }))),
  ];
}

/** The paths that a rule of the site folder has in the other folders for which it counts. */
function pathsInOthers(path: string, privacy: Privacy): readonly string[] {
  const [others, start] = [inheritingFolders(privacy), fixedStartOf(path)];
  if (others.length === 0) return [];
  if (!privacy.apart?.some((folder) => folder.startsWith(start) || start.startsWith(folder))) return [path];
  // The first wildcard stands for the name of a folder, or for its end. `*` may also go on inside the folder.
  const [, splat, rest = ""] = /^\/(?:[^/*]*(\*)|:\w+)(.*)/s.exec(path) ?? [];
  const inner = [...splat ? [`/*${rest}`] : [], ...rest.startsWith("/") ? [rest] : []];
  return others.filter((folder) => folder.startsWith(start))
    .flatMap((folder) => inner.map((one) => rulePathOf(folder.slice(0, -1)) + one));
}

/** The paths of the rules that end, although files stay in their places. */
async function findLeftOpen(
  folder: string,
  { backend, before, after }: Accepted,
  lines: readonly ListedFile[],
): Promise<ReadonlySet<string>> {
  const [paths, turns] = [new Set<string>(), new Turns()];
  const written = new Set(lines.map(({ name }) => name));
  for (const prefix of await before.prefixesRuledBy(folder)) {
    if (!backend.folderOf(prefix).hasRecords) continue;
    for await (const { name } of walk(backend, { prefix, limit: pageRecordsMax })) {
      if (turns.isOver) await turns.share();
      const guard = written.has(toName(name)) || !isContent(name)
        ? undefined
        : await before.passwordOf(name, { repaired: new Set([folder]) });
      if (guard === undefined || "detail" in guard.protection) continue;
      if (guard.place.length > ((await after.passwordOf(name))?.place.length ?? -1)) paths.add(guard.protection.path);
    }
  }
  return paths;
}
