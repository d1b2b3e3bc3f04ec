/** Large replies share the memory of their chunks. No client may get the bytes of another one. */
import { assertEquals } from "@std/assert";
import { hash, randomBytes } from "node:crypto";
import type { DiskStore } from "../../../lib/storage/disk/disk_store.ts";
import { openDiskStore } from "../../../lib/storage/disk/open_disk_store.ts";
import type { Handler } from "../../../lib/web/http/reply.ts";
import { put } from "../../storage/deltas/large_versions.ts";
import { needsOpenssl } from "../../support/certificate_authority.ts";
import { TempDirectory } from "../../support/temp_directory.ts";
import { encodeRequest } from "../exchange.ts";
import { Fixture } from "../web_server_fixture.ts";

/** More than the buffers of the system take for a client that does not read. */
const bodyBytes = 8 * 1024 * 1024;

async function addBody(store: DiskStore, name: string): Promise<string> {
  const body = randomBytes(bodyBytes);
  await put(store, name, body);
  return hash("sha256", body);
}

/** Answers with the body whose hash is the target. */
function sendingFrom(store: DiskStore): Handler {
  return ({ url = "" }) => {
    const reader = store.openBody(url.slice(1));
    if (reader === undefined) return { status: 404, detail: url };
    return {
      headers: { "Content-Length": String(reader.size) },
      body: reader.chunks(undefined, { isLent: true }),
      release: () => reader.close(),
    };
  };
}

for (const isEncrypted of [false, true]) {
  Deno.test({
    name: `a slow client gets its own bytes while others use the same memory (TLS: ${isEncrypted})`,
    ...needsOpenssl,
    fn: async () => {
      using directory = new TempDirectory();
      using stack = new DisposableStack();
      const store = stack.adopt(openDiskStore(directory.path), (store) => store.close());
      const [first, second] = [await addBody(store, "first"), await addBody(store, "second")];
      await using fixture = await Fixture.open(sendingFrom(store), { isEncrypted });
      using slow = await fixture.connect();
      using quick = await fixture.connect();
      const get = (sha256: string) => encodeRequest({ target: `/${sha256}` });
      await slow.send(get(first));
      await slow.send(get(first));
      for (let count = 0; count < 2; count++) {
        using leaving = await fixture.connect();
        await leaving.send(get(second));
        await quick.send(get(second));
        assertEquals(hash("sha256", (await quick.receive()).body), second);
      }
      assertEquals(hash("sha256", (await slow.receive()).body), first);
      assertEquals(hash("sha256", (await slow.receive()).body), first);
    },
  });
}
