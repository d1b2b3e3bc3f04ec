/**
 * restic's requests (its REST backend, version 2). A repository is a folder. restic creates it, lists it, and sends
 * files with POST. It identifies itself in `Accept`.
 *
 * Repositories have the layout of restic's own folders, so that they can be copied from and to a disk: the pack `abcd…`
 * is `data/ab/abcd…`, though restic asks for `data/abcd…`. Older versions stored packs under that name: they stay
 * there.
 *
 * Sources: restic's documentation, "REST Files" and "Repository Layout".
 */
import type { ClientFile } from "../../files/client_file.ts";
import { receiveBytes } from "../../files/file_request.ts";
import type { Files } from "../../files/backend.ts";
import { findRecord, lookHere } from "../../files/find_file.ts";
import { isUnstored } from "../../files/missing.ts";
import { unlisted } from "../../files/walk.ts";
import { stampMillis } from "../../ring/stamp.ts";
import { versionOf } from "./conditional.ts";
import { problemOf, type Reply } from "../http/reply.ts";
import { isRestic, queryOf, type RootedTarget, type WebRequest } from "../http/request.ts";

const listType = "application/vnd.x.restic.rest.v2";

/** How many files are listed at a time. */
const pageRecords = 1000;

/** How long a client may take to create a repository, before another client may create it, in milliseconds. */
const createMsMax = 30_000;

const packPattern = /(?<=^|\/)data\/(?=([0-9a-f]{2})[0-9a-f]{62}$)/;

/** Lock files of restic. Each run creates and deletes its own. */
export const resticLock = /(^|\/)locks\/[0-9a-f]{64}$/;
const configPattern = /(?:^|\/)config$/;

/**
 * Whether a file is stored and has the hash that is its name, like most files of restic. Sending it again changes
 * nothing.
 */
export function hasBlob(backend: Files, name: string): boolean {
  const record = lookHere(backend, name);
  return typeof record === "object" && record.sha256 === name.slice(name.lastIndexOf("/") + 1) &&
    !isUnstored(backend, name);
}

/**
 * Adapts a request of restic. Returns the reply, or the target with which the request can be handled like that of any
 * other client; `undefined` if the request needs no adaptation.
 */
export function adaptToRestic(
  backend: Files,
  request: WebRequest,
  target: RootedTarget,
): Promise<Reply | RootedTarget> | undefined {
  const { method, url } = request;
  if (target.type === "folder") {
    if (method === "POST" && queryOf(url) === "?create=true") {
      return reserve(backend, `${target.prefix}config`);
    }
    return method === "GET" && isRestic(request) ? listFiles(backend, target.prefix) : undefined;
  }
  if (!isRestic(request)) return undefined;
  if (packPattern.test(target.name)) return findPack(backend, target);
  return configPattern.test(target.name) ? adaptToConfig(backend, request, target) : undefined;
}

/** The name that a pack has, or will have. */
async function findPack(backend: Files, target: RootedTarget & { type: "file" }): Promise<RootedTarget> {
  const old = await findRecord(backend, target.name, { isGuess: true });
  if (old.outcome === "found") return target;
  return { ...target, name: target.name.replace(packPattern, "data/$1/") };
}

/**
 * Reserves the name of a new repository's configuration with an empty file. If two clients created a repository at the
 * same time, it would have the keys of both, and the configuration of one.
 */
async function reserve(backend: Files, name: string): Promise<Reply> {
  const found = await findRecord(backend, name);
  if (found.outcome === "unknown") return problemOf(found);
  if (found.outcome === "found" && !isAbandoned(found.record)) return reserved;
  const replaces = found.outcome === "found" ? found.record.stamp : "";
  const { answer } = await backend.request({ ...await receiveBytes(backend, name), replaces }, { program: "restic" });
  if (answer.status < 300) return { status: 200 };
  return answer.status === 412 ? reserved : problemOf(answer);
}

const reserved: Reply = {
  status: 409,
  detail: "There is a repository in this folder, or another client is creating one",
};

function isReservation({ size }: ClientFile): boolean {
  return size === 0;
}

/** Whether a client has reserved a configuration, and not sent it in time. */
function isAbandoned(record: ClientFile): boolean {
  return isReservation(record) && Date.now() - stampMillis(record.stamp) > createMsMax;
}

/** Hides a reservation, and refuses to replace a configuration: its repository would be lost. */
async function adaptToConfig(
  backend: Files,
  request: WebRequest,
  target: RootedTarget & { type: "file" },
): Promise<Reply | RootedTarget> {
  const found = await findRecord(backend, target.name);
  if (found.outcome === "unknown") return problemOf(found);
  const reservation = found.outcome === "found" && isReservation(found.record) ? found.record : undefined;
  if (request.method === "POST") {
    const { headers } = request;
    delete headers["if-none-match"];
    if (reservation === undefined) headers["if-none-match"] = "*";
    else headers["if-match"] = versionOf(reservation).etag;
    return target;
  }
  return reservation === undefined ? target : { status: 404, detail: "There is no repository in this folder yet" };
}

async function listFiles(backend: Files, prefix: string): Promise<Reply> {
  const first = await backend.list({ prefix, limit: pageRecords });
  if (first === undefined) return { status: 503, detail: unlisted.error };
  return { headers: { "Content-Type": listType }, body: listOf(backend, prefix, first) };
}

/** Throws if the list cannot be completed: restic would treat the missing files as lost. */
async function* listOf(backend: Files, prefix: string, first: readonly ClientFile[]): AsyncGenerator<string> {
  yield "[";
  let page = first;
  for (let separator = ""; page.length > 0; separator = ",") {
    yield separator + page.map(describe).join(",");
    const next = await backend.list({ prefix, after: page.at(-1)?.name ?? "", limit: pageRecords });
    if (next === undefined) throw new Error(unlisted.error);
    page = next;
  }
  yield "]";
}

/** A file as restic knows it: without the folder of a pack. */
function describe({ name, size }: ClientFile): string {
  return JSON.stringify({ name: name.slice(name.lastIndexOf("/") + 1), size });
}
