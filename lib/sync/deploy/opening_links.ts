/**
 * Opening links: symbolic links to folders through which a file would get more readers than it has under its real name.
 * The server cannot find them, as it gets two unrelated files.
 */
import { ReaderMap } from "../../client/reader_map.ts";
import type { Remote } from "../../client/remote.ts";
import { type Guard, usersOf } from "../../files/access/guards.ts";
import { isCovered } from "../../files/access/readers.ts";
import { isContent } from "../../files/site/documents.ts";
import {
  folderAbove,
  headersName,
  isHeadersFile,
  isWithin,
  type Name,
  namesText,
  quotePath,
  toName,
} from "../../protocol/records/name.ts";
import type { Visitors } from "../../protocol/requests.ts";
import { PasswordRules } from "../access/password_rules.ts";
import { type FollowedLink, realNameOf } from "../folder/folder_links.ts";
import type { LocalFile, LocalFiles } from "../folder/local_files.ts";
import { privateListName } from "../folder/private_list.ts";
import { LocalError } from "../local_error.ts";
import type { NamedRecord } from "../plan.ts";
import type { Obstacle } from "./obstacles.ts";
import { isDeclaredOpen } from "./password_gaps.ts";

/** The facts about a deploy that decide who reads its files. */
interface Deployed {
  readonly prefix: Name;
  readonly found: Pick<LocalFiles, "linked" | "places">;
  readonly files: readonly LocalFile[];
  readonly listed: readonly NamedRecord[];
  readonly before: ReaderMap;
  /** Finds the files of the ring that the deploy deletes. */
  readonly findDeleted: () => readonly NamedRecord[];
}

/** A file behind a link, with its normalized names. */
interface LinkedFile {
  readonly name: string;
  readonly real: string;
  readonly link: FollowedLink;
}

/** The kinds of readers, from the most to the fewest. */
const ranks: Readonly<Record<Visitors, number>> = { everybody: 0, password: 1, nobody: 2 };

/** Finds the opening links of a deploy. `! Basic-Auth` for the path of a link allows it to drop a password. */
export async function findOpeningLinks(remote: Remote, deployed: Deployed): Promise<readonly Obstacle[]> {
  const { prefix, found: { linked, places }, files, listed, before, findDeleted } = deployed;
  const isListed = (name: string) => places.some((place) => isWithin(name, place));
  const candidates = files.flatMap(({ name, spelled = name }): LinkedFile | [] => {
    const link = linked?.get(spelled);
    return link === undefined ? [] : { name, real: toName(realNameOf(spelled, link)), link };
  }).filter(({ name }) => isContent(name) && !isListed(name));
  if (candidates.length === 0) return [];
  const headers = [prefix, ...listed.map(({ name }) => name).filter(isHeadersFile)];
  const old = await PasswordRules.download(remote, headers);
  const rules = old.after([...findDeleted(), ...files]);
  // The rules do not show that a folder is private, nor the passwords in a `_headers` that a key may not read.
  const realReaders = await askReaders(remote, { names: candidates.map(({ real }) => real), before });
  const closed = new Set(candidates.filter(({ real }) => ranks[realReaders(real)] > rankOf(old.passwordOf(real))));
  const linkReaders = await askReaders(remote, { names: Array.from(closed, ({ name }) => name), before });

  const lossOf = (file: LinkedFile): "privacy" | "password" | undefined => {
    const { name, real, link } = file;
    if (isListed(real)) return "privacy";
    const [should, is] = [rules.passwordOf(real), rules.passwordOf(name)];
    const isClosed = closed.has(file) && ranks[realReaders(real)] > Math.max(ranks[linkReaders(name)], rankOf(is));
    if (isClosed && realReaders(real) === "nobody") return "privacy";
    const isKept = !isClosed && (should === undefined || isCovered({ users: usersOf(should), place: name }, is));
    return isKept || (is === undefined && isDeclaredOpen(name, { rules, within: toName(link.name) }))
      ? undefined
      : "password";
  };
  const losing = Map.groupBy(candidates.filter((file) => lossOf(file) !== undefined), ({ link }) => link);
  return Array.from(losing, ([{ path, name }, opened]) => {
    const names = namesText(opened.map(({ real }) => real));
    const reason = opened.some((file) => lossOf(file) === "privacy")
      ? `the link would publish private files${names}. Delete the link, or name it in ${privateListName}`
      : `through the link, these files would lose their password${names}. Give the path of the link a rule in ` +
        `${headersName}, with the same passwords, or with "! Basic-Auth" if it needs none`;
    return { path, name, error: new LocalError(`Cannot put ${quotePath(path)}: ${reason}`) };
  });
}

function rankOf(guard: Guard | undefined): number {
  return ranks[guard === undefined ? "everybody" : usersOf(guard).length > 0 ? "password" : "nobody"];
}

/** Asks the server who reads these names now. Of the names that have no file yet, one stands for its whole folder. */
async function askReaders(
  remote: Remote,
  { names, before }: { readonly names: readonly string[]; readonly before: ReaderMap },
): Promise<(name: string) => Visitors> {
  const asked = new Map(names.filter((name) => !before.files.has(name)).map((name) => [folderAbove(name), name]));
  const readers = new ReaderMap();
  await Array.fromAsync(
    remote.each([...asked.values()], { act: (client, name) => client.list(name, { readers }).next() }),
  );
  return (name) => before.files.get(name) ?? readers.places.get(asked.get(folderAbove(name)) ?? "") ?? "everybody";
}
