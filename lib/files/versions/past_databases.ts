/**
 * Finds the logs that an SQLite database had at an earlier time. A restore has to change them with it
 * (`sqlite_files.ts`).
 */
import { explain } from "../../protocol/advice.ts";
import type { Explained } from "../../protocol/codes.ts";
import { logsOf, startsLikeDatabase } from "../../file_kinds/sqlite_files.ts";
import type { PlannedStep } from "../../protocol/requests.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { closing } from "../../runtime/closing.ts";
import { BodyDamagedError } from "../../storage/store.ts";
import type { Past } from "../past.ts";
import { stepUnder } from "./moved_steps.ts";

type DatabasePast = Pick<Past, "versions" | "fileAt" | "endOf" | "openBody">;

/**
 * The steps that make the logs of a database as they were at a time, in milliseconds since 1970. `former` is the name
 * that it had then.
 *
 * @returns `"forgotten"` if the database or a log of that time was dropped; `undefined` if the file has never had a
 * log, or is no database.
 */
export async function findLogSteps(
  past: DatabasePast,
  { name, at, former = name }: { readonly name: string; readonly at: number; readonly former?: string | undefined },
): Promise<readonly PlannedStep[] | "forgotten" | undefined> {
  const formerOf = (log: string) => former + log.slice(name.length);
  const logs = logsOf(name).filter((log) => [log, formerOf(log)].some((one) => past.versions(one).length > 0));
  if (logs.length === 0) return undefined;
  const database = past.fileAt(former, at);
  const content = database === "forgotten" ? past.versions(name).find(({ deleted }) => !deleted) : database;
  if (typeof content !== "object" || !await isDatabase(past, content)) return undefined;
  if (database === "forgotten") return database;
  // Of a busy database only some versions are kept. A log fits only if it has existed together with this one.
  const moment = Math.min(at, (past.endOf(content) ?? Infinity) - 1);
  const fits = (log: FileRecord) => (past.endOf(log) ?? Infinity) > stampMillis(content.stamp);
  const steps: PlannedStep[] = [];
  for (const log of logs) {
    const then = past.versions(formerOf(log)).length === 0 ? "missing" : past.fileAt(formerOf(log), moment);
    // SQLite makes its index again.
    if (then === "forgotten" && !log.endsWith("-shm")) return then;
    const version = typeof then === "object" && !then.deleted && fits(then) ? then : undefined;
    const step = stepUnder(past, { name: log, version });
    if (step !== undefined) steps.push(step);
  }
  return steps;
}

/** The error for a database whose log of that time was dropped. */
export const forgottenLog: Explained = explain(
  "This server no longer has the log that this database had then, so rows may be missing",
  { code: "lostDatabaseLog" },
);

/** Whether a version is an SQLite database that is not encrypted. */
export async function isDatabase(past: DatabasePast, { sha256, size }: FileRecord): Promise<boolean> {
  const body = size === 0 ? undefined : past.openBody(sha256);
  // Without the content, the logs beside the file are the only evidence.
  if (body === undefined) return size > 0;
  using _ = closing(body);
  try {
    for await (const chunk of body.chunks()) return startsLikeDatabase(chunk);
    return false;
  } catch (error) {
    if (error instanceof BodyDamagedError) return true;
    throw error;
  }
}
