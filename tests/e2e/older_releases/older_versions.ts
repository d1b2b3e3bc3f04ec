/**
 * Older versions of large files, which a released program has stored as differences (format 8).
 *
 * `make.ts` runs {@linkcode makeOlderVersions} once, and puts the folder `older/` into the archive of the release:
 * `data/` of a server that was killed, and `made`, the time in milliseconds since 1970. The contents are computed here,
 * so the expected bytes come from no version of the program.
 */
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { bodyFilesIn, formatIn } from "../../storage/deltas/large_versions.ts";
import { eventually } from "../../support/eventually.ts";
import type { Machine } from "../ring_process.ts";
import { putOverWeb, webUrl } from "../web_front.ts";

/**
 * A body of 5 MB that takes little room in the archive: numbered copies of one block. The block has a place where a
 * piece ends (`lib/protocol/chunks.ts`), as real files have now and then.
 */
function blocksOf(label: string): Buffer {
  const block = createHash("shake128", { outputLength: 25_000 }).update("b").digest();
  return Buffer.concat(Array.from({ length: 200 }, (_, n) => [Buffer.from(label + n), block]).flat());
}

/** A body with a text in place of `length` bytes from `at` on. */
function edit(body: Buffer, { at, length = 0, text = "" }: Edit): Buffer {
  return Buffer.concat([body.subarray(0, at), Buffer.from(text), body.subarray(at + length)]);
}

interface Edit {
  readonly at: number;
  readonly length?: number;
  readonly text?: string;
}

/** A body, and the result of each edit after the other. */
function historyOf(label: string, edits: readonly Edit[]): readonly Buffer[] {
  const bodies = [blocksOf(label)];
  for (const one of edits) bodies.push(edit(bodies.at(-1) as Buffer, one));
  return bodies;
}

/** The contents that each file has had, the oldest first. */
export function olderVersions(): ReadonlyMap<string, readonly Buffer[]> {
  const chain = historyOf("shop", [
    { at: 0, text: "inserted at the start" },
    { at: 2_500_000, length: 11, text: "overwritten" },
    { at: Infinity, text: "appended" },
    { at: 1_000_000, length: 150_030 },
  ]);
  const restored = historyOf("notes", [{ at: 3_000_000, text: "a mistake" }]);
  return new Map([
    ["shop.db", chain],
    // This file has the body of an older version of another one.
    ["copy.db", chain.slice(2, 3)],
    ["restored.txt", [...restored, ...restored.slice(0, 1)]],
    [deletedName, historyOf("film", [{ at: 4_000_000, length: 3, text: "cut" }])],
  ]);
}

/** The file that is deleted in the end: the base of its difference is a version, too. */
export const deletedName = "deleted.bin";

/** How many of the bodies are differences. */
export const deltaCount = 5;

/** The number of differences in a data folder. */
export function countDeltas(data: string): number {
  return bodyFilesIn(data).filter((path) => path.startsWith("differences/")).length;
}

/** Makes the folder `older/` on a machine, with a released server. */
export async function makeOlderVersions(machine: Machine, program: readonly string[]): Promise<void> {
  const data = machine.path("older/data");
  const server = await machine.startServer(["--data", "older/data"], { program });
  for (const [name, bodies] of olderVersions()) {
    for (const body of bodies) await putOverWeb(server, name, new Uint8Array(body));
  }
  await (await fetch(webUrl(server, deletedName), { method: "DELETE" })).body?.cancel();
  const bodyCount = 9;
  await eventually(() => countDeltas(data) === deltaCount && bodyFilesIn(data).length === bodyCount, {
    what: "the differences",
  });
  await server.stop("SIGKILL");
  await Deno.writeTextFile(machine.path("older/made"), String(Date.now()));
  // Opening the database would empty its log.
  await new Deno.Command("cp", { args: ["-a", data, machine.path("older-copy")] }).output();
  assertEquals(formatIn(machine.path("older-copy")), 8);
}
