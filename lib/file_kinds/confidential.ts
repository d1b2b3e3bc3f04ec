/** Recognizes private keys and the secrets of rings by their content. */
import { decodeText } from "../runtime/text.ts";
import { keyNameIn } from "../protocol/internal_files/access_key.ts";
import { Secret } from "../protocol/wire/secret.ts";

/** The largest file in which a link to a folder looks for a private key, in bytes. */
export const keyBytesMax = 16 * 1024;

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

/** Matches four lowercase words in a row. */
const prose = /(?:\p{Ll}+,? ){4}/gu;
/** A text counts as a manual if `prose` matches this often. */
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
