/**
 * Measures how long a server takes to join a ring with many files: from its start until it reports that it has all
 * files.
 */
import { RingClient } from "../../../lib/client/client.ts";
import { Machine } from "../../e2e/ring_process.ts";
import { eventually } from "../../support/eventually.ts";

const files = 50_000;
const bodyBytes = 1024;
const connections = 16;

/** The rate includes the time for starting the process. */
export async function measureJoin(): Promise<ReadonlyMap<string, number>> {
  await using machine = await Machine.create();
  const first = await machine.startServer();
  await fill(first.address);
  const start = performance.now();
  const second = await machine.startServer(["--prev-port", `${first.port}`]);
  const client = await RingClient.connect(second.address, { timeoutMs: 10_000 });
  await eventually(async () => {
    const { id, members } = await client.status();
    return members.find((member) => member.id === id)?.status === "alive";
  }, { withinMs: 120_000 });
  const seconds = (performance.now() - start) / 1000;
  const { files: held } = await client.status();
  client.close();
  if (held !== files) throw new Error(`The server that joined holds ${held} of ${files} files`);
  return new Map([
    ["join with 50,000 files of 1 KiB, s", seconds],
    ["join with 50,000 files of 1 KiB, files/s", files / seconds],
  ]);
}

async function fill(address: string): Promise<void> {
  const names = Array.from({ length: files }, (_, index) => `file-${index}`).values();
  await Promise.all(Array.from({ length: connections }, async () => {
    const client = await RingClient.connect(address, { timeoutMs: 10_000 });
    for (const name of names) {
      const body = crypto.getRandomValues(new Uint8Array(bodyBytes));
      await client.put(name, { size: bodyBytes, body });
    }
    client.close();
  }));
}
