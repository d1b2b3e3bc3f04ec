/** The table of waiting, without a disk or a clock. */
import { assertEquals } from "@std/assert";
import { chooseDue, type Observation, untilEvent } from "../../../../lib/features/mirror/wait/waiting.ts";

const facts = { size: 1, modified: 1, changed: 1 };

function saved(name: string, sha256 = name): Observation & { type: "ready" } {
  return { type: "ready", name, entry: { name, local: { sha256, modified: 1 } } };
}

function gone(name: string, at = 0): Observation {
  return { type: "gone", name, at, entry: { name, synced: { sha256: name, stamp: "1" } } };
}

function written(name: string): Observation {
  return { type: "unsettled", name, ms: 50, facts };
}

// deno-fmt-ignore
const cases: readonly (readonly [rule: string, names: Observation[], now: number, due: string[], nextMs: number])[] = [
  ["a save does not wait for a deletion", [saved("a"), gone("b")], 500, ["a"], 1500],
  ["a deletion is due after two seconds", [gone("a")], 2000, ["a"], untilEvent],
  ["a deletion waits for the next one", [gone("a"), gone("b", 1000)], 2000, [], 1000],
  ["a deletion does not wait for ever", [gone("a"), gone("b", 3000)], 4000, ["a"], 1000],
  ["a deletion waits for an unread file", [gone("a"), { type: "unread", name: "b", facts }], 9000, [], 0],
  ["a move is due at once", [gone("a"), saved("b", "a")], 0, ["b", "a"], 2000],
  ["a move waits for a deletion beside it", [gone("d/a"), gone("d/b"), saved("e/a", "d/a")], 0, [], 2000],
  ["a database waits for its log", [saved("x.db"), written("x.db-wal")], 0, [], 50],
  ["a new file waits for the renamed one of its name", [{ ...saved("log"), before: facts }, written("log.1")], 0, [], 50],
];

for (const [rule, names, now, due, nextMs] of cases) {
  Deno.test(rule, () => {
    const usual = { fileCount: 100, mayFindMore: false, isCrowded: false, hasRenamedFolder: false };
    const choice = chooseDue({ names, ...usual }, now);
    assertEquals([choice.entries.map(({ name }) => name), choice.nextMs], [due, nextMs]);
  });
}
