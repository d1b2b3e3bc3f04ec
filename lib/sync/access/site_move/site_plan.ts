/**
 * Plans `ring site www/`, which gives an existing ring a site folder. Two things must hold: no file gains a reader, and
 * every public address answers as before. Where they cannot both hold, the plan has obstacles, which say what to type.
 *
 * 1. A top folder stays if others use its name: a bucket, a mount, the folder of a domain, of a mirror or of a link. It
 *    is published by name if visitors read it today.
 * 2. All other files that visitors read move to the site's folder, with the `_headers` that have their passwords. The
 *    public files of a private mirror, or of a partly private album, are copied, as a move would take them out of it.
 * 3. If a domain shows the site's folder already, nothing moves: the domain would show it. The same holds for a
 *    folder that was the site until `ring site --off`.
 * 4. The plan then works out the readers of each file in a published folder, and compares them with those of today.
 *
 * After `ring site --off` (`planWayBack`), marks count again, so they have to say what the site folder has said.
 */

import { guardAmong, usersOf } from "../../../files/access/guards.ts";
import { redirectsName } from "../../../files/site/redirects.ts";
import type { SiteHeaders } from "../../../files/site/site_headers.ts";
import { lineOfRecord, listedFilesMax } from "../../../protocol/change_list.ts";
import { isClosing, markerLine } from "../../../protocol/internal_files/marker.ts";
import type { ListedMirror } from "../../../protocol/internal_files/mirror_list.ts";
import { placeOf } from "../../../protocol/internal_files/names.ts";
import {
  inheritsPasswords,
  isPublished,
  linesOfPrivacy,
  siteNameOf,
} from "../../../protocol/internal_files/privacy.ts";
import { factOf, withFacts } from "../../../protocol/records/facts.ts";
import {
  folderAbove,
  foldersAbove,
  headersName,
  isFolderName,
  isHeadersFile,
  isWithin,
  nameError,
  namesText,
  quotePath,
  quoteText,
  toName,
  topOf,
} from "../../../protocol/records/name.ts";
import { deployDepthOf, putByOf } from "../../../protocol/records/origin.ts";
import { hasStateName, repositoryOf, repositoryParts } from "../../../file_kinds/program_files.ts";
import type { ListedFile, Privacy, ReachingKey, SiteAddress, Visitors } from "../../../protocol/requests.ts";
import type { FileRecord } from "../../../ring/file_record.ts";
import { numberText } from "../../../runtime/counts.ts";
import { outermostOf } from "../../ring_paths.ts";
import { privateFoldersOf } from "../../public_paths.ts";
import { factsChangeOf, type Step, stepOfLine } from "../../send/step.ts";
import { shellWord } from "../../words.ts";

/** A file, and the visitors who read it today. */
export interface SurveyedFile {
  /** Normalised, as all names here. */
  readonly name: string;
  readonly record: FileRecord;
  readonly visitors: Visitors;
}

/** A ring before it gets a site folder. */
export interface RingSurvey {
  readonly privacy: Privacy;
  /** Also the files of mounted folders. */
  readonly files: readonly SurveyedFile[];
  /** Also the deleted ones. */
  readonly markers: readonly FileRecord[];
  /** The rules of each `_headers` that has an effect, by its folder. */
  readonly headers: ReadonlyMap<string, SiteHeaders>;
  readonly mounts: readonly string[];
  /** The addresses of all servers that show one folder. */
  readonly domains: readonly SiteAddress[];
  /** The folders that were the site until `ring site --off`. */
  readonly formerSites: readonly string[];
  readonly mirrors: readonly Pick<ListedMirror, "folder" | "machine" | "computer" | "path" | "key">[];
  /** The keys and the links. */
  readonly keys: readonly ReachingKey[];
}

/** A folder whose name others use. */
export interface UsedFolder {
  readonly folder: string;
  readonly user: "a mount" | "a bucket" | "a domain" | "a mirror" | "a link" | "a program" | "visitors";
}

/** The conversion of a ring. */
export interface SitePlan {
  readonly site: string;
  /** Whether the folder has the site already: a domain shows it, or it was the site before and is still published. */
  readonly isShown: boolean;
  /** The files that get the site's folder before their name. */
  readonly moved: readonly SurveyedFile[];
  /** The same, but they keep their old name, too. */
  readonly copied: readonly SurveyedFile[];
  /** The public folders without files. They move, too. */
  readonly emptyFolders: readonly string[];
  /** The other top folders that visitors go on reading. */
  readonly published: readonly UsedFolder[];
  /** Why the plan cannot be carried out: one sentence each, with what to type. */
  readonly obstacles: readonly string[];
}

