/** XML for WebDAV (RFC 4918, sections 8.2 and 17): the elements that it defines, and how they are written. */
import { childElements, escapeXml, readXml, type XmlElement, XmlError, type XmlName } from "../../runtime/xml.ts";

/** The namespace of the elements that the RFC defines. */
export const dav = "DAV:";

/** The most elements and attributes in a request. */
const nodesMax = 2000;

/** The most characters in the namespaces of all its elements. Replies repeat the namespace in each element. */
const namespacesLengthMax = 64 * 1024;

/**
 * Reads the body of a request.
 *
 * @throws {XmlError} If it is invalid, or exceeds a limit.
 */
export function readRequestXml(text: string): XmlElement {
  const root = readXml(text, { nodesMax });
  if (namespacesLength(root) <= namespacesLengthMax) return root;
  throw new XmlError(`The namespaces of all elements have more than ${namespacesLengthMax} characters together`);
}

function namespacesLength(element: XmlElement): number {
  return childElements(element).reduce((sum, child) => sum + namespacesLength(child), element.namespace.length);
}

/** The elements in the child of this name, which the RFC defines; `undefined` if there is no such child. */
export function elementsIn(element: XmlElement, name: string): readonly XmlElement[] | undefined {
  const child = childElements(element).find((child) => isDav(child, name));
  return child && childElements(child);
}

/** Whether an element has this name, in the namespace of the RFC. */
export function isDav({ namespace, name }: XmlName, wanted: string): boolean {
  return namespace === dav && name === wanted;
}

/** Writes an element. `content` is XML already. */
export function writeElement({ namespace, name }: XmlName, content: string): string {
  if (namespace === dav) {
    return content === "" ? `<D:${name}/>` : `<D:${name}>${content}</D:${name}>`;
  }
  const start = `<${name} xmlns="${escapeXml(namespace).replaceAll('"', "&quot;")}"`;
  return content === "" ? `${start}/>` : `${start}>${content}</${name}>`;
}

/** Writes the children of an element. */
export function writeChildren({ children }: XmlElement): string {
  return children.map((child) =>
    typeof child === "string" ? escapeXml(child) : writeElement(child, writeChildren(child))
  ).join("");
}
