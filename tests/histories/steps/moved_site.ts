/** A step in which a site comes from another host: with that host's files, and with a mistake in its rules. */
import { dirname } from "node:path";
import { Ring } from "../servers.ts";
import type { StepKind } from "./step.ts";
import { findFaults } from "./visits.ts";

/** The redirects of a site with a long past. */
const oldAddresses = Array.from({ length: 3000 }, (_, index) => `/p${index}${index % 10 ? "" : "/*"} /\n`).join("");

const settings = `[build]\npublish = "dist"\n[[headers]]\nfor = "/staff/*"\nvalues.Basic-Auth = "ada:password"\n`;

/**
 * The deploy names the rule and the file. Both servers follow the other rules, and no visitor gets that file, nor a
 * page whose password is only in the project's `netlify.toml`. The ring of the history stays as it is.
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
          "_redirects": `${rule} /\n${oldAddresses}/old / 301\n/older/* / 301\n`,
          [file]: "keys",
        };
        const deploy = (files: Readonly<Record<string, string>>) => {
          for (const [name, text] of Object.entries(files)) {
            Deno.mkdirSync(dirname(`moved${id}/dist/${name}`), { recursive: true });
            Deno.writeTextFileSync(`moved${id}/dist/${name}`, text);
          }
          return actor.with({ server: ring.at(0), person: ring.at(0).owner }).ring("sync", `moved${id}/dist/`);
        };
        const { text } = await deploy({ ...texts, "../netlify.toml": settings });
        await deploy({ "staff/a.html": "staff" });
        const named = [
          /line 1 of \S+_headers/,
          /line 1 of \S+_redirects/,
          /Left out .*(_worker|toml)/,
          /1 rule in \S+toml/,
        ];
        const unserved = named.filter((one) => !one.test(text)).map((one) => `the deploy does not say ${one}`);
        const statuses = {
          "": 200,
          "old": 301,
          "older/a": 301,
          "members/a.html": 401,
          "staff/a.html": 404,
          "blog/a:": 404,
          [file]: 404,
        };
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
