/**
 * Resources: the files of a ring as WebDAV sees them, in folders.
 *
 * A ring has no folders, only names with slashes. A folder exists while there is a file in it. If a client creates one
 * explicitly, an empty internal file marks it (`lib/protocol/records/name.ts`), and the folder stays when it is empty.
 */
import { ResourceError } from "../../files/problem.ts";
import type { FileAnswer, ListedFile } from "../../protocol/requests.ts";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import { type ClientFile, isInRing } from "../../files/client_file.ts";
import { notWritten } from "../../files/conditional_write.ts";
import { receiveBytes } from "../../files/file_request.ts";
import type { ChangeOptions, ChangeResult, FileChange, Files } from "../../files/backend.ts";
import { currentRequester, handleFor } from "../../files/client_changes.ts";
import { internalNames, pathFolders } from "../../protocol/internal_files/names.ts";
import { commandId } from "../../protocol/records/command_id.ts";
import { type CommandKind, shortenKind } from "../../protocol/records/command_kind.ts";
import { contentTypeOf, storedContentType } from "../../file_kinds/content_type.ts";
import { foldersOf, nameError, quoteText, toName } from "../../protocol/records/name.ts";
import { shortenWhat } from "../../protocol/records/origin.ts";
import { removalFacts } from "../../protocol/records/removal.ts";
import { SharedTexts } from "../../protocol/wire/shared_texts.ts";
import { type FileRecord, inlineBytesMax } from "../../ring/file_record.ts";
import type { FileRequest } from "../../ring/step.ts";
import { Turns } from "../../runtime/turn.ts";
import { takeSmall } from "../../storage/body.ts";
import { FileTree } from "../../web/files/file_tree.ts";
import {
  encodeName,
  type FileTarget,
  parseTarget,
  type RootedTarget,
  type WebRequest,
} from "../../web/http/request.ts";

/** The most files in a folder that one request deletes, moves or copies: the server holds them all in memory. */
const folderFilesMax = 100_000;

function tooManyFiles(folder: string): string {
  return `Nothing was changed, as ${quoteText(folder)} has more than ${
    folderFilesMax.toLocaleString("en")
  } files: change the folders in it one by one, or use "ring delete" or "ring move"`;
}

/**
 * Other clients have changed a file in a folder while the whole folder was to be changed. The change of the folder was
 * cancelled.
 */
export class ChangedError extends ResourceError {
  constructor() {
    super(503, "Other clients keep changing files in this folder; try again");
  }
}

/** The resource that a request is about. */
export interface DavTarget {
  /** The path in the ring, without a slash at its end, in the form in which names are stored. */
  readonly path: string;
  /** The same path in the client's form of Unicode. */
  readonly spelled: string;
  /** The folder of the host name: empty, or with a slash at its end. */
  readonly root: string;
  /** Whether the URL had a slash at its end: it means the folder if there is a file of the same name. */
  readonly hasSlash: boolean;
  /** The path under which a proxy serves the ring, such as `/files`; empty without one. */
  readonly base: string;
}

/** The resource that a request is about. */
export function davTarget({ headers }: WebRequest, target: RootedTarget): DavTarget {
  // Each proxy on the way may add a part.
  const base = headers["x-forwarded-prefix"]?.toString().replace(/\/?\s*(,\s*|$)/g, "") ?? "";
  const spelled = pathIn(target);
  return { path: toName(spelled), spelled, root: target.root, hasSlash: target.type === "folder", base };
}

/** The path of a file or a folder as the client sees it. */
export function hrefOf(
  path: string,
  { root, base, isFolder }: Pick<DavTarget, "root" | "base"> & { readonly isFolder: boolean },
): string {
  const name = encodeName(path.slice(root.length));
  return base + (isFolder && !name.endsWith("/") ? `${name}/` : name);
}

/** The path in a URL of the client, or in a path; `undefined` if it is not a file or a folder here. */
export function pathOf(url: string, target: Pick<DavTarget, "root" | "base">): string | undefined {
  const path = spelledPathOf(url, target);
  return path && toName(path);
}

/** The same in the client's form of Unicode. */
export function spelledPathOf(url: string, { root, base }: Pick<DavTarget, "root" | "base">): string | undefined {
  const [, path = ""] = /^(?:https?:\/\/[^/?]*)?(.*)$/is.exec(encodeBytes(httpUrl(url))) ?? [];
  if (path !== base && !path.startsWith(`${base}/`)) return undefined;
  const target = parseTarget(path.slice(base.length) || "/");
  return target.type === "file" || target.type === "folder" ? root + pathIn(target) : undefined;
}

