/** The owner of the rings in browser tests: the secret, the flags of the recommended layout, and requests. */
import { assert } from "@std/assert";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { Machine } from "../ring_process.ts";

export const secret = Secret.generate();

/** The flags that give a server or a command the secret, after {@linkcode saveSecret}. */
export const secretFlags = ["--secret-file", "ring.secret"] as const;

/** The flags that start a ring with a site folder, as the manual recommends. */
export const siteFlags = ["--site", "www/"] as const;

export function saveSecret(machine: Machine): Promise<void> {
  return Deno.writeTextFile(machine.path("ring.secret"), secret, { mode: 0o600 });
}

/** Like `fetch`, with the secret. A ring without a secret ignores it. */
export function fetchAsOwner(url: string, init: RequestInit = {}): Promise<Response> {
  const headers = new Headers(init.headers);
  headers.set("Authorization", `Bearer ${secret}`);
  return fetch(url, { ...init, headers });
}

/** Sends a request with the secret, asserts that it succeeds, and returns the body of the answer. */
export async function sendAsOwner(url: string, init: RequestInit = {}): Promise<string> {
  const answer = await fetchAsOwner(url, init);
  const text = await answer.text();
  assert(answer.ok, `${init.method ?? "GET"} ${url}: ${answer.status} ${text}`);
  return text;
}

export async function putAsOwner(url: string, body: BodyInit): Promise<void> {
  await sendAsOwner(url, { method: "PUT", body });
}

/** Returns an address that logs the owner in at the origin of a page. It works once. */
export async function loginLink(origin: string): Promise<string> {
  return `${origin}/${JSON.parse(await sendAsOwner(`${origin}/_ring/pass`, { method: "POST" })).link}`;
}
