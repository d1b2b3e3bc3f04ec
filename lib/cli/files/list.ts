/** `ring list`: lists the files of the ring, or their locks. */
import type { RingClient } from "../../client/client.ts";
import { assertFewEnough } from "../../client/files_limit.ts";
import { isNotFound, RingError } from "../../client/ring_error.ts";
import { ownerText, readLocks } from "../../protocol/internal_files/lock_file.ts";
import { optional } from "../../protocol/field.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { isPublished, isPublishedAlone } from "../../protocol/internal_files/privacy.ts";
import { foldersAbove, isFolderName, isWithin, pathBelow, quoteText, toName } from "../../protocol/records/name.ts";
import type { Privacy, StatusAnswer } from "../../protocol/requests.ts";
import { type FileRecord, modifiedAt, writtenAt } from "../../ring/file_record.ts";
import { countText, numberText, sizeText } from "../../runtime/counts.ts";
import { isProtected } from "../../sync/public_paths.ts";
import { findRecord, readText, unlessMissing } from "../../sync/ring_files.ts";
import { dateText } from "../../sync/words.ts";
import { withWhereabouts } from "../history/trash/whereabouts.ts";
import type { Command } from "../command.ts";
import type { CommandContext, JsonFields, Outcome } from "../context.ts";
import { atFlag } from "../connection/common_flags.ts";
import type { PastTime } from "../flags/flag_value.ts";
import { readPrefix } from "../flags/ring_names.ts";
import type { Tally } from "../steps/tally.ts";

/** The width of a size, such as `1.23 kB`. */
const sizeColumns = 7;

/** The end of a message about a server that {@linkcode mayLack} files. */
export const partialText =
  "some files are missing, which only a server that is off has. Start that server, or see `ring status`";

export const listCommand: Command<ListOptions> = {
  argument: { value: "[PREFIX]", optional: true, existing: true, isInRing: true },
  usage: `\
  ring list             list all files
  ring list css/        list the files in a folder
  ring list --long      with sizes, also in a pipe
  ring list --deleted   show the trash: deleted files that can be restored
  ring list --locks     show which files are locked
`,
  flags: [
    {
      name: "long",
      synonyms: ["l", "size", "sizes"],
      help: "show sizes and dates, as on a terminal",
      excludes: ["locks"],
    },
    { name: "locks", help: "show which files are locked, and by whom" },
    {
      name: "deleted",
      synonyms: ["trash", "bin"],
      help: "show deleted files: when, by whom, and until when they stay",
      excludes: ["locks"],
    },
    { ...atFlag, help: "with --deleted: only files that were deleted since then", needs: ["deleted"] },
  ],
  ring: "reads",
  read: (given) => ({
    prefix: readPrefix(given.argument),
    locks: given.has("locks"),
    ...(given.has("deleted") && { deleted: true }),
    ...optional("at", given.value("at")?.pastTime()),
    long: given.has("long") || Deno.stdout.isTerminal(),
  }),
  async run(context, options) {
    if (options.deleted) return await (await import("../history/trash/list_deleted.ts")).listDeleted(context, options);
    return await (options.locks ? listLocks : listFiles)(context, options);
  },
};

type ListOptions = {
  readonly prefix: string;
  readonly locks: boolean;
  readonly long: boolean;
  readonly deleted?: boolean;
  readonly at?: PastTime;
};

