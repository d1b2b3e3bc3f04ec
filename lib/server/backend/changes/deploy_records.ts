/**
 * Deploy records: a deploy of a site is a moment with a name.
 *
 * Its record is an empty internal file. It is written in the same change as the deploy's files, so all have one stamp.
 * No list is stored: the versions say what the folder held at that stamp (`deploy_content.ts`).
 *
 * A record names its parents, the newest deploys of its folder that its server knew. A deploy without a child is a head.
 * After a partition a folder can have several heads, until a merge has chosen one (`deploy_merges.ts`).
 */
import { hash } from "node:crypto";
import type { Files, ListQuery } from "../../../files/backend.ts";
import { currentRequester } from "../../../files/client_changes.ts";
import { unlessUnlisted, walk } from "../../../files/walk.ts";
import { internalNames } from "../../../protocol/internal_files/names.ts";
import { isForVisitors } from "../../../protocol/internal_files/visited_folder.ts";
import { commandId } from "../../../protocol/records/command_id.ts";
import { commandKindOf } from "../../../protocol/records/command_kind.ts";
import { type DeployFacts, factOf, parentsMax, withFacts } from "../../../protocol/records/facts.ts";
import { foldersOf } from "../../../protocol/records/name.ts";
import { deployDepthOf, type Origin, originOf } from "../../../protocol/records/origin.ts";
import type { Deploy, ListedFile } from "../../../protocol/requests.ts";
import { emptySha256, type FileRecord, pageRecordsMax } from "../../../ring/file_record.ts";
import { type Stamp, stampMillis } from "../../../ring/stamp.ts";
import { forEachInTurns } from "../../../runtime/turn.ts";
import type { MarkedFiles } from "../../access/marked_files.ts";
import type { Driver } from "../../driver/driver.ts";
import { RecordIndex } from "../../driver/record_index.ts";

/** How many expired records one deploy deletes. */
const expiredMax = 16;

export type DeployRecord = DeployFacts & Origin & Record<"id" | "name", string> & { readonly stamp: Stamp };

/** A deploy that the server itself has planned. A merge `shows` the deploy with that stamp. */
export type PlannedDeploy = Deploy & Partial<Pick<DeployFacts, "shows" | "parents">>;

/** The heads among the deploys of one folder. The first one wins: a merge has the rank of the deploy that it shows. */
export function headsOf(deploys: readonly DeployRecord[]): readonly DeployRecord[] {
  const replaced = new Set(deploys.flatMap(({ parents }) => parents));
  const rank = ({ shows, stamp }: DeployRecord) => (shows ?? stamp) + stamp;
  return deploys.filter(({ stamp }) => !replaced.has(stamp)).sort((a, b) => rank(a) < rank(b) ? 1 : -1);
}

/** The deploy that visitors get, among those of one folder. */
export function liveOf(deploys: readonly DeployRecord[]): DeployRecord | undefined {
  const [head] = headsOf(deploys);
  return deploys.find(({ stamp }) => stamp === head?.shows) ?? head;
}

/** The stamps of the deploys that are no ancestors of one. `deploys` are all of its folder, the newest first. */
export function findUnknown(deploy: DeployRecord, deploys: readonly DeployRecord[]): ReadonlySet<Stamp> {
  const [known, unknown] = [new Set([deploy.stamp]), new Set<Stamp>()];
  for (const { stamp, parents } of deploys) {
    if (known.has(stamp)) parents.forEach((parent) => known.add(parent));
    else unknown.add(stamp);
  }
  return unknown;
}

/** The records of all deploys, at one server. */
export class DeployRecords {
  readonly #backend: Files;
  readonly #driver: Driver;
  readonly #marked: MarkedFiles;
  readonly #index: RecordIndex;
  readonly #decoded = new WeakMap<object, readonly DeployRecord[]>();

