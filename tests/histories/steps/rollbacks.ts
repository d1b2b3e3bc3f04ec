/**
 * A step for the rule `built`. The owner deploys, edits by hand, purges, empties the trash, fills the disk, and rolls back.
 *
 * 1. After a rollback that has succeeded, a visitor gets that deploy's bytes for each of its files that was not purged by
 *    name, and no other page. The result names the purged ones. A rollback that is refused changes nothing.
 * 2. Before the first eviction, a rollback is refused only if the owner has given up one of its files.
 * 3. `ring deploys` marks exactly the deploys that are refused, and says "live" only while the files are in place.
 * 4. Emptying the trash names the deploys that it ends.
 */
import type { Actor, Result } from "../actor.ts";
import { hurry, passTime } from "../clock.ts";
import { visitors } from "../people.ts";
import { Ring } from "../servers.ts";
import type { Dice, StepKind } from "./step.ts";

const pages = ["a.txt", "b.txt", "c.txt", "d.txt"] as const;
type Page = typeof pages[number];

const pageBytes = 10_000;

/** The quota of the server. The `film` leaves space for the site and for two or three of its older versions. */
const [quotaBytes, filmBytes] = [200_000, 140_000];

/** `back` counts deploys from the newest one. */
type RollbackEvent =
  | readonly ["deploy", changed: Page, removed: Page]
  | readonly ["put" | "delete" | "purge" | "purgeDeleted", Page]
  | readonly ["empty" | "older" | "gc" | "film"]
  | readonly ["rollback", via: "cli" | "page", back: number];

function chooseEvent(dice: Dice): RollbackEvent {
  return dice.weighted<{ weight: number; event: RollbackEvent }>([
    { weight: 7, event: ["deploy", dice.pick(pages), dice.pick(pages)] },
    { weight: 4, event: [dice.pick(["put", "delete", "purge", "purgeDeleted"] as const), dice.pick(pages)] },
    { weight: 4, event: [dice.pick(["empty", "empty", "older", "gc", "film"] as const)] },
    { weight: 5, event: ["rollback", dice.oneOf("cli", "page"), dice.pick([0, 1, 1, 2, 3])] },
  ]).event;
}

/** Plays the events in a new ring. Only `deno task histories --deploys` chooses this step. */
export const rollbacks: StepKind<{ readonly events: readonly RollbackEvent[] }> = {
  weight: 0,
  choose: (dice) => ({ events: Array.from({ length: 20 }, () => chooseEvent(dice)) }),
  plan: ({ id, events }, { actor }) => ({
    async run() {
      actor.say("# in a new ring with a quota");
      await using ring = await Ring.start(
        { servers: 0, site: "www/", evictsLastCopies: true },
        `${Deno.cwd()}/ring${id}`,
      );
      await ring.startNewcomer({ bytesMax: quotaBytes });
      await ring.settle();
      const site = new Site(actor.with({ server: ring.at(0), person: ring.at(0).owner }), `rollbacks${id}/`);
      for (const event of [["deploy", "a.txt", "d.txt"] as const, ...events]) {
        actor.say(`# ${event.join(" ")}`);
        await site.play(event);
        // Commands have IDs of their own only in different moments.
        await passTime(10);
        await site.checkList();
        if (site.found.length > 0) break;
      }
      actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
      return { isOk: true, text: "", unbuilt: site.found };
    },
  }),
};

/** One write of a page, and what the owner has done to it since. */
interface Version {
  readonly text: string;
  /** Whether it belongs to the site: a deploy has put it, or the file that it has replaced. */
  readonly isOfSite: boolean;
  fate?: "purged" | "given up";
}

interface Deploy {
  readonly id: string;
  readonly files: ReadonlyMap<string, Version>;
}

/** The owner, and the model. */
class Site {
  readonly found: string[] = [];
  readonly #deploys: Deploy[] = [];
  readonly #live = new Map<string, Version>();
  /** All versions of each name, the oldest first. */
  readonly #versions = new Map<string, Version[]>();
  /** The local folder. */
  readonly #build = new Map<string, string>([["b.txt", "first"], ["c.txt", "first"]]);
  #count = 0;
  #mayHaveEvicted = false;

