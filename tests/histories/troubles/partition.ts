/**
 * Cuts all connections between the servers of this process. Clients still reach each of them.
 *
 * Importing this file wraps the dialler for good.
 */
import { ConnectionError } from "../../../lib/protocol/wire/byte_stream.ts";
import type { FrameConnection } from "../../../lib/protocol/wire/connection.ts";
import { Dialler } from "../../../lib/server/peers/dialler.ts";

const connections: WeakRef<FrameConnection>[] = [];
let isCut = false;

const { dial } = Dialler.prototype;

Dialler.prototype.dial = async function (...args) {
  const connection = isCut ? undefined : await dial.apply(this, args);
  if (connection === undefined || isCut) {
    connection?.close();
    throw new ConnectionError("The network is unreachable");
  }
  connections.push(new WeakRef(connection));
  return connection;
};

/** Keeps the servers apart until the result is disposed. */
export function partition(): Disposable {
  isCut = true;
  for (const connection of connections.splice(0)) connection.deref()?.close();
  return { [Symbol.dispose]: () => isCut = false };
}
