/** The mirrors that a restore names. */
import { assertEquals } from "@std/assert";
import { isStuckAt } from "../../../lib/cli/history/stuck_mirrors.ts";
import { folderGoneFields, type ListedMirror } from "../../../lib/protocol/internal_files/mirror_list.ts";

Deno.test("a restore names only a mirror that may be stuck with the restored files", () => {
  const stuck = [{ name: "2026/a.jpg", reason: "no room" }];
  const mirror = { machine: "laptop", path: "/p", folder: "Pictures/", seenAt: 0, waiting: 0, stuck, stuckCount: 1 };
  const cases: readonly [string, Partial<ListedMirror>, boolean][] = [
    ["/", {}, true],
    ["Pictures", { state: "away" }, true],
    ["Pictures/2026/a.jpg", {}, true],
    ["2026/", { folder: "" }, true],
    ["Pictures/2025/", { stuckCount: 17 }, true],
    ["Pictures/2025/", { state: "away", waiting: 5 }, true],
    ["Pictures/2025/", {}, false],
    ["Pictures2/", { stuckCount: 17 }, false],
    ["/", { busyCount: 1 }, false],
    ["/", folderGoneFields(0), false],
    ["/", { state: "away", stuck: [], stuckCount: 0 }, false],
  ];
  for (const [name, fields, isNamed] of cases) {
    assertEquals(isStuckAt({ ...mirror, state: "stuck", ...fields }, name), isNamed, JSON.stringify([name, fields]));
  }
});
