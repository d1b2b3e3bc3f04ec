/** Answers the requests about deploys: lists them, and makes one live again. */
import { counted } from "../../../files/access/reader_effects.ts";
import { assertMayUse, type MayUse } from "../../../files/admin.ts";
import type { Files, Refused } from "../../../files/backend.ts";
import { lineForKey } from "../../../files/history/key_undo.ts";
import type { KeyRights } from "../../../files/key_rights.ts";
import { ResourceError } from "../../../files/problem.ts";
import { explain } from "../../../protocol/advice.ts";
import { lineOfStep } from "../../../protocol/change_list.ts";
import { pickCode } from "../../../protocol/codes.ts";
import { optional } from "../../../protocol/field.ts";
import { previewId } from "../../../protocol/records/deploy_names.ts";
import { headersName, isHeadersFile } from "../../../protocol/records/name.ts";
import type {
  DeploysAnswer,
  DeploysRequest,
  ListedDeploy,
  ListedPreview,
  RollbackAnswer,
  RollbackRequest,
} from "../../../protocol/requests.ts";
import { listedDeploysMax } from "../../../protocol/wire/deploy_messages.ts";
import { type Stamp, stampMillis } from "../../../ring/stamp.ts";
import { incomplete, waitUntil } from "../../driver/readiness.ts";
import type { ProxyServers } from "../proxy.ts";
import { DeployContent, historiesIn } from "./deploy_content.ts";
import { type DeployRecord, liveOf } from "./deploy_records.ts";
import { planRollback } from "./rollback_plan.ts";
import type { SiteChanges } from "./site_changes.ts";

/** The most bytes of the names that an answer lists for each kind of file. */
const namesBytesMax = 64 * 1024;

/** The contents of deploys, by their stamps. */
type Contents = ReadonlyMap<Stamp, Readonly<Record<"isInPlace" | "isGone", boolean>>>;

/** Answers DEPLOYS and ROLLBACK for one server. Both methods throw a {@linkcode ResourceError} to refuse. */
export class DeployAnswers {
  readonly #backend: Files & ProxyServers;
  readonly #changes: SiteChanges;
  /** The contents of the last page of deploys. The web UI asks for them often, and they take a read of all versions. */
  #lastContents: { readonly key: string; readonly contents: Promise<Contents> } | undefined;

