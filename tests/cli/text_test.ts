/** The output of the client: the ring, a list of files and a status. */
import { assertEquals, assertMatch } from "@std/assert";
import { listLine } from "../../lib/cli/files/list.ts";
import { statusLines } from "../../lib/cli/members/status.ts";
import { colourPainter, plainPainter } from "../../lib/cli/output.ts";
import { ringLine } from "../../lib/cli/server/server.ts";
import { printable, quoteText } from "../../lib/protocol/records/name.ts";
import type { StatusAnswer } from "../../lib/protocol/requests.ts";
import { countText } from "../../lib/runtime/counts.ts";

const id = "a".repeat(32);
const member = { id, incarnation: 1, address: "10.0.0.1:4043", position: "00" };

/** The status of a server without a ring and without files. */
const status: StatusAnswer = {
  type: "STATUS",
  status: 200,
  version: "1.2.3",
  id,
  address: member.address,
  members: [],
  files: 0,
  bytes: 0,
  digest: "d".repeat(64),
};

for (
  const [addresses, line] of [
    [["127.0.1.1:4043"], "ring 127.0.1.1:4043 -> (127.0.1.1:4043)"],
    [["127.0.1.1:4043", "127.0.1.1:4044"], "ring 127.0.1.1:4043 -> 127.0.1.1:4044 -> (127.0.1.1:4043)"],
  ] as const
) {
  Deno.test(`ringLine() shows a ring of ${addresses.length}, and ends with the first server`, () => {
    assertEquals(ringLine(addresses, plainPainter), line);
  });
}

Deno.test("ringLine() returns the same text with colours", () => {
  const line = ringLine(["a:1", "b:2"], colourPainter);
  // deno-lint-ignore no-control-regex -- colours are control sequences
  assertEquals(line.replace(/\x1b\[\d+m/g, ""), "ring a:1 -> b:2 -> (a:1)");
});

Deno.test("listLine() shows size, date and name in columns", () => {
  const record = {
    name: "css/site.css",
    stamp: `${(1_700_000_000_000).toString(16).padStart(12, "0")}-0000-${"a".repeat(32)}`,
    sha256: "0".repeat(64),
    size: 1234,
    contentType: "text/css",
  };
  assertMatch(listLine(record), /^1\.23 kB {2}2023-11-1\d \d\d:\d\d {2}css\/site\.css$/);
  assertMatch(listLine({ ...record, size: 5 }), /^ {4}5 B {2}2023/);
  const modified = 1_000_000_000_000;
  assertMatch(listLine({ ...record, modified }), /^1\.23 kB {2}2001-09-/);
});

Deno.test("statusLines() shows the circle, and which server answers", () => {
  const lines = statusLines({
    ...status,
    members: [
      { ...member, status: "alive" },
      { ...member, id: "b".repeat(32), status: "dead", address: "10.0.0.100:4043" },
    ],
    files: 1,
    bytes: 1500,
  });
  assertEquals(lines, [
    "ADDRESS          STATUS   ID",
    "10.0.0.1:4043    alive    aaaaaaaa  this server",
    "10.0.0.100:4043  dead     bbbbbbbb",
    "",
    "files    1 file, 1.5 kB",
    `digest   ${"d".repeat(16)}`,
    "version  1.2.3",
  ]);
});

Deno.test("statusLines() names the servers that run an older version", () => {
  const own = { ...member, status: "alive", version: "1.2.3" } as const;
  const members = [own, { ...own, id: "b".repeat(32), name: "attic", version: "0.1.0" }];
  assertEquals(statusLines({ ...status, members }).at(-1), "old      attic runs 0.1.0, and others 1.2.3: ring upgrade");
});

Deno.test("statusLines() shows the addresses of the web fronts, if there are any", () => {
  const lines = statusLines({
    ...status,
    members: [
      { ...member, status: "alive", web: "http://10.0.0.1:8043/" },
      { ...member, id: "b".repeat(32), status: "joining" },
    ],
  });
  assertEquals(lines.slice(0, 3), [
    "ADDRESS        STATUS   ID        WEB",
    "10.0.0.1:4043  alive    aaaaaaaa  http://10.0.0.1:8043/  this server",
    "10.0.0.1:4043  joining  bbbbbbbb  -",
  ]);
});

Deno.test("statusLines() shows the progress of a joining server, or that its disk is full", () => {
  const lines = statusLines({ ...status, compared: 256 });
  assertEquals(lines[2], "joining  256 files compared with another server so far");
  const full = "disk     full: this server accepts no files until there is disk space";
  assertEquals(statusLines({ ...status, readOnly: true })[2], full);
  const lacking = statusLines({ ...status, readOnly: true, compared: 256 });
  assertEquals(lacking[2], `${full}, and does not have all files of the ring`);
  assertEquals(lacking[3]?.startsWith("files"), true);
});

Deno.test("statusLines() shows a live server with a full disk as full", () => {
  const members = [
    { ...member, status: "alive" },
    { ...member, id: "b".repeat(32), status: "joining", full: true },
    { ...member, id: "c".repeat(32), status: "alive", full: true },
    { ...member, id: "d".repeat(32), status: "dead", full: true },
  ] as const;
  const states = (lines: string[]) => lines.slice(1, 5).map((line) => line.split(/ +/)[1]);
  assertEquals(states(statusLines({ ...status, members })), ["alive", "full", "full", "dead"]);
  const own = statusLines({ ...status, members, readOnly: true });
  assertEquals(states(own), ["full", "full", "full", "dead"]);
});

Deno.test("printable() escapes control characters", () => {
  const text = printable("a\x1b[2J\n\u009b\u202eé🙂");
  assertEquals(text, "a\\u{1b}[2J\\u{a}\\u{9b}\\u{202e}é🙂");
  for (const name of ["css/site.css", "می‌خواهم.txt", "👩‍💻 notes.txt", "नमस्‍ते.txt"]) {
    assertEquals(printable(name), name);
    assertEquals(quoteText(name), `"${name}"`);
  }
});

Deno.test("countText() uses the singular for one", () => {
  const words = ["copy", "copies"] as const;
  assertEquals([0, 1, 2, 1204].map((count) => countText(count, words)), [
    "0 copies",
    "1 copy",
    "2 copies",
    "1,204 copies",
  ]);
});

Deno.test("ringLine() shows the internal address of a hidden server only to scripts", () => {
  const addresses = ["b:2", "192.168.1.10.3f9a2c1b.hidden:4043"];
  assertEquals(ringLine(addresses, plainPainter, { isForPeople: true }), "ring b:2 -> 192.168.1.10:4043 -> (b:2)");
  assertEquals(ringLine(addresses, plainPainter), `ring b:2 -> ${addresses[1]} -> (b:2)`);
});
