/**
 * Compares the time from the start of the processes to the first PUT: three ring servers, and three members of etcd.
 */
import { Machine } from "../../../e2e/ring_process.ts";
import { eventually } from "../../../support/eventually.ts";
import { type Comparison, inTurn, type Row } from "../comparison.ts";
import { formRing } from "../forming.ts";
import { EtcdCluster } from "../peers/etcd.ts";
import { putAsOwner } from "../real_ring.ts";

const servers = 3;
/** How long etcd may take to elect a leader, in milliseconds. */
const startMsMax = 30_000;

const row: Row = { work: `form ${servers} servers, and the first PUT`, peer: "etcd ×3", unit: "ms" };

export const form: Comparison = {
  rows: [row],
  programs: ["etcd"],
  fairness: "The time from the start of the first process, with empty data directories, to the " +
    "answer to the first PUT over HTTP. The same client sends it. ring: the second and the " +
    "third server start when the first one listens. The PUT is sent when all three print the " +
    "ring, and its answer must have `Ring-Copies: 3`. etcd: all three start at once, with a " +
    "static list and the default times, so an election begins after 1 to 2 s. The client " +
    "repeats the PUT every 10 ms until it succeeds, for which two of three are needed. " +
    "`ring` runs from source (`deno run`) unless `RING_EXECUTABLE` names an executable.",
  async measure(round) {
    return new Map([[row, await inTurn(round, putAtRing, putAtEtcd)]]);
  },
};

async function putAtRing(): Promise<number> {
  await using machine = await Machine.create();
  const start = performance.now();
  const first = await formRing(machine);
  const copies = (await putAsOwner(first, { name: "first", body: "put" })).get("ring-copies");
  if (copies !== `${servers}`) throw new Error(`The first PUT has ${copies} copies`);
  return performance.now() - start;
}

async function putAtEtcd(): Promise<number> {
  await using machine = await Machine.create();
  const start = performance.now();
  await using cluster = await EtcdCluster.spawn(machine, servers);
  await eventually(() => cluster.takesWrites(), { withinMs: startMsMax, what: "etcd" });
  return performance.now() - start;
}
