/**
 * The selection: decides which files of a local folder take part in `ring put`, `ring sync` and `ring mirror`.
 *
 * The commands find files in different ways: `local_files.ts` walks a folder once, and a mirror follows events. Both
 * ask here about each name, the entries of each folder, each file and its content. All names are those in the ring. The
 * name of a folder ends in a slash.
 */
import { Buffer } from "node:buffer";
import { existsSync } from "node:fs";
import { basename } from "node:path";
import ignore, { type Ignore } from "ignore";
import { SiteHeaders } from "../../files/site/site_headers.ts";
import {
  type ExclusionReason,
  exclusionReason,
  hasGeneratedSecret,
  isBuilt,
  isConflictCopy,
  isForNewFiles,
  privateExclusionReason,
  type UploadedFolder,
} from "../../file_kinds/excluded_names.ts";
import { foldersOf, isHeadersFile, toName } from "../../protocol/records/name.ts";
import { containsSecret, type Fingerprint } from "../../protocol/wire/fingerprint.ts";
import type { Secret } from "../../protocol/wire/secret.ts";
import { decodeText, isInvalidText } from "../../runtime/text.ts";
import { ifFound, isDataDirectory } from "../../storage/system/data_directory.ts";
import { backupListName } from "./backup_list.ts";
import { LocalError, repairAdvice } from "../local_error.ts";
import { ignoreFileName, readConfidential } from "./excluded_files.ts";
import { privateListName } from "./private_list.ts";
import { readTextFile } from "./read_file.ts";

/** Why a name is left out. `ignored` is for names in the user's list, and for the lists of ring itself. */
export type Reason = ExclusionReason | "ignored";

/**
 * The files that take part, apart from those that give access to the ring:
 *
 * - `site`: those that belong on a web site. Names that no visitor or guest can read are judged as `private`.
 * - `private`: all of a person's files, also hidden ones and passwords, but no temporary files and no version control.
 * - `all`: every file, for `--all`.
 */
export type Scope = "site" | "private" | "all";

/** The settings of a {@linkcode Selection}. */
export interface SelectionOptions extends RingAccess {
  /** The folder of the ring that the files go to: empty, or with a slash at its end. */
  readonly prefix: string;
  readonly scope: Scope;
  /** Whether no visitor or guest can read a name. By default, they can read all. */
  readonly isClosed?: ((name: string) => boolean) | undefined;
  /** Whether only guests can read a name, and their links hide this content. */
  readonly linksHide?: (name: string, bytes: Uint8Array) => boolean;
  /** Whether a `_headers` with passwords is left out at a closed name, as they would open its folder. */
  readonly refusesPasswords?: (name: string) => boolean;
  /** Whether closed names get the files of version control, too. */
  readonly hasRepositories?: boolean | undefined;
  /**
   * Whether folders with the names of temporary files take part. A deploy leaves out `drafts~/`, which may be a backup.
   */
  readonly isMirror?: boolean;
}

/** The settings, and the local folder: `hasFile` tells whether it has a file with this name in the ring. */
type FolderOptions = SelectionOptions & Pick<UploadedFolder, "hasFile">;

/** The things that give access to the ring, and are never uploaded. */
export interface RingAccess {
  /** The paths of their files. */
  readonly secrets: readonly string[];
  /** The ring's secret. The scope `private` uploads files with other secrets, but none that contains this one. */
  readonly secret?: Secret | undefined;
  /**
   * For a computer, whose `secret` is only its password: the fingerprints of the ring's secret, as far as it has them.
   */
  readonly fingerprints?: readonly Fingerprint[] | undefined;
}

/** Files and folders that have so little in common that only a pattern for all names matches them all. */
const unlikeEntries = ["q", "q/", "Z7 x.y", "Z7 x.y/"];

/** The rules for the files of one folder. */
export class Selection {
  readonly #prefix: string;
  readonly #scope: Scope;
  readonly #options: FolderOptions;
  readonly #secrets: SecretFiles;
  /**
   * The user's list, by the rules of `.gitignore`. Absent without rules: matching a name takes as long as finding a
   * file.
   */
  readonly #list: { readonly ignored: Ignore; readonly wanted: Ignore } | undefined;
  /** The lines of the user's list that ask for files. */
  readonly #wantedLines: readonly string[];

