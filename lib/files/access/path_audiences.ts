/** Finds the audiences of the names in a folder (`lib/protocol/audiences.ts`), before a client uploads files there. */
import { type Audience, type PathAudience } from "../../protocol/audiences.ts";
import { audienceRule } from "../../file_kinds/secret_paths.ts";
import { isClosing } from "../../protocol/internal_files/marker.ts";
import { internalNames, placeOf } from "../../protocol/internal_files/names.ts";
import { isPublished } from "../../protocol/internal_files/privacy.ts";
import { folderAbove, foldersAbove, isWithin, toName } from "../../protocol/records/name.ts";
import { pageRecordsMax } from "../../ring/file_record.ts";
import type { Files } from "../backend.ts";
import type { KeyRights } from "../key_rights.ts";
import { unlessUnlisted, UnlistedError, walk } from "../walk.ts";
import { listKeys } from "./links.ts";
import { findPasswordFiles, findProtection } from "./listed_readers.ts";
import { SiteRules } from "./site_rules.ts";

/** The most UTF-16 units of the paths in one answer, which has to fit in a frame. */
const pathsLengthMax = 200_000;

/**
 * The audience of a path, and of those in it that differ or are files with a link. `undefined` if this server cannot
 * find them now, if there are too many, or if the client's key does not cover the path.
 */
export async function findAudiences(
  backend: Files,
  { place: given, key }: { readonly place: string; readonly key: KeyRights | undefined },
): Promise<readonly PathAudience[] | undefined> {
  const top = toName(given);
  if (key !== undefined && (key.isLink || !key.mayRead(top))) return undefined;
  if (await backend.privacy.learn() !== undefined) return undefined;
  const found = await unlessUnlisted(findVisitors(backend, top).then((places) => addGuests(backend, { top, places })));
  if (found === undefined) return undefined;
  const audienceOf = audienceRule(found);
  // A link to one file hides nothing, unlike one to its folder.
  const isSharedFile = (place: string) => !place.endsWith("/") && audienceOf(place) === "guests";
  const inner = [...new Set(found.map(({ place }) => place))].filter((place) =>
    place !== top && isWithin(place, top) &&
    (audienceOf(place) !== audienceOf(folderAbove(place)) || isSharedFile(place))
  );
  if (inner.length >= pageRecordsMax || inner.join().length > pathsLengthMax) return undefined;
  return [top, ...inner].map((place) => ({ place, audience: audienceOf(place) }));
}

/** The paths in `top`, and above it, at which the access of visitors may change. */
async function findVisitors(backend: Files, top: string): Promise<readonly PathAudience[]> {
  const privacy = backend.privacy.now;
  const places = ["", ...foldersAbove(top), ...privacy.published ?? []].filter((place) => overlap(place, top));
  if (privacy.site !== undefined) {
    return places.map((place) => ({ place, audience: isPublished(privacy, place) ? "visitors" : "nobody" }));
  }
  for await (const marker of walk(backend, { prefix: internalNames.markers + top, tombstones: true })) {
    if (isClosing(marker)) places.push(placeOf(marker.name) ?? top);
  }
  const [rules, found]: [SiteRules, PathAudience[]] = [new SiteRules(backend), []];
  for (const place of places) {
    const protection = await findProtection(place, { backend, rules });
    if (protection !== undefined && "detail" in protection) throw new UnlistedError();
    found.push({ place, audience: protection?.users.length === 0 ? "nobody" : "visitors" });
  }
  if (!found.some(({ place, audience }) => audience === "nobody" && isPublished(privacy, place))) return found;
  // A password opens a private folder if it is for that folder, or for a part of it.
  const opened: string[] = [];
  for (const name of await findPasswordFiles(backend)) opened.push(...await rules.passwordPathsOf(name));
  const isOpened = async (place: string) => {
    const closed = await rules.folders.find(place);
    return typeof closed === "string" && opened.some((folder) => isWithin(place, folder) && isWithin(folder, closed));
  };
  for (const place of [...places, ...opened.filter((folder) => isWithin(folder, top))]) {
    if (await isOpened(place)) found.push({ place, audience: "visitors" });
  }
  return found;
}

/** Adds the paths of share links, and gives the private paths in them to their guests. */
async function addGuests(
  backend: Files,
  { top, places }: { readonly top: string; readonly places: readonly PathAudience[] },
): Promise<readonly PathAudience[]> {
  const visitorsOf = audienceRule(places);
  const all = [top, ...places.map(({ place }) => place).filter((place) => isWithin(place, top))];
  if (all.every((place) => visitorsOf(place) === "visitors")) return places;
  const lists = await listKeys(backend, { isWhole: true });
  if (lists === undefined) throw new UnlistedError();
  const shared = (lists.shares ?? []).filter(({ isLink }) => isLink)
    .flatMap(({ read, write, files = [] }) => [...read, ...write, ...files])
    .filter((place) => overlap(place, top));
  const guestsOf = audienceRule(shared.map((place) => ({ place, audience: "guests" })));
  const audienceOf = (place: string): Audience =>
    visitorsOf(place) === "nobody" && guestsOf(place) === "guests" ? "guests" : visitorsOf(place);
  return [...all, ...shared].map((place) => ({ place, audience: audienceOf(place) }));
}

function overlap(one: string, other: string): boolean {
  return isWithin(one, other) || isWithin(other, one);
}
