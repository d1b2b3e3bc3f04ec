/** A client that is connected to a fake server (`fake_server.ts`), and small functions for its tests. */
import { createHash } from "node:crypto";
import { RingClient } from "../../lib/client/client.ts";
import { RingError } from "../../lib/client/ring_error.ts";
import type { FileAnswer } from "../../lib/protocol/requests.ts";
import { answering, type Script, withServer } from "./fake_server.ts";

/** A long timeout for tests that expect an answer. It never ends in a successful test. */
export const patient = { timeoutMs: 20_000 };
/** A short timeout for tests that expect no answer; a server that does answer is faster. */
export const hasty = { timeoutMs: 100 };

/** Calls `use` with a client of a fake server that runs `script`. */
export async function withClient(
  script: Script,
  use: (client: RingClient) => Promise<void>,
  options = patient,
): Promise<void> {
  await withServer(script, async (address) => {
    const client = await RingClient.connect(address, options);
    try {
      await use(client);
    } finally {
      client.close();
    }
  });
}

/** Reads all requests, and answers none. */
export const swallow: Script = async (connection) => {
  while (await connection.receive().catch(() => undefined) !== undefined) {
    await connection.skipBody().catch(() => {});
  }
};

/** Answers each GET with this body and this hash, which may be wrong. */
export function serving(body: Uint8Array, sha256: string): Script {
  return answering(({ item }) => [fileAnswer("GET", item, { status: 200, size: body.length, sha256 }), body]);
}

/** An answer about a file. */
export function fileAnswer(
  type: FileAnswer["type"],
  item: unknown,
  rest: Omit<FileAnswer, "type" | "item">,
): FileAnswer {
  return { type, item: String(item), ...rest };
}

/** Returns the error of a request that has to fail. */
export async function failure(promise: Promise<unknown>): Promise<RingError> {
  const error = await promise.then(() => undefined, (error: unknown) => error);
  if (error instanceof RingError) return error;
  throw new Error(`A RingError was expected, and not ${error}`, { cause: error });
}

/** Reads a whole body. */
export async function gather(body: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const parts = await Array.fromAsync(body);
  return new Uint8Array(await new Blob(parts.map((part) => new Uint8Array(part))).arrayBuffer());
}

/** A text in UTF-8. */
export function bytes(string: string): Uint8Array {
  return new TextEncoder().encode(string);
}

/** The text of some bytes. */
export function text(body: Uint8Array): string {
  return new TextDecoder().decode(body);
}

/** The SHA-256 of some bytes. */
export function hashOf(body: Uint8Array): string {
  return createHash("sha256").update(body).digest("hex");
}
