import { assertEquals, assertThrows } from "@std/assert";
import { type XmlElement, XmlError } from "../../../lib/runtime/xml.ts";
import { elementsIn, readRequestXml, writeChildren, writeElement } from "../../../lib/features/webdav/xml.ts";

/** An element and all below it, each as `namespace name`. */
function namesIn(element: XmlElement): readonly string[] {
  return [
    `${element.namespace} ${element.name}`,
    ...element.children.flatMap((child) => typeof child === "string" ? [] : namesIn(child)),
  ];
}

Deno.test("a prefix has the meaning that the nearest element defines", () => {
  const text = `<?xml version="1.0"?><D:a xmlns:D="DAV:" xmlns="u:1"><b/>` +
    `<c xmlns=""><D:d/></c><x:e xmlns:x="u:2"><x:f/></x:e></D:a>`;
  assertEquals(namesIn(readRequestXml(text)), ["DAV: a", "u:1 b", " c", "DAV: d", "u:2 e", "u:2 f"]);
});

Deno.test("a property can be written and read again", () => {
  const text = `<p xmlns="u:&quot;1"><q>a &lt; b &amp; "c"</q><![CDATA[<raw>]]>\u{1f600}</p>`;
  const read = readRequestXml(text);
  const again = readRequestXml(writeElement(read, writeChildren(read)));
  assertEquals(again.children.flat(), read.children.flat());
  assertEquals(namesIn(again), namesIn(read));
});

Deno.test("elementsIn() finds the children of an element of the RFC", () => {
  const root = readRequestXml(`<propfind xmlns="DAV:"><prop><a/><b xmlns="u:1"/></prop></propfind>`);
  assertEquals(elementsIn(root, "prop")?.map(({ name }) => name), ["a", "b"]);
  assertEquals(elementsIn(root, "include"), undefined);
});

const bomb = `<!DOCTYPE a [<!ENTITY b "bbbbbbbbbb"><!ENTITY c "&b;&b;&b;&b;&b;">]><a>&c;</a>`;
for (
  const [what, text] of [
    ["no XML", "a"],
    ["nothing", ""],
    ["not closed", "<a>"],
    ["with a prefix that stands for nothing", "<x:a/>"],
    ["with a prefix that stands for no namespace", '<a xmlns:x=""/>'],
    ["with an entity of its own", bomb],
    ["with a file for an entity", '<!DOCTYPE a [<!ENTITY b SYSTEM "file:///etc/passwd">]><a>&b;</a>'],
    ["deeper than anybody needs", "<a>".repeat(33) + "</a>".repeat(33)],
    ["deeper than a stack is", "<a>".repeat(9000) + "</a>".repeat(9000)],
    ["with an element in a reserved namespace", "<a><xml:b/></a>"],
    ["with a name that has two prefixes", '<a xmlns:b="u:1"><b:c:d/></a>'],
    ["with a name that is invalid without its prefix", '<a xmlns:b="u:1"><b:1/></a>'],
    ["with too many elements", `<a>${"<b/>".repeat(2000)}</a>`],
    ["with a long namespace for many elements", `<a xmlns="${"u".repeat(1000)}">${"<b/>".repeat(100)}</a>`],
  ] as const
) {
  Deno.test(`XML that is ${what} is refused`, () => {
    assertThrows(() => readRequestXml(text), XmlError);
  });
}
