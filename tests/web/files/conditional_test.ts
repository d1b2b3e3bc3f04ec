import { assertEquals } from "@std/assert";
import { withFacts } from "../../../lib/protocol/records/facts.ts";
import { writtenAt } from "../../../lib/ring/file_record.ts";
import {
  allowsRange,
  formatHttpDate,
  isConditional,
  judge,
  lastModifiedOf,
  parseEntityTags,
  parseHttpDate,
  storedEtag,
  type Verdict,
  withoutSuffix,
} from "../../../lib/web/files/conditional.ts";

const modified = Date.UTC(1994, 10, 6, 8, 49, 37);
const same = "Sun, 06 Nov 1994 08:49:37 GMT";
const earlier = "Sun, 06 Nov 1994 08:49:36 GMT";
const later = "Sun, 06 Nov 1994 08:49:38 GMT";
const current = { etag: '"a"', modified };

type Headers = Record<string, string>;

/** The header of a request, the verdict for a GET, and the verdict for a PUT. */
const ofFile: readonly (readonly [Headers, Verdict, Verdict])[] = [
  [{}, "proceed", "proceed"],
  [{ "if-match": '"a"' }, "proceed", "proceed"],
  [{ "if-match": '"b", "a-br"' }, "proceed", "proceed"],
  [{ "if-match": "*" }, "proceed", "proceed"],
  [{ "if-match": '"b"' }, "failed", "failed"],
  [{ "if-match": 'W/"a"' }, "failed", "failed"],
  [{ "if-match": "a" }, "failed", "failed"],
  [{ "if-match": "" }, "failed", "failed"],
  [{ "if-none-match": '"a"' }, "notModified", "failed"],
  [{ "if-none-match": 'W/"a"' }, "notModified", "failed"],
  [{ "if-none-match": '"b" , W/"a-gzip"' }, "notModified", "failed"],
  [{ "if-none-match": "*" }, "notModified", "failed"],
  [{ "if-none-match": '"b"' }, "proceed", "proceed"],
  [{ "if-none-match": "a" }, "proceed", "proceed"],
  [{ "if-modified-since": same }, "notModified", "proceed"],
  [{ "if-modified-since": later }, "notModified", "proceed"],
  [{ "if-modified-since": earlier }, "proceed", "proceed"],
  [{ "if-modified-since": "yesterday" }, "proceed", "proceed"],
  [{ "if-unmodified-since": same }, "proceed", "proceed"],
  [{ "if-unmodified-since": later }, "proceed", "proceed"],
  [{ "if-unmodified-since": earlier }, "failed", "failed"],
  [{ "if-unmodified-since": "yesterday" }, "proceed", "proceed"],
  // Precedence of several conditions: RFC 9110, section 13.2.2.
  [{ "if-match": '"a"', "if-unmodified-since": earlier }, "proceed", "proceed"],
  [{ "if-match": '"b"', "if-none-match": '"a"' }, "failed", "failed"],
  [{ "if-match": '"a"', "if-none-match": '"a"' }, "notModified", "failed"],
  [{ "if-none-match": '"b"', "if-modified-since": same }, "proceed", "proceed"],
  [{ "if-none-match": '"a"', "if-modified-since": earlier }, "notModified", "failed"],
  [{ "if-unmodified-since": earlier, "if-none-match": '"a"' }, "failed", "failed"],
  [{ "if-unmodified-since": same, "if-modified-since": same }, "notModified", "proceed"],
];

Deno.test("judge() checks conditions in the order of the RFC", () => {
  for (const [headers, read, write] of ofFile) {
    const message = JSON.stringify(headers);
    assertEquals(judge(headers, { current, isRead: true }), read, message);
    assertEquals(judge(headers, { current, isRead: false }), write, message);
  }
});

Deno.test("judge() checks conditions for a missing file", () => {
  const cases: readonly (readonly [Headers, Verdict])[] = [
    [{ "if-match": "*" }, "failed"],
    [{ "if-match": '"a"' }, "failed"],
    [{ "if-none-match": "*" }, "proceed"],
    [{ "if-none-match": '"a"' }, "proceed"],
    [{ "if-unmodified-since": earlier }, "proceed"],
    [{ "if-modified-since": later }, "proceed"],
  ];
  for (const [headers, verdict] of cases) {
    const actual = judge(headers, { current: undefined, isRead: false });
    assertEquals(actual, verdict, JSON.stringify(headers));
  }
});

Deno.test("parseEntityTags() parses lists, and finds no tags in a malformed one", () => {
  const cases = [
    ["*", "*"],
    [" * ", "*"],
    ['"a"', ['"a"']],
    ['"a","b"', ['"a"', '"b"']],
    ['"a" , W/"b",', ['"a"', 'W/"b"']],
    [', ,"a"', ['"a"']],
    ['""', ['""']],
    ['"a,b"', ['"a,b"']],
    ["", []],
    ["a", []],
    ['"a" "b"', []],
    ['"a', []],
    ['w/"a"', []],
    ['"a", b', []],
  ] as const;
  for (const [list, tags] of cases) assertEquals(parseEntityTags(list), tags, list);
});

