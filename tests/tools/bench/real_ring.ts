/**
 * Makes the rings of a measurement like real ones: they have a secret, so their servers encrypt what they send, and
 * the settings for memory of `./ring`.
 */
import { RingClient } from "../../../lib/client/client.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { ServerProcess } from "../../e2e/ring_process.ts";
import { webUrl } from "../../e2e/web_front.ts";

/** The secret of these rings. */
export const secretText: string = Secret.generate();

/** The header field with which a client of HTTP may write. */
export const ownerFields = { "Authorization": `Bearer ${secretText}` } as const;

/** Sets the environment for all servers and commands that start until the result is disposed of. */
export function useRealRings(more: Readonly<Record<string, string>> = {}): Disposable {
  const stack = new DisposableStack();
  const path = stack.adopt(Deno.makeTempFileSync({ prefix: "ring-secret-" }), Deno.removeSync);
  Deno.writeTextFileSync(path, secretText);
  // The last two are as in `lib/build/run.sh`.
  const variables = { RING_SECRET_FILE: path, MALLOC_ARENA_MAX: "1", MALLOC_TRIM_THRESHOLD_: "131072" };
  for (const [name, value] of Object.entries({ ...variables, ...more })) {
    Deno.env.set(name, value);
    stack.defer(() => Deno.env.delete(name));
  }
  return stack;
}

/** Connects to the ring's port of a server. */
export function connectAsOwner({ address }: ServerProcess, timeoutMs: number): Promise<RingClient> {
  return RingClient.connect(address, { timeoutMs, secret: new Secret(secretText) });
}

/** Puts a file over HTTP, and returns the header of the answer. */
export async function putAsOwner(
  server: ServerProcess,
  { name, ...init }: { readonly name: string; readonly body: BodyInit; readonly client?: Deno.HttpClient },
): Promise<Headers> {
  const response = await fetch(webUrl(server, name), { ...init, method: "PUT", headers: ownerFields });
  const text = await response.text();
  if (response.ok) return response.headers;
  throw new Error(`Cannot put "${name}": ${response.status} ${text}`);
}
