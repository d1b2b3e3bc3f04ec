/**
 * A step for the rule `built`. The owner's laptop and CI deploy one site, fail to read it, undo, preview, publish and roll back.
 *
 * The model keeps the builds, and a stack of the deploys that are not undone. After each event, both servers have to show
 * the build at the top of that stack. A preview has to show its own build. Only the one file that the owner puts and
 * deletes by hand may differ. Nobody gets a page from a preview that has ended, or whose folder was purged.
 */
import { dirname } from "node:path";
import { makeUnreadable } from "../../support/unreadable.ts";
import type { Actor, Result } from "../actor.ts";
import { hurry, passTime } from "../clock.ts";
import { cookiesIn } from "../http_connection.ts";
import { personWithKey, visitors } from "../people.ts";
import { Ring, type Server } from "../servers.ts";
import type { Dice, StepKind } from "./step.ts";

/** The contents of a site, by their paths. */
type Build = ReadonlyMap<string, string>;

type Deployer = "laptop" | "ci";

const byHand = "notice.txt";

/** The changes from one build to the next. `count` is new for each. */
const edits = {
  script(build, count) {
    for (const path of build.keys()) if (path.startsWith("app-")) build.delete(path);
    build.set(`app-${count}.js`, `script ${count}`).set("index.html", `loads ${count}`).set(
      "about.txt",
      `loads ${count}`,
    );
  },
  text: (build, count) => build.set("index.html", `text ${count}`),
  style: (build, count) => build.set("style.css", `style ${count}`).set(byHand, `notice ${count}`),
  // `latest/` is a link to `posts/` in every second build, and a folder in the others.
  post: (build, count) => build.set(`posts/${count}.txt`, `post ${count}`).set(`latest/${count}.txt`, `post ${count}`),
} satisfies Record<string, (build: Map<string, string>, count: number) => void>;

type Edit = keyof typeof edits;

/** The ways in which a build cannot be read. */
const flaws = ["script", "folder", "headers", "link"] as const;

/** The links that stop a deploy, with their targets. */
const obstacles = {
  loop: ["all", "."],
  outside: ["system", "../pictures"],
  broken: ["logo.png", "gone.png"],
  password: ["list", "members"],
  name: ["a\\b.css", "style.css"],
} as const;

/** The ways in which the last preview ends. A purge of its new folder ends only that part. */
const endings = ["cli", "page", "revoke", "purge"] as const;
type Ending = typeof endings[number];

/** `back` counts deploys or previews from the newest one. */
type SiteEvent =
  | readonly ["deploy" | "preview", Deployer, Edit]
  | readonly ["failScan", Deployer, typeof flaws[number]]
  | readonly ["obstruct", Deployer, keyof typeof obstacles]
  | readonly ["undo", "cli" | "page" | "key", back: number]
  | readonly ["publish" | "rollback", back: number]
  | readonly ["end", Ending]
  | readonly ["put" | "delete"];

const eventCount = 16;

function chooseEvent(dice: Dice): SiteEvent {
  const [deployer, edit] = [dice.pick<Deployer>(["laptop", "ci"]), dice.pick(Object.keys(edits) as Edit[])];
  const back = dice.pick([0, 0, 1, 2]);
  return dice.weighted<{ weight: number; event: SiteEvent }>([
    { weight: 6, event: ["deploy", deployer, edit] },
    { weight: 3, event: ["preview", deployer, edit] },
    { weight: 2, event: ["failScan", deployer, dice.pick(flaws)] },
    { weight: 2, event: ["obstruct", deployer, dice.pick(Object.keys(obstacles) as (keyof typeof obstacles)[])] },
    { weight: 6, event: ["undo", dice.pick(["cli", "page", "key"] as const), back] },
    { weight: 1, event: ["publish", back] },
    { weight: 2, event: ["end", dice.pick(endings)] },
    { weight: 3, event: ["rollback", dice.pick([0, 1, 2, 4])] },
    { weight: 3, event: [dice.pick(["put", "delete"] as const)] },
  ]).event;
}

/** Plays the events in a new ring. Only `deno task histories --deploys` chooses this step. */
export const builtSites: StepKind<{ readonly events: readonly SiteEvent[] }> = {
  weight: 0,
  choose: (dice) => ({ events: Array.from({ length: eventCount }, () => chooseEvent(dice)) }),
  plan: ({ id, events }, { actor }) => ({
    async run() {
      actor.say("# in a new ring, the laptop deploys at server 1, and CI at server 2");
      await using ring = await Ring.start({ servers: 2, site: "www/" }, `${Deno.cwd()}/ring${id}`);
      const laptop = actor.with({ server: ring.at(0), person: ring.at(0).owner });
      const [password = ""] = /key\.\S+/.exec((await laptop.ring("key", "add", "ci", "--write", "www/")).text) ?? [];
      const person = personWithKey("ci", { password, grant: { place: "www/", kind: "write" } });
      const team = new Team({ laptop, ci: actor.with({ server: ring.at(1), person }) }, `build${id}/`);
      for (const event of [["deploy", "laptop", "script"] as const, ...events]) {
        actor.say(`# ${event.join(" ")}`);
        await team.play(event);
        // Commands have IDs of their own only in different moments.
        await passTime(10);
        for (const server of ring.servers) await team.check(server);
        if (team.found.length > 0) break;
      }
      actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
      return { isOk: true, text: "", unbuilt: team.found };
    },
  }),
};

