import { parseXml, XmlElement as ParsedElement, XmlText } from "@rgrove/parse-xml";
import { assertEquals, assertThrows } from "@std/assert";
import fc from "../support/property.ts";
import { escapeXml, readXml, replacePlaceholders, textIn, type XmlElement, XmlError } from "../../lib/runtime/xml.ts";
import { ignoring } from "../../lib/runtime/errors.ts";

const limits = { nodesMax: 1000 };

/** An element as the library reads it. The documents of these tests have no namespaces. */
function convert({ name, children }: ParsedElement): XmlElement {
  return {
    namespace: "",
    name,
    children: children.flatMap((child): (XmlElement | string)[] =>
      child instanceof ParsedElement ? [convert(child)] : child instanceof XmlText && child.text ? [child.text] : []
    ),
  };
}

Deno.test("the reader accepts the same documents as a library, and reads the same from them", () => {
  const piece = fc.constantFrom(
    ...["<b>x</b>", "<b/>", "<b />", "<b></b >", "<b>", "</b>", "<é.1-\u{10400}/>", "<1/>", "<", ">", "/", "'", " "],
    ...[`<b c="1" d = '"&lt;'/>`, `<b c="1"d="2"/>`, `<b c="1" c="2"/>`, `<b c="<"/>`, `<b c="&"/>`, "<b c/>"],
    ...["&amp;", "&quot;", "&#13;", "&#x1F600;", "&#1;", "&#xD800;", "&#x110000;", "&#X41;", "&#;", "&b;", "&", ";"],
    ...["<![CDATA[<&\r\n]]>", "<![CDATA[", "]]>", "]", "<!-- <b> -->", "<!--", "--", "-->"],
    ...["text", "\r", "\n", "\t", "\u{1f600}", "\x01", "\uffff"],
  );
  const start = fc.constantFrom(
    ...["", "\ufeff", '<?xml version="1.0" encoding="utf-8" ?>\r\n', ' <?xml version="1.0"?>', "<?xml-style a?>"],
    ...[`<!DOCTYPE a PUBLIC "b" 'a>[.dtd' >`, '<!DOCTYPE a SYSTEM "a>[.dtd"[]>'],
    ...["<!DOCTYPE a>", '<!DOCTYPE a SYSTEM "a.dtd" [<!ELEMENT a ANY>] >\n', "<!-- -->", "<?a?>", "x"],
  );
  const end = fc.constantFrom("", "", "\n", "<!---->", "<a/>", "x");
  const document = fc.tuple(start, fc.array(piece, { maxLength: 4 }), end);
  fc.assert(
    fc.property(document, ([start, pieces, end]) => {
      const text = `${start}<a>${pieces.join("")}</a>${end}`;
      const root = ignoring([Error], () => parseXml(text).root);
      assertEquals(ignoring([XmlError], () => readXml(text, limits)), root ? convert(root) : undefined);
    }),
    { numRuns: 3000 },
  );
});

Deno.test("any escaped text is valid XML, from which it can be restored", () => {
  const codes = [...Array(256).keys(), 0xfffd, 0xfffe, 0xffff, 0xfdd0, 0x1fffe, 0x10ffff];
  const text = `${String.fromCodePoint(...codes)}]]>${"&\r\n".repeat(2000)}`;
  const xml = `<a>${escapeXml(text)}</a>`;
  assertEquals(replacePlaceholders(parseXml(xml).text, String.fromCharCode), text);
  assertEquals(textIn(readXml(xml, limits)), parseXml(xml).text);
});

Deno.test("the reader stops at the first node beyond its limit", () => {
  for (const node of ["<b/>", "<!---->", "<?b?>", "<![CDATA[]]>"]) {
    readXml(`<a>${node.repeat(999)}</a>`, limits);
    assertThrows(() => readXml(`<a>${node.repeat(1000)}<`, limits), XmlError, "more than 1,000 elements");
  }
  assertThrows(() => readXml(`<a>${'<b c=""/>'.repeat(500)}<`, limits), XmlError, "more than 1,000 elements");
  const declarations = (length: number) => Array.from({ length }, (_, index) => ` xmlns:p${index}="u:1"`).join("");
  assertEquals(readXml(`<p0:a${declarations(256)}/>`, limits).namespace, "u:1");
  assertThrows(() => readXml(`<a${declarations(257)}<`, limits), XmlError, "more than 256 attributes");
});
