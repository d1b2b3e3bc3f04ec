/** The campaign with a misbehaving member, which tells every lie many times to every server. */
import { setTimeout as delay } from "node:timers/promises";
import type { Member } from "../../../lib/ring/membership/member.ts";
import { Random } from "../../../lib/simulator/random.ts";
import type { CampaignOptions } from "./campaign.ts";
import { FakeMember } from "./fake_member.ts";
import { lies } from "./lies.ts";
import { besiege } from "./siege.ts";
import type { Target } from "./target.ts";

/** How many lies are sent before the measurement, to warm up the servers. */
const warmUpLies = 1000;

/** The pause after each lie, and during the measurement after all lies of one kind, in milliseconds. */
const lieMs = 2;
const restMsMax = 500;

/** Runs the campaign, and returns the errors that it found. */
export function fuzzMember({ seed, frames, print }: CampaignOptions): Promise<readonly string[]> {
  return besiege({
    seed,
    print,
    // The member can make others look dead, and writes wait until they refute it. So only a long run, in which few
    // answers are late, checks the times.
    isTimed: frames > warmUpLies,
    isPatient: true,
    attack: async (target, isEarnest) => {
      const began = performance.now();
      const random = new Random(isEarnest ? seed : `${seed}/warm`);
      const told = await lie(target, {
        random,
        count: isEarnest ? frames : Math.min(frames, warmUpLies),
        restMs: isEarnest && frames > warmUpLies ? restMsMax : 0,
      });
      const seconds = (performance.now() - began) / 1000;
      if (isEarnest) {
        print(`${told} lies of ${Object.keys(lies).length} kinds in ${seconds.toFixed(1)} s`);
      }
      return [];
    },
  });
}

/** Joins the ring, sends lies, and disappears. Returns how many lies were sent. */
async function lie(
  target: Target,
  { random, count, restMs }: { random: Random; count: number; restMs: number },
): Promise<number> {
  await using member = new FakeMember(random);
  const statuses = await target.statuses();
  const honest = statuses.flatMap(({ id, members }) => members.filter((one) => one.id === id));
  await member.join(target.servers[0]?.address ?? "");
  let told = 0;
  const kinds = Object.values(lies);
  const perKind = Math.ceil(count / kinds.length);
  for (const make of kinds) {
    for (let times = 0; times < perKind; times++, told++) {
      const receiver = current(random.pick(honest), member.members);
      if (receiver === undefined) continue;
      const all = honest.map((one) => current(one, member.members) ?? one);
      const liar = { random, self: member.id, receiver, honest: all, list: member.listOf(receiver.id) };
      await member.lie(receiver.address, ...make(liar));
      await delay(lieMs);
    }
    // Gives the servers time to react: they retry hops, and refute claims that they are dead.
    await delay(restMs);
  }
  return told;
}

/** The latest known record of a server, with the address and position that it had at the start. */
function current(server: Member | undefined, heard: readonly Member[]): Member | undefined {
  const news = heard.find(({ id }) => id === server?.id);
  if (server === undefined || news === undefined) return server;
  return { ...news, address: server.address, position: server.position };
}
