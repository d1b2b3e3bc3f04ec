/** The input of the log and of the plans. */
import type { Files } from "../backend.ts";
import type { findRecord } from "../find_file.ts";
import type { ReadStore, Versions } from "../versions/versions.ts";

/** Finds files, also those in buckets, the site folder, and the due records. */
export type MountedFiles = Parameters<typeof findRecord>[0] & Partial<Pick<Files, "privacy" | "server" | "status">>;

/** Everything from which the log and the plans are made. */
export interface HistorySource {
  readonly history: Versions;
  readonly read: ReadStore;
  readonly files: MountedFiles | undefined;
}
