/** A step in which a household fills the disk of a new ring, and the model of the order in which versions go there. */
import { createHash } from "node:crypto";
import { parentOf } from "../../../lib/protocol/records/name.ts";
import { SmallDisk } from "../../storage/small_disk.ts";
import { passTime } from "../clock.ts";
import { Ring, type Server } from "../servers.ts";
import type { StepKind } from "./step.ts";

/** The size of the dump and of each photo: a hundredth of the disk. */
const fileBytes = 70_000;
const photos = 4;

/**
 * The things that happen on a day, before the dump is replaced. `film` is an upload of unknown size that cannot fit, and
 * `clean` deletes the dump.
 */
type Event = "nothing" | "clean" | "delete" | "edit" | "add" | "film" | "restart";

/** The ways in which a deleted file is put again. */
const againWays = ["PUT", "HTTP", "S3"] as const;

interface FillingDisk {
  /** How much of the disk the files take at first. */
  readonly percent: number;
  readonly days: readonly Event[];
}

/**
 * Replaces a dump every day, between other events. In the end, the largest file is deleted and put again. The days pass quickly, and the ring of the history stays as it is.
 */
export const fillingDisk: StepKind<FillingDisk> = {
  weight: 1,
  choose(dice) {
    const percent = dice.pick([70, 72, 80, 88, 90, 92, 94, 96, 99]);
    const events = ["nothing", "clean", "delete", "delete", "edit", "add", "add", "add", "film", "restart"] as const;
    return { percent, days: Array.from({ length: 103 - percent }, () => dice.pick(events)) };
  },
  plan: ({ id, percent, days }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        actor.say(`# in a new ring, files take ${percent} % of the disk; then a dump each day, and: ${days.join(" ")}`);
        await using ring = await Ring.start(
          { servers: 1, ...setup.evictsLastCopies && { evictsLastCopies: true } },
          `${Deno.cwd()}/ring${id}`,
        );
        const server = ring.at(0);
        using disk = new SmallDisk(server.directory, { freeBytes: 100 * fileBytes, isReported: true });
        const home = new Household(server, disk);
        await home.write("home/album", (percent - photos - 1) * fileBytes);
        for (let n = 0; n <= photos; n++) await home.write(n < photos ? `photo${n}` : "dump");
        for (const [day, event] of days.entries()) {
          const photo = [...home.files.keys()].find((name) => name.startsWith("photo"));
          if (event === "add") await home.write(`photo${photos + day}`);
          else if (event === "edit" && photo) await home.write(photo);
          else if (event === "delete" && photo) await home.delete(photo);
          else if (event === "clean") await home.delete("dump");
          else if (event === "film") await home.sendFilm();
          else if (event === "restart") {
            await server.stop();
            await server.start();
            await ring.settle();
          }
          await home.write("dump");
        }
        await home.putAgain("home/album", againWays[percent % againWays.length] ?? "PUT");
        actor.server.crashes.push(...server.crashes);
        return { isOk: true, text: "", wrongDrops: home.findings };
      },
    },
};

interface Version {
  readonly name: string;
  readonly sha256: string;
  /** Whether a deletion has ended it. */
  readonly isDeleted: boolean;
}

/** Writes to one server, and checks after each write which versions are gone. */
class Household {
  readonly findings: string[] = [];
  /** The hash of each file. */
  readonly files = new Map<string, string>();
  /** The versions that the server has kept, in the order of their ends. */
  #versions: Version[] = [];
  #writes = 0;
  readonly #bodies = new Map<string, string>();

  constructor(readonly server: Server, readonly disk: SmallDisk) {}