  constructor(changes: SiteChanges, backend: Files & ProxyServers) {
    [this.#changes, this.#backend] = [changes, backend];
  }

  async list(request: Omit<DeploysRequest, "type">, key?: KeyRights): Promise<DeploysAnswer> {
    const deploys = request.previewsAfter === undefined ? await this.listDeploys(request, key) : { deploys: [] };
    const previews = request.before === undefined ? await this.#listPreviews(request, key) : { previews: [] };
    return { type: "DEPLOYS", status: 200, ...deploys, ...previews };
  }

  /** A page of the deploys, without previews. */
  async listDeploys(
    { prefix, before }: Omit<DeploysRequest, "type">,
    key?: KeyRights,
  ): Promise<Pick<DeploysAnswer, "deploys" | "next">> {
    const all = (await this.#changes.records.read()).filter(({ folder }) => isWanted(folder, { prefix, key }));
    const live = new Set(Map.groupBy(all, ({ folder }) => folder).values().map(liveOf));
    const shown = keepForKey(all, key).filter(({ shows, stamp }) => !shows && (!before || stamp < before));
    const contents = await this.#contentsOf(shown.slice(0, listedDeploysMax), all);
    // A server that lacks older versions cannot tell which of them are gone.
    const { server, past } = this.#backend;
    const knowsGone = contents.values().some(({ isGone }) => isGone) && server.isCurrent &&
      await past.findLack() === undefined;
    const deploys = shown.slice(0, listedDeploysMax).map((deploy): ListedDeploy => ({
      id: deploy.id,
      folder: deploy.folder,
      made: stampMillis(deploy.stamp),
      ...optional("by", deploy.by),
      ...optional("computer", key ? undefined : deploy.computer),
      ...optional("what", deploy.what),
      ...optional("label", deploy.label),
      ...(live.has(deploy) && contents.get(deploy.stamp)?.isInPlace && { isLive: true }),
      ...(knowsGone && contents.get(deploy.stamp)?.isGone && { isGone: true }),
    }));
    const next = shown.length > deploys.length ? shown[deploys.length - 1]?.stamp : undefined;
    return { deploys, ...optional("next", next) };
  }

  async #listPreviews(
    { prefix, previewsAfter = "", onlyHere }: Omit<DeploysRequest, "type">,
    key: KeyRights | undefined,
  ): Promise<Pick<DeploysAnswer, "previews" | "nextPreview">> {
    const { previews } = this.#changes;
    const asked = { type: "DEPLOYS", prefix, previewsAfter, onlyHere: true } as const;
    const [here, others] = await Promise.all([previews.list(), onlyHere ? [] : previews.listElsewhere(asked)]);
    const all = new Map([...others.flatMap(({ previews }) => previews), ...here].map((one) => [cursorOf(one), one]));
    const following = [...all].filter(([cursor]) => cursor > previewsAfter).sort(([a], [b]) => a < b ? -1 : 1);
    const ends = others.flatMap(({ nextPreview }) => nextPreview ?? []);
    const wanted = following.filter(([, { folder, made }]) =>
      isWanted(folder, { prefix, key }) && (!key || made >= stampMillis(key.pastFrom(folder)))
    );
    if (wanted.length > listedDeploysMax) ends.push(wanted[listedDeploysMax - 1]?.[0] ?? "");
    // Beyond the end of another server's page, previews may be missing.
    const [end] = ends.sort();
    const page = wanted.filter(([cursor]) => end === undefined || cursor <= end).map(([, preview]) => preview);
    return { previews: page, ...optional("nextPreview", end) };
  }

  #contentsOf(listed: readonly DeployRecord[], all: readonly DeployRecord[]): Promise<Contents> {
    const { server, past } = this.#backend;
    const key = [server.filesVersion, past.keptFrom(), ...listed.map(({ stamp }) => stamp)].join();
    if (this.#lastContents?.key !== key) {
      const contents = readContents(this.#backend, { listed, all });
      this.#lastContents = { key, contents };
      contents.catch(() => this.#lastContents = undefined);
    }
    return this.#lastContents.contents;
  }

  /** `mayUse` tells whether a client over HTTP has the password of a file. */
  async rollBack(
    request: Omit<RollbackRequest, "type">,
    { key, mayUse }: { readonly key?: KeyRights | undefined; readonly mayUse?: MayUse },
  ): Promise<RollbackAnswer> {
    const [backend, changes, { id, dryRun }] = [this.#backend, this.#changes, request];
    // Older than the plan, so that the ring notices a deploy in between.
    const since = changes.deploys.deployed;
    const all = await changes.records.read();
    const target = keepForKey(all, key).find((deploy) => deploy.id === id && mayDeploy(key, deploy.folder));
    if (target === undefined) {
      throw errorOf({ status: 404, ...explain(`There is no deploy ${id}`, { code: "unknownDeploy", args: { id } }) });
    }
    const { folder, label } = target;
    const keyFrom = key === undefined ? request.keyFrom : key.pastFrom(folder);
    await waitUntil(() => backend.server.isCurrent || backend.findProxy() !== undefined);
    const proxy = backend.server.isCurrent ? undefined : backend.findProxy();
    if (proxy !== undefined) {
      if (mayUse !== undefined) {
        // The other server checks no passwords.
        const { put, deleted } = await proxy.rollBack({ id, dryRun: true });
        await assertMayUse([...put.names, ...deleted.names, folder + headersName], {
          mayUse,
          command: `publish ${id}`,
        });
      }
      const relayed = await proxy.rollBack({ id, ...optional("dryRun", dryRun), ...optional("keyFrom", keyFrom) });
      // The verdict of another server is that for the owner.
      const { verdict = {}, ...answer } = relayed;
      return key === undefined
        ? relayed
        : { ...answer, verdict: { ...optional("refusal", verdict.refusal), ...pickCode(verdict) } };
    }
    const lack = backend.server.isCurrent ? await backend.past.findLack() : incomplete;
    if (lack !== undefined) throw errorOf({ ...lack, status: 503 });
    const deploys = all.filter((deploy) => deploy.folder === folder);
    const plan = await planRollback(backend, { target, deploys, keyFrom });
    if ("status" in plan) throw errorOf(plan);
    const { steps } = plan;
    const denied = steps.find(({ item }) => key?.mayWrite(item) === false);
    if (key && denied) throw new ResourceError(403, key.refuse("change all files of this deploy").detail);
    await assertMayUse(steps.map(({ item }) => item), { mayUse, command: `publish ${id}` });
    const { put = [], deleted = [] } = Object.groupBy(steps, ({ to }) => to ? "put" : "deleted");
    const namesOf = (some: typeof steps) => counted(some.map(({ item }) => item), namesBytesMax);
    const lines = steps.map(lineOfStep);
    // The key must not open a version that the owner could not open.
    const isJudged = dryRun || keyFrom !== undefined || steps.some(({ item }) => isHeadersFile(item));
    const verdict = isJudged ? await changes.judge(lines, { key }) : undefined;
    const answer = { type: "ROLLBACK", status: 200, folder, put: namesOf(put), deleted: namesOf(deleted) } as const;
    const others = { purged: counted(plan.purged, namesBytesMax), kept: counted(plan.kept, namesBytesMax) };
    const planned = { ...answer, ...others, ...optional("label", label), ...optional("verdict", verdict) };
    if (dryRun || (steps.length === 0 && changes.merges.mixed.length === 0 && liveOf(deploys) === target)) {
      return planned;
    }
    if (verdict?.refusal !== undefined) {
      throw new ResourceError(verdict.isTemporary ? 503 : 409, verdict.refusal, verdict);
    }
    const stored = keyFrom === undefined
      ? lines
      : steps.map(({ item, replaces, to }) => lineForKey({ item, replaces, to }));
    const done = await changes.deployPlanned(stored, { folder, since, ...optional("label", label) });
    if (done.status === 412) throw new ResourceError(409, "Somebody has changed the site at this moment; try again");
    if (done.status !== 200) throw errorOf(done);
    return { ...planned, ...optional("copies", done.copies), ...optional("stamp", done.stamp) };
  }
}

/** Reads each folder once for all its `listed` deploys. */
async function readContents(
  backend: Files,
  { listed, all }: Readonly<Record<"listed" | "all", readonly DeployRecord[]>>,
): Promise<Contents> {
  const found = new Map<Stamp, { isInPlace: boolean; isGone: boolean }>();
  for (const [folder, own] of Map.groupBy(listed, ({ folder }) => folder)) {
    const facts = { deploys: all.filter((deploy) => deploy.folder === folder), past: backend.past };
    const contents = new Map(own.map((deploy) => [deploy.stamp, new DeployContent(deploy, facts)]));
    for await (const history of historiesIn(backend, folder)) {
      for (const content of contents.values()) content.add(history);
    }
    for (const [stamp, { isInPlace, gone }] of contents) found.set(stamp, { isInPlace, isGone: gone.count > 0 });
  }
  return found;
}

/** The position of a preview in the list: the newest comes first. It has only the start of the hash, which opens it. */
function cursorOf({ made, id }: ListedPreview): string {
  return `${Number.MAX_SAFE_INTEGER - made}-${previewId(id)}`;
}

function isWanted(folder: string, { prefix, key }: { prefix: string; key: KeyRights | undefined }): boolean {
  return folder.startsWith(prefix) && mayDeploy(key, folder);
}

function mayDeploy(key: KeyRights | undefined, folder: string): boolean {
  return key === undefined || (!key.isLink && key.mayWrite(folder));
}

/** Leaves out the deploys that were replaced before a key was made. */
function keepForKey(deploys: readonly DeployRecord[], key: KeyRights | undefined): readonly DeployRecord[] {
  if (key === undefined) return deploys;
  const older = deploys.filter(({ stamp, folder }) => stamp < key.pastFrom(folder));
  const ended = new Set<DeployRecord | undefined>(older);
  for (const own of Map.groupBy(older, ({ folder }) => folder).values()) ended.delete(liveOf(own));
  return deploys.filter((deploy) => !ended.has(deploy));
}

function errorOf({ status, error = "Nothing was changed; try again", ...code }: Refused): ResourceError {
  return new ResourceError(status, error, code);
}
