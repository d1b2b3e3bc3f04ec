/**
 * A fake ring: servers that send only the events that a test chooses, for states that are rare in a real ring. Each
 * server listens at its own port, and serves the page like a real server.
 */
import { filterByWords } from "../../../lib/storage/word_search.ts";
import { createHash } from "node:crypto";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { Health, StatusAnswer } from "../../../lib/protocol/requests.ts";
import type { FileRecord } from "../../../lib/ring/file_record.ts";
import { isLive, type Member, type MemberStatus } from "../../../lib/ring/membership/member.ts";
import { healthOf, type SeenServer } from "../../../lib/status/health.ts";
import type { RingEvent } from "../../../lib/status/traffic/activity.ts";
import { isPagePath, servePage } from "../../../lib/web/page.ts";
import { eventually } from "../../support/eventually.ts";

/** The record of a fake file. */
export type FakeFile = FileRecord & { readonly modified: number };

/** Returns the record of a fake file. */
export function fakeFile(name: string, size: number, millis: number): FakeFile {
  return {
    name,
    size,
    contentType: "text/plain; charset=utf-8",
    stamp: `${millis.toString(16).padStart(12, "0")}-0000-${"0".repeat(32)}`,
    sha256: createHash("sha256").update(name).digest("hex"),
    modified: millis,
  };
}

/** The constant answers, by their paths. */
const fixedAnswers: Readonly<Record<string, string>> = {
  "/_ring/status.json": '{"undoBytes":1000000}',
  "/_ring/locks.json": '{"locks":[]}',
  "/_ring/previews.json": '{"previews":[]}',
  "/_ring/deploys.json": '{"deploys":[]}',
  "/_ring/held-back.json": '{"names":[],"unread":0}',
  "/_ring/taken.json": '{"taken":{},"seconds":{}}',
  "/_ring/versions.json": '{"versions":[]}',
  "/_ring/log.json": '{"commands":[],"keptFrom":"2026-01-01T00:00:00Z"}',
};

/** How often a server sends its numbers, in milliseconds. */
const numbersMs = 1000;

/** A fake server: it serves the page, and sends the events that a test chooses. */
export class FakeServer {
  readonly id: string;
  readonly #server: Server;
  readonly #listeners = new Set<ServerResponse>();
  readonly #ring: FakeRing;
  readonly #ringPort: number;
  #webPort = 0;
  status: MemberStatus = "alive";
  incarnation = 1;
  /** The digest of its files; all servers have the same by default. */
  digest = "d".repeat(64);
  /** The names of the files that it has lost. */
  lost: readonly string[] = [];
  requests = 0;
  puts = 0;
  latencyMs = { p50: 0.4, p99: 1.2 };
  /** Whether it sends nothing, and answers no request, as if its machine was switched off. Connections stay open. */
  isOff = false;
  #numbersTimer: ReturnType<typeof setInterval> | undefined;

  constructor(
    ring: FakeRing,
    index: number,
    /** Its position on the circle. */
    readonly position: string = index.toString(16).padStart(4, "0"),
  ) {
    this.#ring = ring;
    this.#ringPort = 4043 + index;
    this.id = createHash("md5").update(`server ${index}`).digest("hex");
    this.#server = createServer((request, response) => this.#handle(request, response));
  }

