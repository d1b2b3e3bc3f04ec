/**
 * The content of a deploy: the files that it had, as far as this server's versions still show them.
 *
 * They are the site's files at the stamp of the deploy, without the writes of the deploys that it did not know. Where
 * versions are missing, two recorded facts tell whether the deploy needs them:
 *
 * 1. The mark of a purge says when its name was a file of the site (`lib/files/versions/deployed_spans.ts`).
 * 2. The record of the deploy has the number of its files. If all are found, it needs no version that was evicted.
 */
import type { Files } from "../../../files/backend.ts";
import { type Past, recordsIn } from "../../../files/past.ts";
import { findSpan } from "../../../files/versions/deployed_spans.ts";
import { haveSameContent } from "../../../files/versions/past_steps.ts";
import { isPurgedByName } from "../../../files/versions/version_requests.ts";
import { unlessUnlisted, walk } from "../../../files/walk.ts";
import { factOf } from "../../../protocol/records/facts.ts";
import { decomposed, foldersOf, isName, toName } from "../../../protocol/records/name.ts";
import { deployDepthOf } from "../../../protocol/records/origin.ts";
import type { CountedFiles } from "../../../protocol/requests.ts";
import { type FileRecord, pageRecordsMax, purgedFolder } from "../../../ring/file_record.ts";
import { type Stamp, stampMillis } from "../../../ring/stamp.ts";
import { purgedBefore } from "../../../storage/versions/version_rules.ts";
import { type DeployRecord, findUnknown } from "./deploy_records.ts";

/** A name with all its records, the newest first, and the mark of its last purge. */
export interface NameHistory {
  readonly name: string;
  readonly records: readonly FileRecord[];
  readonly mark: Pick<FileRecord, "stamp" | "more"> | undefined;
}

/** The histories of all names in a folder, also of those that have only a mark left. */
export async function* historiesIn(backend: Files, folder: string): AsyncGenerator<NameHistory> {
  const listing = Array.fromAsync(walk(backend, { prefix: purgedFolder + folder, limit: pageRecordsMax }));
  const marks = new Map((await unlessUnlisted(listing))?.map((mark) => [mark.name.slice(purgedFolder.length), mark]));
  for await (const [name, records] of recordsIn(backend.past, folder)) {
    yield { name, records, mark: marks.get(name) };
    marks.delete(toName(name));
    marks.delete(decomposed(name));
  }
  for (const [name, mark] of marks) if (isName(name)) yield { name, records: [], mark };
}

/** The names without a version at the time of a deploy: those that it had, and those that it may have had. */
type Missing = Readonly<Record<"certain" | "possible", string[]>>;

/** Collects the content of one deploy. Call {@linkcode add} for each name of its folder, and then read the results. */
export class DeployContent {
  readonly #deploy: DeployRecord;
  readonly #past: Past;
  readonly #unknown: ReadonlySet<Stamp>;
  readonly #depth: number;
  readonly #purged: Missing = { certain: [], possible: [] };
  readonly #gone: Missing = { certain: [], possible: [] };
  /** How many of its files have a version here. */
  #found = 0;
  #isEdited = false;

  /** `deploys` are all deploys of its folder, the newest first. */
  constructor(deploy: DeployRecord, { deploys, past }: { deploys: readonly DeployRecord[]; past: Past }) {
    this.#deploy = deploy;
    this.#past = past;
    this.#unknown = findUnknown(deploy, deploys);
    this.#depth = foldersOf(deploy.folder).length;
  }

  /** Whether a deploy of this folder has put a file, also if it was edited since. */
  isOfSite(record: FileRecord | undefined): record is FileRecord {
    return record !== undefined && deployDepthOf(record) === this.#depth;
  }

  /** Returns the record that the name had at the deploy, if one is known; `"purged"` if the owner has purged it. */
  add({ name, records, mark }: NameHistory): FileRecord | "purged" | undefined {
    const { stamp } = this.#deploy;
    const index = records.findIndex((record) => record.stamp <= stamp && !this.#unknown.has(record.stamp));
    if (index === -1 && mark !== undefined && purgedBefore(mark) > stamp) return this.#addPurged(name, mark);
    if (index !== 0 && this.#hasGap(name, { records, index })) return void this.#gone.possible.push(name);
    const then = records[index];
    if (!this.isOfSite(then)) return then;
    this.#found++;
    this.#isEdited ||= !haveSameContent(then, records[0]);
    return then;
  }

  /** Whether a version may be missing between the record at `index` and the deploy. */
  #hasGap(name: string, { records, index }: { records: readonly FileRecord[]; index: number }): boolean {
    const [at, then, next] = [stampMillis(this.#deploy.stamp), records[index], records[index - 1]];
    if (this.#past.fileAt(name, at, { records }) === "forgotten") return true;
    // Thinning records no gap: a look back gets the version before.
    const end = (then && this.#past.endOf(then)) ?? Infinity;
    return next !== undefined && end <= at && end < stampMillis(next.stamp);
  }

  #addPurged(name: string, mark: NonNullable<NameHistory["mark"]>): "purged" | undefined {
    const spans = factOf(mark, "deployed");
    const span = spans && findSpan(spans, this.#deploy);
    if (spans !== undefined && span === undefined) return undefined;
    // A stored mark may have no spans.
    const isByName = span === undefined ? isPurgedByName(mark) : span.isByName;
    (isByName ? this.#purged : this.#gone)[span === undefined ? "possible" : "certain"].push(name);
    return isByName ? "purged" : undefined;
  }

  /** How many of its files are neither found nor known to be missing; `undefined` if its record has no number. */
  get #unexplained(): number | undefined {
    const { files } = this.#deploy;
    return files && files - this.#found - this.#purged.certain.length - this.#gone.certain.length;
  }

  /** Its files that the owner has purged by their names or their folder. */
  get purged(): readonly string[] {
    const { certain, possible } = this.#purged;
    return (this.#unexplained ?? 1) > 0 ? [...certain, ...possible] : certain;
  }

  /** Its other files that have no version here. After an eviction, there may be more or fewer `names` than files. */
  get gone(): CountedFiles {
    const [{ certain, possible }, unexplained] = [this.#gone, this.#unexplained];
    const lacking = unexplained === undefined || possible.length > 0
      ? unexplained ?? possible.length
      // Only an evicted tombstone takes its name along. Otherwise the number differs because of a partition.
      : this.#past.keptFrom() > stampMillis(this.#deploy.stamp)
      ? unexplained - this.#purged.possible.length
      : 0;
    return lacking > 0
      ? { count: certain.length + lacking, names: [...certain, ...possible] }
      : { count: certain.length, names: certain };
  }

  /** Whether the ring has each of its files as the deploy has left it, apart from the purged ones. */
  get isInPlace(): boolean {
    return !this.#isEdited && this.gone.count === 0;
  }
}
