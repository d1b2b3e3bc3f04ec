/**
 * The questions for new names of files and folders. They are in the page's first script, so that they open at once, and
 * no typed letter is lost. Each returns `undefined` if the user has cancelled.
 */
import { folderAbove } from "../../protocol/records/name.ts";
import { commonFolder, describeNames, lastPart, overlap, resolveName } from "./names.ts";
import { ask, choose } from "../controls/question.ts";
import type { OwnStatus } from "../../protocol/http_replies.ts";
import { loadOnDemand } from "../load_on_demand.ts";
import { element, find } from "../shared/element.ts";
import type { Picking } from "./folder_picker.ts";

/** Asks for another name of a file or a folder, with the folder that it is in. */
export async function askNewName(whole: string, status: OwnStatus | undefined): Promise<string | undefined> {
  const old = withoutSlashes(whole);
  const end = whole.slice(old.length);
  const dot = end === "" ? old.lastIndexOf(".") : -1;
  const start = folderAbove(old).length;
  const asked = ask({
    title: "Rename or move",
    text: `Type a name, or choose a folder. ${
      end === "" ? "The old address stops" : "Its links follow it, but the old addresses of its files stop"
    } working.`,
    confirm: "Rename",
    input: old,
    selected: [start, dot > start ? dot : old.length],
  });
  addPicker(asked, {
    folderOf: (text) => folderAbove(resolveName(text, whole)),
    textFor: (folder, text) => (folder || "/") + withoutSlashes(lastPart(resolveName(text, whole))),
    isOffered: (folder) => folder !== whole && leadsToOwn(folder, status),
    confirmFor: (folder) => folder === folderAbove(old) ? "Rename" : "Move",
  });
  const name = resolveName(await asked ?? "", whole);
  const chosen = await askForEnding(name, whole);
  return chosen === whole ? undefined : chosen;
}

/** Offers to keep the ending of a file whose new name has none. */
async function askForEnding(name: string, old: string): Promise<string | undefined> {
  const [ending, newEnding] = [old, name].map((one) => /[^/](\.\d?[a-z][a-z\d]*)$/i.exec(one)?.[1]);
  if (ending === undefined || newEnding !== undefined) return name;
  const text = "Without its extension, programs may not open the file.";
  const answer = await choose({ title: `Keep ${ending}?`, text, confirm: "Keep", other: "Remove" });
  return answer && (answer.isOther ? name : name + ending);
}

/** Asks for the folder that files and folders are moved or copied to. */
export async function askTarget(
  names: readonly string[],
  status: OwnStatus | undefined,
): Promise<{ folder: string; isCopy: boolean } | undefined> {
  const [first = ""] = names;
  const asked = choose({
    title: `Move or copy ${describeNames(names)}`,
    text: "Choose a folder, or type a new one. An empty field means All files.",
    confirm: "Move",
    other: "Copy",
    input: folderAbove(first),
  });
  addPicker(asked, {
    folderOf: (text) => text.replace(/^\/+|[^/]+$/g, ""),
    textFor: (folder) => folder,
    isOffered: (folder) => !names.includes(folder) && leadsToOwn(folder, status),
  });
  const answer = await asked;
  const name = withoutSlashes(answer?.text);
  return answer && { folder: name === "" ? "" : `${name}/`, isCopy: answer.isOther };
}

/** Asks for the name of a new folder in `parent`, and returns its full name. */
export async function askNewFolder(parent: string): Promise<string | undefined> {
  const text = parent === "" ? "Its name:" : `Its name, in ${parent}:`;
  const name = withoutSlashes(await ask({ title: "New folder", text, confirm: "Make", input: "" }));
  return name === "" ? undefined : `${parent}${name}/`;
}

/** Shows a picker of folders below the field until the question is answered. */
async function addPicker(asked: Promise<unknown>, picking: Picking): Promise<void> {
  const root = element("div", { id: "folder-picker", role: "group" });
  // Its script and its style sheet load later, and must not move the buttons.
  root.style.height = "min(250px, 32vh)";
  find("question-input", HTMLElement).after(root);
  const end = new AbortController();
  loadOnDemand().then(
    ({ showFolderPicker }) => showFolderPicker(root, { ...picking, signal: end.signal }),
    () => root.append("The server did not answer."),
  );
  await asked;
  end.abort();
  root.remove();
}

/** Whether the picker offers a folder: the user may write to it, or it lies on the way between two writable folders. */
function leadsToOwn(folder: string, { rights }: OwnStatus = {}): boolean {
  const own = rights?.write ?? [""];
  return folder.startsWith(commonFolder(own)) && (folder === "" || overlap([folder], own));
}

function withoutSlashes(typed: string = ""): string {
  return typed.replace(/^\/+|\/+$/g, "");
}
