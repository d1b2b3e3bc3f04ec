/** XML as S3 writes it. `lib/runtime/xml.ts` reads it. */
import { escapeXml } from "../../runtime/xml.ts";
import { Turns } from "../../runtime/turn.ts";
import type { Content } from "../../web/http/reply.ts";

/** The namespace of all elements but those of errors. */
const s3Namespace = "http://s3.amazonaws.com/doc/2006-03-01/";

/** How many characters of a long reply are sent at a time. */
const chunkLength = 64 * 1024;

/** Texts that need no escaping in XML. */
const plain = /^[\w /:.,+="-]*$/;

/** Writes an element with a text; nothing if there is none. */
export function writeLeaf(name: string, text: string | number | boolean | undefined): string {
  return text === undefined ? "" : `<${name}>${escapeText(`${text}`)}</${name}>`;
}

/** Escapes a text, with a fast path: most texts are plain, and lists have thousands of them. */
export function escapeText(text: string): string {
  return plain.test(text) ? text : escapeXml(text);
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

/** As {@linkcode xmlReply}, but takes the children only as fast as the client reads them. */
export function longXmlReply(root: string, children: Iterable<string>): Content {
  async function* body(): AsyncGenerator<string> {
    const [end, turns] = [`</${root}>`, new Turns()];
    let text = writeXml(root, "").slice(0, -end.length);
    for (const child of children) {
      text += child;
      if (text.length < chunkLength) continue;
      yield text;
      text = "";
      await turns.share();
    }
    yield text + end;
  }
  return { headers: { "Content-Type": "application/xml" }, body: body() };
}
