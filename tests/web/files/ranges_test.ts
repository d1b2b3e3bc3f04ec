import { assertEquals, assertMatch } from "@std/assert";
import { formatContentRange, parseRange, partsMax } from "../../../lib/web/files/ranges.ts";
import { testWithNet } from "../../support/permission.ts";
import fc from "../../support/property.ts";
import { openSite } from "../open_site.ts";

/** Parts as texts: `2-5` has bytes 2 to 5. */
function parsed(header: string, size: number): string {
  const verdict = parseRange(header, size);
  if (verdict.type !== "parts") return verdict.type;
  return verdict.parts.map(({ start, end }) => `${start}-${end - 1}`).join(",");
}

Deno.test("parseRange() parses ranges of a file of ten bytes", () => {
  const cases = [
    ["bytes=0-0", "0-0"],
    ["bytes=2-5", "2-5"],
    ["bytes=2-", "2-9"],
    ["bytes=0-", "0-9"],
    ["bytes=0-99999999999999999999", "0-9"],
    ["bytes=-3", "7-9"],
    ["bytes=-10", "0-9"],
    ["bytes=-11", "0-9"],
    ["Bytes=1-2", "1-2"],
    [" bytes= 1-2 ", "1-2"],
    ["bytes=0-0,9-9", "0-0,9-9"],
    ["bytes=9-9,0-0", "9-9,0-0"],
    ["bytes=0-1, ,4-5,", "0-1,4-5"],
    ["bytes=0-1,50-60", "0-1"],
    ["bytes=10-,-1", "9-9"],
    // Ranges that overlap or touch are joined, and take the position of the first of them.
    ["bytes=0-3,2-5", "0-5"],
    ["bytes=0-1,2-3", "0-3"],
    ["bytes=8-8,0-1,9-9", "8-9,0-1"],
    ["bytes=4-5,0-0,2-3", "2-5,0-0"],
    ["bytes=2-4,2-4", "2-4"],
    // These ranges have no byte of the file.
    ["bytes=10-", "unsatisfiable"],
    ["bytes=10-20,30-40", "unsatisfiable"],
    ["bytes=-0", "unsatisfiable"],
    // These ranges are malformed, or have another unit than bytes.
    ["bytes=", "whole"],
    ["bytes=-", "whole"],
    ["bytes=5-2", "whole"],
    ["bytes=0-1,5-2", "whole"],
    ["bytes=a-b", "whole"],
    ["bytes=1", "whole"],
    ["bytes=1-2-3", "whole"],
    ["bytes=+1-2", "whole"],
    ["bytes=0x1-2", "whole"],
    ["bytes 0-1", "whole"],
    ["lines=0-1", "whole"],
    ["", "whole"],
    // More bytes than the file has.
    ["bytes=0-,0-", "whole"],
    ["bytes=0-,-1", "whole"],
  ] as const;
  for (const [header, expected] of cases) assertEquals(parsed(header, 10), expected, header);
});

Deno.test("parseRange() parses ranges of an empty file", () => {
  assertEquals(parsed("bytes=0-", 0), "unsatisfiable");
  assertEquals(parsed("bytes=0-0", 0), "unsatisfiable");
  assertEquals(parsed("bytes=-0", 0), "unsatisfiable");
  assertEquals(parsed("bytes=-5", 0), "whole");
});

Deno.test("parseRange() limits the number of parts", () => {
  const ranges = (count: number) => Array.from({ length: count }, (_, index) => `${2 * index}-${2 * index}`).join(",");
  assertEquals(parsed(`bytes=${ranges(partsMax)}`, 1000), ranges(partsMax));
  assertEquals(parsed(`bytes=${ranges(partsMax + 1)}`, 1000), "whole");
  assertEquals(parsed(`bytes=${"0-0,".repeat(100_000)}`, 1e9), "whole");
});

Deno.test("parseRange() returns each requested byte once", () => {
  const size = 20;
  const specs = fc.array(fc.tuple(fc.nat(25), fc.nat(25)), { minLength: 1, maxLength: 5 });
  fc.assert(fc.property(specs, (specs) => {
    const ordered = specs.map(([a, b]) => [Math.min(a, b), Math.max(a, b)] as const);
    const verdict = parseRange(`bytes=${ordered.map(([a, b]) => `${a}-${b}`).join(",")}`, size);
    if (verdict.type !== "parts") return;
    const counts = new Array<number>(size).fill(0);
    for (const { start, end } of verdict.parts) {
      for (let i = start; i < end; i++) counts[i] = (counts[i] ?? 0) + 1;
    }
    const expected = counts.map((_, i) => ordered.some(([a, b]) => a <= i && i <= b) ? 1 : 0);
    assertEquals(counts, expected);
  }));
});

Deno.test("formatContentRange() counts from zero, and includes the last byte", () => {
  assertEquals(formatContentRange({ start: 2, end: 6 }, 10), "bytes 2-5/10");
});

const text = "0123456789";
/** A file that is too large to be kept with its record. */
const large = text.repeat(20_000);
const files = { "small.txt": text, "large.txt": large };

