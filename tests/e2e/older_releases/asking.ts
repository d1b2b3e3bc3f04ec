/** Sends HTTP requests that servers of all releases answer. */
import { eventually } from "../../support/eventually.ts";
import type { ServerProcess } from "../ring_process.ts";
import { webUrl } from "../web_front.ts";

/** The fields of `/_ring/status.json` that are compared. */
export interface ServerStatus {
  readonly id: string;
  readonly digest: string;
  readonly undoBytes?: number;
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
