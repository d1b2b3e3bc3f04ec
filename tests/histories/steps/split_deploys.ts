/**
 * A step in which three servers of a new ring are cut off from each other. Each gets deploys and puts, and then they meet.
 *
 * A stranger asks every server after each event, and after each change of its store while the servers meet. No page that
 * had a password may be sent, unless somebody has opened it, or the server cannot know the password yet. In the end, the
 * newest deploy has won the folder, puts have stayed, and only the pages that had a password are closed.
 */
import { dirname } from "node:path";
import type { Actor } from "../actor.ts";
import { hurry, passTime, waitUntil } from "../clock.ts";
import { visitors } from "../people.ts";
import { Ring, type Server } from "../servers.ts";
import { partition } from "../troubles/partition.ts";
import type { Dice, StepKind } from "./step.ts";

/** The contents of a site, by their paths. */
type Files = ReadonlyMap<string, string>;

/** A folder of the site. Its password is in its `own` `_headers`, or in the one at the `top`. */
interface Area {
  folder: string;
  rule: "own" | "top" | undefined;
}

const firstAreas = {
  members: { folder: "members/", rule: "own" },
  staff: { folder: "staff/", rule: "top" },
  news: { folder: "news/", rule: undefined },
} as const satisfies Record<string, Area>;

type AreaName = keyof typeof firstAreas;

const deployVerbs = ["edit", "add", "rename", "delete", "header", "protect", "protectAtTop", "open"] as const;
const putVerbs = ["put", "hotfix", "putPassword"] as const;

type SideEvent = readonly [side: number, verb: typeof deployVerbs[number] | typeof putVerbs[number], AreaName];

interface SplitDeploys {
  readonly events: readonly SideEvent[];
  /**
   * How the servers meet:
   * - `network`: the network returns for all three.
   * - `twoFirst`: the same, but the last server is off until the others have met.
   * - `starts`: all are off, and start one after the other.
   */
  readonly meeting: "network" | "twoFirst" | "starts";
  readonly order: readonly number[];
}

/** How long servers have from their meeting until the site has to be whole, in milliseconds. */
const mergeMs = 20_000;

const login = "  Basic-Auth: ada:lovelace\n";

function chooseEvent(dice: Dice, side: number): SideEvent {
  const verb = dice.chance(0.65) ? dice.pick(deployVerbs) : dice.pick(["put", ...putVerbs] as const);
  const needsPublic = ["protect", "protectAtTop", "putPassword"].includes(verb);
  return [side, verb, needsPublic ? "news" : dice.pick(["members", "staff", "members", "staff", "news"] as const)];
}

/** Plays the events in a new ring. Only `deno task histories --deploys` chooses this step. */
export const splitDeploys: StepKind<SplitDeploys> = {
  weight: 0,
  choose: (dice) => ({
    events: Array.from({ length: 9 }, (_, index) => chooseEvent(dice, index < 3 ? index : dice.pick([0, 1, 2]))),
    meeting: dice.pick(["network", "twoFirst", "starts"] as const),
    order: dice.pick([[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]]),
  }),
  plan: ({ id, events, meeting, order }, { actor }) => ({
    async run() {
      actor.say("# in a new ring of three servers:");
      await using ring = await Ring.start({ servers: 3, site: "www/" }, `${Deno.cwd()}/ring${id}`);
      const split = new Split(ring, { actor, folder: `split${id}/` });
      await split.deployFirst();
      const servers = order.map((index) => ring.at(index));
      const late = servers.slice({ network: 3, twoFirst: 2, starts: 0 }[meeting]);
      {
        actor.say("# the network between the servers fails");
        using _ = partition();
        await passTime(6000);
        for (const event of events) await split.play(event);
        for (const server of late) await server.stop();
      }
      actor.say(`# the network returns, and then these servers start: ${late.map(({ name }) => name).join(", ")}`);
      await split.watchMeeting();
      for (const server of late) await split.watchMeeting(server.start());
      await split.checkEnd(late.at(-1));
      actor.server.crashes.push(...servers.flatMap(({ crashes }) => crashes));
      return { isOk: true, text: "", lostPasswords: [...split.leaks], unbuilt: split.found };
    },
  }),
};

