/** Keeps the servers of the demo and of a build apart from the user's ring, settings and proxy. */
import { get, type IncomingMessage } from "node:http";
import { buffer } from "node:stream/consumers";

/** Variables that hide the user's `RING_*` and saved logins from a process. `directory` replaces their folder. */
export function withoutSettings(directory: string): Record<string, string> {
  const names = Object.keys(Deno.env.toObject()).filter((name) => name.startsWith("RING_"));
  return { ...Object.fromEntries(names.map((name) => [name, ""])), XDG_CONFIG_HOME: directory };
}

export interface LocalAnswer {
  readonly status: number | undefined;
  readonly contentType: string | undefined;
  readonly body: Uint8Array;
}

/** Sends a GET to a server on this machine. `fetch` would send it to `HTTP_PROXY`. */
export async function getDirectly(url: string, signal?: AbortSignal): Promise<LocalAnswer> {
  const answer = await new Promise<IncomingMessage>((resolve, reject) => {
    get(url, { agent: false, signal }, resolve).on("error", reject);
  });
  return { status: answer.statusCode, contentType: answer.headers["content-type"], body: await buffer(answer) };
}
