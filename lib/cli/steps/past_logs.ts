/** Tells the user of `ring get --at` that an SQLite database had rows in its logs at that time. */
import type { RingClient } from "../../client/client.ts";
import { recordAt } from "../../files/versions/past_steps.ts";
import { quoteText } from "../../protocol/records/name.ts";
import { startsLikeDatabase } from "../../file_kinds/sqlite_files.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { Report } from "../../sync/report.ts";

/** A file at a time, in milliseconds since 1970. */
interface PastName {
  readonly client: RingClient;
  readonly name: string;
  readonly time: number;
}

/** How many bytes tell a database from other files. */
const startBytes = 16;

/** Prints a line for each log that the file had, if it is a database. */
export async function nameLogs(report: Pick<Report, "warn">, past: PastName): Promise<void> {
  for (const name of [`${past.name}-wal`, `${past.name}-journal`]) {
    if (await findContent({ ...past, name }) === undefined || !await wasDatabase(past)) continue;
    report.warn(
      `At that time, this database had the log file ${quoteText(name)}. ` +
        "Download it too, with the same --at, or rows may be missing",
    );
  }
}

async function findContent({ client, name, time }: PastName): Promise<FileRecord | undefined> {
  const record = recordAt(await Array.fromAsync(client.versions(name)), time);
  return record !== undefined && record.size >= startBytes ? record : undefined;
}

async function wasDatabase(past: PastName): Promise<boolean> {
  const record = await findContent(past);
  if (record === undefined) return false;
  const { name: item, sha256, size } = record;
  const chunks = past.client.read({ item, sha256, size }, [{ start: 0, end: startBytes }]);
  return startsLikeDatabase(Uint8Array.from((await Array.fromAsync(chunks, (chunk) => [...chunk])).flat()));
}
