/** Renames, moves and copies files and folders. A name includes the folder. */
import { countText } from "../../runtime/counts.ts";
import { forEachAtOnce } from "../../runtime/pool.ts";
import { describeGains } from "../../protocol/gain_sentences.ts";
import { nameMirror } from "../../status/mirrors.ts";
import { fileUrl } from "../addresses.ts";
import { beginCommand, send } from "../command.ts";
import type { OnProgress } from "../controls/actions.ts";
import {
  closeMoved,
  confirmLostPasswords,
  forEachList,
  judgeMoves,
  type Move,
  type Prepared,
  prepareFolders,
  prepareMoves,
} from "./destination.ts";
import { mayWrite } from "../login/log_in.ts";
import { lastPart, parentOf } from "./names.ts";
import { parallelMax } from "../parallel.ts";
import { followerName } from "../../albums/shot_files.ts";
import { type ChosenIn, describeBundles, findBundles, notListed } from "./bundles.ts";
import { readNames } from "./folder_names.ts";
import { readJson, urlWith } from "../read_json.ts";
import type { Ring } from "../servers/ring.ts";

/** The result as a sentence. If anything was moved, also the ID of the command, the old and new `names`, and the names that are `gone`. */
type Moved = { text: string; command?: string; names?: string[]; gone?: string[] };

/** The most sentences about who can read the folders. */
const notesMax = 3;

/** The parts of the page's first script. */
export interface Context {
  ring: Ring;
  files: ChosenIn;
}

/**
 * Gives a file or a folder another name.
 *
 * @returns the ID of the command, and who can read the file; `undefined` if the user has cancelled
 */
export async function rename(
  { from, to }: Move,
  context: Context,
): Promise<{ command: string; note: string } | { error: string } | undefined> {
  if (!await logIn(context) || !await confirmLostPasswords([from], { ...context, verb: "Move" })) return undefined;
  const found = await findBundles([from], context);
  if ("error" in found) return found;
  const change = { from: lastPart(from), to: lastPart(to) };
  const moves = movesOf(found.bundles.flat(), (name) => parentOf(to) + followerName(name, change));
  const taken = await readTaken(parentOf(to), [moves]);
  if (taken === undefined) return notListed;
  const { id, headers } = beginCommand(`rename ${from} to ${to}`);
  // With a site folder, the name of a top folder decides who reads it.
  const stays = parentOf(to) === parentOf(from) && (parentOf(to) !== "" || context.ring.status?.site === undefined);
  const prepared = stays
    ? { note: "" }
    : await prepareMoves(moves, { ...context, along: found.along, headers, verb: "Move" });
  if (prepared === undefined || "error" in prepared) return prepared;
  const notes = [
    prepared.note,
    await describeNewReaders(moves, context),
    await describeMirrors([from], context),
  ];
  const { arrived, error } = await transferBundle(moves, { method: "MOVE", headers, taken });
  if (error !== undefined && arrived.length === 0) return { error };
  if (error !== undefined) notes.unshift(`${error}.`);
  notes.push(describeBundles({ ...found, along: arrived.slice(1).map(({ from }) => from) }));
  return { command: id, note: notes.filter(Boolean).join(" ") };
}

/** Asks the server who gains files by these moves, and returns its sentences. A guest learns nothing of other links. */
async function describeNewReaders(moves: readonly Move[], { ring }: Context): Promise<string> {
  if (!ring.hasSecret || ring.status?.isLink) return "";
  const answers = await judgeMoves(moves.filter(({ from, to }) => parentOf(from) !== parentOf(to)), { isCopy: true });
  const gains = answers.flatMap((answer) => "json" in answer ? answer.json.gains ?? [] : []);
  return describeGains(gains, { isDone: true }).map((line) => `${line}.`).join(" ");
}

