/** Sums up albums: the cover of a folder, and the tiles that a guest sees before the page's script has started. */
import type { ClientFile } from "../../files/client_file.ts";
import { isOnDisk } from "../../files/find_file.ts";
import type { Dates } from "./dates.ts";
import type { Files } from "../../files/backend.ts";
import { walk } from "../../files/walk.ts";
import { type Cover } from "../../protocol/photo_replies.ts";
import { arrange, collectFacts, timesOf } from "./page/arrangement.ts";
import {
  isFolder,
  isOfSystem,
  isRawPhoto,
  isShot,
  isSideFile,
  isVideo,
  lookOf,
  stemOf,
} from "../../file_kinds/file_kind.ts";
import { isHiddenPath } from "../../file_kinds/secret_paths.ts";
import { describeAlbum } from "./page/album_text.ts";
import { isMissing } from "../../files/missing.ts";
import type { Opening } from "../../web/auth/link_page.ts";
import { type Entry, incompleteListError, listFolder } from "../../web/files/listing.ts";
import { countFolders } from "../../web/api/folder.ts";

/** How many files of a folder are summed up, and how many are listed at a time. */
const albumFilesMax = 10_000;
const pageFiles = 500;

/** Of how many photos a cover reads the date. They are spread over the album, so they show its months. */
const datedPhotos = 16;

/**
 * After this time an opening begins no further page of dates, and the guest gets the page without tiles; in
 * milliseconds.
 */
const openingMs = 500;

/** A folder, among the `files` that a client may read. */
interface Album {
  readonly files: Files;
  readonly folder: string;
}

/** @throws {StatusError} If the files cannot be read now. */
export async function coverOf({ files, folder }: Album, dates: Dates): Promise<Cover> {
  const byStem = new Map<string, ClientFile>();
  let listed = 0;
  for await (const file of walk(files, { prefix: folder, limit: pageFiles, errorOf: incompleteListError })) {
    const isShown = isShot(file) && !isHiddenPath(file.name.slice(folder.length));
    const known = isShown ? byStem.get(stemOf(file)) : undefined;
    if (isShown && (known === undefined || rankOf(file) < rankOf(known))) byStem.set(stemOf(file), file);
    if (++listed === albumFilesMax) break;
  }
  const shots = [...byStem.values()];
  const step = Math.ceil(shots.length / datedPhotos);
  const taken = new Map<string, string>();
  for (const file of shots.filter((_, index) => index % step === 0 || index === shots.length - 1)) {
    const facts = await dates.factsOf(files, file);
    if (facts.taken !== undefined) taken.set(file.name, facts.taken);
  }
  const films = shots.filter(isVideo).length;
  const cover = {
    photos: shots.length - films,
    films,
    isMore: listed === albumFilesMax,
    taken: Object.fromEntries(taken),
  };
  const stored = shots.filter(({ name }) => !isMissing(files, name));
  const first = stored.find((file) => rankOf(file) === 0) ?? stored[0];
  if (first === undefined) return cover;
  const { name, size, contentType, sha256, etag } = first;
  return { ...cover, photo: { name, size, contentType, sha256, etag } };
}

/** The file with the lowest rank stands for a shot. */
function rankOf(file: ClientFile): number {
  return isVideo(file) ? 2 : isRawPhoto(file.name) ? 1 : 0;
}

/**
 * Arranges a guest's folder as the page will. Returns `undefined` if it has no tiles, or if finding them takes long.
 *
 * @throws {StatusError} If the files cannot be read now.
 */
export async function openingOf({ files, folder }: Album, dates: Dates): Promise<Opening | undefined> {
  const endsAt = performance.now() + openingMs;
  const entries = isOnDisk(files, folder) ? await listWhole({ files, folder }) : undefined;
  if (entries === undefined) return undefined;
  const contents = await countFolders(files, { name: folder, entries });
  const listed = entries.map((entry) => ({ ...entry, ...contents.get(entry), name: folder + entry.name }))
    .filter((entry) => !isOfSystem(entry) && !isSideFile(entry));
  const look = lookOf(listed, { folder, isShared: true });
  if (look === "rows") return undefined;
  const facts = !listed.some(isShot)
    ? new Map()
    : await collectFacts(async (after) =>
      after !== "" && performance.now() > endsAt ? undefined : await dates.pageOf(files, { folder, after })
    );
  if (facts === undefined) return undefined;
  const times = timesOf(facts);
  const { tiles, headings } = arrange(listed, { facts, times, isByDay: true });
  const starts = [...tiles.some(isFolder) ? [0] : [], ...headings.keys()];
  const groups = starts.map((start, index) => ({
    heading: headings.get(start),
    tiles: (starts[index + 1] ?? tiles.length) - start,
  }));
  return { look, summary: describeAlbum(tiles, times), groups };
}

async function listWhole({ files, folder }: Album): Promise<Entry[] | undefined> {
  const entries: Entry[] = [];
  while (entries.length < albumFilesMax) {
    const page = await listFolder(files, { prefix: folder, after: entries.at(-1)?.name ?? "" });
    if (page === undefined) break;
    entries.push(...page.entries);
    if (page.next === undefined) return entries;
  }
  return undefined;
}
