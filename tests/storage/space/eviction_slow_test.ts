/** A store on a full disk gives up leftovers first, and versions only for a write that then fits. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { randomBytes } from "node:crypto";
import { openSqlite } from "../../../lib/runtime/system/sqlite.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { stagingFolder } from "../../../lib/ring/file_record.ts";
import { RecordWriter } from "../../../lib/storage/database/record_writer.ts";
import { fullError } from "../../../lib/storage/system/disk_error.ts";
import type { DiskStore } from "../../../lib/storage/disk/disk_store.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import { type NewBody, StoreFullError } from "../../../lib/storage/store.ts";
import { replaceMethod } from "../../server/double.ts";
import { nextStamp, put, remove } from "../deltas/large_versions.ts";
import { testInDirectory, visit } from "../in_directory.ts";
import { inline, recordOf, stampAt } from "../sample.ts";
import { SmallDisk } from "../small_disk.ts";

const kB = 1000;

/** Stores a deleted thesis of a few bytes, and then four deleted photos of 400 kB. */
async function makeHistory(store: DiskStore): Promise<void> {
  store.write([inline("thesis", { stamp: nextStamp(), body: randomBytes(19) })]);
  await remove(store, "thesis");
  for (const name of ["photo1", "photo2", "photo3", "photo4"]) {
    await put(store, name, randomBytes(400 * kB));
    await remove(store, name);
  }
}

const history = ["photo1", "photo2", "photo3", "photo4", "thesis"];

function keptIn(store: DiskStore): string[] {
  return store.versions({ limit: 99 }).filter(({ deleted, name }) => !deleted && !name.startsWith(stagingFolder)).map((
    { name },
  ) => name);
}

/** Writes a body in chunks, and returns it. */
async function send(store: DiskStore, bytes: number, body: NewBody = { size: bytes }) {
  const [writer, content] = [store.createBody(body), randomBytes(bytes)];
  for (let at = 0; at < bytes; at += 100 * kB) {
    await writer.write(content.subarray(at, at + 100 * kB));
  }
  await writer.commit();
  return content;
}

const refused: Record<string, (store: DiskStore) => Promise<unknown>> = {
  "is larger than the disk": (store) => send(store, 3000 * kB),
  "belongs to a deploy that is larger than the disk": (store) =>
    send(store, 600 * kB, { size: 600 * kB, following: 2000 * kB }),
  "would fit only if a renamed file had left a second copy": async (store) => {
    const [film] = store.scan({ limit: 1, tombstones: false });
    assert(film !== undefined);
    store.write([{ record: { ...film, name: "renamed", stamp: stampAt(nextStamp()) } }]);
    await remove(store, film.name);
    await send(store, 2500 * kB);
  },
};

for (const isReported of [true, false]) {
  const disk = isReported ? "a full disk" : "a quota that the disk does not report";
  for (const [what, upload] of Object.entries(refused)) {
    testInDirectory(
      `with ${disk}, an upload costs no version if it ${what}`,
      (directory) =>
        visit(directory, async (store) => {
          await put(store, "film", randomBytes(1500 * kB));
          await makeHistory(store);
          const isRename = what.includes("renamed");
          using _ = new SmallDisk(directory, { freeBytes: 300 * kB, isReported: isReported && !isRename });
          await assertRejects(() => upload(store), StoreFullError);
          assertEquals(keptIn(store).filter((name) => name !== "film"), history);
          assertEquals([store.removals.countOf("room").versions, store.isFull], [0, false]);
        }),
    );
  }
}

const openEnded: Record<string, (store: DiskStore, bytes: number) => Promise<unknown>> = {
  "without a size": (store, bytes) => send(store, bytes, {}),
  async "in parts"(store, bytes) {
    for (let n = 0; n < bytes / (100 * kB); n++) {
      const body = await send(store, 100 * kB, { size: 100 * kB, isInParts: true });
      store.write([{ record: recordOf(`${internalNames.parts}1/${n}`, { stamp: nextStamp(), body }) }]);
    }
  },
};

for (const [how, upload] of Object.entries(openEnded)) {
  for (const [bytes, fits, dumps] of [[600, true, 2], [1500, false, 1], [9000, false, 1]] as const) {
    testInDirectory(
      `an upload ${how} of ${bytes} kB takes older versions, and no last copy`,
      (directory) =>
        visit(directory, async (store) => {
          await makeHistory(store);
          for (let night = 0; night < 4; night++) await put(store, "dump", randomBytes(400 * kB));
          using _ = new SmallDisk(directory, { freeBytes: 300 * kB, isReported: true });
          if (fits) await upload(store, bytes * kB);
          else await assertRejects(() => upload(store, bytes * kB), StoreFullError);
          assertEquals(keptIn(store), [...Array(dumps).fill("dump"), ...history]);
        }),
    );
  }
}

