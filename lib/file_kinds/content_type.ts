/**
 * The content type of a file. It follows from the ending of the name, so it is the same for all ways to upload a file.
 *
 * `charset=utf-8` is added only to text that is UTF-8. Browsers prefer the charset in the HTTP header to that in the
 * page. So a page in another encoding, which usually declares its charset itself, is sent without a charset in the
 * header. Pages in UTF-8 often declare none, and browsers would read them as windows-1252 without the header.
 */
import { contentType } from "@std/media-types";
import { isUtf8 as isWholeUtf8 } from "node:buffer";
import { BoundedMap } from "../runtime/bounded_map.ts";
import { ignoring } from "../runtime/errors.ts";
import { contentTypeLengthMax } from "../protocol/field.ts";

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

/** Finds out whether a body is valid UTF-8, chunk by chunk. */
export class Utf8Check {
  readonly #decoder = new TextDecoder("utf-8", { fatal: true });
  #isValid = true;

  /** Checks the next chunk, of any size. Returns whether the body may still be UTF-8. */
  update(chunk: Uint8Array): boolean {
    if (chunk.length === 0) return this.#isValid;
    // Most chunks begin and end between characters. These need no decoding, which takes 1.6 ms for a MiB.
    return isWholeUtf8(chunk) ? this.end() : this.#decode(chunk);
  }

  /** Returns whether the chunks so far are UTF-8, and end with a complete character. */
  end(): boolean {
    return this.#decode(undefined);
  }

  #decode(chunk: Uint8Array | undefined): boolean {
    const decode = () => this.#decoder.decode(chunk, { stream: chunk !== undefined });
    return this.#isValid &&= ignoring([TypeError], decode) !== undefined;
  }
}