  /** `lines` are those of `.ringignore`. */
  constructor(lines: readonly string[], options: FolderOptions) {
    const { prefix, scope, secrets } = this.#options = options;
    this.#prefix = toName(prefix);
    this.#scope = scope;
    this.#secrets = new SecretFiles(secrets);
    // `!*` and `!*/` name no file: they only take back a line such as `*`.
    const wanted = lines.filter((line) => /^!.*[\p{L}\p{N}]/u.test(line));
    this.#wantedLines = wanted;
    this.#list = lines.length === 0 ? undefined : {
      // Upper and lower case differ, as for git on Linux, on all systems.
      ignored: ignore({ ignorecase: false }).add(lines),
      wanted: ignore({ ignorecase: false }).add(wanted.map((line) => line.slice(1))),
    };
  }

  /**
   * Reads the `.ringignore` of a folder.
   *
   * @throws {LocalError} if it cannot be read.
   */
  static async read(folder: string, options: SelectionOptions): Promise<Selection> {
    const hasFile = (name: string) => existsSync(`${folder}/${name.slice(options.prefix.length)}`);
    return new Selection(options.scope === "all" ? [] : await readIgnoreFile(folder), { ...options, hasFile });
  }

  /** Why a file or a folder is left out because of its name. The caller checks the folders above it. */
  reasonForName(name: string): Reason | undefined {
    return this.isIgnored(name) ? "ignored" : this.#reasonForLastPart(name);
  }

  /** Whether a name would take part if no visitor or guest could read it. */
  isForPrivate(name: string): boolean {
    return this.#reasonForLastPart(name, true) === undefined;
  }

  /** Why a folder with these entries is left out. One entry can be enough for a reason. */
  reasonForFolder(name: string, entries: readonly string[]): ExclusionReason | undefined {
    if (isDataDirectory(entries)) return "ring";
    // Other folders may be called CVS too.
    const isCvs = entries.includes("Entries") && basename(name) === "CVS";
    const isWanted = this.#scope === "all" || (this.#options.hasRepositories && this.#isPrivate(name));
    return isCvs && !isWanted ? "versionControl" : undefined;
  }

  /** Why a file is left out under any name. */
  reasonForFile(info: Deno.FileInfo): ExclusionReason | undefined {
    return this.#secrets.has(info) ? "ring" : undefined;
  }

  /** Why a file is left out because of its content, which is the result of `readConfidential`. */
  reasonForContent(
    name: string,
    { confidential, bytes = new Uint8Array() }: ReturnType<typeof readConfidential>,
  ): ExclusionReason | undefined {
    const isPrivate = this.#isPrivate(name) || (confidential !== undefined && this.#options.linksHide?.(name, bytes));
    if (!isPrivate) return confidential === undefined || this.isWanted(name) ? undefined : "key";
    if (hasRingSecret(bytes, this.#options)) return "ringSecret";
    // A person's files may include a web site: the passwords in its `_headers` would open that folder.
    const isRule = isHeadersFile(name) && !this.isWanted(name) && this.#options.refusesPasswords?.(name);
    return isRule && new SiteHeaders(decodeText(bytes)).hasPasswords ? "password" : undefined;
  }

  /** Looks for the secret files again: an editor may have replaced them. */
  refreshSecrets(): void {
    this.#secrets.refresh();
  }

  /** Whether the user's list names a file or folder to upload, whatever it is: `!.htaccess`. */
  isWanted(name: string): boolean {
    if (this.#scope === "all") return true;
    if (this.#list === undefined) return false;
    const path = this.#pathOf(name);
    return this.#list.ignored.test(path).unignored && this.#list.wanted.ignores(path);
  }

  /** As {@linkcode isWanted}, but a line has to contain this word: `!*.js` is not meant for `_worker.js`. */
  isWantedAs(name: string, word: string): boolean {
    return this.#scope === "all" || (this.isWanted(name) && this.#wantedLines.some((line) => line.includes(word)));
  }

  /** Whether a file of the ring stays although the folder lacks it: such files are never uploaded from this folder. */
  isKept(name: string): boolean {
    const parts = foldersOf(this.#pathOf(name)).map((folder) => `${this.#prefix}${folder}/`);
    return this.isIgnored(name) || [name, ...parts].some((part) => {
      const reason = this.#reasonForLastPart(part);
      return reason !== undefined && !isForNewFiles(reason);
    });
  }

  /** Whether a file is neither uploaded nor deleted: the user's list names it, or it is a list of ring itself. */
  isIgnored(name: string): boolean {
    const last = basename(name);
    if (last === privateListName || last === backupListName) return true;
    if (this.#scope === "all") return false;
    if (last === ignoreFileName && this.#pathOf(name) === last) return true;
    return this.#list?.ignored.ignores(this.#pathOf(name)) === true;
  }

  /**
   * Whether the user's list names all that a folder may have, as `priv/*` does, so that nobody needs to read the folder.
   * The exceptions `!priv/a.html` and `!*.html` may be meant for its files, but `!.htaccess` is meant for one elsewhere.
   */
  ignoresAllIn(folder: string): boolean {
    if (this.isIgnored(folder)) return true;
    const path = this.#pathOf(folder);
    const excepted = this.#wantedLines.map((line) => line.replace(/^!\/?/, "").trimEnd()).map((pattern) =>
      pattern.startsWith(path) ? pattern.slice(path.length) : pattern.includes("*") ? basename(pattern) : ""
    );
    const entries = [...unlikeEntries, ...excepted.filter((pattern) => pattern !== "")];
    return entries.every((entry) => this.isIgnored(folder + entry.replace(/[*?]+/g, "q")));
  }

  #isPrivate(name: string): boolean {
    return this.#scope === "private" || (this.#scope === "site" && this.#options.isClosed?.(name) === true);
  }

  #reasonForLastPart(name: string, isPrivate = this.#isPrivate(name)): ExclusionReason | undefined {
    const { isMirror = false, hasRepositories, prefix: top, isClosed = () => false, hasFile } = this.#options;
    const reasonOf = isPrivate ? privateExclusionReason : exclusionReason;
    const isLasting = (isMirror || isPrivate) && name.endsWith("/");
    const reason = reasonOf(basename(name), { isLasting, hasRepositories });
    if (reason === undefined || isBuilt(name, { reason, top, isClosed, hasFile })) return undefined;
    if (!this.isWanted(name)) return reason;
    // A line such as `!*.html` is not meant for the losers of conflicts.
    const isLoser = this.#scope === "site" && !isPrivate && isConflictCopy(basename(name));
    return isLoser && !this.#wantedLines.some(isConflictCopy) ? "conflict" : undefined;
  }

  /** The path in the folder, with composed accents like the rules: a Mac decomposes them. */
  #pathOf(name: string): string {
    return toName(name).slice(this.#prefix.length);
  }
}

/** Whether these bytes contain the secret of the ring, or the password of this client. */
export function hasRingSecret(bytes: Uint8Array, { secret, fingerprints }: RingAccess): boolean {
  // A string is quicker to search than a `Buffer`. Latin-1 has one character for each byte.
  const content = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
  if (secret?.all.some((one) => content.includes(Buffer.from(one.reveal()).toString("latin1")))) return true;
  if (fingerprints === undefined) return false;
  return fingerprints.length === 0
    ? hasGeneratedSecret(content)
    : fingerprints.some((one) => containsSecret(content, one));
}

/** The files that give access to the ring. Their device and inode identify them under all names and links. */
export class SecretFiles {
  readonly #paths: readonly string[];
  #files: readonly Deno.FileInfo[] = [];

  constructor(paths: readonly string[]) {
    this.#paths = paths;
    this.refresh();
  }

  refresh(): void {
    this.#files = this.#paths.flatMap((path) => ifFound(() => Deno.statSync(path)) ?? []);
  }

  has({ dev, ino, birthtime }: Deno.FileInfo): boolean {
    // The file numbers of NTFS can be too large for JavaScript: then neighbours get the same one.
    const isExact = Number.isSafeInteger(ino);
    return this.#files.some((file) =>
      file.dev === dev && file.ino === ino && (isExact || Number(file.birthtime) === Number(birthtime))
    );
  }
}

/**
 * Reads the lines of a folder's `.ringignore`.
 *
 * @throws {LocalError} if it cannot be read.
 */
export async function readIgnoreFile(folder: string): Promise<readonly string[]> {
  const path = `${folder.replace(/\/+$/, "")}/${ignoreFileName}`;
  if (ifFound(() => Deno.lstatSync(path)) === undefined) return [];
  const text = await readTextFile(path, "rules").catch((error) => {
    const isOfSystem = error instanceof LocalError && error.cause !== undefined;
    throw isOfSystem ? new LocalError(`${error.message}. ${repairAdvice}`, { cause: error.cause }) : error;
  });
  // With a damaged rule, files that should be ignored would be uploaded. PowerShell appends lines in UTF-16.
  if (isInvalidText(text)) {
    throw new LocalError(`Cannot read the rules in ${JSON.stringify(path)}: save them as UTF-8`);
  }
  const lines = toName(text).split(/\r\n?|\n/);
  for (const [index, line] of lines.entries()) {
    const problem = line.startsWith("#") ? undefined : problemOfPattern(line);
    if (problem !== undefined) {
      throw new LocalError(`Cannot use line ${index + 1} of ${JSON.stringify(path)}: ${problem}`);
    }
  }
  return lines;
}

/** The longest pattern, in characters. */
const patternLengthMax = 4096;

/** How many inner `**` a pattern may have. Each multiplies the time for a deep path. */
const globstarsMax = 4;

/** Why a line of `.ringignore` cannot be used. To skip it would upload the files that it is meant for. */
function problemOfPattern(line: string): string | undefined {
  if (line.length > patternLengthMax) return `it is longer than ${patternLengthMax} characters`;
  const globstars = line.split("/").slice(1, -1).filter((part) => /^\*{2,}$/.test(part));
  return globstars.length > globstarsMax ? `it has /**/ more than ${globstarsMax} times` : undefined;
}
