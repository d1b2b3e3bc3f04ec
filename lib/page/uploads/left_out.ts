/** Leaves files of a chosen folder out of an upload, by who can read their names in the ring, as `ring put` does. */
import { type Audience, type PathAudience } from "../../protocol/audiences.ts";
import { audienceRule } from "../../file_kinds/secret_paths.ts";
import {
  exclusionReason,
  hasGeneratedSecret,
  isBuilt,
  privateExclusionReason,
} from "../../file_kinds/excluded_names.ts";
import { folderAbove, foldersAbove, isHeadersFile } from "../../protocol/records/name.ts";
import { lastPart } from "../files/names.ts";
import type { NamedFile } from "./dropped.ts";

/** The largest file that is searched for the secret of a ring, in bytes. */
const searchedBytesMax = 1024 * 1024;

/** The files that an upload leaves out. */
export interface LeftOut {
  readonly files: readonly NamedFile[];
  /** The outermost file or folder of each, by its name in the ring. */
  readonly places: readonly string[];
  /** The sentence before these names. */
  readonly title: string;
  /** Whether a system or an editor has made all of them, so that nobody misses them. */
  readonly isLitter: boolean;
}

const titles: Readonly<Record<Audience, string>> = {
  visitors: "Left out, as visitors could read them",
  guests: "Left out, as the guests of a share link could read them",
  unknown: "Left out, as others may be able to read them",
  nobody: "Left out, as they are temporary, or have the secret of a ring",
};

/** Whether the audiences may matter for these files. */
export function hasExcluded(files: readonly NamedFile[]): boolean {
  return files.some((file) => findExcluded(file, { audienceOf: () => "visitors", hasFile: () => true }) !== undefined);
}

/**
 * Divides files into those to upload, and the others. A file that was chosen by itself is wanted.
 *
 * @param options `obeysPasswords` tells whether a `_headers` with this name could let visitors in
 */
export async function chooseFiles(
  files: readonly NamedFile[],
  { audiences, obeysPasswords }: { audiences: readonly PathAudience[]; obeysPasswords: (name: string) => boolean },
): Promise<{ wanted: NamedFile[]; leftOut: LeftOut | undefined }> {
  const ruled = files.filter(({ name }) => isHeadersFile(name) && obeysPasswords(name));
  const inRing = audienceRule(audiences);
  const audienceOf = (name: string) =>
    ruled.some((rules) => name.startsWith(folderAbove(rules.name))) ? "visitors" : inRing(name);
  const [wanted, left, places]: [NamedFile[], NamedFile[], Set<string>] = [[], [], new Set()];
  const names = new Set(files.map(({ name }) => name));
  const hasFile = (name: string) => names.has(name);
  for (const file of files) {
    const place = findExcluded(file, { audienceOf, hasFile }) ?? (await hasSecret(file) ? file.name : undefined);
    (place === undefined ? wanted : left).push(file);
    if (place !== undefined) places.add(place);
  }
  if (left.length === 0) return { wanted, leftOut: undefined };
  // A folder that has only files of the system, such as `.DS_Store`, looks empty to its user.
  const filled = new Set(wanted.flatMap(({ name }) => foldersAbove(name)));
  for (const { name } of left) {
    const folder = folderAbove(name);
    if (folder === "" || !places.has(name) || filled.has(folder) || exclusionReason(lastPart(name)) !== "system") {
      continue;
    }
    filled.add(folder);
    wanted.push({ name: folder, file: new File([], "") });
  }
  const missed = [...places].filter((place) => exclusionReason(place.split("/").findLast(Boolean) ?? "") !== "system");
  const audience = missed.map(audienceOf).find((audience) => audience !== "nobody") ?? "nobody";
  const title = missed.length === 0 ? "Left out files of the system" : titles[audience];
  return { wanted, leftOut: { files: left, places: [...places], title, isLitter: missed.length === 0 } };
}

/** The outermost part of a name that is left out. */
function findExcluded(
  { name, depth = 0 }: NamedFile,
  { audienceOf, hasFile }: { audienceOf: (name: string) => Audience; hasFile: (name: string) => boolean },
): string | undefined {
  const places = [...foldersAbove(folderAbove(name)), name].slice(depth === 0 ? Infinity : -depth);
  const top = folderAbove(places[0] ?? "");
  const isClosed = (name: string) => audienceOf(name) === "nobody";
  return places.find((place) => {
    const part = place.split("/").findLast(Boolean) ?? "";
    const reason = isClosed(name)
      ? privateExclusionReason(part, { isLasting: place.endsWith("/"), hasRepositories: true })
      : exclusionReason(part);
    return reason !== undefined && !isBuilt(place, { reason, top, isClosed, hasFile });
  });
}

/** Whether a file that only a private folder gets, such as `.env`, has the secret of a ring. */
async function hasSecret(named: NamedFile): Promise<boolean> {
  if (named.file.size > searchedBytesMax || !hasExcluded([named])) return false;
  // The upload reports a file that cannot be read.
  return hasGeneratedSecret(await named.file.text().catch(() => ""));
}
