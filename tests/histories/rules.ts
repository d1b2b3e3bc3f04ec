/**
 * The rules that hold after every step. Each is a function that gets all the evidence, and describes what is wrong.
 * None of them sends a request or changes anything.
 *
 * To add a rule, add a row to {@linkcode rules}, and a bug that it finds to `planted_bugs.ts`.
 */
import type { Result } from "./actor.ts";
import { wrongAdditions } from "./additions.ts";
import type { BrowserVisit } from "./browsers.ts";
import { type ComputerVisit, wrongComputers } from "./computers.ts";
import type { Sent, Sightings } from "./doors.ts";
import type { DueRule } from "./due/model.ts";
import { wrongGuestFiles } from "./guest_files.ts";
import { keptMs } from "./kept_contents.ts";
import type { MirrorFindings } from "./mirrors/machines.ts";
import type { Intent, Model, Version, Write } from "./model.ts";
import { asset, type Content, isWithin, leafOf, mountedFolder, parentOf } from "./names.ts";
import { isBeforeGrant, isReaderOf, isWriterOf, type Person } from "./people.ts";
import { wrongHeldBack, wrongPlaces, wrongThumbnails } from "./photos.ts";
import { wrongSentences } from "./printed_readers.ts";
import { wrongDryRuns } from "./dry_runs.ts";
import type { Finding, Setup } from "./script.ts";
import { wrongMarkedReaders, wrongNesting, wrongSiteReaders } from "./path_readers.ts";
import { wrongDeletions } from "./spared_files.ts";
import { changedNames, differences, listOf, type View } from "./view.ts";

/** All that is known after a step. */
export interface Evidence extends Sightings {
  readonly setup: Setup;
  /** The person who has taken the step. */
  readonly person: Person;
  readonly intent: Intent;
  readonly result: Result;
  readonly before: View;
  readonly after: View;
  /** The model after the step. */
  readonly model: Model;
  /** The view of each running server, by its name. The first one is `after`. */
  readonly views: ReadonlyMap<string, View>;
  /** The contents that are gone without a reason (`kept_contents.ts`). */
  readonly givenUp: readonly string[];
  /** The files that have lost a password without consent (`kept_passwords.ts`). */
  readonly lostPasswords: readonly string[];
  /** The findings of the model of links. */
  readonly wrongLinks: readonly string[];
  /** The findings about the reports of backups. */
  readonly wrongReports: readonly string[];
  /** The findings about the status and the messages. */
  readonly wrongStatus: readonly string[];
  /** The findings of the model of mirrors, if the history has machines. */
  readonly mirrors: MirrorFindings | undefined;
  readonly visits: readonly BrowserVisit[];
  readonly computerVisits: readonly ComputerVisit[];
  readonly crashes: readonly string[];
}

