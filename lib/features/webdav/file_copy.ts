/**
 * COPY and MOVE of a file, as one change (`lib/files/change.ts`): the copy, its properties, and for a MOVE the deletion
 * of the source with its properties and locks. The locks of the destination stay: an editor locks a document, and saves
 * it with a MOVE.
 *
 * The change is no command in the log. Otherwise `ring undo` would take back such a save.
 */
import type { FileChange } from "../../files/backend.ts";
import type { ClientFile } from "../../files/client_file.ts";
import { triesMax } from "../../files/conditional_write.ts";
import { ResourceError } from "../../files/problem.ts";
import { spelledAs } from "../../files/access/spellings.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { removalFacts } from "../../protocol/records/removal.ts";
import type { Stamp } from "../../ring/stamp.ts";
import { contentOf, type Copying } from "./folder_copy.ts";
import { assertChanged, assertName, type Resources } from "./resources.ts";

/**
 * Copies or moves a file. If it is replaced meanwhile, takes the newer version, unless `check` throws for that. Returns
 * `false` if it is deleted meanwhile.
 *
 * @throws {ResourceError} 412 if there is a file at the destination that may not be replaced.
 */
export async function copyFile(
  resources: Resources,
  { file, check, ...copying }: Copying & { readonly file: ClientFile; readonly check: (newer: ClientFile) => void },
): Promise<boolean> {
  const { from, to, isMove } = copying;
  let source: ClientFile | undefined = file;
  /** The copy of an earlier try. In a bucket it is made before the source is deleted. */
  let copy: Stamp | undefined;
  for (let tries = 1; source !== undefined; tries++) {
    const files = await listChanges(resources, { ...copying, source, copy });
    const { refused, stamps } = await resources.changeFiles(files);
    if (refused.size === 0) break;
    const isTaken = refused.get(to)?.status === 412 && (copy ?? copying.replaces) !== undefined;
    copy = stamps.get(to) ?? copy;
    const newer = await resources.file(from);
    // Only the same version fails for the same reason: the body of a file that was replaced may be gone.
    const isSame = newer?.stamp === source.stamp;
    const isFinal = isSame && refused.values().some(({ status }) => status !== 412);
    if (isFinal || tries === triesMax) assertChanged({ refused });
    if (isTaken && copy === undefined) {
      throw new ResourceError(412, "The destination exists, and Overwrite is F");
    }
    // Others have changed both the source and the copy, so both stay.
    if (isTaken) return true;
    if (newer !== undefined) check(newer);
    source = newer;
  }
  if (isMove) resources.noteEmptied(from);
  return source !== undefined || copy !== undefined;
}

/** The files to change in one try. */
export async function listChanges(
  resources: Resources,
  { from, to, spelled, isMove, replaces, source, copy }: Copying & {
    readonly source: ClientFile;
    readonly copy: Stamp | undefined;
  },
): Promise<readonly FileChange[]> {
  const [properties, replaced, locks] = await Promise.all([
    resources.internal.find(internalNames.properties + from),
    // An earlier try has moved the properties already.
    copy === undefined ? resources.internal.find(internalNames.properties + to) : undefined,
    isMove ? resources.internal.find(internalNames.locks + from) : undefined,
  ]);
  const condition = copy ?? replaces;
  const content = contentOf(source, to);
  const files: FileChange[] = [{
    name: to,
    ...(spelled === undefined ? content : spelledAs(content, spelled)),
    ...(condition !== undefined && { replaces: condition }),
  }];
  if (properties !== undefined) {
    const name = internalNames.properties + to;
    assertName(name);
    files.push({ name, ...contentOf(properties, name) });
  } else if (replaced !== undefined) files.push(deletionOf(replaced));
  if (!isMove) return files;
  const own = [properties, locks].filter((file) => file !== undefined);
  return [...files, { ...deletionOf(source), moved: true }, ...own.map(deletionOf)];
}

function deletionOf({ name, stamp }: ClientFile): FileChange {
  return { name, replaces: stamp, more: removalFacts(name) };
}
