/** The questions that a forecast leads to. */
import type { ReaderMap } from "../../../client/reader_map.ts";
import type { Remote } from "../../../client/remote.ts";
import type { ListedFile } from "../../../protocol/requests.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { countText } from "../../../runtime/counts.ts";
import { declines } from "../../../runtime/question.ts";
import { LocalError } from "../../local_error.ts";
import { namesText } from "../../words.ts";
import { describeRenamed, findPublicIn } from "./deploy_readers.ts";
import { findRenamed } from "./renamed_files.ts";

/** At a terminal, asks before closed files are published under another name. A script goes on, and gets the report. */
export function confirmRenamed(renamed: ReadonlyMap<string, string>, notDone: "synced" | "published"): void {
  if (renamed.size === 0 || !declines(`Publish ${describeRenamed(renamed)}?`)) return;
  throw new LocalError(
    `Nothing was ${notDone}. First make the new folder private with \`ring private FOLDER/\`, or correct its ` +
      "path in _headers or .ringprivate; or add --yes",
  );
}

/** At a terminal, asks before files lose their password. A script goes on, and gets the report. */
export function confirmLosingPassword(names: readonly string[]): void {
  const question = `Remove the password of ${countText(names.length, "file")}${namesText(names)}?`;
  if (names.length === 0 || !declines(question)) return;
  throw new LocalError("Nothing was synced. Check that the local folder has _headers with its passwords; or add --yes");
}

/** Asks before a preview publishes closed files under another name. Returns the old names by the new ones. */
export async function confirmPreview(
  remote: Remote,
  { written, deleted, spared, before, yes }: {
    readonly written: readonly ListedFile[];
    readonly deleted: readonly FileRecord[];
    readonly spared: readonly FileRecord[];
    readonly before: ReaderMap;
    readonly yes: boolean;
  },
): Promise<ReadonlyMap<string, string>> {
  const added = written.filter(({ replaces }) => replaces === "");
  const formerNames = await findRenamed({
    added: added.map(({ name, size = 0, sha256 }) => ({ name, size, hash: () => sha256 })),
    deleted,
    spared,
    before,
  });
  // The server has noted in each line whether the preview closes it.
  const names = added.flatMap(({ name, readers }) => readers ? [] : name.normalize()).filter((name) =>
    formerNames.has(name)
  );
  if (!yes) confirmRenamed(await findPublicIn(remote, { formerNames, names }), "published");
  return formerNames;
}
