/**
 * The names and contents of files in histories. There are few of both, so that steps meet each other.
 *
 * A place is the name of a file, a folder with a slash at its end, or the empty text for the whole ring.
 */
import { hash } from "node:crypto";
import { encodeText } from "../../lib/runtime/aws_signature.ts";

/** The folders at the top of the ring. Each is a bucket for S3. */
export const buckets: readonly string[] = ["aaa/", "bbb/", "ccc/"];

/** The folder of the site with `--domain`, and its host name. */
export const site = { name: "site.test", folder: "aaa/" } as const;

/** The folder that is in the bucket of another store, in the histories that have one. */
export const mountedFolder = "mnt/";

/** The folders for new files. The more often a folder is here, the more often it is chosen. */
export const folders: readonly string[] = [...buckets, "aaa/", "bbb/", "aaa/sub/", "bbb/sub/"];

/** A file with a hash in its name: the ring still sends it for a day after a deploy has deleted it. */
export const asset = "app.3f9a2c1b.js";

/** The names of files that every history has. */
export const usualLeaves: readonly string[] = ["x.txt", "x.txt", "x.txt", "x.txt", "y.txt"];

/** The names of files that some histories lack. `sub` is also a folder, and `café` has both forms of Unicode. */
export const specialLeaves: readonly string[] = [...[asset, asset, "index.html", "404.html"], ...[
  "sub",
  "caf\u00e9.txt",
  "cafe\u0301.txt",
]];

/** The names of the files that change the answers for other files. */
export const ruleLeaves: readonly string[] = ["_headers", "_redirects", "404.html"];

/** Whether a file or a folder is at a place, or below it. */
export function isWithin(name: string, place: string): boolean {
  return isFolder(place) ? name.startsWith(place) : name === place;
}

/** Whether a place is a folder or the whole ring. */
export function isFolder(place: string): boolean {
  return place === "" || place.endsWith("/");
}

/** The folder that contains a file or a folder. */
export function parentOf(place: string): string {
  return place.slice(0, place.lastIndexOf("/", place.length - 2) + 1);
}

/** The last part of a name. */
export function leafOf(place: string): string {
  return place.slice(parentOf(place).length);
}

/** All folders that contain one of these names, sorted. */
export function foldersOf(names: Iterable<string>): string[] {
  const found = new Set<string>();
  for (const name of names) {
    for (let at = name.indexOf("/"); at !== -1; at = name.indexOf("/", at + 1)) {
      found.add(name.slice(0, at + 1));
    }
  }
  return [...found].sort();
}

/** A name as the path of a URL, without the first slash. */
export function encodePath(name: string): string {
  return name.split("/").map(encodeText).join("/");
}

/**
 * The content of a file, as a label from which its bytes follow:
 *
 * | label                  | the file                                                            |
 * | ---------------------- | ------------------------------------------------------------------- |
 * | `text7`                | one line                                                            |
 * | `large7`               | has 70 kB, and travels in pieces. Most differ only in two lines     |
 * | `film7`                | an MP4 file with the label as its pixels, and with a place          |
 * | `held7:raw`            | has a place that cannot be stripped; also `xmp`, `json` and `avif`  |
 * | `draft7`               | the line of `cut` and one more: cut off, it has that content        |
 * | `password7:ada:sub/`   | a `_headers` with which Ada's password opens `sub/` beside the file |
 * | `password7:ada:a/:b/`  | the same for `a/`, and it says `! Basic-Auth` for `b/`              |
 * | `rewrite`              | a `_redirects` with which `/via/NAME` shows the file `NAME`         |
 *
 * The bytes contain the label, so that it can be found in any answer.
 */
export type Content = string;

/** The people who know a password of a `_headers`. */
export const passwords = { ada: "lovelace", grace: "hopper" } as const;

/** A person who knows a password of a `_headers`. */
export type Member = keyof typeof passwords;

/** The password that a `_headers` with this content sets, and for which folder beside it. */
export function passwordIn(content: Content): { member: Member; folder: string } | undefined {
  const [, member, folder = ""] = content.split(":");
  return member === "ada" || member === "grace" ? { member, folder } : undefined;
}

