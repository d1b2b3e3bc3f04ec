/** A fake server, whose answers are defined by the test. */
import type { ClientAnswer } from "../../lib/protocol/requests.ts";
import { FrameConnection } from "../../lib/protocol/wire/connection.ts";
import type { JsonObject } from "../../lib/protocol/wire/frame.ts";
import { encodeAnswer } from "../../lib/protocol/wire/messages.ts";
import { formatAddress } from "../../lib/ring/address.ts";

/** Handles one connection of the fake server. The connection is closed when the script ends. */
export type Script = (connection: FrameConnection, conn: Deno.Conn) => Promise<void>;

/** Runs a fake server on a free port while `use` runs. `script` handles each connection. */
export async function withServer(script: Script, use: (address: string) => Promise<void>): Promise<void> {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const open = new Set<FrameConnection>();
  const scripts: Promise<void>[] = [];
  const serving = (async () => {
    for await (const conn of listener) {
      const connection = new FrameConnection(conn);
      open.add(connection);
      scripts.push(script(connection, conn).finally(() => connection.close()));
    }
  })();
  try {
    const { hostname: host, port } = listener.addr;
    await use(formatAddress({ host, port }));
  } finally {
    for (const connection of open) connection.close();
    listener.close();
    await serving;
    await Promise.all(scripts);
  }
}

/** A script that sends the result of `answer` to each request, until the client closes the connection. */
export function answering(
  answer: (request: JsonObject, body: Uint8Array) => ClientAnswer | [ClientAnswer, Uint8Array],
): Script {
  return async (connection) => {
    for (;;) {
      const received = await connection.receive().catch(() => undefined);
      if (received === undefined) return;
      const result = answer(received.value, await connection.readBody(1 << 24));
      const [head, ...body] = Array.isArray(result) ? result : [result];
      await connection.send(encodeAnswer(head), ...body).catch(() => {});
    }
  };
}
