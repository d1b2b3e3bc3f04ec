/**
 * Deploy merges: after a partition, the newest deploy of a folder wins.
 *
 * Records merge file by file, which mixes the deploys of the sides. So a server takes back the files that still have the
 * stamp of a losing deploy. A put has another stamp, and stays. The merge is a deploy with all heads as its parents, and
 * its writes are conditional: it cannot loop, and of two servers only one succeeds.
 */
import type { Files } from "../../../files/backend.ts";
import { handleFor } from "../../../files/client_changes.ts";
import { lineOfStep } from "../../../protocol/change_list.ts";
import { commandId } from "../../../protocol/records/command_id.ts";
import { findUpgradeNeed } from "../../../protocol/wire/last_release.ts";
import { isLive } from "../../../ring/membership/member.ts";
import { stampMillis, stampOwner } from "../../../ring/stamp.ts";
import { logger } from "../../../runtime/log.ts";
import type { MixedSite } from "../../../status/site_problems.ts";
import type { Driver } from "../../driver/driver.ts";
import type { Job } from "../../jobs.ts";
import { type DeployRecord, headsOf, liveOf } from "./deploy_records.ts";
import { planRollback } from "./rollback_plan.ts";
import type { SiteChanges } from "./site_changes.ts";

/**
 * Only the winner's server is sure to have the versions that a loser has replaced. While it is live, and has disk space,
 * the others leave the merge to it for so many milliseconds.
 */
const precedenceMs = 60_000;

const log = logger("server");

/** Merges the deploys of partitions, at one server. */
export class DeployMerges implements Job {
  readonly purpose = "choose between the deploys of a partition";
  readonly #backend: Files;
  readonly #driver: Driver;
  readonly #changes: SiteChanges;
  /** The deploys of each folder with several heads, and when this server has found them. */
  #forks:
    | { readonly all: readonly DeployRecord[]; readonly at: number; readonly folders: DeployRecord[][] }
    | undefined;
  /** The heads whose merge is refused for good. */
  readonly #refusals = new Set<string>();

  constructor(changes: SiteChanges, { backend, driver }: { readonly backend: Files; readonly driver: Driver }) {
    [this.#changes, this.#backend, this.#driver] = [changes, backend, driver];
  }

  /** The sites that stay mixed, as their merge was refused. */
  get mixed(): readonly MixedSite[] {
    return this.#findForks().flatMap((deploys) => {
      const live = this.#refusals.has(keyOf(deploys)) && liveOf(deploys);
      return live ? { folder: live.folder, since: stampMillis(live.stamp) } : [];
    });
  }

  isDue(): boolean {
    return this.#backend.server.isReady && this.#findDue().length > 0;
  }

  async run(): Promise<void> {
    for (const deploys of this.#findDue()) await this.#merge(deploys);
  }

  /** Merges a folder before a client deploys it: that client may have compared it without the files of the loser. */
  async settle(folder: string): Promise<void> {
    const deploys = this.#findForks().find(([first]) => first?.folder === folder.normalize());
    if (deploys && this.#backend.server.isCurrent && !this.#refusals.has(keyOf(deploys))) await this.#merge(deploys);
  }

  #findDue(): readonly DeployRecord[][] {
    const forks = this.#findForks().filter((deploys) => !this.#refusals.has(keyOf(deploys)));
    if (forks.length === 0 || performance.now() - (this.#forks?.at ?? 0) >= precedenceMs) return forks;
    const { others, full } = this.#driver.members;
    const able = others.filter((member) => isLive(member) && !full.has(member.id));
    return forks.filter((deploys) => !able.some(({ id }) => id === stampOwner(headsOf(deploys)[0]?.stamp ?? "")));
  }

  #findForks(): readonly DeployRecord[][] {
    const all = this.#changes.records.here;
    if (this.#forks?.all === all) return this.#forks.folders;
    const folders = [...Map.groupBy(all, ({ folder }) => folder).values()].filter((own) => headsOf(own).length > 1);
    const at = this.#forks?.folders.length ? this.#forks.at : performance.now();
    this.#forks = { all, at, folders };
    if (folders.length === 0) this.#refusals.clear();
    return folders;
  }

  /** The job tries again unless the merge is refused for good. */
  async #merge(deploys: readonly DeployRecord[]): Promise<void> {
    const [backend, since, heads] = [this.#backend, this.#changes.deploys.deployed, headsOf(deploys)];
    const [target, live] = [heads[0], liveOf(deploys)];
    if (target === undefined || live === undefined || await backend.past.findLack() !== undefined) return;
    // A deploy at a server of 1.4.0 has no record, and may need the files of the loser.
    const isMixedRing = findUpgradeNeed(backend.status().members) !== undefined;
    const steps = isMixedRing ? [] : await planRollback(backend, { target, deploys, isMerge: true });
    const deploy = { folder: target.folder, since, shows: live.stamp, parents: heads.map(({ stamp }) => stamp) };
    const origin = { by: "ring", command: commandId(Date.now()), what: `publish ${live.id}`, isMerge: true } as const;
    const { status, error = "" } = "status" in steps
      ? steps
      : await handleFor(origin, () => this.#changes.deployPlanned(steps.map(lineOfStep), deploy));
    if (status < 400 || status >= 500 || status === 412) return;
    log.warn(`Cannot ${this.purpose}: ${error}`);
    this.#refusals.add(keyOf(deploys));
  }
}

function keyOf(deploys: readonly DeployRecord[]): string {
  return headsOf(deploys).map(({ stamp }) => stamp).join();
}
