/**
 * Where the site is `/`, the contents of a local folder go to the top of the ring, where everybody reads them. If the
 * ring has a private folder of that name, the user has probably meant that one: the shell completes `photos` to
 * `photos/`.
 */
import { basename, resolve } from "node:path";
import type { RingClient } from "../../client/client.ts";
import { hasWeb } from "../../protocol/internal_files/visited_folder.ts";
import { isInternalFile, nameError, quotePath, toName } from "../../protocol/records/name.ts";
import type { StatusAnswer } from "../../protocol/requests.ts";
import { LocalError } from "../local_error.ts";
import { findPrivateAbove } from "../public_paths.ts";
import { shellWord } from "../words.ts";

/**
 * Checks local folders whose contents would go to the top of the ring, although the user has not named it.
 *
 * @throws {LocalError} If one has the name of a private folder, and the top is public.
 */
export async function assertNoPrivateNamesake(
  client: RingClient,
  { folders, status, notDone }: {
    readonly folders: readonly string[];
    readonly status: StatusAnswer;
    readonly notDone: "uploaded" | "synced";
  },
): Promise<void> {
  if (status.isPrivate || !hasWeb(status)) return;
  for (const folder of folders) {
    const name = toName(basename(resolve(folder)));
    if (nameError(name) !== undefined || isInternalFile(`${name}/`)) continue;
    if (await findPrivateAbove(client, `${name}/`) === undefined) continue;
    throw new LocalError(
      `Nothing was ${notDone}: the files of ${quotePath(folder)} would be public at the top of the ring, but its ` +
        `folder ${name}/ is private. To keep them private, add --to ${shellWord(`${name}/`)}; to publish them, --to /`,
    );
  }
}
