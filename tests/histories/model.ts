/**
 * The model: the versions that a ring should have, and who may read each of them. It follows the manual, and shares no
 * code with the product.
 *
 * Each step says what it intends ({@linkcode Intent}). The model takes from the ring only which records are new after
 * the step, and works out their readers:
 *
 * 1. Each place has a rule: private folders and files, single files that were opened, and the passwords of `_headers`.
 * 2. Each version has readers of its own. A new one gets those of its source, and of the version that it replaces. A
 *    version that comes back gets those that it had. A version that ends keeps the rule that its place had then.
 * 3. A read needs both: the readers of the version, and the rule of its place now. A private ring hides all that is not
 *    published, too (`ring_privacy.ts`).
 * 4. Only a request to open widens: `ring public` and the like, or a password that the owner removes.
 *
 * So the model is an upper bound: a ring may let fewer people read. The rule `effect` lets it do so only under an
 * exception of the manual (`exceptions.ts`).
 *
 * In a ring with a site folder, none of this counts: {@linkcode Model.readersOf} knows only folders and passwords
 * there, and the ring has to let in exactly those (`site_folder.ts`).
 *
 * A version is known by its name and its stamp, never by its content: many have the same.
 */
import type { Browser } from "./browsers.ts";
import type { Computer } from "./computers.ts";
import { applies, type Exception, type ReaderException } from "./exceptions.ts";
import { FolderMarks } from "./folder_marks.ts";
import { type Author, authorAmong } from "./guest_files.ts";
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
} from "./names.ts";
import { everybody, isBeforeGrant, isReaderOf, isWriterOf, type Person, type Visitor } from "./people.ts";
import { type Deployed, type PutBy, putByAfter } from "./spared_files.ts";
import type { Setup } from "./script.ts";
import { RingPrivacy } from "./ring_privacy.ts";
import { changedNames, type View } from "./view.ts";

/** Some visitors. The owner reads everything, and keys read their folders. */
export type Readers = ReadonlySet<Visitor>;

const nobody: Readers = new Set();

const noMarks = { closed: new Set<string>(), opened: new Set<string>(), closedByRing: new Set<string>() };

/** A file, an older version of it, or its line in a preview or in a backup. */
export interface Version {
  readonly name: string;
  readonly content: Content;
  /** Empty for a line. */
  readonly stamp: string;
  /** The visitors who may read it if the rule of its place allows that, too. */
  readers: Readers;
  /** When it was replaced or deleted, in milliseconds since 1970. */
  endedAt?: number;
  isPurged?: true;
  /** Whether it is a private copy over a file that was published alone. Only the privacy of the ring hides it. */
  isUnpublished?: boolean;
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
  /** The place that the owner opens by name. */
  readonly opens?: string;
  /** The place that the owner makes private. */
  readonly closes?: string;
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
  /** The exception by which files may lose readers although they do not change. */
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
  /** The files of the ring when it was made, if it may take a password away: it has closed copies of some. */
  readonly earlier: readonly Version[];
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
  /** The folders and files that the owner has made private. */
  readonly closed: ReadonlySet<string>;
  /** The files that the owner has opened one by one. */
  readonly opened: ReadonlySet<string>;
  /** All private folders: the ring also closes some itself (`folder_marks.ts`). */
  readonly closedByRing: ReadonlySet<string>;
  readonly #files: ReadonlyMap<string, RuleFile>;
  readonly #passwords: readonly { site: string; folder: string; member: Member; exempt: string | undefined }[];

