/** Objects whose keys no file can have, or that have another form of Unicode, for all programs. */
import { assertEquals } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { indexNameOf, legacyNameOf } from "../../../lib/protocol/records/object_key.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { Ring } from "../../server/ring.ts";
import { testWithNet } from "../../support/permission.ts";
import { ask } from "../../web/exchange.ts";
import { clientOf, portOf, secretKey, startS3Ring, textsIn } from "./s3_ring.ts";

/** Keys, and the names of their files, in the order of the keys. */
const odd = [
  ["../up", "．．/up"],
  ["/top", "／/top"],
  ["2026//b.txt", "2026/／/b.txt"],
  ["2026/a.txt", "2026/a.txt"],
  ["Mu\u0308ller.txt", "Müller.txt"],
  ["a\\b", "a＼b"],
  ["bell\x07", "bell␇"],
  ["full/", "full/／"],
] as const;
const keys = odd.map(([key]) => key);

function targetOf(key: string, bucket = "data"): string {
  return `/${bucket}/${key.split("/").map(encodeURIComponent).join("/")}`;
}

/** Starts a ring with all these objects. */
async function withObjects(
  act: (
    parts: {
      readonly ring: Ring;
      readonly client: RingClient;
      readonly s3: ReturnType<typeof clientOf>;
      readonly list: (query?: string) => Promise<string[]>;
    },
  ) => Promise<void>,
): Promise<void> {
  await using ring = await startS3Ring({ size: 2, web: { listing: true } });
  const s3 = clientOf(ring);
  const secret = new Secret(secretKey);
  const client = await RingClient.connect(ring.server(1).address, { timeoutMs: 20_000, secret });
  const list = async (query = "") => {
    const listed = await clientOf(ring, 1)(`/data?list-type=2&encoding-type=url${query}`);
    return textsIn(listed, "Key").map(decodeURIComponent);
  };
  try {
    assertEquals((await s3({ method: "PUT", target: "/data" })).status, 200);
    for (const key of keys) {
      const put = await s3({ method: "PUT", target: targetOf(key), body: key });
      assertEquals(put.status, 200, key);
    }
    await act({ ring, client, s3, list });
  } finally {
    client.close();
  }
}

async function namesOf(client: RingClient): Promise<string[]> {
  const records = await Array.fromAsync(client.list("data/"));
  return records.map(({ name }) => name.slice("data/".length)).sort();
}

async function textOf(client: RingClient, name: string): Promise<string> {
  const { body } = await client.get(name);
  return await new Response(ReadableStream.from(body)).text();
}

testWithNet(
  "each object is an ordinary file, which is deleted and comes back like others",
  () =>
    withObjects(async ({ ring, client, s3, list }) => {
      assertEquals(await list(), keys);
      assertEquals(await namesOf(client), odd.map(([, name]) => name).sort());
      const files = new Map<string, string>();
      for (const [key, name] of odd) {
        const text = await textOf(client, `data/${name}`);
        assertEquals(text, key);
        files.set(`data/${name}`, text);
        await client.delete(`data/${name}`);
        assertEquals((await s3(targetOf(key))).status, 404, key);
      }
      assertEquals(await list(), []);
      const index = await Array.fromAsync(client.list(internalNames.objectIndex));
      assertEquals(index, []);
      // A backup has no metadata of S3, and so no decomposed names.
      for (const [name, text] of files) {
        const body = new TextEncoder().encode(text);
        await client.put(name, { size: body.length, body });
      }
      assertEquals(await list(), keys.map((key) => key.normalize()));
      for (const key of keys) {
        assertEquals((await clientOf(ring, 1)(targetOf(key))).text, key);
      }
    }),
);

