/**
 * The model: the versions that a ring should have, and who may read each of them. It follows the manual, and shares no
 * code with the product.
 *
 * Each step says what it intends ({@linkcode Intent}). The model takes from the ring only which records and marks are
 * new after the step. A file has exactly the readers of its path: the ring's privacy (`ring_privacy.ts`), the marks
 * (`marks.ts`), and the passwords of `_headers` decide.
 *
 * A version is known by its name and its stamp, never by its content: many have the same.
 */
import type { Browser } from "./browsers.ts";
import type { Computer } from "./computers.ts";
import type { Exception, ReaderException } from "./exceptions.ts";
import { type Author, authorAmong } from "./guest_files.ts";
import { MadeFolders } from "./made_folders.ts";
import { Marks } from "./marks.ts";
import {
  type Content,
  exemptedBy,
  isFolder,
  isWithin,
  leafOf,
  type Member,
  mountedFolder,
  parentOf,
  passwordIn,
  site as domain,
} from "./names.ts";
import { everybody, isBeforeGrant, isReaderOf, isWriterOf, type Person, type Visitor } from "./people.ts";
import { Publications } from "./publications.ts";
import { type Deployed, type PutBy, putByAfter } from "./spared_files.ts";
import type { Setup } from "./script.ts";
import { RingPrivacy } from "./ring_privacy.ts";
import { changedNames, isInPrivateFolder, type View } from "./view.ts";

/** Some visitors. The owner reads everything, and keys read their folders. */
export type Readers = ReadonlySet<Visitor>;

const nobody: Readers = new Set();

const noMarks = { closed: new Set<string>(), opened: new Set<string>() };

/** A file, an older version of it, or its line in a preview or in a backup. */
export interface Version {
  readonly name: string;
  readonly content: Content;
  /** Empty for a line. */
  readonly stamp: string;
  /** Whether it is a line of a backup that its ring has hidden, for a ring that would show it. */
  readonly isPrivate?: boolean;
  /** When it was replaced or deleted, in milliseconds since 1970. */
  endedAt?: number;
  isPurged?: true;
  /** Whether it has come out of the mounted folder. */
  readonly isFromBucket?: boolean;
  readonly author: Author;
  putBy?: PutBy;
  /** Whether it counts as a guest's. The ring's mark decides only if the author is `either`. */
  readonly isData?: boolean;
  /** Whether its content has come over S3, perhaps under another name. Its top folder may then count as a bucket. */
  readonly isObject?: boolean;
}

/** Versions by their names. */
export type Files = ReadonlyMap<string, Version>;

/** A change of one file. */
export interface Write {
  readonly name: string;
  /** Absent for a deletion. */
  readonly content?: Content | undefined;
  /** The version that is copied, moved or brought back. */
  readonly source?: Version | undefined;
  /** The file that has the name which an addition has asked for. The addition gets no more readers. */
  readonly namesake?: Version | undefined;
  /** Whether the source was downloaded, and is uploaded again. */
  readonly isUploaded?: true;
  /** Present in the writes of deploys and mirrors. A version that S3 copies over its file is `either`'s. */
  readonly putBy?: PutBy;
  /** Whether the name gets back an earlier state, with the readers that it had then. */
  readonly isRestored?: true;
  readonly isOverS3?: boolean;
  /** The exception by which the step may also succeed without this change. */
  readonly optional?: Exception | undefined;
}

/** The effect that a step has if it succeeds. */
export interface Intent {
  /** Whether its upload keeps the room that it got at its start, although others have filled the folder since. */
  readonly hasReservedRoom?: true;
  /** Of two writes with the same name, the later one counts. */
  readonly writes?: readonly Write[];
  /** The other result that is right, if two writers race. */
  readonly otherWrites?: readonly Write[];
  /** The results that are right, too, for single names, as the `loser` of a conflict. */
  readonly alternatives?: readonly (Write & { readonly optional: Exception })[];
  /** The file or folder that is moved or copied, and its new name. */
  readonly route?: { readonly place: string; readonly to: string } | undefined;
  /** The file or folder that is moved or deleted as a whole. */
  readonly removes?: string | undefined;
  /** Whether it restores deleted files from the trash. */
  readonly isFromTrash?: true;
  /** The place that the owner opens by name. */
  readonly opens?: string;
  /** The place that the owner makes private. */
  readonly closes?: string;
  /** The place that the owner makes private in one of the parts of the step. */
  readonly closesMeanwhile?: string;
  /** Whether files that were opened one by one stay open in the folder that is closed, as for the ACL of a bucket. */
  readonly keepsOpened?: boolean;
  /** The privacy that the whole ring gets. */
  readonly privacy?: RingPrivacy;

