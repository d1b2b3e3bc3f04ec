/**
 * A server of the last release keeps passwords only in a ring with a site folder, and has no records of deploys, no
 * labels and no names of previews. This goes with `last_release.ts`.
 */
import { isHeadersFile } from "../../protocol/records/name.ts";
import type { StatusAnswer, Verdict } from "../../protocol/requests.ts";
import { findUpgradeNeed } from "../../protocol/wire/last_release.ts";
import { LocalError } from "../local_error.ts";
import type { Report } from "../report.ts";
import { filesText } from "../send/judge.ts";

/** Throws a {@linkcode LocalError} if the server has no records of deploys. `purpose` follows "Cannot". */
export function assertKnowsDeploys(status: StatusAnswer, purpose: string): void {
  const need = findUpgradeNeed([status]);
  if (need !== undefined) throw new LocalError(`Cannot ${purpose}, as the server runs ring ${status.version}: ${need}`);
}

/** Warns if a server ignores `--label` or `--name`. Throws a {@linkcode LocalError} if a name would get no URL. */
export function checkLabelAndName(
  report: Report,
  { status, label, name }: { readonly status: StatusAnswer } & Record<"label" | "name", string | undefined>,
): void {
  if (name !== undefined) {
    assertKnowsDeploys(status, "name a preview");
    const need = findUpgradeNeed(status.members.filter((member) => member.status === "alive"));
    if (need !== undefined) report.warn(`An older server answers the URL of a named preview with 404: ${need}`);
  }
  const need = label && findUpgradeNeed([status]);
  if (need) report.warn(`The label is not stored, as the server runs ring ${status.version}: ${need}`);
}

/** A change that is about to be made. */
interface Planned {
  readonly files: readonly { readonly name: string }[];
  readonly status: StatusAnswer;
  /** Asks the server, which most changes do not need. */
  readonly judge: () => Promise<Verdict>;
}

/** Throws a {@linkcode LocalError} if a change would open files at a server that does not check for consent. */
export async function assertKeepsPasswords({ files, status, judge }: Planned): Promise<void> {
  const need = findUpgradeNeed([status]);
  if (status.site !== undefined || need === undefined || !files.some(({ name }) => isHeadersFile(name))) return;
  const { opened } = await judge();
  if (opened === undefined) return;
  throw new LocalError(
    `Nothing was changed, as a password would end for ${filesText(opened)}. Keep it in _headers; or ${need}, ` +
      'which cannot check for "! Basic-Auth"',
  );
}
