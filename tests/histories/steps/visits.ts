/** Steps in which visitors need an answer from a server that lacks private files, without a message to another one. */
import { DatabaseSync } from "node:sqlite";
import { internalNames } from "../../../lib/protocol/internal_files/names.ts";
import { isLive } from "../../../lib/ring/membership/member.ts";
import { replaceMethod } from "../../server/double.ts";
import { withQuestions } from "../../server/questions.ts";
import type { Actor } from "../actor.ts";
import { hurry, waitUntil } from "../clock.ts";
import { encodePath, passwords } from "../names.ts";
import { type Person, visitors } from "../people.ts";
import { Ring, type Server } from "../servers.ts";
import type { StepKind } from "./step.ts";

/**
 * Starts the server that is away, or a new one, which gets only the site. Visitors ask it for every name, and have to
 * get the same as from a server with all files. Everybody else tries its doors, too.
 */
export const siteFirst: StepKind = {
  weight: 6,
  choose: () => ({}),
  plan(_, { actor, ring, model, setup, tryDoorsEarly }) {
    const { site, published } = model.privacy;
    // With little room, a file of the site may not fit.
    if (site === undefined || setup.hasLittleRoom) return undefined;
    const names = [...model.files.keys(), ...model.ended.slice(-3).map(({ name }) => name), ...published];
    const paths = new Set(
      names.flatMap((name) => [name, name.replace(/\.\w+$/, ""), name.replace(/[^/]*$/, "missing/")])
        .map((name) => encodePath(name.startsWith(site) ? name.slice(site.length) : name)),
    );
    return {
      affectsAll: true,
      async run() {
        const away = ring.servers.find(({ isRunning }) => !isRunning);
        actor.say(`# start ${away?.name ?? "a new server"}; it gets only the site, and visitors come`);
        if (away !== undefined) away.faults.stall = "privateFiles";
        await away?.start({ hasFlag: false });
        const server = away ?? await ring.startNewcomer({ stall: "privateFiles" });
        await whenServing(ring);
        const unserved: string[] = [];
        for (const [index, path] of [...paths].entries()) {
          const person = index % 2 === 0 ? visitors.stranger : visitors.ada;
          const due = await visit(actor.server, { path, person });
          // Only a server with all versions sends the assets that a deploy has deleted.
          const isAsset = due.status === 200 && path.endsWith(".js") && !model.files.has(site + path) &&
            !model.files.has(path);
          unserved.push(...await findFaults(server, { path, person, statuses: [due.status, ...isAsset ? [404] : []] }));
        }
        await tryDoorsEarly(server);
        server.faults.release();
        await ring.settle();
        if (away === undefined) await ring.remove(server);
        return { isOk: true, text: "", unserved };
      },
    };
  },
};

/** A site in a new ring. Its second server has no room for a private video. */
interface Club {
  readonly ring: Ring;
  readonly full: Server;
  /** The owner, at the server that has room. */
  readonly actor: Actor;
  /** The local folder of the site. */
  readonly folder: string;
}

