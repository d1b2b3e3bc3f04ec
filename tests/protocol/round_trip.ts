/** Encodes and decodes messages, to compare the result with the original. */
import { assert } from "@std/assert";
import type { FrameEvent } from "../../lib/protocol/wire/frame.ts";
import { decodeIncoming, decodeReply, encodeMessage, withBody } from "../../lib/protocol/wire/messages.ts";
import type { MemberMessage } from "../../lib/ring/message.ts";
import { bytesOf, eventsOf } from "./bytes.ts";

/** Decodes bytes that contain exactly one frame, and its body. */
export function onlyFrame(bytes: Uint8Array): Extract<FrameEvent, { type: "frame" }> & { body: Uint8Array } {
  const [frame, ...rest] = eventsOf(bytes);
  assert(frame?.type === "frame");
  const body = bytesOf(...rest.flatMap((event) => event.type === "data" ? [event.bytes] : []));
  return { ...frame, body };
}

/**
 * Encodes a message and decodes it again, as its receiver does. `decode` depends on which server has opened the
 * connection.
 */
export function throughTheWire(message: MemberMessage, decode: typeof decodeIncoming | typeof decodeReply): unknown {
  const { head, body } = encodeMessage(message);
  const frame = onlyFrame(body === undefined ? head : bytesOf(head, body));
  const received = decode(frame.value, frame.size);
  return received.type === "FORWARD" && frame.size !== undefined ? withBody(received, frame.body) : received;
}
