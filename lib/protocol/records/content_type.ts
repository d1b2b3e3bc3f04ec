/**
 * The content type of a file. It follows from the ending of the name, so it is the same for all ways to upload a file.
 *
 * `charset=utf-8` is added only to text that is UTF-8. Browsers prefer the charset in the HTTP header to that in the
 * page. So a page in another encoding, which usually declares its charset itself, is sent without a charset in the
 * header. Pages in UTF-8 often declare none, and browsers would read them as windows-1252 without the header.
 */
import { contentType } from "@std/media-types";
import { isAscii } from "node:buffer";
import { BoundedMap } from "../../runtime/bounded_map.ts";
import { contentTypeLengthMax } from "../field.ts";

/** The type of a file whose name has no known ending. */
const contentTypeDefault = "application/octet-stream";

/** The type that `curl --data-binary`, wget and PowerShell send for any file. */
const unaskedType = "application/x-www-form-urlencoded";

/**
 * The beginning of the query in a file name that a download program has made from a URL. wget on Windows writes `@`
 * instead of `?`.
 */
const queryStart = /\?|@(?=[\w.-]+=)/;

/** The endings of server programs. A downloaded copy has the output of the program, which is of another type. */
const programEnding = /\.(?:php\d?|pl)$/i;

const mediaType = /^[\w!#$&^.+-]+\/[\w!#$&^.+-]+ *(?:;[\x20-\x7e]*)?$/;

const charsetParameter = /; *charset *= *("[^"]*"|[^;" ]*) */i;

/** The type for a name, such as `text/html; charset=utf-8` for `index.html`. Text is assumed to be UTF-8. */
export function contentTypeOf(name: string): string {
  const base = name.slice(name.lastIndexOf("/") + 1);
  const whole = contentTypeByEnding(base);
  const query = base.search(queryStart);
  const path = query < 1 ? "" : base.slice(0, query);
  // `wget --adjust-extension` adds an ending after the query: `page.php?id=3.html`.
  const isWhole = whole?.startsWith("text/html") || programEnding.test(path);
  return (isWhole ? whole : contentTypeByEnding(path) ?? whole) ?? contentTypeDefault;
}

/** A cache of the types by ending, as it takes longer to format a type than to look it up. */
const typesByEnding = new Map<string, string>();

/** The type for the ending of a name; `undefined` if the ending is unknown. */
export function contentTypeByEnding(name: string): string | undefined {
  const base = name.slice(name.lastIndexOf("/") + 1);
  const dot = base.lastIndexOf(".");
  if (dot < 1) return undefined;
  const ending = base.slice(dot).toLowerCase();
  const known = typesByEnding.get(ending);
  if (known !== undefined) return known;
  const type = contentType(ending)?.replace("charset=UTF-8", "charset=utf-8");
  if (type !== undefined) typesByEnding.set(ending, type);
  return type;
}

/** Information about an uploaded file, besides its name. */
export interface TypeHints {
  /** The content type that the client has sent, unchecked. */
  readonly given?: string | undefined;
  /** Whether the body is UTF-8 text ({@linkcode Utf8Check}). */
  readonly isUtf8: boolean;
}

/**
 * The content type that is stored with a file. It follows from the file's name. If the ending of the name is unknown,
 * it is the type that the client has sent. A charset from the client is kept if the client has sent the same type.
 * `utf-8` is kept only if the body is UTF-8.
 */
export function storedContentType(name: string, { given = "", isUtf8 }: TypeHints): string {
  const byName = contentTypeOf(name);
  const key = `${byName}\n${isUtf8}\n${isUsable(given) ? given : ""}`;
  const type = storedTypes.get(key) ?? chooseType(byName, { given, isUtf8 });
  if (!storedTypes.has(key)) storedTypes.set(key, type);
  return type;
}

/** A cache of the results of {@linkcode chooseType}: the thousands of files of a deploy have only a few types. */
const storedTypes = new BoundedMap<string, string>(256);

function chooseType(byName: string, { given = "", isUtf8 }: TypeHints): string {
  const asked = isUsable(given) ? given.trim() : contentTypeDefault;
  const isAsked = byName === contentTypeDefault;
  const type = isAsked ? asked : byName;
  const charset = isAsked || isSameType(asked, byName) ? charsetOf(asked) : undefined;
  if (charset !== undefined && !isUtf8Label(charset)) return withCharset(type, charset);
  if (!isUtf8) return withoutCharset(type);
  return charset !== undefined || isText(type) ? withCharset(type, "utf-8") : type;
}

/** Removes `charset=utf-8` from the type of a body that is not UTF-8. */
export function withoutUtf8(type: string): string {
  return isUtf8Label(charsetOf(type) ?? "") ? withoutCharset(type) : type;
}

/** Whether this is a type of text, which is sent with a charset. */
function isText(type: string): boolean {
  return contentType(withoutCharset(type))?.endsWith("charset=UTF-8") ?? false;
}

