/**
 * Says who can read what after a command. The command asks the server at its end, and prints the answer: it works out
 * no readers itself. To tell what has changed, it compares that with the server's answer from before.
 */
import type { RingClient } from "../../client/client.ts";
import { ReaderMap } from "../../client/reader_map.ts";
import type { Remote } from "../../client/remote.ts";
import { RingError } from "../../client/ring_error.ts";
import { pageBeside } from "../../files/access/guards.ts";
import {
  folderAbove,
  foldersAbove,
  isFolderName,
  isHeadersFile,
  isWithin,
  namesText,
  quoteText,
  toName,
} from "../../protocol/records/name.ts";
import { isBuildChunk } from "../../file_kinds/hashed_name.ts";
import type { Gain, ReachingKey, Visitors } from "../../protocol/requests.ts";
import { countText, numberText } from "../../runtime/counts.ts";
import { forEachAtOnce } from "../../runtime/pool.ts";
import { commonName, outermostOf } from "../ring_paths.ts";
import { type Report, reportPrivate } from "../report.ts";
import { inheritingFolders } from "../../protocol/internal_files/privacy.ts";

/** How many paths are listed one by one at a time. */
const pathsMax = 64;

/** A request for one path takes about as long as so many files in a list. */
const othersPerPath = 8;

/** With fewer paths in a folder, a page of its other files could cost more than their requests. */
const listedPathsMin = 8;

/** How many opened files are printed. */
const printedMax = 50;

/** More visitors read a file of a higher rank. */
const ranks: Readonly<Record<Visitors, number>> = { nobody: 0, password: 1, everybody: 2 };

/**
 * The question at the end of a command. A path is a file, a folder with a slash at its end, or empty for all files.
 */
export interface ReadersQuestion {
  /** The server's answer before the command. */
  readonly before?: ReaderMap | undefined;
  /** The paths that the command is about. Their closed files are reported, unless that is no news. */
  readonly places?: readonly string[];
  /** The folders whose passwords it may have changed. Only files with other readers than before are reported. */
  readonly ruled?: readonly string[];
  /** The paths that the user wants to be closed. Their public files are reported, too. */
  readonly closing?: readonly string[];
  /** The former names of moved files, by their new names. */
  readonly formerNames?: ReadonlyMap<string, string>;
  /** Whether closed files are the rule, as outside a site folder. Only new public files are then named. */
  readonly opensNew?: boolean;
  /** The links and keys that the command names itself, as they gain files. */
  readonly gains?: readonly Gain[] | undefined;
  /** The sentence to add if some files are closed. */
  readonly advice?: string;
}

/** The answer, for `--json`. Each field is absent if it is empty, or not known. */
export interface ReadersResult {
  /** The paths that the ring has kept private by itself. */
  readonly private?: readonly string[];
  /** How many files have lost readers. */
  readonly closed?: number;
  /** The files that have become public. */
  readonly opened?: readonly string[];
  /** The files that are public although they should be closed. */
  readonly stillPublic?: readonly string[];
  /** The links and the keys that reach closed files of the command. */
  readonly links?: readonly string[];
  readonly keys?: readonly string[];
}

/** Asks the server who can read the files at these paths. */
export async function askReaders(remote: Remote, places: readonly string[]): Promise<ReaderMap> {
  const readers = new ReaderMap();
  await addListed(remote, { readers, places });
  await addMounted(remote, { readers, places });
  return readers;
}

/** The readers that are known so far, and the paths to ask about. */
interface Asking {
  readonly readers: ReaderMap;
  readonly places: readonly string[];
}

async function addListed(remote: Remote, { readers, places }: Asking): Promise<void> {
  const outermost = outermostOf(places.map(toName));
  if (outermost.length > 0) await remote.ask((client) => listPaths(client, { readers, places: outermost }));
}

/**
 * Lists a few paths one by one. For many, it lists the folder that contains them, unless that has mostly other files.
 */
