/**
 * Surveys the folders of a tree, to find out which watches it needs.
 *
 * In Deno 2.9, one recursive watch is not enough for every tree. The survey can go when a recursive `Deno.watchFs`
 *
 * - does not follow links: a file is reported under its own path, even if a link leads to its folder,
 * - takes no watches of the system for folders that are left out (on Linux, `/proc/PID/fdinfo/` lists the watches),
 * - goes on after a folder that it may not read, and
 * - is not blocked by a named pipe (`watcher_thread.ts`).
 */
import { ignoring } from "../../runtime/errors.ts";
import { Turns } from "../../runtime/turn.ts";
import { isMissing } from "../local_error.ts";

/** How many subfolders of a left-out folder a recursive watch may always cover. */
const harmlessFolders = 8;

/** A folder, and the folders in it that take part. */
export interface SurveyedFolder {
  readonly path: string;
  readonly subfolders: readonly SurveyedFolder[];
  /** The number of these folders at all depths, and the folder itself. */
  readonly count: number;
  /**
   * Whether a recursive watch would cover these folders, and few others. Deno follows links, and then reports a folder
   * under only one of its paths. It also enters folders that are left out, and stops at one that it may not read.
   */
  readonly isPlain: boolean;
  /** Whether it has a named pipe, which would block its watch (`watcher_thread.ts`). */
  readonly hasPipe: boolean;
}

/** The settings of a survey. */
export interface SurveyOptions {
  readonly takesPart: (path: string) => boolean;
  /** Receives the paths of the outermost folders that are left out, or cannot be read. */
  readonly leftOut: Set<string>;
  readonly turns?: Turns;
}

/** Surveys a folder. Returns `undefined` if it is left out, or gone. */
export async function surveyFolder(
  path: string,
  { takesPart, leftOut, turns = new Turns() }: SurveyOptions,
): Promise<SurveyedFolder | undefined> {
  await turns.share();
  const listed = listFolders(path, takesPart);
  if (listed === "closed") leftOut.add(path);
  if (typeof listed === "string") return undefined;
  const subfolders: SurveyedFolder[] = [];
  let [count, isPlain] = [1, !listed.hasLink && !listed.hasPipe];
  for (const inner of listed.paths) {
    const folder = await surveyFolder(inner, { takesPart, leftOut, turns });
    isPlain &&= folder?.isPlain ?? isHarmless(inner, listed.paths.length);
    if (folder === undefined) continue;
    subfolders.push(folder);
    count += folder.count;
  }
  return { path, subfolders, count, isPlain, hasPipe: listed.hasPipe };
}

/**
 * Whether a recursive watch may enter a folder that is left out: it can be read, and has no pipes, and no links to
 * folders. And it has few folders, or fewer than the `siblingCount` that would need watches of their own.
 */
export function isHarmless(path: string, siblingCount = 0): boolean {
  const folders = [path];
  for (const folder of folders) {
    const listed = listFolders(folder);
    if (listed === "gone") continue;
    if (listed === "closed" || listed.hasLink || listed.hasPipe) return false;
    if (folders.length + listed.paths.length > Math.max(siblingCount, harmlessFolders)) {
      return false;
    }
    for (const inner of listed.paths) folders.push(inner);
  }
  return true;
}

/** The folders in a folder, and whether it has a link to a folder, or a named pipe. */
interface Listed {
  readonly paths: readonly string[];
  readonly hasLink: boolean;
  readonly hasPipe: boolean;
}

/** Lists a folder. Returns `closed` if it is left out or unreadable. */
export function listFolders(
  path: string,
  takesPart: SurveyOptions["takesPart"] = () => true,
): Listed | "gone" | "closed" {
  try {
    if (!takesPart(path)) return "closed";
    const paths: string[] = [];
    let [hasLink, hasPipe] = [false, false];
    for (const { name, isFile, isDirectory } of Deno.readDirSync(path)) {
      if (isDirectory) paths.push(`${path}/${name}`);
      if (isFile || isDirectory) continue;
      const target = infoOf(`${path}/${name}`, Deno.statSync);
      hasLink ||= target?.isDirectory === true;
      hasPipe ||= target?.isFifo === true;
    }
    return { paths, hasLink, hasPipe };
  } catch (error) {
    // The command that reads the files reports the error.
    return isMissing(error) ? "gone" : "closed";
  }
}

/**
 * The facts of the thing at a path; `undefined` if it is gone, or cannot be read. By default, does not follow a link.
 */
export function infoOf(path: string, stat = Deno.lstatSync): Deno.FileInfo | undefined {
  // The command that reads the files reports the error.
  return ignoring([Error], () => stat(path));
}
