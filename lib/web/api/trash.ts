/**
 * Answers the requests about the trash under `/_ring/`. Their parameter `name` is a file or a folder; without it, all
 * files.
 */
import { type Admin, assertMayUse } from "../../files/admin.ts";
import { planUndelete } from "../../files/trash/trash.ts";
import { cursorAfter } from "../../files/trash_order.ts";
import { StatusError } from "../../files/problem.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { earlierNameOfFolder } from "../../protocol/records/move.ts";
import { nameError } from "../../protocol/records/name.ts";
import { originJson } from "../../protocol/records/origin.ts";
import type { DeletedAnswer, DeletedFile, EmptyRequest, PlanAnswer } from "../../protocol/requests.ts";
import { sizesOfPurged } from "../../protocol/wire/trash_messages.ts";
import { isStamp, stampAt, stampLast, stampMillis } from "../../ring/stamp.ts";
import { jsonReply, problemOf, type Reply } from "../http/reply.ts";
import { readText } from "../http/request.ts";
import { type Action, type AdminAction, carryOut, onFiles } from "./actions.ts";
import { type PastFiles, readTime } from "./past.ts";

/** About how many files one reply lists. */
const listedMax = 1000;

/** The longest list of names that a restore leaves out, in bytes. */
const exceptBytesMax = 8 * 1024 * 1024;

/** Lists deleted files, by name. */
export async function replyWithDeleted(files: PastFiles, query: URLSearchParams): Promise<Reply> {
  const [found, others, folders]: [DeletedFile[], DeletedFile[], DeletedFile[]] = [[], [], []];
  let after: string | undefined = query.get("after") ?? "";
  while (after !== undefined && found.length + others.length + folders.length < listedMax) {
    const page: DeletedAnswer = await readPage(files, { query, after });
    found.push(...page.files);
    others.push(...page.others ?? []);
    folders.push(...page.folders ?? []);
    after = page.next;
  }
  // The page may have ended at a name that this client may not see.
  const last = cursorAfter([...found, ...others, ...folders]) ?? "";
  return jsonReply<"deleted.json">({
    files: found.map(deletedJson),
    others: others.map(deletedJson),
    folders: folders.map(deletedJson),
    next: after && last,
    earlier: last === "" ? await findEarlierName(files, readPath(query)) : undefined,
  });
}

/** The name of a folder before its rename, if the client may know it. */
async function findEarlierName({ backend, mayUse }: PastFiles, prefix: string): Promise<string | undefined> {
  if (!prefix.endsWith("/") || !await mayUse(prefix)) return undefined;
  const records = [...backend.past.filesAfter({ prefix, after: "" }).files.values()].flat();
  const earlier = await earlierNameOfFolder(prefix, { records, versionsOf: (name) => backend.past.versions(name) });
  return earlier !== undefined && await mayUse(earlier) ? earlier : undefined;
}

function deletedJson({ record: { name, size, sha256, contentType, stamp }, deletion, until, ...place }: DeletedFile) {
  const [written, deleted] = [stamp, deletion.stamp].map(stampMillis);
  const dateOf = (time = 0) => new Date(time).toISOString();
  const dates = { written: dateOf(written), deleted: dateOf(deleted), until: dateOf(until), deletion: deletion.stamp };
  const withFolder = factOf(deletion, "removes") ? true as const : undefined;
  return {
    name: placeOf(name) ?? name,
    size,
    sha256,
    contentType,
    stamp,
    ...dates,
    ...originJson(deletion),
    ...place,
    withFolder,
  };
}

