/**
 * Shares: links that give people access to one folder, without an account. They look at it, change it, or only add files
 * to it. A link can also show a single file.
 *
 * Each share is a key of the ring (`lib/protocol/own_files/access_key.ts`), so it is known to every server, `ring key list` shows
 * it, and it ends as soon as the key is removed. The link logs a browser in with this key.
 * It also ends with its folder (`lib/server/access/link_ends.ts`).
 */
import { markFolder, PrivateFolders } from "../../files/access/private_folders.ts";
import { type ClientFile, findRecord, isInRing } from "../../files/backend.ts";
import { receiveFile, sourceOf } from "../../files/file_request.ts";
import { effectOf } from "../../files/place_end.ts";
import type { Problem } from "../../files/problem.ts";
import type { Backend } from "../../files/server_backend.ts";
import { lineOfRecord } from "../../protocol/change_list.ts";
import {
  type AccessKey,
  createKey,
  decodeKey,
  keyFileOf,
  keyNameError,
  passwordOf,
} from "../../protocol/own_files/access_key.ts";
import { markerLine } from "../../protocol/own_files/marker.ts";
import { privacyLines } from "../../protocol/own_files/privacy.ts";
import { type Acl, withFacts } from "../../protocol/records/facts.ts";
import {
  accessFolder,
  folderAbove,
  isHeadersFile,
  isOwnFile,
  nameError,
} from "../../protocol/records/name.ts";
import { Secret } from "../../protocol/wire/secret.ts";
import type { ListedFile } from "../../ring/request.ts";
import { type Stamp, stampLast } from "../../ring/stamp.ts";
import { nextTurn } from "../../turn.ts";
import { makeLoginReference } from "../auth/token.ts";
import { closeSecrets } from "../files/kept_secrets.ts";
import { incompleteList } from "../files/listing.ts";
import { jsonReply, type Reply } from "../http/reply.ts";
import { queryOf, type WebRequest } from "../http/request.ts";
import type { ActionContext } from "./actions.ts";
import { describePlace, isFolder } from "./shared_place.ts";

/** The path of the list of all shares and other keys. */
export const sharesPath = "_ring/shares.json";

/** The most keys in the list. */
const sharesMax = 1000;

/** How many files of a folder a new link looks at. While one of them is there, the folder is the same. */
const metMax = 100;

/** How many records of a folder are read at a time. */
const pageRecords = 1000;

const noSecret: Problem = {
  status: 409,
  detail: "This ring has no secret, so everybody in your network can use all files",
};

const olderServer: Problem = {
  status: 409,
  detail:
    "A server of an older version is in the ring, which would show private files: update it first",
};

const daySeconds = 24 * 3600;

/** The longest time for which a folder is shared, in days; and that of a link whose share does not end by itself. */
const daysMax = 3650;

/** The kinds of shares: the field of the key that has the folder. */
const kinds = ["read", "write", "add"] as const;

/**
 * Shares `folder` with the person `name`. `kind` is `read`, `write`, or `add` for somebody who only adds files. With
 * `days`, the share ends by itself, and `bytes` limits the size of a folder to which files are added. With `file` in place
 * of `folder`, shares one file for reading. With `private`, makes the folder or the file private first.
 */
export async function share({ backend, secret, query }: ActionContext): Promise<Reply> {
  if (secret === undefined) return noSecret;
  const rights = rightsIn(query);
  if (typeof rights === "string") return { status: 400, detail: rights };
  const days = query.has("days") ? Number(query.get("days")) : undefined;
  if (days !== undefined && !(Number.isInteger(days) && days > 0 && days <= daysMax)) {
    return { status: 400, detail: `The number of days is from 1 to ${daysMax}` };
  }
  const place = query.get("file") ?? query.get("folder") ?? "";
  const refusal = query.has("private") ? await close(backend, place) : undefined;
  if (refusal !== undefined) return refusal;
  const met = await meetPlace(backend, place);
  const name = freeName(backend, query.get("name") ?? "");
  const { key, body } = createKey({
    ...{ name, read: [], write: [], isLink: true, met, ...rights },
    ...(days !== undefined && { until: Date.now() + days * daySeconds * 1000 }),
  });
  const file = { name: keyFileOf(name), size: body.length };
  const ask = await receiveFile(backend, file, sourceOf(body));
  const { answer } = await backend.request({ ...ask, replaces: "" });
  if (answer.status >= 300) {
    return { status: answer.status, detail: answer.error ?? "The share could not be stored" };
  }
  const login = new Secret(passwordOf(secret, key), [], name);
  const link = makeLoginReference(login, (days ?? daysMax) * daySeconds);
  const { isPrivate, privateInside = [] } = await describePlace(backend, place) ?? {};
  return jsonReply({
    ...{ name, link: `${link}&folder=${encodeURIComponent(place)}`, isPrivate },
    // People who only add files see none.
    ...(privateInside.length > 0 && key.add === undefined && { privateInside }),
  });
}