async function listPaths(client: RingClient, { readers, places }: Asking): Promise<void> {
  if (places.length <= pathsMax) {
    await Promise.all(places.map(async (place) => {
      for await (const { name } of client.list(place, { readers })) {
        if (!readers.isKnown || !isWithin(toName(name), place)) break;
      }
    }));
    return;
  }
  const common = commonName(places);
  const entries = Map.groupBy(places, (place) => place.slice(0, place.indexOf("/", common.length) + 1 || undefined));
  // The list of the whole ring lacks the files of mounted folders.
  if ((common !== "" || entries.size > pathsMax) && await listUnlessOthers(client, common, { readers, places })) {
    return;
  }
  const { few = [], many = [] } = Object.groupBy(
    entries.values(),
    (group) => group.length > pathsMax ? "many" : "few",
  );
  for (const places of many) await listPaths(client, { readers, places });
  // One list of a folder replaces a request for each of its files. Those that it lacks are still asked for.
  await forEachAtOnce(few.filter((places) => places.length >= listedPathsMin), {
    atOnce: pathsMax,
    act: (places) => listUnlessOthers(client, commonName(places), { readers, places }),
  });
  const rest = few.flat().filter((place) => !readers.files.has(place));
  for (let at = 0; at < rest.length && readers.isKnown; at += pathsMax) {
    await listPaths(client, { readers, places: rest.slice(at, at + pathsMax) });
  }
}

/** Lists a folder. Gives up, and returns `false`, if it has too many files that are at none of the paths. */
async function listUnlessOthers(client: RingClient, folder: string, { readers, places }: Asking): Promise<boolean> {
  const isWanted = testOf(places);
  let others = 0;
  for await (const { name } of client.list(folder, { readers })) {
    if (!readers.isKnown) break;
    if (!isWanted(name) && ++others > othersPerPath * places.length) return false;
  }
  return true;
}

/**
 * Adds the files that the lists of these paths leave out, although their passwords count: those of the mounted folders
 * below them, and for a site folder those of the other published folders.
 */
export async function addMounted(remote: Remote, { readers, places }: Asking): Promise<void> {
  const folders = places.filter((place) => place === "" || isFolderName(place));
  if (folders.length === 0) return;
  const status = await remote.ask((client) => client.status());
  const { mounts = [], site } = status;
  if (site !== undefined && folders.includes(site)) {
    for (const folder of inheritingFolders(status)) {
      await addListed(remote, { readers, places: [folder] });
    }
  }
  for (const mount of mounts) {
    const isBelow = folders.some((folder) => folder !== mount && isWithin(mount, folder));
    if (isBelow) await addListed(remote, { readers, places: [mount] });
  }
}

/**
 * Prepares the question for a command that is about to change these files: a `_headers` among them may have passwords.
 */
export async function askBeforeRules(
  remote: Remote,
  files: readonly { readonly name: string }[],
): Promise<ReadersQuestion> {
  const ruled = ruledFolders(files);
  return { ruled, before: await askReaders(remote, ruled) };
}

/** The folders of the files `_headers` among these, and the start pages that may lie beside those folders. */
export function ruledFolders(files: readonly { readonly name: string }[]): readonly string[] {
  return files.filter(({ name }) => isHeadersFile(name)).map(({ name }) => folderAbove(name))
    .flatMap((folder) => folder === "" ? folder : [folder, pageBeside(folder)]);
}

/** Asks the question, and prints the answer. The command has succeeded, so a failure is only reported. */
export async function reportReaders(context: Remote & Report, question: ReadersQuestion = {}): Promise<ReadersResult> {
  const kept = reportPrivate(context, context);
  const { ruled = [], closing = [] } = question;
  const places = [...question.places ?? [], ...closing, ...kept.private ?? []];
  let described: ReadersResult = {};
  try {
    const after = await askReaders(context, [...places, ...ruled]);
    if (after.isKnown) described = describe(context, { ...question, places, after });
    else if (ruled.length > 0) {
      context.warn(
        "A _headers file has changed, and this server cannot say who can read the files now. " +
          "Check in a browser that protected pages still ask for their password",
      );
    }
  } catch (error) {
    if (!(error instanceof RingError)) throw error;
    context.warn(`Cannot check who can read the files now: ${context.explain(error)}. This does not undo the command`);
  }
  return { ...kept, ...described };
}

