/** Functions for tests that build frames byte by byte, and decode them in pieces. */
import { FrameDecoder } from "../../lib/protocol/wire/frame.ts";
import type { FrameEvent } from "../../lib/protocol/wire/frame.ts";

/** Joins the bytes of all parts: texts as UTF-8, arrays, and numbers as four bytes (the length of a frame). */
export function bytesOf(...parts: readonly (string | Uint8Array | number)[]): Uint8Array {
  const arrays = parts.map(partBytes);
  const bytes = new Uint8Array(arrays.reduce((sum, array) => sum + array.length, 0));
  let offset = 0;
  for (const array of arrays) {
    bytes.set(array, offset);
    offset += array.length;
  }
  return bytes;
}

function partBytes(part: string | Uint8Array | number): Uint8Array {
  if (typeof part === "string") return new TextEncoder().encode(part);
  if (part instanceof Uint8Array) return part;
  return new Uint8Array([part >>> 24, part >>> 16, part >>> 8, part]);
}

/** Makes a frame of any content, which may be invalid JSON. */
export function frameOf(json: string | Uint8Array): Uint8Array {
  const bytes = bytesOf(json);
  return bytesOf(bytes.length, bytes);
}

/** Decodes `bytes`, in pieces of the given sizes. After the last size, the first one is used again. */
export function eventsOf(bytes: Uint8Array, sizes: readonly number[] = [Infinity]): FrameEvent[] {
  const decoder = new FrameDecoder();
  const events: FrameEvent[] = [];
  let offset = 0;
  for (let turn = 0; offset < bytes.length; turn++) {
    const end = Math.min(bytes.length, offset + (sizes[turn % sizes.length] ?? Infinity));
    // Overwrites each piece when it is decoded, as a connection does with its read buffer.
    const piece = bytes.slice(offset, end);
    decoder.push(piece);
    for (let event = decoder.next(); event !== undefined; event = decoder.next()) {
      events.push(event.type === "data" ? { type: "data", bytes: event.bytes.slice() } : event);
    }
    piece.fill(0xff);
    offset = end;
  }
  decoder.end();
  return events;
}

/** Joins adjacent `data` events into one. */
export function joinData(events: readonly FrameEvent[]): FrameEvent[] {
  const joined: FrameEvent[] = [];
  for (const event of events) {
    const last = joined.at(-1);
    if (event.type === "data" && last?.type === "data") {
      joined[joined.length - 1] = { type: "data", bytes: bytesOf(last.bytes, event.bytes) };
    } else {
      joined.push(event);
    }
  }
  return joined;
}
