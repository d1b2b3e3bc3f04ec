/** A step in which a hidden server restarts after its firewall has changed. Then the first server leaves. */
import { isHidden } from "../../../lib/ring/address.ts";
import { closeFirewall } from "../../server/peers/nat/firewall.ts";
import { hurry, passTime } from "../clock.ts";
import { Ring, type Server } from "../servers.ts";
import type { StepKind } from "./step.ts";

/** Longer than a probe and the restart after it, in milliseconds. */
const probeMs = 8000;

interface OpenedFirewall {
  /** The servers that can connect to the hidden one. */
  readonly openTo: "all" | "first" | "none";
  /** The other server that is not hidden. */
  readonly second: "runs" | "off" | "none";
  /** Whether the owner has said `--hidden` at an earlier start. */
  readonly isTold: boolean;
}

/** Plays that in a new ring. The ring of the history stays as it is. */
export const openedFirewall: StepKind<OpenedFirewall> = {
  weight: 1,
  choose: (dice) => ({
    openTo: dice.pick(["all", "all", "first", "none"] as const),
    second: dice.pick(["runs", "runs", "off", "none"] as const),
    isTold: dice.chance(0.3),
  }),
  plan: ({ id, openTo, second: state, isTold }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say(`# in a new ring, a hidden server${isTold ? " that had --hidden" : ""} restarts`);
        actor.say(`# its firewall is open to: ${openTo}; the second server: ${state}`);
        await using ring = await Ring.start({ servers: 1, site: "www/" }, `${Deno.cwd()}/ring${id}`);
        const first = ring.at(0);
        const second = state === "none" ? undefined : await ring.startNewcomer();
        const home = await ring.startNewcomer({ isHidden: true });
        await ring.settle();
        if (state === "off") await second?.stop();
        // On loopback, a newcomer never hides by itself.
        if (!isTold) Deno.removeSync(`${home.directory}/hidden`);
        home.dropHiddenFlag();

        const isReached = state !== "off" && (openTo === "all" || (openTo === "first" && state === "none"));
        const [hides, ownId, wrongHiding] = [isTold || !isReached, home.id, [] as string[]];
        const restart = async (closedTo: readonly (Server | undefined)[]) => {
          using _ = closeFirewall(closedTo.flatMap((server) => server?.address ?? []));
          await home.stop();
          await home.start();
          await passTime(probeMs);
          const { members = [] } = await first.ask(first.owner, (client) => client.status()) ?? {};
          const { status, address = "" } = members.find(({ id }) => id === ownId) ?? {};
          if (status === "alive" && isHidden(address) === hides && members.length === ring.servers.length) return;
          wrongHiding.push(`a server that should ${hides ? "" : "not "}be hidden is ${status} at ${address}`);
        };
        await restart({ all: [], first: [second], none: [first, second] }[openTo]);
        // A member never hides by itself.
        if (!hides) await restart([first, second]);

        const leaving = actor.with({ server: first, person: first.owner }).ring("leave", "--yes");
        const { isOk, text } = await hurry("ring leave ends", leaving);
        if (!isOk || text.includes("the last server") !== (hides && state !== "runs")) {
          wrongHiding.push(`ring leave says: ${text}`);
        }
        actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
        return { isOk: true, text: "", wrongHiding };
      },
    },
};
