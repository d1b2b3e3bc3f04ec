/**
 * A step in which a scanner, a camera, an office program and a wrong batch job share a new ring with little room, and
 * its model. The model knows each file by its content, and never looks at a tombstone.
 */
import { hash } from "node:crypto";
import { stampAt } from "../../storage/sample.ts";
import type { Actor } from "../actor.ts";
import { passTime, waitUntil } from "../clock.ts";
import type { HttpRequest } from "../http_connection.ts";
import { findWrongVersions } from "../listed_versions.ts";
import { Ring, type Server } from "../servers.ts";
import type { StepKind } from "./step.ts";

const dayMs = 86_400_000;
const photoBytes = 30_000;
const bytesMax = 10 * photoBytes;

/** These have stood for 40 days. */
const oldPhotos = [1, 2, 3, 4].map((n) => `Pictures/${n}.jpg`);
const [scan, talk] = ["Scans/scan.pdf", "Office/talk.pptx"];

const events = {
  async fileScan(home: Home): Promise<void> {
    if (await home.put(scan, 100)) await home.move(scan, `Scans/${home.count}.pdf`);
  },
  async deleteScan(home: Home): Promise<void> {
    if (await home.put(scan, 100)) await home.delete(scan);
  },
  /** More rows than a name may have. */
  async fileMany(home: Home): Promise<void> {
    for (let count = 0; count < 55; count++) await events.fileScan(home);
  },
  /** The card is emptied, and the camera counts from 1 again. */
  async camera(home: Home): Promise<void> {
    await home.delete("Camera/1.jpg");
    await home.put("Camera/1.jpg");
  },
  save: (home: Home) => home.saveByRenames(talk),
  /** A file manager first stores an empty file. */
  async copyOver(home: Home): Promise<void> {
    await home.empty(talk);
    await home.put(talk);
  },
  async overwrite(home: Home): Promise<void> {
    for (const name of oldPhotos) await home.put(name);
  },
  async overwriteTwice(home: Home): Promise<void> {
    for (const name of oldPhotos.flatMap((name) => [name, name])) await home.put(name);
  },
  add: (home: Home) => home.put(`Films/${home.count}.mp4`),
  deploy: (home: Home) => home.sync("www/"),
  syncPrivate: (home: Home) => home.sync("Notes/"),
  restart: (home: Home) => home.restart(),
};

interface ReusedNames {
  /** `--keep-at-least 7d` if true, and `--keep-at-least 0` if false. Absent for the default. */
  readonly protects?: boolean | undefined;
  readonly events: readonly (keyof typeof events)[];
}

/** Plays the events. The ring of the history stays as it is. */
export const reusedNames: StepKind<ReusedNames> = {
  weight: 2,
  choose(dice) {
    const often = ["fileScan", "deleteScan", "camera", "save", "save", "add"] as const;
    const all = [...often, ...often, "fileMany", "copyOver", "overwrite", "overwriteTwice", "restart"] as const;
    const protects = dice.pick([false, true, undefined, undefined]);
    const syncs = protects === undefined ? ["deploy", "deploy", "deploy", "syncPrivate"] as const : [];
    return { protects, events: Array.from({ length: 12 }, () => dice.pick([...all, ...syncs])) };
  },
  plan: ({ id, protects, events: chosen }, { actor, setup }) =>
    setup.hasBreaks ? undefined : {
      async run() {
        const flag = protects === undefined ? "" : ` and --keep-at-least ${protects ? "7d" : "0"}`;
        actor.say(`# in a new ring with little room${flag}: ${chosen.join(" ")}`);
        await using ring = await Ring.start({ servers: 0, site: "www/" }, `${Deno.cwd()}/ring${id}`);
        await ring.startNewcomer({
          bytesMax,
          ...protects !== undefined && { keepAtLeastMs: protects ? 7 * dayMs : 0 },
        });
        await ring.settle();
        const home = new Home(ring, { protects, actor, localFolder: `synced${id}/` });
        await home.put(talk);
        for (const event of chosen) {
          await events[event](home);
          await home.checkTrash();
        }
        await home.checkLargest();
        const wrongVersions: string[] = [];
        for (const name of [...oldPhotos, talk]) wrongVersions.push(...await findWrongVersions(ring.at(0), { name }));
        actor.server.crashes.push(...ring.at(0).crashes);
        return { isOk: true, text: "", ...home.findings, wrongVersions };
      },
    },
};

/** A content that has ended. */
interface Copy {
  readonly name: string;
  readonly sha256: string;
  readonly isDeleted: boolean;
}

