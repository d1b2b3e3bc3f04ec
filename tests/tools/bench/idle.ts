/** Measures the CPU time and memory of a ring of three at rest, on Linux. */
import { Machine } from "../../e2e/ring_process.ts";
import { pause } from "../chaos/pause.ts";
import { useRealRings } from "./real_ring.ts";
import { measureRest } from "./rest.ts";

/** How many small files the ring has: servers also check from time to time what they store. */
const filesCount = 1000;

/** How long the ring rests before it is measured, in milliseconds. Its code is optimized by then. */
const settleMs = 600_000;

/** How long to measure, in milliseconds: so long that each kind of regular work is part of it. */
const idleMs = 60_000;

/** Returns the CPU time and the memory of all three servers. */
export async function measureIdle(): Promise<ReadonlyMap<string, number>> {
  using _ = useRealRings();
  await using machine = await Machine.create();
  const servers = await machine.startRing(3);
  await Deno.mkdir(machine.path("site"));
  for (let index = 0; index < filesCount; index++) {
    await Deno.writeTextFile(machine.path("site", `${index}.txt`), `${index}`.repeat(1000));
  }
  const { code, stderr } = await machine.run(["put", "--ip", machine.ip, "site"]);
  if (code !== 0) throw new Error(`Cannot store the files: ${stderr}`);
  await pause(settleMs);
  const { cpuPercent, memoryMiB } = await measureRest(servers.map(({ pid }) => pid), idleMs);
  return new Map([
    ["three servers after ten minutes of rest, % of a core", cpuPercent],
    ["three servers after ten minutes of rest, MiB", memoryMiB],
  ]);
}
