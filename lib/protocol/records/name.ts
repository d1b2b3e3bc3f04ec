/**
 * Names of files: which are valid, which are the same, and which belong to the ring itself.
 *
 * A name is a key, never a path on a server's disk. But clients turn names into paths and URLs. So names are refused if
 * they could lead out of a folder (path traversal), or could not be seen in a terminal.
 *
 * The same text can have several spellings in Unicode: an é is one character, or an e and an accent. A Mac sends the
 * second one, a typed link the first. Only this file converts between them, which a lint rule checks.
 */
import { numberText } from "../../runtime/counts.ts";
import { internalFolder, nameBytesMax } from "../../ring/file_record.ts";

declare const composed: unique symbol;

/** A path in the spelling that the ring stores and compares: composed (NFC; Unicode Standard Annex 15). */
export type Name = string & { readonly [composed]: true };

/** A file with its name. `spelled` is the path on its disk, in its bucket or in its upload, if that differs. */
export interface Named {
  readonly name: Name;
  readonly spelled?: string;
}

/** The name for a path in any spelling. Call it where the path enters the program. */
export function toName(path: string): Name {
  return path.normalize() as Name;
}

/** Whether a path is spelled as the ring stores it. */
export function isName(path: string): path is Name {
  return toName(path) === path;
}

/** A file with its name composed. Returns the same object if the name is composed already. */
export function withName<File extends { readonly name: string }>(file: File): File & Named {
  const name = toName(file.name);
  return name === file.name ? file as File & Named : { ...file, name, spelled: file.name };
}

/** The path of a file as it has entered. A bucket needs it: there, two spellings are two objects. */
export function spelledName({ name, spelled }: { readonly name: string; readonly spelled?: string }): string {
  return spelled ?? name;
}

/** The spelling that a Mac sends (NFD). */
export function decomposed(path: string): string {
  return path.normalize("NFD");
}

/** A text without accents and capitals, to find names that are mistyped. */
export function withoutAccents(text: string): string {
  return decomposed(text).replace(/\p{M}/gu, "").toLowerCase();
}

/** Control characters (C0, DEL and C1), which a terminal may interpret as commands. */
const control = /\p{Cc}/u;

const encoder = new TextEncoder();

/**
 * Explains in one sentence why `name` is not valid for a file; `undefined` if it is valid.
 *
 * A name has 1 to {@linkcode nameBytesMax} bytes of UTF-8, in segments between `/`, none of which is
 * empty, `.` or `..`; it has no control character and no backslash.
 */
export function nameError(name: string): string | undefined {
  const reason = whyInvalid(name);
  return reason === undefined ? undefined : `Cannot use the name ${quoteText(name)}: ${reason}`;
}

/** Whether `text` has more than `bytesMax` bytes as UTF-8. */
export function isLongerThan(text: string, bytesMax: number): boolean {
  // A UTF-16 code unit takes one to three bytes in UTF-8, so most texts need not be encoded to find out.
  if (text.length > bytesMax) return true;
  return text.length * 3 > bytesMax && encoder.encode(text).length > bytesMax;
}

function whyInvalid(name: string): string | undefined {
  if (name === "") return `it is empty, and must have 1 to ${nameBytesMax} bytes`;
  if (isLongerThan(name, nameBytesMax)) {
    return `it is longer than ${nameBytesMax} bytes`;
  }
  if (!name.isWellFormed()) return "half of a surrogate pair is missing";
  if (control.test(name)) return "it has a control character";
  if (name.includes("\\")) return "it has a backslash";
  if (name.startsWith("/")) return "it begins with a slash";
  const segment = invalidSegment.exec(name)?.[1];
  if (segment === undefined) return undefined;
  return segment === "" ? "a segment between slashes is empty" : `"${segment}" may not be a segment`;
}

const invalidSegment = /(?:^|\/)(\.{0,2})(?:\/|$)/;

/** The folders that a file is in: `a` and `a/b` for `a/b/c`. */
export function foldersOf(name: string): string[] {
  const folders: string[] = [];
  for (let at = name.indexOf("/"); at !== -1; at = name.indexOf("/", at + 1)) {
    folders.push(name.slice(0, at));
  }
  return folders;
}

/** The folders that some names are in, each after those above it. */
export function foldersOfAll(names: Iterable<string>): ReadonlySet<string> {
  const folders = new Set<string>();
  for (const name of names) {
    if (folders.has(parentOf(name))) continue;
    for (const folder of foldersOf(name)) folders.add(folder);
  }
  return folders;
}