  constructor(readonly owner: Actor, readonly folder: string) {}

  async play(event: RollbackEvent): Promise<void> {
    switch (event[0]) {
      case "deploy":
        return await this.#deploy(event[1], event[2]);
      case "put":
        this.#save("hand/page", `by hand ${++this.#count}`);
        await this.#require("put", `${this.folder}hand/page`, "--as", `www/${event[1]}`);
        return this.#write(event[1], {
          text: `by hand ${this.#count}`,
          isOfSite: !!this.#live.get(event[1])?.isOfSite,
        });
      case "delete":
        if (this.#live.delete(event[1])) await this.#require("delete", `www/${event[1]}`);
        return;
      case "purge":
        await this.#run("purge", `www/${event[1]}`, "--yes");
        for (const version of this.#versions.get(event[1]) ?? []) version.fate = "purged";
        return void this.#live.delete(event[1]);
      case "purgeDeleted":
        return await this.#purgeDeleted(event[1]);
      case "empty":
      case "older":
        return await this.#freeSpace(event[0]);
      case "gc":
        return void await this.#require("gc");
      case "film":
        return await this.#storeFilm();
      case "rollback":
        return await this.#rollBack(event[1], this.#deploys.at(-1 - event[2]));
    }
  }

  async checkList(): Promise<void> {
    const listed = await this.#list();
    for (const deploy of this.#deploys) {
      const { isLive, isGone } = listed.find(({ id }) => id === deploy.id) ?? {};
      const isInPlace = [...deploy.files].every(([name, { text, fate }]) =>
        fate === "purged" || (fate === undefined && this.#live.get(name)?.text === text)
      );
      const mayBeEvicted = this.#mayHaveEvicted && isGone;
      if (isLive !== (isInPlace && deploy === this.#deploys.at(-1)) && !mayBeEvicted) {
        this.found.push(`the list says that ${deploy.id} is ${isLive ? "" : "not "}live`);
      }
      if (isGone !== isGivenUp(deploy) && !mayBeEvicted) {
        this.found.push(`the list says that ${deploy.id} is ${isGone ? "" : "not "}gone`);
      }
    }
  }

  async #deploy(changed: Page, removed: Page): Promise<void> {
    this.#build.delete(removed);
    this.#build.set(changed, `page ${++this.#count}`).set("index.html", `start ${Math.ceil(this.#count / 2)}`);
    Deno.mkdirSync(`${this.folder}site`, { recursive: true });
    Deno.removeSync(`${this.folder}site`, { recursive: true });
    for (const [name, text] of this.#build) this.#save(`site/${name}`, text);
    const { undo } = JSON.parse(jsonIn(await this.#require("sync", `${this.folder}site/`, "--yes")));
    for (const name of this.#live.keys()) if (!this.#build.has(name)) this.#live.delete(name);
    for (const [name, text] of this.#build) this.#write(name, { text, isOfSite: true });
    this.#addDeploy(undo);
  }

  async #purgeDeleted(name: Page): Promise<void> {
    const result = await this.#require("purge", `www/${name}`, "--deleted", "--yes");
    if (!result.isOk || JSON.parse(jsonIn(result)).files.length === 0) return;
    for (const version of this.#versions.get(name) ?? []) version.fate = "purged";
  }

  async #freeSpace(kind: "empty" | "older"): Promise<void> {
    const whole = (await this.#list()).filter(({ isGone }) => !isGone).map(({ id }) => id);
    const result = await this.#require("purge", "/", kind === "empty" ? "--deleted" : "--older", "--yes");
    for (const [name, all] of this.#versions) {
      const kept = all.filter(({ fate }) => fate === undefined);
      const hasOlder = kept.some(({ text }) => text !== kept.at(-1)?.text);
      const lost = kind === "empty" ? (this.#live.has(name) ? [] : kept) : hasOlder ? kept.slice(0, -1) : [];
      for (const version of lost) version.fate = "given up";
    }
    if (this.#mayHaveEvicted) {
      // The server may have had nothing left to purge.
      for (const version of [...this.#versions.values()].flat()) if (version.fate === "given up") delete version.fate;
    }
    const ended = (await this.#list()).filter(({ id, isGone }) => isGone && whole.includes(id)).map(({ id }) => id);
    const named = JSON.parse(jsonIn(result)).endedDeploys;
    if (`${named}` !== `${ended}`) this.found.push(`a purge ends the deploys ${ended}, and names ${named}`);
  }

  async #storeFilm(): Promise<void> {
    this.#mayHaveEvicted = true;
    Deno.writeTextFileSync(`${this.folder}film`, `${++this.#count}`.padEnd(filmBytes));
    await this.#run("put", `${this.folder}film`, "--as", "film");
    await passTime(1000);
    await this.#run("purge", "film", "--yes");
  }

  async #rollBack(via: "cli" | "page", deploy: Deploy | undefined): Promise<void> {
    if (deploy === undefined) return;
    const { isGone } = (await this.#list()).find(({ id }) => id === deploy.id) ?? {};
    const result = via === "cli"
      ? await this.#run("publish", deploy.id, "--yes")
      : await hurry("a rollback ends", this.owner.http({ method: "POST", path: `_ring/publish?id=${deploy.id}` }));
    if (result.isOk === isGone) this.found.push(`the list has not foreseen this result of a rollback: ${result.text}`);
    const lost = [...deploy.files].filter(([, { fate }]) => fate === (result.isOk ? "purged" : "given up"));
    // A refusal names only its first files.
    for (const [name] of result.isOk || (lost.length < 3 && !this.#mayHaveEvicted) ? lost : []) {
      if (!result.text.includes(`www/${name}`)) this.found.push(`a rollback does not name ${name}: ${result.text}`);
    }
    if (result.isOk) await this.#noteRollback(deploy);
    for (const name of ["index.html", ...pages]) {
      const request = { method: "GET", path: name === "index.html" ? "" : name, origin: "site" } as const;
      const { status, text } = await hurry("a visit ends", this.owner.server.send(visitors.stranger, request));
      const [shown, expected] = [status === 200 ? text.trim() : undefined, this.#live.get(name)?.text];
      if (shown !== expected) this.found.push(`after a rollback, ${name} has ${shown} instead of ${expected}`);
    }
  }

  /** A later file with the name of a purged one stays, and so do the owner's uploads. */
  async #noteRollback({ files }: Deploy): Promise<void> {
    for (const [name, { isOfSite }] of this.#live) if (isOfSite && !files.has(name)) this.#live.delete(name);
    for (const [name, { text, fate }] of files) if (fate !== "purged") this.#write(name, { text, isOfSite: true });
    const [{ id = "" } = {}] = await this.#list();
    if (id !== this.#deploys.at(-1)?.id) this.#addDeploy(id);
  }

  #addDeploy(id: string): void {
    this.#deploys.push({ id, files: new Map([...this.#live].filter(([, { isOfSite }]) => isOfSite)) });
  }

  #write(name: string, version: Version): void {
    if (this.#live.get(name)?.text === version.text) return;
    this.#live.set(name, version);
    this.#versions.getOrInsert(name, []).push(version);
  }

  #save(path: string, text: string): void {
    Deno.mkdirSync(this.folder + path.replace(/[^/]*$/, ""), { recursive: true });
    Deno.writeTextFileSync(this.folder + path, text.padEnd(pageBytes));
  }

  async #list(): Promise<readonly { id: string; isLive: boolean; isGone: boolean }[]> {
    return JSON.parse(jsonIn(await this.#require("deploys"))).deploys;
  }

  #run(...words: string[]): Promise<Result> {
    return hurry("a command ends", this.owner.ring(...words, "--json"));
  }

  async #require(...words: string[]): Promise<Result> {
    const result = await this.#run(...words);
    if (!result.isOk) this.found.push(`a command fails: ${result.text}`);
    return result;
  }
}

function isGivenUp({ files }: Deploy): boolean {
  return files.values().some(({ fate }) => fate === "given up");
}

function jsonIn({ text }: Result): string {
  return text.slice(text.indexOf("{"), text.lastIndexOf("}") + 1);
}