function describe(report: Report, question: ReadersQuestion & { readonly after: ReaderMap }): ReadersResult {
  const { before, after, formerNames, advice } = question;
  const { closed, opened, stillPublic, ...all } = sortFiles(question);
  const isNews = newsTestOf(question);
  const [password, nobody] = [all.password.filter(isNews), all.nobody.filter(isNews)];
  if (closed.length > 0) report.remark(`Closed ${filesText(closed)}`);
  // Each rollback brings back the scripts of an earlier build. A script that was closed is always named.
  const isRoutine = (name: string) => isBuildChunk(name) && !before?.files.has(formerNames?.get(name) ?? name);
  reportOpened(report, { opened: opened.filter((name) => !isRoutine(name)), formerNames });
  if (stillPublic.length > 0) {
    report.warn(`Everybody can still read ${filesText(stillPublic)}${namesText(stillPublic)}`);
  }
  if (password.length > 0) {
    report.remark(`A password in _headers protects ${filesText(password)}${namesText(password)}`);
  }
  if (nobody.length > 0) {
    report.remark(`No visitor can read ${filesText(nobody)}${namesText(nobody)}`);
  }
  if (advice !== undefined && password.length + nobody.length > 0) report.warn(advice);
  const names = [...all.password, ...all.nobody];
  reportKeys(report, { readers: after, names: [...password, ...nobody], gains: question.gains });
  reportKeptAccess(report, { ...question, names: names.filter((name) => !isNews(name)) });
  const { links, keys } = namesOfKeys(findReaching(after.keys ?? [], names));
  return {
    ...(closed.length > 0 && { closed: closed.length }),
    ...(opened.length > 0 && { opened }),
    ...(stillPublic.length > 0 && { stillPublic }),
    ...(links.length > 0 && { links }),
    ...(keys.length > 0 && { keys }),
  };
}

/**
 * Returns a test for closed files: whether the user has to be told who reads one. That is so if the command is about
 * access, if the file had other readers before, or if it is new, and differs from the files of its folder.
 */
function newsTestOf(
  { before, after, closing = [], formerNames, advice }: ReadersQuestion & { readonly after: ReaderMap },
): (name: string) => boolean {
  if (!before?.isKnown || advice !== undefined) return () => true;
  const isClosing = testOf(closing);
  let folders: ReadonlyMap<string, Visitors | "mixed"> | undefined;
  return (name) => {
    const [now, former] = [after.files.get(name), formerNames?.get(name) ?? name];
    // Another folder may have other passwords.
    if (isClosing(name) || (now === "password" && folderAbove(former) !== folderAbove(name))) return true;
    return now !== (before.files.get(former) ?? (folders ??= visitorsByFolder(before)).get(folderAbove(name)));
  };
}

function visitorsByFolder({ files }: ReaderMap): ReadonlyMap<string, Visitors | "mixed"> {
  const folders = new Map<string, Visitors | "mixed">();
  for (const [name, visitors] of files) {
    const folder = folderAbove(name);
    if (!isHeadersFile(name) && folders.getOrInsert(folder, visitors) !== visitors) folders.set(folder, "mixed");
  }
  return folders;
}

/** Names the files that have become public. */
export function reportOpened(
  report: Report,
  { opened, formerNames }: {
    readonly opened: readonly string[];
    readonly formerNames?: ReadersQuestion["formerNames"];
  },
): void {
  if (opened.length > 0) report.warn(`Everybody can now read ${filesText(opened)}:`);
  for (const name of opened.slice(0, printedMax)) {
    const former = formerNames?.get(name);
    report.warn(`  ${name}${former === undefined ? "" : `, which was protected as ${former}`}`);
  }
  if (opened.length > printedMax) {
    report.warn(`  and ${numberText(opened.length - printedMax)} more; --json lists all`);
  }
}

/** Sorts the files of an answer by what is to say about them. A `_headers` is no content, and is left out. */
function sortFiles(
  { before, after, places = [], closing = [], formerNames, opensNew }: ReadersQuestion & { readonly after: ReaderMap },
): Record<"closed" | "opened" | "stillPublic" | "password" | "nobody", readonly string[]> {
  const [isSubject, isClosing] = [testOf(places), testOf(closing)];
  const earlier = (name: string) => before?.isKnown ? before.files.get(formerNames?.get(name) ?? name) : undefined;
  const files = after.files.entries().filter(([name]) => !isHeadersFile(name)).map(([name, now]) => ({
    name,
    now,
    was: earlier(name),
  })).toArray();
  const namesOf = (test: (file: typeof files[number]) => boolean) => files.filter(test).map(({ name }) => name);
  const isOpened = ({ now, was = now }: typeof files[number]) => now === "everybody" && was !== now;
  // A new file beside them would have been closed, too.
  const openedFolders = new Set(namesOf(isOpened).map(folderAbove));
  const readBy = (visitors: Visitors) =>
    namesOf(({ name, now, was = now }) => now === visitors && (was !== now || (isSubject(name) && opensNew !== true)));
  return {
    closed: namesOf(({ now, was = now }) => ranks[now] < ranks[was]),
    opened: namesOf((file) =>
      isOpened(file) ||
      (file.now === "everybody" && file.was === undefined && isSubject(file.name) &&
        (opensNew === true || openedFolders.has(folderAbove(file.name))))
    ),
    stillPublic: namesOf(({ name, now }) => now === "everybody" && isClosing(name)),
    password: readBy("password"),
    nobody: readBy("nobody"),
  };
}

