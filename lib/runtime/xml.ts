/**
 * XML 1.0 with namespaces, for WebDAV and S3: reads elements and text, and escapes text.
 *
 * The reader makes one pass, and counts what it reads, so its time and memory are bounded for any document. It drops
 * attributes, comments and processing instructions, and does not resolve entities that a document declares.
 */
import { numberText } from "./counts.ts";
import { ignoring } from "./errors.ts";

/** How deep elements may nest. */
const depthMax = 32;

/** The most attributes of one element, with its declarations of namespaces. */
const attributesMax = 256;

/** The name of an element, or of a property. */
export interface XmlName {
  readonly namespace: string;
  readonly name: string;
}

/** An element with its children. */
export interface XmlElement extends XmlName {
  readonly children: readonly (XmlElement | string)[];
}

/** A text is not valid XML, or exceeds a limit. The message is a sentence for the client. */
export class XmlError extends Error {
  override readonly name = "XmlError";
}

/**
 * Reads a document. `nodesMax` limits the sum of its elements, attributes, comments, processing instructions and CDATA
 * sections.
 *
 * @throws {XmlError} If it is invalid, or exceeds a limit.
 */
export function readXml(text: string, { nodesMax }: { readonly nodesMax: number }): XmlElement {
  return new XmlReader(text, nodesMax).readDocument();
}

/** The most bytes that are searched for the declaration of an encoding. */
const declarationBytesMax = 200;

/**
 * Decodes a document by its first bytes, or else by the encoding that it declares (XML 1.0, appendix F). The default is
 * UTF-8, also for an unknown encoding.
 */
