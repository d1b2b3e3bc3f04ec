/**
 * Finds the files that a link holds back (`gps.ts`), so that its owner and its guests can be told.
 *
 * Only the content decides, so each file has to be opened once. That takes seconds for a large album, and minutes in a
 * bucket. So the search has pages, and a client may stop early. It begins with the files that are not named like
 * ordinary photos, which nearly always are all that it will find.
 */
import type { GpsRemoval, HeldBackPage } from "../../protocol/photo_replies.ts";
import { isInternalFile, toName } from "../../protocol/records/name.ts";
import { isHiddenFromGuests } from "../../file_kinds/secret_paths.ts";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import { forEachAtOnce } from "../../runtime/pool.ts";
import { Turns } from "../../runtime/turn.ts";
import { BodyDamagedError } from "../../storage/store.ts";
import type { Files } from "../../files/backend.ts";
import type { ClientFile } from "../../files/client_file.ts";
import { isUnavailable } from "../../files/missing.ts";
import { StatusError } from "../../files/problem.ts";
import { listOrThrow, mayLackFiles } from "../../files/walk.ts";
import { removeGps } from "./formats/gps.ts";
import { contentKeyOf, withContent } from "./open_file.ts";

/** How many files are opened at a time. Each may need several requests to a bucket or another server. */
export const openedAtOnce = 8;

/** How many files are listed at a time, and how many are checked between two looks at the clock. */
const listedFiles = 1000;
const checkedFiles = 32;

/** A page ends when it has this many names, or has taken this long, in milliseconds. */
const pageNames = 400;
const pageMs = 250;

/** How many verdicts are remembered: enough for the 20,000 tiles of an album, each with a raw file. */
const rememberedMax = 40_000;

/** Whether a content is held back. A search, an archive and the thumbnails all ask for the same files. */
const verdicts = new BoundedMap<string, boolean>(rememberedMax);

const ordinaryName = /\.(?:jpe?g|png|gif|webp|heic|mp4|mov)$/i;

/** The question of a client. */
export interface HeldBackQuery {
  /** A file, or a folder with a slash at its end; empty for all files. */
  readonly place: string;
  readonly removal: GpsRemoval;
  /** The `next` of the page before; empty for the first one. */
  readonly after: string;
}

/**
 * Whether a link holds a file back.
 *
 * @throws {StatusError} If the file cannot be read now.
 */
export async function isHeldBack(
  files: Files,
  { file, removal }: { readonly file: ClientFile; readonly removal: GpsRemoval },
): Promise<boolean> {
  const key = `${removal} ${contentKeyOf(file)}`;
  const isHeld = verdicts.get(key) ?? await withContent(files, file, (body) => removeGps(body, removal)) === undefined;
  verdicts.set(key, isHeld);
  return isHeld;
}

/**
 * Finds one page of the files at a path that a link holds back, among the `files` that the client may read.
 *
 * @throws {StatusError} If they cannot be listed now.
 */
export async function findHeldBack(files: Files, query: HeldBackQuery): Promise<HeldBackPage> {
  const [endsAt, turns] = [performance.now() + pageMs, new Turns()];
  const names: string[] = [];
  let unread = 0;
  for await (const { batch, next } of listBatches(files, query)) {
    await forEachAtOnce(batch, {
      atOnce: openedAtOnce,
      async act(file) {
        const isHeld = await checkIfReadable(files, { file, removal: query.removal });
        if (isHeld === undefined) unread++;
        else if (isHeld) names.push(file.name);
      },
    });
    if (names.length >= pageNames || performance.now() >= endsAt) return { names, unread, next };
    await turns.share();
  }
  return { names, unread };
}

/** As {@linkcode isHeldBack}, but `undefined` for a file that cannot be read now. */
async function checkIfReadable(...[files, asked]: Parameters<typeof isHeldBack>): Promise<boolean | undefined> {
  try {
    return isUnavailable(files, asked.file) ? undefined : await isHeldBack(files, asked);
  } catch (error) {
    if (error instanceof StatusError || error instanceof BodyDamagedError) return undefined;
    throw error;
  }
}

/** Yields the files to check, a few at a time. `next` has the number of the round, and the last name in it. */
async function* listBatches(
  files: Files,
  { place, after }: HeldBackQuery,
): AsyncGenerator<{ batch: readonly ClientFile[]; next: string }> {
  const isFolder = place === "" || place.endsWith("/");
  // The list of a folder lacks the buckets that are mounted in it.
  const inner = files.status().mounts?.filter((mount) => isFolder && mount !== place && mount.startsWith(place)) ?? [];
  const rounds = [false, true].flatMap((isOrdinary) => [place, ...inner].map((prefix) => ({ isOrdinary, prefix })));
  const [, firstRound = "0", firstName = ""] = /^(\d+) (.*)$/s.exec(after) ?? [];
  for (const [round, { isOrdinary, prefix }] of [...rounds.entries()].slice(Number(firstRound))) {
    const isWanted = ({ name }: ClientFile) =>
      ordinaryName.test(name) === isOrdinary && !isInternalFile(name) &&
      (isFolder ? !isHiddenFromGuests(name.slice(place.length)) : toName(name) === toName(place)) &&
      (prefix !== place || !inner.some((mount) => name.startsWith(mount)));
    for (let last = round === Number(firstRound) ? firstName : "", isLast = false; !isLast;) {
      const limit = isFolder ? listedFiles : 1;
      const page = await listOrThrow(files, { prefix, after: last, limit, errorOf: mayLackFiles });
      const wanted = page.filter(isWanted);
      for (let start = 0; start < wanted.length; start += checkedFiles) {
        const batch = wanted.slice(start, start + checkedFiles);
        yield { batch, next: `${round} ${batch.at(-1)?.name}` };
      }
      [last, isLast] = [page.at(-1)?.name ?? "", page.length < listedFiles];
      if (!isLast) yield { batch: [], next: `${round} ${last}` };
    }
  }
}