/** The folder beside it for which a `_headers` with this content says `! Basic-Auth`. */
export function openedBy(content: Content): string | undefined {
  return content.split(":")[3];
}

/** That folder, if it is exempted from a password for everything. */
export function exemptedBy(content: Content): string | undefined {
  return passwordIn(content)?.folder === "" ? openedBy(content) : undefined;
}

/** How many numbers a large file has, each on a line. */
const largeLines = 11_667;

/** Whether a content is stored outside of the database. */
export function isLarge(content: Content): boolean {
  return content.startsWith("large");
}

/** The first number in a large file, and the line that only this content has changed. */
function layoutOf(content: Content): { first: number; changed: number } {
  const count = Number(content.slice("large".length));
  return { first: count % 5 === 0 ? 50_000 : 10_000, changed: 1 + count * 3739 % largeLines };
}

/** Whether two contents are large, and have most of their pieces in common. */
export function areSimilar(one: Content, other: Content): boolean {
  return isLarge(one) && isLarge(other) && layoutOf(one).first === layoutOf(other).first;
}

/** A command that prints a large content. */
export function printLarge(content: Content): string {
  const { first, changed } = layoutOf(content);
  return `(echo '# [[${content}]]'; seq ${first} ${first + largeLines - 1} | sed '${changed}s/^/-/')`;
}

const numbersByFirst = new Map<number, string>();

/** The lines of a large file after its label. */
function numbersOf(content: Content): string {
  const { first, changed } = layoutOf(content);
  const numbers = numbersByFirst.getOrInsertComputed(
    first,
    () => Array.from({ length: largeLines }, (_, index) => `${first + index}\n`).join(""),
  );
  const at = (changed - 1) * `${first}\n`.length;
  return `${numbers.slice(0, at)}-${numbers.slice(at)}`;
}

const contentsByHash = new Map<string, Content>();
const hashes = new Map<Content, string>();

/** The place in a video. */
export const placeMark = "{{place}}";

/** A short box of an MP4 file. */
function boxOf(type: string, content: string): string {
  return `\0\0\0${String.fromCharCode(8 + content.length)}${type}${content}`;
}

/** The files whose place cannot be stripped, each made from a text: a raw photo, sidecars, and an unknown layout. */
export const heldKinds: Readonly<Record<string, (text: string) => string>> = {
  raw: (text) => `II*\0${text}`,
  xmp: (text) => `<x:xmpmeta>${text}</x:xmpmeta>`,
  json: (text) => JSON.stringify({ title: text, photoTakenTime: {} }),
  avif: (text) => boxOf("ftyp", "mif3") + boxOf("mini", text),
};

/** The text of a file. */
export function textOf(content: Content): string {
  const label = `# [[${content}]]\n`;
  const { member, folder } = passwordIn(content) ?? {};
  const opened = openedBy(content) === undefined ? "" : `/${openedBy(content)}*\n  ! Basic-Auth\n`;
  const text = member !== undefined
    ? `${label}/${folder}*\n  Basic-Auth: ${member}:${passwords[member]}\n${opened}`
    : content === "rewrite"
    ? `${label}/via/* /:splat 200\n`
    : content.startsWith("film")
    ? boxOf("ftyp", "isom") + boxOf("mdat", label) + boxOf("moov", boxOf("udta", placeMark))
    : content.startsWith("held")
    ? heldKinds[content.split(":")[1] ?? ""]?.(label + placeMark) ?? label
    : content.startsWith("draft")
    ? textOf("cut") + label
    : label + (isLarge(content) ? numbersOf(content) : "");
  if (!hashes.has(content)) {
    const sha256 = hash("sha256", text, "hex");
    hashes.set(content, sha256);
    contentsByHash.set(sha256, content);
  }
  return text;
}

/** The SHA-256 of a file. */
export function hashOf(content: Content): string {
  return hashes.get(content) ?? hash("sha256", textOf(content), "hex");
}

/** The content with this SHA-256. */
export function contentOf(sha256: string): Content {
  return contentsByHash.get(sha256) ?? `unknown-${sha256.slice(0, 8)}`;
}

/** The contents that an answer has, or begins with. */
export function contentsIn(text: string): Content[] {
  return Array.from(text.matchAll(/\[\[([^\]]+)\]\]/g), ([, content = ""]) => content);
}
