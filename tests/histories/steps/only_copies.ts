/**
 * A step in which only one of two servers has some photos: the second one is small, was off, or has a stalled line. The
 * first one is stopped, leaves, or is forgotten, and programs list the photos at the second.
 *
 * The second server knows of a photo if both servers have run together since its upload. It knows its name, too, unless
 * it has lost its log of due records since.
 *
 * Only `ring forget` gives photos up. A dismissal changes no answer, and neither does a request that only forgets.
 */
import { hash } from "node:crypto";
import { ifFound } from "../../../lib/storage/system/data_directory.ts";
import type { Actor, Result } from "../actor.ts";
import { hurry, passTime } from "../clock.ts";
import { Shortage } from "../due/shortage.ts";
import type { HttpAnswer } from "../http_connection.ts";
import { visitors } from "../people.ts";
import { resticFields, Ring, type Server } from "../servers.ts";
import { askHealth } from "../status_model.ts";
import type { StepKind } from "./step.ts";
import { put } from "./visits.ts";

const photoBytes = 100_000;

/** In milliseconds: until servers have compared their files, have found that the other is gone, and have tried again. */
const pausesMs = { compare: 12_000, death: 8000, retry: 30_000 };

/** How long it takes until a job has dropped the due records after `ring forget`, in milliseconds. */
const jobMs = 2000;

const events = {
  photos: { weight: 4, run: (album) => album.addPhotos() },
  /** The second server misses some photos, and their bodies do not arrive when it returns. */
  missed: { weight: 2, run: (album) => album.missPhotos() },
  release: { weight: 1, run: (album) => album.release() },
  first: { weight: 4, run: (album) => album.stopOrStartFirst() },
  restart: { weight: 2, run: (album) => album.restartSecond() },
  /** The second server restarts without its log, and then knows only how many photos it lacks. */
  loseLog: { weight: 2, run: (album) => album.restartSecond({ losesLog: true }) },
  leave: { weight: 2, run: (album) => album.leave() },
  forget: { weight: 1, run: (album) => album.forget() },
  /** Forgets the first server as the web UI and release 1.4.0 do, and dismisses all problems. */
  remove: { weight: 1, run: (album) => album.remove() },
  /** The first server gets photos while the second is off, and leaves. The second returns, and forgets it. */
  unseen: { weight: 1, run: (album) => album.loseUnseen() },
  /** A backup program stores a pack that only the first server has, and goes on at the second. */
  pack: { weight: 1, run: (album) => album.missPack() },
  dismiss: { weight: 1, run: (album) => album.dismiss() },
} satisfies Record<string, { weight: number; run: (album: Album) => Promise<void> }>;

type EventName = keyof typeof events;

interface OnlyCopies {
  /** How many photos fit on the second server. */
  readonly room: number;
  readonly events: readonly EventName[];
}

/** Plays the events in a new ring. The ring of the history stays as it is. */
export const onlyCopies: StepKind<OnlyCopies> = {
  weight: 1,
  choose(dice) {
    const all = Object.entries(events).map(([name, { weight }]) => ({ name: name as EventName, weight }));
    return { room: dice.pick([4, 4, 99]), events: Array.from({ length: 7 }, () => dice.weighted(all).name) };
  },
  plan: ({ id, room, events: names }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say(`# in a new ring, server 2 has room for ${room} photos`);
        await using ring = await Ring.start({ servers: 1, site: "www/" }, `${Deno.cwd()}/ring${id}`);
        await put(ring.at(0), { "www/index.html": "Welcome" });
        const second = await ring.startNewcomer({ bytesMax: (room + 0.5) * photoBytes });
        await ring.settle();
        using album = new Album({ actor, first: ring.at(0), second, room });
        await album.addPhotos();
        for (const name of names) {
          actor.say(`# ${name}`);
          await events[name].run(album);
          if (album.isOver) break;
          await album.check();
          if (Object.values(album.findings).flat().length > 0) break;
        }
        actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
        return { isOk: true, text: "", ...album.findings };
      },
    },
};

/** The two servers, and the model. */
class Album implements Disposable {
  readonly findings: Record<"partialLists" | "silentLeaves", string[]> = { partialLists: [], silentLeaves: [] };
  /** Whether the second server lacks photos of which it cannot know. The model ends there. */
  isOver = false;
  readonly #actor: Actor;
  readonly #first: Server;
  readonly #second: Server;
  readonly #photos: string[] = [];
  readonly #room: number;
  /** How many photos the second server has stored. */
  #storedCount = 0;
  /** Present while the photos that the second server has missed do not arrive. */
  #stall: Shortage | undefined;
  #knowsNames = true;
  #isForgotten = false;
  /** Whether the second server has started since it has last met the first one. */
  #isUnsure = false;
  #isGivenUp = false;
  #isSilenced = false;

