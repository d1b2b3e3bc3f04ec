import { assert, assertEquals } from "@std/assert";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { stampLast } from "../../../lib/ring/stamp.ts";
import type { RecordWrite } from "../../../lib/ring/step.ts";
import { MemoryStore } from "../../../lib/storage/memory/memory_store.ts";
import { flipBit, tombstone } from "../sample.ts";
import { testStore } from "../store_suite.ts";

testStore("MemoryStore", {
  open: ({ isLittle, quota, versions }) => {
    const bodies = new Map<string, Uint8Array>();
    let time = 0;
    const store = new MemoryStore(undefined, {
      bodies,
      now: () => time,
      ...(quota === undefined ? {} : { quota }),
      ...(versions === undefined ? {} : { versions }),
      ...(isLittle ? { bytesMax: 3.5 * inlineBytesMax } : {}),
    });
    return {
      store,
      advance: (milliseconds) => {
        time += milliseconds;
      },
      damageBody: (sha256) => flipBit(bodies.get(sha256)),
      loseBody: (sha256) => bodies.delete(sha256),
      [Symbol.dispose]: () => store.close(),
    };
  },
});

Deno.test("MemoryStore has the given id", () => {
  assertEquals(new MemoryStore("f".repeat(32)).id, "f".repeat(32));
});

Deno.test("MemoryStore reads only the records of a page: of the log, and of tombstones", () => {
  let reads = 0;
  const counted = (write: RecordWrite): RecordWrite => ({
    ...write,
    record: new Proxy(write.record, {
      get(record, key) {
        reads++;
        return Reflect.get(record, key);
      },
    }),
  });
  const [store, files, limit] = [new MemoryStore(), 2000, 5];
  store.write(Array.from({ length: files }, (_, i) => counted(tombstone(`${i}`, Date.now() + i))));
  reads = 0;
  const { next = "" } = store.history({ limit });
  assertEquals(store.history({ limit, before: next }).records.length, limit);
  assertEquals(store.collect({ limit, upTo: stampLast }), limit);
  assert(reads < files / 2, `${reads} fields were read`);
});