/** Makes a folder or a file private; or returns why that cannot be done. */
async function close(backend: Backend, place: string): Promise<Problem | undefined> {
  if (!backend.keepsMore) return olderServer;
  if (isFolder(place)) {
    return await backend.privacy.learn() ??
      await change(backend, aclLines(backend, place, "private"));
  }
  const found = await findRecord(backend, place);
  if (found.outcome === "unknown") return { status: found.status, detail: found.error };
  if (found.outcome === "missing") return { status: 404, detail: "There is no such file" };
  const { record } = found;
  if (!isInRing(record)) {
    return { status: 409, detail: "A file in a bucket cannot be private: make its folder private" };
  }
  const line = lineOfRecord(record);
  const more = withFacts(line.more, { acl: "private", aclFrom: undefined });
  return await change(backend, [{ ...line, replaces: record.stamp, more }]);
}

/**
 * Returns the stamp by which a link tells its file or folder from a later one (`AccessKey.met`). A folder gets a marker,
 * so that it stays when people delete its files one by one.
 */
async function meetPlace(backend: Backend, place: string): Promise<Stamp> {
  if (place.endsWith("/")) await markFolder(backend, place);
  const files = await backend.list({ prefix: place, limit: isFolder(place) ? metMax : 1 }) ?? [];
  const stamps = files.filter((file) => isInRing(file) && (isFolder(place) || file.name === place))
    .map(({ stamp }) => stamp);
  if (stamps.length === 0) return stampLast;
  // A file that was written while its folder was renamed can be older than that rename.
  const removals = place.endsWith("/") ? await findRemovals(backend, place) : [];
  return [...stamps, ...removals].sort().at(-1) ?? stampLast;
}

/** The stamps of the changes that have removed earlier folders of this name. */
async function findRemovals(backend: Backend, place: string): Promise<ReadonlySet<Stamp>> {
  const stamps = new Set<Stamp>();
  for (let after: string | undefined = ""; after !== undefined;) {
    const query = { prefix: place, after, limit: pageRecords, tombstones: true };
    const page: readonly ClientFile[] = await backend.list(query) ?? [];
    for (const record of page) {
      if (record.deleted && effectOf(record, { place }) === "ends") stamps.add(record.stamp);
    }
    after = page.length < pageRecords ? undefined : page.at(-1)?.name;
    if (after !== undefined) await nextTurn();
  }
  return stamps;
}

/** The rights that a request for a share asks for, or why they are not valid. */
function rightsIn(query: URLSearchParams): Partial<Omit<AccessKey, "name" | "nonce">> | string {
  const kind = kinds.find((kind) => kind === query.get("kind"));
  if (kind === undefined) return "The kind of a share is read, write or add";
  const bytes = query.has("bytes") ? Number(query.get("bytes")) : undefined;
  if (bytes !== undefined && !(kind === "add" && Number.isSafeInteger(bytes) && bytes > 0)) {
    return "The parameter bytes is a whole number above 0, and only for the kind add";
  }
  const file = query.get("file");
  if (file === null) {
    const folder = query.get("folder") ?? "";
    return folderProblem(folder) ?? { [kind]: [folder], ...(bytes !== undefined && { bytes }) };
  }
  if (kind !== "read") return "A single file can only be shared for reading";
  if (isOwnFile(file) || isHeadersFile(file)) return "This file has settings, and cannot be shared";
  return nameError(file) ?? { files: [file] };
}

