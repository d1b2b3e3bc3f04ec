/**
 * Decides who will read the files that the page is about to write, and tells the user.
 *
 * - In a ring with a site folder, the name of a file decides. The page asks if the server says that a move would open
 *   files, and before an upload goes to a public folder that the user has not opened.
 * - In other rings, a new folder would be public. So the page first makes it private if it is a top folder and no site,
 *   or if it is made for private files. Private files stay private there by themselves.
 *
 * In a ring without a secret, everybody can use all files, and nothing is asked or said.
 */
import { isHeadersFile, topOf } from "../../protocol/records/name.ts";
import { forEachAtOnce } from "../../runtime/pool.ts";
import { fileUrl, isOutsideSite } from "../addresses.ts";
import { type Answer, call, send } from "../command.ts";
import { ask } from "../controls/question.ts";
import type { ChosenIn } from "./bundles.ts";
import { lastPart, listNames, overlap, parentOf } from "./names.ts";
import { parallelMax } from "../parallel.ts";
import { readJson } from "../read_json.ts";
import { nameAll } from "../../status/state.ts";
import type { Ring } from "../servers/ring.ts";

/** Sentences for the answer to the user, or why nothing may be written. `undefined` if the user has cancelled. */
export type Prepared =
  | { note: string; isPublic?: boolean; isAgreed?: boolean }
  | { error: string; status?: number }
  | undefined;

/** A file or a folder, and its new name. */
export type Move = { from: string; to: string };

/** How many files, or bundles of them, are in one request with a list of moves. */
const listedMovesMax = 100;

interface Options {
  ring: Ring;
  /** The fields of the command. */
  headers?: Record<string, string>;
}

/** The question about a new folder that stays public against the rule. */
const cannotClose = {
  text: "It cannot be made private from here. Everybody who knows the address of a new file there can read it.",
  confirm: "Continue anyway",
};

/** The question about a local folder with the name of a public one. */
const publishingUpload = {
  text: "Your upload has a folder of this name. Everybody who knows the addresses of its files can then read them.",
  confirm: "Upload and publish",
};

/**
 * Prepares the folders for new files.
 *
 * @param options `closes` decides whether the outermost new folder becomes private. With `asks`, the user has to
 * confirm
 *   public folders, with this text and this button
 */
export async function prepareFolders(
  folders: Iterable<string>,
  { ring, headers = {}, closes = isTop, asks }: Options & {
    closes?: (folder: string) => boolean;
    asks?: { text: string; confirm: string } | undefined;
  },
): Promise<Prepared> {
  if (!ring.hasSecret || (asks === undefined && !knowsReaders(ring))) return { note: "" };
  const [closed, locked, open]: [string[], string[], string[]] = [[], [], []];
  let question = asks;
  for (const folder of folders) {
    const found = await call("folder.json", { name: folder, quick: "" });
    if ("error" in found) return found;
    const { isPrivate, hasPassword, missing } = found.json;
    if (isPrivate) continue;
    const answer = missing !== undefined && mayClose(missing, ring) && closes(missing)
      ? await close(missing, headers)
      : undefined;
    if (answer !== undefined && "json" in answer) {
      closed.push(answer.json.folder);
      continue;
    }
    // A key cannot make a folder private, and neither can a ring with an older server.
    if (answer?.status === 403 || answer?.status === 409) question ??= cannotClose;
    else if (answer !== undefined) return answer;
    // A question stays: the password may have exceptions.
    (hasPassword && question === undefined ? locked : open).push(folder);
  }
  if (question !== undefined && open.length > 0) {
    if (await ask({ title: describe(open, "public"), ...question }) === undefined) return undefined;
  }
  const notes = [
    closed.length > 0 && `${describe(closed, "private")}.`,
    locked.length > 0 && `${describe(locked, "behind a password")}.`,
    open.length > 0 && `${describe(open, "public")}.`,
  ];
  return { note: notes.filter(Boolean).join(" "), isPublic: open.length > 0 };
}

/**
 * Prepares the folders for an upload. Waits while the server does not answer, unless the upload makes no top folder.
 *
 * @param options the `folder` that the files were added to, and whether it is known to exist
 */
