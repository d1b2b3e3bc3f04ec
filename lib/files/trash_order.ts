/** The order of the trash, which is that of the names. A folder has the position of its name without the slash. */
import { isMarker } from "../protocol/internal_files/marker.ts";
import { internalNames } from "../protocol/internal_files/names.ts";
import type { DeletedFile } from "../protocol/requests.ts";
import { compareName } from "../storage/store_rules.ts";

/** The `after` of the page that follows these deleted files and folders; `undefined` if there are none. */
export function cursorAfter(deleted: readonly DeletedFile[]): string | undefined {
  return deleted.map(({ record }) => positionOf(record.name)).sort(compareName).at(-1);
}

/** The position of a file, or of the folder of a marker, in a list. */
export function positionOf(name: string): string {
  return isMarker(name) ? name.slice(internalNames.markers.length) : name;
}
