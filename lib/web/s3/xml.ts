/** XML as S3 writes it. `lib/protocol/xml.ts` reads it. */
import { escapeXml } from "../../protocol/xml.ts";
import type { Content } from "../http/reply.ts";

/** The namespace of all elements but those of errors. */
const s3Namespace = "http://s3.amazonaws.com/doc/2006-03-01/";

/** Characters that XML 1.0 cannot have: written as references, which most parsers accept. */
// deno-lint-ignore no-control-regex
const unwritable = /[\0-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]/g;

/** Texts that need no escaping in XML. */
const plain = /^[\w /:.,+="-]*$/;

/** Writes an element with a text; nothing if there is none. */
export function writeLeaf(name: string, text: string | number | boolean | undefined): string {
  if (text === undefined) return "";
  // A fast path: most texts are plain, and lists have thousands of them.
  if (typeof text !== "string" || plain.test(text)) return `<${name}>${text}</${name}>`;
  const escaped = escapeXml(text).replace(unwritable, (character) => `&#${character.charCodeAt(0)};`);
  return `<${name}>${escaped}</${name}>`;
}

/** Writes an element with others in it. */
export function writeParent(name: string, ...children: readonly string[]): string {
  return `<${name}>${children.join("")}</${name}>`;
}

/** Writes a document. `content` is XML already. */
export function writeXml(root: string, content: string): string {
  const namespace = root === "Error" ? "" : ` xmlns="${s3Namespace}"`;
  return `<?xml version="1.0" encoding="UTF-8"?>\n<${root}${namespace}>${content}</${root}>`;
}

/** A reply with a document. `children` are XML already. */
export function xmlReply(root: string, ...children: readonly string[]): Content {
  return { headers: { "Content-Type": "application/xml" }, body: writeXml(root, children.join("")) };
}