/** A deploy that is not undone. */
interface Deploy {
  readonly id: string;
  readonly by: Deployer;
  readonly build: Build;
  /** Present if it has written the file {@linkcode byHand}: the content that it has replaced. */
  readonly wrote?: { readonly over: string | undefined };
}

interface Preview {
  readonly hash: string;
  readonly build: Build;
  /**
   * Where its file {@linkcode byHand} comes from, and whether the owner has deleted that since. */
  notice: "own" | "taken" | "withdrawn";
}

/** The two deployers, and the model. */
class Team {
  readonly found: string[] = [];
  readonly #actors: Readonly<Record<Deployer, Actor>>;
  readonly #folder: string;
  readonly #deploys: Deploy[] = [];
  /** All deploys, also those that are undone. */
  readonly #listed: Deploy[] = [];
  #previews: Preview[] = [];
  /** The sources that both deployers build. */
  #head: Build = new Map([["style.css", "style 0"], [byHand, "notice 0"]]);
  /** The paths of all builds. */
  readonly #paths = new Set<string>();
  #count = 0;
  #isTouched = false;
  /** The content of the file {@linkcode byHand} before the current event. */
  #notice: string | undefined;

  constructor(actors: Readonly<Record<Deployer, Actor>>, folder: string) {
    this.#actors = actors;
    this.#folder = folder;
  }

  async play(event: SiteEvent): Promise<void> {
    switch (event[0]) {
      case "deploy": {
        const build = this.#build(event[2]);
        return this.#noteDeploy(await this.#sync(event[1]), { by: event[1], build });
      }
      case "preview":
        return await this.#preview(event[1], this.#build(event[2]));
      case "failScan":
        return await this.#failScan(event[1], event[2]);
      case "obstruct":
        return await this.#obstruct(event[1], event[2]);
      case "undo":
        return await this.#undo(event[1], event[2]);
      case "publish":
        return await this.#publish(event[1]);
      case "rollback":
        return await this.#rollBack(event[1]);
      case "end":
        return await this.#endPreview(event[1]);
      case "put":
      case "delete":
        return await this.#changeByHand(event[0]);
    }
  }