/**
 * Names the links and keys that reach these closed files, or this folder. Leaves out those of `gains`, and keys for the
 * whole ring, which would be named every time.
 */
export function reportKeys(
  report: Report,
  { readers: { keys = [], hasMoreKeys }, names, gains = [] }: Pick<ReadersQuestion, "gains"> & {
    readonly readers: ReaderMap;
    readonly names: readonly string[];
  },
): void {
  const [first] = names;
  if (first === undefined) return;
  const isNamed = (key: ReachingKey) => gains.some(({ name, isLink }) => name === key.name && !isLink === !key.isLink);
  const reaching = findReaching(keys, names).filter((key) => !isNamed(key) && (key.isLink || !key.places.includes("")));
  if (reaching.length > 0) {
    const files = names.filter(testOf(reaching.flatMap(({ places }) => places)));
    const what = isFolderName(first) ? `files in ${first}` : filesText(files) + namesText(files);
    report.remark(`People with ${keysText(reaching)} can read ${what}`);
  }
  if (hasMoreKeys) {
    report.remark("There are too many share links and keys to check them all: `ring key list` shows them");
  }
}

/** Names the links and keys in whose folder files have moved to another subfolder: that does not hide the files. */
function reportKeptAccess(
  report: Report,
  { after: { keys = [] }, names, formerNames }: ReadersQuestion & {
    readonly after: ReaderMap;
    readonly names: readonly string[];
  },
): void {
  const shared = new Set(keys.flatMap(({ places }) => places));
  const sharedAround = (name: string) => {
    const former = formerNames?.get(name) ?? name;
    if (folderAbove(former) === folderAbove(name)) return [];
    return foldersAbove(name).filter((folder) => shared.has(folder) && isWithin(former, folder));
  };
  const files = names.filter((name) => sharedAround(name).length > 0);
  if (files.length === 0) return;
  const folders = new Set(files.flatMap(sharedAround));
  const keeping = keys.filter(({ places }) => places.some((place) => folders.has(place)));
  report.remark(`People with ${keysText(keeping)} can still read ${filesText(files)}${namesText(files)}`);
}

/** The links and keys that reach any of these files or folders. */
function findReaching(keys: readonly ReachingKey[], names: readonly string[]): readonly ReachingKey[] {
  if (keys.length === 0) return [];
  const reached = new Set(names.flatMap((name) => ["", ...foldersAbove(name), name]));
  const folders = names.filter((name) => name.endsWith("/"));
  const isReached = (place: string) => reached.has(place) || folders.some((folder) => place.startsWith(folder));
  return keys.filter(({ places }) => places.some(isReached));
}

function namesOfKeys(all: readonly ReachingKey[]): Record<"links" | "keys", readonly string[]> {
  const namesOf = (some: readonly ReachingKey[]) => [...new Set(some.map(({ name }) => name))];
  return { links: namesOf(all.filter(({ isLink }) => isLink)), keys: namesOf(all.filter(({ isLink }) => !isLink)) };
}

/** Names links and keys: `the link "Oma" or the key "ada"`. */
function keysText(all: readonly ReachingKey[]): string {
  const { links, keys } = namesOfKeys(all);
  return [...links.map((name) => `the link ${quoteText(name)}`), ...keys.map((name) => `the key ${quoteText(name)}`)]
    .join(" or ");
}

/** Returns a test for names: whether one is at any of these paths. */
function testOf(places: readonly string[]): (name: string) => boolean {
  const all = new Set<string>(places.map(toName));
  return (name) => all.size > 0 && ["", ...foldersAbove(name), name].some((one) => all.has(one));
}

function filesText(names: readonly string[]): string {
  return countText(names.length, "file");
}
