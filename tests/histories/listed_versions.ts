/** The rule that what is listed comes back: for each version of `ring versions`, and for no other content. */
import { hash } from "node:crypto";
import type { FileRecord } from "../../lib/ring/file_record.ts";
import { stampMillis } from "../../lib/ring/stamp.ts";
import { hurry } from "./clock.ts";
import type { Server } from "./servers.ts";

/**
 * Asks for each version by its time, as `ring get --at` and `ring restore` do, and downloads it. `former` has versions
 * that the server has listed earlier: the time of a dropped one has to be refused.
 */
export async function findWrongVersions(
  server: Server,
  { name, former = [] }: { readonly name: string; readonly former?: readonly FileRecord[] },
): Promise<readonly string[]> {
  const findings: string[] = [];
  const listing = server.ask(server.owner, (client) => Array.fromAsync(client.versions(name)));
  const listed = await hurry("a server lists versions", listing) ?? [];
  const all = [...new Map([...former, ...listed].map((record) => [record.stamp, record])).values()];
  for (const version of all) {
    const at = stampMillis(version.stamp);
    // A time names only the last write of its millisecond.
    if (version.deleted || all.some(({ stamp }) => stamp > version.stamp && stampMillis(stamp) === at)) continue;
    const asking = server.ask(server.owner, (client) => client.plan({ prefix: name, at, follows: true }));
    const plan = await hurry("a server plans", asking);
    const text = plan && await server.download(server.owner, name, plan.steps[0]?.to?.stamp);
    if (text === undefined ? listed.includes(version) : hash("sha256", text) !== version.sha256) {
      findings.push(`${server.name} ${plan ? "gives another content for" : "lists, but refuses"} a version of ${name}`);
    }
  }
  return findings;
}
