/**
 * A ring of each kind of `ring_kinds.ts`, as a released program has left it.
 *
 * `make.ts` runs {@linkcode makeRings} once, and puts the folder `rings/` into the archive of the release. Each ring
 * has a folder there, with the server's `data/`, and `notes.json` ({@linkcode RingNotes}).
 */
import { assertEquals } from "@std/assert";
import { cpSync } from "node:fs";
import type { Machine } from "../ring_process.ts";
import { Belongings, type Readers, type SavedBelongings } from "./ring_access.ts";
import { ringKinds } from "./ring_kinds.ts";

/** The file `notes.json`. */
export interface RingNotes {
  /** When the data was complete, in milliseconds since 1970. */
  readonly madeAt: number;
  readonly flags: readonly string[];
  readonly belongings: SavedBelongings;
  /** The answers of the released program for the stored data. */
  readonly before: Readers;
  /** Its answers after each round of later writes, by the tag of the round. */
  readonly later: Readonly<Record<string, Readers>>;
}

/** The folder of a ring in the archive. */
export function folderOfRing(description: string): string {
  return `rings/${description.replaceAll(/\W+/g, "_")}`;
}

/** Makes the folder `rings/` on a machine. */
export async function makeRings(machine: Machine, program: readonly string[]): Promise<void> {
  for (const [description, { flags = [], hasSecret = true, fill, open, write }] of Object.entries(ringKinds)) {
    const folder = folderOfRing(description);
    const belongings = Belongings.create(machine, { hasSecret });
    const first = await belongings.start(["--data", `${folder}/data`, ...flags], { program });
    await fill(first);
    assertEquals(await first.findOpen(), open, description);
    const stored = { madeAt: Date.now(), flags, belongings: belongings.saved, before: await first.findReaders() };
    await first.server.stop("SIGTERM");

    cpSync(machine.path(folder, "data"), machine.path("copies", folder), { recursive: true });
    const copy = await belongings.start(["--data", `copies/${folder}`, ...flags], { program });
    const later: Record<string, Readers> = {};
    for (const tag of ["new", "old"]) later[tag] = await write(copy, tag).then(() => copy.findReaders());
    await copy.server.stop("SIGKILL");
    const notes: RingNotes = { ...stored, later };
    await Deno.writeTextFile(machine.path(folder, "notes.json"), JSON.stringify(notes, null, 1));
  }
}