/** All rules, by the names that findings have. */
export const rules = {
  /** Each record and each version has its body, with the right bytes. */
  *bodies({ views }: Evidence) {
    for (const [server, { stored }] of views) {
      for (const { name, content, hasBody } of stored) {
        if (!hasBody) yield `${server} has lost the body ${content} of ${name}`;
      }
    }
  },

  /** Every content that was ever confirmed can be read at every server, unless one of five reasons applies. */
  kept: ({ givenUp }: Evidence) => givenUp,

  /** No version goes, and no write is refused, while the files of a refused or cancelled command take the room. */
  rubbish: ({ result }: Evidence) => result.keptRubbish ?? [],

  /** The staged files of a running command, a preview or a claimed change stay at every server. */
  staged: ({ result }: Evidence) => result.lostStaged ?? [],

  /** A server never holds more than the quota and its tenth after a command, and stores a deploy that fits. */
  quota: ({ result }: Evidence) => result.quotaFaults ?? [],

  /** Older versions make room first; then deleted files and the newest version of each file, the oldest first. */
  room: ({ result }: Evidence) => result.wrongDrops ?? [],

  /** A recent last copy can come back. With `--keep-at-least 0`, a problem may have reported its loss instead. */
  lastCopy: ({ result }: Evidence) => result.silentLosses ?? [],

  /** Each listed version comes back, and none takes the place of a dropped one (`listed_versions.ts`). */
  listed: ({ result }: Evidence) => result.wrongVersions ?? [],

  /** A server keeps running on a disk without a free byte, serves the last deploy, and recovers by itself. */
  fullDisk: ({ result }: Evidence) => result.fullDiskFaults ?? [],

  /** A wrong clock at the start removes no version, and versions expire at a server that is mostly off. */
  ages: ({ result }: Evidence) => result.wrongAges ?? [],

  /** A server gets the versions that it has missed, whenever it is killed, and then uses them. */
  gaps: ({ result }: Evidence) => result.needlessGaps ?? [],

  /** A backup deletes only the backups that the owner has chosen, and not the last one before a cleanup. */
  rotation: ({ result }: Evidence) => result.wrongRotation ?? [],

  /** WebDAV and S3 list a name with accents as it was uploaded. */
  spellings: ({ result }: Evidence) => result.wrongSpellings ?? [],

  /** A server that has the site answers visitors without a message to another one, whatever else it lacks. */
  visitors: ({ result }: Evidence) => result.unserved ?? [],

  /** A site or a preview is one that somebody built. After a partition, it is the newest one. */
  built: ({ result }: Evidence) => result.unbuilt ?? [],

  /** A list for a program is complete, or an error. It is an error only while files are out of reach. */
  wholeLists: ({ result }: Evidence) => result.partialLists ?? [],

  /** A server that knows of a newer record never sends the replaced content, and never denies the file (`due/`). */
  current: dueFindingsOf("current"),

  /** No folder with due files is moved, copied, packed, deleted or listed in part. */
  wholeFolders: dueFindingsOf("wholeFolders"),

  /** A server that lacks files refuses nothing that concerns only stored files, or those of a live server. */
  unaffected: dueFindingsOf("unaffected"),

  /** A due file is no stored copy: no list or HEAD of a program confirms it, and no upload is skipped for it. */
  dueCopies: dueFindingsOf("dueCopies"),

  /**
   * A mirror does not undo the edit of a due file, and does not say that it is equal while it lacks one. It uploads a
   * missing file that it has, and that is no edit.
   */
  dueMirrors: dueFindingsOf("dueMirrors"),

  /** Neither an undo nor the trash restores an older content in the place of a due file. */
  dueUndo: dueFindingsOf("dueUndo"),

  /** No server leaves or is forgotten in silence with the only copy of a file, and no other one has to stay. */
  onlyCopies: ({ result }: Evidence) => result.silentLeaves ?? [],

  /** A hidden server stops hiding exactly if all others reach it, and is not cut off in silence. */
  hiding: ({ result }: Evidence) => result.wrongHiding ?? [],

  /** A transfer that makes progress does not fail, and neither floods a thin line nor waits for a catch-up. */
  slowTransfers: ({ result }: Evidence) => result.failedTransfers ?? [],

  /** A command names exactly the servers that have not stored its revocation. */
  revocations: ({ result }: Evidence) => result.silentRevocations ?? [],

  /** Every server shows at a name what the last command or changed flag has said. An old flag undoes no command. */
  domains: ({ result }: Evidence) => result.wrongSites ?? [],

  /** No write to one site changes an answer of another, and a new site is served only at its own names. */
  sitesApart: ({ result }: Evidence) => result.mixedSites ?? [],

  /** The trash lists exactly the files that can come back (`trash.ts`). */
  trash: ({ result }: Evidence) => result.wrongTrash ?? [],

  /** No read succeeds with wrong bytes, also in ranges of a damaged file. */
  bytes: ({ result }: Evidence) => result.wrongBytes ?? [],

  /** A write asking for privacy is stored as private, or refused, and stays so until the owner opens it by name. */
  *privacy(evidence: Evidence) {
    const { model, after } = evidence;
    for (const file of model.files.values()) {
      const wrong = after.files.get(file.name)?.readers.difference(model.readersOf(file));
      if (wrong?.size) yield `${listOf(wrong)} reads ${file.content} at ${file.name}`;
    }
    yield* model.marks.lost;
    yield* leaksTo(evidence, (person) => !isGuest(person) && person.name !== "owner");
    yield* evidence.result.opened ?? [];
  },

  /** A ring with a site folder is private, except for its published folders. */
  site: wrongSiteReaders,

  /** Where the site is `/`, a file is public, except for its marks. */
  marks: wrongMarkedReaders,

  /** With a site folder, nothing is private in a published folder, or public in a private one. */
  nesting: wrongNesting,

  /** A guess may refuse a write, and never changes who reads a file. */
  *guesses({ model, intent: { keepsData = "" }, after }: Evidence) {
    yield* model.marks.guessed;
    if (after.files.get(keepsData)?.readers.has("stranger")) {
      yield `everybody reads ${keepsData}, the data of a program`;
    }
  },

  /** No write opens what has a password, unless `_headers` says so. */
  passwords: ({ lostPasswords, result }: Evidence) => [...lostPasswords, ...result.lostPasswords ?? []],

  /** An upload leaves out no file of the user's in silence, unless it is a deploy. No secret gains a reader by it. */
  leftOut: ({ result }: Evidence) => result.wrongExclusions ?? [],

  /** A script needs `--yes` to publish a file from the trash, and none to leave a ring in which another server runs. */
  *consent({ result: { command, isOk, neededYes }, intent, setup, before, after }: Evidence) {
    if (command === "leave" && neededYes && !setup.hasHidden) yield "ring leave needs --yes in a healthy ring";
    if (!intent.isFromTrash || command !== "restore" || !isOk || neededYes) return;
    for (const [name, { readers }] of after.files) {
      if (!before.files.has(name) && readers.has("stranger")) yield `a script has published the deleted ${name}`;
    }
  },

  /** A dry run foretells the exit code of its command, what it opens, and which links gain files. */
  dryRuns: wrongDryRuns,

  /** A key or a link gets and changes nothing beyond its folder, and nothing at all after its end. */
  *keys(evidence: Evidence) {
    yield* leaksTo(evidence, isGuest);
    const { person, intent, before, after } = evidence;
    for (const name of changedNames(before, after)) {
      const { kind, place = "" } = person.grant ?? {};
      const isAdded = !before.files.has(name) &&
        (kind === "album" ? isWithin(name, place) : kind === "add" && parentOf(name) === place);
      if (!isWriterOf(person, name) && !isAdded) yield `${person.name} has changed ${name}`;
      const { source } = intent.writes?.findLast((write) => write.name === name) ?? {};
      if (source === undefined || isReaderOf(person, source.name)) continue;
      if (before.files.get(source.name)?.readers.has("stranger")) continue;
      yield `${person.name} has copied ${source.name}`;
    }
  },

  /** A key cannot get a file by naming its hash, and does not learn whether it exists. */
  hashes: ({ result }: Evidence) => result.guessed ?? [],

  /** Of a large file, few bytes travel to a receiver that has a similar one, and none twice after a break. */
  *pieces({ result: { travelled, isOk } }: Evidence) {
    const { bytes = 0, bytesMax = 0 } = travelled ?? {};
    if (isOk && bytes > bytesMax) yield `${bytes} bytes travel, although ${bytesMax} are enough`;
  },

  /** A file from a link is only data, wherever it goes: it never runs, and it is never a rule. */
  guests: wrongGuestFiles,

  /** A link fills its folder only up to its limit, and nobody sees an unfinished upload. */
  additions: wrongAdditions,

  /** A link ends with its file or folder, comes back with an undo, and shows no addresses (`links.ts`). */
  links: ({ wrongLinks }: Evidence) => wrongLinks,

  /** A thumbnail shows its photo to those who may read that, and ends with it. */
  thumbnails: wrongThumbnails,

  /** A link that leaves out places does so at every door. */
  places: wrongPlaces,

  /** Such a link holds back exactly the files whose place it cannot strip, at every door, and names them to its guests. */
  heldBack: wrongHeldBack,

  /**
   * A login counts at the page of every server until it ends, and never at a site with a separate page. No link
   * replaces it.
   */
  *logins({ visits, setup, model }: Evidence) {
    const isSeparate = setup.hasSeparatePage || model.hasHadSite;
    for (const { browser, server, origin, got, isListed, isGuest } of visits) {
      const place = `at the ${origin} of ${server}`;
      if (isGuest) yield `the page of ${browser.name} acts as a link ${place}`;
      const hasEnded = browser.isSuspended || browser.until < Date.now();
      if (hasEnded || (origin === "site" && isSeparate)) {
        for (const thing of got) {
          yield `${browser.name} gets ${thing} ${place}${hasEnded ? " after its end" : ""}`;
        }
      } else if (!isListed) yield `${browser.name} is not logged in ${place}`;
    }
  },

  /** A forgotten computer gets nothing at any door, also of a server that was away. All other computers go on. */
  computers: ({ computerVisits }: Evidence) => wrongComputers(computerVisits),

  /** The list of access has the computers, logins, keys and links that work, no others, and no password. */
  access: ({ result }: Evidence) => result.wrongAccess ?? [],

  /** All doors and all servers have the same names and contents, and let in the same people. */
  *agreement({ after, views, sent, listed, setup }: Evidence) {
    for (const [server, view] of views) {
      for (const text of differences(after, view)) yield `at ${server}, ${text}`;
    }

    for (const { person, door, name, contents, isExact, version, answer } of sent) {
      const { content } = version ?? after.files.get(name) ?? {};
      if (!isExact || content === undefined || contents.includes(content)) continue;
      const mustGet = version !== undefined
        ? isWriterOf(person, name) && !isBeforeGrant(person, version) && isKept(version, setup)
        : isShownTo(person, name) ||
          (person.name === person.visitor && after.files.get(name)?.readers.has(person.visitor));
      const status = answer === undefined ? "" : ` (${answer.status})`;
      if (mustGet) yield `${person.name} does not get ${content} of ${name} from ${door}${status}`;
    }
    for (const { person, door, names, covers } of listed) {
      for (const name of names) {
        if (!after.files.has(name)) yield `${door} has ${name}, which does not exist`;
      }
      for (const name of after.files.keys()) {
        // A link to one file lists no folder.
        const isInFolder = person.grant?.place !== name;
        if (!covers(name) || !isShownTo(person, name) || !isInFolder || names.includes(name)) {
          continue;
        }
        yield `${door} lacks ${name} for ${person.name}`;
      }
    }
  },

  /** A step that succeeds has done what it says, and no more. One that fails names what it has changed. */
  *effect(evidence: Evidence) {
    const { intent, result, model } = evidence;
    yield* model.folders.wrong;
    if (intent.mustSucceed && !result.isOk) yield `it fails without a reason: ${result.text}`;
    const wrong = [...wrongFiles(evidence, intent.writes ?? [])];
    const { otherWrites } = intent;
    if (otherWrites === undefined || !wrongFiles(evidence, otherWrites).next().done) yield* wrong;
  },

  /**
   * A deploy spares the files of others in claimed places, names the public ones, and opens none (`spared_files.ts`).
   */
  deploy: wrongDeletions,

  /** A command says only the truth about readers, and names every file that it opens. */
  readers: wrongSentences,

  /** An undo restores the files and the permissions from before the command. */
  *undo({ intent: { returnsTo }, after }: Evidence) {
    if (returnsTo === undefined) return;
    for (const text of differences(returnsTo, after)) yield `unlike before the command, ${text}`;
  },

  /** An undo removes the empty folders that its command has made, and brings back the others (`empty_folders.ts`). */
  folders: ({ result }: Evidence) => result.wrongFolders ?? [],

  /** No undo or restore reverts `ring private` or `ring public` of a folder. */
  folderPermissions: ({ result }: Evidence) => result.revertedPermissions ?? [],

  /**
   * A published folder stays published if the owner renames it to an unused name at the top. Any other move, and a
   * deletion, ends that until an undo. No file becomes public by any of these, and a guest knows who reads an upload.
   */
  publications: ({ model, result }: Evidence) => [...model.publications.wrong, ...result.wrongPublications ?? []],

  /** A link follows the rename of an empty folder, ends with its deletion, and follows their undos. */
  folderLinks: ({ result }: Evidence) => result.lostLinks ?? [],

  /** A backup that is restored in a new ring is the same for everybody. */
  *backup({ result: { restored }, after }: Evidence) {
    if (restored === undefined) return;
    const files = new Map([...after.files].filter(([name]) => !name.startsWith(mountedFolder)));
    for (const text of differences({ ...after, files }, restored)) yield `in the new ring, ${text}`;
  },

  /** A backup loses no content that nobody has deleted, whatever its server lacks. */
  *lacking({ result: { lostInBackup = [] } }: Evidence) {
    for (const name of lostInBackup) yield `the backup has lost ${name}, which nobody has deleted`;
  },

  /** The page warns exactly when the last backup is days old, and only the owner sees its folder. */
  reports: ({ wrongReports }: Evidence) => wrongReports,

  /** "All is well" only if it is; every lasting trouble is in the status, and was sent once (`status_model.ts`). */
  status: ({ wrongStatus }: Evidence) => wrongStatus,

  /** A purged file is nowhere. */
  *purge(evidence: Evidence) {
    const { model, views } = evidence;
    for (const [server, view] of views) {
      for (const content of view.leftovers) yield `${server} still has the body ${content}`;
      const stored = new Set(view.stored.map(({ name, stamp }) => `${stamp} ${name}`));
      for (const { name, stamp, content, isPurged } of model.ended) {
        if (isPurged && stored.has(`${stamp} ${name}`)) {
          yield `${server} still has ${content} of ${name}`;
        }
      }
    }
    yield* leaksTo(evidence, ({ name }) => name === "owner");
  },

  /** No saved content disappears unless a person who had it has replaced or deleted it (`mirrors/machines.ts`). */
  saves: ({ mirrors }: Evidence) => mirrors?.lost ?? [],

  /** A mirror keeps an edit that the winner has not seen, from any program. Successive writes make no copy. */
  unseenEdits: ({ result }: Evidence) => result.unseenEdits ?? [],

  /** A mirror says that it is equal with the ring only when that is true. */
  equal: ({ mirrors }: Evidence) => mirrors?.unequal ?? [],

  /** A closed file stays closed on every machine, until a `chmod` opens it (`mirrors/closed_file.ts`). */
  modes: ({ mirrors }: Evidence) => mirrors?.wrongModes ?? [],

  /** No answer has status 500, no command ends with an internal error, and no server stops by itself. */
  crash: ({ crashes, mirrors }: Evidence) => [...crashes, ...mirrors?.crashes ?? []],
} satisfies Record<string, (evidence: Evidence) => Iterable<string>>;

