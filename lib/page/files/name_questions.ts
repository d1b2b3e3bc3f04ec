/**
 * The questions for new names of files and folders. They are in the page's first script, so that they open at once, and
 * no typed letter is lost. Each returns `undefined` if the user has cancelled.
 */
import { lastPart, parentOf } from "./names.ts";
import { ask, choose } from "../controls/question.ts";
import { formatCount } from "../../reports/units.ts";

/** Asks for another name of a file, with its folder. */
export async function askNewName(old: string): Promise<string | undefined> {
  const dot = old.lastIndexOf(".");
  const start = parentOf(old).length;
  const wanted = await ask({
    title: "Rename or move",
    text: "A slash makes a folder. The old address stops working.",
    confirm: "Rename",
    input: old,
    selected: [start, dot > start ? dot : old.length],
  });
  const name = withoutSlashes(wanted);
  return name === "" || name === old ? undefined : name;
}

/**
 * Asks for the folder that files and folders are moved or copied to.
 *
 * @param folders those to suggest
 */
export async function askTarget(
  names: readonly string[],
  folders: readonly string[],
): Promise<{ folder: string; isCopy: boolean } | undefined> {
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
  const name = withoutSlashes(answer?.text);
  return answer && { folder: name === "" ? "" : `${name}/`, isCopy: answer.isOther };
}

/** Asks for the name of a new folder in `parent`, and returns its full name. */
export async function askNewFolder(parent: string): Promise<string | undefined> {
  const text = parent === "" ? "Its name:" : `Its name, in ${parent}:`;
  const name = withoutSlashes(await ask({ title: "New folder", text, confirm: "Make", input: "" }));
  return name === "" ? undefined : `${parent}${name}/`;
}

function withoutSlashes(typed: string = ""): string {
  return typed.replace(/^\/+|\/+$/g, "");
}
