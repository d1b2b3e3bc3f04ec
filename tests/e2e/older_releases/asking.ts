/** Sends HTTP requests that servers of all releases answer. */
import { assertEquals } from "@std/assert";
import { eventually } from "../../support/eventually.ts";
import type { ServerProcess } from "../ring_process.ts";
import { sha256 } from "../sample.ts";
import { webUrl } from "../web_front.ts";

/** The fields of `/_ring/status.json` that are compared. */
export interface ServerStatus {
  readonly id: string;
  readonly digest: string;
  readonly members: readonly { readonly id: string; readonly status: string }[];
}

/** Reads the status of a server. */
export async function fetchStatus(server: ServerProcess): Promise<ServerStatus> {
  return await (await fetch(webUrl(server, "_ring/status.json"))).json();
}

/** Waits until all servers are alive, and have the same files. */
export async function waitForSameFiles(servers: readonly ServerProcess[]): Promise<void> {
  await eventually(async () => {
    const all = await Promise.all(servers.map(fetchStatus));
    const alive = all.every(({ members }) =>
      members.filter(({ status }) => status === "alive").length === servers.length
    );
    return alive && new Set(all.map(({ digest }) => digest)).size === 1;
  }, { what: "the same files on all servers" });
}

/** Encodes a file name for a URL. */
export function encodeName(name: string): string {
  return name.split("/").map(encodeURIComponent).join("/");
}

/** A server's ID, its digest, which includes deletions, and its files. */
export async function readHoldings(server: ServerProcess) {
  const files = await readFiles(server);
  const { id, digest } = await fetchStatus(server);
  return { id, digest, files };
}

/** The answer to a GET. */
interface Answer {
  readonly type: string;
  readonly sha256: string;
}

/** Downloads every file that a server lists. */
export async function readFiles(server: ServerProcess): Promise<Readonly<Record<string, Answer>>> {
  const { files } = await eventually(async () => {
    const response = await fetch(webUrl(server, "_ring/files.json"));
    if (response.ok) return await response.json();
    await response.body?.cancel();
  }, { what: "the list of files" });
  const answers: Record<string, Answer> = {};
  for (const { name } of files) {
    const response = await fetch(webUrl(server, encodeName(name)));
    assertEquals(response.status, 200, name);
    const type = response.headers.get("content-type") ?? "";
    const bytes = await response.bytes();
    answers[name] = { type: isUtf8(bytes) ? type : essenceOf(type), sha256: sha256(bytes) };
  }
  return answers;
}

/** Removes the charset: the release declared every text as UTF-8, which is wrong for texts in other encodings. */
function essenceOf(type: string): string {
  return type.replace(/;.*/, "");
}

function isUtf8(bytes: Uint8Array): boolean {
  try {
    new TextDecoder("utf-8", { fatal: true }).decode(bytes);
    return true;
  } catch (error) {
    if (error instanceof TypeError) return false;
    throw error;
  }
}