/** One server, and the site on the computer that writes to it. */
class Side {
  readonly areas: Record<AreaName, Area> = structuredClone(firstAreas);
  readonly pages = new Map<string, string>();
  /** The rules of the top `_headers` that have no password. */
  headers = "/*\n  X-Build: 0\n";
  /** The site as its server has it. */
  stored: Files = new Map();

  constructor(readonly actor: Actor) {
    for (const { folder } of Object.values(firstAreas)) this.pages.set(`${folder}first.txt`, `first of ${folder}`);
  }

  /** The pages and the `_headers`. The rule of `opened` has `! Basic-Auth` in place of its login. */
  build(opened?: Area): Files {
    const files = new Map(this.pages).set("_headers", this.headers);
    for (const area of Object.values(this.areas)) {
      const line = area === opened ? "  ! Basic-Auth\n" : login;
      if (area.rule === "own") files.set(`${area.folder}_headers`, `/*\n${line}`);
      if (area.rule === "top") files.set("_headers", `${files.get("_headers")}/${area.folder}*\n${line}`);
    }
    return files;
  }
}

/** One content at one path. */
interface Page {
  /** The servers that must not send it. */
  readonly closedAt: Set<Server>;
  /** Whether the first deploy has written it, so that all servers have it. */
  readonly isShared: boolean;
  /** Whether somebody has opened it with `! Basic-Auth`. */
  isOpened: boolean;
  /** Whether another side has opened its folder after it was written. */
  mayBeOpen?: boolean;
}

interface Write {
  readonly side: Side;
  readonly path: string;
  readonly text: string | undefined;
  /** A put is `deployed` when a later deploy of its side has had the same file. */
  kind: "deploy" | "put" | "deployed";
}

/** The three sides, and the model. */
class Split {
  readonly found: string[] = [];
  readonly leaks = new Set<string>();
  readonly #ring: Ring;
  readonly #folder: string;
  readonly #sides: readonly Side[];
  /** The pages by their paths, and then by their contents. */
  readonly #pages = new Map<string, Map<string, Page>>();
  /** The writes since the first deploy, the oldest first. */
  readonly #writes: Write[] = [];
  /** The folders to which a side has given a new password. */
  readonly #protected = new Set<string>();
  /** The files of the newest deploy. */
  #newest: Files = new Map();
  #count = 0;

  constructor(ring: Ring, { actor, folder }: { readonly actor: Actor; readonly folder: string }) {
    this.#ring = ring;
    this.#folder = folder;
    this.#sides = ring.servers.map((server) => new Side(actor.with({ server, person: server.owner })));
  }

