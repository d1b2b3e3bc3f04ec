/** The staged files of a store in memory, as the quota and the abandoned files read them. */
import { type FileRecord, stagingFolder } from "../../ring/file_record.ts";
import { StagedBytes } from "../space/staged_bytes.ts";
import type { StagedPage, StagingArea, StagingNeeds } from "../space/staging_needs.ts";
import { isStaged } from "../versions/version_rules.ts";
import type { MemoryRecords } from "./memory_records.ts";
import type { MemoryVersions } from "./memory_versions.ts";

/** The staging area of one store. */
export class MemoryStaging implements StagingArea {
  readonly needs: StagingNeeds;
  readonly bytes: StagedBytes = new StagedBytes(this);
  readonly #records: MemoryRecords;
  readonly #versions: MemoryVersions;

  constructor(records: MemoryRecords, versions: MemoryVersions) {
    this.#records = records;
    this.#versions = versions;
    this.needs = versions.needs;
  }

  /** Returns all files as one page. */
  pages(): readonly StagedPage[] {
    const files = this.#versions.staged.map((file) => ({ ...file, isShared: this.#isShared(file.sha256) }));
    return [{ files, from: [], isLast: true }];
  }

  findUnshared(sha256: string): FileRecord | undefined {
    return this.#isShared(sha256) ? undefined : this.#versions.list({ name: stagingFolder + sha256, limit: 1 })[0];
  }

  /** Updates the running total after a record was written, or refused. */
  noteWritten({ name, sha256 }: FileRecord): void {
    if (isStaged(name)) this.bytes.noteStaged(sha256);
    else if (this.#isShared(sha256)) this.bytes.noteUsed(sha256);
  }

  #isShared(sha256: string): boolean {
    return this.#records.hasFileWith(sha256) || this.#versions.isUsed(sha256);
  }
}