export function decodeXml(bytes: Uint8Array): string {
  const start = String.fromCharCode(...bytes.subarray(0, declarationBytesMax));
  if (start.startsWith("\xff\xfe") || start.startsWith("<\0")) return new TextDecoder("utf-16le").decode(bytes);
  if (start.startsWith("\xfe\xff") || start.startsWith("\0<")) return new TextDecoder("utf-16be").decode(bytes);
  const [, label] = /^<\?xml[^>]*\sencoding\s*=\s*["']([\w.-]+)/.exec(start) ?? [];
  const declared = ignoring([RangeError], () => new TextDecoder(label));
  // .NET declares UTF-16 in documents that it then sends as UTF-8.
  return (declared?.encoding.startsWith("utf-16") === false ? declared : new TextDecoder()).decode(bytes);
}

/** The elements in an element. */
export function childElements({ children }: XmlElement): readonly XmlElement[] {
  return children.filter((child) => typeof child !== "string");
}

/** The text directly in an element, without the text of its child elements. */
export function textIn({ children }: XmlElement): string {
  return children.filter((child) => typeof child === "string").join("");
}

/** Characters that XML cannot have, not even as references. */
// deno-lint-ignore no-control-regex
const forbidden = /[\0-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]/g;

/** A placeholder for a forbidden character: U+FFFD, and the character's code in braces. */
const placeholder = /\ufffd\{(000[0-8BCEF]|001[0-9A-F]|FFF[EF])\}/g;

/**
 * Escapes text for XML. Quotes stay as they are, and the entities are those that every program knows: some read
 * entity tags and names without decoding numbers. A character that XML cannot have becomes a placeholder.
 */
export function escapeXml(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;").replaceAll("\r", "&#13;")
    .replace(
      forbidden,
      (character) => `\ufffd{${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}}`,
    );
}

/** Replaces the placeholders of {@linkcode escapeXml}. `write` gets the code of each character. */
export function replacePlaceholders(text: string, write: (code: number) => string): string {
  return text.replace(placeholder, (_, digits: string) => write(parseInt(digits, 16)));
}

// The grammar (XML 1.0, sections 2 and 3; Namespaces in XML 1.0, section 4). No pattern repeats a group, as that would
// take memory for each repetition. The surrogates in names are those of U+10000 to U+EFFFF.
const space = "[ \\t\\r\\n]";
const nameStart = "A-Za-z_\\xc0-\\xd6\\xd8-\\xf6\\xf8-\\u02ff\\u0370-\\u037d\\u037f-\\u1fff\\u200c\\u200d" +
  "\\u2070-\\u218f\\u2c00-\\u2fef\\u3001-\\udb7f\\uf900-\\ufdcf\\ufdf0-\\ufffd";
const localName = `[${nameStart}][${nameStart}\\udc00-\\udfff\\d.\\xb7\\u0300-\\u036f\\u203f\\u2040-]*`;
const qualifiedName = `(?:(${localName}):)?(${localName})`;
const literal = `(?:(?:"[^"]*"|'[^']*')${space}*)?`;
const patterns = {
  declaration: new RegExp(`<\\?xml${space}+version[^<>?]*\\?>`, "y"),
  doctype: new RegExp(`<!DOCTYPE${space}[^[>"']*${literal}${literal}(?:>|\\[[^]*?\\]${space}*>)`, "y"),
  instruction: new RegExp(`<\\?(?![xX][mM][lL](?:${space}|\\?))${localName}(?=${space}|\\?>)`, "y"),
  tagStart: new RegExp(`<${qualifiedName}`, "y"),
  attribute: new RegExp(`${space}+${qualifiedName}${space}*=${space}*(?:"([^<"]*)"|'([^<']*)')`, "y"),
  spaces: new RegExp(`${space}*`, "y"),
};

const entities: ReadonlyMap<string, string> = new Map(
  Object.entries({ amp: "&", lt: "<", gt: ">", quot: '"', apos: "'" }),
);

/** The namespaces that only attributes have. An element with one could not be written again. */
const reservedNamespaces = ["http://www.w3.org/XML/1998/namespace", "http://www.w3.org/2000/xmlns/"];

/** The namespaces that an element declares, by their prefixes, and those of the elements around it. */
interface Scope {
  readonly declared: ReadonlyMap<string, string>;
  readonly outer?: Scope;
}

const noChildren: XmlElement["children"] = [];

/** A recursive descent parser for one document. */
class XmlReader {
  readonly #text: string;
  readonly #nodesMax: number;
  #at = 0;
  #nodes = 0;

  constructor(text: string, nodesMax: number) {
    this.#text = text;
    this.#nodesMax = nodesMax;
  }

  readDocument(): XmlElement {
    if (this.#text.search(forbidden) !== -1) throw invalid();
    this.#skip("\ufeff");
    this.#match(patterns.declaration);
    this.#skipOutside();
    this.#match(patterns.doctype);
    this.#skipOutside();
    const root = this.#readElement({ declared: new Map([["", ""]]) }, 1);
    this.#skipOutside();
    if (this.#at < this.#text.length) throw invalid();
    return root;
  }

  #readElement(outer: Scope, depth: number): XmlElement {
    if (depth > depthMax) throw new XmlError(`The XML nests deeper than ${depthMax} elements`);
    const tag = this.#match(patterns.tagStart);
    if (tag === null) throw invalid();
    this.#count();
    const scope = this.#readAttributes(outer);
    const [namespace, name] = [resolve(tag[1] ?? "", scope), tag[2] ?? ""];
    if (this.#skip("/>")) return { namespace, name, children: noChildren };
    if (!this.#skip(">")) throw invalid();
    const children = this.#readChildren(scope, depth);
    if (!this.#skip(tag[0].slice(1))) throw invalid();
    this.#skipSpaces();
    if (!this.#skip(">")) throw invalid();
    return { namespace, name, children };
  }

  /** Reads the attributes of a tag. Returns the scope of its element. */
  #readAttributes(outer: Scope): Scope {
    // A fast path: most elements have none.
    if (this.#text[this.#at] === ">" || this.#text[this.#at] === "/") return outer;
    const [names, declared] = [new Set<string>(), new Map<string, string>()];
    for (let found; (found = this.#match(patterns.attribute)) !== null;) {
      this.#count();
      const [, prefix = "", name = "", double, single = ""] = found;
      if (names.size === attributesMax) throw new XmlError(`An element has more than ${attributesMax} attributes`);
      if (names.has(`${prefix}:${name}`)) throw invalid();
      names.add(`${prefix}:${name}`);
      const value = decode(double ?? single, /&[^&;]*;?|\r\n|[\t\n\r]/g, " ");
      if (prefix === "" && name === "xmlns") declared.set("", value);
      if (prefix !== "xmlns") continue;
      if (value === "") throw new XmlError("A prefix in the XML has an empty namespace");
      declared.set(name, value);
    }
    this.#skipSpaces();
    return declared.size === 0 ? outer : { declared, outer };
  }

  /** Reads the content of an element, and the `</` after it. */
  #readChildren(scope: Scope, depth: number): XmlElement["children"] {
    const children: (XmlElement | string)[] = [];
    for (let text = "";;) {
      const characters = this.#readUntil("<");
      if (characters.includes("]]>")) throw invalid();
      text += decode(characters, inText, "\n");
      if (this.#skip("<![CDATA[")) {
        this.#count();
        text += decode(this.#readUntil("]]>"), /\r\n?/g, "\n");
        this.#skip("]]>");
      } else if (!this.#skipRemark()) {
        if (text !== "") children.push(text);
        text = "";
        // The copy has no spare capacity, which would double the memory of a document.
        if (this.#skip("</")) return children.slice();
        children.push(this.#readElement(scope, depth + 1));
      }
    }
  }

  /** Skips all that may be before or after the root element. */
  #skipOutside(): void {
    do this.#skipSpaces(); while (this.#skipRemark());
  }

  /** Skips a comment or a processing instruction. Returns whether there was one. */
  #skipRemark(): boolean {
    const isComment = this.#skip("<!--");
    if (!isComment && !(this.#text[this.#at + 1] === "?" && this.#match(patterns.instruction))) return false;
    this.#count();
    this.#readUntil(isComment ? "--" : "?>");
    if (!this.#skip(isComment ? "-->" : "?>")) throw invalid();
    return true;
  }

  #count(): void {
    if (++this.#nodes <= this.#nodesMax) return;
    throw new XmlError(`The XML has more than ${numberText(this.#nodesMax)} elements and attributes`);
  }

  #readUntil(end: string): string {
    const start = this.#at;
    this.#at = this.#text.indexOf(end, start);
    if (this.#at === -1) throw invalid();
    return this.#text.slice(start, this.#at);
  }

  #skip(expected: string): boolean {
    const isNext = this.#text.startsWith(expected, this.#at);
    if (isNext) this.#at += expected.length;
    return isNext;
  }

  #skipSpaces(): void {
    if (this.#text[this.#at] !== ">") this.#match(patterns.spaces);
  }

  #match(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text);
    if (found !== null) this.#at = pattern.lastIndex;
    return found;
  }
}

function resolve(prefix: string, { declared, outer }: Scope): string {
  const namespace = declared.get(prefix) ?? (outer && resolve(prefix, outer));
  if (namespace === undefined) throw new XmlError("The XML uses a prefix that it does not define");
  if (reservedNamespaces.includes(namespace)) throw new XmlError("An element in the XML has a reserved namespace");
  return namespace;
}

/** The references and line ends in a text. */
const inText = /&[^&;]*;?|\r\n?/g;

/** How many chunks of a text are joined at a time. */
const chunksMax = 1024;

/**
 * Replaces each match of `special`: a reference by its character, and anything else by `whitespace`. For millions of
 * matches, `String.replace` would take over 100 MB.
 */
function decode(text: string, special: RegExp, whitespace: string): string {
  const pieces: string[] = [];
  let [decoded, at] = ["", 0];
  special.lastIndex = 0;
  for (let found; (found = special.exec(text)) !== null; at = special.lastIndex) {
    pieces.push(text.slice(at, found.index), found[0][0] === "&" ? characterOf(found[0]) : whitespace);
    if (pieces.length >= chunksMax) decoded += pieces.splice(0).join("");
  }
  return at === 0 ? text : decoded + pieces.join("") + text.slice(at);
}

function characterOf(reference: string): string {
  const entity = reference.endsWith(";") ? entities.get(reference.slice(1, -1)) : undefined;
  if (entity !== undefined) return entity;
  const code = Number(/^&#(x[\dA-Fa-f]+|\d+);$/.exec(reference)?.[1]?.replace("x", "0x"));
  const character = code <= 0x10ffff ? String.fromCodePoint(code) : undefined;
  if (!character?.isWellFormed() || character.search(forbidden) !== -1) throw invalid();
  return character;
}

function invalid(): XmlError {
  return new XmlError("The body of the request is not valid XML");
}
