/**
 * Compares what a change in a large file costs between two folders: with ring, with Syncthing, and with the last release.
 */
import { fileURLToPath } from "node:url";
import type { Comparison, Pair, Row } from "../comparison.ts";
import type { ChangeCosts, ChangeFigures } from "./changes_child.ts";

const peer = "Syncthing";

/** Each row, its figure, and the figures of its peer. */
const lines: readonly (readonly [Row, keyof ChangeCosts, (keyof ChangeFigures)?])[] = [
  [{ work: "one byte changed: on the wire", peer, unit: "MB" }, "changedMB", "syncthing"],
  [{ work: "one byte inserted at the start", peer, unit: "MB" }, "insertedMB", "syncthing"],
  [{ work: "a copy of the file", peer, unit: "MB" }, "copyMB", "syncthing"],
  [{ work: "growth of each server for the changed byte", unit: "MB" }, "growthMB"],
  [{ work: "the changed byte arrives, at 10 Mbit/s", peer, unit: "s" }, "slowSeconds", "syncthing"],
  [{ work: "a new file arrives", peer, unit: "s" }, "newSeconds", "syncthing"],
  [{ work: "a new file arrives", peer: "the last release", unit: "s" }, "newSeconds", "release"],
];

export const changes: Comparison = {
  rows: lines.map(([row]) => row),
  programs: ["syncthing", "unshare", "tc"],
  roundsMax: 1,
  fairness: "A file of 200 MB with random bytes, in two folders. ring: two servers and two mirrors, " +
    "so the file crosses three connections. Syncthing: two devices with one connection, and its " +
    "least delay for more changes, 10 ms. They run in a network namespace, whose one interface " +
    "counts all bytes, headers included. With 10 Mbit/s, all connections share that rate. Times " +
    "are medians of 3, from the end of the save until the other folder has it.",
  async measure() {
    const child = fileURLToPath(new URL("changes_child.ts", import.meta.url));
    const args = ["--map-root-user", "--net", Deno.execPath(), "run", "-A", "--quiet", child];
    const { success, stdout } = await new Deno.Command("unshare", { args, stderr: "inherit" }).output();
    if (!success) throw new Error(`${child} has failed`);
    const figures: ChangeFigures = JSON.parse(new TextDecoder().decode(stdout));
    return new Map(
      lines.map((
        [row, figure, other],
      ): [Row, Pair] => [row, {
        ours: figures.ring[figure] ?? NaN,
        ...(other && { theirs: figures[other][figure] ?? NaN }),
      }]),
    );
  },
};
