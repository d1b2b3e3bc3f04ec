/** A step in which the servers of a new ring differ in their `--domain`. */
import { withQuestions } from "../../server/questions.ts";
import type { Actor } from "../actor.ts";
import { hurry, passTime } from "../clock.ts";
import { visitors } from "../people.ts";
import { Ring, type Server } from "../servers.ts";
import { passMinutes } from "./servers.ts";
import type { Scene, StepKind } from "./step.ts";
import { put } from "./visits.ts";

const [site, shop] = ["www/", "shop/"];
const shopName = "shop.test";

/** After this time, a missing domain is a problem. */
const waitMinutes = 5;

/** The flags of a server, as the folder of each name. */
const flagSets = {
  none: {},
  club: { "club.test": "" },
  shop: { "club.test": "", [shopName]: shop },
  noFolder: { "club.test": "", [shopName]: "" },
  harmless: { "club.test": site, "www.club.test": "", "203.0.113.7": shop },
} satisfies Record<string, Folders>;

type Folders = Readonly<Record<string, string>>;

const hosts = new Set(Object.values(flagSets).flatMap(Object.keys));

/** A restart with other flags, or another action, and the number of its server. */
type Event = readonly [keyof typeof flagSets | "stop" | "forget" | "wait" | "dismiss", number];

/** The model of one member. */
interface Expected {
  folders: Folders;
  /** Present while it knows that it lacks the shop. */
  lack?: "new" | "problem" | "dismissed" | undefined;
}

/** Plays the events, and after each one visits all names at all servers, and reads the status. */
export const changeDomains: StepKind<{ readonly events: readonly Event[]; readonly hasHidden?: boolean }> = {
  weight: 1,
  choose: (dice) => ({
    hasHidden: dice.pick([false, false, true]),
    events: [
      ["shop", dice.pick([0, 1])],
      ...[1, 2, 3].map((): Event => [
        dice.pick(
          ["none", "club", "shop", "noFolder", "harmless", "stop", "forget", "wait", "wait", "dismiss"] as const,
        ),
        dice.pick([0, 1]),
      ]),
    ],
  }),
  plan: ({ id, events, hasHidden }, scene) =>
    scene.setup.hasBreaks ? undefined : {
      affectsAll: true,
      lastsMs: events.filter(([action]) => action === "wait").length * waitMinutes * 60_000,
      async run() {
        scene.actor.say(`# in a new ring, two servers change their --domain: ${events.join(" ")}`);
        const setup = { servers: 2, site, ...(hasHidden && { hasHidden }) } as const;
        await using ring = await Ring.start(setup, `${Deno.cwd()}/ring${id}`);
        const domains = new Domains(ring, scene);
        await put(ring.at(0), { [`${site}index.html`]: site, [`${shop}index.html`]: shop });
        await domains.owner.ring("public", shop, "--yes");
        const wrongSites: string[] = [];
        for (const event of events) {
          await domains.play(event);
          for await (const line of domains.findFaults()) wrongSites.push(`after ${event}, ${line}`);
        }
        scene.actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
        return { isOk: true, text: "", wrongSites };
      },
    },
};

/** The ring, and its model. */
class Domains {
  readonly #members: Map<Server, Expected>;

  constructor(readonly ring: Ring, readonly scene: Scene) {
    this.#members = new Map(ring.servers.map((server) => [server, { folders: flagSets.none }]));
  }

  get owner(): Actor {
    const server = this.ring.at(0);
    return this.scene.actor.with({ server, person: server.owner });
  }

  async play([action, index]: Event): Promise<void> {
    const { ring } = this;
    const [server, expected] = [...this.#members][index % this.#members.size]!;
    if (action === "wait") {
      // A server that is off does not learn what the other one has changed.
      for (const away of ring.servers.filter(({ isRunning }) => !isRunning)) await away.start();
      await this.#settle();
      for (const one of ring.live) await one.disconnect();
      await passMinutes(this.scene, waitMinutes);
      for (const one of this.#members.values()) if (one.lack === "new") one.lack = "problem";
    } else if (action === "dismiss") {
      for (const { id = "" } of await this.#problems()) await this.owner.ring("status", "--dismiss", id);
      for (const [{ isRunning }, one] of this.#members) if (isRunning && one.lack === "problem") one.lack = "dismissed";
    } else if (action === "stop" || action === "forget") {
      if (ring.live.every((other) => other === server || other.isHidden)) return;
      await (action === "stop" ? server.stop() : ring.remove(server));
      if (action === "forget") this.#members.delete(server);
    } else {
      expected.folders = flagSets[action];
      await server.stop();
      server.changeDomains(Object.entries(expected.folders).map(([name, folder]) => ({ name, folder })));
      await server.start();
    }
    await this.#settle();
  }

  async *findFaults(): AsyncGenerator<string> {
    const problems = await this.#problems();
    for (const [server, { folders, lack }] of this.#members) {
      if (!server.isRunning) continue;
      for (const host of hosts) {
        // A server without domains may be behind a proxy.
        const isRefused = host === shopName && lack !== undefined && folders !== flagSets.none && !(host in folders);
        const due = isRefused ? 421 : folders[host] || site;
        const visit = () => hurry("a visitor gets an answer", server.get(visitors.stranger, "", { host }));
        const { answer: { status, text }, questions } = await withQuestions(visit);
        const shown = status === 200 ? text : status;
        if (shown !== due) yield `${server.name} shows ${shown} as ${host}, instead of ${due}`;
        if (questions.length > 0) yield `${server.name} asks the others about ${host}`;
      }
      const title = problems.find((problem) => problem.server === server.id)?.title;
      const isRight = lack === "problem" ? title?.includes(`--domain ${shopName}=${shop},`) : title === undefined;
      if (!isRight) yield `the problem of ${server.name} is: ${title ?? "none"}`;
    }
  }

  /** Waits until the running servers have seen each other's flags. */
  async #settle(): Promise<void> {
    await this.ring.settle();
    await passTime(2000);
    await this.#problems();
    const isPublic = this.#members.entries().some(([{ isHidden }, one]) => !isHidden && hasShop(one));
    for (const [{ isHidden, isRunning }, one] of this.#members) {
      if (isRunning) one.lack = isPublic && !isHidden && !hasShop(one) ? one.lack ?? "new" : undefined;
    }
  }

  async #problems() {
    const server = this.ring.at(0);
    const status = await hurry("a status", server.ask(server.owner, (client) => client.status({ withHealth: true })));
    return status?.health?.problems.filter(({ kind }) => kind === "domain") ?? [];
  }
}

function hasShop({ folders }: Expected): boolean {
  return folders[shopName] === shop;
}
