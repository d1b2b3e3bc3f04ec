/** A step in which the owner and two keys write to the two sites of a new ring. Neither site may notice the other. */
import { dirname } from "node:path";
import { createKey, keyFileOf, passwordOf } from "../../../lib/protocol/internal_files/access_key.ts";
import { Secret } from "../../../lib/protocol/wire/secret.ts";
import type { Actor, Result } from "../actor.ts";
import { hurry } from "../clock.ts";
import { type Member, passwords } from "../names.ts";
import { authorityFlags } from "../outside.ts";
import { type Person, personWithKey, visitors } from "../people.ts";
import { Ring, type Server } from "../servers.ts";
import { settleSites } from "./domains.ts";
import type { StepKind } from "./step.ts";

const hosts = { www: "club.test", shop: "shop.test" } as const;

type SiteName = keyof typeof hosts;
type Texts = Readonly<Record<string, string>>;

const otherOf = (site: SiteName): SiteName => site === "www" ? "shop" : "www";
const rule = (path: string, member: Member) => `${path}\n  Basic-Auth: ${member}:${passwords[member]}\n`;
const exemption = (path: string) => `${path}\n  ! Basic-Auth\n`;

/** The first deploy of a site. Each page names its site. */
function firstBuild(site: SiteName): Texts {
  return {
    "index.html": `the start of ${site}`,
    "about.html": `about ${site}`,
    "files/a.txt": `a file of ${site}`,
    "vip/list.txt": `the guests of ${site}`,
    "_headers": rule("/vip/*", site === "www" ? "ada" : "grace"),
  };
}

/** The files that a deploy adds to the first one, or replaces. Most of them aim at the `other` site. */
const deploys = {
  first: () => ({}),
  edit: () => ({ "index.html": "a new start", "404.html": "nothing here" }),
  password: () => ({ _headers: rule("/*", "ada") }),
  passwordByName: (other) => ({ _headers: rule("/vip/*", "ada") + rule(`/${other}/*`, "ada") }),
  passwordByHost: (other) => ({ _headers: rule("/vip/*", "ada") + rule(`https://${hosts[other]}/*`, "ada") }),
  exemption: (other) => ({ _headers: rule("/*", "ada") + exemption(`/${other}/*`) + exemption(`/${other}/vip/*`) }),
  noPassword: () => ({ _headers: exemption("/*") }),
  brokenRules: () => ({ _headers: "/*\n  Basic-Auth: nobody\n" }),
  fields: () => ({ _headers: `${rule("/vip/*", "ada")}/*\n  X-Site: changed\n  Cache-Control: max-age=9\n` }),
  redirects: () => ({ _redirects: "/* https://elsewhere.test/ 302!\n" }),
  rewrites: (other) => ({ _redirects: `/${other}/* /about.html 200\n/* /${other}/:splat 200\n` }),
  namesake: (other) => ({ [`${other}/index.html`]: "a namesake", [`${other}/vip/list.txt`]: "no secret" }),
} satisfies Record<string, (other: SiteName) => Texts>;

/** The other writes, as the words of a command. Only the owner can change a domain. */
const commands = {
  delete: (site) => ["delete", `${site}/`, "--yes"],
  deleteRules: (site) => ["delete", `${site}/_headers`, "--yes"],
  settings: (site) => ["domain", "set", hosts[site], "--spa", "--listing", "--no-clean-urls", "--cors", "*"],
  caching: (site) => ["domain", "set", hosts[site], "--cache-control", "max-age=7"],
  remove: (site) => ["domain", "remove", hosts[site]],
} satisfies Record<string, (site: SiteName) => readonly string[]>;

/** A write to one site. With `undoes`, its author takes it back. */
interface Write {
  readonly site: SiteName;
  readonly change: keyof typeof deploys | keyof typeof commands;
  readonly isByKey?: boolean;
  readonly undoes?: boolean;
}

const changes = [...Object.keys(deploys), ...Object.keys(commands)] as readonly Write["change"][];

const paths = ["", "about", "files/", "files/a.txt", "vip/list.txt", "missing", "_headers"];

