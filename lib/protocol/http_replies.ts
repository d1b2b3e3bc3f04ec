/**
 * The JSON that the server sends to its page (`lib/web/ROUTES.md`). Both sides use these types, and the page checks
 * nothing: the same program has sent it. A time is a number of milliseconds since 1970, or a text as in ISO 8601.
 */
import type { FileRecord } from "../ring/file_record.ts";
import type { PathAudience } from "./audiences.ts";
import type { Coded } from "./codes.ts";
import type { AccessKey } from "./internal_files/access_key.ts";
import type { MirrorList } from "./internal_files/mirror_list.ts";
import type { Cover, DatePage, HeldBackPage } from "./photo_replies.ts";
import type { Origin } from "./records/origin.ts";
import type {
  AccessList,
  DeletedFile,
  Forgotten,
  Gain,
  Health,
  ListedMember,
  LoggedCommand,
  StatusAnswer,
} from "./requests.ts";
import type { ListedDeploy, ListedPreview, RollbackAnswer } from "./wire/deploy_messages.ts";

/** JSON leaves out a field that is `undefined`. */
type Maybe<Fields> = { [Name in keyof Fields]?: Fields[Name] | undefined };

/** The same fields, with these times as texts. */
type Dated<Fields, Times extends keyof Fields> = Omit<Fields, Times> & Readonly<Record<Times, string>>;

/** A part of a list. `next` is the `after` or `before` of the following part. */
type Part<Fields> = Fields & Maybe<{ next: string }>;

type Content = Pick<FileRecord, "size" | "sha256" | "contentType">;

/** The replies, by their paths below `/_ring/`. */
export interface Replies {
  "access": { folder: string; withPrivateFlag?: readonly string[] };
  "access.json": AccessList;
  "audiences.json": { audiences: readonly PathAudience[] };
  "protected.json": Maybe<{ largest: { place: string; bytes: number; areDeleted: boolean; upTo: string } }>;
  "deleted.json": Part<Record<"files" | "others" | "folders", readonly Deleted[]>> & Maybe<{ earlier: string }>;
  "empty": Part<{ purged: number; skipped: readonly string[]; deploys?: readonly string[] | undefined }>;
  "end-login": { id: string };
  "end-preview": { id: string };
  "extend": { name: string; until: number | undefined };
  "files.json": Part<{ files: readonly Omit<FolderEntry, "type">[] }>;
  /** Also that of `at/TIME/FOLDER/`, which has the `earlier` name of a renamed folder. */
  "folder.json": Part<
    & { folder: string; entries: readonly FolderEntry[] }
    & Maybe<{ isPrivate: boolean; hasPassword: boolean; missing: string; earlier: string }>
  >;
  "forget-computer": Forgotten;
  "health.json": Health;
  "held-back.json": HeldBackPage;
  "invite": { invitation: string | undefined; until: number };
  "judge": VerdictCounts;
  "link": { name: string; link: string; url: string | undefined };
  "locks.json": { locks: readonly Lock[] };
  "log.json": Part<{ commands: readonly Command[]; keptFrom: string }>;
  "mirrors.json": Pick<MirrorList, "mirrors" | "events" | "backups"> & { alerts: readonly unknown[] };
  "pass": { link: string };
  "photo-link": { link: string };
  "previews.json": { previews: readonly Preview[] };
  "deploys.json": { deploys: readonly Dated<ListedDeploy, "made">[]; next?: string | undefined };
  /** Only the rollback to a deploy has a dry run and a verdict. */
  "publish":
    & { id: string; files: number }
    & Maybe<{ copies: number; deleted: number; planned: PlannedNames }>
    & Pick<RollbackAnswer, "purged" | "kept">
    & VerdictCounts;
  "relink": { name: string };
  /** The restore of one version. Its dry run, and that of a folder, answer as an undo does. */
  "restore": { name: string } & Maybe<{ copies: number; otherPasswords: number }>;
  "share": Replies["link"] & Maybe<{ label: string; hidesPlaces: true } & SharedPath>;
  "shares.json": Sharing;
  "status.json": OwnStatus;
  "taken.json": DatePage;
  "taken.json?cover": Cover;
  "undelete": Part<Undone>;
  "undo": Part<Undone>;
  "unshare": { name: string };
  "versions.json": { name: string; keptFrom: string; versions: readonly Version[] };
  "zip":
    & { selection: string | null; files: number; folders: number; refused: number; bytes: number }
    & Maybe<{ missing: { count: number; names: readonly string[] }; mayLackMore: true }>;
}

/** A verdict, with the numbers of its files. */
export type VerdictCounts =
  & Maybe<
    Record<"opened" | "closed" | "otherPasswords", number> & { refusal: string; gains: readonly Gain[] }
  >
  & Coded;

/** The result of an undo or a restore. `names` are the first of the `kept` files, which could not be taken back. */
export interface Undone extends VerdictCounts {
  restored: number;
  deleted: number;
  kept: number;
  names: string[];
  /** How many files only get an earlier name back. They count as restored and as deleted. */
  moved?: number | undefined;
  /** How many files of a deploy were edited since. Its undo reverts these edits, too. */
  edited?: number | undefined;
  /** Only if no file has changed: how many empty folders have come back, and how many are removed. */
  restoredFolders?: number | undefined;
  deletedFolders?: number | undefined;
  /** Only in a dry run. */
  planned?: PlannedNames | undefined;
}

/** The first files that a dry run would change, by what happens to them. Files that only move are in no list. */
export type PlannedNames = Maybe<Record<"deleted" | "restored" | "edited", readonly string[]>>;

