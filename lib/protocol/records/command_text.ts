/**
 * The only file that looks into the text of a command (`Origin.what`). Up to release 2.0.0, the text was all that a
 * command said about itself. So stored records need this reader, and so do the requests of that release.
 */
import { isCommandId } from "./command_id.ts";
import type { CommandKind } from "./facts.ts";

/** In the text of a mirror, this precedes the names of the files whose change has won over another one. */
export const conflictText = ": conflict in ";

/** Finds the kind of a command. A text of one word names a program. `files` are some that the command has written. */
export function kindInText(what: string, files: readonly string[] = []): CommandKind {
  if (!what.includes(" ")) return { type: "program" };
  const verb = what.slice(0, what.indexOf(" "));
  const names = what.slice(verb.length + 1);
  switch (verb) {
    case "put":
    case "purge":
    case "mirror":
      return { type: verb };
    case "private":
    case "public":
    case "mount":
    case "unmount":
      return { type: verb, names };
    case "undo":
      return isCommandId(names) ? { type: verb, id: names } : { type: "other" };
    case "move":
    case "rename":
      return { type: "move", names, ...splitMove(names, files) };
    case "sync":
      return { type: "deploy", ...(!what.endsWith("…") && { folder: what.split(" --to ").slice(1).join("") }) };
    case "publish":
      return { type: "deploy" };
    case "restore": {
      const [, folder] = /^(.*\/) as of /s.exec(names) ?? [];
      return { type: verb, ...(folder !== undefined && { folder: folder === "/" ? "" : folder }) };
    }
    case "restored":
      return { type: "restoreBackup" };
    case "site":
      return { type: names === "--off" ? "siteOff" : verb };
    case "forget":
    case "secret":
      return { type: "forget" };
    case "key": {
      const [, act, key] = /^(add|remove) (.*)/s.exec(names) ?? [];
      return key === undefined ? { type: "other" } : { type: act === "add" ? "addKey" : "removeKey", names: key };
    }
    default:
      return { type: "other" };
  }
}

/** Guesses both names of a move. They were typed with `to` or only a space between them, and may contain either. */
function splitMove(
  names: string,
  files: readonly string[],
): { readonly from: string; readonly to: string } | undefined {
  const words = names.split(" ");
  const split = (end: number, start = end) => ({
    from: words.slice(0, end).join(" "),
    to: words.slice(start).join(" "),
  });
  if (words.includes("to")) return split(words.indexOf("to"), words.indexOf("to") + 1);
  if (files.length === 0) return undefined;
  const isNamed = (name: string) => files.some((file) => file === name || file.startsWith(name.replace(/\/?$/, "/")));
  return words.slice(1).map((_, index) => split(index + 1)).find(({ from, to }) => isNamed(from) || isNamed(to));
}

/** Whether the text of a mirror names a conflict in this file. A shortened list of names may have had it. */
export function namesConflict(what: string, name: string): boolean {
  if (!what.includes(conflictText)) return false;
  const names = what.slice(what.indexOf(conflictText) + conflictText.length);
  return `, ${names}, `.includes(`, ${name}, `) || names.endsWith("…");
}

/** The text for a key that may know only the file `name`, which the command has written. */
export function textWithoutNames(what: string, name: string): string | undefined {
  const { type } = kindInText(what);
  if (type === "undo" || !/[ /]/.test(what)) return what;
  const [verb] = /^(put|purge|mirror|private|public|move|rename|sync|publish|restored?)(?= )/.exec(what) ?? [];
  return verb && `${verb} …${namesConflict(what, name) ? conflictText + name : ""}`;
}

/** Whether a text ends with the name of a file, so that the log need not repeat it. */
export function endsWithName(what: string, name: string): boolean {
  return what.endsWith(name);
}