testInDirectory(
  "a write on a disk that is 96 % full takes one deleted file, and a rename none",
  (directory) =>
    visit(directory, async (store) => {
      await put(store, "old name", randomBytes(400 * kB));
      const [film] = store.scan({ limit: 1, tombstones: false });
      assert(film !== undefined);
      using _ = new SmallDisk(directory, { freeBytes: 4000 * kB, bytesInAll: 100_000 * kB, isReported: true });
      store.write([{ record: { ...film, name: "new name", stamp: stampAt(nextStamp()) } }]);
      await remove(store, film.name);
      for (const name of ["photo1", "photo2", "photo3"]) await put(store, name, randomBytes(400 * kB));
      for (const name of ["photo1", "photo2", "photo3"]) await remove(store, name);
      assertEquals(keptIn(store), ["old name", "photo1", "photo2", "photo3"]);
      assert(store.storedVersionBytes < 1210 * kB && store.versionBytes > 1600 * kB);
      for (let n = 0; n < 30; n++) {
        store.write([inline(`note ${n}`, { stamp: nextStamp(), body: randomBytes(9 * kB) })]);
      }
      assertEquals(keptIn(store), ["old name", "photo2", "photo3"]);
    }),
);

testInDirectory(
  "an upload drops only as many versions as it needs, and spares a tiny older one",
  (directory) =>
    visit(directory, async (store) => {
      await makeHistory(store);
      using _ = new SmallDisk(directory, { freeBytes: 300 * kB, isReported: true });
      await send(store, 900 * kB);
      assertEquals(keptIn(store), ["photo3", "photo4", "thesis"]);
      const { versions, bytes } = store.removals.countOf("room");
      assertEquals([versions, bytes], [2, 800 * kB]);
    }),
);

testInDirectory(
  "parts of interrupted uploads and small pictures go before any version",
  (directory) =>
    visit(directory, async (store) => {
      await makeHistory(store);
      const [{ sha256 = "" } = {}] = store.versions({ name: "photo1", limit: 1 });
      assert(store.thumbnails.put(sha256, { size: "screen", thumbnail: randomBytes(200 * kB) }));
      const part = store.createBody({ size: 2000 * kB });
      await part.write(randomBytes(800 * kB));
      part.isInterrupted = true;
      using _ = new SmallDisk(directory, { freeBytes: 0, isReported: true });
      await send(store, 900 * kB);
      assertEquals([part.isClosed, store.thumbnails.get(sha256, "screen")], [true, undefined]);
      assertEquals(keptIn(store), history);
    }),
);

testInDirectory(
  "of two uploads that do not fit together, the first that finds the disk full drops nothing",
  (directory) =>
    visit(directory, async (store) => {
      await makeHistory(store);
      using _ = new SmallDisk(directory, { freeBytes: 300 * kB, isReported: true });
      const other = store.createBody({ size: 1200 * kB });
      await assertRejects(() => send(store, 1200 * kB), StoreFullError);
      assertEquals(keptIn(store), history);
      await other.write(randomBytes(1200 * kB));
      await other.commit();
    }),
);

const unfinished: Record<string, (store: DiskStore) => Promise<unknown>> = {
  "an upload that is under way": (store) => store.createBody({}).write(randomBytes(1900 * kB)),
  "the staged file of a deploy": (store) => put(store, `${stagingFolder}1`, randomBytes(1900 * kB)),
  "the part of an upload of S3": (store) => put(store, `${internalNames.parts}1/1`, randomBytes(1900 * kB)),
};

for (const [what, begin] of Object.entries(unfinished)) {
  testInDirectory(`${what} takes no room from versions, also if a file is written meanwhile`, async (directory) => {
    let date = Date.now();
    const store = openDiskStore(directory, { versions: { date: () => date } });
    try {
      await makeHistory(store);
      using _ = new SmallDisk(directory, { freeBytes: 2000 * kB, isReported: true });
      await begin(store);
      // The room is measured again.
      date += 2000;
      store.write([inline("note", { stamp: nextStamp(), body: randomBytes(10) })]);
      assertEquals(keptIn(store), history);
    } finally {
      store.close();
    }
  });
}

testInDirectory(
  "a disk that another program fills costs no version until a file is written",
  (directory) =>
    visit(directory, async (store) => {
      await makeHistory(store);
      using _ = new SmallDisk(directory, { freeBytes: 0, isReported: true });
      assertEquals(
        [store.isFull, store.lacksSpaceFor("a", 10), store.canHold({ size: 900 * kB })],
        [false, undefined, true],
      );
      await store.scrub("", 99);
      assertEquals(keptIn(store), history);
    }),
);

for (const isOlderRelease of [false, true]) {
  const what = isOlderRelease ? "all files if an older release has dropped more" : "only its own file";
  testInDirectory(`after a restart, a dropped version is a gap of ${what}`, async (directory) => {
    let ended = 0;
    await visit(directory, async (store) => {
      store.keepVersions([], { until: 0 });
      await makeHistory(store);
      using _ = new SmallDisk(directory, { freeBytes: 0, isReported: true });
      await send(store, 300 * kB);
      ended = store.versionsFrom;
    });
    if (isOlderRelease) {
      using database = openSqlite(`${directory}/ring.db`);
      database.exec("UPDATE server SET versions_from = versions_from + 1");
    }
    await visit(directory, (store) => {
      assertEquals(["photo1", "other"].map((name) => store.retention.mayLack(ended, name)), [true, isOlderRelease]);
    });
  });
}

testInDirectory("a store without any disk space refuses no record that it has", async (directory) => {
  const [stored, other] = [inline("stored", { body: randomBytes(19) }), inline("other", { body: randomBytes(19) })];
  await visit(directory, (store) => {
    store.write([stored]);
    using _ = replaceMethod(RecordWriter.prototype, "write", () => () => {
      throw fullError("write records");
    });
    assertEquals(store.write([{ record: stored.record }, other]).map(({ outcome }) => outcome), ["superseded", "full"]);
  });
});
