/** A step in which a site comes from another host: with that host's files, and with a mistake in its rules. */
import { dirname } from "node:path";
import { Ring } from "../servers.ts";
import type { StepKind } from "./step.ts";
import { findFaults } from "./visits.ts";

/**
 * The deploy names the rule and the file. Both servers follow the other rules, and no visitor gets that file. The ring
 * of the history stays as it is.
 */
export const movedSite: StepKind<{ readonly rule: string; readonly file: string }> = {
  weight: 1,
  choose: (dice) => ({
    rule: dice.pick(["/*:", "/blog/*:", "/:splat/old/*", "/:1/*"]),
    file: dice.pick(["_worker.js", "_worker.js/index.js", "netlify.toml", "wrangler.toml"]),
  }),
  plan: ({ id, rule, file }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say(`# in a new ring, a site is deployed that has ${file}, and rules for ${rule}`);
        await using ring = await Ring.start({ servers: 2, site: "www/" });
        const texts = {
          "index.html": "start",
          "members/a.html": "members",
          "_headers": `${rule}\n  X-A: 1\n/members/*\n  Basic-Auth: ada:password\n`,
          "_redirects": `${rule} /\n/old / 301\n`,
          [file]: "keys",
        };
        for (const [name, text] of Object.entries(texts)) {
          Deno.mkdirSync(dirname(`moved${id}/${name}`), { recursive: true });
          Deno.writeTextFileSync(`moved${id}/${name}`, text);
        }
        const { text } = await actor.with({ server: ring.at(0), person: ring.at(0).owner }).ring("sync", `moved${id}/`);
        const named = [/line 1 of \S+_headers/, /line 1 of \S+_redirects/, /Left out .*(_worker|toml)/];
        const unserved = named.filter((one) => !one.test(text)).map((one) => `the deploy does not say ${one}`);
        const statuses = { "": 200, "old": 301, "members/a.html": 401, "blog/a:": 404, [file]: 404 };
        for (const server of ring.servers) {
          for (const [path, status] of Object.entries(statuses)) {
            unserved.push(...await findFaults(server, { path, statuses: [status] }));
          }
        }
        actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
        return { isOk: true, text: "", unserved };
      },
    },
};