  constructor({ actor, first, second, room }: { actor: Actor; first: Server; second: Server; room: number }) {
    [this.#actor, this.#first, this.#second, this.#room] = [actor, first, second, room];
  }

  async addPhotos(): Promise<void> {
    if (!this.#first.isRunning) return;
    if (this.#second.isRunning && this.#stall !== undefined) await this.release();
    const names = [0, 1, 2].map((index) => `photos/${this.#photos.length + index}.jpg`);
    for (const name of names) this.#stall?.withhold(name.padEnd(photoBytes));
    await put(this.#first, Object.fromEntries(names.map((name) => [name, name.padEnd(photoBytes)])));
    this.#photos.push(...names);
    this.#noteContact();
  }

  async missPhotos(): Promise<void> {
    if (!this.#first.isRunning) return;
    await this.#second.stop();
    await passTime(pausesMs.death);
    this.#stall ??= new Shortage(this.#second, { cause: "catchUp", holder: this.#first });
    await this.addPhotos();
    await this.#second.start();
    await passTime(pausesMs.compare);
  }

  async release(): Promise<void> {
    this.#stall?.[Symbol.dispose]();
    this.#stall = undefined;
    await passTime(pausesMs.retry);
    this.#noteContact();
  }

  async stopOrStartFirst(): Promise<void> {
    if (this.#isForgotten) return;
    if (this.#first.isRunning) await this.#first.stop({ isKilled: true });
    else await this.#first.start();
    this.#stall?.endFetches();
    await passTime(pausesMs.compare);
    this.#noteContact();
  }

  async restartSecond({ losesLog = false } = {}): Promise<void> {
    await this.#second.stop({ isKilled: true });
    if (losesLog) ifFound(() => Deno.removeSync(`${this.#second.directory}/due.private`));
    this.#knowsNames &&= !losesLog || this.#first.isRunning;
    await this.#second.start();
    this.#isUnsure = !this.#first.isRunning;
    await passTime(pausesMs.compare);
  }

  /** The first server may leave exactly if the second has all photos by then. */
  async leave(): Promise<void> {
    if (!this.#first.isRunning) return;
    const { isOk, text } = await this.#run(this.#first, ["leave"]);
    const lacking = this.#lackingCount;
    if (isOk !== (lacking === 0)) {
      this.findings.silentLeaves.push(`ring leave ${isOk ? "succeeds" : "fails"}, and ${lacking} photos have one copy`);
    } else if (!isOk && !/about \d+ file/.test(text)) this.findings.silentLeaves.push("ring leave gives no number");
    if (!isOk) return;
    await this.#first.stop();
    await passTime(pausesMs.death);
  }

  async forget(): Promise<void> {
    const lacking = this.#lackingCount;
    if (this.#first.isRunning || (this.#isForgotten && (this.#isGivenUp || lacking === 0))) return;
    const { isOk, text, neededYes = false } = await this.#run(this.#second, ["forget", this.#first.id]);
    [this.#isForgotten, this.#isGivenUp] = [true, true];
    await passTime(jobMs);
    const loss = this.#knowsNames ? `${lacking} file` : "cannot know how many";
    const isTold = text.includes(loss) && text.includes("will delete their copies");
    if (isOk && isTold === (lacking > 0) && neededYes === (lacking > 0 || this.#isUnsure)) return;
    this.findings.silentLeaves.push(`${lacking} photos have one copy, and ring forget says: ${text}`);
  }

  async remove(): Promise<void> {
    if (this.#first.isRunning || this.#isForgotten) return;
    await hurry("FORGET ends", this.#second.ask(this.#second.owner, (client) => client.forget(this.#first.id)));
    this.#isForgotten = true;
    await this.check();
    await this.dismiss();
  }

  /** Neither command may go on in a script. */
  async loseUnseen(): Promise<void> {
    if (!this.#first.isRunning) return;
    this.isOver = true;
    await this.#second.stop();
    await passTime(pausesMs.death);
    await this.addPhotos();
    const left = await this.#run(this.#first, ["leave"]);
    await this.#first.stop();
    await this.#second.start();
    await passTime(pausesMs.retry);
    await this.#checkLoneStart();
    const forgotten = await this.#run(this.#second, ["forget", this.#first.address]);
    for (const { command, neededYes } of [left, forgotten]) {
      if (!neededYes) this.findings.silentLeaves.push(`ring ${command} needs no --yes, and photos have one copy`);
    }
  }

  /** The repository has to refuse a snapshot, but no lock. Other repositories are not affected. */
  async missPack(): Promise<void> {
    if (!this.#first.isRunning || this.#room > 4) return;
    this.isOver = true;
    const pack = "pack".padEnd(2 * this.#room * photoBytes);
    await put(this.#first, { [`one/data/00/${hash("sha256", pack, "hex")}`]: pack });
    await passTime(pausesMs.compare);
    await this.#first.stop({ isKilled: true });
    this.#stall?.endFetches();
    await passTime(pausesMs.compare);
    for (const [folder, right] of [["one/snapshots/", 503], ["one/locks/", 201], ["two/snapshots/", 201]] as const) {
      const request = { method: "PUT", path: folder + hash("sha256", folder, "hex"), body: folder };
      const { status } = await hurry("a write ends", this.#second.send(this.#second.owner, request));
      if (status !== right) this.findings.partialLists.push(`beside a missing pack, ${folder} answers ${status}`);
    }
  }

  /** The second server has started alone, after the first one has outlived it. Only lists may fail. */
  async #checkLoneStart(): Promise<void> {
    for (const [way, { list, read }] of Object.entries(waysAt(this.#second))) {
      const answers = [await hurry("a list ends", list()), await hurry("a read ends", read("photos/0.jpg"))];
      const statuses = answers.map(({ status }) => status).join();
      if (statuses !== "503,200") this.findings.partialLists.push(`after a lone start, ${way} answers ${statuses}`);
    }
  }

  async dismiss(): Promise<void> {
    for (const { id } of (await askHealth(this.#second))?.problems ?? []) {
      if (id !== undefined) await this.#run(this.#second, ["status", "--dismiss", id]);
    }
    this.#isSilenced = this.#isForgotten;
    await passTime(jobMs);
  }

  /** Compares the answers of the second server with the model. */
  async check(): Promise<void> {
    const [server, found] = [this.#second, this.findings.partialLists];
    const lacking = this.#first.isRunning ? 0 : this.#lackingCount;
    const isRefused = lacking > 0 && !this.#isGivenUp;
    const isGuarded = isRefused && !this.#knowsNames;
    const countIn = (text: string) => new Set(text.match(/\d+\.jpg/g)).size;
    for (const [way, { list, read }] of Object.entries(waysAt(server))) {
      const { status, text } = await hurry("a list ends", list());
      if (isRefused ? status !== 503 : status >= 300 || countIn(text) !== this.#photos.length - lacking) {
        found.push(`${way} lists ${countIn(text)} photos with ${status}, and ${lacking} are out of reach`);
      }
      for (const [name, right] of [["photos/0.jpg", 200], ["photos/none.jpg", isGuarded ? 503 : 404]] as const) {
        const { status } = await hurry("a read ends", read(name));
        if (status !== right) found.push(`${way} answers ${status} for ${name}, not ${right}`);
      }
    }
    const { isOk, text } = await this.#run(server, ["list", "photos/"]);
    const count = this.#photos.length - (isRefused && this.#knowsNames ? 0 : lacking);
    if (!isOk || text.includes("incomplete") !== isGuarded || countIn(text) !== count) {
      found.push(`ring list says: ${text}`);
    }
    if (!this.#first.isRunning) await this.#checkStatus({ isMissing: isRefused });
    for (const [path, right] of [["index.html", 200], ["none.html", 404]] as const) {
      const { status } = await hurry("a visit ends", server.send(visitors.stranger, { ...visit, path }));
      if (status !== right) found.push(`a visitor gets ${status} for /${path}`);
    }
  }

  [Symbol.dispose](): void {
    this.#stall?.[Symbol.dispose]();
  }

  /** The first server is one problem, which has the number of the missing photos if their names are known. */
  async #checkStatus({ isMissing }: { readonly isMissing: boolean }): Promise<void> {
    const { problems = [] } = await askHealth(this.#second) ?? {};
    const titles = problems.filter(({ kind }) => kind !== "full" && kind !== "room").map(({ title }) => title);
    const count = !this.#isForgotten || (isMissing && !this.#isSilenced) ? 1 : 0;
    const number = this.#knowsNames ? `: ${this.#lackingCount} file` : "unknown number";
    const isRight = (title: string) => isMissing ? title.includes(number) : !title.includes("missing");
    if (titles.length === count && titles.every(isRight)) return;
    this.findings.silentLeaves.push(`${this.#lackingCount} photos have one copy, and the status says: ${titles}`);
  }

  /** How many photos only the first server has. */
  get #lackingCount(): number {
    return this.#photos.length - this.#storedCount;
  }

  /** If both servers run, the second one learns all names. Without a stall, it stores the photos that fit. */
  #noteContact(): void {
    if (!this.#first.isRunning || !this.#second.isRunning) return;
    this.#knowsNames = true;
    this.#isUnsure = false;
    if (this.#stall === undefined) this.#storedCount = Math.min(this.#room, this.#photos.length);
  }

  #run(server: Server, words: readonly string[]): Promise<Result> {
    return hurry(`ring ${words[0]} ends`, this.#actor.with({ server, person: server.owner }).ring(...words));
  }
}

const visit = { method: "GET", origin: "site" } as const;

/** The requests by which a program lists the photos, and finds out whether a file exists. */
interface Way {
  readonly list: () => Promise<HttpAnswer>;
  readonly read: (name: string) => Promise<HttpAnswer>;
}

function waysAt(server: Server): Readonly<Record<string, Way>> {
  const { owner } = server;
  const send = (method: string, path: string, fields = {}) => server.send(owner, { method, path, fields });
  return {
    S3: {
      list: () => server.sendS3(owner, { method: "GET", name: "photos", query: { "list-type": "2" } }),
      read: (name) => server.sendS3(owner, { method: "HEAD", name }),
    },
    WebDAV: { list: () => send("PROPFIND", "photos/", { depth: "1" }), read: (name) => send("HEAD", name) },
    restic: { list: () => send("GET", "photos/", resticFields), read: (name) => send("HEAD", name, resticFields) },
  };
}