  /** The effects of a deploy besides its writes. */
  readonly deployed?: Deployed;
  /** Whether the ring gets a site folder, or loses it. No address may have other readers afterwards. */
  readonly setsSite?: true;
  readonly endsSite?: true;
  /** The file that is deleted with all its versions. */
  readonly purges?: string;
  /** The names without files that lose their versions. */
  readonly purgedNames?: readonly string[];
  /** The file that is the data of restic or Terraform. */
  readonly keepsData?: string;
  /** The exception by which the step may make marks. */
  readonly mayClose?: ReaderException | undefined;
  /** The state that the ring has afterwards, with all readers, because the step takes back the last change. */
  readonly returnsTo?: View;
  /** Whether the ring has no reason to refuse the step. */
  readonly mustSucceed?: boolean;
}

/** A step that has just ended. */
export interface Outcome {
  readonly before: View;
  readonly after: View;
  readonly person: Person;
  readonly kind: string;
  readonly isOk: boolean;
}

/** A step that was played, for those that refer to it. */
export interface Past {
  readonly intent: Intent;
  /** A time just before it, in milliseconds since 1970. */
  readonly time: number;
  readonly before: Files;
  readonly after: Files;
  readonly viewBefore: View;
  /** The name of the person who has played it. */
  readonly by: string;
  /** Its kind. */
  readonly do: string;
  readonly isOk: boolean;
  /** The ID of its command in the log, if it has changed files in one command. */
  readonly command: string | undefined;
}

/** A change that is not published yet. */
export interface Preview {
  readonly hash: string;
  /** The folder that it deploys. */
  readonly to: string;
  readonly lines: Files;
  readonly deleted: readonly Write[];
  /** The files that it has unchanged. */
  readonly same: readonly Version[];
  /** The files of its folder that it leaves alone, as they were. It goes on showing those of the site. */
  readonly base: Files;
}

/** A resumable upload that lacks its last byte. */
export interface Unfinished {
  /** The ID of the step that has made the key or the link; absent for the owner. */
  readonly by: number | undefined;
  readonly name: string;
  readonly content: Content;
  readonly path: string;
  /** The name within the folder of its link, if it follows that link. */
  readonly pathInLink: string | undefined;
  /** When its last part was sent, in milliseconds since 1970. */
  readonly sentAt: number;
}

/** A file, as far as the rules of places depend on it. */
interface RuleFile {
  readonly content: Content;
  /** Whether it is a guest's. */
  readonly isData?: boolean;
}

/** The rules of all places at one moment. */
export class PlaceRules {
  /** The marked folders and files. */
  readonly closed: ReadonlySet<string>;
  /** The files that the owner has opened one by one. */
  readonly opened: ReadonlySet<string>;
  /** The folders with a domain for which no password of the site folder counts. */
  readonly apart: readonly string[];
  readonly #files: ReadonlyMap<string, RuleFile>;
  readonly #passwords: readonly { site: string; folder: string; member: Member; exempt: string | undefined }[];

  constructor(
    files: ReadonlyMap<string, RuleFile>,
    { closed, opened, apart = [] }: Pick<PlaceRules, "closed" | "opened"> & Partial<Pick<PlaceRules, "apart">>,
  ) {
    [this.closed, this.opened, this.apart] = [closed, opened, apart];
    this.#files = files;
    this.#passwords = [...files].flatMap(([name, { content }]) => {
      // In a bucket, the file has no effect.
      const counts = this.hasPasswords(name) && !name.startsWith(mountedFolder);
      const password = counts ? passwordIn(content) : undefined;
      const site = parentOf(name);
      return password ? { ...password, site, folder: site + password.folder, exempt: exemptedBy(content) } : [];
    });
  }

  /** Whether a file is a `_headers` with passwords. A guest's file has none. */
  hasPasswords(name: string): boolean {
    const { content = "", isData } = this.#files.get(name) ?? {};
    return leafOf(name) === "_headers" && !isData && passwordIn(content) !== undefined;
  }

  /** The private folders. */
  get closedFolders(): readonly string[] {
    return [...this.closed].filter(isFolder);
  }

  /** The nearest mark of a file, unless the file is opened. */
  markOf(name: string): string | undefined {
    const places = this.opened.has(name) ? [] : [...this.closed].filter((place) => isWithin(name, place));
    return places.toSorted((a, b) => b.length - a.length)[0];
  }

  /** The visitors whom the marks and the passwords let in. */
  readersAt(name: string, site = ""): Readers {
    const [mark, password] = [this.markOf(name), this.nearestPassword(name, site)];
    // Of a private folder and a folder with a password, the inner one decides. If one folder is both, the password does.
    const isOpen = mark === undefined || (isFolder(mark) && password !== undefined && isWithin(password.folder, mark));
    return isOpen ? this.byPassword(name, site) : nobody;
  }

  /**
   * The visitors whom the passwords let in. The nearest `_headers` that has one for the file decides, and last the
   * site's.
   */
  byPassword(name: string, site: string): Readers {
    // No server reads a `_headers` in a bucket, so it may have passwords.
    if (this.hasPasswords(name) || (name.startsWith(mountedFolder) && leafOf(name) === "_headers")) return nobody;
    const nearest = this.nearestPassword(name, site);
    return nearest === undefined ? everybody : new Set([nearest.member]);
  }

  /** The password that decides about a file, and the folder of its `_headers`. */
  nearestPassword(name: string, site: string): { site: string; folder: string; member: Member } | undefined {
    const own = this.#passwordsAt(name).toSorted((a, b) => b.site.length - a.site.length);
    const isOwn = [site, ...this.apart].some((folder) => isWithin(name, folder));
    const atSite = isOwn ? [] : this.#passwordsAt(site + name).filter((one) => one.site === site);
    return own[0] ?? atSite[0];
  }

  #passwordsAt(name: string) {
    // A rule for `/a/*` also applies to `/a`, unless its `_headers` is in `a/`.
    return this.#passwords.filter(({ site, folder, exempt }) =>
      isWithin(name, site) && isWithin(`${name}/`, folder) && !(exempt && isWithin(`${name}/`, site + exempt))
    );
  }
}