/** Writes to one server over WebDAV, and checks after each write which copies are gone. */
class Home {
  readonly findings: Record<"wrongTrash" | "wrongDrops" | "silentLosses", string[]> = {
    wrongTrash: [],
    wrongDrops: [],
    silentLosses: [],
  };
  /** Counts the writes. */
  count = 0;
  readonly #ring: Ring;
  readonly #server: Server;
  readonly #protects: boolean | undefined;
  readonly #actor: Actor;
  readonly #localFolder: string;
  /** The hash of each file. */
  readonly #files = new Map<string, string>();
  readonly #originals = new Set<string>();
  /** The copies that the server has kept, in the order of their ends. */
  #copies: Copy[] = [];
  /** How many dropped files the status has had for each folder. */
  #reported = new Map<string, number>();

  constructor(
    ring: Ring,
    { protects, actor, localFolder }: Pick<ReusedNames, "protects"> & { actor: Actor; localFolder: string },
  ) {
    [this.#ring, this.#server, this.#protects, this.#localFolder] = [ring, ring.at(0), protects, localFolder];
    this.#actor = actor.with({ server: this.#server, person: this.#server.owner });
    // The time of the history must not pass, so these get an old stamp.
    for (const name of oldPhotos) {
      const body = new TextEncoder().encode(name.padEnd(photoBytes));
      const [sha256, stamp] = [hash("sha256", body), stampAt(Date.now() - 40 * dayMs)];
      this.#server.store.write([{
        record: { name, stamp, sha256, size: photoBytes, contentType: "image/jpeg" },
        body,
      }]);
      this.#files.set(name, sha256);
      this.#originals.add(sha256);
    }
  }

  /** Returns whether there was room. */
  put(name: string, size = photoBytes): Promise<boolean> {
    return this.#write(name, size, async (body) => {
      const { status } = await this.#server.send(this.#server.owner, { method: "PUT", path: name, body });
      return status < 300 ? "stored" : status === 507 ? "full" : `${status}`;
    });
  }

  /** Replaces the only file of a folder with `ring sync`. */
  async sync(folder: string): Promise<void> {
    const [local, name] = [this.#localFolder + folder, `${folder}index.html`];
    Deno.mkdirSync(local, { recursive: true });
    await this.#write(name, sizeOf({ name }), async (body) => {
      Deno.writeTextFileSync(this.#localFolder + name, body);
      const { isOk, text } = await this.#actor.ring("sync", local, "--to", folder, "--yes");
      return isOk ? "stored" : text.includes("no room left") ? "full" : text;
    });
  }

  /** `send` returns "stored", "full", or another error. */
  async #write(name: string, size: number, send: (body: string) => Promise<string>): Promise<boolean> {
    const body = `${++this.count}`.padEnd(size);
    const { store } = this.#server;
    const bytes = store.summary().bytes + size;
    const isShort = bytes + store.versionBytes > bytesMax;
    const freed = isOfSite({ name }) && this.#files.has(name) ? size : 0;
    const mayRefuse =
      this.#protectedFrom(name).reduce((sum, copy) => sum + sizeOf(copy) + 1024, bytes - freed) > bytesMax;
    const outcome = await send(body);
    if (outcome === "stored") {
      this.#end(name, { isDeleted: false });
      this.#files.set(name, hash("sha256", body));
      // The talk is the only new file that is overwritten, and the first write of all.
      if (this.#protects && this.count === 1) this.#originals.add(hash("sha256", body));
    } else if (outcome !== "full" || !mayRefuse) this.findings.wrongDrops.push(`a write of ${name} gets ${outcome}`);
    await this.#checkCopies({ isShort });
    return outcome === "stored";
  }

  /** The copies that a write of this name may not evict. By default, it may evict its own older version. */
  #protectedFrom(written: string): readonly Copy[] {
    if (this.#protects !== undefined) return this.#protects ? this.#lastCopies : [];
    return this.#lastCopies.filter(({ name, isDeleted, sha256 }) =>
      name !== written || isDeleted || this.#originals.has(sha256)
    );
  }

  async empty(name: string): Promise<void> {
    await this.#change({ method: "PUT", path: name, body: "" });
    this.#end(name, { isDeleted: false });
  }

  async delete(name: string): Promise<void> {
    if (this.#files.has(name)) await this.#change({ method: "DELETE", path: name });
    this.#end(name, { isDeleted: true });
  }

  async move(from: string, to: string): Promise<void> {
    await this.#change({ method: "MOVE", path: from, fields: { destination: `/${to}` } });
    this.#files.set(to, this.#files.get(from) ?? "");
    this.#files.delete(from);
  }

  async saveByRenames(name: string): Promise<void> {
    const [fresh, aside] = [`Office/A${this.count}.tmp`, `Office/B${this.count}.tmp`];
    if (!await this.put(fresh)) return;
    this.#end(name, { isDeleted: false });
    await this.move(name, aside);
    await this.move(fresh, name);
    await this.#change({ method: "DELETE", path: aside });
  }

  async restart(): Promise<void> {
    await this.#server.stop();
    await this.#server.start();
    await this.#ring.settle();
  }

  /** The trash has exactly the deleted files that the server has kept. */
  async checkTrash(): Promise<void> {
    const { text } = await this.#server.get(this.#server.owner, "_ring/deleted.json");
    const { files, others }: Record<"files" | "others", Copy[]> = JSON.parse(text);
    const listed = new Map([...files, ...others].map(({ sha256, name }) => [sha256, name]));
    for (const { name, sha256, isDeleted } of this.#copies) {
      if (isDeleted && !listed.delete(sha256)) this.findings.wrongTrash.push(`the bin lacks a deleted ${name}`);
    }
    for (const name of listed.values()) this.findings.wrongTrash.push(`the bin has ${name}, which nobody has deleted`);
  }

  /** The web UI offers to free space if copies are protected, and never without the protection. */
  async checkLargest(): Promise<void> {
    const { largest } = JSON.parse((await this.#actor.http({ method: "GET", path: "_ring/protected.json" })).text);
    const isWrong = this.#protects === false
      ? largest !== undefined
      : largest === undefined && this.#lastCopies.length > 0;
    if (isWrong) this.findings.silentLosses.push(`the web UI names ${largest?.place ?? "no place"} as protected`);
  }

  /** Sends a request without new content, which always has room. */
  async #change(request: HttpRequest): Promise<void> {
    const { status } = await this.#server.send(this.#server.owner, request);
    if (status >= 300) this.findings.wrongDrops.push(`${request.method} ${request.path} gets ${status}`);
  }

  #end(name: string, { isDeleted }: { readonly isDeleted: boolean }): void {
    const sha256 = this.#files.get(name);
    if (sha256 !== undefined) this.#copies.push({ name, sha256, isDeleted });
    this.#files.delete(name);
  }

  /** The last copy of each name, and the originals. The flag also protects every deleted file. */
  get #lastCopies(): readonly Copy[] {
    return this.#copies.filter((copy) => !isOfSite(copy)).filter((copy, _, all) =>
      this.#originals.has(copy.sha256) || (this.#protects && copy.isDeleted) ||
      all.findLast(({ name }) => name === copy.name) === copy
    );
  }

  async #checkCopies({ isShort }: { readonly isShort: boolean }): Promise<void> {
    const { store, owner } = this.#server;
    // Otherwise the status could count a copy that goes after this look, and the next look would miss its report.
    await waitUntil("the versions are trimmed", () => store.keepsAllReplaced !== false);
    const isGone = ({ sha256 }: Copy) => !store.hasBody(sha256);
    const [gone, lost] = [this.#copies.filter(isGone), this.#lastCopies.filter(isGone)];
    this.#copies = this.#copies.filter((copy) => !gone.includes(copy));
    for (const { name } of lost) {
      if (this.#protects !== false || !isShort) this.findings.silentLosses.push(`the last copy of ${name} had to stay`);
    }
    if (lost.length === 0) return;
    await passTime(5);
    const status = await this.#server.ask(owner, (client) => client.status({ withHealth: true }));
    const { folders = [] } = status?.health?.problems.find(({ kind }) => kind === "dropped") ?? {};
    const reported = new Map(folders.map(({ name, count }) => [name, count]));
    for (const [folder, { length }] of Map.groupBy(lost, ({ name }) => name.replace(/[^/]*$/, ""))) {
      const count = (reported.get(folder) ?? 0) - (this.#reported.get(folder) ?? 0);
      if (count < length) this.findings.silentLosses.push(`a last copy in ${folder} is gone, and no problem says so`);
    }
    this.#reported = reported;
  }
}

/** Whether a name is in the site, whose history is not protected. */
function isOfSite({ name }: Pick<Copy, "name">): boolean {
  return name.startsWith("www/");
}

/** A synced file is larger than the tenth by which versions may exceed the quota. */
function sizeOf({ name }: Pick<Copy, "name">): number {
  return name.endsWith("/index.html") ? 2 * photoBytes : photoBytes;
}
