/** Renames, moves and copies files and folders. A name includes the folder. */
import { forEachAtOnce } from "../../pool.ts";
import { fileUrl } from "../addresses.ts";
import { beginCommand, send } from "../command.ts";
import { lastPart, parentOf } from "./names.ts";
import { parallelMax } from "../parallel.ts";
import { ask, choose } from "../controls/question.ts";
import { formatCount } from "../../reports/units.ts";

/**
 * The result as a sentence, the ID of the command, and the old and new names. Only the sentence if nothing had to be moved.
 */
type Moved = { text: string; command?: string; names?: string[] };

/**
 * Asks for another name, and moves the file or folder there.
 *
 * @returns the new name, and the ID of the command; `undefined` if the user has cancelled
 */
export async function rename(name: string): Promise<{ name: string; command: string } | { error: string } | undefined> {
  const end = name.endsWith("/") ? "/" : "";
  const old = name.slice(0, name.length - end.length);
  const dot = old.lastIndexOf(".");
  const start = parentOf(old).length;
  const wanted = await ask({
    title: "Rename or move",
    text: "A slash makes a folder. The old address stops working.",
    confirm: "Rename",
    input: old,
    selected: [start, end === "" && dot > start ? dot : old.length],
  });
  const to = wanted?.replace(/^\/+|\/+$/g, "") ?? "";
  if (to === "" || to === old) return undefined;
  const { id, headers } = beginCommand(`rename ${name} to ${to}${end}`);
  const answer = await transfer("MOVE", { from: name, to: to + end, headers });
  return answer === undefined ? { name: to + end, command: id } : answer;
}

/**
 * Asks for a folder, and moves or copies files and folders there.
 *
 * @param folders those to suggest
 * @returns `undefined` if the user has cancelled
 */
export async function moveSelected(names: readonly string[], folders: readonly string[]): Promise<Moved | undefined> {
  const [first = ""] = names;
  const what = names.length === 1 ? lastPart(first) : formatCount(names.length, "file");
  const answer = await choose({
    title: `Move or copy ${what}`,
    text: "To this folder, which is made if there is none. Leave it empty for all files.",
    confirm: "Move",
    other: "Copy",
    input: parentOf(first),
    choices: folders.filter((folder) => !names.includes(folder)),
  });
  if (answer === undefined) return undefined;
  const folder = answer.text.replace(/^\/+|\/+$/g, "");
  return await moveTo(folder === "" ? "" : `${folder}/`, names, answer.isOther ? "COPY" : "MOVE");
}

/**
 * Moves or copies files and folders into a folder.
 *
 * @param folder empty, or with a slash at its end
 */
export async function moveTo(
  folder: string,
  names: readonly string[],
  method: "MOVE" | "COPY" = "MOVE",
): Promise<Moved> {
  const verb = method === "MOVE" ? "move" : "copy";
  const { id, headers } = beginCommand(`${verb} ${names[0]}${names.length > 1 ? " …" : ""} to ${folder || "/"}`);
  const moves = names.map((from) => ({ from, to: folder + lastPart(from), headers })).filter(({ from, to }) =>
    from !== to
  );
  const place = folder === "" ? "all files" : folder;
  if (moves.length === 0) return { text: `Already in ${place}` };
  const errors: string[] = [];
  const carryOut = async (move: typeof moves[number]) => {
    const answer = await transfer(method, move);
    if (answer !== undefined) errors.push(answer.error);
  };
  const [first, ...others] = moves;
  // The first one makes the folder if there is none.
  if (first !== undefined) await carryOut(first);
  await forEachAtOnce(others, { atOnce: parallelMax, act: carryOut });
  const done = moves.length - errors.length;
  const [error] = errors;
  const past = method === "MOVE" ? "moved" : "copied";
  const results = [
    ...(done === 0 ? [] : [`${formatCount(done, "file")} ${past} to ${place}`]),
    ...(error === undefined ? [] : [`${formatCount(errors.length, "file")} not ${past}: ${error}`]),
  ];
  return { text: results.join(". "), command: id, names: moves.flatMap(({ from, to }) => [from, to]) };
}

/**
 * Asks for a name, and makes a folder. Returns its full name, an error, or `undefined` if the user has cancelled.
 *
 * @param parent the folder that is shown
 */
export async function makeFolder(parent: string): Promise<{ name: string } | { error: string } | undefined> {
  const wanted = await ask({
    title: "New folder",
    text: parent === "" ? "Its name:" : `Its name, in ${parent}:`,
    confirm: "Make",
    input: "",
  });
  const name = wanted?.replace(/^\/+|\/+$/g, "") ?? "";
  if (name === "") return undefined;
  const folder = `${parent}${name}/`;
  const { headers } = beginCommand(`make ${folder}`);
  await makeFolders(parentOf(folder), headers);
  const answer = await send(fileUrl(folder), { method: "MKCOL", headers });
  if (!("error" in answer)) return { name: folder };
  return answer.status === 405 ? { name: folder } : { error: answer.error };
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
  return { error: isTaken ? `there is already a file named ${to.replace(/\/$/, "")}` : answer.error };
}

async function makeFolders(folder: string, headers: Record<string, string>): Promise<void> {
  const parts = folder.split("/").slice(0, -1);
  for (const index of parts.keys()) {
    const name = `${parts.slice(0, index + 1).join("/")}/`;
    // Ignores the error if the folder already exists.
    await send(fileUrl(name), { method: "MKCOL", headers });
  }
}
