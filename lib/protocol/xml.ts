/**
 * XML: reads elements with namespaces, and text. Attributes are dropped, and entities that a document declares are not
 * resolved. WebDAV and S3 use it.
 */
import { parseXml, XmlCdata, XmlElement as ParsedElement, XmlError as ParseError, XmlText } from "@rgrove/parse-xml";

/** How deep elements may nest. */
const depthMax = 32;

/** The name of an element, or of a property. */
export interface XmlName {
  readonly namespace: string;
  readonly name: string;
}

/** An element with its children. */
export interface XmlElement extends XmlName {
  readonly children: readonly (XmlElement | string)[];
}

/** A text is not valid XML, or nests too deep. The message is a sentence for the client. */
export class XmlError extends Error {
  override readonly name = "XmlError";
}

/**
 * Reads a document.
 *
 * @throws {XmlError} If it is invalid.
 */
export function readXml(text: string): XmlElement {
  try {
    const { root } = parseXml(text);
    if (root === null) throw new XmlError("The XML has no element");
    return convert(root, new Map([["", ""], ["xml", "http://www.w3.org/XML/1998/namespace"]]), 1);
  } catch (cause) {
    // The parser overflows the stack (`RangeError`) if thousands of elements are nested.
    if (!(cause instanceof ParseError || cause instanceof RangeError)) throw cause;
    throw new XmlError("The body of the request is not valid XML", { cause });
  }
}

/** The elements in an element. */
export function childElements({ children }: XmlElement): readonly XmlElement[] {
  return children.filter((child) => typeof child !== "string");
}

/** The text directly in an element, without the text of its child elements. */
export function textIn({ children }: XmlElement): string {
  return children.filter((child) => typeof child === "string").join("");
}

/**
 * Escapes text for XML. Quotes stay as they are, and the entities are those that every program knows: some read
 * entity tags and names without decoding numbers.
 */
export function escapeXml(text: string): string {
  return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;").replaceAll("\r", "&#13;");
}

/** Resolves the prefixes of names (Namespaces in XML 1.0). */
function convert(
  { name, attributes, children }: ParsedElement,
  outer: ReadonlyMap<string, string>,
  depth: number,
): XmlElement {
  if (depth > depthMax) throw new XmlError(`The XML nests deeper than ${depthMax} elements`);
  const declared = Object.entries(attributes).flatMap(([attribute, value]) => {
    const [, prefix = ""] = /^xmlns(?::(.+))?$/.exec(attribute) ?? [undefined, undefined];
    return attribute.startsWith("xmlns") ? [[prefix, value] as const] : [];
  });
  if (declared.some(([prefix, namespace]) => prefix !== "" && namespace === "")) {
    throw new XmlError("A prefix in the XML has an empty namespace");
  }
  const namespaces = declared.length === 0 ? outer : new Map([...outer, ...declared]);
  const [local = "", prefix = ""] = name.split(":").reverse();
  const namespace = namespaces.get(prefix);
  if (namespace === undefined) {
    throw new XmlError(`The XML does not define the prefix ${prefix}:`);
  }
  return {
    namespace,
    name: local,
    children: children.flatMap((child): readonly (XmlElement | string)[] => {
      if (child instanceof ParsedElement) return [convert(child, namespaces, depth + 1)];
      return child instanceof XmlText || child instanceof XmlCdata ? [child.text] : [];
    }),
  };
}