/** The state of the model. */
export class Model {
  files: Files = new Map();
  rules: PlaceRules;
  privacy: RingPrivacy;
  /** The versions that were replaced or deleted, the oldest first. */
  readonly ended: Version[] = [];
  readonly folders: MadeFolders;
  readonly publications: Publications;
  readonly marks = new Marks();
  // The results of steps, by their IDs.
  readonly steps = new Map<number, Past>();
  /** The thief, who knows the secret from before its last change. */
  thief: Person | undefined;
  readonly previews = new Map<number, Preview>();
  readonly backups = new Map<number, Files>();
  /** The privacy of the ring in each backup. */
  readonly backupPrivacies = new Map<number, RingPrivacy>();
  /** The place that each program has made. */
  readonly madeFolders = new Map<number, string>();
  readonly guests = new Map<number, Person>();
  readonly uploads = new Map<number, Unfinished>();
  /** The browsers in which the owner has logged in, by the IDs of these steps. */
  readonly browsers = new Map<number, Browser>();
  /** The computers that have joined, by the IDs of these steps. */
  readonly computers = new Map<number, Computer>();
  /** Whether the ring has, or has had, a site folder. Its page then has an origin of its own. */
  hasHadSite = false;
  /** The last step that has changed a file or a rule. */
  lastChange: number | undefined;
  readonly #hasDomain: boolean;

  constructor(setup: Pick<Setup, "isPrivate" | "site" | "hasMount" | "hasDomain">) {
    const { isPrivate, site } = setup;
    this.#hasDomain = setup.hasDomain === true;
    this.privacy = site ? RingPrivacy.withSite(site) : isPrivate ? RingPrivacy.closed : RingPrivacy.public;
    this.rules = new PlaceRules(this.files, noMarks);
    this.folders = new MadeFolders(setup);
    this.publications = new Publications(setup);
  }

  /** Whether a place is a private folder, or is in one. The privacy of the whole ring does not count. */
  isInPrivateFolder(place: string): boolean {
    return isInPrivateFolder({ marks: this.rules }, place);
  }

  /** Whether a mark makes a version private. A copy of it asks for privacy. */
  isPrivate({ name, isPrivate }: Version): boolean {
    return isPrivate === true || this.rules.markOf(name) !== undefined;
  }

  /** The visitors who may read a version now. */
  readersOf({ name }: Pick<Version, "name">): Readers {
    const { privacy, rules } = this;
    // A file that is published alone is public only while it has its exception.
    const isHidden = privacy.hides(name) || (privacy.hides(parentOf(name)) && !rules.opened.has(name));
    return isHidden ? nobody : rules.readersAt(name, privacy.site);
  }

  /** Whether a person may read a version now. A file with passwords is only for those who may change it. */
  mayRead(person: Person, version: Version): boolean {
    const { name, content } = version;
    const hasPasswords = leafOf(name) === "_headers" && passwordIn(content) !== undefined;
    const isGranted = (hasPasswords ? isWriterOf : isReaderOf)(person, name);
    return (isGranted && !isBeforeGrant(person, version)) || this.readersOf(version).has(person.visitor);
  }