/** Makes `folder` private or public, as `acl` says. An empty name, or `/`, is the whole ring. */
export async function setAccess({ backend, secret, query }: ActionContext): Promise<Reply> {
  const [given, asked] = [query.get("folder"), query.get("acl")];
  const folder = given === "/" ? "" : given ?? "";
  const detail = asked !== "private" && asked !== "public"
    ? "The parameter acl is private or public"
    : given === null
    ? "The parameter folder is a folder, or / for the whole ring"
    : folderProblem(folder);
  if (detail !== undefined) return { status: 400, detail };
  if (secret === undefined) return noSecret;
  if (!backend.keepsMore) return olderServer;
  const acl = asked === "private" ? "private" : "public-read";
  const above = acl === "private" || folder === ""
    ? undefined
    : new PrivateFolders(backend, (name) => backend.look(name)).findHere(folderAbove(folder));
  if (above !== undefined) {
    return { status: 409, detail: `It stays private, as it is in ${above}, which is private` };
  }
  const problem = await backend.privacy.learn();
  if (problem !== undefined) return problem;
  const { withPrivateFlag = [] } = folder === "" && acl !== "private" ? backend.status() : {};
  const secrets = acl === "private"
    ? new Map<string, ListedFile>()
    : await closeSecrets(backend, folder);
  if ("detail" in secrets) return secrets;
  return await change(backend, [...secrets.values(), ...aclLines(backend, folder, acl)]) ??
    jsonReply({
      folder,
      ...(withPrivateFlag.length > 0 && { withPrivateFlag }),
      ...(secrets.size > 0 && { secrets: [...secrets.keys()] }),
    });
}

function aclLines(backend: Backend, folder: string, acl: Acl): readonly ListedFile[] {
  return [
    ...folder === "" ? [] : [markerLine(folder, acl)],
    ...privacyLines(backend.privacy.now, folder, acl),
  ];
}

/** Changes permissions. As a list, so that the exceptions of single files end at the same moment. */
async function change(
  backend: Backend,
  lines: readonly ListedFile[],
): Promise<Problem | undefined> {
  const options = { isWhole: true, areKeys: true, isInRing: true };
  const [refusal] = (await backend.changeFiles(lines, options)).refused.values();
  return refusal &&
    { status: refusal.status, detail: refusal.error ?? "The ring could not do this" };
}

/** Ends a share. */
export async function unshare({ backend, query }: ActionContext): Promise<Reply> {
  const name = query.get("name") ?? "";
  const detail = keyNameError(name);
  if (detail !== undefined) return { status: 400, detail };
  const { answer } = await backend.request({ type: "DELETE", item: keyFileOf(name) });
  // Another client may have ended it already.
  if (answer.status < 300 || answer.status === 404) return jsonReply({ name });
  return { status: answer.status, detail: answer.error ?? "The share could not be ended" };
}

/**
 * Lists all shares and other keys that work, and the links that have `ended` with their file or folder. With the parameter
 * `folder` or `file`, also describes that `place`.
 */
export async function listShares(backend: Backend, { url }: WebRequest): Promise<Reply> {
  const query = new URLSearchParams(queryOf(url));
  const asked = query.get("file") ?? query.get("folder");
  const records = await backend.list({ prefix: accessFolder, after: "", limit: sharesMax });
  if (records === undefined) return incompleteList;
  const keys = records.filter(isInRing).flatMap((record) => {
    const { name, sha256 } = record;
    const body = backend.openBody(sha256);
    try {
      const text = new TextDecoder().decode(body?.bytes ?? new Uint8Array());
      const key = decodeKey(name.slice(accessFolder.length), text, record);
      if (key === undefined || (key.until ?? Infinity) < Date.now()) return [];
      const share = { ...key, nonce: undefined, met: undefined };
      return [{ share, hasEnded: backend.linkStateOf(record).hasEnded }];
    } finally {
      body?.close();
    }
  });
  const [shares, ended] = [false, true].map((wanted) =>
    keys.filter(({ hasEnded }) => hasEnded === wanted).map(({ share }) => share)
  );
  const place = asked === null ? undefined : await describePlace(backend, asked);
  return jsonReply({ shares, ...(ended?.length && { ended }), place });
}

/** Why a folder cannot be shared; `undefined` if it can. */
function folderProblem(folder: string): string | undefined {
  if (folder === "") return undefined;
  if (!folder.endsWith("/")) return "The name of a folder ends with a slash";
  return isOwnFile(folder) ? "This folder belongs to the ring" : nameError(folder.slice(0, -1));
}

/** A name for a key that no other key has, from what a person has typed. */
function freeName(backend: Backend, text: string): string {
  const letters = text.normalize("NFKD").replace(/\p{M}/gu, "").replace(/[^A-Za-z0-9]+/g, "-");
  const start = letters.replace(/^[^A-Za-z]+|-+$/g, "").slice(0, 24) || "guest";
  for (let number = 1;; number++) {
    const name = number === 1 ? start : `${start}-${number}`;
    const record = backend.look(keyFileOf(name));
    if ((record === undefined || record.deleted) && keyNameError(name) === undefined) return name;
  }
}
