/**
 * The list of a backup: the text file `.ringbackup` in its folder. It has what a folder cannot hold, in one line of
 * JSON for each file:
 *
 * ```
 * {"ringbackup":1,"made":"2026-12-21T01:00:04.117Z","lines":4,"about":"…"}
 * {"name":"index.html","size":812,"sha256":"9f86…","stamp":"019b…","type":"text/html","modified":"2026-12-19T…"}
 * {"name":"hr/may.txt",…,"facts":{"acl":"private","meta":{"author":"Ada"}}}
 * {"name":"about","path":"about.file",…}
 * {"name":"_ring/folders/photos/new","size":0,…,"text":""}
 * ```
 *
 * `path` is there if the file has another path in the folder than its name in the ring
 * (`lib/sync/folder/disk_paths.ts`). `text` is the content of one of the internal files, which has no file in the
 * folder: this one is the marker of an empty folder. `pending` marks a file that had not arrived when the list was
 * written: its path may have another content. `lost` marks a file that the ring has lost although nobody deleted it
 * (`next_files.ts`).
 *
 * `lines` shows whether the list was cut off: its last lines say which folders are private. Kept backups are sorted by
 * `order`, or else by `made`. `servers` tells one ring from another. `retention` and `held` decide which
 * kept backups stay (`kept_backups.ts`). A stored list may have none of these, and no `stamp`.
 */
import { join } from "node:path";
import {
  listOf,
  objectOf,
  optional,
  readContentType,
  readCount,
  readDigest,
  readName,
  readStamp,
  readTrue,
  textThat,
} from "../../protocol/field.ts";
import { quotePath } from "../../protocol/records/name.ts";
import { factsWithoutOrigin } from "../../protocol/records/origin.ts";
import { isJsonObject } from "../../protocol/wire/frame.ts";
import { ProtocolError } from "../../protocol/wire/protocol_error.ts";
import { type Stamp, stampAt } from "../../ring/stamp.ts";
import { ifFound } from "../../storage/system/data_directory.ts";
import { readLines } from "./read_file.ts";
import { partCreatorFor, partPathIn, placePart, removeAtInterrupt, writePart } from "./part_files.ts";
import { exists, removeIfExists } from "./write_file.ts";
import { LocalError, localFailure } from "../local_error.ts";
import { syncPaths } from "./disk_syncs.ts";

/** The name of the file. */
export const backupListName = ".ringbackup";

/** The folder in a backup that no file of the ring gets. Uploads leave it out. */
export const ownFolder = ".ring";

/** A later release that changes the meaning of a line has another number. */
const formatVersion = 1;

const about = "What the folder cannot hold of the files of a ring. To bring them back: " +
  "ring restore / --from FOLDER";

const advice =
  ". If there are earlier backups next to it, move this backup's folder away; otherwise back up into a new folder";

/** How many lines are written at a time. */
const linesAtOnce = 1000;

/** A file in a backup. */
export interface BackedFile {
  /** Its name in the ring. */
  readonly name: string;
  /** Its path in the folder, with slashes. */
  readonly path: string;
  /** In bytes. */
  readonly size: number;
  readonly sha256: string;
  /** The stamp of its record in the ring; see {@linkcode stampOf}. */
  readonly stamp?: Stamp;
  readonly contentType: string;
  /** In milliseconds since 1970. */
  readonly modified: number;
  /** The facts in the field `more` of its record, without the author. */
  readonly more?: string;
  /** The content of one of the internal files, which are only in the list. */
  readonly text?: string;
  /** Present, and true, if the file had not arrived when the list was written. */
  readonly isPending?: true;
  /** Present, and true, if a complete server had no record of it. A later `ring gc` is not the reason for that. */
  readonly isLost?: true;
}

/** The stamp of a file. In a list without stamps, its date stands in: it was not written before that. */
export function stampOf({ stamp, modified }: BackedFile): Stamp {
  return stamp ?? stampAt(modified);
}

const readDateText = textThat((text) => !Number.isNaN(Date.parse(text)), "a date");

const readLine = objectOf(
  { name: readName, size: readCount, sha256: readDigest, type: readContentType, modified: readDateText },
  {
    // Like a name, a path cannot lead out of the folder.
    path: readName,
    facts: readFacts,
    text: textThat(() => true, "text"),
    stamp: readStamp,
    pending: readTrue,
    lost: readTrue,
  },
);

/** Leaves out the kind of a command, which release 2.0.0 writes into its lists. */
function readFacts(value: unknown, at: string): string | undefined {
  if (isJsonObject(value)) return factsWithoutOrigin({ more: JSON.stringify(value) });
  throw new ProtocolError(400, `Cannot read ${at}: it is not an object`);
}

/** Which backups stay. As with `restic forget`, one stays if either number keeps it, and may count for both. */
export interface Retention {
  /** The newest so many. */
  readonly last: number;
  /** The newest one of each month, for the last so many months that have one. */
  readonly monthly: number;
}

const readFirstLine = objectOf({}, {
  servers: listOf(textThat(() => true, "text"), Infinity),
  retention: objectOf({ last: readCount, monthly: readCount }),
  held: listOf(readCount, Infinity),
});