testWithNet("a GET of one range returns that part of the file", async () => {
  await using site = await openSite({}, files);
  for (const [name, content] of Object.entries(files)) {
    const { length: size } = content;
    const whole = await site.ask(`/${name}`);
    const ranges = [
      ["bytes=2-5", 2, 6],
      ["bytes=0-0", 0, 1],
      ["bytes=7-", 7, size],
      ["bytes=-3", size - 3, size],
      ["bytes=0-", 0, size],
      [`bytes=5-${size + 100}`, 5, size],
      ["bytes=0-3,2-5", 0, 6],
    ] as const;
    using connection = await site.connect();
    for (const [range, start, end] of ranges) {
      const answer = await connection.ask({ target: `/${name}`, headers: { Range: range } });
      assertEquals([answer.status, answer.text], [206, content.slice(start, end)], range);
      assertEquals(answer.header("content-range"), `bytes ${start}-${end - 1}/${size}`);
      assertEquals(answer.header("content-length"), String(end - start));
      for (const field of ["etag", "last-modified", "cache-control", "vary", "content-type"]) {
        assertEquals(answer.header(field), whole.header(field), field);
      }
    }
  }
  assertEquals(site.backend.openBodies, 0);
});

testWithNet("a GET of several ranges returns several parts", async () => {
  await using site = await openSite({}, files);
  for (const [name, content] of Object.entries(files)) {
    const { length: size } = content;
    const headers = { Range: "bytes=8-9,0-1,-1,4-4" };
    using connection = await site.connect();
    const answer = await connection.ask({ target: `/${name}`, headers });
    assertEquals(answer.status, 206);
    assertEquals(answer.header("content-range"), undefined);
    assertEquals(answer.header("content-length"), String(answer.body.length));
    const expected = size === 10
      ? ["8-9/10 89", "0-1/10 01", "4-4/10 4"]
      : [`8-9/${size} 89`, `0-1/${size} 01`, `${size - 1}-${size - 1}/${size} 9`, `4-4/${size} 4`];
    assertEquals(partsOf(answer.header("content-type") ?? "", answer.text), expected);
    assertEquals((await connection.ask({ target: `/${name}` })).text, content);
  }
  assertEquals(site.backend.openBodies, 0);
});

testWithNet("a range beyond the end is a 416 with the size of the file", async () => {
  await using site = await openSite({}, { ...files, "empty": "" });
  for (const [target, size] of [["/small.txt", 10], ["/large.txt", 200_000], ["/empty", 0]]) {
    const answer = await site.ask({ target: `${target}`, headers: { Range: "bytes=200000-" } });
    assertEquals([answer.status, answer.header("content-range")], [416, `bytes */${size}`]);
  }
});

testWithNet("a malformed or excessive range returns the whole file", async () => {
  await using site = await openSite({}, files);
  const many = Array.from({ length: 17 }, (_, index) => `${2 * index}-${2 * index}`).join(",");
  for (const range of ["bytes=5-2", "lines=1-2", "bytes=", "bytes=0-,0-", `bytes=${many}`]) {
    const answer = await site.ask({ target: "/large.txt", headers: { Range: range } });
    assertEquals([answer.status, answer.text === large], [200, true], range);
  }
});

testWithNet("If-Range returns the part if the file is the same, and else the whole file", async () => {
  await using site = await openSite({}, files);
  const whole = await site.ask("/small.txt");
  const etag = whole.header("etag") ?? "";
  const conditions = [
    [etag, 206],
    [whole.header("last-modified") ?? "", 200],
    [`W/${etag}`, 200],
    ['"other"', 200],
    ["Tue, 14 Nov 2023 22:13:19 GMT", 200],
    ["Tue, 14 Nov 2030 22:13:19 GMT", 200],
    ["yesterday", 200],
  ] as const;
  for (const [condition, status] of conditions) {
    const headers = { "Range": "bytes=0-0", "If-Range": condition };
    const answer = await site.ask({ target: "/small.txt", headers });
    assertEquals([answer.status, answer.text], [status, status === 206 ? "0" : text], condition);
  }
  const headers = { "Range": "bytes=99-", "If-Range": '"other"' };
  assertEquals((await site.ask({ target: "/small.txt", headers })).status, 200);
});

testWithNet("a range of a version that only a date names returns the whole file", async () => {
  await using site = await openSite({}, files);
  const whole = await site.ask("/small.txt");
  const date = { "If-Unmodified-Since": whole.header("last-modified") ?? "" };
  const tag = { "If-Match": whole.header("etag") ?? "" };
  for (const [conditions, status] of [[date, 200], [tag, 206], [{ ...date, ...tag }, 206]] as const) {
    const headers = { "Range": "bytes=0-0", ...conditions };
    assertEquals((await site.ask({ target: "/small.txt", headers })).status, status);
  }
});

testWithNet("a HEAD ignores ranges", async () => {
  await using site = await openSite({}, files);
  const headers = { Range: "bytes=0-0" };
  const answer = await site.ask({ method: "HEAD", target: "/small.txt", headers });
  assertEquals([answer.status, answer.header("content-length")], [200, "10"]);
});

testWithNet("ranges are of the uncompressed file, even if the client accepts codings", async () => {
  await using site = await openSite({}, { ...files, "large.txt.gz": "sidecar" });
  const headers = { "Range": "bytes=0-1", "Accept-Encoding": "gzip" };
  const answer = await site.ask({ target: "/large.txt", headers });
  assertEquals([answer.status, answer.text], [206, "01"]);
  assertEquals(answer.header("content-encoding"), undefined);
});

/** Each part as `2-5/10 2345`. */
function partsOf(contentType: string, body: string): string[] {
  const [, boundary = ""] = /^multipart\/byteranges; boundary=(.+)$/.exec(contentType) ?? [];
  const [first, ...parts] = `\r\n${body}`.split(`\r\n--${boundary}`);
  assertEquals([first, parts.pop()], ["", "--\r\n"]);
  return parts.map((part) => {
    assertMatch(part, /^\r\nContent-Type: text\/plain; charset=utf-8\r\nContent-Range: bytes /);
    const [head = "", content] = part.split("\r\n\r\n");
    return `${head.split("bytes ")[1]} ${content}`;
  });
}
