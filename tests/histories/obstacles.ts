/**
 * The reasons for which a ring may refuse a move, a copy, a deploy, an undo or a restore. They come from the manual and the
 * state before the step, never from the answer. Any other refusal is a finding: a full disk is none.
 */
import { ownNames } from "../../lib/protocol/own_files/own_files.ts";
import { keptMs } from "./kept_contents.ts";
import type { Write } from "./model.ts";
import { foldersOf, isWithin, mountedFolder, textOf } from "./names.ts";
import { isWriterOf } from "./people.ts";
import { littleRoomBytes } from "./script.ts";
import type { Scene } from "./steps/step.ts";

/** The most bytes of the ring's own files. */
const ownBytes = 4 * 1024;

/** Whether nothing stands in the way of these writes. `places` are the files and folders that the command names. */
export function areUnhindered(
  writes: readonly Write[],
  { scene, places = [] }: { readonly scene: Scene; readonly places?: readonly string[] },
): boolean {
  const names = [...writes.flatMap(({ name, source }) => [name, source?.name ?? name]), ...places];
  const isInBucket = names.some((name) => name.startsWith(mountedFolder));
  return !isInBucket && !addsFormerName(scene, writes) && mayWrite(scene, names) && !hasTakenName(scene, writes) &&
    fitsQuota(scene, writes);
}

/** Whether the ring still knows the state of these files since a time, in milliseconds since 1970. */
export function isPastKnown(names: readonly string[], { scene, time }: { scene: Scene; time: number }): boolean {
  const { model, view, setup } = scene;
  // A server that has had no room for another one's write is `joining` until that write has timed out.
  const mayCatchUp = setup.hasLittleRoom && scene.ring.live.length > 1;
  if (mayCatchUp && model.steps.values().some(({ isOk, time }) => !isOk && Date.now() - time < 60_000)) return false;
  // No undo or restore takes the site back to before its folder.
  if (model.steps.values().some((step) => step.do === "setSite" && step.isOk && step.time >= time)) return false;
  const isStored = (stamp: string, name: string) => view.stored.some((one) => one.stamp === stamp && one.name === name);
  return Date.now() - time < keptMs && model.ended.every(({ name, stamp, isPurged, endedAt = 0, isFromBucket }) => {
    // A file that has come out of a bucket may be the only copy.
    if (isPurged || isFromBucket) return !names.includes(name);
    return endedAt < time || name.startsWith(mountedFolder) || isStored(stamp, name);
  }) && !names.some((name) => model.files.get(name)?.isFromBucket);
}

/** Whether there is a file or a folder of this name, with or without a slash at its end. */
export function exists({ files, actor }: Scene, place: string): boolean {
  const name = place.replace(/\/$/, "");
  const markers = actor.server.store.scan({ prefix: ownNames.markers + name, limit: 99, tombstones: false });
  const names = [...files.keys(), ...markers.map((marker) => marker.name.slice(ownNames.markers.length))];
  return names.some((other) => other.normalize() === name.normalize() || isWithin(other, `${name}/`));
}

/** Whether a deploy adds a file to the site that an earlier one has put at the top of the ring, where it is private. */
function addsFormerName({ model: { privacy }, files }: Scene, writes: readonly Write[]): boolean {
  const { site } = privacy;
  return site !== undefined && writes.some(({ name, content, putBy }) => {
    const former = isWithin(name, site) && !files.has(name) ? files.get(name.slice(site.length)) : undefined;
    return content !== undefined && putBy !== undefined && former !== undefined && privacy.hides(former.name) &&
      (former.putBy === "deploy " || former.putBy === "either");
  });
}

/** A guest needs the right for each name. The folder of a key is named in the folder above it. */
function mayWrite({ actor: { person, server } }: Scene, names: readonly string[]): boolean {
  if (person === server.owner) return true;
  return person.grant?.bytes === undefined && names.every((name) => isWriterOf(person, name.replace(/\/$/, "")));
}

/** Whether a new file would have the name of a folder, or be below a file. */
function hasTakenName(scene: Scene, writes: readonly Write[]): boolean {
  const { files } = scene;
  const added = writes.filter(({ name, content }) => content !== undefined && !files.has(name)).map(({ name }) => name);
  return added.some((name) => exists(scene, name)) ||
    foldersOf(added).some((folder) => files.has(folder.slice(0, -1)) || added.includes(folder.slice(0, -1)));
}

/** Whether the files stay within `--max-bytes`. */
function fitsQuota({ setup, files }: Scene, writes: readonly Write[]): boolean {
  if (!setup.hasLittleRoom) return true;
  const sizeOf = (content?: string) => content === undefined ? 0 : textOf(content).length;
  const sizes = new Map(files.values().map(({ name, content }) => [name, sizeOf(content)]));
  // A deploy uploads its files while those that it deletes, or makes smaller, are still there.
  const uploads = writes.some(({ content, source }) => content !== undefined && source === undefined);
  for (const { name, content, isOptional } of writes) {
    sizes.set(name, Math.max(sizeOf(content), isOptional || uploads ? sizes.get(name) ?? 0 : 0));
  }
  const bytes = sizes.values().reduce((sum, size) => sum + size, 0);
  return bytes + ownBytes <= littleRoomBytes;
}
