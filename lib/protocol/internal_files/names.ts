/**
 * The internal files: the table of all kinds. A feature that stores something in the ring adds a row.
 *
 * Every server needs these files, but they are not part of a site. HTTP does not serve them, lists leave them out, and
 * so does a backup. Only markers have older versions (`hasVersions` in
 * `lib/storage/versions/version_rules.ts`). `lib/files/internal_files.ts` reads and changes them.
 *
 * Put a new kind below `_ring/notices/`: servers and clients of all releases accept that folder, and hide it.
 */
import { internalFolder, partsFolder, purgedFolder, stagingFolder } from "../../ring/file_record.ts";

/** The thing that a file is about. Clients that may use it may use the file, too. */
export interface Subject {
  /**
   * - `file`: an ordinary file is about itself.
   * - `path`: a file or a folder; the name has no slash at its end.
   * - `object`: an object of S3 whose key is not valid as the name of a file.
   * - `bucket`: an upload to a bucket; the name ends with a slash.
   * - `upload`: a part of an upload. Only clients that know its random ID can name it.
   * - `ring`: the whole ring.
   */
  readonly type: "file" | "path" | "object" | "bucket" | "upload" | "ring";
  /** The name of the file, folder, object or bucket; empty for the other types. */
  readonly name: string;
}

/** One kind of the internal files. */
interface InternalKind {
  /** The beginning of their names, or the name of the only one. It is stored, so it never changes. */
  readonly prefix: string;
  readonly about: Exclude<Subject["type"], "file">;
  /** Whether a copy or a backup of the file or folder that they are about has them, too. */
  readonly isCopied?: true;
  /** Whether no client can put them. */
  readonly isReserved?: true;
  /** Present if they decide who gets in, so that a computer cannot put them. It may delete those that are `endable`. */
  readonly guard?: "endable" | "fixed";
}

const table = {
  /** Folders that may be empty, or are private (`marker.ts`). */
  markers: { prefix: "_ring/folders/", about: "path", isCopied: true },
  /** The properties of WebDAV (`lib/features/webdav/properties.ts`). */
  properties: { prefix: "_ring/properties/", about: "path", isCopied: true },
  /** The locks of files and folders (`lib/features/webdav/locks.ts`). */
  locks: { prefix: "_ring/locks/", about: "path" },

  /** Objects of S3 whose keys no file can have, from before the index (`lib/features/s3/legacy_objects.ts`). */
  objects: { prefix: "_ring/keys/", about: "object" },
  /** The objects of S3 whose keys are not the names of their files (`lib/protocol/records/object_key.ts`). */
  objectIndex: { prefix: "_ring/notices/names/", about: "object" },
  /** Unfinished uploads to S3 (`lib/features/s3/uploads.ts`), and their parts. */
  uploads: { prefix: "_ring/uploads/", about: "bucket" },
  parts: { prefix: partsFolder, about: "upload" },
  /** Resumable uploads (`lib/files/uploads/`): their claims of space, their bytes, and their results. */
  claims: { prefix: "_ring/parts/open/", about: "ring" },
  uploadedBytes: { prefix: "_ring/parts/bytes/", about: "ring" },
  finishedUploads: { prefix: "_ring/parts/done/", about: "ring" },

  /** The keys of people and programs, and links (`access_key.ts`). No bucket is named `_ring`, so no object is here. */
  keys: { prefix: "_ring/keys/_ring/", about: "ring", guard: "endable" },
  /** The keys of computers (`computer.ts`), an empty file from the day of their last use, and their invitations. */
  computers: { prefix: "_ring/notices/computers/keys/", about: "ring", guard: "fixed" },
  computerUses: { prefix: "_ring/notices/computers/uses/", about: "ring", guard: "fixed" },
  invitations: { prefix: "_ring/notices/computers/invitations/", about: "ring", guard: "fixed" },
  /** The ends and the moves of links (`link_note.ts`), and their extended times (`access_key.ts`). */
  linkNotes: { prefix: "_ring/notices/links/", about: "ring", guard: "fixed" },
  linkMoves: { prefix: "_ring/notices/link-moves/", about: "ring", guard: "fixed" },
  linkTimes: { prefix: "_ring/notices/link-times/", about: "ring", guard: "fixed" },
  /** Whether the ring is private, its public folders, and its site folder (`privacy.ts`). */
  privacy: { prefix: "_ring/notices/private/", about: "ring" },
  /** A file for each login, named by its ID (`login_files.ts`). To revoke the login, delete the file. */
  logins: { prefix: "_ring/notices/logins/", about: "ring", guard: "endable" },
  /** An empty file for each code that was used, and each session that has ended (`lib/web/auth/logins.ts`). */
  usedCodes: { prefix: "_ring/notices/used-codes/", about: "ring", guard: "fixed" },
  logouts: { prefix: "_ring/notices/logouts/", about: "ring", guard: "fixed" },
  /** An empty file that exists if the page has an origin of its own (`lib/server/ports/page_origin.ts`). */
  separatePage: { prefix: "_ring/notices/separate-page", about: "ring" },

  /** Mounted buckets (`mount.ts`). The names of keys have no slash, so no key has a file here. */
  mounts: { prefix: "_ring/keys/_ring/mounts/", about: "ring" },
  /** The certificates of public sites (`lib/server/domains/certificate_files.ts`). */
  certificates: { prefix: "_ring/certificates/", about: "ring", guard: "fixed" },
  /** The domains of each server, named by its ID (`lib/server/domains/ring_domains.ts`). */
  domains: { prefix: "_ring/certificates/servers/", about: "ring", guard: "fixed" },
  /** The host names and the settings of the sites (`sites.ts`). */
  sites: { prefix: "_ring/notices/sites/", about: "ring" },
  /** The last deploys (`lib/server/backend/changes/deploys.ts`). */
  deploys: { prefix: "_ring/notices/deploys.json", about: "ring" },
  /** A file for each deploy of a site, and for each name of a preview (`deploy_records.ts` and `preview_names.ts` there). */
  deployRecords: { prefix: "_ring/notices/deploys/", about: "ring", guard: "fixed" },
  previewNames: { prefix: "_ring/notices/previews/", about: "ring", guard: "fixed" },
  /** A file for each preview that was withdrawn (`preview_revocations.ts` there). */
  previewEnds: { prefix: "_ring/notices/preview-ends/", about: "ring", guard: "fixed" },
  /** A file for each rule with passwords that has changed (`lib/files/access/password_notes.ts`). */
  passwordNotes: { prefix: "_ring/notices/passwords/", about: "ring", guard: "fixed" },
  /** The last command of each client that no undo takes back (`lib/files/history/last_commands.ts`). */
  lastCommands: { prefix: "_ring/notices/last-commands/", about: "ring" },
  /** The mirrors and backups (`mirror_list.ts`). */
  mirrors: { prefix: "_ring/notices/mirrors.json", about: "ring" },
  /**
   * The servers with `--notify`, and the problems that they have sent (`lib/server/health/notifications/notifier.ts`).
   */
  sentNotifications: { prefix: "_ring/notices/told.json", about: "ring" },
  sentProblems: { prefix: "_ring/notices/problems.json", about: "ring" },
  /** An empty file for each problem that the owner has dismissed, named by its ID (`lib/status/health.ts`). */
  dismissed: { prefix: "_ring/notices/dismissed/", about: "ring" },

  /** The marks of purges, and staged files. The core and the store know them (`lib/ring/file_record.ts`). */
  purges: { prefix: purgedFolder, about: "ring" },
  staged: { prefix: stagingFolder, about: "ring" },
  /** The kinds of later releases. */
  later: { prefix: "_ring/notices/", about: "ring" },
  unknown: { prefix: internalFolder, about: "ring", isReserved: true },
} as const satisfies Record<string, InternalKind>;

