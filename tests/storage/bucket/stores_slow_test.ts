/** The client against stores that differ from Ceph, as their documentation says. */
import { assertEquals, assertRejects } from "@std/assert";
import { Bucket } from "../../../lib/storage/bucket/bucket.ts";
import { BucketError } from "../../../lib/storage/bucket/bucket_error.ts";
import type { Credentials } from "../../../lib/storage/bucket/bucket_types.ts";
import { testWithNet } from "../../support/permission.ts";
import { patience } from "./mock_store.ts";
import { startSampleStore, type StoreHabits } from "./sample_store.ts";

const mebibyte = 1024 ** 2;

interface Client extends Partial<Credentials> {
  readonly region?: string;
}

const stores: readonly (readonly [name: string, habits: StoreHabits, client?: Client])[] = [
  ["Amazon", {}],
  ["Ceph and DigitalOcean, which compare bare tags", { conditions: "bare" }],
  ["Cloudflare, with tags in quotes and small pages", { conditions: "quoted", pageMax: 1000 }],
  ["Backblaze, without conditions", { conditions: "refused" }],
  ["an older store, which ignores conditions", { conditions: "ignored" }],
  ["Amazon with Object Lock, which wants checksums", { needsChecksum: true }],
  ["Amazon with keys for encryption, whose tags are no hashes", { isEncrypted: true }],
  ["Amazon with a temporary key", { sessionToken: "token" }, { sessionToken: "token" }],
  ["a store that does not tell its region", { region: "garage" }, { region: "garage" }],
];

async function* bytesOf(content: string | Uint8Array): AsyncGenerator<Uint8Array> {
  yield typeof content === "string" ? new TextEncoder().encode(content) : content;
}

for (const [name, habits, { region, ...credentials } = {}] of stores) {
  testWithNet(`objects are written, replaced, listed and deleted: ${name}`, async () => {
    await using store = await startSampleStore(habits);
    const endpoint = new URL(`http://127.0.0.1:${store.port}`);
    const bucket = new Bucket(
      { endpoint, bucket: "films", prefix: "", region },
      { accessKey: "me", secretKey: "secret", ...credentials },
      { partBytes: 5 * mebibyte, patience },
    );
    const isConflict = async (write: () => Promise<unknown>) => {
      const error = await assertRejects(write, BucketError);
      assertEquals(error instanceof BucketError && error.kind, "conflict");
    };
    try {
      for (const content of ["text", new Uint8Array(6 * mebibyte)]) {
        const first = await bucket.put("a b", bytesOf(content), { ifNoneMatch: "*" });
        const { etag } = await bucket.put("a b", bytesOf(content), { ifMatch: first.etag });
        assertEquals((await bucket.head("a b"))?.etag, etag);
        await bucket.copy("a b", "copy");
        assertEquals((await bucket.head("copy"))?.size, content.length);
        // For a small file, the caller has looked at the object before (`mounted_folder.ts`).
        if (habits.conditions !== "ignored" || content !== "text") {
          await isConflict(() => bucket.put("a b", bytesOf(content), { ifMatch: "other" }));
          await isConflict(() => bucket.put("a b", bytesOf(content), { ifNoneMatch: "*" }));
        }
        await isConflict(() => bucket.delete("a b", { ifMatch: "other" }));
        const { objects } = await bucket.list({ max: 1001 });
        assertEquals(objects.map(({ key }) => key), ["a b", "copy"]);
        await bucket.delete("a b", { ifMatch: etag });
        await bucket.delete("copy");
      }
      assertEquals(store.keys, []);
    } finally {
      bucket.close();
    }
  });
}
