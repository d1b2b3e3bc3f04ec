/**
 * The rule for deploys, from "What a deploy deletes" in docs/reference/sites.md:
 *
 * 1. A deploy deletes the files that it had before, also unchanged, and that are gone.
 * 2. It spares all other files in the folder of an inner deploy, in a private ring, and in a place that is private, or
 *    that a mirror, a link or a program has made.
 * 3. In the site's folder, it spares only the folders of inner deploys and of mirrors, and the files of links.
 * 4. It names the public files that it spares.
 *
 * The model follows who has put each file. Where the manual leaves open whether a place is such a one, a deploy may
 * delete the file or spare it.
 */
import type { Model, Version, Write } from "./model.ts";
import { foldersOf, isWithin, mountedFolder } from "./names.ts";
import { isWriterOf, type Person } from "./people.ts";
import type { Evidence } from "./rules.ts";
import type { Scene } from "./steps/step.ts";
import type { View } from "./view.ts";

/**
 * The owner of a file: the deploy of a folder, a `person` with a mirror, or a `link`. `either` stands for cases that the
 * manual leaves open. All other files have none of these.
 */
export type PutBy = `deploy ${string}` | "person" | "link" | "either" | undefined;

/** The kinds of steps that remove no folder. */
const keepingKinds: ReadonlySet<string> = new Set(
  "put add edit sync preview publish private public password key link revoke mkdir read program".split(" "),
);

/** The owner of a file after a write. Without a write, only its permission has changed. */
export function putByAfter(write: Write | undefined, { replaced, ended, person, isRace }: {
  readonly replaced: Version | undefined;
  /** The versions that were replaced or deleted before. */
  readonly ended: readonly Version[];
  readonly person: Person;
  readonly isRace: boolean;
}): PutBy {
  const before = replaced?.putBy;
  if (write === undefined) return before;
  const { name, content, source, putBy, isRestored } = write;
  if (name.startsWith(mountedFolder)) return undefined;
  if (isRace || putBy === "either") return "either";
  if (isDeploy(putBy)) return putBy;
  // A program may be saving the file that it has just deleted.
  const last = replaced ? undefined : ended.findLast((version) => version.name === name)?.putBy;
  const fresh = isPersonal(last) || last === "either" ? "either" : undefined;
  if (isRestored) return source?.putBy ?? (isDeploy(before) ? undefined : before ?? fresh);
  // A copy may replace a file, or follow its deletion. An older version may have been another one's.
  const isMixed = source !== undefined && (before !== undefined || source.endedAt !== undefined);
  if (isMixed) return before === source.putBy && isPersonal(before) ? before : "either";
  const copied = isDeploy(source?.putBy) ? undefined : source?.putBy;
  const isByLink = person.link !== undefined && content !== replaced?.content;
  const own = isByLink ? "link" : person.link === undefined ? putBy : "either";
  return before ?? (isByLink ? copied ?? own : own ?? copied) ?? fresh;
}

/** Whether a mirror or a link owns a file. */
function isPersonal(putBy: PutBy): boolean {
  return putBy === "person" || putBy === "link";
}

/** Whether a deploy owns a file. */
export function isDeploy(putBy: PutBy): boolean {
  return putBy?.startsWith("deploy ") === true;
}

/** The effects of a deploy besides its writes. */
export interface Deployed {
  /** Its folder in the ring. */
  readonly to: string;
  /** The files that it has unchanged. They are its own from now on. */
  readonly same: readonly string[];
  /** The files that its local folder lacks, and that it must not delete. */
  readonly spares?: readonly string[];
}

/** The deletions of a deploy, and the files that have to stay. */
export interface Deletions {
  readonly deleted: readonly Write[];
  readonly spares: readonly string[];
}

