/** Reads the list of mirrors from a server. */
import type { RingClient } from "../client/client.ts";
import { unlessFailed } from "../client/ring_error.ts";
import {
  currentList,
  decodeMirrorList,
  emptyMirrorList,
  type MirrorList,
} from "../protocol/internal_files/mirror_list.ts";
import { internalNames } from "../protocol/internal_files/names.ts";
import type { StatusAnswer } from "../protocol/requests.ts";
import { readText } from "./ring_files.ts";

/** The list is empty for a client with a key, and at a server that lacks files: that would wait for the others. */
export async function readMirrorList(client: RingClient, { id, members }: StatusAnswer): Promise<MirrorList> {
  const hasAllFiles = members.some((member) => member.id === id && member.status === "alive");
  if (!hasAllFiles || client.secret?.user !== undefined) return emptyMirrorList;
  // The status of the servers matters most when they cannot serve files.
  const text = await unlessFailed(readText(client, internalNames.mirrors));
  return text === undefined ? emptyMirrorList : currentList(decodeMirrorList(text), { members, now: Date.now() });
}
