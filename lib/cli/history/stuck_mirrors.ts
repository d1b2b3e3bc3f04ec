/** Finds the mirrors that may overwrite restored files: a restore frees space, and they then send what was refused. */
import type { Remote } from "../../client/remote.ts";
import { unlessFailed } from "../../client/ring_error.ts";
import type { ListedMirror } from "../../protocol/internal_files/mirror_list.ts";
import { printable, toName } from "../../protocol/records/name.ts";
import { isAboutMissingFile, nameMirror } from "../../status/mirrors.ts";
import { readMirrorList } from "../../sync/listed_mirrors.ts";

/** A warning for each mirror that is stuck with files of this name or folder. Call this before the restore. */
export async function describeStuckMirrors(remote: Remote, name: string): Promise<readonly string[]> {
  // The restore reports a failure.
  const list = await unlessFailed(remote.ask(async (client) => readMirrorList(client, await client.status())));
  return (list?.mirrors ?? []).filter((mirror) => isStuckAt(mirror, name)).map((mirror) =>
    printable(
      `The mirror ${mirror.path} on ${nameMirror(mirror)} ${mirror.state === "away" ? "is off, and " : ""}` +
        "may still send changes of these files. If they are unwanted, repeat the restore after it has sent them",
    )
  );
}

/** Whether a mirror has changes at this name or folder that it could not transfer. */
export function isStuckAt(mirror: ListedMirror, name: string): boolean {
  const { folder, state, waiting, stuck, stuckCount, busyCount = 0, folderGoneAt } = mirror;
  if (folderGoneAt !== undefined) return false;
  // A report names only its first stuck files, and no waiting ones.
  if (state === "away" && waiting > 0) return overlap(folder, name);
  if (stuckCount === busyCount) return false;
  return stuckCount > stuck.length
    ? overlap(folder, name)
    : stuck.some((file) => !isAboutMissingFile(file) && overlap(folder + file.name, name));
}

/** Whether two names are the same, or one is a folder with the other. */
function overlap(...names: readonly [string, string]): boolean {
  const [one = "", other = ""] = names.map((name) => `/${toName(name)}/`.replace(/\/+/g, "/"));
  return one.startsWith(other) || other.startsWith(one);
}
