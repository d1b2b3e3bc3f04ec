/** A view: the files of a ring at one moment, and who can really read them. */
import { createHash } from "node:crypto";
import { isClosing } from "../../lib/protocol/internal_files/marker.ts";
import { placeOf } from "../../lib/protocol/internal_files/names.ts";
import { privacyOf } from "../../lib/protocol/internal_files/privacy.ts";
import { factsOf } from "../../lib/protocol/records/facts.ts";
import { isFromGuest } from "../../lib/protocol/records/guest_files.ts";
import { isInternalFile } from "../../lib/protocol/records/name.ts";
import { originOf } from "../../lib/protocol/records/origin.ts";
import type { FileRecord } from "../../lib/ring/file_record.ts";
import { BodyDamagedError } from "../../lib/storage/store.ts";
import {
  type Content,
  contentOf,
  contentsIn,
  encodePath,
  foldersOf,
  hashOf,
  isFolder,
  mountedFolder,
  passwordIn,
} from "./names.ts";
import { everybody, type Visitor, visitors } from "./people.ts";
import type { Server } from "./servers.ts";

/** A file, as a server has it. */
export interface SeenFile {
  readonly content: Content;
  readonly stamp: string;
  /** The visitors who get the content with a GET. */
  readonly readers: ReadonlySet<Visitor>;
  /** Whether it is marked as a guest's. */
  readonly isData: boolean;
}

/** A file or an older version in a store. */
export interface Stored {
  readonly name: string;
  readonly stamp: string;
  readonly content: Content;
  readonly hasBody: boolean;
}

/** The files at one server. */
export interface View {
  readonly files: ReadonlyMap<string, SeenFile>;
  /** All files and older versions in the store. */
  readonly stored: readonly Stored[];
  /**
   * The contents that the last step has purged, and whose bodies are in the store, although no record or version has
   * them.
   */
  readonly leftovers: readonly Content[];
  /** The purged contents whose bodies are gone, and whose thumbnails are not. */
  readonly leftThumbnails?: readonly Content[];
  /** Whether the versions take nearly all the room that they may. */
  readonly isAtLimit?: boolean;
  /** The ID of the command that has written each file or tombstone, by its stamp. */
  readonly commands: ReadonlyMap<string, string>;
  /** The folders that exist even without files. */
  readonly markedFolders: ReadonlySet<string>;
  /** The exceptions in a private ring. */
  readonly published: ReadonlySet<string>;
  /** The published folders for which the ring says that no password of the site folder counts. */
  readonly apart?: readonly string[];
  /** The private files and folders, and the files with `public-read`. None in a ring with a site folder. */
  readonly marks: { readonly closed: ReadonlySet<string>; readonly opened: ReadonlySet<string> };
}

/** The name of the bucket in the store behind the mounted folder. */
export const storeBucket = "films/";

/** More records than a history makes. */
const recordsMax = 1000;

const allFiles = { limit: recordsMax, tombstones: false };

/**
 * Looks at the store of a server, and sends a GET for each file. `store` has the files of the mounted folder, if there
 * is one.
 */
export async function look(
  server: Server,
  { store, purged = [] }: { store?: Server | undefined; purged?: readonly Content[] } = {},
): Promise<View> {
  const listed = server.store.scan({ limit: recordsMax, tombstones: true });
  const all = [...listed, ...server.store.versions({ limit: recordsMax })];
  const leftovers = purged.filter((content) =>
    server.store.hasBody(hashOf(content)) && all.every(({ sha256 }) => sha256 !== hashOf(content))
  );
  const leftThumbnails = purged.filter((content) =>
    !server.store.hasBody(hashOf(content)) && server.store.thumbnails?.get(hashOf(content), "tile")
  );
  const bodies = new Map<string, Promise<boolean>>();
  const stored = await Promise.all(
    all.filter(({ name, deleted }) => !deleted && !isInternalFile(name)).map(async (record) => {
      const { name, stamp, sha256 } = record;
      const hasBody = await bodies.getOrInsertComputed(sha256, () => hasRightBody(server, sha256));
      return { name, stamp, content: contentOf(sha256), hasBody };
    }),
  );
  const mounted = (store?.store.scan({ prefix: storeBucket, limit: recordsMax, tombstones: false }) ?? []).map((
    record,
  ) => ({ ...record, name: record.name.replace(storeBucket, mountedFolder) }));
  const records = [...listed, ...mounted].filter(({ name }) => !isInternalFile(name));
  const hasSite = server.privacy.site !== undefined;
  const members = [...new Set(stored.flatMap(({ content }) => passwordIn(content)?.member ?? []))];
  const files = records.filter(({ deleted }) => !deleted).map(async (record) => {
    const { name, sha256, stamp } = record;
    const content = contentOf(sha256);
    const reads = async (visitor: Visitor) => {
      const { status, text } = await server.get(visitors[visitor], encodePath(name));
      return status === 200 && contentsIn(text).includes(content) ? [visitor] : [];
    };
    const isPublic = (await reads("stranger")).length > 0;
    const readers = isPublic ? everybody : new Set((await Promise.all(members.map(reads))).flat());
    return [name, { content, stamp, readers, isData: isFromGuest(record) }] as const;
  });
  return {
    files: new Map(await Promise.all(files)),
    stored,
    isAtLimit: server.store.versionBytes > 0.9 * server.store.versionBytesMax,
    leftovers,
    leftThumbnails,
    commands: new Map(
      listed.filter(({ name }) => !isInternalFile(name)).map((
        record,
      ) => [record.stamp, originOf(record).command ?? ""]),
    ),
    markedFolders: new Set(
      listed.filter(({ deleted }) => !deleted).flatMap(({ name }) => placeOf(name) ?? []).filter(isFolder),
    ),
    published: new Set(privacyOf(listed).published),
    apart: privacyOf(listed).apart ?? [],
    marks: marksIn(hasSite ? [] : listed),
  };
}

