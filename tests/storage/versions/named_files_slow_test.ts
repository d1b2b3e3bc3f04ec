/** The files that have had one name, and their thinning. */
import { assert, assertEquals } from "@std/assert";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import { type Facts, withFacts } from "../../../lib/protocol/records/facts.ts";
import { type FileRecord, tombstoneOf } from "../../../lib/ring/file_record.ts";
import { stampMillis } from "../../../lib/ring/stamp.ts";
import { type NamedFile, splitIntoFiles } from "../../../lib/storage/versions/named_files.ts";
import { surplusOf } from "../../../lib/storage/versions/thinning.ts";
import { thinnedTo, versionsMax } from "../../../lib/storage/versions/version_rules.ts";
import fc from "../../support/property.ts";
import { stampAt } from "../sample.ts";

/**
 * Plays words, one each second: `a=1` writes a content, `a>b` moves, and `-a` deletes. `.` lets a minute pass, and begins
 * another command.
 */
function play(script: string): Map<string, FileRecord[]> {
  const names = new Map<string, FileRecord[]>();
  let time = 1e12;
  let command = commandId(time);
  const write = (name: string, { sha256, moved }: { sha256?: string | undefined } & Facts = {}) => {
    const stamp = stampAt(time);
    const record = sha256 ? { name, stamp, sha256, size: 1, contentType: "" } : tombstoneOf(name, stamp);
    names.getOrInsert(name, []).unshift({ ...record, more: withFacts(undefined, { command, moved }) });
  };
  for (const word of script.split(" ")) {
    time += 1000;
    const [from = "", sign, to = ""] = word.split(/([-=>])/);
    if (sign === "=") write(from, { sha256: to });
    else if (sign === "-") write(to);
    else if (sign === ">") {
      write(to, { sha256: names.get(from)?.find(({ deleted }) => !deleted)?.sha256, moved: { from, to } });
      write(from, { moved: { from, to } });
    } else command = commandId(time += 60_000);
  }
  return names;
}

function filesOf(names: Map<string, FileRecord[]>, name: string): readonly NamedFile[] {
  return splitIntoFiles(names.get(name) ?? [], (other) => names.get(other) ?? []);
}

function thin(names: Map<string, FileRecord[]>, name: string): void {
  const records = names.get(name) ?? [];
  const versions = records.slice(1).map((record, at) => ({ record, ended: stampMillis(records[at]?.stamp ?? "") }));
  const dropped = surplusOf(versions, records[0]).map(({ record }) => record);
  names.set(name, records.filter((record) => !dropped.includes(record)));
}

const cases = {
  "edits are one file": ["a=1 a=2", "21 there"],
  "each scan is a file": ["a=1 -a a=2 a=3 a>b a=4", "4 there, 32 moved, 1 deleted"],
  "a deletion that is taken back ends no file": ["a=1 -a . a=1", "11 there"],
  "an office program saves one file": ["a=1 t=2 a>b t>a -b", "21 there"],
  "an editor saves one file": ["a=1 a>a~ a=2", "21 there"],
  "a file that a save has moved aside is a version": ["d=1 t=2 d>a t>d -a", "1 saved"],
  "it is deleted if that happens later": ["d=1 t=2 d>a t>d . -a", "1 deleted"],
  "it is deleted if the rename happens later": ["d=1 t=2 d>a -a . t>d", "1 deleted"],
  "it is deleted if a write replaces it": ["d=1 d>a d=2 -a", "1 deleted"],
  "it is deleted if nothing replaces it": ["d=1 d>a -a", "1 deleted"],
  "it is deleted if it has left its folder": ["x/d=1 t=2 x/d>a t>x/d -a", "1 deleted"],
  "it is deleted if it was edited": ["d=1 t=2 d>a t>d a=3 -a", "31 deleted"],
  "a move on the other side of a partition takes a deletion back": ["a=1 -a a>b", "1 moved"],
} as const;

for (const [what, [script, expected]] of Object.entries(cases)) {
  Deno.test(`files of a name: ${what}`, () => {
    const describe = ({ contents, end }: NamedFile) => `${contents.map(({ sha256 }) => sha256).join("")} ${end.type}`;
    assertEquals(filesOf(play(script), "a").map(describe).join(", "), expected);
  });
}

Deno.test("the backup that an editor deletes after each save is a version", () => {
  const names = play("a=1 a>a~ a=2 -a~ . a>a~ a=3 -a~ . a>a~ a=4 . -a~");
  assertEquals(filesOf(names, "a~").map(({ end }) => end.type), ["deleted", "saved", "saved"]);
});

Deno.test("a deleted file stays deleted when the content of a later, moved one is dropped", () => {
  const names = play("a=1 -a . a=2 a>b");
  names.get("a")?.splice(1, 1);
  assertEquals(filesOf(names, "a").map(({ end }) => end.type), ["deleted"]);
});

Deno.test("the temporary files of saves stay versions when their document is thinned out", () => {
  const saves = Array.from({ length: 90 }, (_, n) => `t=${n} a>b${n} t>a -b${n} .`);
  const names = play(`a=first ${saves.join(" ")}`);
  thin(names, "a");
  assertEquals(filesOf(names, "a").length, 1);
  assertEquals(new Set(saves.map((_, n) => filesOf(names, `b${n}`)[0]?.end.type)), new Set(["saved"] as const));
});

Deno.test("thinning keeps the limit, leaves each version with its file, and takes deleted files last", () => {
  const step = fc.constantFrom(
    "a=N",
    "a=N .",
    "a=N -a .",
    "a=N a>bN .",
    "a=xN t=N a>b t>a -b .",
    "t=N t>a",
    "a=N -a a=N",
  );
  fc.assert(
    fc.property(fc.array(step, { minLength: 80, maxLength: 90 }), (steps) => {
      const names = play(steps.map((step, n) => step.replaceAll("N", `${n}`)).join(" "));
      const before = filesOf(names, "a");
      thin(names, "a");
      const [after, count] = [filesOf(names, "a"), (names.get("a")?.length ?? 0) - 1];
      assert(count >= thinnedTo && count <= versionsMax, `${count}`);
      for (const { contents, end } of after) {
        const same = before.find((file) => file.contents[0] === contents[0]);
        assert(same && same.end.tombstone === end.tombstone && contents.every((one) => same.contents.includes(one)));
      }
      const deleted = (files: readonly NamedFile[]) => files.filter(({ end }) => end.type === "deleted").length;
      assertEquals(deleted(after), deleted(before));
    }),
    { numRuns: 40 },
  );
});

Deno.test("thinning keeps the limit if two contents are deleted in turns", () => {
  const names = play(Array.from({ length: 70 }, (_, n) => `a=${n % 2} -a .`).join(" "));
  thin(names, "a");
  assert((names.get("a")?.length ?? 0) <= versionsMax);
  assert(filesOf(names, "a").every(({ contents }) => contents.length === 1));
});
