/**
 * The reasons for which a ring may refuse a move, a copy, a deploy, an undo or a restore. They come from the manual and
 * the state before the step, never from the answer. Any other refusal is a finding: a full disk is none.
 */
import type { Exception } from "./exceptions.ts";
import { hasClosedSource } from "./marks.ts";
import { keptMs } from "./kept_contents.ts";
import type { Model, Past, Write } from "./model.ts";
import { foldersOf, isWithin, leafOf, mountedFolder, textOf } from "./names.ts";
import { isWriterOf } from "./people.ts";
import { littleRoomBytes } from "./script.ts";
import type { Scene } from "./steps/step.ts";

/** The most bytes of the internal files. */
const ownBytes = 4 * 1024;

/** The exception that lets the ring refuse these writes. `places` are the files and folders that the command names. */
export function findObstacle(
  writes: readonly Write[],
  { scene, places = [] }: {
    readonly scene: Scene;
    readonly places?: readonly string[];
  },
): Exception | undefined {
  const { actor: { person, server }, model } = scene;
  const names = [...writes.flatMap(({ name, source }) => [name, source?.name ?? name]), ...places];
  // The folder of a key is named in the folder above it.
  if (person !== server.owner && !names.every((name) => isWriterOf(person, name.replace(/\/$/, "")))) return "noRight";
  if (person.grant?.bytes !== undefined) return "linkLimit";
  const inBucket = writes.filter(({ name }) => name.startsWith(mountedFolder));
  if (inBucket.some((write) => hasClosedSource(write, model) || leafOf(write.name) === "_headers")) {
    return "privateInBucket";
  }
  if (model.privacy.site !== undefined) {
    const open = writes.filter(({ name }) => !model.privacy.hides(name));
    const { site } = model.privacy;
    if (open.some(({ name, source }) => source?.name === name && !isWithin(name, site))) return "beforePublic";
  }
  if (addsFormerName(scene, writes)) return "formerName";
  if (renamesPrivate(scene, writes)) return "renamedPrivate";
  if (hasTakenName(scene, writes)) return "takenName";
  return fitsQuota(scene, writes) ? undefined : "noSpace";
}

/** The exception that keeps these files from their state at a time, in milliseconds since 1970. */
export function findLostPast(
  names: readonly string[],
  { scene, time }: { scene: Scene; time: number },
): Exception | undefined {
  const { model, view } = scene;
  if (names.some((name) => name.startsWith(mountedFolder))) return "noUndoInBucket";
  if (model.steps.values().some((step) => step.do === "setSite" && step.isOk && step.time >= time)) return "beforeSite";
  const versions = [...model.ended, ...model.files.values()].filter(({ name }) => names.includes(name));
  if (versions.some(({ isFromBucket }) => isFromBucket)) return "outOfBucket";
  // The rule `kept` has found a reason for each version that is not stored.
  const isDropped = model.ended.some(({ name, stamp, isPurged, endedAt = 0 }) =>
    endedAt >= time && !isPurged && !view.stored.some((one) => one.stamp === stamp && one.name === name)
  );
  return isDropped || Date.now() - time >= keptMs || versions.some(({ isPurged }) => isPurged) ? "lostPast" : undefined;
}

/** The exception that keeps an earlier step from being undone, if it is a deploy, or may have undone one. */
export function findLaterDeploy(step: number, { steps }: Model): Exception | undefined {
  const { do: kind, intent } = steps.get(step) ?? {};
  const folder = kind === "undo" ? "" : intent?.deployed?.to;
  if (folder === undefined) return undefined;
  const hasDeployed = ({ do: kind, intent, before, after }: Past) =>
    (intent.deployed !== undefined || kind === "undo" || kind === "restore") &&
    [...before.keys(), ...after.keys()].some((name) => isWithin(name, folder) && before.get(name) !== after.get(name));
  return steps.entries().some(([id, later]) => id > step && hasDeployed(later)) ? "laterDeploy" : undefined;
}

/** Whether there is a file or a folder of this name, with or without a slash at its end. */
export function exists({ files, model }: Scene, place: string): boolean {
  const name = place.replace(/\/$/, "");
  return [...files.keys(), ...model.folders.made].some((other) =>
    other.normalize() === name.normalize() || isWithin(other, `${name}/`)
  );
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

/** Whether a deploy deletes a marked file, and adds its content under another name. */
function renamesPrivate({ model, files }: Scene, writes: readonly Write[]): boolean {
  const gone = writes.flatMap(({ name, content }) => content ? [] : files.get(name) ?? []).filter((file) =>
    model.isPrivate(file)
  );
  return writes.some(({ name, content, putBy }) =>
    putBy && !files.has(name) && gone.some((file) => file.content === content)
  );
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
  for (const { name, content, optional } of writes) {
    sizes.set(name, Math.max(sizeOf(content), optional || uploads ? sizes.get(name) ?? 0 : 0));
  }
  const bytes = sizes.values().reduce((sum, size) => sum + size, 0);
  return bytes + ownBytes <= littleRoomBytes;
}