function marksIn(records: readonly FileRecord[]): View["marks"] {
  const [closed, opened] = [new Set<string>(), new Set<string>()];
  for (const record of records) {
    const [place, { acl, staysPrivate }] = [placeOf(record.name), factsOf(record)];
    if (place === undefined) continue;
    if (isFolder(place) ? isClosing(record) : acl === "private" || staysPrivate) closed.add(place);
    if (!isFolder(place) && acl === "public-read") opened.add(place);
  }
  return { closed, opened };
}

/** Whether a store gives the right bytes of a body. Reads it in two ranges. */
async function hasRightBody({ store }: Server, sha256: string): Promise<boolean> {
  const body = store.openBody(sha256);
  if (body === undefined) return false;
  const [hash, middle] = [createHash("sha256"), body.size >> 1];
  try {
    for (const range of [{ start: 0, end: middle }, { start: middle, end: body.size }]) {
      for await (const chunk of body.chunks(range)) hash.update(chunk);
    }
    return hash.digest("hex") === sha256;
  } catch (error) {
    // The version may have been dropped meanwhile, for lack of room or for its age.
    const all = store.versions({ limit: recordsMax }).concat(store.scan(allFiles));
    if (error instanceof BodyDamagedError) return all.every((record) => record.sha256 !== sha256);
    throw error;
  } finally {
    body.close();
  }
}

/** The names of the files that differ between two views, in their content or only in their record. */
export function changedNames(before: View, after: View): string[] {
  return namesIn(before, after).filter((name) => before.files.get(name)?.stamp !== after.files.get(name)?.stamp);
}

/**
 * Describes how a view differs from the one that is expected: in contents, readers and marks, and in private folders.
 */
export function* differences(expected: View, found: View): Generator<string> {
  for (const name of namesIn(expected, found)) {
    const [due, file] = [expected.files.get(name), found.files.get(name)];
    if (due === undefined || file === undefined || due.content !== file.content) {
      yield `${name} has ${file?.content ?? "nothing"} instead of ${due?.content ?? "nothing"}`;
    } else if (due.readers.symmetricDifference(file.readers).size > 0) {
      yield `${name} is read by ${listOf(file.readers)} instead of ${listOf(due.readers)}`;
    } else if (due.isData !== file.isData) {
      yield `${name} is ${file.isData ? "" : "not "}marked as a guest's`;
    }
  }
  for (const folder of foldersOf(expected.files.keys())) {
    const isPrivate = isInPrivateFolder(found, folder);
    if (isPrivate === isInPrivateFolder(expected, folder)) continue;
    yield `the folder ${folder} is ${isPrivate ? "private" : "public"}`;
  }
}

/** Whether a place is a folder that the server calls private, or is in one. */
export function isInPrivateFolder({ marks }: Pick<View, "marks">, place: string): boolean {
  return marks.closed.values().some((folder) => isFolder(folder) && place.startsWith(folder));
}

/** Names some visitors in a sentence. */
export function listOf(readers: ReadonlySet<Visitor>): string {
  return readers.has("stranger") ? "everybody" : [...readers].join(" and ") || "no visitor";
}

function namesIn(one: View, other: View): string[] {
  return [...new Set([...one.files.keys(), ...other.files.keys()])].sort();
}
