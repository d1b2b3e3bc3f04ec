/** The log of a store on disk: what it holds, its limits, and how much of it an undo reads. */
import { assert, assertEquals } from "@std/assert";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import { ImpliedCommands } from "../../../lib/files/client_changes.ts";
import { History } from "../../../lib/files/history/history.ts";
import { commandId } from "../../../lib/protocol/records/command_id.ts";
import { encodeMore } from "../../../lib/protocol/records/facts.ts";
import type { RecordWrite } from "../../../lib/ring/step.ts";
import type { DiskStore } from "../../../lib/storage/disk/disk_store.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import {
  bytesOfVersion,
  logEntriesMax,
  logSpace,
  type VersionOptions,
  versionsMax,
} from "../../../lib/storage/versions/version_rules.ts";
import { countCalls } from "../../support/longest_turn.ts";
import { changeOf } from "../change_suite.ts";
import { testInDirectory } from "../in_directory.ts";
import { bytesOf, inline, tombstone } from "../sample.ts";

const now = Date.now() + 1000;
const by = "10.0.0.7";

/** A write of a command, `ms` milliseconds from now. */
function put(name: string, { ms, command, size = 0 }: { ms: number; command: string; size?: number }): RecordWrite {
  const write = inline(name, { stamp: now + ms, body: bytesOf(size, ms) });
  return { ...write, record: { ...write.record, more: encodeMore({ by, command, what: "put" }) } };
}

/** Changes `count` files at one moment, and returns the ID of the command. */
function change(store: DiskStore, { ms, count }: { ms: number; count: number }): string {
  const command = commandId(now + ms);
  const records = Array.from({ length: count }, (_, n) => put(`${ms}/${n}`, { ms, command }).record);
  store.write([changeOf(records)]);
  while (store.applyChange());
  return command;
}

/** Runs `body` with the store, and returns the size of its log afterwards. */
async function use(
  { directory, ...versions }: VersionOptions & { directory: string },
  body: (store: DiskStore, history: History) => unknown,
): Promise<{ entries: number; bytes: number }> {
  const store = openDiskStore(directory, { versions });
  try {
    await body(store, new History((read) => read(store)));
  } finally {
    store.close();
  }
  using database = openSqlite(`${directory}/ring.db`);
  const { entries, bytes } =
    database.prepare("SELECT count(*) AS entries, total(length(stamp || name)) AS bytes FROM log WHERE name <> ''")
      .get() ?? {};
  return { entries: Number(entries), bytes: Number(bytes) };
}

testInDirectory("a file that is written every 9 s is one command in the log", async (directory) => {
  const { entries } = await use({ directory }, async (store, history) => {
    const implied = new ImpliedCommands();
    store.write(Array.from({ length: 1000 }, (_, n) => {
      const ms = 9000 * n;
      return put("kitchen.json", { ms, size: 8, command: implied.idFor({ by }, now + ms) });
    }));
    assertEquals((await history.log({})).commands.length, 1);
  });
  assert(entries <= versionsMax + 1, `${entries} entries`);
});

testInDirectory("a write that leaves no version leaves no entry in the log", async (directory) => {
  const store = openDiskStore(directory, { quota: { bytesMax: 1000 } });
  // Versions of this file are larger than their room.
  for (let n = 0; n < 50; n++) {
    store.write([inline("a", { stamp: now + n, body: bytesOf(990, n) })]);
  }
  assertEquals(store.versions({ name: "a", limit: 9 }), []);
  store.close();
  assertEquals((await use({ directory }, () => {})).entries, 1);
});

for (
  const { what, name, logSpace } of [
    { what: "entries", name: "a", logSpace: { entries: 100, bytes: Infinity } },
    { what: "bytes", name: "é".repeat(300), logSpace: { entries: Infinity, bytes: 50_000 } },
  ]
) {
  testInDirectory(`the log keeps to its limit in ${what}, also after a restart`, async (directory) => {
    for (const start of [0, 1000]) {
      const size = await use({ directory, logSpace }, async (store) => {
        await store.scrub("", 1);
        for (let ms = start; ms < start + 300; ms += 2) {
          store.write([put(name + ms, { ms, command: commandId(now) }), tombstone(name + ms, now + ms + 1)]);
        }
        assertEquals(store.history({ limit: 1 }).records[0]?.name, name + (start + 298));
        assertEquals(store.versions({ name: `${name}0`, limit: 9 }).length, 1, "versions stay");
      });
      assert(size.entries <= logSpace.entries && size.bytes <= logSpace.bytes, JSON.stringify(size));
      assert(size.entries > 50, JSON.stringify(size));
    }
  });
}

Deno.test("the log may take a tenth of the disk, and 1 MiB of a full one", () => {
  assertEquals(logSpace({ quota: 1, diskBytes: 2e9, freeBytes: 8e8, fileBytes: 1e8 }, 1e8), {
    entries: logEntriesMax,
    bytes: 1e8,
  });
  assertEquals(logSpace({ quota: Infinity, diskBytes: 2e9, freeBytes: 0, fileBytes: 0 }, 0).bytes, 1024 * 1024);
});

testInDirectory("a command that the log has only in part is not undone", async (directory) => {
  const options = { directory, logSpace: { entries: 100, bytes: Infinity } };
  const [long, last] = [commandId(now), commandId(now + 5000)];
  await use(options, (store) => {
    for (let ms = 0; ms < 150; ms++) store.write([put(`${ms}`, { ms, command: long })]);
    store.write([put("last", { ms: 5000, command: last })]);
  });
  await use(options, async (store, history) => {
    await store.scrub("", 1);
    const { status, code, args } = await history.planUndo({ undo: long, after: "" }, by);
    assertEquals([status, code, args?.id], [410, "logCut", long]);
    assertEquals((await history.planUndo({ undo: last, after: "" }, by)).steps.length, 1);
  });
});

testInDirectory("a change leaves the log as a whole", async (directory) => {
  await use({ directory, logSpace: { entries: 1000, bytes: Infinity } }, async (store, history) => {
    change(store, { ms: 0, count: 900 });
    change(store, { ms: 5000, count: 200 });
    assertEquals((await history.log({})).commands.map(({ put }) => put), [200]);
  });
});

testInDirectory("an undo reads only one page of the changes of others", async (directory) => {
  await use({ directory }, async (store, history) => {
    change(store, { ms: 0, count: 2500 });
    const undo = change(store, { ms: 1000, count: 3 });
    change(store, { ms: 2000, count: 2500 });
    let pages = 0;
    countCalls(store, "history", () => pages++);
    assertEquals((await history.planUndo({ undo, after: "" }, by)).steps.length, 3);
    assert(pages <= 6, `${pages} pages`);
  });
});

testInDirectory("versions with long names count, also those of an older release", async (directory) => {
  const name = "x".repeat(1000);
  const bytes = bytesOfVersion({ name, size: 0 });
  assert(bytes > 5000, `${bytes} bytes`);
  await use({ directory }, (store) => {
    store.write([put(name, { ms: 0, command: commandId(now) }), tombstone(name, now + 1)]);
  });
  {
    using database = openSqlite(`${directory}/ring.db`);
    database.exec("UPDATE server SET version_bytes = 256");
  }
  await use({ directory }, async (store) => {
    assertEquals(await store.scrub("", 100), { damaged: [], totalsRepaired: false });
    assert(store.versionBytes >= bytes);
  });
});
