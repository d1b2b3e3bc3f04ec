/**
 * Refuses a new or moved mirror inside or around another one. Both would send the same files: one mirror could publish
 * the private files of the other, and two mirrors of one path would copy it into itself without end.
 */
import { dirname, relative, resolve } from "node:path";
import { foldersAbove, quotePath, quoteText, toName } from "../../../protocol/records/name.ts";
import { ignoring } from "../../../runtime/errors.ts";
import { system } from "../../../runtime/system/system.ts";
import { ignoreFileName } from "../../../sync/folder/excluded_files.ts";
import { Selection } from "../../../sync/folder/selection.ts";
import { exists } from "../../../sync/folder/write_file.ts";
import { LocalError } from "../../../sync/local_error.ts";
import { MirroredFolder } from "../notice/mirrored_folder.ts";

/** The errors if a folder is missing, or belongs to another user. */
const unreadable = [Deno.errors.NotFound, Deno.errors.NotADirectory, Deno.errors.PermissionDenied];

/**
 * Checks the folders above and below a mirror. A folder that the outer mirror ignores may be a mirror of its own.
 *
 * @throws {LocalError} if one of them is a mirror.
 */
export async function assertNotNested(folder: string): Promise<void> {
  const root = realPathOf(resolve(folder));
  const refusal = (relation: string, { outer, name }: { outer: string; name: string }) =>
    new LocalError(
      `Cannot mirror ${quotePath(folder)}: it ${relation}. ` +
        `To mirror both, add the line /${name} to ${outer}/${ignoreFileName}`,
    );
  for (let outer = root; outer !== dirname(outer);) {
    outer = dirname(outer);
    if (!isMirror(outer)) continue;
    const name = `${toName(system.portablePath(relative(outer, root)))}/`;
    const selection = await readSelection(outer);
    if (foldersAbove(name).some((part) => selection.isIgnored(part))) continue;
    throw refusal(`is inside the mirror ${quotePath(outer)}`, { outer, name });
  }
  if (!exists(root)) return;
  const name = findInner(root, { folder: "", selection: await readSelection(root) });
  if (name === undefined) return;
  throw refusal(`contains the mirror ${quoteText(name)}`, { outer: root, name });
}

/** The rules of a folder. A private mirror takes the most files. */
function readSelection(root: string): Promise<Selection> {
  return Selection.read(root, { prefix: "", scope: "private", secrets: [], isMirror: true });
}

/** The first mirror below a folder that takes part. The names of folders end in a slash. */
function findInner(root: string, { folder, selection }: { folder: string; selection: Selection }): string | undefined {
  const entries = ignoring(unreadable, () => [...Deno.readDirSync(`${root}/${folder}`)]) ?? [];
  for (const entry of entries.filter(({ isDirectory }) => isDirectory)) {
    const name = `${folder}${entry.name}/`;
    if (selection.reasonForName(name) !== undefined) continue;
    const found = isMirror(`${root}/${name}`) ? name : findInner(root, { folder: name, selection });
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Whether a folder has the state of a mirror. */
export function isMirror(folder: string): boolean {
  return ignoring(unreadable, () => exists(MirroredFolder.statePath(folder))) === true;
}

/** The path without links. Its last parts need not exist. */
function realPathOf(path: string): string {
  return ignoring(unreadable, () => Deno.realPathSync(path)) ??
    resolve(realPathOf(dirname(path)), relative(dirname(path), path));
}
