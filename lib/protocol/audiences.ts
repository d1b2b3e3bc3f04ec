/**
 * The audience of a name: who can read a file there, apart from the owner and keys. It decides which files an upload
 * leaves out (`records/excluded_names.ts`). The server finds it (`lib/files/access/place_audiences.ts`).
 */
import { foldersAbove } from "./records/name.ts";
import { isHiddenFromGuests } from "../file_kinds/secret_places.ts";

/**
 * - `visitors`: everybody, or people with a password of a `_headers`.
 * - `guests`: people with a share link.
 * - `nobody`: neither of them.
 * - `unknown`: the name is not published, but the server cannot say more.
 */
export const audienceKinds = ["visitors", "guests", "nobody", "unknown"] as const;
export type Audience = typeof audienceKinds[number];

/** A file, a folder with a slash at its end, or all files; and its audience. */
export interface PlaceAudience {
  readonly place: string;
  readonly audience: Audience;
}

/** Returns a function that finds the audience of a name: that of its innermost place, or else `visitors`. */
export function audienceRule(places: readonly PlaceAudience[]): (name: string) => Audience {
  const audiences = new Map(places.map(({ place, audience }) => [place, audience]));
  return (name) => {
    const normal = name.normalize();
    const place = ["", ...foldersAbove(normal), normal].findLast((place) => audiences.has(place)) ?? "";
    const audience = audiences.get(place) ?? "visitors";
    return audience === "guests" && isHiddenFromGuests(normal.slice(place.length)) ? "nobody" : audience;
  };
}