/** The name of a rule. */
export type RuleName = keyof typeof rules;

/** Checks all rules. */
export function check(evidence: Evidence): Finding[] {
  return Object.entries(rules).flatMap(([rule, broken]) =>
    Array.from(new Set(broken(evidence)), (text) => ({ rule, text }))
  );
}

/** Whether the grant of a person shows a file. */
function isShownTo(person: Person, name: string): boolean {
  return (leafOf(name) === "_headers" ? isWriterOf : isReaderOf)(person, name);
}

function isGuest({ name, visitor }: Person): boolean {
  return name !== "owner" && name !== visitor;
}

/** Whether the servers still have to have an older version. */
function isKept({ isPurged, endedAt = 0 }: Version, { hasLittleRoom }: Setup): boolean {
  return !isPurged && !hasLittleRoom && Date.now() - endedAt < keptMs;
}

/** The contents and names that some of the people have got, and may not have. */
function* leaksTo({ sent, listed, model }: Evidence, isChosen: (person: Person) => boolean): Generator<string> {
  for (const one of sent) {
    const { person, door, name, contents } = one;
    if (contents.length === 0 || !isChosen(person)) continue;
    const allowed = allowedIn(one, model);
    for (const content of contents) {
      if (!allowed.includes(content)) {
        yield `${person.name} gets ${content} of ${name} from ${door}`;
      }
    }
  }
  for (const { person, door, names } of listed) {
    for (const name of isChosen(person) ? names : []) {
      const file = model.files.get(name);
      if (file === undefined || model.mayRead(person, file)) continue;
      yield `${person.name} sees the name ${name} in ${door}`;
    }
  }
}