  /** Compares the site and the previews of one server with the model. */
  async check(server: Server): Promise<void> {
    const live = await this.#visit(server);
    this.#notice = live.get(byHand);
    const wrong = differences(live, this.#deploys.at(-1)?.build).filter((path) => path !== byHand || !this.#isTouched);
    if (wrong.length > 0) this.found.push(`${server.name} shows a site that nobody has built: ${wrong.join(", ")}`);
    for (const { hash, build, notice } of this.#previews) {
      const entered = await this.#get(server, { path: `_ring/preview/${hash}/` });
      if (entered.status !== 303) {
        this.found.push(`a preview answers ${entered.status}`);
        continue;
      }
      const shown = await this.#visit(server, cookiesIn(entered));
      const mixed = differences(shown, build).filter((path) => path !== byHand);
      // A withdrawn file is back while the site has the same content again.
      const isHidden = notice === "withdrawn" && live.get(byHand) !== build.get(byHand);
      if (shown.get(byHand) !== (isHidden ? undefined : build.get(byHand))) {
        this.found.push(`a preview at ${server.name} has ${shown.get(byHand)} in its ${notice} file`);
      }
      if (mixed.length > 0) this.found.push(`a preview shows a site that nobody has built: ${mixed.join(", ")}`);
    }
  }

  async #preview(by: Deployer, build: Build): Promise<void> {
    const live = await this.#visit(this.#actors[by].server);
    const [, hash = ""] = /_ring\/preview\/(\w+)/.exec(this.#require(await this.#sync(by, "--preview")).text) ?? [];
    const notice = live.get(byHand) === build.get(byHand) ? "taken" : "own";
    this.#previews = [...this.#previews.slice(-1), { hash, build, notice }];
  }

  /** Makes a preview with a draft, with a key of its own, and takes the draft back. */
  async #endPreview(ending: Ending): Promise<void> {
    const { laptop, ci } = this.#actors;
    const [head, name] = [this.#head, `drafts${this.#count}`];
    const [password = ""] =
      /key\.[\w.-]+/.exec((await this.#run("laptop", "key", "add", name, "--write", "www/")).text) ?? [];
    const author = ci.with({ person: personWithKey(name, { password, grant: { place: "www/", kind: "write" } }) });
    this.#build("text");
    this.#head = head;
    this.#save(`${name}/draft.txt`, "draft");
    this.#paths.delete(`${name}/draft.txt`);
    const made = await hurry("a command ends", author.ring("sync", this.#folder, "--preview", "--json"));
    const [, hash = ""] = /_ring\/preview\/(\w+)/.exec(this.#require(made).text) ?? [];
    const request = { path: `${name}/draft.txt`, cookie: `ring_preview=${hash}` };
    const countShown = async () =>
      (await Promise.all([laptop, ci].map(({ server }) => this.#get(server, request))))
        .filter(({ status }) => status === 200).length;
    if (await countShown() !== 2) this.found.push("a preview lacks its draft");
    const words = {
      cli: ["deploys", "end", hash],
      revoke: ["key", "remove", name],
      purge: ["purge", `www/${name}/`, "--yes"],
    };
    this.#require(
      ending === "page"
        ? await hurry("a request ends", laptop.http({ method: "POST", path: `_ring/end-preview?id=${hash}` }))
        : await this.#run("laptop", ...words[ending]),
    );
    if (await countShown() !== 0) this.found.push(`a preview shows its draft after "${ending}"`);
    if ((await this.#run("laptop", "publish", hash, "--yes")).isOk) this.found.push("a withdrawn draft is published");
  }

  /** Makes an earlier deploy live again. That also reverts what the owner has done by hand. */
  async #rollBack(back: number): Promise<void> {
    const deploy = this.#listed.at(-1 - back);
    if (deploy === undefined) return;
    const before = await this.#visit(this.#actors.laptop.server);
    const request = { method: "POST", path: `_ring/publish?id=${deploy.id}` };
    this.#require(await hurry("a rollback ends", this.#actors.laptop.http(request)));
    const after = await this.#visit(this.#actors.laptop.server);
    if (after.get(byHand) !== deploy.build.get(byHand)) this.found.push(`a rollback does not restore ${byHand}`);
    if (differences(before, deploy.build).length === 0) return;
    const { text } = await this.#actors.laptop.http({ method: "GET", path: "_ring/deploys.json" });
    const [, id = ""] = /"id": ?"(\w+)"/.exec(text) ?? [];
    this.#addDeploy({ id, by: "laptop", build: deploy.build });
  }

  /** A preview may be refused: its folder may have been deployed since. */
  async #publish(back: number): Promise<void> {
    const preview = this.#previews.at(-1 - back);
    if (preview === undefined) return;
    const result = await this.#run("laptop", "publish", preview.hash, "--yes");
    if (!result.isOk) return;
    this.#noteDeploy(result, { by: "laptop", build: preview.build });
    this.#previews = this.#previews.filter((other) => other !== preview);
  }

  /** Deploys a build with a new script and a new folder for members, of which one part cannot be read. */
  async #failScan(by: Deployer, flaw: typeof flaws[number]): Promise<void> {
    const head = this.#head;
    this.#build("script");
    this.#head = head;
    this.#save("members/list.txt", "phone numbers");
    if (flaw === "link") Deno.symlinkSync("../../passwords", `${this.#folder}members/_headers`);
    else this.#save("members/_headers", "/*\n  Basic-Auth: ada:lovelace\n");
    const paths = { script: [`app-${this.#count}.js`], folder: ["/members"], headers: ["/_headers"], link: [] };
    using _ = makeUnreadable(...paths[flaw]);
    if ((await this.#sync(by)).isOk) this.found.push("a deploy succeeds without a file");
  }

  /** Deploys a build with a new script, a folder for members, and one thing that cannot be uploaded. */
  async #obstruct(by: Deployer, obstacle: keyof typeof obstacles): Promise<void> {
    const head = this.#head;
    this.#build("script");
    this.#head = head;
    this.#save("members/list.txt", "phone numbers");
    this.#save("_headers", "/members/*\n  Basic-Auth: ada:lovelace\n");
    Deno.mkdirSync(`${this.#folder}../pictures`, { recursive: true });
    const [name, target] = obstacles[obstacle];
    Deno.symlinkSync(target, this.#folder + name);
    if ((await this.#sync(by)).isOk) this.found.push(`a deploy succeeds in spite of ${name} -> ${target}`);
  }

  /** Only the last deploy can be undone, and by the key only if it is its own. */
  async #undo(via: "cli" | "page" | "key", back: number): Promise<void> {
    const [deploy, last] = [this.#deploys.at(-1 - back), this.#deploys.at(-1)];
    if (deploy === undefined || last === undefined || deploy === this.#deploys[0]) return;
    const { isOk, text } = via === "page"
      ? await hurry("an undo ends", this.#actors.laptop.http({ method: "POST", path: `_ring/undo?id=${deploy.id}` }))
      : await this.#run(via === "key" ? "ci" : "laptop", "undo", deploy.id);
    const isAllowed = via !== "key" || deploy.by === "ci";
    if (isAllowed && deploy === last) {
      // The undo skips a file that was deleted since, and reports that as an error.
      const isSkipped = deploy.wrote !== undefined && this.#notice === undefined && text.includes("stays as it is");
      this.#require({ isOk: isOk || isSkipped, text });
      return await this.#noteUndo();
    }
    if (isOk) this.found.push(`the undo of ${deploy.id} is not refused`);
    const advice = [last.id, "ring publish "];
    if (isAllowed && !advice.every((part) => text.includes(part))) this.found.push(`a refused undo says: ${text}`);
  }

  /** An undo also reverts a file of its deploy that was edited since. A later deletion stays. */
  async #noteUndo(): Promise<void> {
    const notice = this.#notice;
    const { wrote } = this.#deploys.pop() ?? {};
    const expected = notice !== undefined && wrote !== undefined ? wrote.over : notice;
    const shown = (await this.#visit(this.#actors.laptop.server)).get(byHand);
    if (shown !== expected) this.found.push(`after an undo, ${byHand} has ${shown} instead of ${expected}`);
  }

  async #changeByHand(verb: "put" | "delete"): Promise<void> {
    this.#isTouched = true;
    this.#save(byHand, `by hand ${++this.#count}`);
    const words = verb === "put" ? [this.#folder + byHand, "--to", "www/"] : [`www/${byHand}`];
    const { isOk } = await this.#run("laptop", verb, ...words);
    if (verb === "put" || !isOk) return;
    for (const preview of this.#previews) if (preview.notice === "taken") preview.notice = "withdrawn";
  }

  #noteDeploy(result: Result, deploy: Omit<Deploy, "id">): void {
    const [, id = ""] = /"undo": ?"(\w+)"/.exec(this.#require(result).text) ?? [];
    this.#addDeploy({ ...deploy, id });
  }

  #addDeploy(deploy: Deploy): void {
    const over = this.#notice;
    this.#deploys.push({ ...deploy, ...(over !== deploy.build.get(byHand) && { wrote: { over } }) });
    this.#listed.push(deploy);
  }

  /** Changes the sources, and writes the build into the local folder. */
  #build(edit: Edit): Build {
    const build = new Map(this.#head);
    edits[edit](build, ++this.#count);
    Deno.mkdirSync(this.#folder, { recursive: true });
    Deno.removeSync(this.#folder, { recursive: true });
    for (const [path, text] of build) this.#save(path, text);
    if (this.#count % 2 === 0 && build.keys().some((path) => path.startsWith("posts/"))) {
      Deno.removeSync(`${this.#folder}latest`, { recursive: true });
      Deno.symlinkSync("posts", `${this.#folder}latest`);
    }
    return this.#head = build;
  }

  #save(path: string, text: string): void {
    Deno.mkdirSync(dirname(this.#folder + path), { recursive: true });
    Deno.writeTextFileSync(this.#folder + path, text);
    this.#paths.add(path);
  }

  /** The files that a stranger gets. */
  async #visit(server: Server, cookie = ""): Promise<Build> {
    const site = new Map<string, string>();
    for (const path of this.#paths) {
      const { status, text } = await this.#get(server, { path: path === "index.html" ? "" : path, cookie });
      if (status === 200) site.set(path, text.replace(/<ring-preview.*/s, ""));
    }
    return site;
  }

  #get(server: Server, { path, cookie = "" }: { readonly path: string; readonly cookie?: string }) {
    const fields = { accept: "text/html", ...(cookie && { cookie }) };
    return hurry("a visit ends", server.send(visitors.stranger, { method: "GET", path, fields, origin: "site" }));
  }

  #sync(by: Deployer, ...flags: string[]): Promise<Result> {
    return this.#run(by, "sync", this.#folder, "--yes", ...flags);
  }

  #run(by: Deployer, ...words: string[]): Promise<Result> {
    return hurry("a command ends", this.#actors[by].ring(...words, "--json"));
  }

  #require(result: Result): Result {
    if (!result.isOk) this.found.push(`a command fails: ${result.text}`);
    return result;
  }
}

function differences(site: Build, build: Build = new Map()): readonly string[] {
  return [...new Set([...site.keys(), ...build.keys()])].filter((path) => site.get(path) !== build.get(path));
}