/** A file or a folder in a list. */
export interface FolderEntry extends Maybe<Content>, Partial<Omit<FolderContent, "modified">> {
  type: "file" | "folder";
  name: string;
  modified: string;
  /** Identifies the content of a file in a bucket, which has no `sha256`. */
  etag?: string | undefined;
  /** Whether only people with a login or a link can read it. */
  isPrivate?: boolean;
  /** Of a folder that is not private: whether visitors need a password from a `_headers`. */
  hasPassword?: boolean;
  /** Of the result of a search: whether the server cannot tell now who reads it. */
  hasUnknownReaders?: true;
  /** Of a file: whether only a server that is off has its content. */
  isUnavailable?: true | undefined;
  stamp?: string | undefined;
  /** In a list of the past: whether the file was changed or deleted later. */
  since?: "changed" | "deleted" | undefined;
}

/** The files in a folder and all its subfolders. */
export interface FolderContent {
  files: number;
  bytes: number;
  /** The newest of their dates. */
  modified: number;
  /** Present, and true, if there are more files than were counted. */
  isMore?: true;
  /** Whether most of the files are photos and videos. */
  isAlbum?: boolean;
}

export type Command = Omit<Dated<LoggedCommand, "from" | "until">, "by"> & Pick<Origin, "by">;

/** A version of a file, or its deletion. `name` is present if the file had another name then. */
export type Version =
  & Omit<Origin, "command">
  & { written: string; stamp: string }
  & Maybe<
    Content & Record<"id" | "name" | "movedFrom" | "movedTo" | "modified", string> & { deleted: true }
  >;

/** A deleted file or empty folder. `deletion` is the stamp of its tombstone, and `id` the command that has deleted it. */
type Deleted =
  & Omit<Origin, "command">
  & Pick<DeletedFile, "onlyByName" | "folder">
  & Content
  & Record<"name" | "stamp" | "written" | "deleted" | "until" | "deletion", string>
  & Maybe<{ id: string; /** Whether its deletion has named its `folder`. */ withFolder: true }>;

/** The lock of a file or a folder. `isDeep` if everything in the folder is locked, too. */
export type Lock = Record<"name" | "owner" | "until", string> & Record<"isShared" | "isDeep", boolean>;

/** With `hasOwnOrigin`, it is shown at the host name with a dot at its end. */
export type Preview = Dated<ListedPreview, "made" | "until"> & { readonly hasOwnOrigin?: true };

/** A key without what its password is made from, with the path that it opens now. */
export type Share = Omit<AccessKey, "nonce" | "met" | "until"> & {
  readonly until: number | undefined;
  readonly made: number;
  /** The name of the computer that has made it, or else an IP address. */
  readonly madeBy: string | undefined;
  /** When a link has lost its path, and when the owner has given it that path. */
  readonly lost?: number;
  readonly given?: number;
};

/** The facts about a file, or a folder: with a slash at its end, or empty for all files. */
export interface SharedPath {
  /** Whether nobody can read it without a link or a login. */
  readonly isPrivate: boolean;
  /** In `shares.json`, if it is not private: whether visitors need a password from a `_headers`. */
  readonly hasPassword?: boolean;
  /** The private folders in it. A link that shows the folder shows these, too. */
  readonly privateInside: readonly string[];
  /** Present if it is public, and is a web site or a part of one. Visitors lose it when it becomes private. */
  readonly site?: "whole" | "part";
}

/** Somebody has made a folder private or public. `folder` is empty for the whole ring. */
export type ReaderChange = { readonly folder: string; readonly isPrivate: boolean; readonly at: number };

/** The links and keys. The parameters of the request decide about `place`, the `bytes` in it, and `readers`. */
export type Sharing = Maybe<
  Record<"shares" | "ended" | "expired", readonly Share[]> & {
    removed: readonly { name: string; at: number }[];
    readers: readonly ReaderChange[];
    place: SharedPath;
    bytes: number;
  }
>;

/** A change of one member, as a server has noticed it. `full` if the member had no space for files. */
export interface MemberChange extends Pick<ListedMember, "id" | "address"> {
  readonly at: number;
  readonly status: Exclude<ListedMember["status"], "suspect">;
  readonly full?: true;
  /** Whether it became alive while other members were off. It may lack their files. */
  readonly isWithoutOthers?: true;
}

/** The status of the server that the page came from, and what it knows about this user. */
export interface OwnStatus extends Partial<Omit<StatusAnswer, "changes">> {
  isReady?: boolean;
  ticket?: string;
  /** Lets uploads go on at another server. */
  uploadTicket?: string | undefined;
  /** The address of its page for other servers and browsers. */
  web?: string | undefined;
  /** The IP address of this browser, as the history has it. */
  client?: string;
  /** The ID of its login, and the name of the computer that has logged it in. */
  login?: string | undefined;
  computer?: string | undefined;
  takesInvitations?: boolean;
  /** Whether this user has to log in to change files. */
  needsLogin?: boolean;
  /** The name of the key that this user has logged in with, its name for people, and the maker of a link. */
  user?: string;
  label?: string;
  from?: string | undefined;
  /** The folders of this key. */
  rights?: Record<"read" | "write" | "add", readonly string[]>;
  /** Whether this key is that of a link. */
  isLink?: boolean;
  /** Only for a guest: the visitors who can read what the guest uploads. */
  uploadReaders?: "everybody" | "password" | undefined;
  /** The oldest first. */
  changes?: readonly MemberChange[];
}
