import { assert, assertEquals } from "@std/assert";
import { contentTypeLengthMax } from "../../lib/protocol/field.ts";
import { contentTypeOf, storedContentType } from "../../lib/file_kinds/content_type.ts";
import fc from "../support/property.ts";

const html = "text/html; charset=utf-8";
const script = "text/javascript; charset=utf-8";
const style = "text/css; charset=utf-8";
const unknown = "application/octet-stream";

const names: [string, string][] = [
  ["index.html", html],
  ["a/INDEX.HTM", html],
  ["a.b/readme", unknown],
  [".html", unknown],
  ["LICENSE", unknown],
  ["logo.PNG", "image/png"],
  ["drawing.svgz", "image/svg+xml"],
  ["backup.csv.gz", "application/gzip"],
  // As mirrors save them.
  ["jquery.js?ver=3.6.0", script],
  ["wp/STYLE.CSS?ver=5.8", style],
  ["embed.js?domain=example.com", script],
  ["icons.woff2?v=4.7.0#iefix", "font/woff2"],
  ["jquery.js@ver=3.6.0", script],
  ["style.css?ver=5.8.css", style],
  ["Photo.jpg?action=edit.html", html],
  ["page.php?id=3.html", html],
  ["thumb.php?src=photo.jpg", "image/jpeg"],
  ["download?file=report.pdf", "application/pdf"],
  ["?.js", script],
  ["logo@2x.png", "image/png"],
];
for (const [name, type] of names) {
  Deno.test(`contentTypeOf() of ${name} is ${type}`, () => assertEquals(contentTypeOf(name), type));
}

/** A name, the type that the client gave, and what is stored of a body in UTF-8, and of another. */
const puts: [string, string | undefined, string, string][] = [
  ["a.html", undefined, html, "text/html"],
  ["a.html", "text/html; charset=utf-8", html, "text/html"],
  ["a.html", "text/plain", html, "text/html"],
  ["a.html", "text/plain; charset=windows-1252", html, "text/html"],
  ["a.json", undefined, "application/json; charset=utf-8", "application/json"],
  ["a.png", "text/plain", "image/png", "image/png"],
  ["a.xml", "text/xml; charset=UTF-8", "application/xml; charset=utf-8", "application/xml"],
  ["notes", undefined, unknown, unknown],
  ["notes", "", unknown, unknown],
  ["notes", "not a type", unknown, unknown],
  ["notes", "text/plain", "text/plain; charset=utf-8", "text/plain"],
  ["notes", "text/plain;charset=UTF-8", "text/plain; charset=utf-8", "text/plain"],
  ["notes", "image/png", "image/png", "image/png"],
  ["notes", "application/x-www-form-urlencoded", unknown, unknown],
  ["notes", "Application/x-www-form-urlencoded; charset=UTF-8", unknown, unknown],
];
for (const [name, given, utf8, other] of puts) {
  Deno.test(`storedContentType() of ${name}, given as ${given}, says UTF-8 only of UTF-8`, () => {
    assertEquals(storedContentType(name, { given, isUtf8: true }), utf8);
    assertEquals(storedContentType(name, { given, isUtf8: false }), other);
  });
}

Deno.test("storedContentType() keeps a charset that the client gave for the same type", () => {
  const kept: [string, string, string][] = [
    ["a.html", "text/html; charset=windows-1252", "text/html; charset=windows-1252"],
    ["a.html", 'Text/HTML;Charset="Shift_JIS"', 'text/html; charset="Shift_JIS"'],
    ["a.js", "application/x-javascript; charset=big5", "text/javascript; charset=big5"],
    ["a", "text/plain; charset=koi8-r; format=flowed", "text/plain; format=flowed; charset=koi8-r"],
  ];
  for (const [name, given, type] of kept) {
    for (const isUtf8 of [true, false]) {
      assertEquals(storedContentType(name, { given, isUtf8 }), type);
    }
  }
});

Deno.test("storedContentType() is never longer than a content type may be", () => {
  const long = fc.tuple(
    fc.constantFrom("a", "a.html", "a.docx"),
    fc.constantFrom("text/html", "text/x", "application/msword"),
    fc.constantFrom("; x=", "; charset="),
    fc.integer({ min: 220, max: 260 }),
  );
  fc.assert(fc.property(long, ([name, type, parameter, length]) => {
    const given = (type + parameter).padEnd(length, "x");
    const stored = storedContentType(name, { given, isUtf8: true });
    assert(stored.length <= contentTypeLengthMax, stored);
  }));
});
