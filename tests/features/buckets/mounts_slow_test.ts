/** Mounted folders: one ring mounts a bucket of another ring, or with `.ci/stores` one of a real store. */
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { RingError } from "../../../lib/client/ring_error.ts";
import { mountFileOf } from "../../../lib/protocol/internal_files/mount.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { Driver } from "../../../lib/server/driver/driver.ts";
import { startServer } from "../../../lib/server/server.ts";
import { eventually } from "../../support/eventually.ts";
import { needs, testWithNet } from "../../support/permission.ts";
import { textsIn } from "../s3/s3_ring.ts";
import { type Answer, type Mounted, mountFolder, realStore, s3In, s3Of, secret, withMount } from "./mounted_ring.ts";
import { replaceMethod } from "../../server/double.ts";
import { ip } from "../../server/ring.ts";

/** The options of a test that stops its store, or needs the whole bucket: a real store is shared. */
const needsOwnStore = { ignore: needs("net").ignore || realStore !== undefined };

async function statusOf(answer: Promise<Answer>): Promise<number> {
  return (await answer).status;
}

/** The names in a folder, as JSON lists them. */
async function namesIn({ ask }: Mounted, folder: string, server = 0): Promise<readonly string[]> {
  const { text } = await ask(folder, { server, headers: { "Accept": "application/json" } });
  const { entries } = JSON.parse(text);
  return entries.map(({ name }: { name: string }) => name);
}

testWithNet(
  "every server puts, gets, lists and deletes the files of a mounted folder",
  () =>
    withMount(async (mounted) => {
      const { ask, store } = mounted;
      const put = await ask("films/a.txt", { method: "PUT", body: "Hello" });
      assertEquals(put.status, 201);
      const etag = put.headers.get("ETag") ?? "";
      assertEquals(etag, '"8b1a9953c4611296a827abf8c47804d7"');
      assertEquals((await s3In(store)({ target: "/films/a.txt" })).text, "Hello");
      for (const server of [0, 1, 1]) {
        const got = await ask("films/a.txt", { server });
        assertEquals([got.text, got.headers.get("ETag")], ["Hello", etag]);
        assertEquals(got.headers.get("Repr-Digest"), null);
      }
      const part = await ask("films/a.txt", { server: 1, headers: { "Range": "bytes=1-2" } });
      assertEquals([part.status, part.text], [206, "el"]);
      assertEquals(part.headers.get("Content-Range"), "bytes 1-2/5");
      const late = ask("films/a.txt", { headers: { "Range": "bytes=9-" } });
      assertEquals(await statusOf(late), 416);
      const same = ask("films/a.txt", { headers: { "If-None-Match": etag } });
      assertEquals(await statusOf(same), 304);
      await statusOf(ask("films/2026/b.txt", { method: "PUT", body: "b" }));
      assertEquals(await namesIn(mounted, "films/", 1), ["2026/", "a.txt"]);
      assertEquals(await namesIn(mounted, "films/2026/"), ["b.txt"]);
      assertEquals(await statusOf(ask("films/a.txt", { method: "DELETE", server: 1 })), 204);
      assertEquals(await statusOf(ask("films/a.txt", { method: "DELETE" })), 404);
      assertEquals(await statusOf(ask("films/a.txt")), 404);
    }),
);

testWithNet(
  "a write replaces only the file in the bucket that the client has seen",
  () =>
    withMount(async ({ ask }) => {
      const write = (method: string, condition: Record<string, string>) =>
        statusOf(ask("films/a", { method, headers: condition, ...method === "PUT" && { body: "b" } }));
      const { headers } = await ask("films/a", { method: "PUT", body: "a" });
      const etag = headers.get("ETag") ?? "";
      assertEquals(await write("PUT", { "If-None-Match": "*" }), 412);
      assertEquals(await write("PUT", { "If-Match": '"other"' }), 412);
      assertEquals(await write("PUT", { "If-Match": etag }), 204);
      assertEquals(await write("DELETE", { "If-Match": etag }), 412);
    }),
);

