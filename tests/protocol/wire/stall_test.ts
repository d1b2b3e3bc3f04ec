import { assertEquals } from "@std/assert";
import { StallDetector, StallTimer, stepBytes } from "../../../lib/protocol/wire/stall.ts";
import { replaceMethod } from "../../server/double.ts";

/** Checks a connection every second. Returns for how long it has made no progress at each check, in milliseconds. */
function lookAt(looks: readonly { bytes: number; isDue: boolean }[]): number[] {
  const detector = new StallDetector();
  const start = performance.now();
  detector.look({ bytes: 0, isDue: false }, start);
  return looks.map((look, index) => Math.round(detector.look(look, start + 1000 * (index + 1))));
}

Deno.test("StallDetector: stepBytes count as progress, and a few bytes do not", () => {
  const part = { bytes: stepBytes / 2, isDue: true };
  assertEquals(lookAt([part, part, part, part]), [1000, 0, 1000, 0]);
  const oneByte = { bytes: 1, isDue: true };
  assertEquals(lookAt([oneByte, oneByte, oneByte]), [1000, 2000, 3000]);
});

Deno.test("StallDetector: a connection does not stall while no data is expected", () => {
  const idle = { bytes: 0, isDue: false };
  assertEquals(lookAt([idle, idle, { ...idle, isDue: true }]), [0, 0, 1000]);
});

const looksMax = 3;

/** A fake connection in virtual time. It is checked every second, and stalls after three checks without progress. */
function connect() {
  const connection = { bytesReceived: 0, bytesWritten: 0, isWriting: false, isMidway: false };
  let stalled = 0;
  const timer = new StallTimer(connection, 1000 * looksMax, () => stalled++);
  let now = performance.now();
  const clock = replaceMethod(performance, "now", () => () => now);
  return {
    connection,
    timer,
    /** Checks the connection `times` times, and calls `before` before each check. Returns at which check it stalled. */
    look: (times: number, { before = () => {}, afterMs = 1000 } = {}): number | undefined => {
      for (let count = 1; count <= times; count++) {
        before();
        now += afterMs;
        timer.look();
        if (stalled === 0) continue;
        stalled = 0;
        return count;
      }
      return undefined;
    },
    [Symbol.dispose]: () => {
      timer.stop();
      clock[Symbol.dispose]();
    },
  };
}

Deno.test("a connection stalls if an answer is expected, and no data arrives", () => {
  using connected = connect();
  connected.timer.expectAnswer();
  assertEquals(connected.look(9), looksMax);
});

Deno.test("a connection does not stall while no data is expected", () => {
  using connected = connect();
  const { connection, timer, look } = connected;
  assertEquals(look(9, { before: () => connection.bytesWritten += 100 }), undefined);
  timer.expectAnswer();
  look(looksMax - 1);
  timer.noteAnswer();
  assertEquals(look(9), undefined);
});

Deno.test("received bytes count as progress, and another request does not", () => {
  using connected = connect();
  const { connection, timer, look } = connected;
  timer.expectAnswer();
  look(looksMax - 1);
  connection.bytesReceived += stepBytes;
  assertEquals(look(9), 1 + looksMax);
  timer.expectAnswer();
  assertEquals(look(9, { before: () => timer.expectAnswer() }), looksMax);
});

Deno.test("written bytes do not replace an answer, even if a write is pending at some checks", () => {
  using connected = connect();
  const { connection, timer, look } = connected;
  timer.expectAnswer();
  const before = () => {
    connection.bytesWritten += 200;
    connection.isWriting = !connection.isWriting;
  };
  assertEquals(look(9, { before }), looksMax);
});

Deno.test("a connection does not stall while a large write makes progress, but stalls when the progress ends", () => {
  using connected = connect();
  const { connection, timer, look } = connected;
  connection.isWriting = true;
  timer.start();
  assertEquals(look(9, { before: () => connection.bytesWritten += 10_000 }), undefined);
  assertEquals(look(9), looksMax);
});

Deno.test("a connection stalls within a frame, but not before the first byte of a frame", () => {
  using connected = connect();
  const { connection, timer, look } = connected;
  timer.start();
  assertEquals(look(9), undefined);
  connection.isMidway = true;
  timer.start();
  assertEquals(look(9), looksMax);
});

Deno.test("a process that was suspended reads the received data before it closes a connection as stalled", () => {
  using connected = connect();
  const { connection, timer, look } = connected;
  timer.expectAnswer();
  assertEquals(look(1, { afterMs: 60_000 }), undefined);
  connection.bytesReceived += stepBytes;
  assertEquals(look(1), undefined);
  assertEquals(look(1, { afterMs: 60_000 }), undefined);
  assertEquals(look(1), 1, "no data has arrived");
});

Deno.test("an answer can have a longer timeout than other data", () => {
  using connected = connect();
  const { timer, look } = connected;
  timer.expectAnswer(9000);
  assertEquals(look(20), 9);
});

Deno.test("a large write right after an answer that took long has its own timeout", () => {
  using connected = connect();
  const { connection, timer, look } = connected;
  timer.expectAnswer(9000);
  assertEquals(look(8), undefined);
  timer.noteAnswer();
  connection.isWriting = true;
  assertEquals(look(9), looksMax);
});
