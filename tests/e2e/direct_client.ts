/**
 * Sends requests to real servers from the process of the tests. Starting `ring client` takes a quarter of a second,
 * so only tests of the client itself run it.
 */
import { RingClient } from "../../lib/client/client.ts";
import { RingError } from "../../lib/client/ring_error.ts";
import type { FileAnswer, StatusAnswer } from "../../lib/protocol/requests.ts";
import { eventually } from "../support/eventually.ts";
import type { ServerProcess } from "./ring_process.ts";

/** The timeout for a silent server, in milliseconds: the same as in `ring client`. */
const timeoutMs = 10_000;

/** Puts a file and returns the number of copies. The content is the name of the file by default. */
export async function putText(server: ServerProcess, name: string, text = name): Promise<number | undefined> {
  const body = new TextEncoder().encode(text);
  const { copies } = await ask(server, (client) => client.put(name, { size: body.length, body }));
  return copies;
}

/** Returns the text of a file, or `undefined` if no server has it. */
export function getText(server: ServerProcess, name: string): Promise<string | undefined> {
  return ask(server, async (client) => {
    try {
      const { body } = await client.get(name);
      return await new Response(ReadableStream.from(body)).text();
    } catch (error) {
      if (error instanceof RingError && error.kind === "notFound") return undefined;
      throw error;
    }
  });
}

/** Deletes a file that exists. */
export function deleteFile(server: ServerProcess, name: string): Promise<FileAnswer> {
  return ask(server, (client) => client.delete(name));
}

/** The names of all files. */
export function listNames(server: ServerProcess): Promise<readonly string[]> {
  return ask(server, async (client) => {
    const names: string[] = [];
    for await (const { name } of client.list()) names.push(name);
    return names;
  });
}

/** Requests the status of a server and its ring. */
export function statusOf(server: ServerProcess): Promise<StatusAnswer> {
  return ask(server, (client) => client.status());
}

/** Waits until all servers have the same files. */
export async function waitForSameDigest(servers: readonly ServerProcess[]): Promise<void> {
  await eventually(async () => {
    const all = await Promise.all(servers.map(statusOf));
    return new Set(all.map(({ digest }) => digest)).size === 1;
  }, { what: "the same files on all servers" });
}

async function ask<T>({ address }: ServerProcess, act: (client: RingClient) => Promise<T>): Promise<T> {
  const client = await RingClient.connect(address, { timeoutMs });
  try {
    return await act(client);
  } finally {
    client.close();
  }
}