/** A URL with the scheme of HTTP: KDE sends `webdav://` and `webdavs://`, and GNOME has `dav://` and `davs://`. */
export function httpUrl(url: string): string {
  return url.replace(/^(?:web)?dav(?=s?:\/\/)/i, "http");
}

/**
 * Percent-encodes the characters that some programs send unencoded: spaces, and UTF-8. A header field has each byte of
 * UTF-8 as one character.
 */
function encodeBytes(url: string): string {
  return url.replace(/[ \x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`);
}

function pathIn(target: FileTarget): string {
  return target.type === "file" ? target.name : target.prefix.replace(/\/$/, "");
}

/** How many folders are remembered that have just lost a file, and for how long, in milliseconds. */
const emptiedMax = 1000;
const emptiedMs = 10_000;

/** When each folder has last lost a file, in milliseconds of a monotonic clock. */
export class EmptiedFolders extends BoundedMap<string, number> {
  constructor() {
    super(emptiedMax);
  }
}

/** The files and folders of a ring, and the changes that WebDAV makes to them. */
export class Resources extends FileTree {
  readonly #emptied: EmptiedFolders;

  /** `emptied` is the same for all clients. */
  constructor(backend: Files, emptied: EmptiedFolders = new EmptiedFolders()) {
    super(backend);
    this.#emptied = emptied;
  }

  /**
   * Whether a folder has just lost a file. A folder without a marker disappears with its last file. But file managers
   * delete the files of a folder and then the folder itself, and report an error if it does not exist any more.
   */
  wasFolder(path: string): boolean {
    return (this.#emptied.get(path) ?? -Infinity) > performance.now() - emptiedMs;
  }

  /** Notes that a file was removed: the folders above it may have lost their last file. */
  noteEmptied(path: string): void {
    for (const folder of foldersOf(path)) this.#emptied.set(folder, performance.now());
  }

  /** Makes a folder. Returns `false` if the folder already has a marker. */
  makeFolder(path: string): Promise<boolean> {
    return this.create(internalNames.markers + path);
  }

  /** Creates an empty file. Returns `false` if there already is a file of this name. */
  async create(name: string): Promise<boolean> {
    const ask = await receiveBytes(this.backend, name);
    return (await this.#request({ ...ask, replaces: "" })).status !== 412;
  }

  /**
   * Sets when a file was modified, in milliseconds since 1970, unless it is changed at the same time. In a mounted
   * folder, the bucket sets the dates.
   */
  async setDate(record: ClientFile, modified: number): Promise<void> {
    if (record.modified === modified || !isInRing(record)) return;
    const { name: item, sha256, size, contentType, more, stamp: replaces } = record;
    await this.#request({
      type: "PUT",
      item,
      sha256,
      size,
      contentType,
      modified,
      replaces,
      // Every server has a large body already.
      ...(size <= inlineBytesMax && this.#read(record)),
      ...(more !== undefined && { more }),
    }, record);
  }

  /**
   * Removes a folder with everything in it.
   *
   * @throws {ChangedError} If others change a file in it meanwhile.
   */
  async removeFolder(path: string): Promise<void> {
    const files = await Array.fromAsync(this.partsOf(path));
    // A published folder can exist without a marker.
    const deletions = files.length > 0
      ? files.map((file) => deletionOf(file, path))
      : [{ name: internalNames.markers + path }];
    assertChanged(await this.changeFiles(deletions, { what: `delete ${path}/` }));
    this.noteRemoved(path);
  }

  /**
   * The files with a prefix, for a request that changes them all.
   *
   * @throws {ResourceError} 403 if there are more than `folderFilesMax`.
   */
  async *filesToChange(prefix: string): AsyncGenerator<ClientFile, void, void> {
    const [turns, texts] = [new Turns(), new SharedTexts()];
    let count = 0;
    for await (const file of this.filesIn(prefix)) {
      if (++count > folderFilesMax) throw new ResourceError(403, tooManyFiles(prefix));
      if (turns.isOver) await turns.share();
      const { stamp, contentType, more } = file;
      const shared = { ...file, stamp: texts.share(stamp), contentType: texts.share(contentType) };
      if (more !== undefined) shared.more = texts.share(more);
      yield shared;
    }
  }

  /** Everything in a folder, and the files with the properties, the locks and the markers of all that. */
  async *partsOf(path: string): AsyncGenerator<ClientFile, void, void> {
    for (const own of ["", ...pathFolders]) {
      yield* this.filesToChange(`${own}${path}/`);
    }
    yield* await this.internalFiles(path);
  }

  /**
   * Changes all files, or none if one of them cannot be changed. With a text `what`, this is one command in the log.
   * `beforeSteps` is that of {@linkcode ChangeOptions}.
   */
  async changeFiles(
    files: readonly FileChange[],
    { what, beforeSteps }: { readonly what?: string } & Pick<ChangeOptions, "beforeSteps"> = {},
  ): Promise<ChangeResult> {
    const options = { isWhole: true, areKeys: true, ...(beforeSteps && { beforeSteps }) };
    const change = () => this.backend.changeFiles(files, options);
    return await (what === undefined ? change() : inCommand({ what, kind: { type: "other" } }, change));
  }

  /** Notes that a folder was removed: those above may have lost their last file. */
  noteRemoved(path: string): void {
    this.noteEmptied(path);
    this.#emptied.delete(path);
  }

  /** The files with the properties, the locks and the marker of a file or folder. */
  async internalFiles(path: string): Promise<readonly ClientFile[]> {
    const files = await Promise.all(pathFolders.map((own) => this.internal.find(own + path)));
    return files.filter((file) => file !== undefined);
  }

  /** Removes the {@linkcode internalFiles} of a file or folder that was deleted. */
  async removeOwn(path: string, files: readonly ClientFile[]): Promise<void> {
    this.noteEmptied(path);
    for (const { name: item, stamp: replaces } of files) {
      await this.#request({ type: "DELETE", item, replaces, more: removalFacts(item) });
    }
  }

  #read({ sha256 }: FileRecord): { readonly body: Uint8Array } {
    const body = takeSmall(this.backend.openBody(sha256));
    if (body !== undefined) return { body };
    throw new ResourceError(503, "The content of this file is not available on this server; try again later");
  }

  /**
   * Asks the ring for a write. Also returns a 412, which means that the file has another version than the one to be
   * replaced. `source` is the file that is copied.
   */
  async #request(ask: FileRequest, source?: ClientFile): Promise<FileAnswer> {
    assertName(ask.item);
    const { answer, body } = await this.backend.request(ask, source && { sources: [source] });
    body?.close();
    // A file that another client has deleted is no error.
    const isGone = ask.type === "DELETE" && answer.status === 404;
    if (answer.status < 300 || answer.status === 412 || isGone) return answer;
    throw new ResourceError(answer.status, answer.error ?? notWritten, answer);
  }
}

/** Checks a name that a request has not named itself: those of copies, locks and properties may be too long. */
export function assertName(name: string): void {
  const error = nameError(name);
  if (error !== undefined) throw new ResourceError(403, error);
}

/**
 * Checks that a change was made.
 *
 * @throws {ChangedError} If others have changed one of the files meanwhile.
 * @throws {ResourceError} If a file cannot be changed for another reason.
 */
export function assertChanged({ refused }: Pick<ChangeResult, "refused">): void {
  const other = refused.values().find(({ status }) => status !== 412);
  if (other !== undefined) throw new ResourceError(other.status, other.error ?? notWritten, other);
  if (refused.size > 0) throw new ChangedError();
}

/** The line of a change that deletes a file, because the folder at `path` is removed. */
export function deletionOf({ name, stamp }: ClientFile, path: string): ListedFile {
  return { name, replaces: stamp, more: removalFacts(`${path}/`) };
}

/**
 * Makes a change as one command, so that it is one line in the log. If the client has named a command, the change
 * belongs to that.
 */
export function inCommand<Result>(
  { what, kind, id = commandId(Date.now()) }: {
    readonly what: string;
    readonly kind: CommandKind;
    readonly id?: string;
  },
  change: () => Result,
): Result {
  const client = currentRequester();
  if (client === undefined || client.command !== undefined) return change();
  const text = shortenWhat(client.what === undefined ? what : `${what} (${client.what})`);
  return handleFor({ ...client, command: id, what: text, kind: shortenKind(kind) }, change);
}

/** The content type of a copy: programs often put a file under another name first, and then rename it. */
export function typeOfCopy({ name, contentType }: ClientFile, copy: string): string {
  if (contentTypeOf(copy) === contentTypeOf(name)) return contentType;
  // A GET checks whether the text is UTF-8.
  return storedContentType(copy, { isUtf8: true });
}