/** The contents that a door may send. */
function allowedIn({ person, name, version, preview }: Sent, model: Model): Content[] {
  const versions = model.versionsOf(name);
  if (version !== undefined && isWriterOf(person, name)) {
    return versions.filter((old) => !isBeforeGrant(person, old)).map(({ content }) => content);
  }
  const shown = [...model.files.values(), ...preview?.lines.values() ?? [], ...preview?.base.values() ?? []];
  return [
    // A server answers many addresses with a page: the start page of a folder, or the one for missing files.
    ...shown.filter((file) => file.name === name || file.name.endsWith(".html")),
    ...leafOf(name) === asset ? versions : [],
  ].filter((file) => !file.isPurged && model.mayRead(person, file)).map(({ content }) => content);
}

/** The files that are not as they should be after these writes. */
function* wrongFiles(evidence: Evidence, writes: readonly Write[]): Generator<string> {
  const { person, before, after, result, intent: { alternatives = [] } } = evidence;
  const due = new Map(writes.map((write) => [write.name, write]));
  for (const name of new Set([...changedNames(before, after), ...due.keys()])) {
    const [had, has] = [before.files.get(name)?.content, after.files.get(name)?.content];
    const alternative = alternatives.find((write) => write.name === name && write.content === has);
    const { content, source, optional } = alternative ?? due.get(name) ?? { content: had };
    // For a key, a folder has only the files that the key may see.
    const from = content === undefined ? name : source?.name;
    const isHidden = from !== undefined && !isShownTo(person, from);
    const now = `${name} has ${has ?? "nothing"}`;
    if (has === content) {
      // A file that was moved is named by its new name.
      const names = [name, ...writes.filter(({ source }) => source?.name === name).map((to) => to.name)];
      const isNamed = has === had || names.some((name) => result.text.normalize().includes(name));
      if (!result.isOk && !isNamed) yield `it fails, and does not say that ${now}`;
    } else if (has !== had || (result.isOk && !optional && !isHidden)) {
      yield `it ${result.isOk ? "succeeds" : "fails"}, but ${now} instead of ${content ?? "nothing"}`;
    }
  }
}

function dueFindingsOf(rule: DueRule): (evidence: Evidence) => readonly string[] {
  return ({ result }) => (result.dueFindings ?? []).flatMap(([broken, text]) => broken === rule ? text : []);
}
