/** Private places: the folders and files of an upload that a private list names (`../files/private_list.ts`). */
import { factOf, withFacts } from "../../protocol/facts.ts";
import { markerLine } from "../../protocol/marker.ts";
import { quoteText } from "../../protocol/name.ts";
import type { ListedFile, Readers } from "../../ring/request.ts";
import { LocalError } from "../errors.ts";
import { isWithin, privateListName } from "../files/private_list.ts";
import type { ClientContext } from "./client_context.ts";

/** The field `more` of a private file. A permission that it has stays. */
export function closedMore(more?: string): string {
  return withFacts(more, { acl: factOf({ more }, "acl") ?? "private" });
}

/** The readers of a file if it is in one of these private places: nobody, whatever passwords its new place has. */
export function readersAmong(name: string, places: readonly string[]): Readers | undefined {
  return isAmong(name, places) ? { users: [], place: name, isPrivate: true } : undefined;
}

/** How an upload keeps its private parts private. */
export interface PrivateParts {
  /** The lines of a change that makes new folders private, before their files arrive. */
  readonly folders: readonly ListedFile[];
  /** Whether a file has to be private by itself, as its folder in the ring is not. */
  readonly isPrivate: (name: string) => boolean;
}

/**
 * Plans how to keep these places private: files, folders with a slash at their ends, or all files if the name is empty.
 *
 * @throws {LocalError} If the ring cannot keep them private.
 */
export async function planPrivate(
  context: ClientContext,
  places: readonly string[],
): Promise<PrivateParts> {
  const folders: ListedFile[] = [];
  const alone: string[] = [];
  const plan = { folders, isPrivate: (name: string) => isAmong(name, alone) };
  if (places.length === 0) return plan;
  return await context.ask(async (client) => {
    const { changes, keepsPrivate } = await client.status();
    if (!changes || !keepsPrivate) {
      throw new LocalError(
        `Nothing was uploaded, as ${
          quoteText(places[0] || "/")
        } is private by the list in ${privateListName}, and a ` +
          "server of an older version is in the ring, which would show it to everybody: update that server first",
      );
    }
    for (const place of places) {
      const known = new Set<string>();
      const isNew = place.endsWith("/") &&
        (await Array.fromAsync(client.list(place, { places: known }))).length === 0 &&
        !known.has(place);
      if (isNew) folders.push(markerLine(place, "private"));
      else if (!isAmong(place, [...known])) alone.push(place);
    }
    return plan;
  });
}

function isAmong(name: string, places: readonly string[]): boolean {
  return places.some((place) => isWithin(name.normalize(), place));
}
