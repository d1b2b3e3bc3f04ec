/**
 * A step in which a batch job goes over new photos in a mirrored folder. The ring is a new one, of two servers with
 * `--keep-at-least`. Each has to keep the photos, and a restore has to bring them back to the folder.
 */
import { hash } from "node:crypto";
import { proxiesOf } from "../../../lib/protocol/wire/proxies.ts";
import type { FileRecord } from "../../../lib/ring/file_record.ts";
import { stampMillis } from "../../../lib/ring/stamp.ts";
import type { Actor } from "../actor.ts";
import { hurry, passTime, waitUntil } from "../clock.ts";
import { findWrongVersions } from "../listed_versions.ts";
import { mirrorFiles, newestIn } from "../mirror_run.ts";
import { Ring, type Server } from "../servers.ts";
import type { StepKind } from "./step.ts";

const photoBytes = 30_000;
const leaves = ["1.jpg", "2.jpg", "3.jpg"];
const names = leaves.map((leaf) => `Pictures/${leaf}`);
const keepAtLeastMs = 7 * 86_400_000;

interface ProtectedPhotos {
  /** How many photos fit on each server. With 7, the second pass is refused; with 12, its versions are dropped. */
  readonly rooms: readonly [number, number];
  /** How often the job overwrites each photo. */
  readonly passes: number;
  /** The second server is off during the first pass, or joins after it. */
  readonly second: "stays" | "returns" | "joins";
}

/** Plays the job and the restore. The ring of the history stays as it is. */
export const protectedPhotos: StepKind<ProtectedPhotos> = {
  weight: 1,
  choose: (dice) => ({
    rooms: dice.pick([[7, 7], [7, 12], [12, 7], [12, 12], [12, 30], [30, 12]] as const),
    passes: dice.pick([2, 4]),
    second: dice.pick(["stays", "returns", "joins"] as const),
  }),
  plan: ({ id, rooms, passes, second }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say(`# in a new ring with --keep-at-least 7d and room for ${rooms} photos; the second server ${second}`);
        await using ring = await Ring.start({ servers: 0, site: "www/" }, `${Deno.cwd()}/ring${id}`);
        const add = async (room: number) => {
          const server = await ring.startNewcomer({ bytesMax: room * photoBytes, keepAtLeastMs });
          await ring.settle();
          return server;
        };
        const server = await add(rooms[0]);
        const other = second === "joins" ? undefined : await add(rooms[1]);
        const album = new Album(ring, { actor: actor.with({ server, person: server.owner }), folder: `album${id}` });
        await album.save(0);
        const before = new Date(Math.max(...names.map((name) => stampMillis(newestIn(ring, name)?.stamp ?? ""))))
          .toISOString();
        await passTime(10);
        if (second === "returns") await other?.stop();
        await album.save(1);
        if (second === "returns") await other?.start().then(() => ring.settle());
        if (second === "joins") await add(rooms[1]);
        for (let pass = 2; pass <= passes; pass++) await album.save(pass);
        await album.restore(before);
        actor.server.crashes.push(...ring.servers.flatMap(({ crashes }) => crashes));
        return { isOk: true, text: "", ...album.findings };
      },
    },
};

/** The content of a photo after so many passes. */
function contentOf(name: string, pass: number): string {
  return `${name} ${pass}`.padEnd(photoBytes);
}

/** The mirrored folder, and the checks after each change. */
class Album {
  readonly findings: Record<"silentLosses" | "wrongVersions", string[]> = { silentLosses: [], wrongVersions: [] };
  readonly #ring: Ring;
  readonly #actor: Actor;
  readonly #folder: string;
  /** All versions that each server has listed so far. */
  readonly #listed = new Map<Server, FileRecord[]>();
  #isStuck = false;

  constructor(ring: Ring, { actor, folder }: { readonly actor: Actor; readonly folder: string }) {
    [this.#ring, this.#actor, this.#folder] = [ring, actor, folder];
    Deno.mkdirSync(`${folder}/Pictures`, { recursive: true });
  }

  async save(pass: number): Promise<void> {
    this.#actor.say(`# pass ${pass} writes ${names.join(" ")}`);
    for (const name of names) Deno.writeTextFileSync(`${this.#folder}/${name}`, contentOf(name, pass));
    await this.#mirror();
    for (const server of this.#ring.live) await this.#check(server);
  }

  /** A stuck mirror sends the rest of its files when there is room, so the owner then repeats the restore. */
  async restore(time: string): Promise<void> {
    for (let left = this.#isStuck ? 2 : 1; left > 0; left--) {
      const { isOk } = await hurry("the restore ends", this.#actor.ring("restore", "Pictures/", "--at", time));
      if (!isOk) this.findings.wrongVersions.push("the restore of the photos fails");
      await this.#mirror();
    }
    for (const name of names) {
      if (Deno.readTextFileSync(`${this.#folder}/${name}`) === contentOf(name, 0)) continue;
      this.findings.wrongVersions.push(`${name} has not come back to the mirror`);
    }
  }

  async #mirror(): Promise<void> {
    this.#isStuck = !await mirrorFiles(this.#actor, {
      ring: this.#ring,
      folder: `${this.#folder}/Pictures`,
      place: "Pictures/",
      leaves,
    });
  }

  async #check(server: Server): Promise<void> {
    await waitUntil("the versions are trimmed", () => server.store.keepsAllReplaced !== false);
    const listed = this.#listed.getOrInsert(server, []);
    for (const name of names) {
      const versions = server.store.recordsOf([name]).get(name) ?? [];
      if (!versions.some(({ sha256 }) => sha256 === hash("sha256", contentOf(name, 0)))) {
        this.findings.silentLosses.push(`${server.name} has dropped the first content of ${name}`);
      }
      // A server that lacks files leaves restores to the other one.
      if (names.some((name) => server.store.look(name)?.stamp !== newestIn(this.#ring, name)?.stamp)) continue;
      const status = await server.ask(server.owner, (client) => client.status());
      if (status !== undefined && proxiesOf(status).length > 0) continue;
      const former = listed.filter((version) => version.name === name);
      this.findings.wrongVersions.push(...await findWrongVersions(server, { name, former }));
      listed.push(...versions);
    }
  }
}