testWithNet("a change of many files, and its undo, keep the keys", () =>
  withObjects(async ({ client, list }) => {
    const records = await Array.fromAsync(client.list("data/"));
    await client.change(records.map(({ name, stamp }) => ({ name, replaces: stamp })));
    assertEquals(await list(), []);
    const deleted = records.map(({ name, sha256, size, contentType, more }) => ({
      name,
      sha256,
      size,
      contentType,
      replaces: "" as const,
      ...(more !== undefined && { more }),
    }));
    await client.change(deleted);
    assertEquals(await list(), keys);
  }));

testWithNet(
  "versions, copies and deletions of many objects have the same keys",
  () =>
    withObjects(async ({ s3, list }) => {
      for (const key of keys) {
        await s3({ method: "PUT", target: targetOf(key), body: `${key} 2` });
        const headers = { "x-amz-copy-source": encodeURIComponent(`data/${key}`) };
        const copied = await s3({ method: "PUT", target: targetOf(`copy/${key}`), headers });
        assertEquals(copied.status, 200, key);
        assertEquals((await s3(targetOf(`copy/${key}`))).text, `${key} 2`);
      }
      assertEquals(await list("&prefix=copy%2F"), keys.map((key) => `copy/${key}`));
      const escape = (key: string) => key.replace("\x07", "&#7;");
      const objects = keys.filter((key) => !key.includes("\x07")).map((key) =>
        `<Object><Key>${escape(key)}</Key></Object>`
      );
      const body = `<Delete>${objects.join("")}</Delete>`;
      assertEquals((await s3({ method: "POST", target: "/data?delete", body })).status, 200);
      await s3({ method: "DELETE", target: targetOf("bell\x07") });
      assertEquals((await list()).filter((key) => !key.startsWith("copy/")), []);
      for (const max of [1, 1000]) {
        const found = new Map<string, string[]>();
        for (let query = "", pages = 0; pages < 100; pages++) {
          const page = await s3(`/data?versions&encoding-type=url&max-keys=${max}${query}`);
          const listed = textsIn(page, "Key").map(decodeURIComponent);
          for (const [at, id] of textsIn(page, "VersionId").entries()) {
            const key = listed[at] ?? "";
            found.set(key, [...found.get(key) ?? [], id]);
          }
          if (textsIn(page, "IsTruncated")[0] !== "true") break;
          const [key = ""] = textsIn(page, "NextKeyMarker").map(decodeURIComponent);
          const [id] = textsIn(page, "NextVersionIdMarker");
          query = `&key-marker=${encodeURIComponent(key)}&version-id-marker=${id}`;
        }
        for (const key of keys) {
          const [, , first = ""] = found.get(key) ?? [];
          assertEquals(found.get(key)?.length, 3, `${key} ${max}`);
          assertEquals((await s3(`${targetOf(key)}?versionId=${first}`)).text, key);
        }
        assertEquals(found.size, 2 * keys.length);
      }
    }),
);

testWithNet("an object without content whose key ends with a slash is a folder for WebDAV", async () => {
  await using ring = await startS3Ring({ web: { listing: true } });
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/data" });
  const dav = async (method: string, path: string) => {
    const url = new URL(path, ring.server().web);
    const answer = await fetch(url, { method, headers: { "Authorization": `Bearer ${secretKey}`, "Depth": "1" } });
    return { status: answer.status, text: await answer.text() };
  };
  const meta = { "x-amz-meta-mode": "0755" };
  assertEquals((await s3({ method: "PUT", target: "/data/s3%20b/", headers: meta, body: "" })).status, 200);
  const found = await s3({ method: "HEAD", target: "/data/s3%20b/" });
  assertEquals([found.status, found.header("x-amz-meta-mode")], [200, "0755"]);
  assertEquals((await dav("PROPFIND", "data/s3%20b/")).status, 207);
  assertEquals((await dav("MKCOL", "data/s3%20b/")).status, 405);
  assertEquals((await dav("MKCOL", "data/dav")).status, 201);
  await s3({ method: "PUT", target: "/data/dav-2/", body: "" });
  const list = async () => textsIn(await s3("/data"), "Key");
  assertEquals(await list(), ["dav-2/", "dav/", "s3 b/"]);
  assertEquals((await s3({ method: "DELETE", target: "/data" })).status, 409);
  assertEquals((await s3({ method: "DELETE", target: "/data/dav/" })).status, 204);
  assertEquals((await dav("PROPFIND", "data/dav")).status, 404);
  // With content it is a file, and without it a folder again.
  await s3({ method: "PUT", target: "/data/s3%20b/", body: "text" });
  assertEquals((await s3("/data/s3%20b/")).text, "text");
  await s3({ method: "PUT", target: "/data/s3%20b/", body: "" });
  assertEquals((await s3("/data/s3%20b/")).text, "");
  assertEquals(await list(), ["dav-2/", "s3 b/"]);
  for (const key of await list()) await s3({ method: "DELETE", target: targetOf(key) });
  assertEquals((await s3({ method: "DELETE", target: "/data" })).status, 204);
});

