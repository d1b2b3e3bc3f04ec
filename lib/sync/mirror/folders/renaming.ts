/** The two names of something that was renamed. */

/** The old and the new name of a folder or a file. */
export interface Renaming {
  readonly from: string;
  readonly to: string;
}

/** The name that a file or a folder gets with the renamed folder above it. */
export function newName(name: string, { from, to }: Renaming): string {
  return to + name.slice(from.length);
}