/** A sentence about the mirrors that lose their folders when these names move; empty if there are none. */
async function describeMirrors(names: readonly string[], { ring }: Context): Promise<string> {
  const folders = names.filter((name) => name.endsWith("/"));
  if (folders.length === 0 || !ring.isOwner || ring.status?.mirrorDigest === undefined) return "";
  const list = await readJson("mirrors.json");
  const mirrors = list?.mirrors.filter(({ folder }) => folders.some((name) => folder.startsWith(name))) ?? [];
  const machines = [...new Set(mirrors.map(nameMirror))].join(", ");
  return machines && `A mirror on ${machines} uses the old name, and waits until you undo this or set it up again.`;
}

/**
 * Moves or copies files and folders into a folder.
 *
 * @param folder empty, or with a slash at its end
 * @returns `undefined` if the user has cancelled
 */
export async function moveTo(
  folder: string,
  { names, isCopy, onProgress, ...context }: Context & {
    names: readonly string[];
    isCopy: boolean;
    onProgress: OnProgress;
  },
): Promise<Moved | undefined> {
  const [method, verb, past] = isCopy ? ["COPY", "Copy", "copied"] as const : ["MOVE", "Move", "moved"] as const;
  const what = `${names[0]}${names.length > 1 ? " …" : ""}`;
  const { id, headers } = beginCommand(`${verb.toLowerCase()} ${what} to ${folder || "/"}`);
  const place = folder === "" ? "all files" : folder;
  if (names.every((name) => parentOf(name) === folder)) return { text: `Already in ${place}` };
  if (!await logIn(context) || (!isCopy && !await confirmLostPasswords(names, { ...context, verb }))) return undefined;
  const found = await findBundles(names.filter((name) => parentOf(name) !== folder), { ...context, isCopy });
  if ("error" in found) return { text: `Not ${past}: ${found.error}` };
  const bundles = found.bundles.map((bundle) => movesOf(bundle, (name) => folder + name));
  const moves = bundles.flat();
  // A copy leaves its source complete.
  const taken = await readTaken(folder, isCopy ? [] : bundles);
  if (taken === undefined) return { text: `Not ${past}: ${notListed.error}` };
  const prepared = await prepareMoves(moves, { ...context, along: found.along, headers, verb });
  if (prepared === undefined) return undefined;
  if ("error" in prepared) return { text: `Not ${past}: ${prepared.error}` };
  const errors: string[] = [];
  const moved = new Set<string>();
  const notes = [
    prepared.note,
    await describeNewReaders(moves, context),
    isCopy ? "" : await describeMirrors(moves.map(({ from }) => from), context),
  ];
  const carryOut = async (bundle: readonly Move[]) => {
    const { arrived, error } = await transferBundle(bundle, { method, headers, taken });
    if (error !== undefined) errors.push(error);
    for (const { from, to } of arrived) {
      moved.add(from);
      notes.push(await closeMoved(to, { ...context, headers }));
    }
    onProgress(moved.size, moves.length);
  };
  const [first, ...others] = bundles;
  // The first one makes the folder if there is none.
  if (first !== undefined) await carryOut(first);
  const hasFolder = (bundle: readonly Move[]) => bundle.some(({ from }) => from.endsWith("/"));
  await forEachAtOnce(others.filter(hasFolder), { atOnce: parallelMax, act: carryOut });
  await forEachList(others.filter((bundle) => !hasFolder(bundle)), async (some) => {
    const body = JSON.stringify(some.flat());
    const answer = await send(urlWith("move", isCopy ? { copy: "" } : {}), { method: "POST", headers, body });
    if (!("error" in answer)) {
      for (const { from } of some.flat()) moved.add(from);
      onProgress(moved.size, moves.length);
    } else if (answer.status !== undefined && answer.status !== 401 && answer.status < 500) {
      // Nothing has changed, as one of the files cannot move, or is in a bucket.
      await forEachAtOnce(some, { atOnce: parallelMax, act: carryOut });
    } else errors.push(answer.error);
  });
  const done = moved.size;
  const failure = errors.length === 0 ? "" : `${countText(moves.length - done, "file")} not ${past}: ${errors[0]}`;
  if (done === 0) return { text: failure };
  const followers = describeBundles({ ...found, along: found.along.filter((name) => moved.has(name)) });
  const note = [...notes.filter(Boolean).slice(0, notesMax), followers].join(" ").trim();
  const text = [`${countText(done, "file")} ${past} to ${place}`, failure, note].filter(Boolean).join(". ");
  return { text, command: id, names: moves.flatMap(({ from, to }) => [from, to]), gone: isCopy ? [] : [...moved] };
}