/** The troubles of a club's site. Each returns its findings; `name` is new each time. */
const troubles = {
  /** A private folder does not fit either. */
  async photos({ actor }, name) {
    for (const photo of ["large3", "large4"]) actor.save(`${name}/${photo}.jpg`, photo);
    await actor.ring("put", `${name}/`);
    return [];
  },

  /** The other server already shows a page that needs a new script. */
  async deploy({ full, actor, folder }, name) {
    actor.save(`${folder}${name}.js`, "text1");
    full.faults.stall = "deploys";
    const deployed = actor.ring("sync", folder);
    await waitUntil("one server has the deploy", () => actor.server.store.look(`www/${name}.js`) !== undefined);
    const found = await findFaults(full, { path: `${name}.js`, statuses: [200], mayAsk: true });
    full.faults.release();
    await deployed;
    return found;
  },

  /** A laptop that has joined at the full server deploys a picture, which fits only on the other one. */
  async deployAtFull(club, name) {
    const { full, actor, folder } = club;
    const laptop = actor.with({ server: full });
    const variables = { XDG_CONFIG_HOME: `${Deno.cwd()}/.${name}`, RING_IP: "", RING_PORT: "", RING_SECRET: "" };
    const type = (...words: string[]) =>
      laptop.finish(words, laptop.start(words, variables)).finally(() => Deno.env.delete("XDG_CONFIG_HOME"));
    await type("join", /\S+\/\w{36}/.exec((await laptop.ring("invite")).text)?.[0] ?? "", "--name", name);
    Deno.writeTextFileSync(`${folder}${name}.jpg`, name.padEnd(60_000));
    const [named, unnamed] = [await laptop.ring("sync", folder), await type("sync", folder)];
    const found = [
      ...named.isOk ? ["a deploy has left the server that the user has named"] : [],
      ...unnamed.isOk && unnamed.text.includes("is full, using") ? [] : [`no other server was tried: ${unnamed.text}`],
      ...await findFaults(full, { path: `${name}.jpg`, statuses: [200], mayAsk: true }),
    ];
    // The full server has the whole site again.
    Deno.removeSync(`${folder}${name}.jpg`);
    await actor.ring("sync", folder);
    await restart(club);
    return found;
  },

  /** The record of a page is damaged. */
  damage: (club) => damage(club, { name: "www/about.html", path: "about.html", status: 200 }),
  damageCleanUrl: (club) => damage(club, { name: "www/about.html", path: "about", status: 200 }),
  damagePasswords: (club) => damage(club, { name: "www/_headers", path: "members/list", status: 401 }),

  /** The full server misses the end of a publication, and a new certificate. */
  async absence(club, name) {
    const { full, actor } = club;
    await put(actor.server, { [`${name}/a.txt`]: "a" });
    await actor.ring("public", `${name}/`);
    await restart(club, async () => {
      await actor.ring("private", `${name}/`);
      await put(actor.server, { [internalNames.certificates + name]: "" });
    });
    const lacks = full.store.look(internalNames.certificates + name) === undefined ? ["a certificate is missing"] : [];
    return [...lacks, ...await findFaults(full, { path: `${name}/a.txt`, statuses: [404] })];
  },

  /** The full server misses the purge of a file in a preview. */
  async purge(club, name) {
    const { full, actor, folder } = club;
    actor.save(`${folder}${name}.txt`, "text2");
    const { text } = await actor.ring("sync", folder, "--preview");
    Deno.removeSync(`${folder}${name}.txt`);
    const [address = ""] = /_ring\/preview\S*/.exec(text) ?? [];
    const [, cookie = ""] = /^set-cookie: ([^;]*)/im.exec((await visit(full, { path: address })).head) ?? [];
    const request = {
      path: `${name}.txt`,
      person: { ...visitors.stranger, fields: { cookie } },
      mayAsk: true,
    } as const;
    const before = await findFaults(full, { ...request, statuses: [200] });
    await restart(club, async () => void await actor.ring("purge", `www/${name}.txt`, "--yes"));
    return [...before, ...await findFaults(full, { ...request, statuses: [404] })];
  },
} satisfies Record<string, (club: Club, name: string) => Promise<readonly string[]>>;

const clubFiles = {
  "index.html": "home",
  "about.html": "about",
  "members/list.html": "members",
  "_redirects": "/old /about 301\n",
  "_headers": `/members/*\n  Basic-Auth: ada:${passwords.ada}\n`,
};

const clubVisits: readonly Visit[] = [
  { path: "", statuses: [200] },
  { path: "about", statuses: [200] },
  { path: "old", statuses: [301] },
  { path: "film.mp4", statuses: [404] },
  { path: "members/list", statuses: [401] },
  { path: "members/list", statuses: [200], person: visitors.ada },
  { path: "members/missing", statuses: [404], person: visitors.ada },
  { path: "_ring/serving", statuses: [200] },
];