  constructor({ backend, driver, marked }: { backend: Files; driver: Driver; marked: MarkedFiles }) {
    [this.#backend, this.#driver, this.#marked] = [backend, driver, marked];
    this.#index = new RecordIndex(driver, internalNames.deployRecords);
  }

  /** The deploys that this server knows, the newest first. The same array until one of them changes. */
  get here(): readonly DeployRecord[] {
    const { records } = this.#index;
    return this.#decoded.getOrInsertComputed(records, () => decodeAll(records));
  }

  /** All deploys, the newest first. They come from another server if this one may lack some. */
  async read(): Promise<readonly DeployRecord[]> {
    return await this.#readComplete() ?? this.here;
  }

  async #readComplete(): Promise<readonly DeployRecord[] | undefined> {
    if (this.#backend.server.isCurrent) return this.here;
    const query = { prefix: internalNames.deployRecords, limit: pageRecordsMax };
    const records = await unlessUnlisted(Array.fromAsync(walk(this.#backend, query)));
    return records && decodeAll(records);
  }

  /** The lines that record the change of the current client, if that deploys a site, and that delete expired records. */
  async linesFor(deploy: PlannedDeploy, change: readonly ListedFile[]): Promise<readonly ListedFile[]> {
    const [backend, folder, requester] = [this.#backend, deploy.folder, currentRequester()];
    const kind = commandKindOf(requester ?? {});
    if (deploy.keeps || (kind.type !== "deploy" && kind.type !== "undo")) return [];
    const ring = { status: backend.status(), look: (name: string) => backend.look(name) };
    if (deploy.shows === undefined && !isForVisitors(folder, ring)) return [];
    const complete = await this.#readComplete();
    const own = (complete ?? this.here).filter((other) => other.folder === folder);
    const undone = kind.type === "undo" ? own.find(({ id }) => id === kind.id) : undefined;
    if (kind.type === "undo" && undone === undefined) return [];
    const label = undone ? own.find(({ stamp }) => stamp === undone.parents[0])?.label : deploy.label;
    const heads = headsOf(own);
    const mayLack = complete === undefined ||
      (backend.server.isCurrent && !this.#driver.freshness.completeness.isComplete);
    const parents = deploy.parents ??
      [...heads.map(({ stamp }) => stamp), ...mayLack ? await this.#findUnrecorded(folder, own) : []];
    const files = await unlessUnlisted(this.#countFiles(folder, change));
    const facts = { folder, parents: parents.slice(0, parentsMax), label, files, shows: deploy.shows };
    const { command } = requester ?? {};
    const id = command === undefined || own.some(({ id }) => id === command) ? commandId(Date.now()) : command;
    const name = `${internalNames.deployRecords}${hash("sha256", folder).slice(0, 16)}/${id}`;
    const more = withFacts(undefined, { deploy: facts });
    return [{ name, sha256: emptySha256, size: 0, contentType: "", more }, ...this.#deleteExpired(own, deploy)];
  }

  /** The number of files that the site in a folder has after a change. */
  async #countFiles(prefix: string, change: readonly ListedFile[]): Promise<number> {
    const [depth, changed] = [foldersOf(prefix).length, new Set<string>()];
    let count = 0;
    await forEachInTurns(change, (line) => {
      changed.add(line.name);
      if (line.sha256 !== undefined && line.name.startsWith(prefix) && deployDepthOf(line) === depth) count++;
    });
    // A site at the top may lie beside very many other files.
    const files = prefix === "" ? { list: (query: ListQuery) => this.#listMarked(query) } : this.#backend;
    for await (const file of walk(files, { prefix, limit: pageRecordsMax })) {
      if (deployDepthOf(file) === depth && !changed.has(file.name)) count++;
    }
    return count;
  }

  /** A page that has at least the marked files. */
  async #listMarked({ prefix = "", after = "", limit }: ListQuery): ReturnType<Files["list"]> {
    const query = { prefix, after, limit };
    const hasAll = this.#backend.server.isCurrent && !this.#driver.known.isDue();
    return (hasAll ? await this.#marked.list(query) : undefined) ?? await this.#backend.list(query);
  }

  /** The deploys whose files are here without their records. The client has compared its folder with these files. */
  async #findUnrecorded(prefix: string, recorded: readonly DeployRecord[]): Promise<readonly Stamp[]> {
    const stamps = new Set<Stamp>();
    const collect = async () => {
      for await (const file of walk(this.#backend, { prefix, limit: pageRecordsMax })) {
        if (file.stamp > (recorded[0]?.stamp ?? "") && factOf(file, "putBy") === "sync") stamps.add(file.stamp);
      }
    };
    await unlessUnlisted(collect());
    return [...stamps].sort().reverse();
  }

  /** A deploy expires with the versions that its successor has replaced. The oldest go first, so none becomes a head. */
  #deleteExpired(deploys: readonly DeployRecord[], { shows }: PlannedDeploy): readonly ListedFile[] {
    if (shows !== undefined) return [];
    const from = this.#driver.read((store) => store.retention.oldest);
    const expired = deploys.filter((_, index) => index > 0 && stampMillis(deploys[index - 1]?.stamp ?? "") < from);
    return expired.slice(-expiredMax).map(({ name }) => ({ name }));
  }
}

function decodeAll(records: readonly Pick<FileRecord, "name" | "stamp" | "more">[]): readonly DeployRecord[] {
  return records.flatMap((record) => {
    const [{ name, stamp }, facts] = [record, factOf(record, "deploy")];
    return facts ? { ...originOf(record), ...facts, id: name.slice(name.lastIndexOf("/") + 1), name, stamp } : [];
  }).sort((a, b) => a.stamp < b.stamp ? 1 : -1);
}