testWithNet(
  "a private file is copied into a mounted folder only after that was made private, as the answer says",
  () =>
    withMount(async ({ ask, ring }) => {
      const sign = s3Of(ring);
      assertEquals((await sign({ method: "PUT", target: "/pay" })).status, 200);
      assertEquals(await statusOf(ask("pay/a.txt", { method: "PUT", body: "a" })), 201);
      const copy = () => ask("pay/a.txt", { method: "COPY", headers: { "Destination": "/films/a.txt" } });
      const refused = await copy();
      assertEquals(refused.status, 409);
      assertMatch(refused.text, /ring private films\//);
      const [id] = textsIn(await sign({ method: "POST", target: "/films/a?uploads" }), "UploadId");
      const part = await sign({
        method: "PUT",
        target: `/films/a?partNumber=1&uploadId=${id}`,
        headers: { "x-amz-copy-source": "pay/a.txt" },
      });
      assertMatch(part.text, /ring private films\//);
      const acl = { "x-amz-acl": "private" };
      const closed = await sign({ method: "PUT", target: "/films?acl", headers: acl });
      assertEquals(closed.status, 200);
      assertEquals(await statusOf(copy()), 201);
      const open = { "x-amz-acl": "public-read" };
      for (const [method, target] of [["PUT", "/films/b"], ["POST", "/films/b?uploads"]] as const) {
        assertMatch((await sign({ method, target, headers: open })).text, /no ACL of its own/);
      }
    }),
);

testWithNet(
  "a folder with a password is refused as a whole by a mounted folder, and a private one stays private there",
  () =>
    withMount(async ({ ask, ring }) => {
      const body = "/*\n  Basic-Auth: ada:wonder\n";
      for (const name of ["club/_headers", "club/a.txt", "pay/a.txt"]) {
        assertEquals(await statusOf(ask(name, { method: "PUT", body: `${body}# ${name}` })), 201);
      }
      await ask("_ring/access?folder=pay/&acl=private", { method: "POST" });
      const move = (folder: string) =>
        statusOf(ask(folder, { method: "MOVE", headers: { "Destination": `/films/${folder}` } }));
      assertEquals([await move("club/"), await move("pay/")], [409, 201]);
      assertEquals(await statusOf(ask("films/club/_headers")), 404);
      const seen = await fetch(new URL("films/pay/a.txt", ring.server().web), { method: "HEAD" });
      assertEquals(seen.status, 401);
    }),
);

testWithNet(
  "a large file goes through to the bucket in parts, and a part of it comes back",
  () =>
    withMount(async ({ ask }) => {
      const body = new Uint8Array(9 * 1024 ** 2).map((_, index) => index % 251);
      const put = await ask("films/large", { method: "PUT", body });
      assertMatch(put.headers.get("ETag") ?? "", /^"[0-9a-f]{32}-2"$/);
      const range = `bytes=${body.length - 3}-`;
      const part = await ask("films/large", { server: 1, headers: { "Range": range } });
      assertEquals(part.body, body.slice(-3));
      const whole = await ask("films/large", { server: 1 });
      assertEquals(whole.body, body);
    }),
);

Deno.test(
  "if the store does not answer, only the mounted folder fails",
  needsOwnStore,
  () =>
    withMount(async ({ ask, ring, store }) => {
      await statusOf(ask("a.txt", { method: "PUT", body: "a" }));
      await store[Symbol.asyncDispose]();
      const answer = await ask("films/a.txt");
      assertEquals(answer.status, 502);
      assertMatch(JSON.parse(answer.text).detail, /^Cannot use the bucket of films\/: The store at 127.0.0.1/);
      assertEquals(await statusOf(ask("films/")), 502);
      assertEquals(await statusOf(ask("films/a.txt", { method: "PUT", body: "a" })), 502);
      const s3 = s3Of(ring);
      const upload = await s3({ method: "POST", target: "/films/a.txt?uploads" });
      assertMatch(upload.text, /<Message>Cannot use the bucket of films/);
      for (const path of ["a.txt", "_ring/ready", "_ring/status.json"]) {
        assertEquals(await statusOf(ask(path)), 200);
      }
    }),
);

testWithNet(
  "clients at the ring's port use a mounted folder, and learn that it has no versions",
  () =>
    withMount(async ({ client }) => {
      const body = new TextEncoder().encode("Hello");
      await client.put("films/a", { size: body.length, body });
      const [record] = await Array.fromAsync(client.list("films/"));
      assert(record !== undefined);
      assertEquals([record.name, record.size], ["films/a", 5]);
      const download = await client.get("films/a");
      assertEquals(await new Response(ReadableStream.from(download.body)).text(), "Hello");
      const undo = await assertRejects(() => Array.fromAsync(client.versions("films/a")), RingError);
      assertMatch(undo.message, /the ring keeps no versions of its files/);
      await assertRejects(() => client.change([{ name: "films/a" }]), RingError, "a separate command");
      await client.delete("films/a", { replaces: record.stamp });
      await assertRejects(() => client.get("films/a"), RingError, "no such file");
    }),
);

testWithNet("WebDAV moves files between the ring and the bucket", () =>
  withMount(async ({ ask, ring }) => {
    await statusOf(ask("docs/a.txt", { method: "PUT", body: "a" }));
    const move = (from: string, to: string) => {
      const headers = { "Destination": new URL(to, ring.server().web).href };
      return statusOf(ask(from, { method: "MOVE", headers }));
    };
    assertEquals(await move("docs/a.txt", "films/b.txt"), 201);
    assertEquals(await move("films/b.txt", "films/c.txt"), 201);
    assertEquals(await move("films/c.txt", "docs/d.txt"), 201);
    assertEquals((await ask("docs/d.txt")).text, "a");
    assertEquals(await statusOf(ask("films/c.txt")), 404);
  }));

testWithNet(
  "a MOVE in a bucket that has failed halfway does not take another file for its copy",
  () =>
    withMount(async ({ ask, client, ring }) => {
      const files = { "films/old/a": "mine", "films/new/a": "of somebody else" };
      for (const [name, body] of Object.entries(files)) await ask(name, { method: "PUT", body });
      // The marker of a folder has the destination of a MOVE that has begun.
      const body = new TextEncoder().encode("films/new");
      await client.put(`${internalNames.markers}films/old`, { size: body.length, body });
      const headers = { "Destination": new URL("films/new", ring.server().web).href, Overwrite: "F" };
      assertEquals(await statusOf(ask("films/old/", { method: "MOVE", headers })), 412);
      for (const [name, text] of Object.entries(files)) assertEquals((await ask(name)).text, text);
    }),
);

testWithNet(
  "neither undo nor restore deletes the only copy of a file that WebDAV has moved out of a bucket",
  () =>
    withMount(async ({ ask, client, ring }) => {
      for (const name of ["copied", "moved"]) {
        await statusOf(ask(`films/${name}`, { method: "PUT", body: name }));
      }
      await statusOf(ask("old", { method: "PUT", body: "old" }));
      // A new server keeps older versions only after it has compared its files with the others.
      const at = await eventually(async () => {
        const now = Date.now();
        const plan = client.plan({ prefix: "", at: now });
        return await plan.then(() => now, (error) => {
          if (error instanceof RingError) return undefined;
          throw error;
        });
      });
      await eventually(() => Date.now() > at);
      for (const [method, name] of [["COPY", "copied"], ["MOVE", "moved"]] as const) {
        const headers = { "Destination": new URL(name, ring.server().web).href };
        assertEquals(await statusOf(ask(`films/${name}`, { method, headers })), 201);
      }
      const commands = (await Array.fromAsync(client.log())).filter(({ names }) =>
        names.some((name) => ["copied", "moved"].includes(name))
      );
      const undone = await Promise.all(commands.map(({ id }) => client.plan({ undo: id })));
      const restored = await client.plan({ prefix: "", at });
      for (const steps of [undone.flatMap(({ steps }) => steps), restored.steps]) {
        const found = steps.filter(({ item }) => item !== "old").map((
          { item, changed, moved },
        ) => [item, changed, moved]);
        assertEquals(found.sort(), [["copied", undefined, undefined], ["moved", true, true]]);
      }
    }),
);

testWithNet(
  "a copy from one mounted folder to another keeps its type",
  () =>
    withMount(async ({ ask, client, ring, store }) => {
      await mountFolder({ client, store }, { folder: "music/", prefix: "music/" });
      const headers = { "Content-Type": "video/x" };
      const body = new Uint8Array(100_000);
      await statusOf(ask("films/a", { method: "PUT", headers, body }));
      const Destination = new URL("music/a", ring.server().web).href;
      const copied = ask("films/a", { method: "COPY", headers: { Destination } });
      assertEquals(await statusOf(copied), 201);
      const copy = await ask("music/a");
      assertEquals([copy.headers.get("Content-Type"), copy.body.length], ["video/x", 100_000]);
    }),
);

testWithNet(
  "a small file that other programs have put has the same header fields each time",
  () =>
    withMount(async ({ ask, store }) => {
      const body = Uint8Array.of(0x47, 0x72, 0xfc, 0xdf, 0x65);
      const headers = { "content-type": "text/plain; charset=utf-8" };
      await s3In(store)({ method: "PUT", target: "/films/a.txt", headers, body });
      for (let count = 0; count < 3; count++) {
        const { headers } = await ask("films/a.txt");
        assertEquals(headers.get("Content-Type"), "text/plain");
      }
    }),
);

/** Keys that no file can have, or that have another form of Unicode than most names, and their names. */
const oddKeys = [...[["a//b", "a/／/b"], ["c", "c"], ["d/../e", "d/．．/e"], ["f/", "f/／"], ["g\\h", "g＼h"]], ...[[
  "Fi\u0301lm/u\u0308.mp4",
  "Fi\u0301lm/u\u0308.mp4",
]]] as const;

Deno.test(
  "each object in the bucket has a name, by which every door reads and deletes it",
  needsOwnStore,
  () =>
    withMount(async (mounted) => {
      const { ask, client, ring, store } = mounted;
      const target = (key: string) => `/films/${key.split("/").map(encodeURIComponent).join("/")}`;
      const list = async (s3: ReturnType<typeof s3In>) => textsIn(await s3("/films?list-type=2"), "Key");
      const keys = oddKeys.map(([key]) => key).sort();
      const [inStore, inRing] = [s3In(store), s3Of(ring)];
      // Programs put them into the store, or into the ring.
      for (const [index, s3] of [inStore, inRing].entries()) {
        for (const key of keys) {
          const body = `${key} ${index}`;
          assertEquals((await s3({ method: "PUT", target: target(key), body })).status, 200, key);
        }
        assertEquals(await list(inStore), keys);
        assertEquals(await list(inRing), keys);
        for (const [key, name] of oddKeys) {
          for (const s3 of [inStore, inRing]) {
            assertEquals((await s3(target(key))).text, `${key} ${index}`);
          }
          for (const form of ["NFC", "NFD"]) {
            const path = `films/${name.normalize(form).split("/").map(encodeURIComponent).join("/")}`;
            assertEquals((await ask(path)).text, `${key} ${index}`, path);
          }
        }
        const records = await Array.fromAsync(client.list("films/"));
        const names = oddKeys.map(([, name]) => `films/${name}`);
        assertEquals(records.map(({ name }) => name).sort(), names.sort());
        // A program that composes names replaces the object, and deletes it.
        const path = target("Fílm/ü.mp4").slice(1);
        assertEquals(await statusOf(ask(path, { method: "PUT", body: "new" })), 204);
        assertEquals((await inStore(target("Fi\u0301lm/u\u0308.mp4"))).text, "new");
        const [shown = ""] = await namesIn(mounted, target("Fílm/").slice(1));
        assertEquals(shown.normalize(), "ü.mp4");
        assertEquals(await statusOf(ask(path, { method: "DELETE" })), 204);
        for (const name of names.filter((name) => !name.startsWith("films/F"))) {
          await client.delete(name);
        }
        assertEquals(await list(inStore), []);
      }
    }),
);

testWithNet(
  "a decomposed path leads into a mounted folder, and the bucket keeps the spelling of the rest",
  () =>
    withMount(async (mounted) => {
      await mountFolder(mounted, { folder: "\u00e9/", prefix: "more/" });
      const [path, key] = [encodeURI("e\u0301/u\u0308.txt"), encodeURI("/films/more/u\u0308.txt")];
      assertEquals(await statusOf(mounted.ask(path, { method: "PUT", body: "a" })), 201);
      assertEquals((await s3In(mounted.store)(key)).text, "a");
      assertEquals((await mounted.ask(encodeURI("\u00e9/\u00fc.txt"))).text, "a");
      const listed = await Array.fromAsync(mounted.client.list("e\u0301/"), ({ name }) => name);
      assertEquals(listed, ["e\u0301/u\u0308.txt"]);
    }),
);

testWithNet(
  "when a folder is not mounted any more, its files stay in the bucket",
  () =>
    withMount(async ({ ask, client, store }) => {
      await statusOf(ask("films/a", { method: "PUT", body: "a" }));
      await client.delete(mountFileOf("films/"));
      await eventually(async () => await statusOf(ask("films/a", { server: 1 })) === 404);
      assertEquals((await s3In(store)({ target: "/films/a" })).text, "a");
    }),
);

testWithNet(
  "a server without room for all files shows the mounted folder, too",
  () =>
    withMount(async ({ ask, client, ring }) => {
      for (const name of ["a", "b", "c", "films/a"]) {
        await statusOf(ask(name, { method: "PUT", body: name }));
      }
      // The server ignores passwords in a bucket.
      await statusOf(ask("films/_headers", { method: "PUT", body: "/*\n  Basic-Auth: a:b\n" }));
      const previous = ring.server().address;
      const web = { ip: "127.0.0.1", port: 0, secret, listing: true };
      const small = await startServer({ ip, port: 0, previous, secret, web, filesMax: 1 });
      ring.servers.push(small);
      await eventually(async () => {
        const { members } = await client.status();
        return members.some(({ address, full }) => address === small.address && full === true);
      });
      assertEquals((await ask("films/a", { server: 2 })).text, "films/a");
      assertEquals(await statusOf(ask("films/b", { method: "PUT", body: "b", server: 2 })), 201);
      assertEquals((await ask("films/b")).text, "b");
      for (const { web } of ring.servers) {
        assertEquals(await (await fetch(new URL("films/a", web))).text(), "films/a");
      }
    }),
);

testWithNet("a server that gets no answer about a mount asks again", () =>
  withMount(async ({ ask, ring }) => {
    for (const name of ["a", "b", "c", "films/a"]) {
      await statusOf(ask(name, { method: "PUT", body: name }));
    }
    let failures = 0;
    using _ = replaceMethod(Driver.prototype, "request", (original) =>
      async function (this: Driver, request) {
        const { type, item } = request;
        const isMount = type === "GET" && item === mountFileOf("films/");
        if (!isMount || failures > 0) return await original.call(this, request);
        failures++;
        return { answer: { type, item, status: 503 } };
      });
    const previous = ring.server().address;
    const web = { ip: "127.0.0.1", port: 0, secret };
    ring.servers.push(await startServer({ ip, port: 0, previous, secret, web, filesMax: 1 }));
    await eventually(async () => (await ask("films/a", { server: 2 })).text === "films/a");
    assertEquals(failures, 1);
  }));

testWithNet("a mount that cannot be read keeps its files out of the ring", () =>
  withMount(async ({ ask, client }) => {
    const body = new TextEncoder().encode('{"version":2}');
    await client.put(mountFileOf("films/"), { size: body.length, body });
    const answer = await ask("films/a", { method: "PUT", body: "a" });
    assertEquals(answer.status, 502);
    assertMatch(JSON.parse(answer.text).detail, /mount films\/ again/);
  }));

testWithNet(
  "an upload of S3 in parts goes through any servers to the bucket, and not into the ring",
  () =>
    withMount(async ({ ask, client, ring }) => {
      const [one, other] = [s3Of(ring, 0), s3Of(ring, 1)];
      const begun = await one({
        method: "POST",
        target: "/films/a%20b?uploads",
        headers: { "content-type": "video/x", "x-amz-meta-year": "2026" },
      });
      const [uploadId = ""] = textsIn(begun, "UploadId");
      const parts = [new Uint8Array(5 * 1024 ** 2).fill(1), new Uint8Array([2, 3])];
      const etags: string[] = [];
      for (const [index, body] of parts.entries()) {
        const query = `partNumber=${index + 1}&uploadId=${encodeURIComponent(uploadId)}`;
        const send = index === 0 ? one : other;
        const answer = await send({ method: "PUT", target: `/films/a%20b?${query}`, body });
        etags.push(answer.header("etag") ?? "");
      }
      const target = `/films/a%20b?uploadId=${encodeURIComponent(uploadId)}`;
      const refusalOf = async (number: string, size: number) => {
        const headers = {
          "x-amz-content-sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
          "x-amz-decoded-content-length": String(size),
        };
        const part = `${target}&partNumber=${number}`;
        const body = "2\r\nab\r\n0\r\n\r\n";
        return (await one({ method: "PUT", target: part, headers, body })).text;
      };
      for (const number of ["", "0", "10001"]) {
        assertMatch(await refusalOf(number, 2), /<Code>InvalidArgument</);
      }
      assertMatch(await refusalOf("3", 1), /<Code>IncompleteBody</);
      assertMatch(await refusalOf("3", 65 * 1024 ** 2), /<Code>EntityTooLarge<.*smaller parts/);
      assertEquals(textsIn(await one(target), "Size"), [`${5 * 1024 ** 2}`, "2"]);
      assertEquals(await Array.fromAsync(client.list("_ring/parts/")), []);
      const listed = etags.map((etag, index) =>
        `<Part><PartNumber>${index + 1}</PartNumber><ETag>${etag}</ETag></Part>`
      );
      const complete = (parts: readonly string[], headers: Record<string, string> = {}) =>
        other({
          method: "POST",
          target,
          headers,
          body: `<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`,
        });
      assertMatch((await complete([...listed].reverse())).text, /<Code>(EntityTooSmall|InvalidPartOrder)</);
      const sum = { "x-amz-checksum-crc32": "AAAAAA==" };
      assertMatch((await complete(listed, sum)).text, /<Code>NotImplemented</);
      const sizeOf = (size: number) => ({ "x-amz-mp-object-size": String(size) });
      const wrong = await complete(listed, sizeOf(2));
      assertMatch(wrong.text, /<Code>InvalidRequest<.*5242882 bytes, and not 2</);
      const [etag] = textsIn(await complete(listed, sizeOf(5 * 1024 ** 2 + 2)), "ETag");
      const found = await ask("films/a%20b", { headers: { "Range": "bytes=5242879-" } });
      assertEquals([...found.body], [1, 2, 3]);
      assertEquals(found.headers.get("ETag"), etag?.replaceAll("&quot;", '"'));
      assertEquals(found.headers.get("Content-Type"), "video/x");
      const described = await one({ method: "HEAD", target: "/films/a%20b" });
      assertEquals(described.header("x-amz-meta-year"), "2026");
    }),
);

testWithNet(
  "an upload in parts to a bucket may end with the checksum of its parts' checksums",
  () =>
    withMount(async ({ ask, ring }) => {
      // These are the requests of `echo hi | mc pipe`.
      const s3 = s3Of(ring);
      const [uploadId = ""] = textsIn(await s3({ method: "POST", target: "/films/a?uploads" }), "UploadId");
      const target = `/films/a?uploadId=${encodeURIComponent(uploadId)}`;
      const sumOf = (value: string) => ({ "x-amz-checksum-crc32c": value });
      const part = await s3({
        method: "PUT",
        target: `${target}&partNumber=1`,
        headers: sumOf("G9ywgw=="),
        body: "hi\n",
      });
      const body = `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>${part.header("etag")}</ETag>` +
        "<ChecksumCRC32C>G9ywgw==</ChecksumCRC32C></Part></CompleteMultipartUpload>";
      await s3({ method: "POST", target, headers: sumOf("AAAAAA=="), body });
      assertEquals(await statusOf(ask("films/a")), 404);
      await s3({ method: "POST", target, headers: sumOf("hSEgHA=="), body });
      assertEquals((await ask("films/a")).text, "hi\n");
    }),
);

testWithNet(
  "a list of versions has the objects of a bucket, and a list of its uploads is refused",
  () =>
    withMount(async ({ ask, ring }) => {
      const s3 = s3Of(ring);
      for (const name of ["a", "b/1", "c"]) await ask(`films/${name}`, { method: "PUT", body: name });
      const list = async (query: string) => {
        const answer = await s3(`/films?versions&delimiter=%2F&max-keys=2${query}`);
        return ["Key", "VersionId", "IsLatest", "Prefix", "NextKeyMarker"].map((name) =>
          textsIn(answer, name).join(" ")
        );
      };
      assertEquals(await list(""), ["a", "null", "true", " b/", "b/"]);
      assertEquals(await list("&key-marker=a&version-id-marker=null"), ["c", "null", "true", " b/", ""]);
      assertEquals(await list("&key-marker=b%2F"), ["c", "null", "true", "", ""]);
      await s3({ method: "DELETE", target: "/films/a?versionId=null" });
      assertEquals(await statusOf(ask("films/a")), 404);
      assertEquals(textsIn(await s3("/films?uploads"), "Code"), ["NotImplemented"]);
    }),
);

testWithNet(
  "of two uploads in parts that must not replace a file, the bucket takes one",
  () =>
    withMount(async ({ ring }) => {
      const s3 = s3Of(ring);
      const headers = { "if-none-match": "*" };
      const begin = async (body: string) => {
        const begun = await s3({ method: "POST", target: "/films/a?uploads" });
        const target = `/films/a?uploadId=${textsIn(begun, "UploadId")}`;
        const part = await s3({ method: "PUT", target: `${target}&partNumber=1`, body });
        const listed = `<Part><PartNumber>1</PartNumber><ETag>${part.header("etag")}</ETag></Part>`;
        return { method: "POST", target, headers, body: `<Complete>${listed}</Complete>` };
      };
      const uploads = [await begin("a"), await begin("b")];
      const answers = await Promise.all(uploads.map(s3));
      assertEquals(answers.map(({ status }) => status).sort(), [200, 412]);
    }),
);

testWithNet(
  "only clients with the secret read a `_headers` in a bucket, as it may have passwords",
  () =>
    withMount(async ({ ask, ring }) => {
      for (const name of ["_headers", "b.txt"]) {
        await statusOf(ask(`films/${name}`, { method: "PUT", body: "/*" }));
      }
      const open = async (name: string) => {
        const answer = await fetch(new URL(`films/${name}`, ring.server().web));
        await answer.body?.cancel();
        return answer.status;
      };
      assertEquals([await open("_headers"), await open("b.txt")], [401, 200]);
      assertEquals(await statusOf(ask("films/_headers")), 200);
    }),
);

testWithNet("many large uploads at the same time all arrive", () =>
  withMount(async (mounted) => {
    const names = Array.from({ length: 40 }, (_, index) => `${index + 10}`);
    const body = new Uint8Array(100_000);
    const statuses = await Promise.all(
      names.map((name) => statusOf(mounted.ask(`films/${name}`, { method: "PUT", body }))),
    );
    assertEquals(new Set(statuses), new Set([201]));
    assertEquals(await namesIn(mounted, "films/", 1), names);
  }));

testWithNet("one POST /_ring/put stores files in a bucket and in the ring", () =>
  withMount(async ({ ask, store }) => {
    const list = [{ name: "films/a.txt", size: 1 }, { name: "b.txt", size: 2 }];
    const { text } = await ask("/_ring/put", { method: "POST", body: `${JSON.stringify(list)}\n122` });
    const statuses = JSON.parse(text).files.map(({ status }: { status: number }) => status);
    assertEquals(statuses, [201, 201]);
    const read = async (path: string) => (await ask(path, { server: 1 })).text;
    assertEquals([await read("/films/a.txt"), await read("/b.txt")], ["1", "22"]);
    assertEquals((await s3In(store)({ method: "GET", target: "/films/a.txt" })).text, "1");
  }));

testWithNet("a file is not moved onto itself if two mounted folders show it", () =>
  withMount(async (mounted) => {
    const { ask, ring } = mounted;
    await mountFolder(mounted, { folder: "new/", prefix: "2026/" });
    await statusOf(ask("films/2026/a", { method: "PUT", body: "a" }));
    const headers = { "Destination": new URL("new/a", ring.server().web).href };
    assertEquals(await statusOf(ask("films/2026/a", { method: "MOVE", headers })), 409);
    assertEquals((await ask("films/2026/a")).text, "a");
  }));