/** The facts about a backup as a whole. */
export interface Heading {
  /** A time in milliseconds, later than that of earlier backups. */
  readonly order?: number | undefined;
  /** The IDs of the ring's servers: a ring has no ID of its own. */
  readonly servers?: readonly string[] | undefined;
  readonly retention?: Retention | undefined;
  /** The `order` of each earlier backup that must stay. */
  readonly held?: readonly number[] | undefined;
}

/** Writes the list of a backup into its folder. Returns when it is on the disk. */
export async function writeBackupList(
  folder: string,
  files: Iterable<BackedFile>,
  heading: Heading = {},
): Promise<void> {
  const path = join(folder, backupListName);
  const [part, create] = [partPathIn(folder), partCreatorFor(path, {})];
  using _ = removeAtInterrupt(() => part);
  try {
    await writePart(part, { body: linesOf([...files], heading), kept: undefined, syncs: true, create });
    placePart(part, { path });
  } catch (error) {
    removeIfExists(part);
    throw localFailure(error, `write ${quotePath(path)}`);
  }
  await syncPaths(folder);
}

/** Reads the first line of a list; no facts if it is missing or damaged. {@linkcode readBackupList} reports damage. */
export async function readHeading(folder: string): Promise<Omit<Heading, "order">> {
  const path = join(folder, backupListName);
  try {
    for await (const line of exists(path) ? readLines(path) : []) return readFirstLine(JSON.parse(line), path);
  } catch (error) {
    const isDamaged = error instanceof SyntaxError || error instanceof ProtocolError;
    if (!isDamaged) throw localFailure(error, `read ${quotePath(path)}`);
  }
  return {};
}

/** The position of a backup among others, as a time in milliseconds; `undefined` if its list does not say. */
export function readOrder(folder: string): number | undefined {
  const start = new Uint8Array(256);
  ifFound(() => {
    using file = Deno.openSync(join(folder, backupListName));
    file.readSync(start);
  });
  const [, made = "", order] = /"made":"([^"]+)"(?:,"order":(\d+))?/.exec(new TextDecoder().decode(start)) ?? [];
  return Number(order ?? Date.parse(made)) || undefined;
}

async function* linesOf(files: readonly BackedFile[], { order, ...facts }: Heading): AsyncGenerator<Uint8Array> {
  const encoder = new TextEncoder();
  const first = { ringbackup: formatVersion, made: new Date(), order, lines: files.length, ...facts, about };
  yield encoder.encode(`${JSON.stringify(first)}\n`);
  for (let start = 0; start < files.length; start += linesAtOnce) {
    yield encoder.encode(`${files.slice(start, start + linesAtOnce).map(lineOf).join("\n")}\n`);
  }
}

function lineOf(file: BackedFile): string {
  const { name, path, size, sha256, stamp, contentType, modified, more, text, isPending, isLost } = file;
  // Undefined fields are left out. One shape for all lines is quicker than spreading them.
  return JSON.stringify({
    name,
    path: path === name ? undefined : path,
    size,
    sha256,
    stamp,
    type: contentType,
    modified: new Date(modified).toJSON(),
    facts: more === undefined ? undefined : JSON.parse(more),
    text: isPending ? undefined : text,
    pending: isPending,
    lost: isLost,
  });
}

/**
 * Reads the list in the folder of a backup; `undefined` if there is none.
 *
 * @throws {LocalError} If it cannot be read.
 */
export async function readBackupList(folder: string): Promise<readonly BackedFile[] | undefined> {
  const path = join(folder, backupListName);
  const what = `read the list of the backup in ${quotePath(path)}`;
  const files: BackedFile[] = [];
  let [number, announced] = [0, 0];
  try {
    for await (const line of readLines(path)) {
      number++;
      if (line.trim() === "") continue;
      const value: unknown = JSON.parse(line);
      if (isJsonObject(value) && "ringbackup" in value) {
        announced = Number(value["lines"] ?? 0);
        if (value["ringbackup"] === formatVersion) continue;
        throw new LocalError(`Cannot ${what}: a newer release of ring has written it. Upgrade ring on this computer`);
      }
      const { type: contentType, modified, facts, pending, lost, ...file } = readLine(value, "it");
      files.push({
        path: file.name,
        ...file,
        contentType,
        modified: Math.max(0, Date.parse(modified)),
        ...optional("more", facts),
        ...optional("isPending", pending),
        ...optional("isLost", lost),
      });
    }
    if (files.length >= announced) return files;
    throw new LocalError(`Cannot ${what}: it has only ${files.length} of its ${announced} files${advice}`);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return undefined;
    if (error instanceof TypeError) {
      throw new LocalError(`Cannot ${what}: it is not UTF-8, as if an editor had changed it. Save it as UTF-8`);
    }
    if (error instanceof SyntaxError || error instanceof ProtocolError) {
      const reason = error instanceof SyntaxError ? "it is not JSON" : error.message;
      throw new LocalError(`Cannot ${what}: line ${number} is damaged (${reason})${advice}`, {
        cause: error,
        code: "damaged",
      });
    }
    throw localFailure(error, what);
  }
}
