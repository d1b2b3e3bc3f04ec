/**
 * The files in which photo programs keep their edits: `IMG_1.xmp`, `IMG_1.jpg.xmp`, `IMG_1.AAE`. They follow their
 * photo.
 */
import { isShot, type Named, stemOf } from "../../albums/file_kind.ts";
import type { Move } from "../files/destination.ts";

/**
 * The moves of the side files that belong to these moves. A side file stays while a photo or film of its name stays.
 *
 * @param listed the files around those that move
 */
export function sideMovesOf(moves: readonly Move[], listed: readonly Named[]): (Move & { photo: string })[] {
  const targets = new Map(moves.map(({ from, to }) => [from, to]));
  const shots = listed.filter(isShot);
  /** The photos and the new stems of side files, by their old stems. */
  const stems = new Map<string, { photo: string; stem: string }>();
  for (const { name } of shots) {
    const to = targets.get(name);
    if (to === undefined) continue;
    stems.set(name.toLowerCase(), { photo: name, stem: to });
    stems.set(stemOf({ name }), { photo: name, stem: to.replace(/\.[^./]*$/, "") });
  }
  for (const shot of shots) if (!targets.has(shot.name)) stems.delete(stemOf(shot));
  return listed.flatMap(({ name }) => {
    const [ending] = /\.(?:xmp|aae)$/i.exec(name) ?? [];
    const found = ending === undefined || targets.has(name) ? undefined : stems.get(stemOf({ name }));
    return found === undefined || found.stem + ending === name
      ? []
      : [{ from: name, to: found.stem + ending, photo: found.photo }];
  });
}