  async deployFirst(): Promise<void> {
    await this.#deploy(this.#sides[0]!);
    for (const side of this.#sides) side.stored = this.#newest;
    this.#writes.length = 0;
    await this.#ring.settle();
  }

  /** Skips an event that makes no sense for its folder. */
  async play([index, verb, name]: SideEvent): Promise<void> {
    const side = this.#sides[index]!;
    const { pages, areas: { [name]: area } } = side;
    const [{ folder, rule }, count] = [area, ++this.#count];
    const paths = [...pages.keys()].filter((path) => path.startsWith(folder));
    side.actor.say(`# at ${side.actor.server.name}: ${verb} ${folder}`);
    switch (verb) {
      case "add":
      case "edit":
        pages.set(folder + (verb === "add" ? `${count}.txt` : "first.txt"), `page ${count}`);
        return await this.#deploy(side);
      case "put":
      case "hotfix": {
        const path = folder + (verb === "put" ? `${count}.txt` : "first.txt");
        pages.set(path, `page ${count}`);
        return await this.#put(side, path);
      }
      case "rename":
        area.folder = `${name}${count}/`;
        for (const path of paths) pages.set(path.replace(folder, area.folder), pages.get(path) ?? "");
        for (const path of paths) pages.delete(path);
        return await this.#deploy(side);
      case "delete":
        area.rule = undefined;
        for (const path of paths) pages.delete(path);
        return await this.#deploy(side);
      case "header":
        side.headers = `/*\n  X-Build: ${count}\n`;
        return await this.#deploy(side);
      case "protect":
      case "protectAtTop":
      case "putPassword":
        if (rule !== undefined) return;
        area.rule = verb === "protectAtTop" ? "top" : "own";
        this.#protected.add(folder);
        for (const path of paths) {
          Object.assign(this.#pageOf(path, pages.get(path) ?? ""), { isOpened: false, mayBeOpen: false });
        }
        return await (verb === "putPassword" ? this.#put(side, `${folder}_headers`) : this.#deploy(side));
      case "open":
        if (rule === undefined) return;
        for (const page of paths.map((path) => this.#pageOf(path, pages.get(path) ?? ""))) {
          page.isOpened = true;
          // This server cannot know a password that another side sets later.
          page.closedAt.delete(side.actor.server);
        }
        for (const [path, known] of this.#pages) {
          if (path.startsWith(folder)) { for (const page of known.values()) page.mayBeOpen = true; }
        }
        await this.#deploy(side, area);
        area.rule = undefined;
        return await this.#deploy(side);
    }
  }

  /** Lets the running servers meet. Afterwards, each knows the passwords that one of them has known. */
  async watchMeeting(start?: Promise<void>): Promise<void> {
    const states = new Map<Server, string>();
    const watch = (isOver: () => boolean) =>
      waitUntil("the servers have met", async () => {
        for (const server of this.#ring.live) {
          const state = server.store.scan({ tombstones: true, limit: 1000 }).map(({ stamp }) => stamp).join();
          if (states.get(server) !== state) await this.#ask(server);
          states.set(server, state);
        }
        return isOver();
      });
    const { live } = this.#ring;
    if (start === undefined && live.length === 0) return;
    let isMet = false;
    const meeting = Promise.resolve(start).then(() => this.#ring.settle()).finally(() => isMet = true);
    await Promise.all([meeting, watch(() => isMet)]);
    const met = this.#ring.live;
    for (const { closedAt } of this.#pages.values().flatMap((pages) => pages.values())) {
      if (met.some((server) => closedAt.has(server))) { for (const server of met) closedAt.add(server); }
    }
    const end = Date.now() + (met.length > 1 ? mergeMs : 0);
    states.clear();
    await watch(() => Date.now() >= end);
    for (const server of met) await this.#ask(server);
  }

  /** Checks the files of each server, and then that later files are open. `late` has met the others last. */
  async checkEnd(late: Server | undefined): Promise<void> {
    const paths = new Set([...this.#newest.keys(), ...this.#writes.map(({ path }) => path)]);
    const site = new Map<string, string>();
    for (const server of this.#ring.servers) {
      for (const path of paths) {
        const text = await hurry("a download ends", server.download(server.owner, `www/${path}`)) || undefined;
        const allowed = server === this.#ring.at(0) ? this.#allowedAt(path) : [site.get(path)];
        if (!allowed.includes(text)) {
          this.found.push(`${server.name} has ${JSON.stringify(text)} in ${path}, not ${JSON.stringify(allowed)}`);
        }
        if (text !== undefined) site.set(path, text);
      }
    }
    if (this.found.length > 0) return;
    for (const [path, text] of site) {
      const page = this.#pages.get(path)?.get(text);
      // The merge of two sides can bring back the password of a page that the late side has opened.
      const isOpen = page !== undefined && ((page.isOpened && late === undefined) || page.closedAt.size === 0);
      if (isOpen && !hasPassword(site, path) && !this.#protected.has(folderOf(path))) await this.#expectOpen(path);
    }
    for (const folder of new Set(paths.values().map(folderOf))) {
      const path = `${folder}later.txt`;
      if (hasPassword(site, path)) continue;
      await hurry("an upload ends", this.#sides[0]!.actor.http({ method: "PUT", path: `www/${path}`, body: "later" }));
      await this.#expectOpen(path);
    }
  }

  /** The contents that a path may have in the end. A put may lose only against a later write of its path. */
  #allowedAt(path: string): readonly (string | undefined)[] {
    const writes = this.#writes.filter((write) => write.path === path);
    const last = writes.at(-1);
    if (last?.kind === "put") return [last.text];
    return [this.#newest.get(path), ...writes.filter(({ kind }) => kind !== "deploy").map(({ text }) => text)];
  }

  async #expectOpen(path: string): Promise<void> {
    for (const server of this.#ring.servers) {
      const { status } = await visit(server, path);
      if (status !== 200) this.found.push(`${server.name} answers ${status} for the public page ${path}`);
    }
  }

  async #deploy(side: Side, opened?: Area): Promise<void> {
    const files = new Map(side.build(opened)).set("index.html", `deploy ${++this.#count}`);
    for (const write of this.#writes) if (write.side === side && write.kind === "put") write.kind = "deployed";
    this.#newest = files;
    await this.#write(side, { files, kind: "deploy", words: ["sync", this.#folder, "--yes"] });
  }

  async #put(side: Side, path: string): Promise<void> {
    const files = new Map(side.stored).set(path, side.build().get(path) ?? "");
    const words = ["put", this.#folder + path, "--to", `www/${folderOf(path)}`];
    await this.#write(side, { files, kind: "put", words });
  }

  /** Runs a command that gives the server of a side these files. */
  async #write(side: Side, { files, kind, words }: { files: Files; kind: Write["kind"]; words: string[] }) {
    Deno.mkdirSync(this.#folder, { recursive: true });
    Deno.removeSync(this.#folder, { recursive: true });
    for (const [path, text] of files) {
      Deno.mkdirSync(dirname(this.#folder + path), { recursive: true });
      Deno.writeTextFileSync(this.#folder + path, text);
    }
    const { isOk, text } = await hurry("a command ends", side.actor.ring(...words));
    if (!isOk) this.found.push(`a command fails: ${text}`);
    for (const path of new Set([...side.stored.keys(), ...files.keys()])) {
      if (side.stored.get(path) !== files.get(path)) this.#writes.push({ side, path, text: files.get(path), kind });
    }
    const isFirst = side.stored.size === 0;
    side.stored = files;
    for (const [path, text] of files) {
      if (path.endsWith("_headers")) continue;
      const { closedAt, isShared } = this.#pageOf(path, text, { isShared: isFirst });
      if (!hasPassword(files, path)) continue;
      for (const server of isShared && !isFirst ? [side.actor.server] : this.#ring.servers) closedAt.add(server);
    }
    // Commands have IDs of their own only in different moments.
    await passTime(10);
    for (const server of this.#ring.live) await this.#ask(server);
  }

  #pageOf(path: string, text: string, { isShared = false } = {}): Page {
    return this.#pages.getOrInsert(path, new Map()).getOrInsert(text, {
      closedAt: new Set(),
      isShared,
      isOpened: false,
    });
  }

  /** Asks a server for each page that has had a password. */
  async #ask(server: Server): Promise<void> {
    await Promise.all(Array.from(this.#pages, async ([path, pages]) => {
      if (pages.values().every(({ closedAt }) => closedAt.size === 0)) return;
      const { status, text } = await visit(server, path);
      const page = pages.get(text);
      if (page?.closedAt.has(server) && !page.isOpened && !page.mayBeOpen) {
        this.leaks.add(`${server.name} sends ${path}: ${text}`);
      }
      // A server that asks for a password knows it.
      if (status === 401) { for (const { closedAt } of pages.values()) if (closedAt.size > 0) closedAt.add(server); }
    }));
  }
}

function visit(server: Server, path: string) {
  const request = { method: "GET", path: path === "index.html" ? "" : path, origin: "site" } as const;
  return hurry("a visit ends", server.send(visitors.stranger, request));
}

function folderOf(path: string): string {
  return path.slice(0, path.indexOf("/") + 1);
}

function hasPassword(site: Files, path: string): boolean {
  const folder = folderOf(path);
  if (folder === "") return false;
  const [own = "", top = ""] = [site.get(`${folder}_headers`), site.get("_headers")];
  return own.includes(login) || top.includes(`/${folder}*\n${login}`);
}
