/** A server of the last release keeps passwords only in a ring with a site folder. This goes with `last_release.ts`. */
import { isHeadersFile } from "../../protocol/records/name.ts";
import type { StatusAnswer, Verdict } from "../../protocol/requests.ts";
import { findUpgradeNeed } from "../../protocol/wire/last_release.ts";
import { LocalError } from "../local_error.ts";
import { filesText } from "../send/judge.ts";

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
