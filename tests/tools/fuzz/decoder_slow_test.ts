import { assert, assertEquals, assertThrows } from "@std/assert";
import { frameBytesMax } from "../../../lib/protocol/wire/frame.ts";
import { Random } from "../../../lib/simulator/random.ts";
import { AllocationMeter, judge, outcomes } from "./decoder_oracle.ts";
import { runDecoder } from "./decoder_run.ts";
import { makeFrame } from "./hostile_frame.ts";

const run = { seed: "test", first: 0, end: 10_000 };

Deno.test("every hostile frame is accepted or refused, and the frames cover all outcomes", () => {
  using meter = new AllocationMeter();
  const { counts, failure } = runDecoder(run, meter);
  assertEquals(failure, undefined);
  for (const outcome of outcomes) {
    assert((counts.get(outcome) ?? 0) > 100, `${outcome}: ${counts.get(outcome)}`);
  }
});

Deno.test("the same seed and number give the same frame, others give another one", () => {
  const frames = ["1/7", "1/8", "2/7"].map((name) => {
    const [seed = "", number] = name.split("/");
    return [0, 0].map(() => makeFrame(seed, Number(number)).bytes.toHex());
  });
  for (const [one, again] of frames) assertEquals(one, again);
  assertEquals(new Set(frames.flat()).size, 3);
});

Deno.test("an unchanged frame is accepted by the decoder for its type", () => {
  const frames = Array.from({ length: 5000 }, (_, number) => makeFrame("test", number)).filter(({ changes }) =>
    changes.length === 0
  );
  assert(frames.length > 100);
  for (const { bytes, random } of frames) {
    const tries = Array.from({ length: 50 }, () => judge(bytes, random));
    assert(tries.includes("taken"), new TextDecoder().decode(bytes));
  }
});

Deno.test("AllocationMeter reports the largest allocation, and restores the constructor", () => {
  const original = globalThis.Uint8Array;
  {
    using meter = new AllocationMeter();
    assertEquals(new Uint8Array(frameBytesMax).length, frameBytesMax);
    assertEquals(meter.take(), frameBytesMax);
    assertEquals(meter.take(), 0);
  }
  assert(globalThis.Uint8Array === original);
});

Deno.test("judge() fails if a decoder allocates more memory than it has received", () => {
  class Greedy extends AllocationMeter {
    override take(): number {
      return frameBytesMax;
    }
  }
  using greedy = new Greedy();
  assertThrows(() => judge(new Uint8Array([0]), new Random("1"), greedy), Error, "bytes of memory");
});