  write(name: string, size = fileBytes): Promise<void> {
    const { server } = this;
    const text = createHash("shake128", { outputLength: size / 2 }).update(`${++this.#writes}`).digest("hex");
    const body = new TextEncoder().encode(text);
    // A twentieth of the disk has to stay free.
    const isShort = this.disk.freeBytes - size < 5 * fileBytes;
    return this.#check(`a write of ${name}`, async () => {
      if (await server.ask(server.owner, (client) => client.put(name, { size, body })) === undefined) return false;
      this.#end(name);
      this.#bodies.set(name, text);
      this.files.set(name, createHash("sha256").update(body).digest("hex"));
      return isShort;
    });
  }

  delete(name: string): Promise<void> {
    return this.#check(`the deletion of ${name}`, async () => {
      await this.server.ask(this.server.owner, (client) => client.delete(name));
      this.#end(name, { isDeleted: true });
      return false;
    });
  }

  /** Deletes a file, and uploads it again. That needs no space, so it succeeds, and no version goes for it. */
  async putAgain(name: string, way: typeof againWays[number]): Promise<void> {
    const [{ server, server: { owner } }, body, sha256 = ""] = [this, this.#bodies.get(name), this.files.get(name)];
    await this.delete(name);
    // The bucket has ended with its last file.
    if (way === "S3") await server.sendS3(owner, { method: "PUT", name: parentOf(name) });
    if (body === undefined || !server.store.hasBody(sha256)) return;
    // Without a hash, an upload may take the space of versions that are not protected.
    const isKnown = way === "S3" || body.length > (server.store.bytesLeft ?? Infinity);
    const others = () => server.store.versions({ limit: 999 }).filter((one) => one.sha256 !== sha256 && one.size > 0);
    const [before, bytes] = [others().length, new TextEncoder().encode(body)];
    if (way === "PUT") await server.ask(owner, (client) => client.put(name, { size: bytes.length, body: bytes }));
    else if (way === "HTTP") await server.send(owner, { method: "PUT", path: name, body });
    else await server.sendS3(owner, { method: "PUT", name, body });
    if (server.store.look(name)?.sha256 !== sha256) this.findings.push(`${way} cannot put the deleted ${name} again`);
    else if (isKnown && others().length < before) this.findings.push(`${way} of a stored content has dropped versions`);
  }

  sendFilm(): Promise<void> {
    return this.#check("an upload of unknown size", async () => {
      const writer = this.server.store.canHold({}) ? this.server.store.createBody({}) : undefined;
      await Promise.allSettled([writer?.write(new Uint8Array(40 * fileBytes))]);
      await writer?.abort();
      return false;
    });
  }

  #end(name: string, { isDeleted = false } = {}): void {
    const sha256 = this.files.get(name);
    if (sha256 !== undefined) this.#versions.push({ name, sha256, isDeleted });
    this.files.delete(name);
  }

  /** All versions, except the last deleted one of each name, and the one before the last content of each file. */
  get #firstGroup(): readonly Version[] {
    return [...Map.groupBy(this.#versions, ({ name }) => name)].flatMap(([name, versions]) => {
      const deleted = versions.findLast(({ isDeleted }) => isDeleted);
      return versions.slice(0, this.files.has(name) ? -1 : -2).filter((one) => one !== deleted);
    });
  }

  /** Runs an action, which returns whether it may take versions of the second group. */
  async #check(what: string, act: () => Promise<boolean>): Promise<void> {
    const before = this.#firstGroup;
    const mayTakeSecond = await act();
    await this.server.finishCompaction();
    await passTime(5);
    const [all, first] = [this.#versions, this.#firstGroup];
    const stored = new Set(this.server.store.versions({ limit: 999 }).map(({ sha256 }) => sha256));
    const kept = this.#versions = all.filter(({ sha256 }) => stored.has(sha256));
    for (const gone of all.filter((one) => !kept.includes(one) && !first.includes(one))) {
      const earlier = kept.find((one) => before.includes(one) || all.indexOf(one) < all.indexOf(gone));
      if (!mayTakeSecond) this.findings.push(`${what} has dropped the last copy of ${gone.name} without need`);
      else if (earlier) this.findings.push(`${what} has dropped the last copy of ${gone.name} before ${earlier.name}`);
    }
  }
}
