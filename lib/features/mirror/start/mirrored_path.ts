/**
 * The path of a mirror: the folder of the ring that it mirrors, and whether that is private.
 *
 * 1. The first start chooses the path: by its flags. Without them, a ring with a secret gets the private folder
 *    with the name of the local one.
 * 2. The state remembers it, so later starts need no `--to`. A private mirror stays private, also when it starts
 *    without `--private`.
 * 3. A private mirror makes its folder private before the first file, and checks that before each upload. It sends
 *    files that no site may have, such as passwords, and somebody may have opened the folder, or replaced the ring.
 */
import { basename, resolve } from "node:path";
import type { RingClient } from "../../../client/client.ts";
import { ReaderMap } from "../../../client/reader_map.ts";
import type { Remote } from "../../../client/remote.ts";
import { RingError } from "../../../client/ring_error.ts";
import { markerLine } from "../../../protocol/internal_files/marker.ts";
import { isInternalFile, type Name, nameError, quotePath, toName } from "../../../protocol/records/name.ts";
import type { StatusAnswer, Visitors } from "../../../protocol/requests.ts";
import { reportKeys } from "../../../sync/access/readers_report.ts";
import { isInSite } from "../../../sync/deploy/spared_files.ts";
import { LocalError } from "../../../sync/local_error.ts";
import { areInBucket, urlOf } from "../../../sync/ring_paths.ts";
import { findPrivateAbove, findPublic } from "../../../sync/public_paths.ts";
import type { Report } from "../../../sync/report.ts";
import { claimFolder } from "../../../sync/send/marked_folders.ts";
import { assertHasSecret } from "../../../sync/send/private_paths.ts";
import { shellWord } from "../../../sync/words.ts";
import type { MirrorState } from "../note/state.ts";

/** The part of the ring that a folder mirrors. */
export interface MirroredPath {
  /** The folder of the ring: empty for all files, or with a slash at its end. */
  readonly prefix: Name;
  /** Whether the mirror keeps that folder private, and takes all of a person's files. */
  readonly isPrivate: boolean;
}

/** The path that the user asks for. */
export interface WantedPath {
  /** The local folder. */
  readonly folder: string;
  /** The folder of the ring, with a slash at its end. */
  readonly from?: string;
  readonly isPrivate: boolean;
}

/** The path that the state has; `undefined` before the first start. */
export function mirroredPathIn(state: Pick<MirrorState, "fact">): MirroredPath | undefined {
  const from = state.fact("from");
  if (from === "") return undefined;
  return { prefix: toName(from === "/" ? "" : from), isPrivate: state.fact("private") !== "" };
}

/** Stores the path in the state. */
export function notePath(state: MirrorState, { prefix, isPrivate }: MirroredPath): void {
  // First: the state of a private mirror must never look like that of a public one.
  if (isPrivate) state.noteFact("private", "true");
  state.noteFact("from", prefix || "/");
}

/**
 * Decides about the path. `before` is that of the last start.
 *
 * @throws {LocalError} if the folder is the mirror of another path.
 */
export function choosePath(
  { folder, from, isPrivate: isAsked }: WantedPath,
  { before, hasSecret }: { readonly before: MirroredPath | undefined; readonly hasSecret: boolean },
): MirroredPath {
  const name = basename(resolve(folder));
  const own = nameError(name) === undefined && !isInternalFile(`${name}/`) ? `${name}/` : undefined;
  const isPrivate = isAsked || (before?.isPrivate ?? (hasSecret && from === undefined));
  // A mirror of the whole ring cannot become a private one.
  const isKept = before !== undefined && (before.prefix !== "" || before.isPrivate);
  const given = from ?? (isKept ? before.prefix : isPrivate ? own : "");
  if (given === undefined || (isPrivate && given === "" && !before?.isPrivate)) {
    throw new LocalError("A private mirror needs a folder of the ring: add --to NAME/ --private");
  }
  const prefix = toName(given);
  assertSamePath(folder, { before, prefix });
  return { prefix, isPrivate };
}

/**
 * Checks that a folder is no mirror of another path.
 *
 * @throws {LocalError} if it is.
 */
export function assertSamePath(
  folder: string,
  { before, prefix }: { readonly before: MirroredPath | undefined; readonly prefix: Name },
): void {
  if (before === undefined || before.prefix === prefix) return;
  throw new LocalError(
    `${quotePath(folder)} is a mirror of ${before.prefix || "/"}: use another local folder for ${prefix || "/"}`,
  );
}

/** The server's answer about the folder of a private mirror. Only a dry run finds it public. */
const visitorTexts: Readonly<Record<Visitors, string>> = {
  nobody: ": no visitor can read it",
  password: ": a password in _headers protects it",
  everybody: "",
};