Deno.test("parseEntityTags() needs little time for a long malformed list", () => {
  assertEquals(parseEntityTags(`${" ".repeat(16_000)}x`), []);
});

Deno.test("allowsRange() needs exactly this entity tag, and no date", () => {
  const cases: readonly (readonly [Headers, boolean])[] = [
    [{}, true],
    [{ "if-range": '"a"' }, true],
    [{ "if-range": 'W/"a"' }, false],
    [{ "if-range": '"b"' }, false],
    [{ "if-range": "*" }, false],
    [{ "if-range": same }, false],
    [{ "if-range": "yesterday" }, false],
    [{ "if-unmodified-since": same }, false],
    [{ "if-unmodified-since": same, "if-match": '"a"' }, true],
    [{ "if-unmodified-since": same, "if-range": '"a"' }, true],
  ];
  for (const [headers, expected] of cases) {
    assertEquals(allowsRange(headers, '"a"'), expected, JSON.stringify(headers));
  }
});

Deno.test("storedEtag() changes with the type and the header fields that are stored with a file", () => {
  const file = { name: "a.txt", sha256: "a".repeat(64) };
  const type = { contentType: "text/plain; charset=utf-8", coding: "identity" };
  const withField = (value: string) => ({
    ...file,
    more: withFacts(undefined, { headers: { "content-disposition": value } }),
  });
  const tags = [
    storedEtag(file, type),
    storedEtag(file, { ...type, contentType: "text/html" }),
    storedEtag(withField("attachment"), type),
    storedEtag(withField("inline"), type),
  ];
  assertEquals(tags[0], `"${file.sha256}"`);
  assertEquals(new Set(tags).size, tags.length);
  assertEquals(new Set(tags.map(withoutSuffix)).size, 1);
  assertEquals(storedEtag({ ...file, more: withFacts(undefined, { what: "sync a/" }) }, type), tags[0]);
});

Deno.test("isConditional() finds every kind of condition", () => {
  for (const name of ["if-match", "if-none-match", "if-modified-since", "if-unmodified-since"]) {
    assertEquals(isConditional({ [name]: "" }), true, name);
  }
  assertEquals(isConditional({ "if-range": '"a"', range: "bytes=0-" }), false);
});

const now = Date.UTC(2026, 0, 1);

Deno.test("parseHttpDate() parses all three forms of a date", () => {
  for (const text of ["Sun, 06 Nov 1994 08:49:37 GMT", "Sunday, 06-Nov-94 08:49:37 GMT", "Sun Nov  6 08:49:37 1994"]) {
    assertEquals(parseHttpDate(text, now), modified, text);
  }
});

Deno.test("parseHttpDate() chooses the century of a two-digit year within 50 years", () => {
  assertEquals(parseHttpDate("Friday, 01-Jan-70 00:00:00 GMT", now), Date.UTC(2070, 0, 1));
  assertEquals(parseHttpDate("Friday, 01-Jan-77 00:00:00 GMT", now), Date.UTC(1977, 0, 1));
});

Deno.test("parseHttpDate() returns undefined for anything else", () => {
  for (
    const text of [
      ...["", "0", "2026-01-01T00:00:00Z", "Sun, 06 Nov 1994 08:49:37 CET"],
      ...["Sun, 31 Feb 1994 08:49:37 GMT", "Sun, 06 Foo 1994 08:49:37 GMT"],
      ...["Sun, 06 Nov 1994 24:49:37 GMT", "Sun, 06 Nov 1994 08:60:37 GMT"],
      " Sun, 06 Nov 1994 08:49:37 GMT",
    ]
  ) assertEquals(parseHttpDate(text, now), undefined, text);
});

Deno.test("formatHttpDate() writes what parseHttpDate() reads", () => {
  assertEquals(formatHttpDate(modified), "Sun, 06 Nov 1994 08:49:37 GMT");
});

const stamp = `${(modified + 999).toString(16).padStart(12, "0")}-0001-${"a".repeat(32)}`;

Deno.test("lastModifiedOf() uses the date of a record, or its stamp without one", () => {
  assertEquals(lastModifiedOf({ stamp, modified: 5999 }, now), 5000);
  assertEquals(lastModifiedOf({ stamp }, now), modified);
});

Deno.test("lastModifiedOf() and writtenAt() are never later than now", () => {
  for (const date of [{ stamp }, { stamp, modified: now }]) {
    assertEquals(lastModifiedOf(date, modified - 1), modified - 1000);
    assertEquals(writtenAt(date, modified - 1), modified - 1);
  }
});
