/**
 * A file and a folder with one name are a conflict: the folder keeps the name, and the file becomes a conflict copy.
 * The ring refuses the one that comes second, and the mirror of that one makes the copy.
 */
import type { RingClient } from "../../../client/client.ts";
import { markerNameOf } from "../../../protocol/internal_files/marker.ts";
import { foldersOf } from "../../../protocol/records/name.ts";
import { sendAll } from "../../send/send.ts";
import type { MirrorParts } from "../note/bookkeeping.ts";
import type { ConflictCopies } from "./conflict_copies.ts";

/** Resolves the clash for which the ring has refused a file. Returns `false` if it had another reason. */
export async function resolveClash(
  name: string,
  { parts, copies }: { readonly parts: MirrorParts; readonly copies: ConflictCopies },
): Promise<boolean> {
  const { remote, ring, report, path } = parts;
  const tell = (name: string, copy: string) =>
    report.warn(`Conflict in ${name}: a file and a folder have this name. The file is kept: ${copy}`);
  const above = foldersOf(name).find((folder) => ring.hasNew(folder));
  const record = above === undefined ? undefined : ring.find(above);
  if (above !== undefined && record !== undefined) {
    const copy = await copies.keepRemote(above, record);
    ring.noteOwnChange();
    const deletion = { type: "delete", name: record.name, replaces: record.stamp, mirrored: {} } as const;
    await sendAll(remote.another(`mirror ${path}`), [deletion], { mode: "alone", report });
    await ring.refresh([above]);
    tell(above, copy);
    return true;
  }
  if (!await remote.ask((client) => hasNewFolder(name, { client, parts }))) return false;
  const copy = await copies.setDatabaseAside(name);
  if (copy !== undefined) tell(name, copy);
  // The empty folders below this name could not be made so far.
  ring.requireComparison();
  return true;
}

/**
 * Whether the ring has a file or a marker below a name that this folder has never had, and so is not about to delete.
 */
async function hasNewFolder(
  name: string,
  { client, parts: { ring, state } }: { readonly client: RingClient; readonly parts: MirrorParts },
): Promise<boolean> {
  const folder = ring.nameInRing(`${name}/`);
  for await (const file of client.list(folder)) {
    if (state.findFile(ring.localName(file))?.sha256 !== file.sha256) return true;
  }
  const marker = markerNameOf(folder);
  for await (const { name: found, stamp } of client.list(marker)) {
    const below = found.normalize().slice(marker.length);
    if (/^(\/|$)/.test(below) && state.findFolder(name + below)?.stamp !== stamp) return true;
  }
  return false;
}
