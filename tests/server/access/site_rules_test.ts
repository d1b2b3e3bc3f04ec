/** A `_headers` with passwords that protect nothing is refused, however it comes. */
import { Buffer } from "node:buffer";
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import { RingError } from "../../../lib/client/ring_error.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import { inlineBytesMax } from "../../../lib/ring/file_record.ts";
import { testWithNet } from "../../support/permission.ts";
import { ask, type HttpRequest } from "../../web/exchange.ts";
import { clientOf, portOf, secretKey, startS3Ring } from "../../features/s3/s3_ring.ts";

const passwords = "/members/*\r\n  Basic-Auth: ada:secret\r\n";

testWithNet("passwords that would protect nothing are refused over every interface", async () => {
  await using ring = await startS3Ring();
  using clients = new DisposableStack();
  const client = clients.adopt(
    await RingClient.connect(ring.server(0).address, { timeoutMs: 20_000, secret: new Secret(secretKey) }),
    (client) => client.close(),
  );
  const s3 = clientOf(ring);
  await s3({ method: "PUT", target: "/b01" });
  const owner = { "Authorization": `Bearer ${secretKey}` };
  const send = async (request: HttpRequest) => {
    const { status, text } = await ask(portOf(ring), { ...request, headers: { ...owner, ...request.headers } });
    return { status, text };
  };
  const large = `${passwords}#${"x".repeat(inlineBytesMax)}`;
  for (const text of [passwords, large]) {
    const body = Buffer.from(text, "utf16le");
    const size = body.length;
    await client.put("b01/notes", { size, body });
    const staged = await client.put("b01/_headers", { size, body, beside: true });
    const { sha256 = "", contentType = "", modified = 0 } = staged;
    const listed = { name: "b01/_headers", sha256, size, contentType, modified };
    const other = { ...listed, name: "b01/other" };
    for (
      const write of [
        () => client.put("b01/_headers", { size, body }),
        () => client.change([listed, other]),
        () => client.change([listed, other], { preview: true }),
      ]
    ) {
      const { message } = await assertRejects(write, RingError);
      assertStringIncludes(message, "save it as UTF-8");
    }
    const copy = { target: "/b01/notes", headers: { "Destination": "/b01/_headers" } };
    const target = "/b01/_headers";
    const replies = [
      await send({ method: "PUT", target, body }),
      await send({ method: "COPY", ...copy }),
      await send({ method: "MOVE", ...copy }),
      await s3({ method: "PUT", target, body }),
      await s3({ method: "PUT", target, headers: { "x-amz-copy-source": "/b01/notes" } }),
    ];
    for (const { status, text } of replies) {
      assertEquals(status, 409, text);
      assertStringIncludes(text, "save it as UTF-8");
    }
    assertEquals((await send({ target })).status, 404);
    assertEquals((await send({ target: "/b01/other" })).status, 404);
  }
  // The same text in UTF-8 is right.
  assertEquals((await send({ method: "PUT", target: "/b01/_headers", body: passwords })).status, 201);
});