/**
 * Chooses the path at a start, makes it private if need be, and says who can read it. `isNew` tells that the folder
 * has not been a mirror of this ring.
 *
 * @throws {LocalError} if it cannot be mirrored, or cannot be private.
 */
export async function preparePlace(
  context: Remote & Report,
  action: WantedPath & { readonly dryRun: boolean },
  { before, status, isNew, confirm }: {
    readonly before: MirroredPath | undefined;
    readonly status: StatusAnswer;
    readonly isNew: boolean;
    /** Called before the ring is changed. Throws if the user does not want this path. */
    readonly confirm?: (place: MirroredPath) => Promise<void>;
  },
): Promise<MirroredPath> {
  const { folder, dryRun } = action;
  const hasSecret = (await context.connectOptions()).secret !== undefined;
  const place = choosePath(action, { before, hasSecret });
  const { prefix, isPrivate } = place;
  if (areInBucket([{ name: prefix }], status.mounts)) {
    throw new LocalError(`Cannot mirror ${prefix}: its files are in a bucket, which keeps no versions`);
  }
  await confirm?.(place);
  // In the site's folder, only this marker tells a deploy where the folder of a mirror begins.
  const needsMarker = isNew || (before === undefined && isInSite(prefix, status));
  const command = isPrivate
    ? context.another(`private ${prefix}`, { type: "private", names: prefix })
    : context.another(`mirror ${folder}`, { type: "mirror" });
  await command.ask(async (client) => {
    if (isPrivate) {
      assertHasSecret(client);
      // The user has mirrored these public files, and now asks to make them private.
      const closesFiles = before?.isPrivate === false && !isNew;
      if (!await keepPrivate(client, prefix, { closesFiles, dryRun })) {
        const other = before === undefined ? "; or choose another folder with --to NAME/ --private" : "";
        throw new LocalError(`${publicText(prefix)}${other}`);
      }
    } else if (needsMarker && !dryRun && prefix !== "") await claimFolder(client, prefix, { mirrored: true });
    const readers = new ReaderMap();
    await client.list(prefix, { readers }).next();
    const visitors = readers.places.get(prefix);
    if (isPrivate) {
      const text = visitors === undefined ? "" : visitorTexts[visitors];
      context.remark(`${folder} is the private folder ${prefix} of the ring${text}`);
      reportKeys(context, { readers, names: [prefix] });
    } else if ((visitors ?? "everybody") === "everybody" && (await findPublic(client, [prefix])).length > 0) {
      const url = urlOf(prefix, status);
      const remedy = prefix === "" || status.site !== undefined
        ? `for private files, use another folder: ring mirror FOLDER`
        : `to change that, add --private`;
      context.remark(
        `Everybody can read the files of ${folder}${url === undefined ? "" : ` at ${url}`}` +
          `${status.site === undefined ? ", except in private folders" : ""}${hasSecret ? `; ${remedy}` : ""}`,
      );
    }
  });
  return place;
}

/**
 * Makes the folder of a private mirror private, unless it is. Returns `false`, and changes nothing, if it has public
 * files: they may be a site. `closesFiles` makes these private, too.
 *
 * @throws {LocalError} if the client has a key that may not do that.
 */
export async function keepPrivate(
  client: RingClient,
  prefix: string,
  { closesFiles = false, dryRun = false } = {},
): Promise<boolean> {
  try {
    if (await findPrivateAbove(client, prefix) !== undefined) return true;
    if (!closesFiles && await hasPublicFiles(client, prefix)) return false;
    if (!dryRun) await client.change([markerLine(prefix, "private")]);
    return true;
  } catch (cause) {
    if (!(cause instanceof RingError && cause.kind === "forbidden")) throw cause;
    throw new LocalError(`This key may not make ${prefix} private: name a folder that it may write with --to NAME/`, {
      cause,
    });
  }
}

/** Whether a folder has files and is public, or contains such a folder that a private ring has published. */
async function hasPublicFiles(client: RingClient, prefix: string): Promise<boolean> {
  const { published = [] } = await client.status();
  const inside = published.filter((place) => place.startsWith(prefix));
  for (const place of await findPublic(client, [prefix, ...inside])) {
    if (!(await client.list(place).next()).done) return true;
  }
  return false;
}

/** The error of a private mirror whose folder has public files. */
export function publicText(prefix: string): string {
  return `Nothing is uploaded, as everybody can read the folder ${prefix} of the ring. ` +
    `To make it private, with all its files: ring private ${shellWord(prefix)}`;
}