/** Decides about the files that a local folder lacks. `to` is the folder of the ring. */
export function planDeletions(
  missing: readonly Write[],
  { scene, to }: { readonly scene: Scene; readonly to: string },
): Deletions {
  const { model } = scene;
  const inner = [...model.files.values()].flatMap(({ putBy = "" }) =>
    putBy.startsWith(`deploy ${to}`) && putBy !== `deploy ${to}` ? putBy.slice("deploy ".length) : []
  );
  const isInSite = model.privacy.site !== undefined && isWithin(to, model.privacy.site);
  const claimed = isInSite ? inner : [
    ...inner,
    ...model.privacy.isPrivate ? [""] : [],
    ...model.rules.closedFolders,
    ...madeFolders(model),
  ];
  const [deleted, spares]: [Write[], string[]] = [[], []];
  for (const { name } of missing) {
    const { putBy } = model.files.get(name) ?? {};
    // A mounted bucket stores no owners: all of the folder that the user has named is the deploy's.
    const counts = (place: string) => !name.startsWith(mountedFolder) || place.length > to.length;
    const isClaimed = putBy === "link" || (putBy === "person" && !isInSite) ||
      claimed.some((place) => isWithin(name, place) && counts(place));
    if (isDeploy(putBy) && `deploy ${to}`.startsWith(putBy ?? "")) deleted.push({ name });
    else if (isClaimed && putBy !== "either") spares.push(name);
    else if (isInSite) {
      const optional = isClaimed || mayBeMirrored(name, { model, to }) ? "sparedInSite" : undefined;
      deleted.push({ name, optional: optional ?? (putBy === "either" ? "either" : undefined) });
    } else {
      deleted.push({ name, optional: putBy === "either" || mayBeClaimed(name, model) ? "sparedElsewhere" : undefined });
    }
  }
  return { deleted, spares };
}

/** The folders that programs have made, if no later step can have removed them. */
function madeFolders({ madeFolders, steps }: Model): readonly string[] {
  return [...madeFolders].flatMap(([id, folder]) =>
    steps.entries().every(([later, step]) => later <= id || keepingKinds.has(step.do)) ? folder : []
  );
}

/**
 * Whether a file may be private by itself, or is in a folder that somebody has made, or with files of persons or of S3.
 */
function mayBeClaimed(name: string, model: Model): boolean {
  const folders = foldersOf([name]);
  return model.marks.wasClosed(name) || folders.some((folder) => model.folders.made.has(folder)) ||
    model.files.values().some((file) =>
      isWithin(file.name, folders[0] ?? name) && (mayBePersonal(file) || file.isObject)
    );
}

/** Whether a file is in a folder below `to` that may be a mirror's or a deploy's. */
function mayBeMirrored(name: string, { model, to }: { readonly model: Model; readonly to: string }): boolean {
  return foldersOf([name]).filter((folder) => folder.length > to.length).some((folder) =>
    model.folders.mayBeOfMirror(folder) ||
    model.files.values().some((file) => isWithin(file.name, folder) && mayBePersonal(file))
  );
}

/** Whether a mirror or a link may have put a file. */
export function mayBePersonal({ putBy }: Version): boolean {
  return isPersonal(putBy) || putBy === "either";
}

/** The files that a deploy has to keep, and has deleted, opened, or not mentioned. */
export function* wrongDeletions({ intent, result, before, after, person, model }: Evidence): Generator<string> {
  const { spares = [] } = intent.deployed ?? {};
  const isPublic = (name: string, { files }: View) => files.get(name)?.readers.has("stranger") === true;
  for (const name of spares) {
    const [had, has] = [before.files.get(name)?.content, after.files.get(name)?.content];
    if (has !== had) yield `the deploy has deleted ${had} of ${name}`;
  }
  const seen = spares.filter((name) => isWriterOf(person, name));
  if (seen.every((name) => isDeploy(model.files.get(name)?.putBy)) && !result.text.includes("Kept ")) return;
  // A deploy does not list all files of a large private folder, and says so.
  const [, atLeast, count = 0] = /Kept (at least )?([1-9]\d*) files? that/.exec(result.text) ?? [];
  if (result.isOk && !atLeast && Number(count) < seen.length) {
    yield `the deploy says that it has kept ${count} files, but has kept ${seen.join(" ")}`;
  }
  // A long list ends with the number of the others.
  const [, named = ""] = /Kept .* public: (.*)/.exec(result.text.normalize()) ?? [];
  for (const name of result.isOk && !/ and \d+ more$/.test(named) ? seen : []) {
    // The rule `readers` looks for the names of those that have only now become public.
    if (isPublic(name, before) && isPublic(name, after) && !named.includes(JSON.stringify(name))) {
      yield `the deploy does not say that ${name} stays public`;
    }
  }
}
