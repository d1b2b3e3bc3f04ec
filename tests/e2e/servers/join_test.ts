/** Servers that join a ring with large or many files. */
import { assert, assertEquals } from "@std/assert";
import { RingClient } from "../../../lib/client/client.ts";
import type { StatusAnswer } from "../../../lib/protocol/requests.ts";
import { pageRecordsMax } from "../../../lib/ring/file_record.ts";
import { eventually } from "../../support/eventually.ts";
import { residentMiB } from "../process_cost.ts";
import { ringCommand, type ServerProcess } from "../ring_process.ts";
import { testOnMachine } from "../test_on_machine.ts";

const largeMiB = 192;
/** The memory limit for each server: enough for an idle one, but not with the whole file in memory. */
const memoryMiBMax = 192;

testOnMachine("a server that joins a ring with large files needs little memory", async (machine) => {
  // With the flags of the executable.
  const options = { program: ringCommand() };
  const first = await machine.startServer([], options);
  {
    using file = await Deno.create(machine.path("large"));
    await file.truncate(largeMiB * 2 ** 20);
  }
  const put = await first.runClient(["--put", "large"]);
  assertEquals(put.code, 0, put.stderr);
  const second = await machine.startServer(["--prev-port", `${first.port}`], options);
  await untilAlive(second);
  assertEquals((await statusOf(second)).bytes, largeMiB * 2 ** 20);
  for (const server of [first, second]) {
    const peak = await residentMiB(server.pid, "VmHWM");
    assert(peak < memoryMiBMax, `${server.address} took ${peak} MiB`);
  }
});

const filesCount = 5000;
/**
 * How many records the server may get a second time. It applies two pages at once, and gets an interrupted bucket
 * (`lib/storage/store_rules.ts`) again as a whole. On a busy machine it also asks twice for a page that is late.
 */
const againMax = 6 * pageRecordsMax;

testOnMachine("a join that was interrupted fetches only the missing files", async (machine) => {
  const first = await machine.startServer();
  await fill(first);
  const second = await machine.startServer(["--prev-port", `${first.port}`]);
  let held = 0;
  await eventually(async () => {
    held = (await statusOf(second)).files;
    return held > filesCount / 2;
  }, { what: "half of the files" });
  await second.stop("SIGKILL");
  const back = await machine.startServer(["--port", `${second.port}`]);
  await untilAlive(back);
  assertEquals((await statusOf(back)).digest, (await statusOf(first)).digest);
  const { stdout } = await back.runClient(["--status", "--json"]);
  const { web } = JSON.parse(stdout).members[0];
  const metrics = await (await fetch(`${web}_ring/metrics`)).text();
  const brought = Number(/^ring_repaired_records_total (\d+)$/m.exec(metrics)?.[1]);
  assert(brought <= filesCount - held + againMax, `fetched ${brought} files, although it had ${held} already`);
});

async function fill({ address }: ServerProcess): Promise<void> {
  const client = await RingClient.connect(address, { timeoutMs: 20_000 });
  const body = new Uint8Array(100);
  const puts = Array.from(
    { length: filesCount },
    (_, index) => client.put(`file-${index}`, { size: body.length, body }),
  );
  await Promise.all(puts);
  client.close();
}

async function untilAlive(server: ServerProcess): Promise<void> {
  await eventually(async () => {
    const { id, members } = await statusOf(server);
    return members.find((member) => member.id === id)?.status === "alive";
  }, { what: "the new server to have all files", withinMs: 60_000 });
}

async function statusOf({ address }: ServerProcess): Promise<StatusAnswer> {
  const client = await RingClient.connect(address, { timeoutMs: 10_000 });
  return await client.status().finally(() => client.close());
}
