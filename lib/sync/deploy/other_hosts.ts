/**
 * The server code and the settings of other hosts. Cloudflare Pages and Netlify read these files at the top of a
 * deploy, and never send them to visitors. So builds put secrets there: Astro copies `.env` into `_worker.js/`.
 */
import type { ReaderMap } from "../../client/reader_map.ts";
import { isPublished } from "../../protocol/internal_files/privacy.ts";
import { otherHostNames } from "../../file_kinds/excluded_names.ts";
import { isWithin, type Name, type Named, namesText, toName } from "../../protocol/records/name.ts";
import type { Privacy } from "../../protocol/requests.ts";
import type { LocalFiles } from "../folder/local_files.ts";
import type { Selection } from "../folder/selection.ts";
import { shellWord } from "../words.ts";

interface Found {
  readonly name: string;
}

/** The facts about a deploy that decide whether it would publish such files. */
interface Deployed {
  readonly prefix: Name;
  readonly status: Privacy;
  readonly before: ReaderMap;
  readonly found: LocalFiles;
  readonly selection: Pick<Selection, "isWantedAs">;
}

/** The local files of a deploy, with those of other hosts among the excluded ones. */
export function withoutOtherHosts(deployed: Deployed): LocalFiles {
  const { found } = deployed;
  const { unreadable, unusable = [] } = found;
  const places = pathsAmong([...found.files, ...found.excluded, ...unreadable, ...unusable], deployed);
  if (places.length === 0) return found;
  const stays = (file: Found) => placeOf(file, deployed) === undefined;
  const unwanted = new Set([...unreadable, ...unusable].filter((file) => !stays(file)).map(({ path }) => path));
  return {
    ...found,
    failures: found.failures.filter(({ path }) => !unwanted.has(path)),
    files: found.files.filter(stays),
    unreadable: unreadable.filter(stays),
    unusable: unusable.filter(stays),
    excluded: [...found.excluded.filter(stays), ...places.map((name) => ({ name, reason: "otherHost" as const }))],
  };
}

/** The warning about such files that the ring has published, and that the deploy does not delete. */
export function findPublishedOfOtherHosts(
  deployed: Deployed & { readonly listed: readonly Named[] },
  deleted: readonly Named[],
): readonly string[] {
  const gone = new Set(deleted.map(({ name }) => name));
  const isShown = ({ name }: Named) => !gone.has(name) && deployed.before.files.get(name) !== "nobody";
  const places = pathsAmong(deployed.listed.filter(isShown), deployed);
  if (places.length === 0) return [];
  return [
    `The server code or settings of another host are already published${namesText(places)}. ` +
    `Change any keys and passwords in them, and delete them: ring delete ${
      places.map((place) => shellWord(place)).join(" ")
    }`,
  ];
}

function pathsAmong(files: readonly Found[], deployed: Deployed): readonly string[] {
  return [...new Set(files.flatMap((file) => placeOf(file, deployed) ?? []))];
}

/** The file or folder of another host that has this file; `undefined` if the file is private, or the user wants it. */
function placeOf(file: Found, { prefix, status, before, found, selection }: Deployed): string | undefined {
  const name = toName(file.name);
  const top = otherHostNames.find((top) => name.includes(top) && `${name}/`.startsWith(`${prefix}${top}/`));
  if (top === undefined) return undefined;
  const place = name === prefix + top ? name : `${prefix}${top}/`;
  const isPrivate = !isPublished(status, prefix) || before.places.get(prefix) === "nobody" ||
    found.places.some((closed) => isWithin(name, closed));
  return isPrivate || [place, name].some((one) => selection.isWantedAs(one, top)) ? undefined : place;
}
