import { assertEquals } from "@std/assert";
import {
  type CommandKind,
  commandKindOf,
  hasWonConflict,
  shortenKind,
} from "../../../lib/protocol/records/command_kind.ts";

/** The texts that released clients write: the commands, the mirror, the page, and servers for WebDAV and S3. */
const released: readonly (readonly [string | undefined, CommandKind])[] = [
  ["put a.txt b.txt", { type: "put" }],
  ["put a.jpg …", { type: "put" }],
  ["sync site --to docs/", { type: "deploy", folder: "docs/" }],
  ["sync site", { type: "deploy", folder: "" }],
  ["sync a very long…", { type: "deploy" }],
  ["publish 3f9a2c1b77aa", { type: "deploy" }],
  ["mirror /home/ada/notes", { type: "mirror" }],
  ["mirror /home/ada/notes: conflict in a.txt", { type: "mirror" }],
  ["undo mjd0c1ab7x", { type: "undo", id: "mjd0c1ab7x" }],
  ["restore a.txt", { type: "restore" }],
  ["restore site/ as of 2026-01-01 12:00", { type: "restore", folder: "site/" }],
  ["purge a.txt", { type: "purge" }],
  ["private a/ b/", { type: "private", names: "a/ b/" }],
  ["public a/", { type: "public", names: "a/" }],
  ["move a/ b/", { type: "move", names: "a/ b/" }],
  ["move a/ to b/ (WebDAV)", { type: "move", names: "a/ to b/ (WebDAV)", from: "a/", to: "b/ (WebDAV)" }],
  ["rename a.txt to b.txt", { type: "move", names: "a.txt to b.txt", from: "a.txt", to: "b.txt" }],
  ["copy a/ to b/", { type: "other" }],
  ["delete a.txt", { type: "other" }],
  ["make photos/", { type: "other" }],
  ["restored a.txt from backup", { type: "restoreBackup" }],
  ["key add ben", { type: "addKey", names: "ben" }],
  ["key remove ben", { type: "removeKey", names: "ben" }],
  ["site www/", { type: "site" }],
  ["site --off", { type: "siteOff" }],
  ["mount films/", { type: "mount", names: "films/" }],
  ["secret change", { type: "forget" }],
  ["WebDAV", { type: "program" }],
  ["S3", { type: "program" }],
  [undefined, { type: "other" }],
];

Deno.test("commandKindOf knows each text of a released client", () => {
  for (const [what, kind] of released) assertEquals(commandKindOf({ what }), kind, what);
});

Deno.test("commandKindOf takes no program, and no undo without an ID, for a command", () => {
  for (const what of ["sync", "mirror"]) assertEquals(commandKindOf({ what }), { type: "program" }, what);
  for (const what of ["syncthing 2", " sync a", "undo all", "undo "]) {
    assertEquals(commandKindOf({ what }), { type: "other" }, what);
  }
});

Deno.test("hasWonConflict finds a name in the text of a mirror, or assumes it in a shortened one", () => {
  const texts = ["a.txt", "b, a.txt", "b, c…", "ba.txt"].map((names) => `mirror x: conflict in ${names}`);
  assertEquals([...texts, "mirror a.txt…"].map((what) => hasWonConflict({ what }, "a.txt")), [
    true,
    true,
    true,
    false,
    false,
  ]);
});

Deno.test("a stated kind counts, whatever the text says", () => {
  assertEquals(commandKindOf({ what: "sync a --to b/", kind: { type: "put" } }), { type: "put" });
  const kind = { type: "mirror", conflicts: ["a, b"] } as const;
  assertEquals(["a, b", "a"].map((name) => hasWonConflict({ what: "mirror x: conflict in a, b", kind }, name)), [
    true,
    false,
  ]);
});

Deno.test("a kind loses names that are too long, and a mirror may then have won any conflict", () => {
  const long = "a".repeat(1000);
  assertEquals(shortenKind({ type: "move", from: long, to: "b" }), { type: "move" });
  assertEquals(hasWonConflict({ kind: shortenKind({ type: "mirror", conflicts: [long] }) }, "b"), true);
});
