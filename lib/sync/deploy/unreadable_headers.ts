/** Keeps `ring put` from publishing a folder without the `_headers` that may have its passwords. */
import { basename } from "node:path";
import type { Remote } from "../../client/remote.ts";
import { isPublished } from "../../protocol/internal_files/privacy.ts";
import { hasWeb } from "../../protocol/internal_files/visited_folder.ts";
import { isHeadersFile, isWithin } from "../../protocol/records/name.ts";
import type { LocalFiles, NamedFailure } from "../folder/local_files.ts";
import { findPrivateAbove } from "../public_places.ts";

/**
 * Finds the `_headers` that cannot be read, although visitors could read the other files of their folder.
 *
 * @param prefix The folder of the ring that gets the files which the command names one by one.
 */
export async function findUnreadableHeaders(
  remote: Remote,
  { found, prefix = "" }: { readonly found: LocalFiles; readonly prefix?: string | undefined },
): Promise<readonly NamedFailure[]> {
  const named = found.wrong.map((failure) => ({ ...failure, name: prefix + basename(failure.path) }));
  const result: NamedFailure[] = [];
  for (const file of [...found.unreadable, ...named].filter(({ name }) => isHeadersFile(name))) {
    const folder = file.name.slice(0, file.name.lastIndexOf("/") + 1);
    const ruled = found.files.filter(({ name }) =>
      name.startsWith(folder) && !found.places.some((place) => isWithin(name.normalize(), place))
    );
    const isVisited = ruled.length > 0 && await remote.ask(async (client) => {
      const status = await client.status();
      const isOpen = hasWeb(status) && ruled.some(({ name }) => isPublished(status, name));
      return isOpen && await findPrivateAbove(client, folder) === undefined;
    });
    if (isVisited) result.push(file);
  }
  return result;
}
