/**
 * A step in which another program takes every free byte of a server's disk, some transactions into a deploy. The server
 * has to keep running, to serve the last deploy that was acknowledged, and to recover by itself when there is space.
 */
import type { Store } from "../../../lib/storage/store.ts";
import { replaceMethod } from "../../server/double.ts";
import { TakenDisk } from "../../storage/taken_disk.ts";
import { passTime } from "../clock.ts";
import { Ring, type Server } from "../servers.ts";
import { NumberedSite } from "./numbered_site.ts";
import type { StepKind } from "./step.ts";

/** The commands that the owner may type at the full server. */
const commands = {
  delete: ["delete", "note.txt", "--yes"],
  gc: ["gc"],
  log: ["log"],
  purge: ["purge", "www/", "--older", "--yes"],
  status: ["status"],
  trash: ["list", "--deleted"],
  undo: ["undo", "--dry-run"],
  verify: ["verify"],
} as const;

const serverEvents = ["deploy", "deployAtOther", "restart", "kill", "restartOther", "wait"] as const;

type DiskEvent = keyof typeof commands | typeof serverEvents[number];

interface TakenDiskStep {
  readonly servers: 1 | 2;
  /** How many transactions of the deploy still fit; `decided` for all until its change is committed. */
  readonly commits: number | "decided";
  /** Whether the other server is off during that deploy, and has to get it from the full one. */
  readonly isAlone?: true;
  readonly copiesOnWrite?: true;
  readonly events: readonly DiskEvent[];
}

/** In milliseconds: until a server that has started serves the site, and until the scrub has run. */
const pausesMs = { start: 8000, scrub: 35_000 };

/** Plays the events in a new ring. The ring of the history stays as it is. */
export const takenDisk: StepKind<TakenDiskStep> = {
  weight: 0,
  choose: (dice) => ({
    servers: dice.pick([1, 2] as const),
    commits: dice.pick([0, 2, 4, 6, 7, "decided", "decided", "decided"] as const),
    ...(dice.chance(0.3) && { isAlone: true }),
    ...(dice.chance(0.2) && { copiesOnWrite: true }),
    events: Array.from({ length: 5 }, () => dice.pick([...Object.keys(commands) as DiskEvent[], ...serverEvents])),
  }),
  plan: ({ id, servers, commits, isAlone, copiesOnWrite, events }, { actor }) => ({
    async run() {
      actor.say(`# in a new ring of ${servers}:`);
      const folder = `${Deno.cwd()}/ring${id}`;
      using disk = new TakenDisk(`${folder}/data1`);
      await using ring = await Ring.start({ servers, site: "www/" }, folder);
      const day = new FullDay(ring, { site: new NumberedSite(actor, `site${id}/`), forgets: copiesOnWrite === true });
      await day.prepare();
      const away = isAlone && ring.servers[1];
      if (away) await away.stop();
      actor.say(`# during the next deploy (${commits}), another program takes every byte of the disk of server 1`);
      disk.copiesOnWrite = copiesOnWrite === true;
      if (commits === "decided") fillAfterDecision(ring.at(0).store, disk);
      else disk.commitsLeft = commits;
      await day.play("deploy");
      disk.commitsLeft = 0;
      if (away) await day.play("restartOther");
      for (const event of events) {
        // Such a server cannot record what it lacks, as the manual says.
        if (copiesOnWrite && event === "deployAtOther") continue;
        actor.say(`# ${event}`);
        if (day.found.length === 0) await day.play(event);
      }
      actor.say("# the other program frees its space");
      disk.commitsLeft = Infinity;
      if (day.found.length === 0) await day.checkRecovery();
      return { isOk: true, text: "", fullDiskFaults: day.found };
    },
  }),
};

function fillAfterDecision(store: Store, disk: TakenDisk): void {
  const replaced = replaceMethod(store, "write", (write) => (batch) => {
    const outcomes = write.call(store, batch);
    if (store.unfinishedChange === undefined) return outcomes;
    replaced[Symbol.dispose]();
    disk.commitsLeft = 0;
    return outcomes;
  });
}

/** The ring, and the deploy that its visitors have to get. */
class FullDay {
  readonly found: string[] = [];
  readonly #ring: Ring;
  readonly #site: NumberedSite;
  readonly #full: Server;
  /** Whether the full server cannot save its incarnation. */
  readonly #forgets: boolean;
  #live = 0;

  constructor(ring: Ring, { site, forgets }: { readonly site: NumberedSite; readonly forgets: boolean }) {
    this.#forgets = forgets;
    [this.#ring, this.#site, this.#full] = [ring, site, ring.at(0)];
  }

  /** Gives the ring older versions, a tombstone, and a private file. */
  async prepare(): Promise<void> {
    for (const _ of [1, 2]) await this.#deploy(this.#full);
    await this.#full.send(this.#full.owner, { method: "PUT", path: "note.txt", body: "note", origin: "page" });
    await passTime(2000);
  }

  async play(event: DiskEvent): Promise<void> {
    const [full, other] = [this.#full, this.#ring.servers[1]];
    if (event === "deploy") await this.#deploy(full);
    else if (event === "deployAtOther") await this.#deploy(other ?? full);
    else if (event === "wait") await passTime(pausesMs.scrub);
    else if (event === "restart" || event === "kill") await this.#restart(full, { isKilled: event === "kill" });
    else if (event === "restartOther") await this.#restart(other ?? full, { isKilled: true });
    else {
      const { isOk, text } = await this.#site.ring(full, ...commands[event]);
      const hasTombstones = full.store.scan({ tombstones: true, limit: 99 }).some(({ deleted }) => deleted);
      if (event === "gc" && isOk && hasTombstones) this.found.push("gc reports success, and has left tombstones");
      if (/has failed|internal error/.test(text)) this.found.push(`${event} meets an internal error: ${text}`);
    }
    await this.#check(`after ${event}`);
  }

  /** Nobody restarts the server, and no write reaches it, until it has all rows again. */
  async checkRecovery(): Promise<void> {
    await passTime(3000);
    if (this.#full.store.unfinishedChange !== undefined) this.found.push("the last deploy stays unfinished");
    await this.#ring.settle();
    await this.#check("with space");
    await this.#deploy(this.#full);
    if (this.#live !== this.#site.count) this.found.push("a deploy fails although there is space again");
    await this.#restart(this.#full, { isKilled: true });
    await this.#check("in the end");
  }

  async #deploy(server: Server): Promise<void> {
    if ((await this.#site.deploy(server)).isOk) this.#live = this.#site.count;
  }

  async #restart(server: Server, how: { readonly isKilled: boolean }): Promise<void> {
    const incarnation = server.isRunning ? server.store.load().incarnation : 0;
    await server.stop(how);
    await server.start();
    await passTime(pausesMs.start);
    const isSaved = server.store.load().incarnation > incarnation;
    if (!isSaved && !this.#forgets) this.found.push(`${server.name} has used an incarnation twice`);
  }

  async #check(when: string): Promise<void> {
    for (const server of this.#ring.live) {
      this.found.push(...server.crashes.splice(0));
      if (this.found.length > 0) return;
      const seen = await this.#site.visit(server);
      if (seen !== this.#live) this.found.push(`${when}, ${server.name} serves ${seen}, not deploy ${this.#live}`);
    }
  }
}
