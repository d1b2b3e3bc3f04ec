/**
 * Decides which files are moved, renamed and deleted together with a photo: the video of a Live Photo, and the files in
 * which photo programs keep their edits (`IMG_1.xmp`, `IMG_1.jpg.xmp`, `IMG_1.AAE`). Letter case is ignored.
 */
import { isCompanion, isMainPhoto, mayBeCompanion, type PhotoFacts, timesOf } from "./arrangement.ts";
import { groupBy } from "../../../runtime/group_by.ts";
import { isShot, isVideo, type Named, stemOf, withoutEnding } from "../../../file_kinds/file_kind.ts";

/** Groups the photos and videos that share a stem, followed by their edits. Leaves out all other files. */
export function groupByShot<File extends Named>(files: readonly File[]): File[][] {
  const shots = files.filter(isShot);
  const groups = groupBy(shots, stemOf);
  const stems = new Map(shots.map((shot) => [shot.name.toLowerCase(), stemOf(shot)]));
  for (const edit of files.filter(({ name }) => /\.(?:xmp|aae)$/i.test(name))) {
    groups.get(stems.get(stemOf(edit)) ?? stemOf(edit))?.push(edit);
  }
  return [...groups.values()];
}

/**
 * The chosen files of a group, and those that go along. A file stays while another photo needs it.
 *
 * @param group from {@linkcode groupByShot}
 */
export function withFollowers(
  group: readonly Named[],
  { chosen, facts }: { chosen: ReadonlySet<string>; facts: ReadonlyMap<string, PhotoFacts> },
): string[] {
  const [shots, times] = [group.filter(isShot), timesOf(facts)];
  const going = new Set(group.filter(({ name }) => chosen.has(name)));
  // Videos come before edits in a group, so the edits of a video follow, too.
  for (const file of group) {
    const owners = shots.filter((shot) =>
      isShot(file)
        ? isVideo(file) && isMainPhoto(shot) && mayBeCompanion(file, { main: shot, facts, times })
        : [stemOf(shot), shot.name.toLowerCase()].includes(stemOf(file))
    );
    const isSure = (main: Named) => !isVideo(file) || isCompanion(file, { main, facts, times });
    if (owners.some(isSure) && owners.every((owner) => going.has(owner))) going.add(file);
  }
  return [...going].map(({ name }) => name);
}

/** The new name of a file whose photo is renamed. All three names are without their folders. */
export function followerName(name: string, { from, to }: { from: string; to: string }): string {
  if (from === to) return name;
  if (name === from || stemOf({ name }) === from.toLowerCase()) return to + name.slice(from.length);
  return withoutEnding(to) + name.slice(withoutEnding(from).length);
}
