/** Runs `ring mirror` for a step that has a ring of its own. */
import { hash } from "node:crypto";
import type { FileRecord } from "../../lib/ring/file_record.ts";
import { ifFound } from "../../lib/storage/system/data_directory.ts";
import { compareStamps } from "../../lib/storage/versions/version_rules.ts";
import type { Actor } from "./actor.ts";
import { hurry, waitUntil } from "./clock.ts";
import type { Ring } from "./servers.ts";

/** The current record of a name. A full server may lack it. */
export function newestIn(ring: Ring, name: string): FileRecord | undefined {
  return ring.live.flatMap(({ store }) => store.look(name) ?? []).sort(compareStamps)[0];
}

/** Mirrors a folder until these files are equal with those at `place`, or have no room. Returns whether they are equal. */
export async function mirrorFiles(
  actor: Actor,
  { ring, folder, place, leaves }: {
    readonly ring: Ring;
    readonly folder: string;
    readonly place: string;
    readonly leaves: readonly string[];
  },
): Promise<boolean> {
  const isEqual = (leaf: string) => {
    const record = newestIn(ring, place + leaf);
    const bytes = ifFound(() => Deno.readFileSync(`${folder}/${leaf}`));
    return (record?.deleted ? undefined : record?.sha256) === (bytes && hash("sha256", bytes));
  };
  const words = ["mirror", folder, "--to", place];
  const running = actor.start(words);
  await waitUntil(
    "the mirror is equal, or has no room",
    () =>
      running.output.includes("no room") || (running.output.includes("equal with the ring") && leaves.every(isEqual)),
  ).finally(() => running.interrupt());
  await hurry("the mirror ends", actor.finish(words, running));
  return leaves.every(isEqual);
}
