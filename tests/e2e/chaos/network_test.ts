/** Checks that the simulated faults of networks and clocks have an effect, if this machine supports them. */
import { assertEquals } from "@std/assert";
import { needs } from "../../support/permission.ts";
import { type Network, openNetwork } from "../../tools/chaos/network.ts";
import { canSetClocks, WallClock } from "../../tools/chaos/wall_clock.ts";

/** How long a connection may take, in seconds. */
const connectSecondsMax = 1;

Deno.test({
  name: "a cut drops the packets from one server to another, but not those from a third server",
  ...needs("run", "net", "read", "write", "env"),
  async fn() {
    await using network = await openNetwork(3, { isLoopback: false, isReachable: false });
    if (!network.canCut) return;
    assertEquals(await reaches(network, { from: 0, to: 1 }), true);
    await network.setCuts([{ from: 0, to: 1 }]);
    assertEquals(await reaches(network, { from: 0, to: 1 }), false);
    assertEquals(await reaches(network, { from: 2, to: 1 }), true);
    await network.setCuts([]);
    assertEquals(await reaches(network, { from: 0, to: 1 }), true);
  },
});

Deno.test({
  name: "a program uses the wrong clock that the chaos test sets for it",
  ...needs("run", "read", "write", "env"),
  async fn() {
    const directory = await Deno.makeTempDir();
    try {
      if (!await canSetClocks(directory)) return;
      const clock = await WallClock.create(directory, "clock");
      for (const stepMs of [0, 3_600_000, -3_600_000]) {
        await clock.set(stepMs);
        const off = await clock.read() - Date.now() - stepMs;
        assertEquals(Math.abs(off) < 30_000, true, `off by ${off} ms`);
      }
    } finally {
      await Deno.remove(directory, { recursive: true });
    }
  },
});

/**
 * Whether the connection from one server to the other is refused in time: nobody listens there, so a refusal proves
 * that packets travel in both directions.
 */
async function reaches(
  network: Network,
  { from, to }: { readonly from: number; readonly to: number },
): Promise<boolean> {
  const connect = `exec 3<>/dev/tcp/${network.ip(to)}/1`;
  const [command = "", ...args] = [...network.prefix(from), ...[
    "timeout",
    String(connectSecondsMax),
    "bash",
    "-c",
    connect,
  ]];
  const { stderr } = await new Deno.Command(command, { args }).output();
  return new TextDecoder().decode(stderr).includes("refused");
}
