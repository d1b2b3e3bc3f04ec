/**
 * The facts about its health that a server keeps over a restart, in the file `health.json` of its data directory.
 *
 * They are not in the database, which may be what is damaged, nor in the ring, which a server with a wrong clock cannot
 * write to. On a full disk they stay in memory until there is space.
 */
import {
  listOf,
  objectOf,
  readBoolean,
  readCount,
  readDate,
  readDigest,
  readName,
  textUpTo,
} from "../../protocol/field.ts";
import { lostFilesMax } from "../../protocol/health.ts";
import type { DroppedFiles, SentLog, SiteLook } from "../../protocol/requests.ts";
import { readDroppedFiles, readSentLog } from "../../protocol/wire/health_messages.ts";
import { ProtocolError } from "../../protocol/wire/protocol_error.ts";
import { nameBytesMax } from "../../ring/file_record.ts";
import { logger } from "../../runtime/log.ts";
import { ifFound, replaceFile } from "../../storage/system/data_directory.ts";
import type { Job } from "../jobs.ts";

/** The most dates, and the most ports: a list has 512 members. */
const entriesMax = 1024;

const readKey = textUpTo(256);
const readSite = objectOf({ server: readKey, place: readKey, hasSiteUrl: readBoolean }, {
  port: readCount,
  dismissals: readCount,
  closedSince: readDate,
});
const readDates = listOf(objectOf({ key: readKey, at: readDate }), entriesMax);
const readNotes = objectOf(
  {
    since: readDates,
    ports: listOf(objectOf({ key: readKey, port: readCount }), entriesMax),
    lost: listOf(objectOf({ name: readName, at: readDate }, { sha256: readDigest }), lostFilesMax),
  },
  {
    lostAt: readDate,
    rebuiltAt: readDate,
    wasPrivate: readBoolean,
    dropped: readDroppedFiles,
    rotating: listOf(textUpTo(nameBytesMax), entriesMax),
    keptElsewhere: objectOf({ server: readKey, until: readDate }),
    sent: readSentLog,
    sites: listOf(readSite, entriesMax),
  },
);

const log = logger("server");

/** A file whose content was lost. */
interface LostFile {
  /** When that was found. */
  readonly at: number;
  /** Absent if its record is lost, too. */
  readonly sha256?: string;
}

/** The site port of another server. It has `dismissals` only if it was reached. */
export interface NotedSite extends Partial<Omit<SiteLook, "isOpen">> {
  readonly server: SiteLook["server"];
  /** A hash of the address, the port and `--site-url`. */
  readonly place: string;
  readonly hasSiteUrl: boolean;
}

/** The notes of one server. Times are in milliseconds since 1970. Call {@linkcode noteChange} after each change. */
export class HealthNotes implements Job {
  readonly purpose = "save health.json";
  readonly retryMs = 30_000;
  /** When the lasting states of this server began, and when members were found gone, by their IDs. */
  readonly since = new Map<string, number>();
  /** The first port that the server has chosen for each purpose. */
  readonly ports = new Map<string, number>();
  /** By the IDs of the members. */
  readonly sites = new Map<string, NotedSite>();
  /** By name, the oldest first. */
  readonly lost = new Map<string, LostFile>();
  /** When the last loss was found. It stays when that file is mended: the other losses are not reported again. */
  lostAt: number | undefined;
  dropped: DroppedFiles | undefined;
  /** The folders of `dropped` that the owner had dismissed when the data first met the protection of last copies. */
  rotating: readonly string[] = [];
  /** The larger server that has last protected this one's last copies, and the end of the newest of them. */
  keptElsewhere: { readonly server: string; readonly until: number } | undefined;
  rebuiltAt: number | undefined;
  /** The messages of `--notify`, from all servers. */
  sent: SentLog = [];
  /** Whether the ring was private when the server last looked. A rebuilt database may have lost that record. */
  wasPrivate = false;
  #isChanged = false;
  readonly #path: string | undefined;

  /** Reads the notes. Without a `folder`, they last until the server stops. */
  constructor(folder: string | undefined) {
    const path = this.#path = folder === undefined ? undefined : `${folder}/health.json`;
    const text = path && ifFound(() => Deno.readTextFileSync(path));
    if (text === undefined) return;
    try {
      const notes = readNotes(JSON.parse(text), "health.json");
      const { since, ports, lost, lostAt, dropped, rebuiltAt, sent = [], wasPrivate = false } = notes;
      for (const { key, at } of since) this.since.set(key, at);
      for (const { key, port } of ports) this.ports.set(key, port);
      for (const { name, ...file } of lost) this.lost.set(name, file);
      for (const site of notes.sites ?? []) this.sites.set(site.server, site);
      this.lostAt = lostAt;
      this.dropped = dropped;
      this.rotating = notes.rotating ?? (dropped?.isAccepted && dropped.folders?.map(({ name }) => name) || []);
      this.keptElsewhere = notes.keptElsewhere;
      this.rebuiltAt = rebuiltAt;
      this.sent = sent;
      this.wasPrivate = wasPrivate;
    } catch (error) {
      if (!(error instanceof SyntaxError || error instanceof ProtocolError)) throw error;
      log.warn(`${path} is damaged, so earlier problems are not known: \`ring verify\` finds lost files again`);
    }
  }

  noteChange(): void {
    this.#isChanged = true;
  }

  /** Keeps a date for exactly these keys. A new one gets the present time. */
  keepDates(dates: Map<string, number>, keys: readonly string[]): void {
    for (const key of new Set(keys).symmetricDifference(dates)) {
      if (!dates.delete(key)) dates.set(key, Date.now());
      this.noteChange();
    }
  }

  /** Notes that records were lost with a part of the database, and saves that at once: no later start would find it. */
  noteRebuilt(): void {
    this.rebuiltAt = Date.now();
    this.noteChange();
    this.flush();
  }

  /** Notes a message, and saves that at once: a restart would repeat it. */
  noteSent(sent: SentLog): void {
    this.sent = sent;
    this.noteChange();
    this.flush();
  }

  /** Notes whether the ring is private, and saves a change at once. */
  notePrivacy(isPrivate: boolean): void {
    if (isPrivate === this.wasPrivate) return;
    this.wasPrivate = isPrivate;
    this.noteChange();
    this.flush();
  }

  isDue(): boolean {
    return this.#isChanged;
  }

  /** @throws An error of the system if the file cannot be written. */
  run(): void {
    const notes = {
      since: [...this.since].slice(-entriesMax).map(([key, at]) => ({ key, at })),
      ports: [...this.ports].slice(-entriesMax).map(([key, port]) => ({ key, port })),
      lost: [...this.lost].map(([name, file]) => ({ name, ...file })),
      sites: [...this.sites.values()],
      lostAt: this.lostAt,
      dropped: this.dropped,
      ...(this.dropped && { rotating: this.rotating }),
      keptElsewhere: this.keptElsewhere,
      rebuiltAt: this.rebuiltAt,
      ...(this.sent.length > 0 && { sent: this.sent }),
      ...(this.wasPrivate && { wasPrivate: true }),
    };
    if (this.#path !== undefined) replaceFile(this.#path, `${JSON.stringify(notes)}\n`);
    this.#isChanged = false;
  }

  /** Saves the changes now, if that is possible. */
  flush(): void {
    try {
      if (this.isDue()) this.run();
    } catch (error) {
      log.debug(() => `Cannot ${this.purpose}: ${String(error)}`);
    }
  }
}
