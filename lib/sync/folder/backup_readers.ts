/**
 * The readers of the files in a backup, by the backup's own `_headers` and private folders. The ring may have other
 * rules by now, or none.
 */
import { join } from "node:path";
import { folderBeside, guardAmong, readersAt } from "../../files/access/guards.ts";
import { SiteHeaders } from "../../files/site/site_headers.ts";
import { isClosing } from "../../protocol/internal_files/marker.ts";
import { placeOf } from "../../protocol/internal_files/names.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { isFromGuest } from "../../protocol/records/guest_files.ts";
import { foldersAbove, headersName, isHeadersFile, isWithin } from "../../protocol/records/name.ts";
import type { Readers } from "../../protocol/requests.ts";
import { ignoring } from "../../runtime/errors.ts";
import { decodeText } from "../../runtime/text.ts";
import { sha256Of } from "../../storage/body.ts";
import { ifFound } from "../../storage/system/data_directory.ts";
import { exists } from "./write_file.ts";
import { type BackedFile, backupListName, readBackupList } from "./backup_list.ts";
import { inheritsPasswords, privacyOf } from "../../protocol/internal_files/privacy.ts";

/** Finds the readers of a file by the rules of a backup; `undefined` for everybody. */
export type ReadersOf = (file: Pick<BackedFile, "name" | "more">) => Readers | undefined;

/** Reads the rules of the backup in `folder`. */
export function readBackupReaders(folder: string, files: readonly BackedFile[]): ReadersOf {
  const rules = new Map<string, SiteHeaders | "damaged">();
  const closed = new Set<string>();
  for (const file of files) {
    const place = placeOf(file.name);
    if (isFromGuest(file)) continue;
    if (isHeadersFile(file.name)) rules.set(file.name, readHeaders(folder, file));
    else if (place?.endsWith("/") && isClosing(file)) closed.add(place);
  }
  const privacy = privacyOf(files);
  return (file) => {
    const folders = factOf(file, "acl") === undefined ? foldersAbove(file.name) : [];
    const guard = guardAmong(file.name, {
      headersIn: (folder) => rules.get(folder + headersName),
      closed: folders.findLast((folder) => closed.has(folder)),
      site: inheritsPasswords(privacy, file.name) ? privacy.site : undefined,
    });
    return guard && readersAt(guard);
  };
}

/** Finds the passwords that an upload of a part of a backup would lose, as their `_headers` is outside the part. */
export class LeftPasswords {
  readonly #folder: string;
  /**
   * The list of the backup, by paths. It is read only if a `_headers` needs it: a damaged list must not stop other
   * uploads.
   */
  #files: Promise<ReadonlyMap<string, BackedFile>> | undefined;
  /** The rules above each folder that was asked for. */
  readonly #readers = new Map<string, ReadersOf>();

  private constructor(folder: string) {
    this.#folder = folder;
  }

  /** Returns `undefined` if `folder` is no backup. */
  static in(folder: string): LeftPasswords | undefined {
    return isThere(join(folder, backupListName)) ? new LeftPasswords(folder) : undefined;
  }

  /** The paths with such a password in a part: a file, or a folder with a slash at its end. */
  async placesIn(part: string): Promise<readonly string[]> {
    const above = [...foldersAbove(part.replace(/\/$/, "")), "", folderBeside(part) ?? []].flat().map((folder) =>
      folder + headersName
    )
      .filter((path) => isThere(join(this.#folder, path)));
    if (above.length === 0) return [];
    const byPath = await (this.#files ??= this.#readList());
    const readRules = () => readBackupReaders(this.#folder, above.flatMap((path) => byPath.get(path) ?? []));
    const readersOf = this.#readers.getOrInsertComputed(above.join("\n"), readRules);
    const file = byPath.get(part);
    const files = file === undefined ? byPath.values().filter(({ path }) => isWithin(path, part)) : [file];
    return [...new Set([...files].flatMap((file) => readersOf(file)?.place ?? []))];
  }

  async #readList(): Promise<ReadonlyMap<string, BackedFile>> {
    const files = await readBackupList(this.#folder) ?? [];
    return new Map(files.map((file) => [file.path, file]));
  }
}

function isThere(path: string): boolean {
  // A folder above the uploaded one may be closed to the user.
  return ignoring([Deno.errors.PermissionDenied], () => exists(path)) ?? false;
}

function readHeaders(folder: string, { path, sha256 }: BackedFile): SiteHeaders | "damaged" {
  const bytes = ifFound(() => Deno.readFileSync(join(folder, path)));
  return bytes && sha256Of(bytes) === sha256 ? new SiteHeaders(decodeText(bytes)) : "damaged";
}
