/** A ring in trouble: what has happened to it, and the truth that follows from that and from its stores. */
import { hash } from "node:crypto";
import { ifFound } from "../../../lib/storage/system/data_directory.ts";
import { type Content, hashOf, isLarge } from "../names.ts";
import type { Setup } from "../script.ts";
import type { Ring, Server } from "../servers.ts";
import { findAway, type Trouble, type Truth } from "../status_model.ts";
import type { BackupModel } from "./backup_model.ts";
import type { Firewall } from "./firewall.ts";

/** A mirror may be away for so many milliseconds (docs/reference/mirror.md). */
const awayMsMax = 14 * 86_400_000;

/** The texts of the troubles that a step can make worse. */
export const texts = {
  lost: ({ name }: Server) => `${name} has lost files`,
  missing: "files were only on a forgotten server",
  backup: "the backup is late, or has failed",
  rebuilt: ({ name }: Server) => `the database of ${name} was rebuilt`,
  unwatched: ({ name }: Server) => `only ${name} has --notify`,
  mirror: "the mirror transfers nothing",
};

/** The state of one history. Steps change its fields. */
export class Household implements Disposable {
  /** The files that the ring has confirmed. Each name has one content for ever. */
  readonly files = new Map<string, Content>();
  /** The files that were damaged on each server, and found to be so. */
  readonly damaged = new Map<Server, Set<string>>();
  readonly rebuilt = new Set<Server>();
  /** The servers that are off, and have lost their disk. */
  readonly diskless = new Set<Server>();
  /** The servers that know the list of members: it has not changed since they last ran. */
  readonly knowList = new Set<Server>();
  /** The texts of the troubles that the owner has dismissed. */
  readonly dismissed = new Set<string>();
  /** The server whose disk is full. */
  full: { readonly server: Server; readonly disk: Disposable } | undefined;
  /**
   * Present if a forgotten server had files that no other has, and these are not given up. The servers that have seen
   * their records know that, and so do those that have caught up with them.
   */
  missing: { readonly knownTo: Set<Server>; readonly names?: readonly string[] } | undefined;
  /** The IDs of the servers that were forgotten without `ring forget`. */
  readonly removedIds: string[] = [];
  /**
   * The servers from which another one was fetching when they last ran. It knows how many files it lacked, not which,
   * and counts the ring's own notes, too.
   */
  readonly unfinishedSources = new Set<Server>();
  backup: BackupModel | undefined;
  firewall: Firewall | undefined;
  /** The mirror of a laptop that sleeps. It `isBroken` without its folder, or with a former secret. */
  mirror: { readonly seenAt: number; isBroken: boolean } | undefined;
  /** Whether servers have taken turns, and may know different things. */
  isSplit = false;
  /** Whether a forgotten server may have been the only one with the reports of backups, and with the dismissals. */
  hasLostNotes = false;
  /** Whether a counted situation has left a dismissed mirror or backup. */
  hasGivenUp = false;

  /** The files whose records a server has seen without getting their bodies. */
  readonly listed = new Set<string>();

  constructor(readonly ring: Ring, readonly setup: Setup) {}

  /** Whether every running server can store a file, and has got all that the ring has noted. */
  get isCalm(): boolean {
    const hasFault = this.ring.live.some(({ faults }) => faults.stall !== undefined || faults.clockMs !== 0);
    return !hasFault && this.full === undefined && !this.isSplit;
  }

  /** Whether the ring is calm, and no server is off. */
  get isWhole(): boolean {
    return this.isCalm && this.ring.live.length === this.ring.servers.length;
  }

  get isBackupLate(): boolean {
    return this.backup?.isLate === true;
  }

