/**
 * The sites of a ring in the restore of a whole backup (`lib/protocol/internal_files/sites.ts`).
 *
 * - The ring gets the names and settings for which it has no record. A removed name stays removed.
 * - A folder that had no mark in the backup loses its marks, so `staging/` in a backup of 2.0.0 keeps the password of
 *   `www/`. They end first, or in one change with `www/_headers` if that is restored: without that password, a server
 *   would set them again, and its write could overtake the files.
 */
import type { RingClient } from "../../client/client.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { markNameOf, privacyOf, siteMarks } from "../../protocol/internal_files/privacy.ts";
import type { ListedFile, StatusAnswer } from "../../protocol/requests.ts";
import type { BackedFile } from "../../sync/folder/backup_list.ts";
import { findNotUpgraded } from "../../sync/ring_sites.ts";

interface RestoredSites {
  /** The lines that end marks. */
  readonly unmarking: readonly ListedFile[];
  /** The `_headers` of the backup's site folder. */
  readonly rulesName?: string;
  /** The records that follow the files. */
  readonly records: readonly BackedFile[];
  readonly remark?: string;
}

export const noSites: RestoredSites = { unmarking: [], records: [] };

export async function planRestoredSites(
  client: RingClient,
  { backed, status }: { readonly backed: readonly BackedFile[]; readonly status: StatusAnswer },
): Promise<RestoredSites> {
  const present = new Set(await Array.fromAsync(client.list(internalNames.sites), ({ name }) => name));
  const records = backed.filter(({ name }) => name.startsWith(internalNames.sites) && !present.has(name));
  const older = findNotUpgraded(status);
  if (older.length > 0) {
    const remark = `The domains of the backup are left out: upgrade ${older.join(" and ")}, and restore it again`;
    return { ...noSites, ...records.length > 0 && { remark } };
  }
  const before = privacyOf(backed);
  const others = before.site === undefined ? [] : before.published?.filter((folder) => folder !== before.site) ?? [];
  const unmarking = siteMarks.flatMap((mark) =>
    others.filter((folder) => !before[mark]?.includes(folder)).map((folder) => ({ name: markNameOf(mark, folder) }))
  );
  return { unmarking, records, rulesName: `${before.site ?? ""}_headers` };
}
