/** The problems of mirrors and backups: how many there are, how they are dismissed, and their reasons. */
import { assertEquals } from "@std/assert";
import type { ListedMirror } from "../../lib/protocol/internal_files/mirror_list.ts";
import { withoutDismissed } from "../../lib/status/folder_problems.ts";
import { explainBackup } from "../../lib/status/reasons.ts";
import { healthWith } from "./seen_servers.ts";

const dayMs = 86_400_000;
const now = 30 * dayMs;

function away(path: string, fields: Partial<ListedMirror> = {}): ListedMirror {
  return {
    machine: "laptop",
    path,
    folder: "",
    state: "away",
    waiting: 0,
    stuck: [],
    stuckCount: 0,
    seenAt: 0,
    ...fields,
  };
}

Deno.test("a laptop on holiday is one problem, and one dismissal ends just the mirrors that it names", () => {
  const mirrors = [
    away("/a"),
    away("/b"),
    away("/c", { seenAt: 5 }),
    away("/later", { seenAt: 29 * dayMs }),
    away("/other", { machine: "desktop", seenAt: 9 }),
  ];
  const { problems } = healthWith({ a: {} }, { mirrors, now });
  assertEquals(problems.map(({ names }) => names), [["/a", "/b", "/c"], ["/other"]]);
  const left = withoutDismissed({ mirrors, backups: [] }, { now, isDismissed: (id) => id === problems[0]?.id });
  assertEquals(left.mirrors, mirrors.slice(3));
});

Deno.test("a dismissal under the host name still counts for a computer with another name", () => {
  const backup = { machine: "laptop", path: "/b", triedAt: 0, doneAt: 0, periodMs: dayMs };
  const listOf = (fields = {}) => ({ mirrors: [away("/a", fields)], backups: [{ ...backup, ...fields }], now });
  const ids = healthWith({ a: {} }, listOf()).problems.map(({ id }) => id);
  const { problems } = healthWith({ a: {} }, { ...listOf({ computer: "ada" }), isDismissed: (id) => ids.includes(id) });
  assertEquals([ids.length, problems], [2, []]);
});

Deno.test("the reason of an alarm names no file and no folder", () => {
  const reasons = {
    '2 of its files could not be saved: Cannot write "/mnt/tax.pdf": no space left on device':
      "No space is left on its disk. ",
    'Cannot use "/mnt/usb/ring": it was on a disk at "/mnt/usb", which is not mounted now': "Its disk is not mounted. ",
    'Cannot read "no space left.txt": permission denied': "The system says: permission denied. ",
    "The backup stays as it is: it would delete 90 files: ring restore / --from taxes":
      "It would delete most of its files. ",
    'The disk with "/mnt/usb" is full': "No space is left on its disk. ",
    'No room for "tax.pdf"': "No space is left on its disk. ",
    "Cannot save the state of the mirror: its disk is full, or has failed": "No space is left on its disk. ",
    'Cannot put "tax.pdf": there is no room left on this server\'s disk': "The ring is out of disk space. ",
    "cannot mount /mnt/usb": "Its disk is not mounted. ",
    "the NAS is switched off": "The reason: the NAS is switched off. ",
    "tax.pdf is in the way": "",
  };
  for (const [failure, reason] of Object.entries(reasons)) assertEquals(explainBackup(failure), reason);
});
