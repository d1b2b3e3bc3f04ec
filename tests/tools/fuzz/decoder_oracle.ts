/**
 * Checks how a decoder handles arbitrary bytes.
 *
 * The decoder accepts them or throws a ProtocolError. It never allocates more memory than a small
 * multiple of the received bytes. An accepted message has a bounded size, and is the same after it is
 * encoded and decoded again.
 */
import {
  encodeFrame,
  FrameDecoder,
  type FrameEvent,
  jsonDepthMax,
  type JsonObject,
} from "../../../lib/protocol/wire/frame.ts";
import {
  decodeAnswer,
  decodeIncoming,
  decodeReply,
  encodeAnswer,
  encodeMessage,
} from "../../../lib/protocol/wire/messages.ts";
import { ProtocolError } from "../../../lib/protocol/wire/protocol_error.ts";
import type { Random } from "../../../lib/simulator/random.ts";
import type { Message } from "./messages.ts";

/** How a decoder dealt with a frame, in the order in which the counts are printed. */
export const outcomes = ["taken", "no message", "no frame", "cut", "too large"] as const;

/** One of {@linkcode outcomes}. */
export type Outcome = typeof outcomes[number];

/** Bytes that a decoder may allocate for any input, however short. */
const allocationBytesMin = 1024;

type Decode = (value: JsonObject, size: number | undefined) => Message;

/** Measures the largest allocation by `new Uint8Array(…)` since the last call of `take()`. */
export class AllocationMeter implements Disposable {
  readonly #original = globalThis.Uint8Array;
  #largest = 0;

  /** Replaces the global constructor until the meter is disposed of. */
  constructor() {
    const note = (length: unknown) => {
      if (typeof length === "number" && length > this.#largest) this.#largest = length;
    };
    globalThis.Uint8Array = new Proxy(this.#original, {
      construct(target, args, newTarget) {
        note(args[0]);
        return Reflect.construct(target, args, newTarget);
      },
    });
  }

  take(): number {
    const largest = this.#largest;
    this.#largest = 0;
    return largest;
  }

  [Symbol.dispose](): void {
    globalThis.Uint8Array = this.#original;
  }
}

/**
 * Gives bytes to the decoders, in pieces drawn from `random`.
 *
 * @throws {Error} if a decoder breaks one of the rules above.
 */
export function judge(bytes: Uint8Array, random: Random, meter?: AllocationMeter): Outcome {
  const decoder = new FrameDecoder();
  const decode = pickDecoder(random);
  meter?.take();
  let outcome: Outcome = "cut";
  try {
    for (const piece of pieces(bytes, random)) {
      decoder.push(piece);
      for (let event = decoder.next(); event !== undefined; event = decoder.next()) {
        if (event.type === "frame") outcome = judgeFrame(event, decode);
      }
    }
    decoder.end();
  } catch (error) {
    outcome = refusal(error, outcome);
  }
  const asked = meter?.take() ?? 0;
  if (asked > Math.max(allocationBytesMin, 2 * bytes.length)) {
    throw new Error(`${asked} bytes of memory were allocated after only ${bytes.length} bytes of the frame`);
  }
  return outcome;
}

/**
 * Converts a decoder's error to an outcome. If the input only ends too early, the outcome of the last
 * frame stays.
 */
function refusal(error: unknown, before: Outcome): Outcome {
  if (!(error instanceof ProtocolError)) throw asFailure(error);
  if (error.message.includes("the connection ended")) return before;
  return error.status === 413 ? "too large" : "no frame";
}

/**
 * Chooses a decoder for a frame. The decoder of a server is chosen more often, because it reads frames from
 * strangers.
 */
function pickDecoder(random: Random): Decode {
  return random.weighted<{ weight: number; decode: Decode }>([
    { weight: 3, decode: decodeIncoming },
    { weight: 1, decode: decodeReply },
    { weight: 1, decode: decodeAnswer },
  ]).decode;
}

function judgeFrame({ value, size }: Extract<FrameEvent, { type: "frame" }>, decode: Decode): Outcome {
  if (depthOf(value) > jsonDepthMax) {
    throw new Error(`The decoder accepted JSON that is nested ${depthOf(value)} deep`);
  }
  let message: Message;
  try {
    message = decode(value, size);
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw asFailure(error);
    return "no message";
  }
  judgeMessage(message, decode);
  return "taken";
}

function judgeMessage(message: Message, decode: Decode): void {
  assertBounded(message, message.type);
  const text = JSON.stringify(message);
  const again = JSON.stringify(decodeAgain(message, decode));
  if (again !== text) {
    throw new Error(`The message was decoded as ${text}, and after encoding it again as ${again}`);
  }
}

/** Encodes a message, and decodes the result. */
function decodeAgain(message: Message, decode: Decode): Message {
  const decoder = new FrameDecoder();
  decoder.push(encode(message));
  const event = decoder.next();
  if (event?.type !== "frame") throw new Error("The encoded message is not a frame");
  return decode(event.value, event.size);
}

function encode(message: Message): Uint8Array {
  if ("status" in message && message.type !== "REFUSE") {
    return encodeAnswer(message);
  }
  switch (message.type) {
    case "GET":
    case "PUT":
    case "DELETE":
    case "LIST":
    case "WATCH":
    case "STATUS":
    case "LEAVE":
    case "FORGET":
    case "GC":
    case "VERIFY":
    case "LOG":
    case "VERSIONS":
    case "PLAN":
    case "KEEP":
    case "OFFER":
    case "PIECES":
    case "READ":
    case "BODIES":
    case "PACK":
    case "CHANGE":
    case "JUDGE":
    case "PUBLISH":
    case "WITHDRAW":
    case "REPLACED":
    case "DEPLOYS":
    case "ROLLBACK":
    case "RESTORE":
    case "PURGE":
    case "DELETED":
    case "EMPTY":
    case "ROTATE":
    case "COMPUTER":
    case "ENDED":
    case "BODY":
    case "FETCH":
      return encodeFrame(message);
    default:
      return encodeMessage(message).head;
  }
}

/** Asserts that all numbers in a message are integers from 0 to 2^53 - 1. */
function assertBounded(value: unknown, at: string): void {
  if (typeof value === "number" && !(Number.isSafeInteger(value) && value >= 0)) {
    throw new Error(`${at} is ${value}`);
  }
  if (typeof value !== "object" || value === null) return;
  for (const [key, item] of Object.entries(value)) assertBounded(item, key);
}

function depthOf(value: unknown): number {
  if (typeof value !== "object" || value === null) return 0;
  let deepest = 0;
  for (const item of Object.values(value)) deepest = Math.max(deepest, depthOf(item));
  return deepest + 1;
}

/** Returns the bytes in one piece in most cases, otherwise in several. */
function* pieces(bytes: Uint8Array, random: Random): Generator<Uint8Array> {
  if (random.chance(0.8)) return yield bytes;
  for (let offset = 0; offset < bytes.length;) {
    const end = offset + 1 + random.integer(64);
    yield bytes.subarray(offset, end);
    offset = end;
  }
}

function asFailure(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}
