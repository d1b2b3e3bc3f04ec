/**
 * A step in which a server misses deploys in a partition, and is killed before it has their versions. After its next
 * start, it has to show the preview, and to roll back to each deploy.
 */
import { replaceMethod } from "../../server/double.ts";
import { passLongTime, passTime, waitUntil } from "../clock.ts";
import { Ring, type Server } from "../servers.ts";
import { partition } from "../troubles/partition.ts";
import { NumberedSite } from "./numbered_site.ts";
import type { StepKind } from "./step.ts";
import { put } from "./visits.ts";

interface KilledCatchUp {
  /**
   * When it is killed:
   * - `fetch`: after the partition, when the first versions arrive.
   * - `partition`: minutes after the deploys, when it has stored a file of its own.
   */
  readonly moment: "fetch" | "partition";
  /** Whether the other server is killed, too, while it is down. */
  readonly killsBoth?: true;
}

/** Plays this in a new ring. The ring of the history stays as it is. */
export const killedCatchUp: StepKind<KilledCatchUp> = {
  weight: 0,
  choose: (dice) => ({
    moment: dice.pick(["fetch", "partition"] as const),
    ...(dice.chance(0.5) && { killsBoth: true }),
  }),
  plan: ({ id, moment, killsBoth }, { actor }) => ({
    lastsMs: moment === "partition" ? 300_000 : 0,
    async run() {
      actor.say("# in a new ring of two servers:");
      await using ring = await Ring.start({ servers: 2, site: "www/" }, `${Deno.cwd()}/ring${id}`);
      const [first, second, site] = [ring.at(0), ring.at(1), new NumberedSite(actor, `site${id}/`)];
      await site.deploy(first);
      let preview: string;
      {
        actor.say("# the network between the servers fails");
        using _ = partition();
        await passTime(6000);
        for (const _ of [2, 3]) await site.deploy(first);
        preview = await site.preview(first);
        await site.deploy(first);
        if (moment === "partition") {
          for (const server of ring.live) await server.disconnect();
          await passLongTime(300_000);
          await put(second, { "note.txt": "note" });
          await second.stop({ isKilled: true });
        }
      }
      if (moment === "fetch") await killInFetch(second);
      actor.say(`# ${killsBoth ? "both servers are" : "server 2 is"} killed in the ${moment}, and started again`);
      if (killsBoth) await first.stop({ isKilled: true }).then(() => first.start());
      await second.start();
      await ring.settle();
      const shown = await site.visitPreview(second, preview);
      const found = shown === 3 ? await rollBack(site, [second, first]) : [`server 2 answers a preview with ${shown}`];
      actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
      return { isOk: true, text: "", needlessGaps: found };
    },
  }),
};

async function killInFetch(server: Server): Promise<void> {
  let isKilled = false;
  using _ = replaceMethod(server.store, "keepVersions", (keep) => (versions, gaps) => {
    if (versions.length === 0 && !isKilled) return keep.call(server.store, versions, gaps);
    isKilled = true;
    server.faults.kill();
    throw new Error("The server was killed");
  });
  await waitUntil("the first versions arrive", () => isKilled);
  await server.stop();
}

/** Makes each older deploy live at each server. Returns the findings. */
async function rollBack(site: NumberedSite, servers: readonly Server[]): Promise<readonly string[]> {
  const found: string[] = [];
  let ids: readonly string[] | undefined;
  for (const server of servers) {
    ids ??= await listDeploys(site, server);
    if (ids.length !== site.count) return [`${server.name} lists ${ids.length} of ${site.count} deploys`];
    for (const [index, id] of ids.slice(0, -1).entries()) {
      const { isOk, text } = await site.ring(server, "publish", id, "--yes");
      const seen = await site.visit(server);
      if (!isOk) found.push(`${server.name} refuses the rollback to deploy ${index + 1}: ${text}`);
      else if (seen !== index + 1) found.push(`after the rollback to ${index + 1}, ${server.name} serves ${seen}`);
    }
  }
  return found;
}

/** The IDs of the deploys, the oldest first. */
async function listDeploys(site: NumberedSite, server: Server): Promise<readonly string[]> {
  const { text } = await site.ring(server, "deploys", "--json");
  const { deploys }: { deploys: readonly { id: string }[] } = JSON.parse(/^\{.*/m.exec(text)?.[0] ?? text);
  return deploys.map(({ id }) => id).toReversed();
}
