/**
 * Deploy merges: after a partition, the newest deploy of a folder wins.
 *
 * Records merge file by file, which mixes the deploys of the sides. So a server takes back the files that still have the
 * stamp of a losing deploy. A put has another stamp, and stays. The merge is a deploy with all heads as its parents, and
 * its writes are conditional: it cannot loop, and of two servers only one succeeds.
 *
 * A merge may replace a put of a third side, which arrives later. So each server checks each merge once against its own
 * versions, and brings such a put back.
 */
import type { Files } from "../../../files/backend.ts";
import { handleFor } from "../../../files/client_changes.ts";
import { lineOfStep } from "../../../protocol/change_list.ts";
import { commandId } from "../../../protocol/records/command_id.ts";
import { isLive } from "../../../ring/membership/member.ts";
import { stampMillis, stampOwner } from "../../../ring/stamp.ts";
import { logger } from "../../../runtime/log.ts";
import type { MixedSite } from "../../../status/site_problems.ts";
import type { Driver } from "../../driver/driver.ts";
import type { Job } from "../../jobs.ts";
import { type DeployRecord, headsOf, liveOf } from "./deploy_records.ts";
import { planMerge } from "./merge_plan.ts";
import type { SiteChanges } from "./site_changes.ts";

/**
 * Only the winner's server is sure to have the versions that a loser has replaced. While it is live, and has disk space,
 * the others leave the merge to it for so many milliseconds.
 */
const precedenceMs = 60_000;

/** The deploys of one folder, the newest first. `key` stands for its `heads`. */
interface Folder {
  readonly deploys: readonly DeployRecord[];
  readonly heads: readonly DeployRecord[];
  readonly key: string;
}

const log = logger("server");

/** Merges the deploys of partitions, at one server. */
export class DeployMerges implements Job {
  readonly purpose = "choose between the deploys of a partition";
  readonly #backend: Files;
  readonly #driver: Driver;
  readonly #changes: SiteChanges;
  /** The deploys of each folder that has several heads, or whose head is a merge; and since when there are any. */
  #open: { readonly all: readonly DeployRecord[]; readonly at: number; readonly folders: Folder[] } | undefined;
  /** The heads that need no further try: their merge is refused for good, or their check has found nothing. */
  readonly #ended = new Set<string>();

  constructor(changes: SiteChanges, { backend, driver }: { readonly backend: Files; readonly driver: Driver }) {
    [this.#changes, this.#backend, this.#driver] = [changes, backend, driver];
  }

  /** The sites that stay mixed, as their merge was refused. */
  get mixed(): readonly MixedSite[] {
    return this.#findOpen().flatMap(({ deploys, heads, key }) => {
      const live = heads.length > 1 && this.#ended.has(key) && liveOf(deploys);
      return live ? { folder: live.folder, since: stampMillis(live.stamp) } : [];
    });
  }

  isDue(): boolean {
    return this.#backend.server.isReady && this.#findDue().length > 0;
  }

  async run(): Promise<void> {
    for (const folder of this.#findDue()) await this.#merge(folder);
  }

  /** Merges a folder before a client deploys it: that client may have compared it without the files of the loser. */
  async settle(name: string): Promise<void> {
    const folder = this.#findOpen().find(({ heads }) => heads[1]?.folder === name);
    if (folder && this.#backend.server.isCurrent && !this.#ended.has(folder.key)) await this.#merge(folder);
  }

  #findDue(): readonly Folder[] {
    const folders = this.#findOpen().filter(({ key }) => !this.#ended.has(key));
    if (folders.length === 0 || performance.now() - (this.#open?.at ?? 0) >= precedenceMs) return folders;
    const { others, full } = this.#driver.members;
    const able = new Set(others.filter((member) => isLive(member) && !full.has(member.id)).map(({ id }) => id));
    return folders.filter(({ heads: [winner, loser] }) => !winner || !loser || !able.has(stampOwner(winner.stamp)));
  }

  #findOpen(): readonly Folder[] {
    const all = this.#changes.records.here;
    if (this.#open?.all === all) return this.#open.folders;
    const folders = [...Map.groupBy(all, ({ folder }) => folder).values()].flatMap((deploys) => {
      const heads = headsOf(deploys);
      return heads.length > 1 || heads[0]?.shows ? { deploys, heads, key: heads.map(({ stamp }) => stamp).join() } : [];
    });
    const isWaiting = this.#open?.folders.some(({ key }) =>
      !this.#ended.has(key) && folders.some((one) => one.key === key)
    );
    this.#open = { all, at: this.#open && isWaiting ? this.#open.at : performance.now(), folders };
    for (const key of this.#ended) if (!folders.some((folder) => folder.key === key)) this.#ended.delete(key);
    return folders;
  }

  /** The job tries again unless the merge is refused for good. */
  async #merge({ deploys, heads, key }: Folder): Promise<void> {
    const [backend, since] = [this.#backend, this.#changes.deploys.deployed];
    const [target, live] = [heads[0], liveOf(deploys)];
    if (target === undefined || live === undefined || await backend.past.findLack() !== undefined) return;
    const steps = await planMerge(backend, { target, deploys });
    if (heads.length === 1 && !("status" in steps) && steps.length === 0) return void this.#ended.add(key);
    const deploy = { folder: target.folder, since, shows: live.stamp, parents: heads.map(({ stamp }) => stamp) };
    const described = { kind: { type: "deploy" }, what: `publish ${live.id}` } as const;
    const origin = { by: "ring", command: commandId(Date.now()), ...described, isMerge: true } as const;
    const { status, error = "" } = "status" in steps
      ? steps
      : await handleFor(origin, () => this.#changes.deployPlanned(steps.map(lineOfStep), deploy));
    if (status < 400 || status >= 500 || status === 412) return;
    log.warn(`Cannot ${this.purpose}: ${error}`);
    this.#ended.add(key);
  }
}
