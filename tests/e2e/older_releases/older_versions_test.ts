/** Today's program opens every version that a release has stored as a difference (`older_versions.ts`). */
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { RingClient } from "../../../lib/client/client.ts";
import { stampMillis } from "../../../lib/ring/stamp.ts";
import { eventually } from "../../support/eventually.ts";
import { type Machine, type ServerProcess, waitForRing } from "../ring_process.ts";
import { sha256 } from "../sample.ts";
import { webUrl } from "../web_front.ts";
import { countDeltas, deltaCount, olderVersions } from "./older_versions.ts";
import { programAt, type Release, releasesWithDeltas, testReleasedData, unpack } from "./release.ts";

const withDeltas = { only: releasesWithDeltas };

const expected = olderVersions();

testReleasedData(
  "every version of a release opens whole, also after a check and a crash",
  async (machine, release) => {
    const start = await unpackOlder(machine, release);
    const server = await start("older/data");
    await assertWhole(server);
    const verified = await machine.run(["verify", ...server.clientFlags]);
    assertEquals(verified.code, 0, verified.stdout + verified.stderr);
    await server.stop("SIGKILL");
    await assertWhole(await start("older/data"));
    assertEquals(countDeltas(machine.path("older/data")), deltaCount);
  },
  withDeltas,
);

testReleasedData("a new server gets every version of a release", async (machine, release) => {
  const start = await unpackOlder(machine, release);
  const old = await start("older/data");
  const added = await start("added", "--prev-port", String(old.port));
  await waitForRing([old, added]);
  // A server lists versions only when it has fetched all that it has missed.
  await eventually(async () => {
    return (await machine.run(["versions", "shop.db", ...added.clientFlags])).code === 0;
  });
  await old.stop("SIGKILL");
  await waitForRing([added]);
  await assertWhole(added);
}, withDeltas);

/** Unpacks the data. Returns a function that starts today's server, at a time when the versions have not ended. */
async function unpackOlder(machine: Machine, release: Release) {
  await unpack("older", { directory: machine.directory, release });
  assertEquals(countDeltas(machine.path("older/data")), deltaCount);
  const made = Number(await Deno.readTextFile(machine.path("older/made")));
  const program = await programAt(machine, made + 60_000);
  return (data: string, ...flags: readonly string[]) => machine.startServer(["--data", data, ...flags], { program });
}

/** Reads each version of each file: at the ring's port, and over HTTP. */
async function assertWhole(server: ServerProcess): Promise<void> {
  using stack = new DisposableStack();
  const client = await RingClient.connect(server.address, { timeoutMs: 60_000 });
  stack.defer(() => client.close());
  for (const [name, bodies] of expected) {
    const records = await Array.fromAsync(client.versions(name));
    const versions = records.filter(({ deleted }) => !deleted).reverse();
    assertEquals(versions.map((version) => version.sha256), bodies.map(sha256), name);
    for (const [index, { stamp }] of versions.entries()) {
      const [what, bytes = Buffer.of()] = [`version ${index + 1} of ${name}`, bodies[index]];
      const { body } = await client.get(name, { stamp });
      const chunks = await Array.fromAsync(body, (chunk) => Buffer.from(chunk));
      assertEquals(sha256(Buffer.concat(chunks)), sha256(bytes), what);

      const time = new Date(stampMillis(stamp)).toISOString();
      const response = await fetch(webUrl(server, `_ring/at/${time}/${name}`));
      assertEquals(sha256(await response.bytes()), sha256(bytes), `${what}, over HTTP`);
    }
  }
}