/** Visits both servers of a club after each of some troubles. The ring of the history stays as it is. */
export const fullServerSite: StepKind<{ readonly events: readonly (keyof typeof troubles)[] }> = {
  weight: 1,
  choose: (dice) => ({
    events: [1, 2].map(() =>
      dice.pick(
        [
          "photos",
          "deploy",
          "deployAtFull",
          "damage",
          "damageCleanUrl",
          "damagePasswords",
          "absence",
          "purge",
        ] as const,
      )
    ),
  }),
  plan: ({ id, events }, scene) =>
    scene.setup.hasBreaks ? undefined : {
      async run() {
        scene.actor.say(`# in a new ring, one of two servers is too small for a film; then: ${events.join(" ")}`);
        await using ring = await Ring.start({ servers: 1, site: "www/" }, `${Deno.cwd()}/ring${id}`);
        const [server, folder] = [ring.at(0), `club${id}/`];
        const actor = scene.actor.with({ server, person: server.owner });
        Deno.mkdirSync(`${folder}members`, { recursive: true });
        for (const [name, text] of Object.entries(clubFiles)) Deno.writeTextFileSync(folder + name, text);
        await actor.ring("sync", folder);
        await put(server, { "film.mp4": "x".repeat(60_000) });
        const full = await ring.startNewcomer({ bytesMax: 50_000 });
        await whenServing(ring);
        const unserved: string[] = [];
        for (const [index, event] of events.entries()) {
          unserved.push(...await troubles[event]({ ring, full, actor, folder }, `${event}${id}-${index}`));
          for (const at of ring.live) for (const one of clubVisits) unserved.push(...await findFaults(at, one));
        }
        scene.actor.server.crashes.push(...server.crashes, ...full.crashes);
        return { isOk: true, text: "", unserved };
      },
    },
};

/** Damages a record at the full server, where no round has repaired it yet. */
async function damage(
  club: Club,
  { name, path, status }: { name: string; path: string; status: number },
): Promise<readonly string[]> {
  // The restart empties the caches, and shows the server's connection to its database, which it locks for all others.
  const databases: DatabaseSync[] = [];
  using _ = replaceMethod(DatabaseSync.prototype, "prepare", (prepare) =>
    function (this: DatabaseSync, text: string) {
      if (text.includes("locking_mode = EXCLUSIVE")) databases.push(this);
      return prepare.call(this, text);
    });
  await restart(club);
  databases.at(-1)?.prepare("UPDATE records SET size = size + 1 WHERE name = ?").run(name);
  if (!club.full.store.isDamaged?.(name)) throw new Error(`Cannot damage ${name}`);
  return await findFaults(club.full, { path, statuses: [status], mayAsk: true });
}

/** Stops the full server for a while. Afterwards it gets only the site. */
async function restart({ ring, full }: Club, meanwhile?: () => Promise<void>): Promise<void> {
  await full.stop();
  await meanwhile?.();
  full.faults.stall = "privateFiles";
  await full.start();
  await whenServing(ring);
}

/** Puts texts as the owner. */
export async function put(server: Server, texts: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, text] of Object.entries(texts)) {
    const body = new TextEncoder().encode(text);
    const stored = await server.ask(server.owner, (client) => client.put(name, { size: body.length, body }));
    if (stored === undefined) throw new Error(`Cannot put ${name}`);
  }
}

/** Waits until the servers have the same list, and each says that it has the site. */
async function whenServing({ live }: Ring): Promise<void> {
  await waitUntil("all servers have the site", async () => {
    const lists = new Set<string>();
    for (const server of live) {
      const { members = [] } = await server.ask(server.owner, (client) => client.status()) ?? {};
      const circle = members.filter(isLive).map(({ id, incarnation, status }) => `${id} ${incarnation} ${status}`);
      if (circle.length < live.length || (await visit(server, { path: "_ring/serving" })).status !== 200) return false;
      lists.add(circle.sort().join());
    }
    return lists.size === 1;
  });
}

/** A request at the site's address, and the right answers. */
interface Visit {
  readonly path: string;
  readonly person?: Person;
  readonly statuses: readonly number[];
  /** Whether the server may ask the others. */
  readonly mayAsk?: true;
}

function visit(server: Server, { path, person = visitors.stranger }: Pick<Visit, "path" | "person">) {
  return hurry("a visitor gets an answer", server.send(person, { method: "GET", path, origin: "site" }));
}

/** Visits a server. Returns a line for a wrong status, and one if the server has asked another. */
export async function findFaults(server: Server, { statuses, mayAsk, ...request }: Visit): Promise<readonly string[]> {
  const { answer: { status }, questions } = await withQuestions(() => visit(server, request));
  const what = `for /${request.path}, ${server.name}`;
  return [
    ...statuses.includes(status) && status < 500 ? [] : [`${what} answers ${status} instead of ${statuses[0]}`],
    ...mayAsk || questions.length === 0 ? [] : [`${what} asks the others about ${questions.join(", ")}`],
  ];
}
