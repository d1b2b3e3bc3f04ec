/**
 * Mounted folders in stores that differ from Amazon S3: in their mocks, or with `.ci/stores` in the real ones.
 */
import { assertEquals, assertMatch } from "@std/assert";
import type { StoreHabits } from "../../../lib/protocol/requests.ts";
import { listKeys } from "../../../lib/features/buckets/key_order.ts";
import { Random } from "../../../lib/simulator/random.ts";
import { Bucket } from "../../../lib/storage/bucket/bucket.ts";
import { type StoreName, storeNames } from "../../storage/bucket/real_stores.ts";
import { startSampleStore, type StoreHabits as MockHabits } from "../../storage/bucket/sample_store.ts";
import { testWithNet } from "../../support/permission.ts";
import { textsIn } from "../s3/s3_ring.ts";
import { type Mounted, realStore, s3In, s3Of, type TestStore, withMount } from "./mounted_ring.ts";

const stores: Record<StoreName, { mock: MockHabits; found: StoreHabits }> = {
  Garage: {
    mock: { conditions: "ignored" },
    found: { checksConditions: false, listsInOrder: true, hasFlatKeys: true },
  },
  SeaweedFS: {
    mock: { folders: "SeaweedFS" },
    found: { checksConditions: true, listsInOrder: false, hasFlatKeys: false },
  },
  MinIO: { mock: { folders: "MinIO" }, found: { checksConditions: true, listsInOrder: true, hasFlatKeys: false } },
};

async function startMock(habits: MockHabits): Promise<TestStore> {
  const key = { accessKey: "me", secretKey: "secret", prefix: "" };
  return Object.assign(await startSampleStore(habits), key);
}

/** The mocks, or the real store. */
const tested = (realStore === undefined ? storeNames : [realStore.name]).map((name) => ({
  name,
  habits: stores[name].found,
  open: realStore === undefined ? () => startMock(stores[name].mock) : undefined,
}));

async function namesIn({ client }: Mounted): Promise<readonly string[]> {
  return (await Array.fromAsync(client.list("films/"))).map(({ name }) => name);
}

for (const { name, habits, open } of tested) {
  testWithNet(`a store's habits are found, and one of many creators wins: ${name}`, () =>
    withMount(async (mounted) => {
      assertEquals(await mounted.client.testStore("films/"), habits);
      assertEquals(await namesIn(mounted), []);
      const answers = await Promise.all(
        [10, 10, 10, 10, 100_000, 100_000].map((size, index) =>
          mounted.ask("films/a", {
            method: "PUT",
            body: String(index).repeat(size),
            headers: { "If-None-Match": "*" },
            server: habits.checksConditions ? index % 2 : 0,
          })
        ),
      );
      assertEquals(answers.map(({ status }) => status).sort(), [201, 412, 412, 412, 412, 412]);
    }, open));

  testWithNet(`no file hides a folder, and a folder is no file: ${name}`, () =>
    withMount(async (mounted) => {
      const { hasFlatKeys } = habits;
      const { ask, ring } = mounted;
      const s3 = s3Of(ring);
      await ask("films/trip/a.jpg", { method: "PUT", body: "photo" });
      assertEquals((await ask("films/trip", { redirect: "manual" })).status, 308);
      assertEquals((await s3("/films/trip")).status, 404);
      assertEquals((await s3({ target: "/films/trip", headers: { range: "bytes=0-1" } })).status, 404);
      const statuses = [
        (await ask("films/trip", { method: "PUT", body: "note" })).status,
        (await s3({ method: "PUT", target: "/films/trip/a.jpg/b", body: "b" })).status,
        (await s3({ method: "PUT", target: "/films/trip//a.jpg", body: "other" })).status,
      ];
      assertEquals(statuses, hasFlatKeys ? [201, 200, 200] : [409, 409, 400]);
      assertEquals((await ask("films/trip/a.jpg")).text, "photo");
      assertEquals((await namesIn(mounted)).length, hasFlatKeys ? 4 : 1);
      if (hasFlatKeys) return;
      const target = `/films/${"a".repeat(300)}`;
      assertEquals((await s3({ method: "PUT", target, body: "a" })).status, 400);
      assertEquals((await s3(target)).status, 404);
    }, open));

  testWithNet(`lists in pages have each key once, in the order of bytes: ${name}`, () =>
    withMount(async (mounted) => {
      const { store, ring } = mounted;
      const keys = [...["2018", "2019 b/c", "2019-summer.txt", "2019-summer/a", "2019-summer/b", "2019.txt"], ...[
        "2019/a-b/c",
        "2019/a.b",
        "2019/a/b",
        "2019/a/c",
        "2019/b",
        "20190",
        "2019a",
        "z/z/z",
      ]];
      const target = (key: string) => `/films/${encodeURI(key)}`;
      for (const key of keys) {
        await s3In(store)({ method: "PUT", target: target(key), body: "a" });
      }
      assertEquals(await namesIn(mounted), keys.map((key) => `films/${key}`));
      const found: string[] = [];
      for (let token: string | undefined = ""; token !== undefined;) {
        const page = await s3Of(ring)(`/films?list-type=2&max-keys=2&continuation-token=${token}`);
        found.push(...textsIn(page, "Key"));
        [token] = textsIn(page, "NextContinuationToken");
      }
      assertEquals(found, keys);

      const endpoint = new URL(`http://127.0.0.1:${store.port}`);
      using stack = new DisposableStack();
      const bucket = new Bucket({ endpoint, bucket: "films", prefix: store.prefix }, store);
      stack.defer(() => bucket.close());
      const starts = keys.flatMap((key) => [...key].map((_, end) => key.slice(0, end + 1)));
      const random = new Random("lists");
      for (let round = 0; round < (realStore === undefined ? 40 : 400); round++) {
        const after = random.chance(0.2) ? "" : random.pick(starts) ?? "";
        const prefix = random.pick(["", "", "2019", "2019/", "2019/a", "2019-"]) ?? "";
        const query = { after, prefix, limit: random.between(1, 5), delimiter: random.pick(["/", undefined]) };
        const groupOf = (key: string) => {
          const end = query.delimiter === undefined ? -1 : key.indexOf("/", prefix.length);
          return end === -1 ? key : key.slice(0, end + 1);
        };
        const expected = new Set(keys.filter((key) => key.startsWith(prefix)).map(groupOf));
        const listed = await listKeys((options) => bucket.list(options), { ...query, habits });
        // A store may repeat the group in which a list continues.
        const isNew = (key: string) => key > after;
        const fresh = listed.map(({ key }) => key).filter(isNew);
        assertEquals(
          fresh,
          [...expected].filter(isNew).slice(0, query.limit - listed.length + fresh.length),
          JSON.stringify(query),
        );
      }
    }, open));
}

testWithNet(
  "a key that may only read mounts a folder, and its writes are refused for good",
  () =>
    withMount(async ({ ring, client }) => {
      assertEquals(await client.testStore("films/"), undefined);
      const answer = await s3Of(ring)({ method: "PUT", target: "/films/a", body: "a" });
      assertEquals(answer.status, 403);
      assertMatch(answer.text, /may not do this in the bucket/);
    }, () => startMock({ isReadOnly: true })),
);
