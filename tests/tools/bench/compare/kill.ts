/** Compares how long the other four members take to notice that one was killed: ring servers, and agents of serf. */
import { Machine } from "../../../e2e/ring_process.ts";
import { type Comparison, inTurn, type Row } from "../comparison.ts";
import { timeToClose } from "../kill.ts";
import { SerfCluster } from "../peers/serf.ts";

const members = 5;
/** The index of the killed member, from 0. */
const victim = 2;

const peer = "serf, local profile";
const killed: Row = { work: `kill -9 of one of ${members}: until the other four know`, peer, unit: "ms" };
const stopped: Row = { work: "same, but stopped (SIGSTOP), so that it is only silent", peer, unit: "ms" };

export const kill: Comparison = {
  rows: [killed, stopped],
  programs: ["serf"],
  fairness: "Five processes on one machine, without other load. ring: the time until all four others " +
    "have printed the ring without the fifth, with a check every second (the default). serf: " +
    "the time until all four others have logged `EventMemberFailed`, with `-profile local`, " +
    "its fastest. If a process is killed, its machine refuses connections to its port. ring " +
    "takes that as proof. serf uses UDP, and waits for missed answers and suspicion. If a " +
    "process is only stopped, or its machine is gone, both notice only that it is silent.",
  async measure(round) {
    return new Map([[killed, await measure(round, "SIGKILL")], [stopped, await measure(round, "SIGSTOP")]]);
  },
};

function measure(round: number, signal: "SIGKILL" | "SIGSTOP") {
  return inTurn(round, () => timeToClose(signal), () => timeToNotice(signal));
}

async function timeToNotice(signal: "SIGKILL" | "SIGSTOP"): Promise<number> {
  await using machine = await Machine.create();
  await using cluster = await SerfCluster.start(machine, members);
  return await cluster.timeToNotice(victim, signal);
}