/** The users that cannot work with a moved folder, or with a copy of it. */
const strictUsers: readonly UsedFolder["user"][] = ["a mount", "a bucket", "a domain", "visitors"];

/** How many names a command in an obstacle has at most. */
const typedMax = 10;

/** Plans to make a top folder the site. */
export function planSite(survey: RingSurvey, site: string): SitePlan {
  const { files, headers } = survey;
  const isOpen = openFolderTest(survey);
  const isShown = survey.domains.some(({ folder }) => folder === site) ||
    (survey.formerSites.includes(site) && survey.privacy.published?.includes(site) === true);
  const byTop = Map.groupBy(files, ({ name }) => topOf(name));
  const used = findUsedFolders(survey, { byTop, isShown });
  const partlyClosed = new Set(closedFolders(survey).map(topOf));
  const published: UsedFolder[] = [];
  for (const [top, [first]] of Map.groupBy(used, ({ folder }) => topOf(folder))) {
    if (first === undefined || top === site) continue;
    const inside = byTop.get(top) ?? [];
    const isPublic = inside.some(isReadable) || (inside.length === 0 && isOpen(first.folder));
    // The public files leave a folder that cannot be published, unless its user would lose them.
    const hasPrivate = inside.some((file) => !isReadable(file) && !isHeadersFile(file.name)) || partlyClosed.has(top);
    const stays = strictUsers.includes(first.user) || (isOpen(top) && (first.user === "a mirror" || !hasPrivate));
    if (isPublic && stays) published.push({ ...first, folder: top });
  }

  const staying = new Set(published.map(({ folder }) => folder));
  const leaves = (name: string) => !isShown && !staying.has(topOf(name));
  const filled = new Set(files.filter(isReadable).flatMap(({ name }) => ["", ...foldersAbove(name)]));
  const isRule = ({ name }: SurveyedFile) => {
    const folder = folderAbove(name);
    return isHeadersFile(name) && headers.get(folder)?.hasPasswords === true &&
      (filled.has(folder) || isOpen(folder) || topOf(name) === site);
  };
  const leaving = files.filter((file) => leaves(file.name) && (isReadable(file) || isRule(file)));
  const kept = new Set(used.filter(({ user }) => user !== "a program").map(({ folder }) => folder));
  const isCopied = ({ name }: SurveyedFile) =>
    topOf(name) !== site && foldersAbove(name).some((folder) => kept.has(folder));
  const withFiles = new Set(files.flatMap(({ name }) => foldersAbove(name)));
  const emptyFolders = survey.markers.filter(({ deleted }) => !deleted).map(folderOfMarker).filter((folder) =>
    folder !== site && leaves(folder) && isOpen(folder) && !withFiles.has(folder) &&
    !used.some((other) => isWithin(folder, other.folder))
  );
  const plan = {
    site,
    isShown,
    moved: leaving.filter((file) => !isCopied(file)),
    copied: leaving.filter(isCopied),
    emptyFolders,
    published,
    obstacles: [],
  };
  return { ...plan, obstacles: [...findObstacles(survey, { plan, used })] };
}

/** Returns a test for folders: whether visitors would read a new file in one, if need be with a password. */
export function openFolderTest({ privacy, markers }: RingSurvey): (folder: string) => boolean {
  const closed = privateFoldersOf(markers);
  return (folder) => isPublished(privacy, folder) && !foldersAbove(folder).some((above) => closed.has(above));
}

/** The folder that a marker stands for. */
export function folderOfMarker({ name }: FileRecord): string {
  return placeOf(name) ?? "";
}

function closedFolders({ markers }: RingSurvey): readonly string[] {
  return markers.filter((marker) => !marker.deleted && isClosing(marker)).map(folderOfMarker);
}

function isReadable({ visitors }: SurveyedFile): boolean {
  return visitors !== "nobody";
}

