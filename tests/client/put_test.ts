/** Uploads with the client library. */
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { encodeAnswer } from "../../lib/protocol/wire/messages.ts";
import { testWithNet } from "../support/permission.ts";
import { TestClock } from "../support/test_clock.ts";
import { answering, type Script } from "./fake_server.ts";
import { bytes, failure, fileAnswer, hashOf, swallow, text, withClient } from "./scripted_client.ts";

testWithNet("put() sends a body from an array or an iterable", async () => {
  const got: string[] = [];
  const script = answering((request, body) => {
    got.push(`${request.type} ${request.item} ${request.size} ${text(body)}`);
    return fileAnswer("PUT", request.item, { status: 201, copies: 3, sha256: hashOf(body) });
  });
  await withClient(script, async (client) => {
    const body = bytes("Hello");
    assertEquals((await client.put("a", { size: 5, body })).copies, 3);
    assertEquals((await client.put("b", { size: 5, body: chunks("He", "llo") })).status, 201);
    assertEquals((await client.put("c", { size: 0, body: chunks() })).status, 201);
    assertEquals((await client.put("d", { size: 0, body: bytes("") })).status, 201);
  });
  assertEquals(got, ["PUT a 5 Hello", "PUT b 5 Hello", "PUT c 0 ", "PUT d 0 "]);
});

testWithNet("put() sends a large array, the content type and the time of the last change", async () => {
  const body = new Uint8Array(300_000).map((_, index) => index % 251);
  const script = answering((request, received) => {
    assertEquals([request.contentType, request.modified], ["text/x-test", 1_000_000_000_000]);
    return fileAnswer("PUT", request.item, { status: 200, sha256: hashOf(received) });
  });
  await withClient(script, async (client) => {
    const metadata = { contentType: "text/x-test", modified: 1_000_000_000_000 };
    const answer = await client.put("a", { size: body.length, body, ...metadata });
    assertEquals(answer.sha256, hashOf(body));
  });
});

testWithNet("put() fails if the server stored other bytes", async () => {
  const script = answering(({ item }) => fileAnswer("PUT", item, { status: 201, sha256: hashOf(bytes("other")) }));
  await withClient(script, async (client) => {
    const error = await failure(client.put("a", { size: 5, body: bytes("Hello") }));
    assertEquals(error.kind, "failed");
    assertStringIncludes(error.message, "other bytes");
  });
});

for (const type of ["PUT", "DELETE"] as const) {
  testWithNet(`the outcome of a ${type} is unknown if it was sent, but not answered`, async () => {
    const script: Script = async (connection) => {
      await connection.receive();
      await connection.skipBody();
    };
    await withClient(script, async (client) => {
      const asked = type === "PUT" ? client.put("a", { size: 5, body: chunks("Hello") }) : client.delete("a");
      const error = await failure(asked);
      assertEquals(error.kind, "unknown");
      assertStringIncludes(error.message, "the outcome is unknown");
      assert(client.closed);
    });
  });
}

testWithNet("the outcome of a PUT is known if only a part was sent: it was not stored", async () => {
  const script: Script = async (connection) => {
    await connection.receive();
  };
  await withClient(script, async (client) => {
    const error = await failure(client.put("a", { size: 1e12, body: endless() }));
    assertEquals(error.kind, "unavailable");
  });
});

testWithNet("a PUT that the server refuses early stops, and fails with the server's reason", async () => {
  const script: Script = async (connection) => {
    await connection.receive();
    const answer = fileAnswer("PUT", "a", { status: 507, error: "The disk is full" });
    await connection.send(encodeAnswer(answer));
    await connection.skipBody().catch(() => {});
  };
  await withClient(script, async (client) => {
    const error = await failure(client.put("a", { size: 1e12, body: endless() }));
    assertEquals([error.kind, error.message], ["failed", 'Cannot put "a": the disk is full']);
    assert(client.closed);
  });
});

testWithNet("put() passes on an error of the body's source, and closes the connection", async () => {
  const mistake = new Error("The disk is on fire");
  async function* source() {
    yield bytes("He");
    await Promise.resolve();
    throw mistake;
  }
  await withClient(swallow, async (client) => {
    const error = await assertRejects(() => client.put("a", { size: 5, body: source() }));
    assertEquals(error, mistake);
    assert(client.closed);
  });
});

testWithNet("put() fails if the source does not have the announced size", async () => {
  for (const [size, message] of [[4, "more than 4"], [6, "only 5 of 6"]] as const) {
    await withClient(swallow, async (client) => {
      const asked = () => client.put("a", { size, body: chunks("He", "llo") });
      await assertRejects(asked, RangeError, message);
    });
  }
});

const usual = { timeoutMs: 10_000 };

testWithNet("put() times out if the server does not read", async () => {
  using clock = new TestClock();
  const givenUp = Promise.withResolvers<void>();
  const script: Script = async (connection) => {
    await connection.receive();
    await givenUp.promise;
  };
  await withClient(script, async (client) => {
    const error = await clock.advanceDuring(failure(client.put("a", { size: 1e12, body: endless() })));
    assertEquals(error.kind, "unavailable");
    givenUp.resolve();
  }, usual);
});

testWithNet("put() does not time out because of a slow source", async () => {
  using clock = new TestClock();
  async function* source() {
    yield bytes("He");
    await clock.advanceUntil(() => clock.aheadMs > 1.5 * usual.timeoutMs, { what: "the end of the pause" });
    yield bytes("llo");
  }
  const script = answering((request) => fileAnswer("PUT", request.item, { status: 201 }));
  await withClient(script, async (client) => {
    assertEquals((await client.put("a", { size: 5, body: source() })).status, 201);
  }, usual);
});

async function* chunks(...parts: string[]): AsyncGenerator<Uint8Array, void, void> {
  for (const part of parts) yield await Promise.resolve(bytes(part));
}

async function* endless(): AsyncGenerator<Uint8Array, void, void> {
  const chunk = new Uint8Array(65536);
  for (;;) yield await Promise.resolve(chunk);
}