export async function prepareUpload(
  names: readonly string[],
  { ring, folder, exists, onWait }: { ring: Ring; folder: string; exists: boolean; onWait: () => Promise<void> },
): Promise<Prepared> {
  const folders = new Set(folder === "" ? names.map(topOf) : [folder]);
  const sites = new Set(names.filter(isStartPage).map(parentOf));
  const closes = (made: string) => isTop(made) && !sites.has(folder) && !sites.has(made);
  const isUnnamed = ring.status?.site !== undefined && folder === "" &&
    names.some((name) => !isOutsideSite(name, ring.status));
  const asks = isUnnamed ? publishingUpload : undefined;
  while (true) {
    const prepared = await prepareFolders(folders, { ring, closes, asks });
    if (prepared === undefined) return undefined;
    const { site } = ring.status ?? {};
    if ("note" in prepared) {
      const isMisplaced = site !== undefined && folder === "" && [...folders].some((top) => sites.has(top));
      return isMisplaced && !prepared.isPublic ? { note: `Visitors see a site only in ${site}.` } : prepared;
    }
    if (folder === "" ? [...folders].every((top) => top === "") : exists) return { note: "" };
    if (prepared.status !== undefined && prepared.status !== 503) return prepared;
    await onWait();
  }
}

/**
 * Prepares moves or copies into one folder.
 *
 * @param options `files` is the list that shows them. `along` are the files that follow a photo. `isAgreed` if the user
 *   has already agreed to publish them
 */
export async function prepareMoves(
  moves: readonly Move[],
  { verb, files, along, isAgreed, ...options }: Options & {
    verb: string;
    isAgreed?: boolean | undefined;
    along: readonly string[];
    files: ChosenIn;
  },
): Promise<Prepared> {
  const { ring } = options;
  if (!knowsReaders(ring)) return { note: "" };
  const sources = moves.map(({ from }) => from);
  const isPrivate = (name: string) => files.entryOf(name)?.isPrivate === true;
  if (ring.status?.site !== undefined) {
    const intoSite = moves.filter(({ to }) => !isOutsideSite(to, ring.status));
    const opens = (await judgeMoves(intoSite, { isCopy: verb === "Copy" })).some(opensFiles);
    const text = "This publishes private files: everybody who knows their addresses can then read them." +
      (along.length === 0 ? "" : ` That includes ${listNames(along)}, which may say where a photo was taken.`);
    const folders = new Set(moves.map(({ to }) => isTop(to) ? to : parentOf(to)));
    const asks = opens && !isAgreed ? { text, confirm: `${verb} and publish` } : undefined;
    const prepared = await prepareFolders(folders, { ...options, asks });
    const isPublic = prepared !== undefined && "note" in prepared && prepared.isPublic;
    // Closed files that this does not open take their `_headers` along.
    const note = opens || !sources.some(isPrivate) ? "The files are public there." : "";
    return isPublic ? { note, isAgreed: opens } : prepared;
  }
  const hasPrivate = sources.some(isPrivate) || await hasPrivateFolder(sources);
  const isSite = moves.some(({ to }) => isStartPage(to));
  const folders = new Set(moves.map(({ to }) => parentOf(to)).filter((folder) => folder !== ""));
  const prepared = await prepareFolders(folders, {
    ...options,
    closes: (made) => hasPrivate || (isTop(made) && !isSite),
  });
  const isPublic = prepared !== undefined && "note" in prepared && prepared.isPublic;
  return isPublic && hasPrivate ? { note: `${prepared.note} Private files stay private there.` } : prepared;
}

/**
 * Makes a folder private that has become a top folder by a move or a copy, unless it is a site. WebDAV refuses a folder
 * that exists, so this comes afterwards: until then only files are public that were public before.
 *
 * @returns a sentence for the user, or nothing
 */
export async function closeMoved(name: string, { ring, headers = {} }: Options): Promise<string> {
  if (!isTop(name) || !knowsReaders(ring) || !mayClose(name, ring)) return "";
  if ((await readJson("folder.json", { name, quick: "" }))?.isPrivate) return "";
  const start = `${name}index.html`;
  const { files = [] } = await readJson("files.json", { prefix: start, limit: "1" }) ?? {};
  const isClosed = files[0]?.name !== start && "json" in await close(name, headers);
  return `${describe([name], isClosed ? "private" : "public")}.`;
}

