/**
 * Files that do not belong on the web: secrets, version control, and files of the operating system or an editor. They
 * are left out when a whole folder is uploaded.
 */
import { basename } from "node:path";
import pMap from "p-map";
import type { RingClient } from "../../client/client.ts";
import type { Audience } from "../../protocol/audiences.ts";
import { confidentialIn } from "../../file_kinds/confidential.ts";
import { type ExclusionReason, isForNewFiles } from "../../file_kinds/excluded_names.ts";
import { isWithin, namesText, toName } from "../../protocol/records/name.ts";
import { countText } from "../../runtime/counts.ts";
import { textBytesMax } from "./read_file.ts";

/** The file in which a user lists what to leave out, by the rules of `.gitignore`. */
export const ignoreFileName = ".ringignore";

/** The reasons to leave out a file, the most important first. */
const reasons = {
  key: "it contains a private key or a secret",
  ringSecret: "it contains the ring's secret",
  password:
    `its passwords would open this private folder to others. To allow that, add a line to ${ignoreFileName}: !_headers`,
  confidential: "it is confidential",
  otherHost: "it has the server code or the settings of another host",
  versionControl: "it belongs to version control",
  system: "it belongs to the operating system or an editor",
  ring: "it is the data or the secret of a ring server",
  mirror: "it belongs to another mirror",
  unfinished: "it is not complete yet",
  conflict: "it is a conflict copy of a mirror",
  packages: "it has packages for development",
  dotFile: "its name begins with a dot",
} as const satisfies Record<ExclusionReason, string>;

/** A file or a folder that was left out. */
export interface ExcludedFile {
  /** The name that it would have in the ring. The name of a folder ends in a slash. */
  readonly name: string;
  readonly reason: ExclusionReason;
  /** The audience of that name, if it is not `visitors`. It is `nobody` if no private folder would get the file. */
  readonly audience?: Audience;
}

/** Why files are left out, by their audience. */
const audienceTexts: Readonly<Record<Audience, string>> = {
  visitors: "not meant for the web",
  guests: "as the guests of a share link would read them",
  nobody: "which a private folder does not get either",
  unknown: "as the server cannot say whether guests would read them",
};

/** Why a file is left out, such as `it is confidential`. */
export function reasonText(reason: ExclusionReason): string {
  return reasons[reason];
}

/** Whether a file is left out for one of these reasons. Files such as `.gitkeep` count as version control here. */
export function isExcludedFor({ name, reason }: ExcludedFile, wanted: readonly ExclusionReason[]): boolean {
  const isForGit = /^\.(nojekyll|keep|git(keep|ignore|attributes))$/.test(basename(name));
  return wanted.includes(reason === "dotFile" && isForGit ? "versionControl" : reason);
}

/** A sentence about one file, for `--json`. */
export function exclusionSentence({ name, reason }: ExcludedFile): string {
  return `Left out ${JSON.stringify(name)}: ${reasons[reason]}`;
}

/** Lines about the excluded files of other hosts, those with a private key or a secret, and the others. */
export function exclusionLines(
  excluded: readonly ExcludedFile[],
  published: readonly string[] = [],
): readonly string[] {
  const { key: keys, otherHost, ringSecret = [], others = [] } = Object.groupBy(
    sortByReason(excluded),
    ({ reason }) => reason === "key" || reason === "otherHost" || reason === "ringSecret" ? reason : "others",
  );
  const byAudience = [...Map.groupBy(others, ({ audience }) => audience).values()].map(lineOf);
  // The deploy has a warning of its own for the published files of other hosts.
  const unnamed = published.filter((name) => !otherHost?.some((place) => isWithin(name, place.name)));
  const warning = unnamed.length === 0
    ? ""
    : `. The ring already has some of them; delete them there${namesText(unnamed)}`;
  const secrets = ringSecret.map(exclusionSentence);
  return [otherHost && otherHostLineOf(otherHost), ...byAudience, ...secrets, keys && keyLineOf(keys)]
    .filter((line) => line !== undefined).map((line, index, { length }) =>
      index === length - 1 ? line + warning : line
    );
}

function otherHostLineOf(files: readonly ExcludedFile[]): string {
  const [first] = files;
  const hint = first === undefined ? "" : `; to publish one, ${exampleOf(first)}`;
  return `Left out the server code or settings of another host${namesText(files.map(({ name }) => name))}${hint}`;
}

function lineOf(excluded: readonly ExcludedFile[]): string {
  const ringFiles = excluded.filter(({ reason }) => reason === "ring").length;
  const exception = ringFiles === 0 ? "" : ", except those of ring servers";
  const hint = ringFiles === excluded.length ? "" : `; use --all to upload them too${exception}`;
  const fresh = excluded.find(({ reason }) => isForNewFiles(reason));
  const one = fresh === undefined ? "" : `; for only one of them, ${exampleOf(fresh)}`;
  const count = countText(excluded.length, ["file or folder", "files or folders"]);
  const names = excluded.map(({ name }) => name);
  return `Left out ${count}, ${audienceTexts[excluded[0]?.audience ?? "visitors"]}${namesText(names)}${hint}${one}`;
}

function keyLineOf(keys: readonly ExcludedFile[]): string {
  const [first] = keys;
  const count = countText(keys.length, "file");
  const names = namesText(keys.map(({ name }) => name));
  const hint = first === undefined ? "" : `; if everybody may read it, ${exampleOf(first)}`;
  return `Left out ${count} with a private key or a secret${names}${hint}`;
}

/** How to upload one of the files. */
function exampleOf({ name }: ExcludedFile): string {
  return `name it in ${ignoreFileName}: !${basename(name)}${name.endsWith("/") ? "/" : ""}`;
}

function sortByReason(excluded: readonly ExcludedFile[]): ExcludedFile[] {
  const order = Object.keys(reasons);
  return excluded.toSorted((a, b) => order.indexOf(a.reason) - order.indexOf(b.reason));
}

/** How many requests are sent at the same time. */
const requestsMax = 64;

/** Finds the excluded files that the ring already has. */
export async function findPublished(client: RingClient, excluded: readonly ExcludedFile[]): Promise<string[]> {
  const found = await pMap(sortByReason(excluded), ({ name }) => findNames(client, name), { concurrency: requestsMax });
  return found.flat();
}

/** The file of this name in the ring, or all files in the folder. */
async function findNames(client: RingClient, name: string): Promise<string[]> {
  const names = [];
  for await (const file of client.list(name)) {
    if (name.endsWith("/")) names.push(file.name);
    // The list is sorted: if the file exists, it comes before all longer names.
    else return toName(file.name) === toName(name) ? [file.name] : [];
  }
  return names;
}

/**
 * Checks whether a file contains a private key or the secret of a ring, and returns a description of it, with the bytes
 * of the file. Files with keys are small. So a file of more than `textBytesMax` is not searched, only opened, to find
 * out whether it is readable.
 *
 * @throws An error of the system if the file cannot be read.
 */
export function readConfidential(
  path: string,
  size: number,
): { readonly confidential?: string | undefined; readonly bytes?: Uint8Array } {
  if (size <= textBytesMax) {
    const bytes = Deno.readFileSync(path);
    return { confidential: confidentialIn(bytes, path), bytes };
  }
  Deno.openSync(path).close();
  return {};
}
