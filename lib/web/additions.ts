/**
 * Additions: files from people who were asked for them. They have a key that permits nothing else than to add files to one
 * folder: they do not see what is in it, and replace nothing.
 *
 * Such a key has no folders to read or write. So every other part of the ring refuses it by itself, and only this file
 * accepts something.
 *
 * An added file is only data (`lib/protocol/records/guest_files.ts`). A server of an older version does not know that, and may
 * join the ring at any time. So pages and scripts are stored as plain text, and no file gets the name of a rule.
 */
import { keepsMarks } from "../files/access/guest_marks.ts";
import type { Key } from "../files/access/key.ts";
import { lookHere } from "../files/backend.ts";
import type { Problem } from "../files/problem.ts";
import type { Backend } from "../files/server_backend.ts";
import { contentTypeOf } from "../protocol/records/content_type.ts";
import { isActiveType, isRuleName, plainTextType } from "../protocol/records/guest_files.ts";
import { foldersOf, nameError } from "../protocol/records/name.ts";
import { nextTurn } from "../turn.ts";
import { incompleteList } from "./files/listing.ts";
import { putFile } from "./files/writes.ts";
import type { Reply } from "./http/reply.ts";
import type { WebRequest } from "./http/request.ts";
import { fileBytesDefault } from "./web_options.ts";

/** The beginning of the paths where files are added: `_ring/add/photo.jpg`. */
export const additionsPath = "_ring/add/";

/** How often another name is tried if a file has the name already: `photo (2).jpg`. */
const namesMax = 1000;

/** How many files are read at once while the size of a folder is found out. */
const countedAtOnce = 1000;

/** The bytes in the folder of a key, as far as this server knows. */
interface Room {
  /** The size of the folder when it was counted, and of the additions since then; absent before it is counted. */
  stored?: number;
  /** The size of the files that are arriving. */
  underWay: number;
}

const rooms = new WeakMap<Key, Room>();

const noRoom: Problem = {
  status: 507,
  detail: "There is no room for more files: tell the person who asked you",
};

/** A file that is added. */
interface Addition {
  readonly key: Key;
  readonly name: string;
  /** The limit of `--max-file`. */
  readonly fileBytesMax: number | undefined;
}

/** Adds a file to the folder of a key, under a name that no file has yet. */
export async function addFile(
  backend: Backend,
  request: WebRequest,
  { key, name, fileBytesMax }: Addition,
): Promise<Reply> {
  const [folder] = key.added;
  if (folder === undefined) return key.refuse("add files here");
  if (!backend.isCurrent) return incompleteList;
  const problem = nameProblem(folder, name);
  if (problem !== undefined) return problem;
  const { headers } = request;
  const room = rooms.get(key) ?? { underWay: 0 };
  rooms.set(key, room);
  const length = headers["content-length"];
  const left = () => (key.limit?.bytes ?? 0) - (room.stored ?? Infinity) - room.underWay;
  const hasRoom = () => Number(length ?? 1) <= left();
  // Counts again before a refusal: the owner may have deleted files.
  if (!hasRoom()) {
    const stored = await bytesIn(backend, folder);
    if (stored === undefined) return incompleteList;
    room.stored = stored;
    if (!hasRoom()) return noRoom;
  }
  const isActive = isActiveType(contentTypeOf(name));
  const ending = isActive && !keepsMarks(backend, folder) ? ".txt" : "";
  const free = findFreeName(backend, folder + name + ending);
  if (free === undefined) return { status: 409, detail: `There are too many files named ${name}` };
  headers["if-none-match"] = "*";
  // The name decides.
  delete headers["content-type"];
  // A file of unknown length may take all the room that is left.
  const bytesMax = Math.min(fileBytesMax ?? fileBytesDefault, left());
  const size = length === undefined ? bytesMax : Number(length);
  room.underWay += size;
  try {
    const reply = await putFile(backend, request, {
      ...{ name: free, fileBytesMax: bytesMax },
      contentType: isActiveType(contentTypeOf(free)) ? plainTextType : undefined,
    });
    if (!("detail" in reply)) room.stored = (room.stored ?? 0) + size;
    return reply;
  } finally {
    room.underWay -= size;
  }
}

/** Why a file may not have this name. Programs hide files that begin with a dot, and read their settings from them. */
function nameProblem(folder: string, name: string): Problem | undefined {
  const detail = foldersOf(name).length > 0 || name.startsWith(".")
    ? "The name of the file has a slash, or begins with a dot"
    : nameError(folder + name);
  return detail === undefined ? undefined : { status: 400, detail };
}

/** The name, or the name with a number: the first one that no file has, and that is not the name of a rule. */
function findFreeName(backend: Backend, name: string): string | undefined {
  const dot = name.lastIndexOf(".");
  const end = dot > name.lastIndexOf("/") + 1 ? dot : name.length;
  for (let number = 1; number <= namesMax; number++) {
    const tried = number === 1 ? name : `${name.slice(0, end)} (${number})${name.slice(end)}`;
    if (isRuleName(tried)) continue;
    if (typeof lookHere(backend, tried, { isGuess: true }) === "string") return tried;
  }
  return undefined;
}

/** The size of all files in a folder; `undefined` if this server cannot list them now. */
async function bytesIn(backend: Backend, prefix: string): Promise<number | undefined> {
  let [bytes, after] = [0, ""];
  while (true) {
    const files = await backend.list({ prefix, after, limit: countedAtOnce });
    if (files === undefined) return undefined;
    for (const { size } of files) bytes += size;
    after = files.at(-1)?.name ?? "";
    if (files.length < countedAtOnce) return bytes;
    await nextTurn();
  }
}
