/** A key belongs to the name of its folder, so a move names the keys that stay behind. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { PlayedMirrors } from "../../features/mirror/played_mirrors.ts";
import { type } from "../../features/mirror/renames.ts";
import { ask } from "../../web/exchange.ts";
import { put } from "../history/trash/household.ts";
import { testAsOwner, testWithoutSite } from "../owner.ts";
import { portOf } from "./household.ts";

const scanner = { name: "scanner", read: [], write: ["home/scans/"] };
const sentence = 'The key "scanner" stays at "home/scans/"';

testAsOwner("only a move that takes a key's folder away names that key, and only to the owner", async (owner) => {
  await owner.addKey(scanner);
  const password = await owner.addKey({ name: "all", read: [], write: [""] });
  await put(owner, { "home/scans/new/a": "a", "home/scans2/b": "b" });
  const cases = [
    ["move home/scans/ papers/", true],
    ["move papers/ home/scans/", false],
    ["move home/ house/", true],
    ["undo --yes", false],
    ["move home/scans2/ other/", false],
    ["move home/scans/new/ home/scans/old/", false],
    ["move home/scans/old/a a", false],
    ["move a home/scans/", false],
  ] as const;
  for (const [line, isNamed] of cases) {
    const { output } = await owner.run(line);
    assertEquals(output.match(/The key \S+ stays at ".*?"/g), isNamed ? [sentence] : null, line);
  }
  owner.logIn(password);
  assertEquals((await owner.run("move home/ flat/")).output.includes("scanner"), false);
});

testWithoutSite("a mirror and the page name the key that a rename leaves behind", async (owner) => {
  await using mirrors = await PlayedMirrors.start(owner);
  await owner.addKey(scanner);
  await owner.addKey({ name: "tv", read: ["films/"], write: [] });
  type(owner, "save home/scans/1; save films/1");
  await mirrors.pass(1000);
  type(owner, "mv home house");
  await mirrors.pass(15_000);
  assertStringIncludes(mirrors.a.output, sentence);
  const headers = { authorization: `Bearer ${owner.secret?.reveal()}`, destination: "/movies/" };
  const answer = await ask(portOf(owner), { method: "MOVE", target: "/films/", headers });
  assertStringIncludes(decodeURIComponent(answer.header("ring-links") ?? ""), 'The key "tv" stays at "films/"');
});
