/** Lists and removes what was revoked with the former secret: keys, links, logins, computers and their invitations. */
import type { RingClient } from "../../client/client.ts";
import { isUnavailable, RingError } from "../../client/ring_error.ts";
import {
  type AccessKey,
  gpsFieldsOfLink,
  keyNameError,
  linkDaysMax,
  pathOfLink,
} from "../../protocol/internal_files/access_key.ts";
import { type Computer, decodeComputer, encodeComputer, isActive } from "../../protocol/internal_files/computer.ts";
import { internalNames } from "../../protocol/internal_files/names.ts";
import { printable, quoteText } from "../../protocol/records/name.ts";
import { sizeText } from "../../runtime/counts.ts";
import { findRecord, putText, readText, unlessMissing } from "../../sync/ring_files.ts";
import { shellWord } from "../../sync/words.ts";
import type { CommandContext } from "../context.ts";
import { readKeyNow } from "./links.ts";

/** The lines that make the keys and links again, and the names of the computers that have to join again. */
export interface RevokedAccess {
  readonly keyLines: readonly string[];
  readonly computers: readonly string[];
}

/** Prints what was revoked, and then removes its files. The computer `kept` has the new secret, and stays. */
export async function removeRevokedAccess(
  client: RingClient,
  { context, kept }: { readonly context: CommandContext; readonly kept: string | undefined },
): Promise<RevokedAccess> {
  const [keyLines, computers] = [await listKeyLines(client), await listOtherComputers(client, kept)];
  if (keyLines.length > 0) {
    context.warn(
      "To create the keys and share links again, run these commands. Leave out those that you do not recognize:",
    );
  }
  for (const line of keyLines) context.warn(`  ${printable(line)}`);
  if (computers.length > 0) context.warn(`These computers have to join again: ${computers.join(", ")}`);
  try {
    await removeFiles(client, kept);
  } catch (error) {
    // The secret has changed, so the user needs the invitation now. The ring may refuse writes until a server joins.
    if (!(error instanceof RingError && isUnavailable(error))) throw error;
    context.warn(
      `The keys, logins and computers are revoked, but are still listed. They no longer give access. ${error.message}`,
    );
  }
  return { keyLines, computers };
}

async function removeFiles(client: RingClient, kept: string | undefined): Promise<void> {
  const { keys, logins, computerUses, invitations } = internalNames;
  for (const prefix of [keys, logins, internalNames.computers, computerUses, invitations]) {
    for (const { name } of await Array.fromAsync(client.list(prefix))) {
      if (kept !== undefined && name === internalNames.computers + kept) {
        await noteSecret(client, { id: kept, invitation: 0 });
      } // Skips the subfolders, which have other internal files of the ring.
      else if (!name.includes("/", prefix.length)) await unlessMissing(client.delete(name));
    }
  }
}

/** Notes in the file of a computer, if the ring has one, that it has had the secret, and these other changes. */
export async function noteSecret(client: RingClient, changes: Partial<Computer> & Pick<Computer, "id">): Promise<void> {
  const record = await findRecord(client, internalNames.computers + changes.id);
  const computer = record && decodeComputer(await readText(client, record.name));
  if (record === undefined || computer === undefined) return;
  const text = encodeComputer({ ...computer, ...changes, hadSecret: true });
  await putText(client, record.name, { text, replaces: record.stamp });
}

async function listOtherComputers(client: RingClient, kept: string | undefined): Promise<readonly string[]> {
  const names: string[] = [];
  for (const { name } of await Array.fromAsync(client.list(internalNames.computers))) {
    const computer = decodeComputer(await unlessMissing(readText(client, name)));
    if (computer !== undefined && isActive(computer) && computer.id !== kept) names.push(computer.name);
  }
  return names.sort();
}

async function listKeyLines(client: RingClient): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const record of await Array.fromAsync(client.list(internalNames.keys))) {
    if (keyNameError(record.name.slice(internalNames.keys.length)) !== undefined) continue;
    const { key, until = 0, hasLostPlace } = await unlessMissing(readKeyNow(client, record)) ?? {};
    if (key !== undefined && !hasLostPlace && until > Date.now()) lines.push(lineOf({ ...key, until }));
  }
  return lines;
}

/** The command that makes a key again; or a comment, if only the page can make it. */
function lineOf(key: AccessKey): string {
  const { name, write, read, add = [], files = [], bytes, until = Infinity, isLink, hidesPlaces, sendsOthers } = key;
  if (files.length > 0) return `# ${name}: share the file ${quoteText(pathOfLink(key))} again in the web UI`;
  const flags = (flag: string, folders: readonly string[]) =>
    folders.map((one) => `--${flag} ${shellWord(one || "/")}`);
  return [
    `ring key add ${name}`,
    ...isLink ? ["--link"] : [],
    ...flags("write", write),
    ...flags("read", read),
    ...flags("add-to", add),
    ...until < Infinity ? [`--days ${Math.min(linkDaysMax, Math.ceil((until - Date.now()) / 86_400_000))}`] : [],
    ...hidesPlaces && !sendsOthers ? ["--hide-places"] : [],
    ...isLink && !hidesPlaces && gpsFieldsOfLink(key, undefined).hidesPlaces ? ["--keep-places"] : [],
    ...bytes === undefined ? [] : [`# only the web UI can give it its limit of ${sizeText(bytes)}`],
  ].join(" ");
}