/** Lists files: on a terminal or with `--long` with size, date and total; otherwise only their names, for programs. */
function listFiles(
  context: CommandContext,
  { prefix, long }: ListOptions,
): Promise<Outcome> {
  return context.ask(async (client) => {
    const files: Record<string, unknown>[] = [];
    const lost = new Set<string>();
    let [count, bytes, unavailable] = [0, 0, 0];
    for await (const record of client.list(prefix, { lost })) {
      [count, bytes] = [count + 1, bytes + record.size];
      const isUnavailable = lost.has(record.sha256);
      if (isUnavailable) unavailable++;
      if (context.json) files.push({ ...recordJson(record), ...(isUnavailable && { isUnavailable }) });
      else if (long) context.print(listLine(record) + (isUnavailable ? "  (missing)" : ""));
      // Names contain no line breaks.
      else context.printExactly(record.name);
    }
    if (long && count > 1) {
      context.print(`${sizeText(bytes).padStart(sizeColumns)}  in ${numberText(count)} files`);
    }
    if (unavailable > 0) {
      context.warn(
        `${countText(unavailable, ["listed file is", "listed files are"])} missing: no live server has the content. ` +
          "Run `ring status` to see what to do",
      );
    }
    return { json: { prefix, files, ...warnIfPartial(context, await client.status(), [prefix]) } };
  });
}

/** Says that a list of these paths may lack files. Returns the field for `--json`. */
export function warnIfPartial(context: CommandContext, status: StatusAnswer, places: readonly string[]): JsonFields {
  if (!places.some((place) => mayLack(status, place))) return {};
  context.warn(`This may be incomplete: ${partialText}`);
  return { isPartial: true };
}

/** Whether a server may lack a file of this name, or in this folder, without knowing its name. */
export function mayLack(status: StatusAnswer, place: string): boolean {
  const { isPartial = false, site, lacksSite, published = [], mounts = [] } = status;
  const complete = [...mounts, ...site === undefined || lacksSite ? [] : published];
  return isPartial && !complete.some((folder) => place.startsWith(folder));
}

/** Replaces the error for a missing name if the server cannot know that it is missing. Returns others as they are. */
export function unlessPartial(status: StatusAnswer, { name, error }: { name: string; error: unknown }): unknown {
  if (!isNotFound(error) || !mayLack(status, name)) return error;
  const text = `Cannot tell whether ${quoteText(name)} exists: ${partialText}`;
  return new RingError("unavailable", text, { cause: error });
}

/** A line of a list: the size, the date in local time, and the name. */
export function listLine(record: FileRecord): string {
  const date = dateText(new Date(modifiedAt(record, Date.now())));
  return `${sizeText(record.size).padStart(sizeColumns)}  ${date}  ${record.name}`;
}

function recordJson(record: FileRecord): Record<string, unknown> {
  const { name, size, sha256, contentType, stamp } = record;
  const modified = new Date(modifiedAt(record, Date.now()));
  const written = new Date(writtenAt(record, Date.now()));
  return { name, size, sha256, contentType, stamp, modified, written };
}

/** `ring list --locks`: lists the locks of files and folders, with their owners. */
function listLocks(context: CommandContext, { prefix }: ListOptions): Promise<Outcome> {
  return context.ask(async (client) => {
    const locks: Record<string, unknown>[] = [];
    for await (const { name } of client.list(internalNames.locks + prefix)) {
      const path = name.slice(internalNames.locks.length);
      // The file is missing if its locks have ended in the meantime.
      const text = await unlessMissing(readText(client, name));
      for (const lock of text === undefined ? [] : readLocks(text)) {
        const { isShared, isDeep, until } = lock;
        const owner = ownerText(lock);
        locks.push({ name: path, owner, until: new Date(until), isShared, isDeep });
        context.print(`until ${dateText(new Date(until))}  ${path}  ${owner}`.trimEnd());
      }
    }
    return { json: { prefix, locks } };
  });
}

/** A file of the ring. */
export interface RemoteFile {
  readonly name: string;
  /** Its path relative to the folder on the command line, or the last part of its name. */
  readonly path: string;
  /** Its record; absent for a name that was not looked up. */
  readonly record?: FileRecord;
}