/** After each write, visitors have to get the same answers from the other site as before. */
export const twoSites: StepKind<{ readonly servers: 1 | 2; readonly writes: readonly Write[] }> = {
  weight: 2,
  choose: (dice) => ({
    servers: dice.pick([1, 1, 2] as const),
    writes: [1, 2, 3, 4].map(() => ({
      site: dice.pick(["www", "www", "shop"] as const),
      change: dice.pick(changes),
      isByKey: dice.chance(0.5),
      undoes: dice.chance(0.25),
    })),
  }),
  plan: ({ id, servers, writes }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say(`# in a new ring, ${hosts.www} shows www/, and ${hosts.shop} shows shop/`);
        await using ring = await Ring.start({ servers, site: "www/" }, undefined, { lastingFlags: [] });
        const owner = actor.with({ server: ring.at(0), person: ring.at(0).owner });
        const mixedSites = await setUp(owner, `sites${id}-`);
        const keys = { www: await addKey(owner.server, "www"), shop: await addKey(owner.server, "shop") };
        await settleSites(ring);
        for (const [index, { site, change, isByKey, undoes }] of writes.entries()) {
          const author = owner.with({ server: ring.at(index), ...isByKey && { person: keys[site] } });
          const other = otherOf(site);
          const before = await visit(ring, other);
          const check = async (write: Promise<Result>, what: string) => {
            const result = await hurry("a command ends", write);
            await settleSites(ring);
            for (const [request, answer] of await visit(ring, other)) {
              const was = before.get(request);
              if (answer !== was) mixedSites.push(`after ${what} in ${site}/, ${request} gets ${answer}, not ${was}`);
            }
            mixedSites.push(...await findForeign(ring, site));
            return result;
          };
          const write = change in deploys
            ? deploy(author, {
              site,
              folder: `sites${id}-${index}`,
              texts: deploys[change as "edit" | "rewrites"](other),
            })
            : author.ring(...commands[change as keyof typeof commands](site));
          const { isOk, text } = await check(write, change);
          // A key has to name its deploy.
          const ids = /(?<=ring undo )\w+/.exec(text) ?? [];
          if (isOk && undoes) await check(author.ring("undo", ...ids), `the undo of ${change}`);
        }
        actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
        return { isOk: true, text: "", mixedSites };
      },
    },
};

/** Gives both sites their names and their first deploy. Returns the errors. */
async function setUp(owner: Actor, prefix: string): Promise<string[]> {
  const results = [
    await hurry("ring domain ends", owner.ring("domain", "add", hosts.www, ...authorityFlags)),
    await deploy(owner, { site: "www", folder: `${prefix}www`, texts: {} }),
    await hurry("ring domain ends", owner.ring("domain", "add", hosts.shop, "--folder", "shop/")),
    await deploy(owner, { site: "shop", folder: `${prefix}shop`, texts: {} }),
  ];
  return results.filter(({ isOk }) => !isOk).map(({ text }) => `a site cannot be set up: ${text}`);
}

function deploy(actor: Actor, { site, folder, texts }: { site: SiteName; folder: string; texts: Texts }) {
  for (const [name, text] of Object.entries({ ...firstBuild(site), ...texts })) {
    Deno.mkdirSync(dirname(`${folder}/${name}`), { recursive: true });
    Deno.writeTextFileSync(`${folder}/${name}`, text);
  }
  actor.say(`# ${folder}/ has the first build of ${site}/, and ${JSON.stringify(texts)}`);
  return actor.ring("sync", `${folder}/`, "--to", `${site}/`, "--yes");
}

/** Makes a key that may write one site. */
async function addKey(server: Server, site: SiteName): Promise<Person> {
  const { key, body } = createKey({ name: `ci-${site}`, write: [`${site}/`], read: [] });
  await server.ask(server.owner, (client) => client.put(keyFileOf(key.name), { size: body.length, body }));
  const password = passwordOf(new Secret(server.owner.login?.password ?? ""), key);
  return personWithKey(key.name, { password, grant: { place: `${site}/`, kind: "write" } });
}

/** The answers of a site to all visitors, at all servers. They include the paths that name a site's folder. */
async function visit({ live }: Ring, site: SiteName): Promise<ReadonlyMap<string, string>> {
  const answers = new Map<string, string>();
  const fields = { host: hosts[site], accept: "text/html" };
  for (const server of live) {
    for (const path of paths.flatMap((path) => [path, `${otherOf(site)}/${path}`])) {
      for (const person of Object.values(visitors)) {
        const { status, head, text } = await hurry("a visit ends", server.get(person, path, fields));
        const lines = head.match(/^(location|cache-control|x-site|access-control-allow-origin):.*/gim) ?? [];
        answers.set(`${person.name} at ${server.name} for ${fields.host}/${path}`, [status, ...lines, text].join(" "));
      }
    }
  }
  return answers;
}

/** The requests at the name of a site that get a page of the other one. */
async function findForeign(ring: Ring, site: SiteName): Promise<readonly string[]> {
  const foreign = Object.values(firstBuild(otherOf(site)));
  return [...await visit(ring, site)].filter(([, answer]) => foreign.some((text) => answer.endsWith(text)))
    .map(([request, answer]) => `${request} gets the other site: ${answer}`);
}
