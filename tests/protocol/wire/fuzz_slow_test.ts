import { assert, assertEquals } from "@std/assert";
import {
  decodeAnswer,
  decodeIncoming,
  decodeReply,
  encodeAnswer,
  encodeMessage,
  encodeRequest,
} from "../../../lib/protocol/wire/messages.ts";
import { ProtocolError } from "../../../lib/protocol/wire/protocol_error.ts";
import { eventsOf } from "../bytes.ts";
import * as sample from "../sample.ts";

const frames = [
  ...sample.requests.map(encodeRequest),
  ...sample.memberMessages.map((message) => encodeMessage(message).head),
  ...sample.clientAnswers.map(encodeAnswer),
  ...sample.fetchAnswers.map(encodeAnswer),
];

const rounds = 6000;

/** Bytes with a special meaning for a decoder of frames or of JSON. */
const specialBytes = new TextEncoder().encode('"\\{}[]:,-0189eE.tn \0');

/** Pseudorandom integers from 0 to `below` - 1. The same seed always gives the same numbers (mulberry32). */
function makeRandom(seed: number): (below: number) => number {
  let state = seed;
  return (below) => {
    state = (state + 0x6d2b79f5) | 0;
    let t = Math.imul(state ^ (state >>> 15), 1 | state);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) % below;
  };
}

/** Returns a copy with one to four random changes: other bytes, spaces instead of bytes, or bytes in reverse order. */
function mutate(frame: Uint8Array, random: (below: number) => number): Uint8Array {
  const bytes = [...frame];
  for (let change = 1 + random(4); change > 0; change--) {
    // Changes the length only seldom: with a wrong length, the rest of the frame is never decoded.
    const at = random(10) === 0 ? random(4) : 4 + random(bytes.length - 4);
    const run = bytes.slice(at, at + 1 + random(12));
    switch (random(5)) {
      case 0:
        bytes[at] = random(256);
        break;
      case 1:
        bytes[at] = specialBytes[random(specialBytes.length)] ?? 0;
        break;
      case 2:
        bytes.splice(at, run.length, ...run.map(() => 0x20));
        break;
      case 3:
        bytes.splice(at, run.length, ...run.reverse());
        break;
      case 4:
        bytes[at] = (bytes[at] ?? 0) ^ (1 << random(8));
        break;
    }
  }
  return new Uint8Array(bytes);
}

/** Whether `decode` accepts these bytes. Any other error than a ProtocolError fails the test. */
function isAccepted(bytes: Uint8Array, decode: (typeof decoders)[number]): boolean {
  try {
    for (const event of eventsOf(bytes)) {
      if (event.type === "frame") decode(event.value, event.size);
    }
    return true;
  } catch (error) {
    assert(error instanceof ProtocolError, `${error}`);
    assert(error.status === 400 || error.status === 413);
    return false;
  }
}

const decoders = [decodeIncoming, decodeReply, decodeAnswer] as const;

Deno.test("randomly changed frames are accepted, or refused with a ProtocolError", () => {
  const random = makeRandom(20260501);
  let accepted = 0;
  for (let round = 0; round < rounds; round++) {
    const frame = frames[round % frames.length];
    assert(frame !== undefined);
    const changed = mutate(frame, random);
    for (const decode of decoders) if (isAccepted(changed, decode)) accepted++;
  }
  // Some changed frames have to be accepted. Otherwise the test would never reach the later checks.
  assert(accepted > rounds / 100, `${accepted} of ${rounds} were accepted`);
  assertEquals(Object.keys(Object.prototype), []);
});