  #hasCaughtUp({ store, faults }: Server): boolean {
    return !faults.stall && this.files.keys().every((name) => store.look(name));
  }

  get #knowsMissing(): boolean {
    return this.ring.live.some((server) => this.missing?.knownTo.has(server));
  }

  #missesDeletion({ faults }: Server, name: string): boolean {
    return faults.stall === "records" && !this.files.has(name);
  }

  /** Whether all running servers can store notes, and one that has caught up has the latest. The others can ask it. */
  get #canNote(): boolean {
    const { live } = this.ring;
    return live.some((server) => this.#hasCaughtUp(server)) && live.every(({ faults }) => faults.clockMs === 0) &&
      !this.full && !this.isSplit;
  }

  /** Whether the running servers know all reports of backups, and all dismissals. */
  get #hasNotes(): boolean {
    return this.#canNote && !this.hasLostNotes;
  }

  /** Notes what the running servers have learned from each other, at the end of a step. */
  noteRest(): void {
    const { servers, live } = this.ring;
    for (const server of live) this.knowList.add(server);
    if (live.length === servers.length && live.every(({ faults }) => faults.stall === undefined)) this.isSplit = false;
    const isBehind = ({ faults }: Server) => faults.stall !== undefined || faults.clockMs !== 0;
    const hasLatest = live.some((server) => !isBehind(server) && server !== this.full?.server);
    if (!hasLatest && live.length < servers.length) this.isSplit = true;
    const lacks = live.map((server) => ({ server, names: this.lackedBy(server) }));
    const fetching = lacks.filter(({ server, names }) => names.length > 0 || server === this.full?.server);
    for (const { server, names } of lacks) {
      if (this.#knowsMissing && this.#hasCaughtUp(server)) this.missing?.knownTo.add(server);
      if (fetching.some((other) => other.server !== server)) this.unfinishedSources.add(server);
      else if (live.length === servers.length) this.unfinishedSources.delete(server);
      for (const name of this.damaged.get(server) ?? []) {
        if (!names.includes(name) && !this.#missesDeletion(server, name)) this.damaged.get(server)?.delete(name);
      }
      const isListed = (name: string) => lacks.some((other) => !other.names.includes(name));
      if (server.faults.stall !== "records") names.filter(isListed).forEach((name) => this.listed.add(name));
    }
    const { troubles } = this.truth;
    for (const text of this.dismissed) if (troubles.every((one) => one.text !== text)) this.dismissed.delete(text);
  }

  /** The confirmed files that a running server does not have whole. */
  lackedBy(server: Server): string[] {
    return [...this.files].filter(([name, content]) => !isWhole(server, { name, content })).map(([name]) => name);
  }

  get truth(): Truth {
    const { ring, ring: { live } } = this;
    const lacks = new Map(live.map((server) => [server, this.lackedBy(server)]));
    const nowhere = [...this.files.keys()].filter((name) => lacks.values().every((names) => names.includes(name)));
    // A server that catches up may still show a dismissed problem.
    const knowDismissals = this.#hasNotes && live.every((server) => this.#hasCaughtUp(server));
    const troubles = [
      ...findAway(ring),
      ...[...this.#lasting(lacks, nowhere), ...this.#ofSetup()].map((trouble) =>
        this.dismissed.has(trouble.text)
          ? { ...trouble, isDismissed: true, isSure: trouble.isSure && knowDismissals }
          : trouble
      ),
    ];
    const isGivenUp = (server: Server, name: string) =>
      this.dismissed.has(texts.lost(server)) && this.damaged.get(server)?.has(name);
    const lacking = new Map(
      lacks.entries().map(([server, names]) => [server, names.filter((name) => !isGivenUp(server, name))]),
    );
    return { troubles, lacking, mayForget: !this.#canNote };
  }

  /** The troubles of files, disks, clocks and backups. `nowhere` has the files that no running server has. */
  #lasting(lacks: ReadonlyMap<Server, readonly string[]>, nowhere: readonly string[]): Trouble[] {
    const { ring: { live }, full, missing, backup } = this;
    const troubles: Trouble[] = [];
    for (const [server, found] of this.damaged) {
      // Only a running server can be looked into. A file that another one has is being repaired.
      const damaged = [...found].filter((name) =>
        (lacks.get(server)?.includes(name) ?? true) || this.#missesDeletion(server, name)
      );
      const names = damaged.filter((name) => nowhere.includes(name));
      const isSure = names.length > 0 && server.isRunning;
      if (damaged.length > 0) troubles.push({ text: texts.lost(server), kinds: ["lost"], server, isSure, names });
    }
    for (const [server, names] of lacks) {
      const { name, faults: { stall, clockMs } } = server;
      const isFull = full?.server === server;
      if (isFull) troubles.push({ text: `the disk of ${name} is full`, kinds: ["full"], server, isSure: true });
      // Of two clocks that differ, either may seem wrong.
      const clock = { text: `the clock of ${name} is wrong`, kinds: ["clock"], isSure: live.length > 1 } as const;
      if (clockMs !== 0) troubles.push(clock);
      // A server cannot know of files that only an absent one has.
      const isSure = names.some((name) => !nowhere.includes(name)) && !isFull && clockMs === 0;
      if (names.length > 0 || stall !== undefined || isFull || clockMs !== 0) {
        troubles.push({ text: `${name} lacks files`, kinds: ["behind"], server, isSure });
      }
    }
    for (const server of this.rebuilt) {
      troubles.push({ text: texts.rebuilt(server), kinds: ["rebuilt"], server, isSure: server.isRunning });
    }
    if (missing) {
      // A stall holds back only the end of a fetch. If the body is on the disk, the server stores the file by itself.
      const isFound = missing.names?.every((name) => live.some(({ store }) => store.look(name)));
      troubles.push({ text: texts.missing, kinds: ["missing"], isSure: this.#knowsMissing && !isFound });
    }
    if (this.setup.lacksCertificate) {
      troubles.push({ text: "the certificate is missing", kinds: ["certificate"], isSure: true });
    }
    if (backup !== undefined) {
      if (this.isBackupLate || backup.hasFailed || backup.isPartial || !this.#hasNotes) {
        // The problem of an absent server has the backups that have failed for its files.
        const isAbsent = live.length < this.ring.servers.length || missing !== undefined;
        const isSure = this.#hasNotes && !(backup.isPartial && (!backup.hasFailed || isAbsent));
        troubles.push({ text: texts.backup, kinds: ["backup"], isSure });
      }
    }
    return troubles;
  }

  /** The troubles of the firewall, the webhook and the mirror. */
  *#ofSetup(): Generator<Trouble> {
    const { ring: { servers, live, webhook }, mirror, firewall } = this;
    if (firewall?.isInEffect) {
      const { server, witnesses } = firewall;
      const isSure = witnesses.some(({ isRunning }) => isRunning);
      yield { text: `the site port of ${server.name} is closed`, kinds: ["closed"], server, isSure };
    }
    const senders = servers.filter(({ lacksNotify }) => !lacksNotify);
    for (const server of senders) {
      if (senders.length === 1 && servers.length > 1) {
        yield { text: texts.unwatched(server), kinds: ["unwatched"], server, isSure: live.length === servers.length };
      }
      const refusedAt = webhook?.refusedAt.get(server.name);
      if (refusedAt === undefined) continue;
      const isSure = server.isRunning && refusedAt >= server.startedAt && webhook?.refuses(server.name) === true;
      yield { text: `the webhook refuses ${server.name}`, kinds: ["webhook"], server, isSure };
    }
    if (this.hasGivenUp && !this.#hasNotes) {
      yield { text: "a server has missed a dismissal", kinds: ["mirror", "backup"], isSure: false };
    }
    if (mirror !== undefined && (mirror.isBroken || Date.now() - mirror.seenAt > awayMsMax || !this.#hasNotes)) {
      yield { text: texts.mirror, kinds: ["mirror"], isSure: this.#hasNotes };
    }
  }

  [Symbol.dispose](): void {
    this.full?.disk[Symbol.dispose]();
    this.firewall?.[Symbol.dispose]();
  }
}

/** The path of a large body. */
export function pathOf({ directory }: Server, content: Content): string {
  const sha256 = hashOf(content);
  return `${directory}/bodies/${sha256.slice(0, 2)}/${sha256}`;
}

/** Reads a large body from the disk: the store would notice its damage. */
function isWhole(server: Server, { name, content }: { name: string; content: Content }): boolean {
  const sha256 = hashOf(content);
  if (server.store.look(name)?.sha256 !== sha256 || !server.store.hasBody(sha256)) return false;
  return !isLarge(content) || ifFound(() => hash("sha256", Deno.readFileSync(pathOf(server, content)))) === sha256;
}
