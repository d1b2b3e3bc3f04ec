/** A step in which commands are stored, refused and cancelled in a new ring, whose first server has a quota. */
import { createHash, hash } from "node:crypto";
import type { Actor } from "../actor.ts";
import { passTime } from "../clock.ts";
import { Ring, type Server } from "../servers.ts";
import { run } from "./cancelled_commands.ts";
import type { StepKind } from "./step.ts";

const fileBytes = 70_000;

/** How many files fit into the quota, and how many the site has. */
const quotaFiles = 10;
const siteFiles = 6;

/** The time in which older versions have to give way, in milliseconds. Small bounds drop two in each step. */
const evictionMs = Deno.env.get("SMALL_BOUNDS") ? 5000 : 300;

/**
 * - `deploy`: replaces all files of the site, by files with other names.
 * - `album`: `ring put` of three files. `videos` would fit only without the site, and `archive` not even then.
 * - `cancel`: a command stages most of the quota, and is cancelled.
 */
const events = ["deploy", "preview", "photo", "album", "videos", "archive", "cancel", "restart"] as const;
type Event = typeof events[number];

interface SharedQuota {
  /** Whether there is a second server, without a quota. */
  readonly hasHome: boolean;
  readonly events: readonly Event[];
}

/** Plays the events at the servers in turn. The ring of the history stays as it is. */
export const sharedQuota: StepKind<SharedQuota> = {
  weight: 1,
  choose: (dice) => ({
    hasHome: dice.pick([false, true]),
    events: Array.from({ length: 6 }, () => dice.pick([...events, "deploy"] as const)),
  }),
  plan: ({ id, hasHome, events }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say(`# in a new ring with a quota, ${hasHome ? "beside a large server" : "alone"}: ${events.join(" ")}`);
        await using ring = await Ring.start({ servers: 0, site: "www/" }, `${Deno.cwd()}/ring${id}`);
        await ring.startNewcomer({ bytesMax: quotaFiles * fileBytes });
        if (hasHome) await ring.startNewcomer();
        await ring.settle();
        const owner = new Owner(ring, { actor, folder: `quota${id}` });
        for (const [index, event] of (["deploy", ...events] as const).entries()) await owner.play(event, index);
        actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
        return { isOk: true, text: "", quotaFaults: owner.faults };
      },
    },
};

/** Types commands, and counts after each which of their contents the small server has. */
class Owner {
  readonly faults: string[] = [];
  readonly #hashes: string[] = [];

  constructor(readonly ring: Ring, readonly options: { readonly actor: Actor; readonly folder: string }) {}

  async play(event: Event, turn: number): Promise<void> {
    await this.#act(event, this.ring.at(turn));
    // The files of a command without a connection stay for a minute.
    await passTime(event === "deploy" || event === "photo" ? evictionMs : 65_000);
    const held = this.#hashes.filter((sha256) => this.ring.at(0).store.hasBody(sha256)).length;
    if (held > 1.1 * quotaFiles) this.faults.push(`after ${event}, a quota of ${quotaFiles} files holds ${held}`);
  }

  async #act(event: Event, server: Server): Promise<void> {
    switch (event) {
      case "deploy": {
        const text = await this.#upload(server, { count: siteFiles, words: ["sync", "--to", "www/", "--yes"] });
        const isStored = this.#hashes.slice(-siteFiles).every((sha256) => this.ring.at(0).store.hasBody(sha256));
        return void (isStored || this.faults.push(`a deploy that needs no more space was not stored: ${text}`));
      }
      case "preview":
        return void await this.#upload(server, { count: 2, words: ["sync", "--to", "www/", "--preview"] });
      case "photo":
      case "album":
      case "videos":
      case "archive": {
        const count = { photo: 1, album: 3, videos: quotaFiles - 1, archive: 2 * quotaFiles }[event];
        return void await this.#upload(server, { count, words: ["put"] });
      }
      case "cancel":
        return await run(server, async (client) => {
          // Files that replace those of the site are not refused by their names.
          const [{ name = "" } = {}] = server.store.scan({ prefix: "www/", limit: 1, tombstones: false });
          for (const { body } of this.#make(quotaFiles - 2)) {
            await client.put(name, { body, size: fileBytes, beside: true });
          }
        });
      case "restart": {
        const small = this.ring.at(0);
        await small.stop();
        return await small.start();
      }
    }
  }

  /** Runs a command with a folder of new files. Returns its output. */
  async #upload(server: Server, { count, words }: { count: number; words: readonly string[] }): Promise<string> {
    const [{ actor, folder }, [verb = "", ...flags]] = [this.options, words];
    Deno.mkdirSync(folder);
    for (const { name, body } of this.#make(count)) Deno.writeFileSync(`${folder}/${name}`, body);
    const { text } = await actor.with({ server, person: server.owner, triesFirst: false }).ring(verb, folder, ...flags);
    Deno.removeSync(folder, { recursive: true });
    return text;
  }

  #make(length: number): readonly { readonly name: string; readonly body: Uint8Array }[] {
    return Array.from({ length }, () => {
      const name = `file${this.#hashes.length}`;
      const body = createHash("shake128", { outputLength: fileBytes }).update(name).digest();
      this.#hashes.push(hash("sha256", body, "hex"));
      return { name, body };
    });
  }
}
