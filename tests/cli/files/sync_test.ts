import { assertEquals } from "@std/assert";
import { withName } from "../../../lib/protocol/records/name.ts";
import { describeMissing, isDrastic, restBefore } from "../../../lib/sync/deploy/deploy_plan.ts";
import { planSync, type SyncSides } from "../../../lib/sync/plan.ts";
import { isDeletion } from "../../../lib/sync/send/step.ts";

/** The names in a folder and in a ring. `name=` stands for a file with other bytes in the ring. */
function sides(folder: string, ring: string, kept = ""): SyncSides {
  const differing = new Set(words(folder).filter((name) => name.endsWith("=")).map(bare));
  return {
    files: words(folder).map(bare).map((name) => withName({ path: name, name, size: 1 })),
    records: words(ring).map((name) => withName({ name, stamp: "", sha256: "", size: 1, contentType: "" })),
    isSame: ({ name }) => !differing.has(name),
    isKept: (name) => words(kept).includes(name),
  };
}

function words(text: string): string[] {
  return text.split(" ").filter((word) => word !== "");
}

function bare(word: string): string {
  return word.replace(/=$/, "");
}

/** Formats a plan in one line, in the order of its steps: `-` deletes a file, `+` puts it. */
function planOf(...args: Parameters<typeof sides>): string {
  const { steps, sameCount } = planSync(sides(...args));
  const words = steps.map((step) => `${isDeletion(step) ? "-" : "+"}${step.name}`);
  return [...words, `=${sameCount}`].join(" ");
}

const cases = [
  { what: "the first sync puts all files, pages last", folder: "a.html b.js", ring: "", plan: "+b.js +a.html =0" },
  { what: "a second sync does nothing", folder: "a.html b.js", ring: "a.html b.js", plan: "=2" },
  { what: "only files that differ are put", folder: "a= b", ring: "a b", plan: "+a =1" },
  {
    what: "files that are gone from the folder are deleted last",
    folder: "a.html=",
    ring: "a.html b",
    plan: "+a.html -b =0",
  },
  { what: "a renamed file is put before the old one is deleted", folder: "new", ring: "old", plan: "+new -old =0" },
  {
    what: "a file whose name is now a folder is deleted first",
    folder: "a/b/c",
    ring: "a/b x",
    plan: "-a/b +a/b/c -x =0",
  },
  {
    what: "a folder whose name is now a file is deleted first",
    folder: "a",
    ring: "a/b a/c/d x",
    plan: "-a/b -a/c/d +a -x =0",
  },
  { what: "excluded files are not deleted", folder: "a", ring: ".env a", kept: ".env", plan: "=1" },
  { what: "names with differently encoded accents are the same", folder: "e\u0301", ring: "\u00e9", plan: "=1" },
];

for (const { what, folder, ring, kept, plan } of cases) {
  Deno.test(`planSync(): ${what}`, () => {
    assertEquals(planOf(folder, ring, kept), plan);
  });
}

Deno.test("isDrastic() is true for a plan that deletes more than half of the files, or all", () => {
  const drastic = (folder: string, ring: string) => {
    const both = sides(folder, ring);
    return isDrastic(planSync(both), both);
  };
  assertEquals(drastic("", "a"), true);
  assertEquals(drastic("", ""), false);
  assertEquals(drastic("a", "a b"), false);
  assertEquals(drastic("a", "a b c"), true);
  assertEquals(drastic("a b c", "a"), false);
});

Deno.test("a watched folder rests the longer, the more a sync would delete", () => {
  const rest = (folder: string, ring: string, isWriting = false) => {
    const both = sides(folder, ring);
    return restBefore(planSync(both), { sides: both, isWriting });
  };
  assertEquals(rest("a.html b c", "a.html"), 200);
  assertEquals(rest("a.html b c", "a.html b c d"), 2000);
  assertEquals(rest("a.html b c", "a.html b c d.html"), 10_000);
  assertEquals(rest("a.html", "a.html b c"), 10_000);
  assertEquals(rest("a.html b c", "a.html b c d", true), 60_000);
  assertEquals(rest("a.html b c", "a.html", true), 200);
});

Deno.test("a watched folder without its pages is not synced, as a program may be building it", () => {
  const missing = (folder: string, ring: string, prefix = "") => {
    const both = sides(folder, ring);
    return describeMissing(planSync(both), { sides: both, prefix });
  };
  assertEquals(missing("1.svg 2.svg", "1.svg 2.svg a.html"), "has no pages any more");
  const site = "docs/404.html docs/a.html docs/index.html";
  assertEquals(missing("docs/404.html", site, "docs/"), "has no index.html any more");
  assertEquals(missing("docs/404.html docs/index.html", site, "docs/"), undefined);
  assertEquals(missing("1.svg", "1.svg 2.svg"), undefined);
});
