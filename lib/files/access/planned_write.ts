/** A write as the rule that keeps passwords sees it (`kept_passwords.ts`), and whether it gives a file new readers. */
import { explain } from "../../protocol/advice.ts";
import { optional } from "../../protocol/field.ts";
import { headersName, quotePath, quoteText, topOf } from "../../protocol/records/name.ts";
import type { ListedFile } from "../../protocol/requests.ts";
import { Turns } from "../../runtime/turn.ts";
import type { Files, Refused } from "../backend.ts";
import { fallbackOf, type Guard, secretOnly, usersOf } from "./guards.ts";
import { findProtection } from "./listed_readers.ts";
import { isCovered } from "./readers.ts";
import type { SiteRules } from "./site_rules.ts";
import type { Write, Writes } from "./write_intent.ts";

/** The write of one file. A single small upload has its `body`. */
export type Line = ListedFile & Pick<Write, "sources"> & { readonly body?: Uint8Array };

/** The lines of a write in public folders, and the rules before and after it. */
export interface PlannedWrite {
  readonly backend: Files;
  readonly writes: Writes;
  readonly stored: () => IteratorObject<Line>;
  /** Looks up the record that a line replaces. */
  readonly newest: Files["look"];
  readonly before: SiteRules;
  readonly after: SiteRules;
  /** The folders that get a valid `_headers` with passwords. */
  readonly repaired: ReadonlySet<string>;
  /** Whether the write is no part of a change. */
  readonly isSingle: boolean;
  /** The names that it stores or deletes. */
  readonly names: () => ReadonlySet<string>;
  readonly turns: Turns;
}

/** The words for the consent in a refusal. */
export const consent = 'the line "! Basic-Auth"';

/** Names the rule of a guard: `/members/* in www/_headers`. */
export function ruleText({ protection, site = "" }: Guard): string {
  return `${"path" in protection ? protection.path : "/*"} in ${site}${headersName}`;
}

/**
 * Whether a name gets readers that a guard keeps out: everybody, or the logins of an outer rule. Not so if a
 * `_headers` says `! Basic-Auth` for a path `within` this one.
 */
export async function gainsReaders(
  { backend, before, after }: PlannedWrite,
  { name, guard, within }: { name: string; guard: Guard; within: string },
): Promise<boolean> {
  const protection = await findProtection(name, { backend, rules: after });
  if (protection !== undefined && ("detail" in protection || protection.users.length === 0)) return false;
  const outer = await after.passwordOf(name);
  if (outer !== undefined) {
    if (guard.protection === secretOnly || ruleText(outer) === ruleText(guard)) {
      return false;
    }
    if (isCovered({ users: usersOf(guard), place: name }, outer)) return false;
    // A new rule for the same folder is the old one, in other words or in another `_headers`.
    const isLarger = outer.place !== guard.place && guard.place.startsWith(outer.place);
    if (!isLarger && !(name.startsWith(guard.place) && await before.findRuleOf(outer))) return false;
  }
  // `! Basic-Auth` for `/staff/` is about its start page, unless it replaces the passwords of that path.
  const inPlace = name.startsWith(guard.place) && fallbackOf(guard.protection) &&
    await after.findDeclaredOpen(guard.place);
  if (inPlace && ruleText(inPlace) === ruleText(guard)) return false;
  const by = consentingFolder(backend, { name, setIn: [guard.site ?? ""] });
  return !await hasConsent(after, { name, within, by });
}

/**
 * The folder in which a `_headers` can consent to open a file; empty for any. The site says `! Basic-Auth` to exempt
 * another public folder from its own password. So a password that was `setIn` such a folder needs the consent of the
 * file's top folder, unless that is a bucket, where no `_headers` counts.
 */
export function consentingFolder(backend: Files, { name, setIn }: { name: string; setIn: readonly string[] }): string {
  const { site = "" } = backend.privacy.now;
  if (setIn.every((folder) => folder === "" || folder.startsWith(site))) return "";
  const top = topOf(name);
  return backend.folderOf(top + headersName).hasRecords ? top : "";
}

/** Whether a `_headers` in the folder `by` says `! Basic-Auth` for a file, and for a path `within` this one. */
export async function hasConsent(
  rules: SiteRules,
  { name, within, by }: { name: string; within: string; by: string },
): Promise<boolean> {
  const declared = await rules.findDeclaredOpen(name);
  return Boolean(declared?.place.startsWith(within) && declared.site?.startsWith(by));
}

/** The refusal for a file that a write would open. */
export function refuse(name: string, remedy: string, undo?: string): Refused {
  const reason = `${quoteText(name)} would lose its password: ${remedy}`;
  // The sentence shortens a long name, and a key may not know the rest.
  const args = { ...(quoteText(name) === quotePath(name) && { path: name }), ...optional("undo", undo) };
  return { status: 409, ...explain(reason, { code: "losesPassword", args }) };
}