/** Sets the charset of a type, or removes it if the result would be longer than `contentTypeLengthMax`. */
function withCharset(type: string, charset: string): string {
  const bare = withoutCharset(type);
  const full = `${bare}; charset=${charset}`;
  return full.length > contentTypeLengthMax ? bare : full;
}

function withoutCharset(type: string): string {
  return type.replace(charsetParameter, "");
}

function charsetOf(type: string): string | undefined {
  const [, value = ""] = charsetParameter.exec(type) ?? [];
  return value.replaceAll('"', "") === "" ? undefined : value;
}

function isUtf8Label(charset: string): boolean {
  return /^["']?utf-?8["']?$/i.test(charset);
}

function isUsable(given: string): boolean {
  return given.length <= contentTypeLengthMax && mediaType.test(given) && !given.toLowerCase().startsWith(unaskedType);
}

/** Whether two types are the same one, which may have several names: `application/javascript`, `text/javascript`. */
function isSameType(one: string, other: string): boolean {
  return subtypeOf(one) === subtypeOf(other);
}

function subtypeOf(type: string): string | undefined {
  return /\/(?:x-)?([^; ]+)/.exec(type.toLowerCase())?.[1];
}

/** How many characters above ASCII are checked at most: about as many as a page of Japanese has. */
const judgedMax = 1024;

/** The size of the blocks that are skipped if they are all ASCII, in bytes. */
const blockBytes = 1024;

/** How many bytes are searched for ISO-2022-JP: such a text switches to Japanese characters at its first words. */
const shiftBytesMax = 16 * 1024;

const escape = 0x1b;
const dollar = 0x24;

/**
 * Finds out whether a body is UTF-8 text, chunk by chunk, in a fraction of the time of its SHA-256.
 *
 * In other encodings, from windows-1252 to Shift_JIS, most bytes above ASCII do not form characters of UTF-8 (RFC
 * 3629). A single stray byte, as in a truncated log, is tolerated. ISO-2022-JP is all ASCII and is recognised by its
 * escape sequence (RFC 1468).
 *
 * ```ts
 * const check = new Utf8Check();
 * for await (const chunk of chunks) check.update(chunk);
 * check.isValid;
 * ```
 */
export class Utf8Check {
  /** The number of valid characters above ASCII, and of bytes that do not form a valid character. */
  #characters = 0;
  #strays = 0;
  /** How many bytes of the current character have not arrived yet. */
  #lacking = 0;
  /** How many bytes have been searched for ISO-2022-JP. */
  #searched = 0;
  /** Whether the last searched byte was an escape character. */
  #isEscaped = false;
  /** Whether the text switches to the Japanese characters of ISO-2022-JP. */
  #isShifted = false;

  /** Whether the complete body is UTF-8. An empty body is. */
  get isValid(): boolean {
    return this.#judge(this.#strays + (this.#lacking > 0 ? 1 : 0));
  }

  /** Whether the body may still be UTF-8. */
  get isValidSoFar(): boolean {
    return this.#judge(this.#strays);
  }

  /** Checks the next chunk of the body, of any size. Does not keep the chunk. */
  update(chunk: Uint8Array): void {
    if (this.#searched < shiftBytesMax) this.#searchShift(chunk);
    for (let start = 0; start < chunk.length; start += blockBytes) {
      if (this.#characters + this.#strays >= judgedMax) return;
      const block = chunk.subarray(start, start + blockBytes);
      if (this.#lacking > 0 || !isAscii(block)) this.#count(block);
    }
  }

  #judge(strays: number): boolean {
    return !this.#isShifted && (strays === 0 || this.#characters > 2 * strays);
  }

  #count(bytes: Uint8Array): void {
    let characters = 0;
    let strays = 0;
    let lacking = this.#lacking;
    for (let at = 0; at < bytes.length; at++) {
      const byte = bytes[at] ?? 0;
      if (lacking > 0) {
        if ((byte & 0xc0) === 0x80) {
          if (--lacking === 0) characters++;
          continue;
        }
        strays++;
        lacking = 0;
      }
      if (byte < 0x80) continue;
      lacking = followers(byte);
      if (lacking === 0) strays++;
    }
    this.#characters += characters;
    this.#strays += strays;
    this.#lacking = lacking;
  }

  /** Searches for the sequence that switches to the Japanese characters of ISO-2022-JP: an escape and a dollar sign. */
  #searchShift(chunk: Uint8Array): void {
    const part = chunk.subarray(0, shiftBytesMax - this.#searched);
    if (part.length === 0) return;
    this.#searched += part.length;
    this.#isShifted ||= this.#isEscaped && part[0] === dollar;
    this.#isEscaped = part.at(-1) === escape;
    for (let at = part.indexOf(escape); at !== -1; at = part.indexOf(escape, at + 1)) {
      this.#isShifted ||= part[at + 1] === dollar;
    }
  }
}

/** How many bytes follow the first byte of a character above ASCII; 0 if no character begins with this byte. */
function followers(first: number): number {
  if (first < 0xc2 || first > 0xf4) return 0;
  if (first < 0xe0) return 1;
  return first < 0xf0 ? 2 : 3;
}
