/**
 * Answers "Is the ring private?" for one server. The ring stores the answer (`lib/protocol/own_files/privacy.ts`).
 *
 * A server that joins, returns or is full may lack the newest records. It asks another server before it answers a
 * visitor, and answers none while it cannot find out.
 */
import { privacyFolder, privacyOf, privateRingName } from "../../protocol/own_files/privacy.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { markerFolder } from "../../protocol/records/name.ts";
import { type FileRecord, newerOf } from "../../ring/file_record.ts";
import type { Privacy } from "../../ring/request.ts";
import type { ScanOptions } from "../../storage/store.ts";
import { findRecord, isInRing } from "../backend.ts";
import type { Problem } from "../problem.ts";
import type { Backend } from "../server_backend.ts";

/** The records of the privacy. Tombstones count, as they replace the records of another server. */
export const privacyQuery = { prefix: privacyFolder, limit: 10_000, tombstones: true } as const;

/** The markers that are searched for a private folder. */
const markerQuery = { prefix: markerFolder, limit: 10_000, tombstones: false } as const;

/** How long the answer of another server is valid, in milliseconds. */
const answerMsMax = 1000;

const closed: Privacy = { isPrivate: true, published: [] };

const unknown: Problem = {
  status: 503,
  detail: "This server cannot find out yet whether the ring is private; try again",
};

/** The privacy of the ring, as one server knows it. */
export class RingPrivacy {
  /** Whether `--private` is not stored in the ring yet. Until then, this server treats a public ring as private. */
  isRequested = false;
  readonly #backend: Backend;
  readonly #scan: (query: ScanOptions) => readonly FileRecord[];
  /** A cache, valid while `activity.ownFiles` is `version`. */
  #stored: { readonly version: number; readonly privacy: Privacy } | undefined;
  /** Also a cache, valid while `activity.ownFiles` is `version`. */
  #markers: { readonly version: number; readonly hasPrivate: boolean } | undefined;
  /** The records of another server. */
  #learnt: readonly FileRecord[] = [];
  #learning: { readonly at: number; readonly done: Promise<Problem | undefined> } | undefined;

  /** `scan` reads records from this server's disk. */
  constructor(backend: Backend, scan: (query: ScanOptions) => readonly FileRecord[]) {
    this.#backend = backend;
    this.#scan = scan;
  }

  /** The privacy that this server enforces. Call {@linkcode learn} before a request depends on it. */
  get now(): Privacy {
    const { stored } = this;
    return this.isRequested && !stored.isPrivate ? closed : stored;
  }

  /** The privacy that the ring has stored. */
  get stored(): Privacy {
    const version = this.#backend.activity.ownFiles;
    if (this.#stored?.version !== version) {
      const learnt = this.#backend.isCurrent ? [] : this.#learnt;
      const records = new Map(learnt.map((record) => [record.name, record]));
      for (const record of this.#scan(privacyQuery)) {
        records.set(record.name, newerOf(record, records.get(record.name)) ?? record);
      }
      this.#stored = { version, privacy: privacyOf([...records.values()]) };
    }
    return this.#stored.privacy;
  }

  /** Whether this server has a private folder, or too many markers to find out. */
  get hasPrivateFolder(): boolean {
    const version = this.#backend.activity.ownFiles;
    if (this.#markers?.version !== version) {
      const markers = this.#scan(markerQuery);
      const hasPrivate = markers.length === markerQuery.limit ||
        markers.some((marker) => factOf(marker, "acl") === "private");
      this.#markers = { version, hasPrivate };
    }
    return this.#markers.hasPrivate;
  }

  /** Asks another server, if this one may lack records. Resolves to a problem if no server can tell. */
  learn(): Promise<Problem | undefined> | undefined {
    if (this.#backend.isCurrent) {
      this.#learning = undefined;
      return undefined;
    }
    const at = performance.now();
    if (this.#learning === undefined || at - this.#learning.at > answerMsMax) {
      this.#learning = { at, done: this.#ask() };
    }
    return this.#learning.done.then((problem) => {
      if (problem === undefined) return undefined;
      this.#learning = undefined;
      return this.#backend.isCurrent ? undefined : problem;
    });
  }

  async #ask(): Promise<Problem | undefined> {
    const listed = await this.#backend.list(privacyQuery);
    if (listed !== undefined) return void this.#remember(listed.filter(isInRing));
    // No server that has every file can be reached, as when all are full. The others can still be asked for one file.
    const found = await findRecord(this.#backend, privateRingName);
    if (found.outcome === "unknown") return unknown;
    this.#remember(found.outcome === "found" ? [found.record].filter(isInRing) : []);
    return undefined;
  }

  #remember(records: readonly FileRecord[]): void {
    this.#learnt = records;
    this.#stored = undefined;
  }
}
