/** Obstacles: the parts of a local folder that a deploy cannot upload. They stop it if visitors can read the folder. */
import { isPublished } from "../../protocol/internal_files/privacy.ts";
import { hasWeb } from "../../protocol/internal_files/visited_folder.ts";
import { basename } from "node:path";
import type { Remote } from "../../client/remote.ts";
import { isHeadersFile, isWithin, namesText, printable, toName } from "../../protocol/records/name.ts";
import { ignoreFileName } from "../folder/excluded_files.ts";
import { hasRules, type LocalFiles, type NamedFailure } from "../folder/local_files.ts";
import { repairAdvice } from "../local_error.ts";
import { findPrivateAbove } from "../public_paths.ts";
import type { WantedDeploy } from "./observe.ts";

/** A file, a folder or a link that stops a deploy. */
export interface Obstacle extends NamedFailure {
  /** Whether the system refuses to read it. For all others, the message of the error has the remedy. */
  readonly isUnreadable?: true;
}

/** Why these obstacles stop a deploy, and what to do. */
export function describeObstacles(
  obstacles: readonly Obstacle[],
  { prefix, all }: Pick<WantedDeploy, "prefix" | "all">,
): string {
  const areUnreadable = obstacles.every(({ isUnreadable }) => isUnreadable);
  const names = namesText(obstacles.map(({ path }) => path));
  const reason = `the site needs files that cannot be ${areUnreadable ? "read" : "uploaded"}${names}`;
  // To exclude a `_headers` would open its folder.
  if (obstacles.some(({ name, isUnreadable }) => isUnreadable && hasRules(name))) return `${reason}. ${repairAdvice}`;
  const repair = areUnreadable ? "Correct the permissions with chmod or chown" : "Correct these errors";
  const [line] = obstacles.filter(({ name }) => !hasRules(name)).map(({ name }) => lineFor(name.slice(prefix.length)));
  if (line === undefined) return `${reason}. ${repair}`;
  const flag = all ? "leave out --all and " : "";
  return `${reason}. ${repair}, or ${flag}list files that are not part of the site in ${ignoreFileName}, ` +
    `with a line such as ${line}`;
}

/** A line of `.ringignore` for a path. `?` stands for each character that has a meaning there, or cannot be typed. */
function lineFor(path: string): string {
  return `/${printable(toName(path).replace(/[\\*[\]\ufffd\p{Cc}\p{Cf}]| $/gu, "?"))}`;
}

/**
 * Finds the `_headers` that cannot be read, although visitors could read the other files of their folder.
 *
 * @param prefix The folder of the ring that gets the files which the command names one by one.
 */
export async function findUnreadableHeaders(
  remote: Remote,
  { found, prefix = "" }: { readonly found: LocalFiles; readonly prefix?: string | undefined },
): Promise<readonly NamedFailure[]> {
  const named = found.wrong.map((failure) => ({ ...failure, name: prefix + basename(failure.path) }));
  const result: NamedFailure[] = [];
  for (const file of [...found.unreadable, ...named].filter(({ name }) => isHeadersFile(name))) {
    const folder = toName(file.name.slice(0, file.name.lastIndexOf("/") + 1));
    const ruled = found.files.filter(({ name }) =>
      name.startsWith(folder) && !found.places.some((place) => isWithin(name, place))
    );
    const isVisited = ruled.length > 0 && await remote.ask(async (client) => {
      const status = await client.status();
      const isOpen = hasWeb(status) && ruled.some(({ name }) => isPublished(status, name));
      return isOpen && await findPrivateAbove(client, folder) === undefined;
    });
    if (isVisited) result.push(file);
  }
  return result;
}
