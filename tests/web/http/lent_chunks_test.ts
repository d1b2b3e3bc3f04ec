/** Large replies share the memory of their chunks. No client may get the bytes of another one. */
import { assertEquals } from "@std/assert";
import { hash, randomBytes } from "node:crypto";
import { LargeBodies } from "../../../lib/storage/large_bodies.ts";
import type { Handler } from "../../../lib/web/http/reply.ts";
import { needsOpenssl } from "../../tls/authority.ts";
import { encodeRequest } from "../exchange.ts";
import { Fixture } from "../web_server_fixture.ts";

/** More than the buffers of the system take for a client that does not read. */
const bodyBytes = 8 * 1024 * 1024;

async function addBody(bodies: LargeBodies): Promise<string> {
  const writer = bodies.create({ onArrival() {}, isFull: () => false, makeRoom: () => false });
  await writer.write(randomBytes(bodyBytes));
  return (await writer.commit()).sha256;
}

/** Answers with the body whose hash is the target. */
function sendingFrom(bodies: LargeBodies): Handler {
  return ({ url = "" }) => {
    const reader = bodies.open(url.slice(1));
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
      using stack = new DisposableStack();
      const directory = stack.adopt(
        Deno.makeTempDirSync(),
        (path) => Deno.removeSync(path, { recursive: true }),
      );
      const bodies = stack.adopt(new LargeBodies(directory), (bodies) => bodies.close());
      const [first, second] = [await addBody(bodies), await addBody(bodies)];
      await using fixture = await Fixture.open(sendingFrom(bodies), { isEncrypted });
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
