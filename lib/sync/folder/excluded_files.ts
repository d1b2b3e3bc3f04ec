/**
 * Files that do not belong on the web: secrets, version control, and files of the operating system or an editor. They
 * are left out when a whole folder is uploaded.
 */
import { basename } from "node:path";
import type { RingClient } from "../../client/client.ts";
import { keyNameIn } from "../../protocol/internal_files/access_key.ts";
import { type ExclusionReason, isForNewFiles } from "../../protocol/records/excluded_names.ts";
import { isWithin } from "../../protocol/records/name.ts";
import { Secret } from "../../protocol/wire/secret.ts";
import { countText } from "../../runtime/counts.ts";
import { decodeText } from "../../runtime/text.ts";
import { namesText } from "../words.ts";
import { textBytesMax } from "./read_file.ts";

/** The file in which a user lists what to leave out, by the rules of `.gitignore`. */
export const ignoreFileName = ".ringignore";

/** The reasons to leave out a file, the most important first. */
const reasons = {
  key: "it contains a private key or a secret",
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
}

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

/** A line each about the excluded files of other hosts, those with a private key or a secret, and the others. */
export function exclusionLines(
  excluded: readonly ExcludedFile[],
  published: readonly string[] = [],
): readonly string[] {
  const { key: keys, otherHost, others } = Object.groupBy(
    sortByReason(excluded),
    ({ reason }) => reason === "key" || reason === "otherHost" ? reason : "others",
  );
  // The deploy has a warning of its own for the published files of other hosts.
  const unnamed = published.filter((name) => !otherHost?.some((place) => isWithin(name, place.name)));
  const warning = unnamed.length === 0
    ? ""
    : `. The ring already has some of them; delete them there${namesText(unnamed)}`;
  return [otherHost && otherHostLineOf(otherHost), others && lineOf(others), keys && keyLineOf(keys)]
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
  return `Left out ${count}, not meant for the web${namesText(names)}${hint}${one}`;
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
  const published: string[][] = [];
  const queue = sortByReason(excluded);
  while (queue.length > 0) {
    const answers = queue.splice(0, requestsMax).map(({ name }) => findNames(client, name));
    published.push((await Promise.all(answers)).flat());
  }
  return published.flat();
}

/** The file of this name in the ring, or all files in the folder. */
async function findNames(client: RingClient, name: string): Promise<string[]> {
  const names = [];
  for await (const file of client.list(name)) {
    if (name.endsWith("/")) names.push(file.name);
    // The list is sorted: if the file exists, it comes before all longer names.
    else return file.name.normalize() === name.normalize() ? [file.name] : [];
  }
  return names;
}

/** How many bytes are enough to recognize a binary file: text has no NUL. */
const headBytes = 1024;

/** Private keys as text. Each pattern includes a part of the key itself, as a text may also be about keys. */
const keyTexts = [
  // PEM, also within JSON, and PGP.
  /-----BEGIN [A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?-----(?:(?!-----).){0,200}?[A-Za-z0-9+/]{40}/s,
  /^PuTTY-User-Key-File-\d/,
  /^---- BEGIN SSH2 ENCRYPTED PRIVATE KEY ----/m,
  /\bAGE-SECRET-KEY-1[0-9A-Z]{50}/,
];

/**
 * Private keys in binary, as hexadecimal digits: a DER sequence that begins with the version number of a key (PKCS #8,
 * PKCS #1, SEC 1) or of a PKCS #12 store; and Java key stores.
 */
const keyBytes = /^(?:30(?:[0-7].|80|81..|82.{4}|83.{6})0201(?:00(?:02|30)|0104|0330)|feedfeed|cececece)/;

/** How many bytes are enough for `keyBytes`. */
const keyStartBytes = 16;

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

/**
 * Checks whether these bytes contain a private key or the secret of a ring, and returns a description of it. A page
 * that shows a key as an example does not count, nor do its script and the search index: `name` tells what it is.
 */
export function confidentialIn(bytes: Uint8Array, name = ""): string | undefined {
  if (keyBytes.test(bytes.subarray(0, keyStartBytes).toHex())) return "a private key";
  if (decodeText(bytes.subarray(0, headBytes)).includes("\0")) return undefined;
  const text = decodeText(bytes);
  if (keyTexts.some((pattern) => pattern.test(text))) {
    return isAboutKeys(text, name) ? undefined : "a private key";
  }
  const first = firstValue.exec(text)?.[1] ?? text.trim();
  if (keyNameIn(first) !== undefined) return "the password of a key";
  return Secret.isGenerated(first) ? "the secret of a ring" : undefined;
}

/** The secret in a file that ring has written: the first of several lines, or the field in the file of `ring join`. */
const firstValue = /^(?:(?=ring\.)|\{\s*"addresses": \[[^\]]*\],\s*"secret": ")([\w.-]+)["\n]/;

/** Files that people read in a browser, with their scripts and styles. Sphinx adds .txt to the sources of its pages. */
const pageNames = /\.(x?html?|xht|[cm]?js|css|xml|svg|rss|atom|(mdx?|markdown|rst|adoc)(\.txt)?)$/i;
const jsonNames = /\.(json|map|webmanifest|ipynb)$/i;

/** A key or a certificate as text, with its first and last line. */
const wholeKey = /-----BEGIN ([A-Z0-9 ]+)-----.*?-----END \1-----|\bAGE-SECRET-KEY-1\w+/gs;

/** Four words of a sentence, and how many of them a manual has at least. */
const prose = /(?:\p{Ll}+,? ){4}/gu;
const proseMin = 5;

/** Whether a text shows a private key only as an example: it is a page, a script or a search index. */
function isAboutKeys(text: string, name: string): boolean {
  if (jsonNames.test(name)) return !hasKeyField(text);
  const rest = text.replace(wholeKey, "");
  if (pageNames.test(name) || /^\s*<(!doctype|html)\b/i.test(text)) return /\p{L}/u.test(rest);
  // People write short notes into a key file. A manual has more text.
  const isManual = rest.length > text.length / 2 || (rest.match(prose)?.length ?? 0) >= proseMin;
  return /\.txt$/i.test(name) && isManual;
}

/** Whether a JSON file is the credentials of a program: it has a field for a key, and nothing else in that field. */
function hasKeyField(text: string): boolean {
  let isFound = false;
  try {
    JSON.parse(text, (field, value) => {
      isFound ||= typeof value === "string" && /^$|key|pem|secret/i.test(field) &&
        value.includes("PRIVATE KEY") && value.replace(wholeKey, "").trim() === "";
      return null;
    });
  } catch {
    // It is not JSON, or nested too deeply.
    return true;
  }
  return isFound;
}
