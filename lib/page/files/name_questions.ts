/**
 * The questions for new names of files and folders. They are in the page's first script, so that they open at once, and
 * no typed letter is lost. Each returns `undefined` if the user has cancelled.
 */
import { countText } from "../../runtime/counts.ts";
import { lastPart, parentOf } from "./names.ts";
import { ask, choose } from "../controls/question.ts";

/** Asks for another name of a file or a folder, with the folder that it is in. */
export async function askNewName(whole: string): Promise<string | undefined> {
  const old = withoutSlashes(whole);
  const end = whole.slice(old.length);
  const dot = end === "" ? old.lastIndexOf(".") : -1;
  const start = parentOf(old).length;
  const wanted = await ask({
    title: "Rename or move",
    text: `A slash makes a folder. ${
      end === "" ? "The old address stops" : "Its links follow it, but the old addresses of its files stop"
    } working.`,
    confirm: "Rename",
    input: old,
    selected: [start, dot > start ? dot : old.length],
  });
  const name = withoutSlashes(wanted);
  return name === "" || name === old ? undefined : name + end;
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
  const what = names.length === 1 ? lastPart(first) : countText(names.length, "file");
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