/** Brings back the files that were deleted from `at` to the stamp `up-to`, `except` for the names in the body. */
export const undelete: Action = (context) =>
  onFiles(context, async (files, query) => {
    const [place, upTo] = [readPath(query), query.has("up-to") ? readUpTo(query) : stampLast];
    const except = new Set(query.has("except") ? (await readText(context.request, exceptBytesMax)).split("\n") : []);
    const ask = async (after: string): Promise<PlanAnswer> => {
      const { files: all, folders = [], next } = await readPage(files, { query, after });
      const deleted = [...all, ...folders].filter(({ record, deletion }) =>
        deletion.stamp <= upTo && !except.has(placeOf(record.name) ?? "")
      );
      return { type: "PLAN", status: 200, steps: planUndelete(deleted, place).steps, ...(next && { next }) };
    };
    const what = `restore ${place || "/"} --deleted`;
    return carryOut(files, query, { ask, what, kind: { type: "restore" }, isFromTrash: true });
  });

/** Names the path whose protected copies take the most space, with the parameters of `empty` that free it. */
export function replyWithProtected(admin: Pick<Admin, "listProtected">): Reply {
  const [largest] = admin.listProtected();
  if (largest === undefined) return jsonReply<"protected.json">({});
  const { place, bytes, areDeleted, lastEnded } = largest;
  return jsonReply<"protected.json">({ largest: { place, bytes, areDeleted, upTo: stampAt(lastEnded + 1) } });
}

/** Purges a page of the files that were deleted up to the stamp `up-to`; with `older`, of the older versions. */
export const empty: AdminAction = (context, admin) =>
  onFiles(context, async ({ proxy, mayUse }, query) => {
    const [prefix, after, upTo] = [readPath(query), query.get("after") ?? "", readUpTo(query)];
    const server = proxy ?? admin;
    const request: EmptyRequest = { type: "EMPTY", prefix, after, ...(query.has("older") && { older: true }) };
    const plan = await server.emptyTrash(request);
    if (plan.type === "ERROR") return problemOf(plan);
    const places = [...plan.purged, ...plan.folders ?? []].map(({ name }) => placeOf(name) ?? name);
    const command = `purge ${prefix || "/"} --${request.older ? "older" : "deleted"}`;
    await assertMayUse([...places, ...plan.skipped, ...plan.next ? [plan.next] : []], { mayUse, command });
    const answer = query.has("dry-run") ? plan : await server.emptyTrash({ ...request, upTo });
    if (answer.type === "ERROR") return problemOf(answer);
    const { purged, skipped, deploys, next } = answer;
    return jsonReply<"empty">({ purged: purged.flatMap(sizesOfPurged).length, skipped, deploys, next });
  });

/** A page of the files that the client may use. */
async function readPage(
  { backend: { past }, proxy, mayUse }: PastFiles,
  { query, after }: { readonly query: URLSearchParams; readonly after: string },
): Promise<DeletedAnswer> {
  const since = query.has("at") ? readTime(query.get("at") ?? "") : 0;
  if (since === undefined) throw new StatusError(400, "Give a time: at=2026-12-19T10:00");
  const lack = proxy ? undefined : await past.findLack();
  if (lack !== undefined) throw new StatusError(503, lack.error, lack);
  const request = { type: "DELETED", prefix: readPath(query), after, since } as const;
  const page = await (proxy?.deleted(request) ?? past.trash.list(request));
  const choose = async (files: readonly DeletedFile[] = []) => {
    const allowed = await Promise.all(files.map(({ record }) => mayUse(placeOf(record.name) ?? record.name)));
    return files.filter((_, index) => allowed[index]);
  };
  const [files, others, folders] = [await choose(page.files), await choose(page.others), await choose(page.folders)];
  return { ...page, files, others, folders };
}

function readUpTo(query: URLSearchParams): string {
  const upTo = query.get("up-to") ?? "";
  if (isStamp(upTo)) return upTo;
  throw new StatusError(400, "Give the newest deletion as up-to: /_ring/deleted.json has their stamps");
}

function readPath(query: URLSearchParams): string {
  const place = query.get("name") ?? "";
  const error = place === "" ? undefined : nameError(place.replace(/\/$/, ""));
  if (error !== undefined) throw new StatusError(400, error);
  return place;
}
