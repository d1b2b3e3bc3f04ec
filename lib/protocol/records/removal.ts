/** The fact `removes`, with which a client says what it deletes. `lib/files/versions/path_removal.ts` reads it. */
import { withFacts } from "./facts.ts";
import { foldersOf } from "./name.ts";

/** The facts of a deletion that is part of the removal of `place`: one file, or a folder with a slash at its end. */
export function removalFacts(place: string): string {
  return withFacts(undefined, { removes: place.endsWith("/") ? depthOf(place) : 0 });
}

/** The depth of a folder with a slash at its end, as the fact counts it. */
export function depthOf(folder: string): number {
  return foldersOf(folder).length;
}
