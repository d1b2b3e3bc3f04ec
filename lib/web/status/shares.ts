/**
 * Shares: links that give people access to one folder, without an account. They look at it, change it, or only add files
 * to it. A link can also show a single file.
 *
 * Each share is a key of the ring (`../../protocol/access_key.ts`), so it is known to every server, `ring key list` shows
 * it, and it ends as soon as the key is removed. The link logs a browser in with this key.
 */
import { receiveFile, sourceOf } from "../../files/file_request.ts";
import {
  type AccessKey,
  createKey,
  decodeKey,
  keyFileOf,
  keyNameError,
  passwordOf,
} from "../../protocol/access_key.ts";
import { markerLine } from "../../protocol/marker.ts";
import { accessFolder, isHeadersFile, isOwnFile, nameError } from "../../protocol/name.ts";
import { privacyLines } from "../../protocol/privacy.ts";
import { Secret } from "../../protocol/secret.ts";
import { makeLoginReference } from "../auth/token.ts";
import type { Backend } from "../backend.ts";
import { incompleteList } from "../files/listing.ts";
import { parentOf, PrivateFolders } from "../files/private_folders.ts";
import { jsonReply, type Reply } from "../http/reply.ts";
import type { ActionContext } from "./actions.ts";

/** The path of the list of all shares and other keys. */
export const sharesPath = "_ring/shares.json";

/** The most keys in the list. */
const sharesMax = 1000;

const daySeconds = 24 * 3600;

/** The longest time for which a folder is shared, in days; and that of a link whose share does not end by itself. */
const daysMax = 3650;

/** The kinds of shares: the field of the key that has the folder. */
const kinds = ["read", "write", "add"] as const;

/**
 * Shares `folder` with the person `name`. `kind` is `read`, `write`, or `add` for somebody who only adds files. With
 * `days`, the share ends by itself, and `bytes` limits the size of a folder to which files are added. With `file` in place
 * of `folder`, shares one file for reading.
 */
export async function share({ backend, secret, query }: ActionContext): Promise<Reply> {
  if (secret === undefined) {
    const detail = "This ring has no secret, so everybody in your network can use all files";
    return { status: 409, detail };
  }
  const rights = rightsIn(query);
  if (typeof rights === "string") return { status: 400, detail: rights };
  const days = query.has("days") ? Number(query.get("days")) : undefined;
  if (days !== undefined && !(Number.isInteger(days) && days > 0 && days <= daysMax)) {
    return { status: 400, detail: `The number of days is from 1 to ${daysMax}` };
  }
  const name = freeName(backend, query.get("name") ?? "");
  const { key, body } = createKey({
    ...{ name, read: [], write: [], isLink: true, ...rights },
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
  const place = query.get("file") ?? query.get("folder") ?? "";
  return jsonReply({ name, link: `${link}&folder=${encodeURIComponent(place)}` });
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
  if (secret === undefined || !backend.keepsMore) {
    const detail = secret === undefined
      ? "This ring has no secret, so everybody in your network can use all files"
      : "A server of an older version is in the ring, which would show private files: update it first";
    return { status: 409, detail };
  }
  const acl = asked === "private" ? "private" : "public-read";
  const above = acl === "private" || folder === ""
    ? undefined
    : new PrivateFolders(backend, (name) => backend.look(name)).findHere(parentOf(folder));
  if (above !== undefined) {
    return { status: 409, detail: `It stays private, as it is in ${above}, which is private` };
  }
  const problem = await backend.privacy.learn();
  if (problem !== undefined) return problem;
  const { withPrivateFlag = [] } = folder === "" && acl !== "private" ? backend.status() : {};
  // As a list, so that the exceptions of single files end at the same moment.
  const lines = [
    ...folder === "" ? [] : [markerLine(folder, acl)],
    ...privacyLines(backend.privacy.now, folder, acl),
  ];
  const options = { isWhole: true, areKeys: true, isInRing: true };
  const [refusal] = (await backend.changeFiles(lines, options)).refused.values();
  return refusal === undefined
    ? jsonReply({ folder, ...(withPrivateFlag.length > 0 && { withPrivateFlag }) })
    : { status: refusal.status, detail: refusal.error ?? "The ring could not do this" };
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

/** Lists all shares and other keys that have not ended. */
export async function listShares(backend: Backend): Promise<Reply> {
  const records = await backend.list({ prefix: accessFolder, after: "", limit: sharesMax });
  if (records === undefined) return incompleteList;
  const shares = records.flatMap((record) => {
    const { name, sha256 } = record;
    const body = sha256 === undefined ? undefined : backend.openBody(sha256);
    try {
      const text = new TextDecoder().decode(body?.bytes ?? new Uint8Array());
      const key = decodeKey(name.slice(accessFolder.length), text, record);
      if (key === undefined || (key.until ?? Infinity) < Date.now()) return [];
      const { nonce: _, ...share } = key;
      return [share];
    } finally {
      body?.close();
    }
  });
  return jsonReply({ shares });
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
