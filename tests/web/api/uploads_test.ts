/**
 * Unfinished uploads: their end, their limits, and who lists them. `../../server/backend/uploads_slow_test.ts` has all that needs
 * a ring.
 */
import { assertEquals } from "@std/assert";
import { hash } from "node:crypto";
import { Key } from "../../../lib/files/access/key.ts";
import { keyFiles } from "../../../lib/files/access/key_files.ts";
import { visibleFiles } from "../../../lib/files/access/visible_files.ts";
import { makeUploadId } from "../../../lib/files/uploads/parts.ts";
import { sweepUploads } from "../../../lib/files/uploads/resumable.ts";
import { createKey, keyFileOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { toName } from "../../../lib/protocol/records/name.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { testWithNet } from "../../support/permission.ts";
import { FakeBackend } from "../fake_backend.ts";
import { openSite } from "../open_site.ts";

Deno.test("a sweep deletes the uploads that are a day old or have lost their link, and no others", async () => {
  const backend = new FakeBackend();
  const begin = (name: string, until?: number) => {
    const rights = { name, read: [], write: ["a/"], isLink: true, ...(until && { until }) } as const;
    const { stamp } = backend.put(keyFileOf(name), createKey(rights).body);
    const upload = { name: "a/film", size: 9, key: { name, stamp } };
    backend.put(`${internalNames.parts}open/${name}/1`, JSON.stringify(upload));
    backend.put(`${internalNames.parts}bytes/${name}/1/0`, "part");
  };
  for (const name of ["idle", "slow"]) begin(name);
  backend.put(`${internalNames.parts}done/idle/2`, "{}");
  // Moves the clock of the backend from 2023 to the present.
  backend.delete("other", { at: Date.now() });
  backend.put(`${internalNames.parts}bytes/slow/1/4`, "part");
  backend.put(`${internalNames.parts}bytes/cancelled/1/0`, "part");
  backend.put(`${internalNames.parts}done/slow/2`, "{}");
  const multipart = `${makeUploadId()}/00001`;
  for (const name of [multipart, `${"0".repeat(29)}/00001`]) backend.put(internalNames.parts + name, "part");
  begin("expired", 1);
  begin("ended");
  backend.delete(keyFileOf("ended"));
  await sweepUploads(backend);
  const left = await backend.list({ prefix: internalNames.parts, limit: 100 }) ?? [];
  assertEquals(left.map(({ name }) => name.slice(internalNames.parts.length)), [multipart, ...[
    "bytes/slow/1/0",
    "bytes/slow/1/4",
    "done/slow/2",
    "open/slow/1",
  ]]);
});

Deno.test("only a client that knows the ID of an upload of S3 lists its parts", async () => {
  const backend = new FakeBackend();
  const folder = `${internalNames.parts}${makeUploadId()}/`;
  backend.put(`${folder}00001`, "private");
  const { key, body } = createKey({ name: "ada", read: [], write: [toName("a/")] });
  const [record, secret] = [backend.put(keyFileOf("ada"), body), new Secret(Secret.generate())];
  const views = [visibleFiles(backend, () => true), keyFiles(backend, new Key({ key, record, secret }, backend))];
  for (const files of views) {
    const count = async (prefix: string) =>
      (await files.list({ prefix, limit: 9 }))?.filter(({ name }) => name.startsWith(folder)).length;
    const prefixes = ["_ring/", internalNames.parts, folder.slice(0, -2), folder];
    assertEquals(await Promise.all(prefixes.map(count)), [0, 0, 0, 1]);
  }
});

testWithNet("an upload begins with a sample of its file, and ends only with the right hash", async () => {
  await using site = await openSite();
  const send = (method: string, { target = "/_ring/tus", body = "", ...headers }: Record<string, string>) =>
    site.ask({ method, target, body, headers: { "Tus-Resumable": "1.0.0", ...headers } });
  const digestOf = (text: string) => ({ "Repr-Digest": `sha-256=:${hash("sha256", text, "base64")}:` });
  const file = { "Upload-Length": "4", "Upload-Metadata": "filename YQ==", "Ring-Sample": "ends" };
  const begin = async (fields = {}) => `/_ring/${(await send("POST", { ...file, ...fields })).header("location")}`;
  const target = await begin();
  const patch = (offset: number, body: string, fields = {}) => {
    const type = { "Content-Type": "application/offset+octet-stream" };
    return send("PATCH", { target, body, "Upload-Offset": `${offset}`, ...type, ...fields });
  };
  await patch(0, "ab");
  assertEquals(await begin(), target);
  const found = await send("HEAD", { target });
  assertEquals([found.header("upload-offset"), found.header("upload-metadata")], ["2", "filename YQ=="]);
  // Another file with the same sample is never joined with these bytes.
  assertEquals((await patch(2, "yz", digestOf("wxyz"))).status, 460);
  await begin();
  assertEquals([(await patch(0, "wxyz")).status, (await site.ask("/a")).status], [428, 404]);
  await begin(digestOf("wxyz"));
  assertEquals((await site.ask("/a")).text, "wxyz");

  assertEquals((await send("POST", file)).status, 428);
  assertEquals((await send("HEAD", { target: await begin(digestOf("wxyz")) })).header("ring-equal"), "?1");
  await send("DELETE", { target });
  assertEquals([(await send("HEAD", { target })).status, (await site.ask("/a")).status], [404, 200]);
  assertEquals((await send("POST", { ...file, "Upload-Concat": "partial" })).status, 400);
});
