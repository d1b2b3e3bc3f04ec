/** Objects of S3 that older servers have hidden, because no file can have their keys. */
import { assertEquals } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { legacyNameOf } from "../../../lib/protocol/records/object_key.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { stampMillis } from "../../../lib/ring/stamp.ts";
import { ServerBackend } from "../../../lib/server/backend/backend.ts";
import { startServer } from "../../../lib/server/server.ts";
import { ip, type Ring } from "../../server/ring.ts";
import { eventually } from "../../support/eventually.ts";
import { testWithNet } from "../../support/permission.ts";
import { clientOf, secretKey, startS3Ring, textsIn } from "./s3_ring.ts";
import { replaceMethod } from "../../server/double.ts";

async function join(ring: Ring): Promise<void> {
  ring.servers.push(await startServer({ ip, port: 0, secret: new Secret(secretKey), previous: ring.server().address }));
}

testWithNet("they become ordinary files when a server starts that has not converted its records", async () => {
  await using ring = await startS3Ring();
  const secret = new Secret(secretKey);
  const client = await RingClient.connect(ring.server().address, { timeoutMs: 20_000, secret });
  const s3 = clientOf(ring);
  const namesIn = async (prefix: string) =>
    (await Array.fromAsync(client.list(prefix))).map(({ name }) => name).filter((name) =>
      !name.startsWith(internalNames.keys)
    );
  try {
    await s3({ method: "PUT", target: "/data" });
    const large = "l".repeat(100_000);
    const texts = new Map([["2026//b.txt", "b"], ["Mu\u0308ller", large], ["dir/", ""], ["..", "up"]]);
    const put = (name: string, text: string) => {
      const body = new TextEncoder().encode(text);
      return client.put(name, { size: body.length, body });
    };
    // A new server has stored it, and then an older one has replaced it.
    await put("data/．．", "older");
    for (const [key, text] of texts) await put(legacyNameOf({ bucket: "data", key }), text);
    assertEquals((await namesIn(internalNames.objects)).length, texts.size);
    const hidden = await Array.fromAsync(client.list(internalNames.objects));
    const at = Math.max(...hidden.map(({ stamp }) => stampMillis(stamp)));
    await join(ring);
    await eventually(async () => (await namesIn(internalNames.objects)).length === 0);
    assertEquals(await namesIn("data/"), ["data/2026/／/b.txt", "data/Müller", "data/．．"].sort());
    assertEquals(textsIn(await s3("/data"), "Key"), [...texts.keys()].sort());
    for (const [key, text] of texts) {
      const target = `/data/${key.split("/").map(encodeURIComponent).join("/")}`;
      assertEquals((await s3(target)).text, text, key);
    }
    // A restore to a time when they were hidden deletes none of them.
    const { steps } = await client.plan({ prefix: "data/", at });
    assertEquals(steps.filter(({ to }) => to === undefined), []);
    const before = await client.plan({ prefix: "data/Müller", at });
    assertEquals(before.steps, []);
  } finally {
    client.close();
  }
});

testWithNet("an object that was moved and then deleted does not come back", async () => {
  await using ring = await startS3Ring();
  const secret = new Secret(secretKey);
  const client = await RingClient.connect(ring.server().address, { timeoutMs: 20_000, secret });
  const s3 = clientOf(ring);
  const bothMove = Promise.withResolvers<void>();
  const isDeleted = Promise.withResolvers<void>();
  const hasEnded = Promise.withResolvers<void>();
  let first: ServerBackend | undefined;
  using _ = replaceMethod(
    ServerBackend.prototype,
    "changeFiles",
    (changeFiles) =>
      async function (this: ServerBackend, files, options) {
        const isMove = files.length === 2 && files.some(({ name }) => name.startsWith(internalNames.objects));
        if (!isMove) return await changeFiles.call(this, files, options);
        first ??= this;
        if (this === first) {
          await bothMove.promise;
          return await changeFiles.call(this, files, options);
        }
        bothMove.resolve();
        await isDeleted.promise;
        const result = await changeFiles.call(this, files, options);
        hasEnded.resolve();
        return result;
      },
  );
  try {
    await s3({ method: "PUT", target: "/data" });
    const hidden = legacyNameOf({ bucket: "data", key: "2026//b.txt" });
    await client.put(hidden, { size: 1, body: new Uint8Array(1) });
    for (let count = 0; count < 2; count++) await join(ring);
    await eventually(async () => (await Array.fromAsync(client.list(internalNames.objects))).length === 0);
    assertEquals((await s3({ method: "DELETE", target: "/data/2026//b.txt" })).status, 204);
    isDeleted.resolve();
    await hasEnded.promise;
    assertEquals(textsIn(await s3("/data"), "Key"), []);
  } finally {
    client.close();
  }
});