  /** The older versions of a file and the current one, without those that were purged. */
  versionsOf(name: string): Version[] {
    return [...this.ended, ...this.files.values()].filter((version) => version.name === name && !version.isPurged);
  }

  /** The lines that a preview has for these contents. */
  linesOf(writes: readonly Write[]): Files {
    return new Map(
      writes.flatMap(({ name, content }) => content ? [[name, { name, content, stamp: "", author: "owner" }]] : []),
    );
  }

  /** Follows a step that has led from one view to the next. If the step has failed, `intent` changes no rule. */
  apply(intent: Intent, outcome: Outcome): void {
    const { before, after, person } = outcome;
    const files = new Map(this.files);
    const asked = intent.privacy ?? this.privacy.after(intent);
    const privacy = this.publications.follow({ ...outcome, intent, model: this }, asked);
    this.folders.follow({ ...outcome, intent, model: this, privacy });
    this.marks.follow({ ...outcome, intent, model: this, privacy });
    const changed = changedNames(before, after);
    const writes = [...intent.alternatives ?? [], ...intent.otherWrites ?? [], ...intent.writes ?? []];
    const isRace = (intent.otherWrites ?? []).length > 0;
    // In a race, both writers may have this content.
    const fittingOf = (name: string) =>
      writes.filter((write) => write.name === name && write.content === after.files.get(name)?.content);
    const authored = new Map([...after.files].map(([name, seen]) => {
      const replaced = this.files.get(name);
      const author = changed.includes(name)
        ? authorAmong(fittingOf(name), { replaced, isByLink: person.link !== undefined, isRace })
        : replaced?.author ?? "either";
      return [name, { ...seen, author, isData: author === "either" ? seen.isData : author === "guest" }];
    }));
    const apart = after.apart?.filter((folder) => this.#mayBeApart(folder, { files: authored, privacy })) ?? [];
    const rules = new PlaceRules(authored, privacy.site ? { ...noMarks, apart } : after.marks);
    for (const name of changed) {
      const [file, fitting] = [authored.get(name), fittingOf(name)];
      const write = fitting.at(-1);
      if (file === undefined) {
        files.delete(name);
        continue;
      }
      // A record that changes without a write only gets another permission.
      const source = write === undefined ? this.files.get(name) : write.source;
      const { content, stamp, author, isData } = file;
      const putBy = putByAfter(write, { replaced: this.files.get(name), ended: this.ended, person, isRace });
      const isFromBucket = source?.isFromBucket || source?.name.startsWith(mountedFolder) === true;
      const isObject = isFromBucket || fitting.some(({ isOverS3 }) => isOverS3) ||
        [source, this.files.get(name)].some((one) => one?.content === content && one.isObject);
      files.set(name, { name, content, stamp, isFromBucket, author, isData, isObject, putBy });
    }
    for (const name of intent.deployed?.same ?? []) {
      const file = name.startsWith(mountedFolder) ? undefined : files.get(name);
      if (file) file.putBy = `deploy ${intent.deployed?.to}`;
    }
    for (const name of changed) this.#end(name);
    [this.files, this.rules, this.privacy] = [files, rules, privacy];
    this.hasHadSite ||= privacy.site !== undefined;
    if (intent.purges !== undefined) this.#purge(intent.purges);
    for (const name of intent.purgedNames ?? []) this.#purge(name);
  }

  /**
   * Whether a folder may do without the passwords of the site folder. It has to have a domain, and none of its files may
   * lose a password by that. A server decides this in the background, so before or after the writes of a step.
   */
  #mayBeApart(folder: string, after: { files: ReadonlyMap<string, RuleFile>; privacy: RingPrivacy }): boolean {
    if (this.rules.apart.includes(folder)) return true;
    return this.#hasDomain && folder === domain.folder && [this, after].some(({ files, privacy: { site } }) => {
      const rules = new PlaceRules(files, noMarks);
      const inherits = (name: string) =>
        isWithin(name, folder) && rules.nearestPassword(name, site ?? "")?.site === site;
      return site !== undefined && !files.keys().some(inherits);
    });
  }

  #end(name: string): void {
    const version = this.files.get(name);
    if (version === undefined || name.startsWith(mountedFolder)) return;
    version.endedAt = Date.now();
    this.ended.push(version);
  }

  #purge(place: string): void {
    for (const version of [...this.ended, ...this.#previewed]) {
      if (isWithin(version.name, place)) version.isPurged = true;
    }
  }

  get #previewed(): Version[] {
    return [...this.previews.values().flatMap(({ lines }) => lines.values())];
  }
}
