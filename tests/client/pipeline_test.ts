/** Overlapping requests on one connection of the client library. */
import { assert, assertEquals } from "@std/assert";
import { Pipeline } from "../../lib/client/pipeline.ts";
import type { FileAnswer } from "../../lib/protocol/requests.ts";
import { FrameConnection } from "../../lib/protocol/wire/connection.ts";
import { encodeAnswer } from "../../lib/protocol/wire/messages.ts";
import { stampZero } from "../../lib/ring/stamp.ts";
import { memoryPair } from "../protocol/wire/memory_stream.ts";
import { bytes, failure, fileAnswer, gather, hashOf, hasty, patient, text } from "./scripted_client.ts";

Deno.test("Pipeline sends requests at once, and gives each its own answer", async () => {
  const { pipeline, server } = open();
  const names = Array.from({ length: 50 }, (_, index) => `n${index}`);
  const asked = names.map((item) => pipeline.ask({ type: "DELETE", item }));
  for (const item of names) assertEquals((await server.receive())?.value.item, item);
  for (const item of names) {
    await server.send(encodeAnswer(fileAnswer("DELETE", item, { status: 200 })));
  }
  const answers = await Promise.all(asked);
  assertEquals(answers.map((answer) => "item" in answer && answer.item), names);
  pipeline.close();
});

Deno.test("Pipeline returns an answer only after the body of the previous answer was read", async () => {
  const { pipeline, server } = open();
  const [first, second] = [bytes("the first"), bytes("the second")];
  const asked = ["a", "b"].map((item) => pipeline.ask({ type: "GET", item }));
  await server.send(encodeAnswer(file("a", first)), first, encodeAnswer(file("b", second)), second);
  await asked[0];
  let isAnswered = false;
  void asked[1]?.then(() => {
    isAnswered = true;
  });
  let got = "";
  for await (const chunk of pipeline.body({ type: "GET", item: "a" }, hashOf(first))) {
    got += text(chunk);
    assertEquals(isAnswered, false);
  }
  assertEquals(got, "the first");
  await asked[1];
  const body = pipeline.body({ type: "GET", item: "b" }, hashOf(second));
  assertEquals(await gather(body), second);
  assert(!pipeline.closed);
  pipeline.close();
});

Deno.test("Pipeline rejects all pending requests when the connection breaks", async () => {
  const { pipeline, server } = open();
  const asked = [
    pipeline.ask({ type: "STATUS" }),
    pipeline.ask({ type: "DELETE", item: "a" }),
    pipeline.ask({ type: "GET", item: "b" }),
  ];
  server.close();
  const errors = await Promise.all(asked.map(failure));
  assertEquals(errors.map(({ kind }) => kind), ["unavailable", "unknown", "unavailable"]);
  const late = await failure(pipeline.ask({ type: "DELETE", item: "c" }));
  assertEquals(late.kind, "unavailable", "this request was not sent");
});

Deno.test("Pipeline calls the outcome of every change unknown if the answer is lost", async () => {
  const { pipeline, server } = open();
  const list = new Uint8Array(1);
  const asked = [
    pipeline.ask({ type: "CHANGE", size: 1 }, list),
    pipeline.ask({ type: "PUBLISH", list: "0".repeat(64) }),
    pipeline.ask({ type: "RESTORE", item: "a", stamp: stampZero, replaces: "" }),
    pipeline.ask({ type: "PURGE", item: "a" }),
    pipeline.ask({ type: "CHANGE", size: 1, preview: true }, list),
  ];
  server.close();
  const errors = await Promise.all(asked.map(failure));
  assertEquals(errors.map(({ kind }) => kind), [...Array(4).fill("unknown"), "unavailable"]);
});

Deno.test("Pipeline reports the first reason for which it was closed", async () => {
  const { pipeline } = open();
  const asked = pipeline.ask({ type: "STATUS" });
  assertEquals(
    pipeline.abandon({ type: "GET", item: "a" }, "the moon was full").message,
    'Cannot get "a" at 127.0.0.1:1: the moon was full',
  );
  pipeline.close();
  const message = "Cannot ask for the status at 127.0.0.1:1: the moon was full";
  assertEquals((await failure(asked)).message, message);
});

Deno.test("Pipeline times out if the server does not answer", async () => {
  const { pipeline } = open(hasty);
  const error = await failure(pipeline.ask({ type: "STATUS" }));
  assertEquals(error.kind, "unavailable");
  assertEquals(error.message, "Cannot ask for the status at 127.0.0.1:1: no data was transferred for 0.1 s");
});

/** A pipeline, and the other end of its connection. */
function open({ timeoutMs }: { timeoutMs: number } = patient): { pipeline: Pipeline; server: FrameConnection } {
  const [near, far] = memoryPair();
  const connection = new FrameConnection(near);
  const pipeline = new Pipeline({ connection, address: "127.0.0.1:1", timeoutMs });
  return { pipeline, server: new FrameConnection(far) };
}

function file(item: string, body: Uint8Array): FileAnswer {
  return fileAnswer("GET", item, { status: 200, size: body.length, sha256: hashOf(body) });
}