/** Makes a folder. Returns who can read it, an error, or `undefined` if the user has cancelled. */
export async function makeFolder(folder: string, context: Context): Promise<Prepared> {
  if (!await logIn(context)) return undefined;
  const { headers } = beginCommand(`make ${folder}`);
  const prepared = await prepareFolders([folder], { ...context, headers });
  if (prepared === undefined || "error" in prepared) return prepared;
  await makeFolders(parentOf(folder), headers);
  const answer = await send(fileUrl(folder), { method: "MKCOL", headers });
  return "error" in answer && answer.status !== 405 ? answer : prepared;
}

/** Asks for a login if that is needed: to a visitor, private folders look like new ones. Returns whether to go on. */
async function logIn({ ring }: Context): Promise<boolean> {
  if (!await mayWrite()) return false;
  await ring.loadStatus();
  return true;
}

/** @param targetOf gets a name without its folder */
function movesOf(names: readonly string[], targetOf: (name: string) => string): Move[] {
  return names.map((from) => ({ from, to: targetOf(lastPart(from)) })).filter(({ from, to }) => from !== to);
}

/** Reads the names in the target folder if a taken one could split a bundle; `undefined` if that fails. */
async function readTaken(folder: string, bundles: readonly Move[][]): Promise<Set<string> | undefined> {
  const listed = bundles.some(({ length }) => length > 1) ? await readNames(folder) : [];
  return listed && new Set(listed.map(({ name }) => name));
}

/** Moves or copies the files of one shot. All stay if one of their names is taken, or if the first one fails. */
async function transferBundle(
  moves: readonly Move[],
  { method, headers, taken }: { method: "MOVE" | "COPY"; headers: Record<string, string>; taken: ReadonlySet<string> },
): Promise<{ arrived: Move[]; error: string | undefined }> {
  const [arrived, errors]: [Move[], string[]] = [[], []];
  const blocked = moves.find(({ to }) => taken.has(to));
  if (blocked !== undefined) return { arrived, error: describeTaken(blocked.to) };
  for (const move of moves) {
    const { error } = await transfer(method, { ...move, headers }) ?? {};
    if (error === undefined) arrived.push(move);
    else if (arrived.length === 0) return { arrived, error };
    else errors.push(`${lastPart(move.from)} stayed (${error})`);
  }
  return { arrived, error: errors.join(", ") || undefined };
}

function describeTaken(name: string): string {
  return `there is already a file named ${name.replace(/\/$/, "")}`;
}

/** Moves or copies one file or folder, and never replaces another one. Returns an error if it was not done. */
async function transfer(
  method: "MOVE" | "COPY",
  { from, to, headers }: { from: string; to: string; headers: Record<string, string> },
): Promise<{ error: string } | undefined> {
  const begin = () =>
    send(fileUrl(from), { method, headers: { ...headers, "Destination": fileUrl(to), "Overwrite": "F" } });
  let answer = await begin();
  if ("error" in answer && answer.status === 409) {
    // WebDAV requires that the target folder exists.
    await makeFolders(parentOf(to), headers);
    answer = await begin();
  }
  if (!("error" in answer)) return undefined;
  const isTaken = answer.status === 412;
  return { error: isTaken ? describeTaken(to) : answer.error };
}

async function makeFolders(folder: string, headers: Record<string, string>): Promise<void> {
  const parts = folder.split("/").slice(0, -1);
  for (const index of parts.keys()) {
    const name = `${parts.slice(0, index + 1).join("/")}/`;
    // Ignores the error if the folder already exists.
    await send(fileUrl(name), { method: "MKCOL", headers });
  }
}