/** Finds the folders whose names others use, those of strict users first. */
function findUsedFolders(
  { mounts, domains, mirrors, keys, markers }: RingSurvey,
  { byTop, isShown }: { readonly byTop: ReadonlyMap<string, readonly SurveyedFile[]>; readonly isShown: boolean },
): readonly UsedFolder[] {
  const of = (user: UsedFolder["user"], folders: readonly string[]) =>
    folders.filter(isFolderName).map((folder) => ({ folder, user }));
  const topsWith = (test: (file: SurveyedFile) => boolean) =>
    [...byTop].filter(([, files]) => files.some(test)).map(([top]) => top);
  const deployed = new Set(topsWith(({ record }) => putByOf(record) === "sync"));
  // A part of the site has to move: the next deploy puts it into the site's folder.
  const undeployed = (folders: readonly string[]) => folders.filter((folder) => !deployed.has(topOf(folder)));
  // A mirror that was off for long is not listed. One of the whole ring follows a move.
  const mirrored = mirrors.some(({ folder }) => folder === "")
    ? []
    : topsWith(({ record }) => putByOf(record) === "mirror");
  const claimed = markers.filter((marker) => !marker.deleted && factOf(marker, "claimed")).map(folderOfMarker);
  return [
    ...of("a mount", mounts),
    // Only S3 stores an entity tag.
    ...of("a bucket", topsWith(({ record }) => factOf(record, "etag") !== undefined)),
    ...of("a domain", domains.map(({ folder }) => folder)),
    ...of("visitors", isShown ? topsWith(isReadable) : []),
    ...of("a mirror", [...mirrors.map(({ folder }) => folder), ...undeployed(mirrored)]),
    ...of("a link", undeployed(keys.filter(({ isLink }) => isLink).flatMap(({ places }) => places))),
    ...of("a program", undeployed(claimed.filter((folder) => folder === topOf(folder)))),
  ];
}

function* findObstacles(
  survey: RingSurvey,
  { plan, used }: { readonly plan: SitePlan; readonly used: readonly UsedFolder[] },
): Generator<string> {
  const { files } = survey;
  const { site, isShown, moved, copied, published } = plan;
  const otherName = "choose another folder, as in `ring site public/`";
  const leaving = [...moved, ...copied];

  const exposed = findProgramData(files.filter(isReadable));
  if (exposed.length > 0) {
    yield `Visitors can read data of restic or Terraform, which must not be in a site: ${typed("private", exposed)}`;
  }
  const user = used.find(({ folder, user }) => topOf(folder) === site && user !== "a program");
  if (!isShown && user !== undefined) {
    yield `${quotePath(user.folder)} is the folder of ${user.user}, so the site cannot move there: ${otherName}`;
  }
  if (files.some((file) => `${file.name}/` === site && !moved.includes(file))) {
    yield `There is a file ${quoteText(site.slice(0, -1))}: rename it with \`ring move\`, or ${otherName}`;
  }
  const loose = files.filter((file) => isShown && topOf(file.name) === "" && isReadable(file)).map(({ name }) => name);
  if (loose.length > 0) {
    yield `${quoteText(site)} has the site already, so the public files at the top would lose their addresses. ` +
      `Make them private with ${typed("private", loose)}, move them with \`ring move\`, or ${otherName}`;
  }
  const unread = files.filter(({ name, visitors }) =>
    visitors === "nobody" && (name === redirectsName || (name === headersName && !survey.headers.get("")?.hasPasswords))
  ).map(({ name }) => name);
  if (leaving.length > 0 && unread.length > 0) {
    yield "The site's rules are private, and everybody could read them in the site folder. " +
      `Make them public with ${typed("public", unread)}, or delete them`;
  }
  for (const { folder } of isShown ? published : []) {
    if (!files.some(({ name }) => `${name}/`.startsWith(site + folder))) continue;
    yield `${quotePath(folder)} and ${quoteText(site + folder)} would have the same address: ` +
      `rename one with \`ring move\`, or run ${typed("private", [folder])}`;
  }
  const tooLong = leaving.map(({ name }) => name).filter((name) => nameError(site + name) !== undefined);
  if (tooLong.length > 0) {
    yield `These names would be too long, so shorten them with \`ring move\`${namesText(tooLong)}`;
  }
  if (2 * moved.length + copied.length + plan.emptyFolders.length + published.length + 5 > listedFilesMax) {
    yield `To move in one step, the site must have fewer than ${numberText(listedFilesMax / 2)} files: ` +
      "make a large folder private with `ring private FOLDER/`, " +
      "and publish it afterwards with `ring public FOLDER/`";
  }
  yield* findOtherReaders(survey, plan);
  yield* findGainingKeys(survey, plan);
}

