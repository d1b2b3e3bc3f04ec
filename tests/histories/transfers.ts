/** Counts the bytes of large files that arrive at the ring's port and at its clients, and breaks their connections. */
import { ConnectionError, FrameConnection } from "../../lib/protocol/wire/connection.ts";
import { inlineBytesMax } from "../../lib/ring/file_record.ts";
import { replaceMethod } from "../server/double.ts";
import { leafOf, ruleLeaves } from "./names.ts";

/** A line breaks after so many bytes of one body: twice for a large file. */
const breakBytes = 30_000;

type Direction = "up" | "down";

/** Watches all connections of the process, until it is disposed of. */
export class Transfers implements Disposable {
  readonly bytes: Record<Direction, number> = { up: 0, down: 0 };
  readonly #replaced = new DisposableStack();

  constructor({ breaks }: { readonly breaks: boolean }) {
    const { bytes } = this;
    const directions = new WeakMap<FrameConnection, Direction | undefined>();
    this.#replaced.use(
      replaceMethod(FrameConnection.prototype, "receive", (receive) =>
        async function (this: FrameConnection) {
          const received = await receive.call(this);
          directions.set(this, received && directionOf(received.value, received.size));
          return received;
        }),
    );
    this.#replaced.use(
      replaceMethod(FrameConnection.prototype, "body", (body) =>
        async function* (this: FrameConnection) {
          const direction = directions.get(this);
          if (direction === undefined) return yield* body.call(this);
          let left = breaks ? breakBytes : Infinity;
          for await (const chunk of body.call(this)) {
            const part = chunk.subarray(0, left);
            bytes[direction] += part.length;
            left -= part.length;
            if (part.length > 0) {
              yield part;
            }
            if (part.length === chunk.length) continue;
            this.close();
            throw new ConnectionError("the line is broken");
          }
        }),
    );
  }

  [Symbol.dispose](): void {
    this.#replaced.dispose();
  }
}

/** The direction of the body after a frame, if its transfer can go on after a break. */
function directionOf(frame: Readonly<Record<string, unknown>>, size = 0): Direction | undefined {
  if (frame.type === "PUT" && "transfer" in frame) return "up";
  const isLarge = frame.type === "GET" && size > inlineBytesMax && frame.sha256 !== undefined;
  // Commands read rules into memory, in one go: outside of histories, these files are small.
  const isRule = ruleLeaves.includes(leafOf(String(frame.item)));
  return (isLarge && !isRule) || frame.type === "READ" ? "down" : undefined;
}
