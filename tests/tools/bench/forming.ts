/** Measures the time from the start of three processes until each of them has printed the complete ring. */
import { Machine, type ServerProcess, waitForOneRing } from "../../e2e/ring_process.ts";
import { eventually } from "../../support/eventually.ts";

/** Measures this with the servers started as by a script. */
export async function measureForming(): Promise<ReadonlyMap<string, number>> {
  await using machine = await Machine.create();
  const start = performance.now();
  await formRing(machine);
  return new Map([["form a ring of three, ms", performance.now() - start]]);
}

/**
 * Starts the second and third server as soon as the first listens, as a script would; returns the first
 * when all three print the ring.
 */
export async function formRing(machine: Machine): Promise<ServerProcess> {
  const first = machine.spawnServer();
  await first.waitForLine(/^listening /);
  const previous = ["--prev-port", `${first.port}`];
  const others = [machine.spawnServer(previous), machine.spawnServer(previous)];
  await eventually(() => others.every((server) => server.isListening));
  await waitForOneRing([first, ...others]);
  return first;
}
