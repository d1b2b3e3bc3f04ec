/** Keeps a restore from opening files: the `_headers` of a backup may lack the passwords that have protected them. */
import type { RingClient } from "../../client/client.ts";
import { collectFiles } from "../../client/files_limit.ts";
import type { Remote } from "../../client/remote.ts";
import { decodeRules } from "../../files/site/path_table.ts";
import { SiteHeaders } from "../../files/site/site_headers.ts";
import { withFacts } from "../../protocol/records/facts.ts";
import { folderAbove, headersName, isHeadersFile, isInternalFile, isWithin } from "../../protocol/records/name.ts";
import type { Replaceable } from "../../protocol/requests.ts";
import type { Report } from "../report.ts";
import { readFile } from "../ring_files.ts";
import { sendAll } from "../send/send.ts";
import { factsChangeOf, type Step } from "../send/step.ts";
import type { BackedFile } from "./backup_list.ts";
import { readBackupReaders, type ReadersOf } from "./backup_readers.ts";
import type { NextFiles } from "./next_files.ts";

/** A backup, and the files of it that are about to be restored. */
interface Restore {
  readonly backed: readonly BackedFile[];
  readonly restored: readonly { readonly name: string; readonly replaces: Replaceable }[];
  readonly readersOf: ReadersOf;
}

/** Makes those files private that are not in the backup, and would lose their password. */
export async function keepProtected(context: Remote & Report, restore: Restore): Promise<void> {
  for (const { name, replaces } of restore.restored) {
    if (!isHeadersFile(name) || replaces === "") continue;
    const steps = await context.ask((client) => findOpened(client, name, restore));
    if (steps.length > 0) await sendAll(context, steps, { mode: "whole", report: context });
    for (const { name } of steps) context.madePrivate.add(name);
  }
}

/**
 * Returns the files that the next backup keeps. Those with a password become private if a `_headers` above them
 * changes: the command that removed their password may have deleted them, too. `folder` has the files `before`.
 */
export async function protectKept(
  { kept, current }: NextFiles,
  { folder, before }: { readonly folder: string; readonly before: readonly BackedFile[] },
): Promise<readonly BackedFile[]> {
  if (kept.length === 0) return kept;
  const isRules = ({ name }: BackedFile) => isHeadersFile(name);
  const next = new Map([...kept, ...current].filter(isRules).map(({ name, sha256 }) => [name, sha256]));
  const rules = before.filter(isRules);
  const changed = rules.filter(({ name, sha256 }) => next.get(name) !== sha256).map(({ name }) => folderAbove(name));
  const readersOf = await readBackupReaders(folder, rules);
  return kept.map((file) => {
    const { name, more } = file;
    const mayOpen = !isInternalFile(name) && changed.some((place) => isWithin(name, place)) &&
      readersOf(file) !== undefined;
    return mayOpen ? { ...file, more: withFacts(more, { acl: "private", aclFrom: name }) } : file;
  });
}

/** Finds the files that would become public when this `_headers` is replaced. Returns steps that make them private. */
async function findOpened(client: RingClient, name: string, { backed, readersOf }: Restore): Promise<readonly Step[]> {
  const headers = new SiteHeaders(decodeRules(await readFile(client, name)));
  if (!headers.hasPasswords) return [];
  const folder = name.slice(0, -headersName.length);
  const places = new Set<string>();
  const records = await collectFiles(client.list(folder, { places }));
  const known = new Set(backed.map(({ name }) => name));
  const closed = [...places];
  return records.filter(({ name }) =>
    !known.has(name) && headers.protectionOf(`/${name.slice(folder.length)}`) !== undefined &&
    readersOf({ name }) === undefined && !closed.some((place) => isWithin(name, place))
  ).map((record) => factsChangeOf(record, { acl: "private", aclFrom: record.name }));
}
