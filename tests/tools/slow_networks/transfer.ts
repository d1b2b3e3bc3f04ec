/**
 * Runs on one machine of the network, transfers a file from or to another, and prints how many seconds that took.
 *
 * `receive HOST PORT` and `send HOST PORT BYTES`: one plain TCP connection, the baseline for all other measurements.
 * `get ADDRESS NAME [DIRECTORY]`: downloads a file from a ring over a new connection. The connection is encrypted if
 * DIRECTORY is given, which contains `ring.pem`, `ring.key` and `ca.pem`.
 */
import { join } from "node:path";
import { RingClient } from "../../../lib/client/client.ts";
import { Credentials } from "../../../lib/protocol/wire/credentials.ts";

const chunkBytes = 65536;
const timeoutMs = 120_000;

const [task, ...words] = Deno.args;
const start = performance.now();
if (task === "receive") await receive(words);
else if (task === "send") await send(words);
else if (task === "get") await get(words);
else throw new Error(`There is no task called ${task}`);
console.log((performance.now() - start) / 1000);

/** Accepts one connection, and closes it when all bytes have arrived. */
async function receive([hostname = "", port = ""]: readonly string[]): Promise<void> {
  using listener = Deno.listen({ hostname, port: Number(port) });
  console.log("listening");
  using conn = await listener.accept();
  const chunk = new Uint8Array(chunkBytes);
  while (await conn.read(chunk) !== null);
}

async function send([hostname = "", port = "", bytes = ""]: readonly string[]): Promise<void> {
  using conn = await Deno.connect({ hostname, port: Number(port) });
  const chunk = new Uint8Array(chunkBytes);
  for (let left = Number(bytes); left > 0;) left -= await conn.write(chunk.subarray(0, left));
  await conn.closeWrite();
  await conn.read(chunk);
}

async function get([address = "", name = "", directory]: readonly string[]): Promise<void> {
  const credentials = directory === undefined ? undefined : await readCredentials(directory);
  const client = await RingClient.connect(address, { timeoutMs, ...(credentials && { credentials }) });
  const { body } = await client.get(name);
  for await (const _chunk of body);
  client.close();
}

async function readCredentials(directory: string): Promise<Credentials> {
  const [certificate = "", key = "", authority = ""] = await Promise.all(
    ["ring.pem", "ring.key", "ca.pem"].map((name) => Deno.readTextFile(join(directory, name))),
  );
  return new Credentials({ certificate, key, authority });
}