/** The files of a folder as they were at a time, in milliseconds since 1970. `lost` gets the names of dropped ones. */
async function* listAt(
  client: RingClient,
  { prefix, at, places, lost }: {
    readonly prefix: string;
    readonly at: number;
    readonly places: Set<string> | undefined;
    readonly lost: string[];
  },
): AsyncGenerator<FileRecord, void, void> {
  const { steps } = await client.plan({ prefix, at, partial: true }, `get ${quoteText(prefix || "/")}`);
  for (const step of steps) if (step.lost) lost.push(step.item);
  const changed = new Set(steps.map(({ item }) => item));
  for await (const record of client.list(prefix, places && { places })) {
    if (!changed.has(record.name)) yield record;
  }
  for (const { to } of steps) if (to !== undefined) yield to;
}

/**
 * Replaces the names of folders, which end in a slash, by the files in them: those that there were at a time, if one is
 * given. Other names are not checked. `places` gets the paths of private files and folders: empty for all files.
 * `fail` is called for each folder that has no files, and for each file whose version of that time was dropped.
 *
 * @throws {RingError} `notFound` if there is no `fail`, or the only name is that of such a folder.
 */
export async function expandNames(client: RingClient, names: readonly string[], { at, places, privacy = {}, fail }: {
  readonly at?: number | undefined;
  readonly places?: Set<string>;
  /** The privacy of the ring: its private part is among the `places`, too. */
  readonly privacy?: Privacy;
  readonly fail?: (folder: { readonly name: string }, error: RingError) => void;
} = {}): Promise<RemoteFile[]> {
  const files: RemoteFile[] = [];
  for (const name of names) {
    if (!isFolderName(name)) {
      const path = name.slice(name.lastIndexOf("/") + 1);
      files.push({ name, path });
      if (places && (isInPrivatePart(privacy, name) || await isProtected(client, name))) places.add(path);
      continue;
    }
    const prefix = name === "/" ? "" : name;
    const before = files.length;
    const lost: string[] = [];
    const found = places && new Set<string>();
    const records = at === undefined
      ? client.list(prefix, found && { places: found })
      : listAt(client, { prefix, at, places: found, lost });
    for await (const record of records) {
      files.push({ name: record.name, path: pathBelow(record.name, prefix), record });
      assertFewEnough(files.length);
      if (isInPrivatePart(privacy, record.name)) {
        found?.add(privatePathOf(record.name, { privacy, prefix }));
      }
    }
    for (const place of found ?? []) places?.add(pathBelow(place, prefix));
    for (const name of lost) {
      const error = new RingError(
        "failed",
        `Cannot get ${quoteText(name)}: this server has no version of it from that time`,
      );
      if (fail === undefined) throw error;
      fail({ name }, error);
    }
    if (files.length > before || lost.length > 0) continue;
    const has = at === undefined ? "has" : "had";
    const text = `Cannot find ${quoteText(name)}: the ring ${has} no such folder`;
    const error = await withWhereabouts(client, { name, error: new RingError("notFound", text) });
    if (names.length === 1 || fail === undefined) throw error;
    fail({ name }, error);
  }
  return files;
}

/** Whether a file is in the private part of a private ring. */
export function isInPrivatePart(privacy: Privacy, name: string): boolean {
  return !isPublished(privacy, name) && !isPublishedAlone(privacy, name);
}

/** The outermost path at or below `prefix` that has such a file, and nothing that is published. */
function privatePathOf(
  name: string,
  { privacy: { published = [] }, prefix }: { readonly privacy: Privacy; readonly prefix: string },
): string {
  return ["", ...foldersAbove(name)].find((folder, depth) =>
    depth >= foldersAbove(prefix).length && !published.some((place) => isWithin(place, toName(folder)))
  ) ?? name;
}

/** Looks up the files that the user has named one by one. Returns those that exist, and reports the others. */
export async function findExisting(
  client: RingClient,
  files: readonly RemoteFile[],
  tally: Tally,
): Promise<RemoteFile[]> {
  const existing: RemoteFile[] = [];
  for (const file of files) {
    const { name, record = await findRecord(client, name) } = file;
    if (record !== undefined) existing.push({ ...file, record });
    else tally.fail({ name }, new RingError("notFound", `There is no file ${quoteText(name)}`));
  }
  return existing;
}