/** The repositories of restic and the states of Terraform among these files. */
export function findProgramData(files: readonly SurveyedFile[]): readonly string[] {
  const places = files.flatMap(({ name, record }) => {
    const repository = repositoryOf(name);
    const isState = hasStateName(name) || putByOf(record) === "program";
    return repository === "" ? repositoryParts : repository ?? (isState ? name : []);
  });
  return [...new Set(places)];
}

/** Finds the files and folders that would have other readers in a published folder than they have today. */
function* findOtherReaders(survey: RingSurvey, { site, moved, copied, published }: SitePlan): Generator<string> {
  const isOpen = openFolderTest(survey);
  const leaving = new Set([...moved, ...copied].map(({ name }) => name));
  const tops = new Set([site, ...published.map(({ folder }) => folder)]);
  const rulesAfter = new Map([...survey.headers].flatMap(([folder, rules]) => {
    if (leaving.has(folder + headersName)) return [[site + folder, rules] as const];
    return tops.has(topOf(folder)) ? [[folder, rules] as const] : [];
  }));
  const loginsOf = (name: string, rules: RingSurvey["headers"]) => {
    const guard = guardAmong(name, { headersIn: (folder) => rules.get(folder), closed: undefined });
    return guard && usersOf(guard).join();
  };
  // The site's own rules count last for the other published folders.
  const rulesAtSite = new Map(
    rulesAfter.entries().filter(([folder]) => folder === site).map(([, rules]) => ["", rules]),
  );
  const loginsAfter = (name: string) =>
    loginsOf(name, rulesAfter) ?? (topOf(name) === site ? undefined : loginsOf(name, rulesAtSite));
  const closed = closedFolders(survey).filter((folder) => tops.has(topOf(folder)));
  const differing: string[] = [];
  for (const { folder } of published) {
    if (!isOpen(folder)) closed.push(folder);
    if (loginsOf(folder, survey.headers) !== loginsAfter(folder)) differing.push(folder);
  }
  for (const { name, visitors, record } of survey.files) {
    if (!leaving.has(name) && !tops.has(topOf(name))) continue;
    const logins = loginsAfter(leaving.has(name) ? site + name : name);
    // No server sends a `_headers` that is in a bucket.
    const isSecret = logins === "" || (isHeadersFile(name) && factOf(record, "mounted"));
    if (visitors === "nobody" && !isSecret) closed.push(name);
    if (visitors !== "nobody" && logins !== loginsOf(name, survey.headers)) differing.push(name);
  }
  for (const [top, places] of Map.groupBy(outermostOf(closed).toSorted(), topOf)) {
    const user = published.find(({ folder }) => folder === top)?.user;
    const choices = "Move it to another top folder with `ring move`, " +
      `or make it public with ${typed("public", places)}`;
    yield user === undefined
      ? `Everybody will read ${quoteText(top)}, but this is private${namesText(places)}. ${choices}`
      : `${quoteText(top)} stays for ${user}, and can only be published as a whole, but this is ` +
        `private${namesText(places)}. ${choices}, or make the whole folder private with ` +
        typed("private", [top]);
  }
  if (differing.length === 0) return;
  yield `These would get other passwords${namesText(outermostOf(differing).toSorted())}. ${
    quoteText(site + headersName)
  } takes the ` +
    "place of the _headers at the top: write their rules there, with the paths of their addresses";
}

/** Finds the keys and links for the site's folder that would get past the password of a moved page. */
function* findGainingKeys({ keys }: RingSurvey, { site, moved, copied }: SitePlan): Generator<string> {
  const guarded = [...moved, ...copied].filter(({ visitors }) => visitors !== "everybody");
  for (const { name: key, places, isLink } of keys) {
    const reads = (name: string) => places.some((place) => isWithin(name, place));
    const gained = guarded.map(({ name }) => name).filter((name) => reads(site + name) && !reads(name));
    if (gained.length === 0) continue;
    yield `The ${isLink ? "share link" : "key"} ${quoteText(key)} would read these without their ` +
      `password${namesText(gained)}. ` +
      (isLink ? "Revoke it in the web UI" : `Run \`ring key remove ${key}\`, and add it again afterwards`);
  }
}

/** A command for the first of these paths, in backticks. */
function typed(verb: "private" | "public", places: readonly string[]): string {
  return `\`ring ${verb} ${places.slice(0, typedMax).map(shellWord).join(" ")}\``;
}