testWithNet("a key that is too long is refused before its content is sent", async () => {
  await using ring = await startS3Ring();
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/data" });
  for (const [key, status] of [["a//", 200], ["aa", 200]] as const) {
    const most = key === "aa" ? 1019 : 499;
    for (const [length, expected] of [[most, status], [most + 1, 400]] as const) {
      const target = targetOf(key + "b".repeat(length - key.length));
      assertEquals((await s3({ method: "PUT", target, body: "x" })).status, expected, `${length}`);
    }
  }
});

testWithNet(
  "what older servers have hidden is read, listed, replaced and deleted",
  () =>
    withObjects(async ({ client, s3, list }) => {
      const body = new TextEncoder().encode("old");
      const hide = (key: string) => client.put(legacyNameOf({ bucket: "data", key }), { size: body.length, body });
      for (const key of ["2026//old", "dir/", "2026//b.txt"]) await hide(key);
      const all = [...keys, "2026//old", "dir/"].sort();
      assertEquals(await list(), all);
      // The older server has replaced it.
      assertEquals((await s3(targetOf("2026//b.txt"))).text, "old");
      await s3({ method: "PUT", target: targetOf("2026//b.txt"), body: "new" });
      assertEquals((await s3(targetOf("2026//b.txt"))).text, "new");
      for (const key of all) {
        assertEquals((await s3({ method: "DELETE", target: targetOf(key) })).status, 204);
      }
      assertEquals(await list(), []);
      assertEquals(await Array.fromAsync(client.list("_ring/keys/")), []);
      assertEquals((await s3({ method: "DELETE", target: "/data" })).status, 204);
    }),
);

testWithNet(
  "clients without a key list and read them in an open bucket, and only there",
  () =>
    withObjects(async ({ ring, s3 }) => {
      const headers = { "amz-sdk-invocation-id": "1" };
      const target = "/data?list-type=2&encoding-type=url";
      assertEquals((await ask(portOf(ring), { target, headers })).status, 403);
      const acl = { "x-amz-acl": "public-read" };
      assertEquals((await s3({ method: "PUT", target: "/data?acl", headers: acl })).status, 200);
      const listed = await ask(portOf(ring), { target, headers });
      assertEquals(textsIn(listed, "Key").map(decodeURIComponent), keys);
      for (const key of keys) {
        assertEquals((await ask(portOf(ring), { target: targetOf(key), headers })).text, key);
      }
    }),
);

testWithNet(
  "a file without an entry in the index has its name as its key",
  () =>
    withObjects(async ({ client, s3, list }) => {
      // As in data of older versions.
      await client.delete(indexNameOf({ bucket: "data", key: "a\\b" }));
      const shown = (await list()).filter((key) => key.startsWith("a"));
      assertEquals(shown, ["a＼b"]);
      assertEquals((await s3(targetOf("a＼b"))).text, "a\\b");
    }),
);
