/**
 * Keeps a private folder private when it is renamed on this machine, or when the servers have lost its permission. Only
 * rings without a site folder need this.
 *
 * The ring does that itself when it moves the files. But the folder may be empty, its files may have changed, or another
 * mirror may have moved them first. So the mirror remembers the inode of each private folder, and closes the new name before
 * it sends anything there. If a new folder has got the inode of a deleted one, it is closed by mistake, which loses nothing.
 */
import { isClosing, markerLine } from "../../protocol/own_files/marker.ts";
import { foldersOf } from "../../protocol/records/name.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import { ifFound } from "../../storage/data_directory.ts";
import { planAccess } from "../access/access_plan.ts";
import { findPublic } from "../public_places.ts";
import { sendAll } from "../send/send.ts";
import { shellWord } from "../words.ts";
import type { MirrorParts } from "./bookkeeping.ts";

/** The names of the private folders, by their identities on this disk. */
type Known = Record<string, string>;

/** Notes the marker of a folder that is here. */
export function noteMarker(name: string, marker: Pick<FileRecord, "more">, parts: MirrorParts): void {
  const identity = parts.place.isPrivate ? undefined : identityOf(name, parts);
  if (identity === undefined) return;
  const { [identity]: _, ...others } = readKnown(parts);
  writeKnown(isClosing(marker) ? { ...others, [identity]: name } : others, parts);
}

/** Closes the renamed private folders above some names. Returns these folders. */
export async function closeRenamed(names: readonly string[], parts: MirrorParts): Promise<ReadonlySet<string>> {
  const { remote, ring, report } = parts;
  const known = readKnown(parts);
  const closed = new Set<string>();
  for (const folder of Object.keys(known).length === 0 ? [] : new Set(names.flatMap(foldersOf))) {
    const identity = identityOf(folder, parts) ?? "";
    const former = known[identity] ?? folder;
    if (former === folder) continue;
    // With a site folder, a folder has the readers of its new place.
    if ((await remote.status()).site !== undefined) continue;
    const place = ring.nameInRing(`${folder}/`);
    ring.noteOwnChange();
    await remote.another(`private ${place}`).ask((client) => client.change([markerLine(place, "private")]));
    writeKnown({ ...readKnown(parts), [identity]: folder }, parts);
    report.note(`${folder}/ is private, as it was ${former}/ before; to open it: ring public ${shellWord(place)}`);
    closed.add(folder);
  }
  return closed;
}

/** Notes whether the mirrored folder itself is private. Call this only while both sides are equal. */
export async function notePlacePrivacy({ remote, place, state }: MirrorParts): Promise<void> {
  if (place.isPrivate) return;
  const open = await remote.ask((client) => findPublic(client, [place.prefix]));
  state.noteFact("closed", open.length === 0 ? "true" : "");
}

/** Closes the private folders again after the servers have lost files, before these are sent again. */
export async function closeLost(parts: MirrorParts): Promise<void> {
  const { remote, ring, place, state, report } = parts;
  if (state.fact("ringRestored") === "") return;
  const inner = Object.entries(readKnown(parts)).filter(([identity, name]) => identityOf(name, parts) === identity);
  const closed = [
    ...state.fact("closed") ? [place.prefix] : [],
    ...inner.map(([, name]) => ring.nameInRing(`${name}/`)),
  ];
  for (const open of await remote.ask((client) => findPublic(client, closed))) {
    const name = open || "/";
    const command = remote.another(`private ${name}`);
    const { steps, change: { status } } = await command.ask((client) => planAccess(client, [name], "private"));
    ring.noteOwnChange();
    await sendAll(command, steps, { mode: "whole", report, status });
    report.note(`${name} is private again, as the servers had lost that; to open it: ring public ${shellWord(name)}`);
  }
  state.noteFact("ringRestored", "");
}

function identityOf(name: string, { tree }: MirrorParts): string | undefined {
  if (name === "" || tree.look(name).type !== "folder") return undefined;
  const { ino, birthtime } = ifFound(() => Deno.lstatSync(tree.pathOf(name))) ?? {};
  return ino ? `${ino} ${birthtime?.getTime()}` : undefined;
}

function readKnown({ state }: MirrorParts): Known {
  return JSON.parse(state.fact("privateFolders") || "{}");
}

function writeKnown(known: Known, { state }: MirrorParts): void {
  state.noteFact("privateFolders", Object.keys(known).length === 0 ? "" : JSON.stringify(known));
}
