/**
 * The planner of all writes, in every ring. A file has the readers of its path, and five rules keep it so:
 *
 * 1. A ring with a site folder is private, except for its published folders (`site_folder.ts`).
 * 2. Where the site is `/`, a mark makes a file or a folder private (`marks.ts`).
 * 3. With a site folder, exceptions do not nest: nothing is private in a published folder, or public in a private one.
 * 4. A write that asks for privacy is stored as private, or refused. A mark ends only with a request to publish, and a
 *    password only with `! Basic-Auth` (`kept_passwords.ts`).
 * 5. A guess may refuse a write, and never changes who reads a file (`guesses.ts`).
 */
import { isMade } from "../../protocol/internal_files/marker.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { isCarried, isPublished, isUnshown } from "../../protocol/internal_files/privacy.ts";
import { factOf, type PasswordRule, withFacts } from "../../protocol/records/facts.ts";
import { quoteText } from "../../protocol/records/name.ts";
import type { ListedFile, Privacy } from "../../protocol/requests.ts";
import { Turns } from "../../runtime/turn.ts";
import type { Files, NamedChange, NameOptions, Refused } from "../backend.ts";
import { currentRequester } from "../client_changes.ts";
import { findSuspect } from "./guesses.ts";
import { findLostPassword } from "./kept_passwords.ts";
import { planMarks } from "./marks.ts";
import { findNewest } from "./newest_records.ts";
import { notePasswords } from "./note_changes.ts";
import { isTooLong, type Permission, type Permissions, withPermission } from "./permission.ts";
import { withPutBy } from "./put_by.ts";
import type { ReaderFinder } from "./readers.ts";
import { findClosedMeanwhile, planInSite } from "./site_folder.ts";
import { Write, type Writes } from "./write_intent.ts";
import { withPrivacy } from "../view.ts";

/** A change, and the state that decides about it. */
export interface Change {
  readonly files: readonly NamedChange[];
  /** The privacy after the change. */
  readonly privacy: Privacy;
  /** The options of a write that is no part of a change. */
  readonly single: NameOptions | undefined;
  readonly finder: ReaderFinder;
  readonly hasSecret: boolean;
}

/** A change as the ring stores it. */
export interface PlannedChange extends Omit<Permissions, "byIndex"> {
  /** The lines of the client, in their order. */
  readonly files: readonly ListedFile[];
  /** The rules with passwords that it changes. */
  readonly rules: readonly PasswordRule[];
}

/**
 * Gives each line of a change its permission, or refuses the change.
 *
 * @throws {UnlistedError}
 */
export async function planChange(backend: Files, change: Change): Promise<PlannedChange | Refused> {
  const { files, privacy, single, finder } = change;
  const newest = await findNewest(backend, files);
  if ("status" in newest) return newest;
  const writes: Writes = () => files.keys().map((index) => new Write(files, { index, newest, single }));
  const permissions = privacy.site === undefined
    ? await planMarks(backend, { writes, newest, rules: finder.rules, isSingle: single !== undefined })
    : await planInSite(backend, { writes, privacy });
  if ("status" in permissions) return permissions;
  const { byIndex, ...rest } = permissions;
  const [lines, turns]: [ListedFile[], Turns] = [[], new Turns()];
  for (const write of writes()) {
    if (turns.isOver) await turns.share();
    const permission = byIndex[lines.length];
    const line = permission === undefined ? write.line : await storedLine(backend, { write, permission, change });
    if (permission !== undefined && isTooLong(line)) {
      return {
        status: 409,
        error: `${quoteText(line.name)} has too much metadata to keep its permission: remove some`,
      };
    }
    lines.push(line);
  }
  const ofFiles: Writes = () => writes().filter(({ line: { name } }) => placeOf(name) === name);
  const marks = [...lines.filter((_, index) => byIndex[index]?.acl !== undefined), ...rest.added];
  // The same change may end the mark `apart`, and so give its files the passwords of the site folder.
  const { now, now: { apart = [] } } = backend.privacy;
  const staying = apart.filter((folder) => privacy.apart?.includes(folder));
  const ruled = staying.length === apart.length ? backend : withPrivacy(backend, { ...now, apart: staying });
  const refusal = currentRequester()?.isMerge
    ? undefined
    : privacy.site !== undefined && backend.privacy.now.site === undefined
    ? await findClosedMeanwhile(backend, change)
    : await findSuspect(ruled, { ...change, writes: ofFiles, marks, before: finder.rules }) ??
      await findLostPassword(ruled, {
        writes: ofFiles,
        newest,
        marks,
        before: finder.rules,
        isSingle: single !== undefined,
      });
  if (refusal !== undefined) return refusal;
  const rules = await notePasswords(lines, { backend: ruled, asked: files, privacy, before: finder.rules, newest });
  return { ...rest, files: lines, rules };
}

/** The line of a file or a marker with its permission, and with the facts that it inherits from its name. */
async function storedLine(
  backend: Files,
  { write, permission, change: { privacy, finder } }: { write: Write; permission: Permission; change: Change },
): Promise<ListedFile> {
  const { line, here } = write;
  if (placeOf(line.name)?.endsWith("/")) {
    // A folder that a program has made stays its folder when it is closed or opened.
    const isClaimed = line.sha256 !== undefined && permission.acl !== undefined && here !== undefined && isMade(here);
    return withPermission(isClaimed ? { ...line, more: withFacts(line.more, { claimed: true }) } : line, permission);
  }
  // A deleted asset is still sent for a day, and keeps its password.
  const mayBeRead = privacy.site === undefined ||
    [backend.privacy.now, privacy].some((at) => isPublished(at, line.name));
  const was = mayBeRead ? await finder.findEndAfterReading(here) : undefined;
  const { readers: _, ...stored } = withPermission(withPutBy(backend, write), { ...permission, was });
  const shown = isShown(write, privacy) || undefined;
  return shown === factOf(stored, "shown") ? stored : { ...stored, more: withFacts(stored.more, { shown }) };
}

/** Whether a file gets the fact `shown`. Like a mark, its absence ends only with a request to publish. */
function isShown(write: Write, privacy: Privacy): boolean {
  if (write.line.sha256 === undefined || !isCarried(privacy, write.line.name)) return false;
  const { here, intent } = write;
  return here === undefined || !isUnshown(privacy, here) || (intent.type === "setAccess" && intent.acl !== "private");
}