/** Asks before a `_headers` with passwords is deleted or moved away. Returns whether to go on. */
export async function confirmLostPasswords(
  names: readonly string[],
  { verb, ring }: { verb: string; ring: Ring },
): Promise<boolean> {
  for (const name of names.filter((name) => lastPart(name) === "_headers")) {
    if (
      !await (ring.status?.site === undefined ? hasPasswords(name) : call("judge", { from: name }).then(opensFiles))
    ) continue;
    const text = "Everybody can then read the pages that it protects, unless they are private.";
    return await ask({ title: `${verb} the passwords in ${name}?`, text, confirm: verb }) !== undefined;
  }
  return true;
}

async function hasPasswords(name: string): Promise<boolean> {
  const answer = await send(fileUrl(name), { cache: "no-store" });
  return "error" in answer || /^\s+basic-auth\s*:/im.test(await answer.reply.text());
}

/** Divides moves into lists for one request each, and calls `act` for a few lists at a time. */
export function forEachList<Item>(items: readonly Item[], act: (list: Item[]) => Promise<void>): Promise<void> {
  const length = Math.ceil(items.length / listedMovesMax);
  const lists = Array.from({ length }, (_, at) => items.slice(at * listedMovesMax, (at + 1) * listedMovesMax));
  return forEachAtOnce(lists, { atOnce: parallelMax, act });
}

/** Asks the server what moves or copies would do, with as few requests as possible. */
export async function judgeMoves(moves: readonly Move[], { isCopy }: { isCopy: boolean }): Promise<Answer<"judge">[]> {
  const copy = isCopy ? { copy: "" } : {};
  const answers: Answer<"judge">[] = [];
  // A `_headers` must not count for the other files, as its own move may fail.
  const isListed = ({ from, to }: Move) => !from.endsWith("/") && !isHeadersFile(from) && !isHeadersFile(to);
  const [listed, singles] = [moves.filter(isListed), moves.filter((move) => !isListed(move))];
  await forEachList(listed, async (some) => {
    const answer = await call("judge", copy, { body: JSON.stringify(some) });
    // The refusal of one file hides the verdict on the others, which move without it.
    if ("json" in answer && answer.json.refusal !== undefined) singles.push(...some);
    else answers.push(answer);
  });
  await forEachAtOnce(singles, {
    atOnce: parallelMax,
    act: async (move) => answers.push(await call("judge", { ...move, ...copy })),
  });
  return answers;
}

/** Whether a change would open files. One that the server would refuse opens none. True without an answer. */
function opensFiles(answer: Answer<"judge">): boolean {
  return "error" in answer || Boolean(answer.json.opened);
}

/** Whether the server tells this user who reads a folder. A key does not see the permissions above its own folders. */
function knowsReaders({ hasSecret, status: { rights, isLink, site } = {} }: Ring): boolean {
  if (!hasSecret) return false;
  return rights === undefined || rights.write.includes("") || (site !== undefined && !isLink);
}

/** Whether the page decides about a new folder: it is not in a bucket, and no host name shows it. */
function mayClose(folder: string, { status: { site, sites = [], mounts = [] } = {} }: Ring): boolean {
  const isShown = sites.some((shown) => shown.folder.startsWith(folder));
  return site === undefined && !isShown && !(isTop(folder) && overlap([folder], mounts));
}

function close(folder: string, headers: Record<string, string>): Promise<Answer<"access">> {
  return call("access", { folder, acl: "private" }, { headers });
}

/**
 * Whether one of these names is in a private folder, or is a private top folder. True if the server does not answer.
 */
async function hasPrivateFolder(names: readonly string[]): Promise<boolean> {
  for (const folder of new Set(names.map((name) => isTop(name) ? name : parentOf(name)))) {
    const found = await readJson("folder.json", { name: folder, quick: "" });
    if (found === undefined || found.isPrivate) return true;
  }
  return false;
}

function isTop(name: string): boolean {
  return name !== "" && topOf(name) === name;
}

function isStartPage(name: string): boolean {
  return lastPart(name) === "index.html";
}

/** For example `a/ and b/ are private`. */
function describe(folders: readonly string[], access: "private" | "behind a password" | "public"): string {
  const names = folders.map((name) => ({ name: name || "“All files”" }));
  return `${names.length === 1 ? `${names[0]?.name} is` : `${nameAll(names)} are`} ${access}`;
}
