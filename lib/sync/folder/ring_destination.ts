/** Asks the ring about the path that `ring put` and `ring sync` upload to. */
import { ReaderMap } from "../../client/reader_map.ts";
import type { Remote } from "../../client/remote.ts";
import { isPublished } from "../../protocol/internal_files/privacy.ts";
import { findPublished } from "./excluded_files.ts";
import type { Destination } from "./local_files.ts";

/** The destination in a ring. */
export function destinationIn(remote: Remote): Destination {
  return {
    findAudiences: (place) => remote.ask((client) => client.findAudiences(place)),
    obeysPasswords: async (name) => isPublished(await remote.status(), name),
    isForEverybody: (place) =>
      remote.ask(async (client) => {
        const readers = new ReaderMap();
        await client.list(place, { readers }).next();
        const hasNoLink = readers.keys?.every(({ isLink }) => !isLink) === true && !readers.hasMoreKeys;
        return client.secret !== undefined && hasNoLink && readers.places.get(place) === "everybody";
      }),
    findPublished: (files) => remote.ask((client) => findPublished(client, files)),
  };
}