  constructor(
    files: ReadonlyMap<string, RuleFile>,
    { closed, opened, closedByRing }: Pick<PlaceRules, "closed" | "opened" | "closedByRing">,
  ) {
    [this.closed, this.opened, this.closedByRing] = [closed, opened, closedByRing];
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

  /** The people whose passwords apply to a file. */
  membersAt(name: string): Readers {
    return new Set(this.#passwordsAt(name).map(({ member }) => member));
  }

  /** The visitors whom the rule of a place lets in. With `byOwner`, leaves out the folders that the ring has closed. */
  readersAt(name: string, { byOwner = false } = {}): Readers {
    if (this.hasPasswords(name)) return nobody;
    const places = this.opened.has(name)
      ? []
      : [...this.closed, ...byOwner ? [] : this.closedByRing].filter((at) => isWithin(name, at));
    const passwords = this.#passwordsAt(name);
    if (places.length + passwords.length === 0) return everybody;
    // Of a private place and a folder with a password, the inner one decides. If one folder is both, the password does.
    const inner = passwords.filter(({ folder }) => places.every((at) => isWithin(folder, at)));
    return new Set(inner.map(({ member }) => member));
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
  nearestPassword(name: string, site: string): { site: string; member: Member } | undefined {
    const own = this.#passwordsAt(name).toSorted((a, b) => b.site.length - a.site.length);
    const atSite = isWithin(name, site) ? [] : this.#passwordsAt(site + name).filter((one) => one.site === site);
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
  readonly folders: FolderMarks;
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
  /** The readers that the next file of each name gets from its tombstone. */
  readonly #tombstones = new Map<string, Readers>();
  /** The names that may have fewer readers than the model gives them, each with its exception. */
  readonly #guarded = new Map<string, ReaderException>();

  constructor(setup: Pick<Setup, "isPrivate" | "site" | "hasMount">) {
    const { isPrivate, site } = setup;
    this.privacy = site ? RingPrivacy.withSite(site) : isPrivate ? RingPrivacy.closed : RingPrivacy.public;
    this.rules = new PlaceRules(this.files, noMarks);
    this.folders = new FolderMarks(setup);
  }

  /** Lets the ring close a name from now on, although the model does not. */
  guard(name: string, exception: ReaderException): void {
    this.#guarded.set(name, exception);
  }

  /** The exception by which a name may have fewer readers than the model gives it. None with a site folder. */
  guardOf(name: string): Exception | undefined {
    const exception = this.#guarded.get(name);
    return applies(exception, this.privacy) ? exception : undefined;
  }

  /** Whether a place is a private folder, or is in one. The privacy of the whole ring does not count. */
  isInPrivateFolder(place: string): boolean {
    return this.rules.closedByRing.values().some((folder) => place.startsWith(folder));
  }

  /** The visitors who may read a version now. */
  readersOf({ name, readers, isUnpublished }: Version): Readers {
    if (this.privacy.site !== undefined) {
      return this.privacy.hides(name) ? nobody : this.rules.byPassword(name, this.privacy.site);
    }
    const isHidden = isUnpublished ? this.privacy.isPrivate : this.privacy.hides(name);
    return isHidden ? nobody : readers.intersection(this.rules.readersAt(name));
  }

  /** Whether a person may read a version now. A file with passwords is only for those who may change it. */
  mayRead(person: Person, version: Version): boolean {
    const { name, content } = version;
    const hasPasswords = leafOf(name) === "_headers" && passwordIn(content) !== undefined;
    const isGranted = (hasPasswords ? isWriterOf : isReaderOf)(person, name);
    return (isGranted && !isBeforeGrant(person, version)) || this.readersOf(version).has(person.visitor);
  }

  /** The readers that a version takes along when it is copied. */
  keptReadersOf({ name, readers }: Version): Readers {
    return readers.intersection(this.rules.readersAt(name, { byOwner: true }));
  }

  /** The older versions of a file and the current one, without those that were purged. */
  versionsOf(name: string): Version[] {
    return [...this.ended, ...this.files.values()].filter((version) => version.name === name && !version.isPurged);
  }

  /** The lines that a preview has for these contents. `files` are all files as it shows them. */
  linesOf(writes: readonly Write[]): Files {
    // The deploy may spare a `_headers`.
    const possible = [writes, writes.filter(({ optional }) => !optional)].map((made) => {
      const shown = new Map<string, RuleFile>(this.files);
      for (const { name, content } of made) {
        if (content === undefined) shown.delete(name);
        else shown.set(name, { content });
      }
      return new PlaceRules(shown, this.rules);
    });
    return new Map(writes.flatMap(({ name, content }) => {
      const readers = possible.map((rules) => rules.readersAt(name).intersection(this.#inheritedAt(name, rules)))
        .reduce((one, other) => one.union(other));
      if (!readers.has("stranger")) this.guard(name, "closedPreview");
      if (content === undefined) return [];
      return [[name, { name, content, stamp: "", readers, author: "owner" }]];
    }));
  }

  /** Follows a step that has led from one view to the next. If the step has failed, `intent` changes no rule. */
  apply(intent: Intent, outcome: Outcome): void {
    const { before, after, person } = outcome;
    const [earlier, files] = [this.rules, new Map(this.files)];
    const privacy = intent.privacy ?? this.privacy.after(intent);
    this.folders.follow({ ...outcome, intent, model: this, privacy });
    const marks = privacy.site ? noMarks : { ...placesAfter(earlier, intent), closedByRing: this.folders.closed };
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
    const rules = new PlaceRules(authored, marks);
    for (const name of changed) {
      const [file, fitting] = [authored.get(name), fittingOf(name)];
      const write = fitting.at(-1);
      if (file === undefined) {
        files.delete(name);
        this.#tombstones.set(name, write?.isRestored ? everybody : this.#inheritedAt(name));
        continue;
      }
      // A record that changes without a write only gets another permission.
      const source = write === undefined ? this.files.get(name) : write.source;
      const isPublishing = source !== undefined && source.name !== name &&
        this.privacy.hides(source.name) && !privacy.hides(name);
      const isUnpublished = isPublishing && privacy.hides(parentOf(name));
      const inherited = (isPublishing && !isUnpublished ? nobody : this.#carriedTo(name, source ?? write?.namesake))
        .intersection(
          write?.isRestored ? everybody : this.#inheritedAt(name, rules),
        );
      // The ring may close a folder to protect the copies in it. That narrows neither them nor a version that returns.
      const byOwner = !inherited.has("stranger") || write?.isRestored === true;
      const readers = inherited.intersection(rules.readersAt(name, { byOwner }));
      // A limit that the owner has set for the place anyway ends when the owner lifts it there.
      const isImplied = rules.readersAt(name, { byOwner: true }).isSubsetOf(readers);
      const { content, stamp, author, isData } = file;
      const putBy = putByAfter(write, { replaced: this.files.get(name), ended: this.ended, person, isRace });
      const isFromBucket = source?.isFromBucket || source?.name.startsWith(mountedFolder) === true;
      const isObject = isFromBucket || fitting.some(({ isOverS3 }) => isOverS3) ||
        [source, this.files.get(name)].some((one) => one?.content === content && one.isObject);
      files.set(name, {
        name,
        content,
        stamp,
        isFromBucket,
        author,
        isData,
        isObject,
        putBy,
        isUnpublished,
        readers: isImplied ? everybody : readers,
      });
    }
    for (const name of intent.deployed?.same ?? []) {
      const file = name.startsWith(mountedFolder) ? undefined : files.get(name);
      if (file) file.putBy = `deploy ${intent.deployed?.to}`;
    }
    for (const { name, namesake, source = namesake, isRestored, isUploaded } of writes) {
      // A file that has the right content already only gets its permission back, or keeps the one that it has.
      const kept = isRestored && !changed.includes(name) ? files.get(name) : undefined;
      if (kept && source) {
        const readers = kept.readers.union(source.readers);
        const isImplied = rules.readersAt(name, { byOwner: true }).isSubsetOf(readers);
        kept.readers = isImplied ? everybody : readers;
      }
      // An older version may have been public, while its place is closed now.
      const isGuarded = source !== undefined &&
        (this.#guarded.has(source.name) || !earlier.readersAt(source.name).has("stranger"));
      const mayBePublishing = source !== undefined && this.privacy.hides(source.name) &&
        (this.privacy.published.length > 0 || isUploaded);
      if (isGuarded || mayBePublishing) this.guard(name, "copyStaysPrivate");
    }
    for (const name of changed) this.#end(name);
    const isUndo = writes.some(({ isRestored }) => isRestored);
    for (const name of this.#tombstones.keys()) {
      // An undo that opens a folder again also ends what its deleted files had from that folder.
      const isReopened = isUndo && !earlier.readersAt(name).has("stranger") && rules.readersAt(name).has("stranger");
      if (files.has(name) || isReopened) this.#tombstones.delete(name);
    }
    [this.files, this.rules, this.privacy] = [files, rules, privacy];
    this.hasHadSite ||= privacy.site !== undefined;
    if (intent.opens !== undefined) this.#open(intent.opens);
    if (intent.endsSite) {
      for (const folder of privacy.published) this.#open(folder);
      for (const { name } of [...files.values(), ...this.ended]) this.guard(name, "endedSite");
    }
    if (intent.purges !== undefined) this.#purge(intent.purges);
    for (const name of intent.purgedNames ?? []) this.#purge(name);
    // A deploy notes itself in the records of its unchanged files.
    this.#followPasswords(earlier, changed.filter((name) => !intent.deployed?.same.includes(name)));
    for (const file of files.values()) {
      const isPlain = file.readers.intersection(rules.readersAt(file.name)).has("stranger") &&
        !rules.opened.has(file.name);
      if (!isPlain) this.guard(file.name, "nameStaysPrivate");
    }
  }

  /**
   * The readers that a new file gets from the file or the tombstone that it replaces. A password in `rules` for a
   * private folder opens the new files in it.
   */
  #inheritedAt(name: string, rules?: PlaceRules): Readers {
    if (name.startsWith(mountedFolder)) return everybody;
    const readers = this.files.get(name)?.readers ?? this.#tombstones.get(name) ?? everybody;
    return readers.union(rules?.membersAt(name) ?? nobody);
  }

  /** The readers that a new file gets from its source. The rule of its own place is not carried along. */
  #carriedTo(name: string, source: Version | undefined): Readers {
    if (source === undefined) return everybody;
    return source.name === name ? source.readers : this.keptReadersOf(source);
  }

  #end(name: string): void {
    const version = this.files.get(name);
    if (version === undefined || name.startsWith(mountedFolder)) return;
    // A private place stays private until the owner opens it with its versions. A password can go without that.
    const members = this.rules.membersAt(name);
    if (this.rules.hasPasswords(name)) version.readers = nobody;
    else if (members.size > 0) version.readers = version.readers.intersection(members);
    version.endedAt = Date.now();
    this.ended.push(version);
  }

  #open(place: string): void {
    const versions = [...this.files.values(), ...this.ended, ...this.#previewed];
    for (const version of [...versions, ...this.backups.values().flatMap((at) => at.values())]) {
      if (!isWithin(version.name, place)) continue;
      version.readers = everybody;
      version.isUnpublished = false;
    }
    for (const name of this.#tombstones.keys()) {
      if (isWithin(name, place)) this.#tombstones.delete(name);
    }
  }

  #purge(place: string): void {
    for (const version of [...this.ended, ...this.#previewed]) {
      if (isWithin(version.name, place)) version.isPurged = true;
    }
    for (const name of this.#tombstones.keys()) {
      if (isWithin(name, place)) this.#tombstones.delete(name);
    }
  }

  /** Opens the files that stay where the owner has set, changed or removed a password. */
  #followPasswords(earlier: PlaceRules, changed: readonly string[]): void {
    if (!changed.some((name) => leafOf(name) === "_headers")) return;
    const stayed = this.files.values().filter(({ name }) => !changed.includes(name));
    for (const version of [...stayed, ...this.#previewed]) {
      const [had, has] = [earlier.membersAt(version.name), this.rules.membersAt(version.name)];
      const isOnlyPassword = !version.readers.isDisjointFrom(had) && !had.isSubsetOf(has);
      // In a folder that the ring has closed, the file keeps its password for the way back.
      const isClosed = this.rules.closedByRing.difference(this.rules.closed).values().some((folder) =>
        isWithin(version.name, folder)
      );
      version.readers = isOnlyPassword && !isClosed ? everybody : version.readers.union(has);
    }
  }

  get #previewed(): Version[] {
    return [...this.previews.values().flatMap(({ lines }) => lines.values())];
  }
}

/** The places that the owner has closed and opened, after a step. */
function placesAfter(rules: PlaceRules, { opens, closes, keepsOpened }: Intent) {
  const [closed, opened] = [new Set(rules.closed), new Set(rules.opened)];

  if (closes !== undefined) {
    closed.add(closes);
    for (const name of opened) if (isWithin(name, closes) && !keepsOpened) opened.delete(name);
  }
  if (opens !== undefined) {
    closed.delete(opens);
    if (!isFolder(opens)) opened.add(opens);
  }
  return { closed, opened };
}