/** The `prefix` of each kind. */
export const internalNames = Object.fromEntries(
  Object.entries(table).map(([kind, { prefix }]) => [kind, prefix]),
) as Readonly<Record<keyof typeof table, string>>;

/** The longest prefix comes first, as it counts if several match. */
const internalKinds: readonly InternalKind[] = Object.values(table).sort((a, b) => b.prefix.length - a.prefix.length);

/** The folders of the files that are about one file or folder, and have its name. */
export const pathFolders: readonly string[] = internalKinds.filter(({ about }) => about === "path").map(({ prefix }) =>
  prefix
);

/** The folders of the files that belong to a file or a folder, and are in its copies and backups. */
export const copiedFolders: readonly string[] = internalKinds.filter(({ isCopied }) => isCopied).map(({ prefix }) =>
  prefix
);

/** The kind of one of the internal files; `undefined` for other files. */
export function kindOf(name: string): InternalKind | undefined {
  return name.startsWith(internalFolder) ? internalKinds.find(({ prefix }) => name.startsWith(prefix)) : undefined;
}

/**
 * The place of a file in the tree that people see: its name, or that of a folder, with a slash at its end, if it is the
 * marker of one. `undefined` for all others of the internal files.
 */
export function placeOf(name: string): string | undefined {
  if (!name.startsWith(internalFolder)) return name;
  return name.startsWith(internalNames.markers) ? `${name.slice(internalNames.markers.length)}/` : undefined;
}

/** Whether a list of the names with `prefix` may have a file. Only a client that names an upload gets its parts. */
export function isListedUnder(name: string, prefix: string): boolean {
  return !name.startsWith(internalNames.parts) || subjectOf(prefix).type === "upload";
}

const uploadId = /^[0-9a-z]{29}\//;

/** Finds out what a file is about. */
export function subjectOf(name: string): Subject {
  const kind = kindOf(name);
  if (kind === undefined) return { type: "file", name };
  const ring: Subject = { type: "ring", name: "" };
  const { prefix, about: type } = kind;
  const rest = name.slice(prefix.length);
  const [bucket = ""] = rest.split("/", 1);
  switch (type) {
    case "path":
      return { type, name: rest };
    case "object": {
      // Without `node:buffer`, as the lab has this file in a browser.
      const [hex = ""] = /^(?:[0-9a-f]{2})*/i.exec(rest.slice(bucket.length + 1)) ?? [];
      const key = new TextDecoder("utf-8", { ignoreBOM: true }).decode(Uint8Array.fromHex(hex));
      return { type, name: `${bucket}/${key}` };
    }
    case "bucket":
      return { type, name: `${bucket}/` };
    case "upload":
      return uploadId.test(rest) ? { type, name: "" } : ring;
    case "ring":
      return ring;
  }
}

/** The name of a part of an S3 upload. */
export function partName(id: string, number: number): string {
  return `${internalNames.parts}${id}/${String(number).padStart(5, "0")}`;
}
