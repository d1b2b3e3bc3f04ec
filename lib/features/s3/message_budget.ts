/**
 * The message budget: limits the memory and the time that the XML of all S3 requests takes together.
 *
 * A request is refused if the budget is used up, and clients send it again. It cannot wait instead: with HTTP/2, a body
 * that is not read blocks the other uploads of its connection.
 */
import { setTimeout as delay } from "node:timers/promises";
import { nextTurn, Turns } from "../../runtime/turn.ts";
import type { Reply } from "../../web/http/reply.ts";
import { S3Error } from "./s3_error.ts";

/** The most bytes in a message that is not a list. A list of this size does not need the budget either. */
export const smallBytesMax = 64 * 1024;

/** The most bytes of larger messages in memory. */
const heldBytesMax = 16 * 1024 ** 2;

/** The pause before a large message is parsed, in milliseconds. A new visitor needs several turns of the event loop. */
const pauseMs = 5;

/** The state that all requests of a server share. */
export class MessageBudget {
  heldBytes = 0;
  /** Resolves when the latest large message may be parsed. */
  lastTurn: Promise<void> = Promise.resolve();
}

/** The part of the budget that one request holds. */
export class MessageShare {
  readonly #budget: MessageBudget;
  #bytes = 0;

  constructor(budget: MessageBudget) {
    this.#budget = budget;
  }

  /**
   * Counts the chunks of a message as they arrive. Large messages end one after the other, with pauses, so that
   * visitors do not wait for the parsing of all.
   *
   * @throws {S3Error} If the budget is used up.
   */
  async *count(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const [budget, turns] = [this.#budget, new Turns()];
    let bytes = 0;
    for await (const chunk of chunks) {
      bytes += chunk.length;
      if (bytes > smallBytesMax) this.#hold(bytes);
      if (this.#bytes > 0 && budget.heldBytes > heldBytesMax) {
        this.release();
        throw new S3Error("SlowDown", "This server is reading too many long lists; try again");
      }
      yield chunk;
      if (turns.isOver) await turns.share();
    }
    if (this.#bytes === 0) return;
    // The pause begins in the next turn, when the message before this one is parsed.
    await (budget.lastTurn = budget.lastTurn.then(nextTurn).then(() => delay(pauseMs)));
  }

  /** Holds the share until the reply is sent. A reply can repeat its message, and a client may read it slowly. */
  holdFor(reply: Reply): Reply {
    return this.#bytes === 0 ? reply : { ...reply, release: () => this.release() };
  }

  release(): void {
    this.#hold(0);
  }

  #hold(bytes: number): void {
    this.#budget.heldBytes += bytes - this.#bytes;
    this.#bytes = bytes;
  }
}
