/** A step in which a new ring gets and loses its domains, by `ring domain` and by the flags of its servers. */
import { isIP } from "node:net";
import { withQuestions } from "../../server/questions.ts";
import type { Actor } from "../actor.ts";
import { hurry, passTime } from "../clock.ts";
import { authorityFlags } from "../outside.ts";
import { visitors } from "../people.ts";
import { Ring, type Server } from "../servers.ts";
import type { Scene, StepKind } from "./step.ts";
import { put } from "./visits.ts";

const [site, shop] = ["www/", "shop/"];
const [clubName, shopName] = ["club.test", "shop.test"];

/** The folder of each name. */
type Folders = Readonly<Record<string, string>>;

/** The values of `--domain`. */
const flagSets = {
  none: {},
  club: { [clubName]: "" },
  shop: { [clubName]: "", [shopName]: shop },
  noFolder: { [clubName]: "", [shopName]: "" },
  harmless: { [clubName]: site, "old.club.test": "", "203.0.113.7": shop },
} satisfies Record<string, Folders>;

/** The words after `ring domain`. */
const commands = {
  addClub: ["add", clubName, "--www", ...authorityFlags],
  addShop: ["add", shopName, "--folder", shop, "--yes", ...authorityFlags],
  removeClub: ["remove", clubName],
  removeShop: ["remove", shopName],
  spa: ["set", shopName, "--spa"],
  noSpa: ["set", shopName, "--no-spa"],
} as const;

const others = ["stop", "start", "forget", "join", "gc"] as const;

const hosts = new Set([...Object.values(flagSets).flatMap(Object.keys), `www.${clubName}`]);

/** A restart with other flags, a command or another action, and the number of its server. */
type Event = readonly [keyof typeof flagSets | keyof typeof commands | typeof others[number], number];

const actions = [...Object.keys(flagSets), ...Object.keys(commands), ...others] as readonly Event[0][];

/** Plays the events, and after each one visits all names at all servers. */
export const changeDomains: StepKind<{ readonly events: readonly Event[]; readonly hasHidden?: boolean }> = {
  weight: 1,
  choose: (dice) => ({
    hasHidden: dice.pick([false, false, true]),
    events: [
      [dice.pick(["shop", "addShop"] as const), dice.pick([0, 1])],
      ...[1, 2, 3, 4].map((): Event => [dice.pick(actions), dice.pick([0, 1])]),
    ],
  }),
  plan: ({ id, events, hasHidden }, scene) =>
    scene.setup.hasBreaks ? undefined : {
      affectsAll: true,
      async run() {
        scene.actor.say(`# in a new ring of two servers, the domains change: ${events.join(" ")}`);
        const setup = { servers: 2, site, ...(hasHidden && { hasHidden }) } as const;
        await using ring = await Ring.start(setup, `${Deno.cwd()}/ring${id}`, { lastingFlags: [] });
        const domains = new Domains(ring, scene);
        await put(ring.at(0), { [`${site}index.html`]: site, [`${shop}index.html`]: shop });
        await domains.owner().ring("public", shop, "--yes");
        await settleSites(ring);
        const wrongSites: string[] = [];
        for (const event of events) {
          const refusals = await domains.play(event);
          await settleSites(ring);
          const lines = [...refusals, ...await Array.fromAsync(domains.findFaults())];
          wrongSites.push(...lines.map((line) => `after ${event}, ${line}`));
        }
        scene.actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
        return { isOk: true, text: "", wrongSites };
      },
    },
};

/** Waits until the running servers have stored their flags, and follow the ring's domains. */
export async function settleSites(ring: Ring): Promise<void> {
  await ring.settle();
  await passTime(3000);
}

/** The ring, and its model. */
class Domains {
  /** The flags of the last start of each server. */
  readonly #flags = new Map<Server, Folders>();
  /** The folder of each name of the ring, or the status that it has instead. */
  readonly #names = new Map<string, string | 308 | 421>();
  /** The folders of single-page apps. */
  readonly #apps = new Set<string>();

  constructor(readonly ring: Ring, readonly scene: Scene) {}

  owner(index = 0): Actor {
    const server = this.ring.at(index);
    return this.scene.actor.with({ server, person: server.owner });
  }

  /** Returns a line if a command has the wrong exit code. */
  async play([action, index]: Event): Promise<readonly string[]> {
    const { ring } = this;
    const server = ring.servers[index % ring.servers.length]!;
    const isNeeded = ring.live.every((other) => other === server || other.isHidden);
    if (action in commands) return await this.#command(action as keyof typeof commands, index);
    if (action === "gc") await this.owner(index).ring("gc");
    else if (action === "join") await ring.addServer();
    else if (action === "stop" || action === "forget") {
      if (!isNeeded) await (action === "stop" ? server.stop() : ring.remove(server));
    } else {
      const last = this.#flags.get(server) ?? {};
      const folders: Folders = action === "start" ? last : flagSets[action as keyof typeof flagSets];
      // Only a flag that is new or changed is a command. An IP address stays with its server.
      for (const [name, folder] of Object.entries(folders)) {
        if (last[name] !== folder && isIP(name) === 0) this.#names.set(name, folder || site);
      }
      this.#flags.set(server, folders);
      await server.stop();
      server.changeDomains(Object.entries(folders).map(([name, folder]) => ({ name, folder })));
      await server.start();
    }
    return [];
  }

  async #command(action: keyof typeof commands, index: number): Promise<readonly string[]> {
    const [words, names] = [commands[action], this.#names];
    const [verb, name] = words;
    const folder = names.get(name);
    const { isOk, text } = await hurry("ring domain ends", this.owner(index).ring("domain", ...words));
    if (verb !== "add" && typeof folder !== "string") return isOk ? [`it succeeds without ${name}`] : [];
    if (action === "addClub") names.set(name, site).set(`www.${name}`, 308);
    else if (action === "addShop") names.set(name, shop);
    else if (verb === "remove") {
      for (const one of [name, `www.${name}`]) if (names.has(one)) names.set(one, 421);
    } else this.#apps[action === "spa" ? "add" : "delete"](`${folder}`);
    return isOk ? [] : [`it fails: ${text}`];
  }

  async *findFaults(): AsyncGenerator<string> {
    for (const server of this.ring.live) {
      for (const host of hosts) {
        const due = this.#names.get(host) ?? (this.#flags.get(server)?.[host] || site);
        const isMissing = typeof due === "string" && !this.#apps.has(due);
        for (const [path, expected] of [["", due], ["missing", isMissing ? 404 : due]] as const) {
          const visit = () =>
            hurry("a visitor gets an answer", server.get(visitors.stranger, path, { host, accept: "text/html" }));
          const { answer: { status, text }, questions } = await withQuestions(visit);
          const shown = status === 200 ? text : status;
          if (shown !== expected) yield `${server.name} shows ${shown} at ${host}/${path}, instead of ${expected}`;
          if (questions.length > 0) yield `${server.name} asks the others about ${host}`;
        }
      }
    }
  }
}