/**
 * The list of the one change that carries out a plan. It is refused if one of the files has changed.
 *
 * The deletions come last, not each after its copy as in `ring move`: the server then takes the facts of a line as they
 * are, so the files of a deploy stay those of that deploy.
 */
export function linesOfPlan({ site, moved, copied, emptyFolders, published }: SitePlan): readonly ListedFile[] {
  // `www/a` may move to `www/www/a` while `a` takes its name.
  const leaving = new Map(moved.map(({ name, record }) => [name, record]));
  const puts = [...moved, ...copied].map(({ name, record }): ListedFile => {
    const line = lineOfRecord(record);
    const depth = deployDepthOf(record);
    const more = withFacts(line.more, {
      acl: undefined,
      aclFrom: undefined,
      putBy: depth === undefined ? undefined : "sync",
      deployDepth: depth === undefined ? undefined : depth + 1,
    });
    return { ...line, name: site + name, replaces: leaving.get(site + name)?.stamp ?? "", more };
  });
  const taken = new Set(puts.map(({ name }) => name));
  return [
    ...puts,
    ...["", ...emptyFolders].map((folder) => markerLine(site + folder, "public-read")),
    ...linesOfPrivacy({ isPrivate: true, published: [site, ...published.map(({ folder }) => folder)], site }),
    ...moved.filter(({ name }) => !taken.has(name)).map(({ record: { name, stamp } }) => ({
      name,
      replaces: stamp,
      moved: true as const,
      more: withFacts(undefined, { moved: { from: "", to: site } }),
    })),
  ];
}

/** A ring with a site folder. */
export interface SiteRing {
  readonly privacy: Privacy & { readonly site: string };
  readonly files: readonly FileRecord[];
  /** Also the deleted ones. */
  readonly markers: readonly FileRecord[];
  readonly mounts: readonly string[];
}

/** The two changes of the way back. */
export interface WayBack {
  /** The files and folders at the top that are not published. */
  readonly closed: readonly string[];
  /** Marks them as private. */
  readonly closing: readonly Step[];
  /** Removes the setting, and the marks in the published folders. */
  readonly ending: readonly Step[];
}

/** Plans to remove the setting, so that every file keeps its readers. */
export function planWayBack({ privacy, files, markers, mounts }: SiteRing): WayBack {
  const isOpen = ({ name }: { readonly name: string }) => isPublished(privacy, name);
  const names = [
    ...files.map(({ name }) => toName(name)),
    ...markers.filter(({ deleted }) => !deleted).map(folderOfMarker),
    ...mounts,
  ];
  const folders = [...new Set(names.map(topOf))].filter((name) => name !== "" && !isOpen({ name }));
  const single = files.filter(({ name }) => topOf(name) === "");
  const exceptions = files.filter((file) =>
    topOf(file.name) !== "" && !isOpen(file) && factOf(file, "acl") === "public-read"
  );
  const markedFiles = files.filter((file) => isOpen(file) && factOf(file, "acl") === "private");
  const markedFolders = markers.filter(isClosing).map(folderOfMarker).filter((name) => isOpen({ name }));
  return {
    closed: [...folders, ...single.map(({ name }) => name)].sort(),
    closing: [
      ...folders.map((folder) => stepOfLine(markerLine(folder, "private"))),
      ...[...single.filter((file) => factOf(file, "acl") !== "private"), ...exceptions].map((file) =>
        factsChangeOf(file, { acl: "private", aclFrom: undefined })
      ),
    ],
    ending: [
      ...markedFiles.map((file) => factsChangeOf(file, { acl: "public-read", aclFrom: undefined })),
      ...markedFolders.map((folder) => stepOfLine(markerLine(folder, "public-read"))),
      stepOfLine({ name: siteNameOf(privacy.site) }),
    ],
  };
}

/** The files in other published folders that only the site's `_headers` protects. Its rules end with the setting. */
export function findUnguarded({ privacy, files, headers }: RingSurvey, site: string): readonly string[] {
  const rules = { headersIn: (folder: string) => headers.get(folder), closed: undefined };
  const siteRules = { ...rules, headersIn: (folder: string) => folder === "" ? headers.get(site) : undefined };
  return files.map(({ name }) => name).filter((name) =>
    inheritsPasswords({ ...privacy, site }, name) &&
    guardAmong(name, siteRules) !== undefined && guardAmong(name, rules) === undefined
  );
}