/** The last of {@linkcode foldersOf}: `a/b` for `a/b/c`, and empty at the top. */
export function parentOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf("/")));
}

/** As {@linkcode foldersOf}, with a slash at each end: `a/` and `a/b/` for `a/b/c`, and for `a/b/`. */
export function foldersAbove(name: string): string[] {
  return foldersOf(name).map((folder) => `${folder}/`);
}

/**
 * The folder that contains a file or a folder, with a slash at its end: `a/` for `a/b` and `a/b/`, and empty at the
 * top.
 */
export function folderAbove(place: string): string {
  return place.slice(0, place.lastIndexOf("/", place.length - 2) + 1);
}

/** The rest of a path below a folder, which ends with a slash or is empty. The two may differ in their spelling. */
export function pathBelow(path: string, folder: string): string {
  return path.startsWith(folder)
    ? path.slice(folder.length)
    : path.split("/").slice(foldersOf(folder).length).join("/");
}

/** The top folder that a name is in, or is; empty for a file at the top. */
export function topOf(name: string): string {
  return name.slice(0, name.indexOf("/") + 1);
}

/** Whether the name of a file in the ring stands for a folder, with all files in it. */
export function isFolderName(name: string): boolean {
  return name.endsWith("/");
}

/**
 * Whether a name is that of a path, or is in it. A path is a file, a folder with a slash at its end, or empty for all
 * files.
 */
export function isWithin(name: string, place: string): boolean {
  return name === place || ((place === "" || place.endsWith("/")) && name.startsWith(place));
}

/**
 * Encodes a name as a relative reference (RFC 3986, section 4.2). It also works behind a proxy that serves the ring
 * under a path of its own. Colons are encoded: the text before a colon in the first segment would be read as a scheme,
 * like `http:`.
 */
export function encodeReference(name: string): string {
  return name.split("/").map(encodeURIComponent).join("/");
}

/** The file with the header fields and passwords of a site. */
export const headersName = "_headers";

/** Whether a file has the header fields and passwords of a site. */
export function isHeadersFile(name: string): boolean {
  return name.slice(name.lastIndexOf("/") + 1) === headersName && !isInternalFile(name);
}

/**
 * Whether this is the name of one of the internal files, or a prefix that only their names have.
 * `lib/protocol/internal_files/names.ts` has the kinds of them.
 */
export function isInternalFile(name: string): boolean {
  return name.startsWith(internalFolder);
}

/** The most characters of untrusted text in an error message. */
const quotedLengthMax = 60;

/**
 * Characters that a terminal may interpret or cannot show: controls, lone surrogates, direction marks. Zero-width
 * joiners are allowed: Persian, Hindi and emoji need them.
 */
const unprintable = /(?![\u200c\u200d])[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;

/**
 * Quotes untrusted text for an error message or a log line: shortened to 60 characters, with escapes for everything
 * that is not printable.
 */
export function quoteText(text: string): string {
  const short = text.length > quotedLengthMax ? `${text.slice(0, quotedLengthMax)}…` : text;
  return printable(JSON.stringify(short));
}

/** Quotes a path of the user in full: its end has the name of the file, and it may be part of a command to copy. */
export function quotePath(path: string): string {
  return printable(JSON.stringify(path));
}

/** A folder as a word for a shell, in a command that a server advises. */
export function quoteFolder(folder: string): string {
  return /^\w[\w./-]*$/.test(folder) ? folder : `'${printable(folder).replaceAll("'", `'\\''`)}'`;
}

/** Makes untrusted text safe for a terminal: replaces everything unprintable by escapes. */
export function printable(text: string): string {
  return text.replace(unprintable, (character) => `\\u{${(character.codePointAt(0) ?? 0).toString(16)}}`);
}

/** How many names of a long list are shown. */
const namesShownMax = 5;

/** The first of `count` names, after a colon: `: "a", "b" and 3 more`. Empty if there are no names. */
export function namesText(names: readonly string[], count = names.length): string {
  if (names.length === 0) return "";
  const shown = names.slice(0, namesShownMax).map(quoteText).join(", ");
  const more = count - Math.min(names.length, namesShownMax);
  return more === 0 ? `: ${shown}` : `: ${shown} and ${numberText(more)} more`;
}

/** The file that is sent for a folder. */
export const indexName = "index.html";
