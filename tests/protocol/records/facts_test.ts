import { assertEquals } from "@std/assert";
import { copyFacts, encodeMore, factOf, type Facts, factsOf, withFacts } from "../../../lib/protocol/records/facts.ts";

const all: Required<Facts> = {
  deployed: [{ depth: 1, from: "01a2b1f70225-0002-4367c8d9c529ea25fdea58b16815ba61", isByName: true }],
  endsPreviews: 1,
  shown: true,
  turns: [],
  ownerOnly: true,
  opened: "01a2b1f70225-0002-4367c8d9c529ea25fdea58b16815ba61",
  spelling: "e\u0301.txt",
  login: "0123456789ab",
  by: "::1",
  command: "m3xk2j9a0b",
  what: "S3",
  kind: { type: "move", from: "a/", to: "b/" },
  from: "films/a.mp4",
  computer: "laptop",
  acl: "public-read",
  aclFrom: "members/",
  passwordFrom: { name: "members/a", stamp: "01a2b2641bd0-0000-f0b8715cb6c8d7252d560d8b94a050a3" },
  staysPrivate: true,
  moved: { from: "a/", to: "b/" },
  purgesBefore: "01a2b1f70225-0002-4367c8d9c529ea25fdea58b16815ba61",
  was: { private: 1, password: true },
  restores: { stamp: "01a2b1f70225-0002-4367c8d9c529ea25fdea58b16815ba61", undoes: "m3xk2j9a0a" },
  etag: "d41d8cd98f00b204e9800998ecf8427e-2",
  headers: { "cache-control": "no-store" },
  key: "u\u0308",
  meta: { mtime: "1.5" },
  parts: [[1, 8388608], [1, 100]],
  since: 1_700_000_000_000,
  sum: { algorithm: "SHA256", value: "AAAA-2", isComposite: true },
  type: "text/plain",
  putBy: "mirror",
  deployDepth: 1,
  adopted: true,
  claimed: true,
  executable: true,
  series: { after: "", first: "1 9f86d081" },
  after: { server: "4367c8d9", stamp: "01a2b1f70225-0002-4367c8d9c529ea25fdea58b16815ba61" },
  keepsContent: true,
  replacing: ["dump.sql"],
  guest: true,
  removes: 1,
  uncovers: "01a2b1f70225-0002-4367c8d9c529ea25fdea58b16815ba61",
  sender: "9f86d081",
  mounted: true,
  isContent: true,
  following: 5,
  forPreview: true,
  stagedAgainBy: ["0000000001"],
  deploy: { folder: "www/", parents: ["01a2b1f70225-0002-4367c8d9c529ea25fdea58b16815ba61"], label: "v1" },
  preview: { alias: "pr-12-a", list: "a".repeat(64) },
  guarded: 8,
  rule: { folder: "www/", path: "/members/*", state: "set" },
  writtenAt: "01a2b1f70225-0002-4367c8d9c529ea25fdea58b16815ba61",
  joins: "upload",
  copies: { sha256: "a".repeat(64), start: 5 },
};

Deno.test("each fact is read as it was written, alone and with the others", () => {
  assertEquals(factsOf({ more: withFacts(undefined, all) }), all);
  for (const key of Object.keys(all) as (keyof Facts)[]) {
    const more = withFacts(undefined, { [key]: all[key] });
    assertEquals(factsOf({ more }), { [key]: all[key] });
    assertEquals(factOf({ more }, key), all[key]);
    assertEquals(factOf({ more: withFacts(more, { [key]: undefined }) }, key), undefined);
  }
});

Deno.test("a copy has the facts of its scopes, and those of later releases", () => {
  const more = '{"by":"::1","etag":"a","isContent":true,"later":1,"moved":{"from":"a","to":"b"}}';
  assertEquals(copyFacts(more, ["file"]), '{"etag":"a","later":1}');
  assertEquals(copyFacts(more, ["origin", "staging"]), '{"by":"::1","isContent":true}');
});

Deno.test("a kind that release 2.0.0 has copied to the write of another command is ignored", () => {
  const more = encodeMore({ command: "m3xk2j9a0a", what: "sync site", kind: { type: "deploy", folder: "" } });
  assertEquals(factsOf({ more }).kind, { type: "deploy", folder: "" });
  for (const command of ["m3xk2j9a0b", undefined]) {
    assertEquals(factsOf({ more: withFacts(more, { command, what: "put a" }) }).kind, undefined);
  }
});

Deno.test("an invalid kind, or one of a later release, is ignored", () => {
  for (const kind of [{ type: "later" }, { type: "undo" }, { type: "move", to: 7 }, { type: "toString" }, "put"]) {
    assertEquals(factsOf({ more: JSON.stringify({ kind }) }).kind, undefined);
  }
});

Deno.test("facts of a later version are not read, and stay in the record", () => {
  const more = '{"etag":{"md5":"a"},"headers":{"cache-control":7,"link":"a"},"sum":{},"trusted":[1]}';
  assertEquals(factsOf({ more }), { headers: {} });
  assertEquals(
    withFacts(more, { etag: "b", headers: undefined, what: "put a" }),
    '{"etag":"b","sum":{},"trusted":[1],"what":"put a"}',
  );
});

Deno.test("a file whose permission only a later version knows is private", () => {
  assertEquals(factOf({ more: '{"acl":{"readers":["ann"]}}' }, "acl"), "private");
});

Deno.test("damaged facts are ignored", () => {
  for (const more of ["", "null", "[1]", '{"by":']) assertEquals(factsOf({ more }), {});
});
