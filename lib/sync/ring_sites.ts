/** The records of the ring's sites (`lib/protocol/internal_files/sites.ts`), for commands. */
import type { RingClient } from "../client/client.ts";
import { internalNames } from "../protocol/internal_files/names.ts";
import { decodeSites, type SiteRecords } from "../protocol/internal_files/sites.ts";
import type { StatusAnswer } from "../protocol/requests.ts";
import { hasGate } from "../protocol/wire/last_release.ts";
import { nameOf } from "../status/problem_words.ts";
import { LocalError } from "./local_error.ts";
import { readText } from "./ring_files.ts";

export async function readSites(client: RingClient): Promise<SiteRecords> {
  const names = await Array.fromAsync(client.list(internalNames.sites), ({ name }) => name);
  const texts = await Promise.all(names.map(async (name) => [name, await readText(client, name)] as const));
  return decodeSites(new Map(texts));
}

/** The names of the servers that may still run 2.0.0. They would show the wrong site, under the wrong passwords. */
export function findNotUpgraded(status: StatusAnswer): readonly string[] {
  const { id, members, notUpgraded = hasGate(status) ? [] : [id] } = status;
  return members.filter(({ id }) => notUpgraded.includes(id)).map(nameOf);
}

/** @throws {LocalError} If there is such a server. */
export function assertUpgraded(status: StatusAnswer): void {
  const names = findNotUpgraded(status);
  if (names.length > 0) throw new LocalError(`Nothing was changed: upgrade ${names.join(" and ")} first`);
}