  /** Starts to listen: at the same port as before, if it has listened before. */
  async listen(): Promise<void> {
    await new Promise<void>((done) => this.#server.listen(this.#webPort, "127.0.0.1", done));
    this.#webPort = (this.#server.address() as AddressInfo).port;
    this.#numbersTimer = setInterval(() => this.tellNumbers(), numbersMs);
  }

  get origin(): string {
    return `http://127.0.0.1:${this.#webPort}`;
  }

  get member(): Member {
    const { position } = this;
    return {
      id: this.id,
      incarnation: this.incarnation,
      status: this.status,
      address: `127.0.1.1:${this.#ringPort}`,
      position,
      web: `${this.origin}/`,
    };
  }

  /** The facts that the health depends on. */
  get seen(): SeenServer {
    const { member, id, digest, lost } = this;
    if (!isLive(member)) return { member };
    const isComplete = member.status === "alive";
    const status: StatusAnswer = {
      type: "STATUS",
      status: 200,
      id,
      address: member.address,
      version: "1.2.3",
      members: [],
      files: this.#ring.files.length,
      bytes: 0,
      digest,
      completeness: { isComplete, uncompared: [], lacking: 0, collectedUpTo: "" },
      condition: {
        since: isComplete ? {} : { behind: 0 },
        ...(lost.length > 0 && { lost: { since: 0, lastAt: 0, count: lost.length, names: lost } }),
      },
    };
    return { member, status };
  }

  /** Sends an event to all listeners. */
  tell(event: RingEvent): void {
    this.tellAs(event.type, event);
  }

  tellNumbers(): void {
    const { requests, puts, digest, latencyMs } = this;
    const files = this.#ring.files.length;
    const storedBytes = this.#ring.files.reduce((sum, { size }) => sum + size, 0);
    const numbers = {
      requests,
      puts,
      gets: 0,
      bytes: 0,
      files,
      storedBytes,
      digest,
      latencyMs,
      bytesLeft: 34_000_000_000,
      version: "1.2.3",
      uptimeSeconds: 400_000,
      clock: Date.now(),
    };
    this.tellAs("numbers", numbers);
  }

  /** Waits until `count` pages listen to the events of this server. */
  async waitForListeners(count: number): Promise<void> {
    await eventually(() => this.#listeners.size === count, { what: `${count} listeners` });
  }

  /** Closes all connections, and stops listening. */
  async close(): Promise<void> {
    clearInterval(this.#numbersTimer);
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#server.closeAllConnections();
    await closed;
  }

  tellAs(type: string, data: unknown): void {
    if (this.isOff) return;
    for (const listener of this.#listeners) {
      listener.write(`event: ${type}\ndata: ${JSON.stringify(data)}\n\n`);
    }
  }

  #handle(request: IncomingMessage, response: ServerResponse): void {
    if (this.isOff) return;
    const url = new URL(request.url ?? "/", this.origin);
    response.setHeader("Access-Control-Allow-Origin", request.headers.origin ?? "*");
    if (url.pathname === "/_ring/events") return this.#listen(response);
    const fixed = fixedAnswers[url.pathname];
    if (fixed !== undefined) {
      return void response.writeHead(200, { "Content-Type": "application/json" }).end(fixed);
    }
    if (url.pathname === "/_ring/health.json") {
      this.#ring.healthRequests++;
      return void response.writeHead(200, { "Content-Type": "application/json" }).end(
        JSON.stringify(this.#ring.health),
      );
    }
    if (url.pathname === "/_ring/picture") return void response.writeHead(204).end();
    if (url.pathname === "/_ring/files.json") return this.#list(url, response);
    if (url.pathname === "/_ring/folder.json") return this.#listFolder(url, response);
    if (request.method === "POST" && url.pathname === "/_ring/tus/") {
      // A resumable upload that has to come in one request.
      const fields = { "Location": "1", "Ring-Whole": "?1" };
      return void response.writeHead(201, { ...fields, "Upload-Offset": 0 }).end();
    }
    if (request.method === "PATCH") {
      response.setHeader("Upload-Offset", request.headers["content-length"] ?? 0);
      return void answerPut(request, response, this.#ring);
    }
    if (request.method === "PUT") return void answerPut(request, response, this.#ring);
    if (isPagePath(url.pathname)) return void servePage(request, response, url.pathname);
    const name = decodeURIComponent(url.pathname.slice(1));
    const file = this.#ring.files.find((file) => file.name === name);
    if (file === undefined) return void response.writeHead(404).end();
    response.writeHead(200, { "Content-Type": file.contentType }).end("What is in it");
  }

  #listen(response: ServerResponse): void {
    response.writeHead(200, { "Content-Type": "text/event-stream", "Cache-Control": "no-cache" });
    this.#listeners.add(response);
    response.on("close", () => this.#listeners.delete(response));
    const list = { type: "list", members: this.#ring.membersFrom(this) };
    response.write(`event: list\ndata: ${JSON.stringify(list)}\n\n`);
    this.tellNumbers();
  }

  #listFolder(url: URL, response: ServerResponse): void {
    const folder = url.searchParams.get("name") ?? "";
    response.writeHead(200, { "Content-Type": "application/json" });
    response.end(JSON.stringify({ folder, entries: entriesIn(this.#ring.files, folder) }));
  }

  #list(url: URL, response: ServerResponse): void {
    const prefix = url.searchParams.get("prefix") ?? "";
    const after = url.searchParams.get("after") ?? "";
    const limit = Number(url.searchParams.get("limit") ?? 1000);
    const filter = filterByWords(url.searchParams.get("words") ?? "");
    const found = this.#ring.files.filter(({ name }) =>
      name.startsWith(prefix) && name > after && filter(name).length > 0
    );
    const files = found.slice(0, limit).map((file) => ({ ...file, modified: new Date(file.modified) }));
    const next = found.length > limit ? { next: files.at(-1)?.name } : {};
    response.writeHead(200, { "Content-Type": "application/json" });
    response.end(JSON.stringify({ files, ...next }));
  }
}

/** Lists the files and folders in a folder in the format of a real server, but without pages. */
function entriesIn(files: readonly FakeFile[], folder: string): unknown[] {
  const folders = new Map<string, { files: number; bytes: number; modified: number }>();
  const entries: unknown[] = [];
  for (const { name, size, contentType, sha256, modified } of files) {
    if (!name.startsWith(folder)) continue;
    const rest = name.slice(folder.length);
    const inner = rest.slice(0, rest.indexOf("/") + 1);
    if (inner === "") {
      entries.push({ type: "file", name: rest, size, contentType, sha256, modified: new Date(modified) });
      continue;
    }
    const known = folders.get(inner) ?? { files: 0, bytes: 0, modified: 0 };
    folders.set(inner, {
      files: known.files + 1,
      bytes: known.bytes + size,
      modified: Math.max(known.modified, modified),
    });
  }
  for (const [name, { files, bytes, modified }] of folders) {
    entries.push({ type: "folder", name, files, bytes, modified: new Date(modified) });
  }
  return entries;
}

/** Answers a PUT: accepts the file, or reports that the disk is full. */
async function answerPut(
  request: IncomingMessage,
  response: ServerResponse,
  { gate, bytesBeforeGate, hasSpace }: FakeRing,
): Promise<void> {
  let taken = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    taken += chunk.length;
    if (taken >= bytesBeforeGate) break;
  }
  await gate;
  request.resume();
  if (hasSpace) return void response.writeHead(201, { "Ring-Copies": "1" }).end();
  response.writeHead(507, { "Content-Type": "application/problem+json" });
  response.end(JSON.stringify({ status: 507, detail: "There is no room on this disk" }));
}

/** Servers on a circle. */
export class FakeRing implements AsyncDisposable {
  readonly servers: FakeServer[] = [];
  files: FakeFile[] = [];
  /** While this promise is pending, no upload is answered, nor read beyond {@linkcode bytesBeforeGate}. */
  gate: Promise<void> = Promise.resolve();
  /** How many bytes of an upload are read while the gate is closed. The first chunk is always read. */
  bytesBeforeGate = 0;
  hasSpace = false;
  /** How often a page has asked for the health. */
  healthRequests = 0;
  #health: Health | undefined;
  #sequence = 0;

  /** Starts a ring of `count` servers. */
  static async create(count: number): Promise<FakeRing> {
    const ring = new FakeRing();
    for (let index = 0; index < count; index++) {
      const server = new FakeServer(ring, index);
      await server.listen();
      ring.servers.push(server);
    }
    return ring;
  }

  /** Starts another server at a position, and sends the new list to the pages. */
  async add(index: number, position: string, status: MemberStatus): Promise<void> {
    const server = new FakeServer(this, index, position);
    server.status = status;
    await server.listen();
    this.servers.push(server);
    this.servers.sort((a, b) => a.position < b.position ? -1 : 1);
    this.tellLists();
  }

  get health(): Health {
    const servers = this.servers.map(({ seen }) => seen);
    const areDifferent = new Set(this.#live.map(({ digest }) => digest)).size > 1;
    const facts = { servers, mirrors: [], backups: [], areDifferent, earlier: this.#health, now: Date.now() };
    return this.#health = healthOf(facts);
  }

  membersFrom(first: FakeServer): Member[] {
    const start = this.servers.indexOf(first);
    const members = this.servers.map(({ member }) => member);
    return [...members.slice(start), ...members.slice(0, start)];
  }

  /** Every server sends its list of members, as after a change. */
  tellLists(): void {
    for (const server of this.servers) {
      server.tell({ type: "list", members: this.membersFrom(server) });
    }
  }

  /** Simulates what happens every second: each live server sends its numbers, and a CHECK to the next server. */
  tick(): void {
    const live = this.#live;
    live.forEach((from, index) => {
      from.tellNumbers();
      const to = live[(index + 1) % live.length];
      if (to !== undefined && to !== from) this.#hop(from, to, { message: "CHECK" });
    });
  }

  /** Simulates a write at the server `from`, which goes round the ring. */
  put(from: FakeServer, name: string, size = 1000): void {
    const live = this.#live;
    const start = live.indexOf(from);
    const file = fakeFile(name, size, Date.now());
    const record = { ...file, stamp: `${file.stamp.slice(0, 18)}${from.id}` };
    const circle = `${from.id}-b-${this.#sequence++}`;
    this.files = [...this.files.filter((old) => old.name !== name), record].sort((a, b) => a.name < b.name ? -1 : 1);
    live.forEach((_, step) => {
      const sender = live[(start + step) % live.length];
      const receiver = live[(start + step + 1) % live.length];
      if (sender === undefined || receiver === undefined) return;
      const details = { errand: "WRITE", item: name, circle, creator: from.id };
      if (sender !== receiver) this.#hop(sender, receiver, { message: "FORWARD", ...details });
      sender.tell({ type: "file", record, isNew: true });
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.servers.map((server) => server.close()));
  }

  get #live(): FakeServer[] {
    return this.servers.filter(({ status }) => status === "alive" || status === "joining");
  }

  #hop(
    from: FakeServer,
    to: FakeServer,
    details: Pick<Extract<RingEvent, { type: "hop" }>, "message"> & Record<string, string>,
  ): void {
    const hop = { type: "hop" as const, from: from.id, to: to.id, ...details };
    from.tell({ ...hop, direction: "sent" });
    to.tell({ ...hop, direction: "received" });
  }
}
