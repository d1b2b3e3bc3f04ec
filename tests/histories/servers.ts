/** The real servers of one history, and the requests that reach them. */
import { Buffer } from "node:buffer";
import { hash } from "node:crypto";
import { parseFlags } from "../../lib/cli/flags/parse_flags.ts";
import { readWithRemembered } from "../../lib/cli/server/remembered_flags.ts";
import { serverFlags } from "../../lib/cli/server/server_flags.ts";
import { RingClient } from "../../lib/client/client.ts";
import { RingError } from "../../lib/client/ring_error.ts";
import { privacyQuery } from "../../lib/files/access/ring_privacy.ts";
import { optional } from "../../lib/protocol/field.ts";
import { clientSecretIn } from "../../lib/protocol/internal_files/access_key.ts";
import { privacyOf } from "../../lib/protocol/internal_files/privacy.ts";
import type { Privacy, StatusAnswer } from "../../lib/protocol/requests.ts";
import { signatureDate, signContent } from "../../lib/runtime/aws_signature.ts";
import { Secret } from "../../lib/protocol/wire/secret.ts";
import { proxiesOf } from "../../lib/protocol/wire/proxies.ts";
import { isLive } from "../../lib/ring/membership/member.ts";
import type { RunningServer, ServerOptions } from "../../lib/server/options.ts";
import { startServer } from "../../lib/server/server.ts";
import { DiskStore } from "../../lib/storage/disk/disk_store.ts";
import type { Store } from "../../lib/storage/store.ts";
import type { Domain } from "../../lib/web/web_options.ts";
import { freePort, useOwnPorts } from "../support/free_port.ts";
import { isGranted } from "../support/permission.ts";
import { hasManyLoopbacks } from "../support/system.ts";
import { hurry, skip, waitUntil } from "./clock.ts";
import { noteRequest } from "./coverage.ts";
import { Faults, KilledError, type Stall } from "./faults.ts";
import { type Fields, type HttpAnswer, HttpConnection, type HttpRequest } from "./http_connection.ts";
import { encodePath, site as domain } from "./names.ts";
import { refusingAuthority, Webhook } from "./outside.ts";
import { type Person, personWithKey, visitors } from "./people.ts";
import { littleRoomBytes, type Setup } from "./script.ts";
import { WebService } from "./web_service.ts";

/**
 * Each player has an address of its own, so no other process takes the port of a server that is away. macOS has only
 * one, so it gets its own ports there.
 */
const ip = isGranted("net") && hasManyLoopbacks()
  ? `127.${128 + (Deno.pid >> 15)}.${(Deno.pid >> 7) & 255}.${1 + (Deno.pid & 127)}`
  : "127.0.0.1";
if (ip === "127.0.0.1") useOwnPorts();

/** How long a server is off at least, in milliseconds. After a shorter time, it would wait in real time. */
const restartMs = 1100;

/** The field by which servers recognize restic. */
export const resticFields = { accept: "application/vnd.x.restic.rest.v2" };

/** A request of S3. */
export interface S3Request {
  readonly method: string;
  /** The bucket and the key, not encoded. */
  readonly name: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly fields?: Fields;
  readonly body?: string;
}

/** The person who has a ring's secret. */
function ownerWith(secret: Secret): Person {
  return personWithKey("owner", { user: "ring", password: secret.reveal(), grant: { place: "", kind: "write" } });
}

/** The `--keep-versions` of servers in histories with troubles, in milliseconds. */
export const yearMs = 365 * 86_400_000;

/** The lasting flags of these options. A bare start has only those that the server in its folder remembers. */
function withLasting(
  { notify, keepVersionsMs, ...options }: ServerOptions,
  { isBare, extraFlags }: Pick<Server, "isBare" | "extraFlags">,
): ServerOptions {
  const folder = options.dataDirectory?.(0);
  if (folder === undefined || keepVersionsMs === undefined) return { ...options, ...optional("notify", notify) };
  const words = isBare
    ? []
    : [`--keep-versions=${keepVersionsMs / 1000}s`, ...notify ? [`--notify=${notify.url}`] : []];
  const variables = () => undefined;
  const given = parseFlags(["--data", folder, ...words, ...extraFlags], serverFlags, variables);
  const { options: read, lastingFlags } = readWithRemembered(given, { variables, isComplete: false });
  return {
    ...options,
    ...optional("notify", read.notify),
    ...optional("keepVersionsMs", read.keepVersionsMs),
    ...optional("keepAtLeastMs", read.keepAtLeastMs),
    ...optional("hasDamagedFlags", read.hasDamagedFlags),
    ...(read.web?.isAppendOnly && { web: { ...options.web, isAppendOnly: true } }),
    lastingFlags,
  };
}

/** One server, which can be stopped and started again. */
export class Server {
  /** The answers with status 500, and the reasons why the server has stopped by itself. */
  readonly crashes: string[] = [];
  readonly faults = new Faults();
  /** Its ID in the list of members, since its first start. */
  id = "";
  /** When it was last started, in milliseconds since 1970. */
  startedAt = 0;
  owner: Person;
  /** Whether its starts leave out the lasting flags. */
  isBare = false;
  /** Further flags for its starts in a history with troubles. */
  extraFlags: readonly string[] = [];
  /** Whether it has never had `--notify`. */
  lacksNotify = false;
  /** Whether it was started with `--private` since this was last reset. */
  hasFlaggedStart = false;
  #options: ServerOptions;
  #running: { server: RunningServer; store: Store; url: URL; web: WebService } | undefined;
  /** Each of two writers at the same time needs a connection of its own. */
  readonly #connections = new Map<number, HttpConnection>();
  readonly #pageConnections = new Map<number, HttpConnection>();
  /** The page's own origin, once that is open. */
  #page: URL | undefined;
  readonly #ring: Ring;
  readonly #clients = new Map<Person, Promise<RingClient>>();

  constructor(readonly name: string, { ring, ...options }: ServerOptions & { readonly secret: Secret; ring: Ring }) {
    this.#ring = ring;
    this.#options = options;
    this.owner = ownerWith(options.secret);
  }

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  get address(): string {
    return `${ip}:${this.#options.port}`;
  }

  /** Whether it only connects out. */
  get isHidden(): boolean {
    return this.#options.isHidden === true;
  }

  /** The address of its web front. */
  get url(): URL {
    return this.#require().url;
  }

  /** The address of its page. */
  get pageUrl(): URL {
    return this.#page ?? this.url;
  }

  /** Whether its page has an origin of its own, and that is open. */
  get hasSeparatePage(): boolean {
    return this.#page !== undefined;
  }

  /** The privacy of its ring. It only tells at which address people would ask. */
  get privacy(): Privacy {
    const stored = this.#ring.live.map(({ store }) => privacyOf(store.scan(privacyQuery)));
    const { defaultSite: site } = this.#options;
    const isNew = site !== undefined &&
      this.#ring.live.every(({ store }) =>
        store.scan(privacyQuery).length === 0 && store.scan({ after: "a", limit: 1, tombstones: true }).length === 0
      );
    return isNew ? { isPrivate: true, published: [site], site } : stored.find(({ site }) => site !== undefined) ?? {};
  }

  /** Its data directory. */
  get directory(): string {
    return this.#options.dataDirectory?.(0) ?? "";
  }

  /** Its store. The rules only read it. */
  get store(): Store {
    return this.#require().store;
  }

  /**
   * Starts the server, at the same port of the ring as before. It keeps `--private` unless told otherwise. `previous`
   * is `--prev-ip` for this start only.
   */
  async start(
    { hasFlag = this.#options.web?.isPrivate ?? false, previous = this.#options.previous } = {},
  ): Promise<void> {
    this.#options = { ...this.#options, web: { ...this.#options.web, isPrivate: hasFlag } };
    this.hasFlaggedStart ||= hasFlag;
    const { promise: store, resolve } = Promise.withResolvers<Store>();
    const onStore = (opened: Store) => {
      [this.id, this.startedAt] = [opened.id, Date.now()];
      this.faults.applyToNextStart();
      resolve(opened);
    };
    // The system could give a port of its own choice to the web server of another member, while this one is off.
    if (this.#options.port === 0) this.#options = { ...this.#options, port: freePort(ip) };
    else skip(restartMs);
    this.#page = undefined;
    const onPage = (url: string) => {
      const page = new URL(url);
      // The host name of a site is in no DNS.
      page.hostname = ip;
      this.#page = page;
    };
    const server = await startServer({
      ...withLasting(this.#options, this),
      ...(previous !== undefined && { previous }),
      onStore,
      onPage,
    });
    server.finished.catch((error) => {
      if (!(error instanceof KilledError)) this.crashes.push(`${this.name} has ended: ${error}`);
    });
    const url = new URL(server.web ?? "");
    this.#running = { server, store: await store, url, web: new WebService(url) };
  }

  /** Gives its next starts other values of `--domain`. They name no authority. */
  changeDomains(domains: readonly Domain[]): void {
    this.#options = { ...this.#options, web: { ...this.#options.web, domains } };
  }

  /** Lets its next starts lack `--hidden`. */
  dropHiddenFlag(): void {
    const { isHidden: _, ...options } = this.#options;
    this.#options = options;
  }

  /** Gives its next starts another URL of the webhook. */
  changeWebhookUrl(): void {
    const { notify } = this.#options;
    if (notify !== undefined) this.#options = { ...this.#options, notify: { url: `${notify.url}&other` } };
  }

  /** Waits until the server is `joining`, in a ring with so many live members. */
  async whenCatchingUp(count: number): Promise<void> {
    await waitUntil(`${this.name} is catching up`, async () => {
      const { members = [], id } = await this.ask(this.owner, (client) => client.status()) ?? {};
      return members.filter(isLive).length >= count && members.find((member) => member.id === id)?.status === "joining";
    });
  }

  /**
   * Waits for the compaction: a purged body stays until the differences of other files do without it. Then waits until
   * the store has dropped the versions that are over its limits, which it does after it has answered a deploy.
   */
  async finishCompaction(): Promise<void> {
    const { store } = this;
    if (store instanceof DiskStore) await hurry("the compaction ends", store.compaction.finish());
    await waitUntil("the trimming ends", () => store.keepsAllReplaced);
  }

  /** Stops the server as Ctrl-C does, unless it has stopped. With `isKilled`, it sends nothing more to the others. */
  async stop({ isKilled = false } = {}): Promise<void> {
    if (isKilled) this.faults.kill();
    await this.disconnect();
    const { server } = this.#running ?? {};
    this.#running = undefined;
    if (server !== undefined) await hurry(`${this.name} stops`, server.stop());
  }

  /** Gives the signal for {@linkcode stop}, and does not wait. */
  beginStop(): void {
    void this.#require().server.stop();
  }

  /** Closes the connections of all people. */
  async disconnect(): Promise<void> {
    for (const connection of [...this.#connections.values(), ...this.#pageConnections.values()]) connection.close();
    const clients = await Promise.allSettled(this.#clients.values());
    for (const client of clients) if (client.status === "fulfilled") client.value.close();
    this.#connections.clear();
    this.#pageConnections.clear();
    this.#clients.clear();
  }

  /**
   * Sends a request of HTTP over the connection with the number `lane`. Without a lane and a body, it needs no socket.
   */
  async send(person: Person, request: HttpRequest, lane?: number): Promise<HttpAnswer> {
    const routed = this.#route(person, request);
    const sent = { ...routed, fields: { ...person.fields, ...routed.fields } };
    noteRequest(sent);
    const page = sent.origin === "page" ? this.#page : undefined;
    const answer = lane === undefined && sent.body === undefined
      ? await this.#require().web.answer(sent, page)
      : await this.#connectionOf(lane ?? 0, page).send(sent);
    if (answer.status === 500) {
      this.crashes.push(`${request.method} /${request.path} gets 500: ${answer.text}`);
    }
    return answer;
  }

  /**
   * In a ring with a site folder, sends a request without an origin where the manual sends its person: a visitor reads
   * published files at the site's address, and all else goes to the page's port.
   */
  #route(person: Person, request: HttpRequest): HttpRequest {
    const { method, path, origin, fields } = request;
    if (origin !== undefined || fields?.host !== undefined) return request;
    const { site, published = [], namedOnly = [] } = this.privacy;
    if (site === undefined) return request;
    const isPublished = published.some((at) => path.startsWith(at) || path.startsWith(encodePath(at)));
    const isVisit = method === "GET" && person.name === person.visitor && isPublished;
    if (!isVisit) return { ...request, origin: "page" };
    if (path.startsWith(site)) return { ...request, path: path.slice(site.length) };
    if (namedOnly.includes(domain.folder) && path.startsWith(domain.folder)) {
      return { ...request, path: path.slice(domain.folder.length), fields: { ...fields, host: domain.name } };
    }
    // The site's own file comes first at this path. restic's way of reading is left.
    const isTaken = this.store.look(decodeURIComponent(site + path).normalize()) !== undefined;
    return isTaken ? { ...request, origin: "page", fields: { ...fields, ...resticFields } } : request;
  }

  /** Sends a GET. */
  get(person: Person, path: string, fields: Fields = {}): Promise<HttpAnswer> {
    return this.send(person, { method: "GET", path, fields });
  }

  /** Sends a request of S3. It is signed if the person has a login. */
  sendS3({ login }: Person, request: S3Request, lane?: number): Promise<HttpAnswer> {
    const { method, name, query = {}, body } = request;
    const [path, date] = [encodePath(name), signatureDate(Date.now())];
    const payload = hash("sha256", body ?? "", "hex");
    const fields: Record<string, string> = {
      host: this.url.host,
      "x-amz-content-sha256": payload,
      "x-amz-date": date,
      ...request.fields,
    };
    if (login !== undefined) {
      const signed = Object.entries(fields).sort(([a], [b]) => a < b ? -1 : 1);
      const scope = [date.slice(0, 8), "us-east-1", "s3", "aws4_request"];
      const signature = signContent(login.password, {
        method,
        path: `/${path}`,
        parameters: Object.entries(query),
        fields: signed,
        payload,
        date,
        scope,
      });
      fields.authorization = `AWS4-HMAC-SHA256 Credential=${login.user}/${scope.join("/")}, ` +
        `SignedHeaders=${signed.map(([name]) => name).join(";")}, Signature=${signature}`;
    }
    const search = Object.keys(query).length === 0 ? "" : `?${new URLSearchParams(query)}`;
    const sent = { method, path: path + search, fields, ...(body !== undefined && { body }) };
    return this.send(visitors.stranger, sent, lane);
  }

  /**
   * Asks at the ring's port; `undefined` if the server refuses. The connection stays open, also when the key of the
   * person is removed.
   */
  async ask<Result>(person: Person, request: (client: RingClient) => Promise<Result>): Promise<Result | undefined> {
    const secret = clientSecretIn(person.login?.password ?? "");
    const known = this.#clients.get(person);
    const connecting = known ?? RingClient.connect(this.address, { secret, timeoutMs: 60_000 });
    this.#clients.set(person, connecting);
    const forget = () => this.#clients.get(person) === connecting && this.#clients.delete(person);
    let client: RingClient | undefined;
    try {
      client = await connecting;
      return await request(client);
    } catch (error) {
      if (!(error instanceof RingError)) throw error;
      // A download that breaks ends its connection.
      if (client?.closed) forget();
      // The server may have closed it as idle, while the history skipped time.
      return client?.closed && connecting === known ? await this.ask(person, request) : undefined;
    }
  }

  /** The text of a file or of a version, from the ring's port; empty if the server refuses. */
  async download(person: Person, name: string, stamp?: string): Promise<string> {
    const chunks = await this.ask(person, async (client) => {
      const { body } = await client.get(name, stamp === undefined ? {} : { stamp });
      return await Array.fromAsync(body, (chunk) => Buffer.from(chunk));
    });
    return Buffer.concat(chunks ?? []).toString();
  }

  #connectionOf(lane: number, page: URL | undefined): HttpConnection {
    const connections = page === undefined ? this.#connections : this.#pageConnections;
    return connections.getOrInsertComputed(lane, () => new HttpConnection(page ?? this.url));
  }

  #require() {
    if (this.#running === undefined) throw new Error(`${this.name} is not running`);
    return this.#running;
  }
}

/** Options for all servers of a ring. Only a server with `lastingFlags` or domains tells the others its flags. */
type SharedOptions = Pick<ServerOptions, "lastingFlags">;

/** The servers of one ring. */
export class Ring implements AsyncDisposable {
  readonly servers: Server[] = [];
  readonly webhook: Webhook | undefined;
  #secret = new Secret(Secret.generate());
  readonly #setup: Setup;
  readonly #folder: string | undefined;
  readonly #options: SharedOptions;
  startedCount = 0;

  private constructor(setup: Setup, { folder, ...options }: SharedOptions & { folder: string | undefined }) {
    this.#options = options;
    this.#setup = setup;
    this.#folder = folder;
    this.webhook = setup.hasWebhook && Webhook.open();
  }

  /** Starts a ring whose servers have their data below `folder`; without it, in memory. */
  static async start(setup: Setup, folder?: string, options: SharedOptions = {}): Promise<Ring> {
    const ring = new Ring(setup, { folder, ...options });
    try {
      for (let count = 0; count < setup.servers; count++) {
        await ring.addServer({ hasFlag: count === 0 && setup.isPrivate === true });
      }
      ring.takeFlaggedStart();
      return ring;
    } catch (error) {
      await ring[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** The servers that are running. */
  get live(): readonly Server[] {
    return this.servers.filter(({ isRunning }) => isRunning);
  }

  /** Whether a message can arrive: a running server has `--notify`, and the webhook accepts it. */
  get canSend(): boolean {
    return this.live.some(({ name, lacksNotify }) => !lacksNotify && this.webhook?.refuses(name) === false);
  }

  /** One of the running servers; any number names one. */
  at(index: number): Server {
    const { live } = this;
    const server = live[index % live.length];
    if (server === undefined) throw new Error("No server is running");
    return server;
  }

  /** Gives the owner and new servers a new secret. The others are still started with the first one, as by a file. */
  noteSecret(secret: Secret): void {
    this.#secret = secret;
    for (const server of this.servers) server.owner = ownerWith(secret);
  }

  /** Starts a new server, and waits until it is a member with all files. */
  async addServer({ hasFlag = false } = {}): Promise<void> {
    this.servers.push(await this.#startServer({}, { hasFlag }));
    await this.settle();
  }

  /** Lets a server join that has no room for any file, for as long as `act` runs. The ring must have a file. */
  async withFullServer<Result>(act: (server: Server) => Promise<Result>): Promise<Result> {
    const server = await this.#startServer({ bytesMax: 1 });
    try {
      await waitUntil(`${server.name} is full`, async () => {
        const status = await server.ask(server.owner, (client) => client.status());
        return status !== undefined && proxiesOf(status).length === this.live.length;
      });
      return await act(server);
    } finally {
      await this.remove(server);
    }
  }

  /** Starts a new, empty server, and does not wait for it. With `isAlone`, it starts a ring of its own. */
  async startNewcomer(
    { isAlone = false, stall, lacksNotify = false, ...options }: {
      lacksNotify?: boolean | undefined;
      isAlone?: boolean;
      isHidden?: boolean;
      bytesMax?: number;
      keepAtLeastMs?: number;
      port?: number;
      stall?: Stall | undefined;
    } = {},
  ): Promise<Server> {
    const server = await this.#startServer(options, { isAlone, stall, lacksNotify });
    this.servers.push(server);
    return server;
  }

  /** Stops a server for good. */
  async remove(server: Server): Promise<void> {
    await server.stop();
    if (this.servers.includes(server)) this.servers.splice(this.servers.indexOf(server), 1);
    await this.settle();
    const first = this.at(0);
    first.crashes.push(...server.crashes);
    // Otherwise the ring would keep all tombstones for it.
    await first.send(first.owner, { method: "POST", path: `_ring/forget?member=${server.address}` });
    // A PROPFIND is refused with 503 if the list of members changes while it is answered.
    for (const other of this.live) {
      await waitUntil(`${other.name} has forgotten ${server.name}`, async () => {
        const { members = [] } = await other.ask(other.owner, (client) => client.status()) ?? {};
        return members.every(({ address, status }) => address !== server.address || status === "forgotten");
      });
    }
  }

  async #startServer(
    options: Partial<Pick<ServerOptions, "bytesMax" | "keepAtLeastMs" | "port" | "isHidden">> = {},
    { hasFlag = false, isAlone = false, stall, lacksNotify = false }: {
      lacksNotify?: boolean;
      hasFlag?: boolean;
      isAlone?: boolean;
      stall?: Stall | undefined;
    } = {},
  ): Promise<Server> {
    const { hasDomain, hasLittleRoom, hasHidden } = this.#setup;
    const [flag, defaultSite] = this.#setup.isSiteDefault ? [undefined, this.#setup.site] : [this.#setup.site];
    const members = isAlone ? [] : this.live;
    const reachable = members.find(({ isHidden }) => !isHidden);
    const previous = reachable ?? members[0];
    const number = ++this.startedCount;
    const server = new Server(`server ${number}`, {
      ring: this,
      ip,
      port: 0,
      secret: this.#secret,
      web: {
        ip,
        port: 0,
        httpsPort: 0,
        plainPort: 0,
        ...(hasDomain && { domains: [domain] }),
        ...(number === 1 && flag && { site: flag }),
      },
      ...(defaultSite && { defaultSite }),
      ...(this.#folder !== undefined && { dataDirectory: () => `${this.#folder}/data${number}` }),
      ...(this.#setup.hasSeparatePage && { separatesPage: (isNewRing) => isNewRing }),
      ...(this.#setup.hasTroubles && { keepVersionsMs: yearMs }),
      ...(hasLittleRoom && { bytesMax: littleRoomBytes, siteReserveBytes: 0 }),
      ...(this.#setup.evictsLastCopies && { keepAtLeastMs: 0 }),
      ...(previous !== undefined && { previous: previous.address }),
      ...(hasHidden && reachable !== undefined && { isHidden: true }),
      ...(this.webhook && !lacksNotify && { notify: { url: this.webhook.urlFor(`server ${number}`) } }),
      ...(this.#setup.lacksCertificate && { authority: { directory: refusingAuthority } }),
      ...this.#options,
      ...options,
    });
    server.faults.stall = stall;
    server.lacksNotify = lacksNotify;
    await server.start({ hasFlag });
    return server;
  }

  /** Whether a server was started with `--private` since the last call. */
  takeFlaggedStart(): boolean {
    const flagged = this.servers.filter(({ hasFlaggedStart }) => hasFlaggedStart);
    for (const server of flagged) server.hasFlaggedStart = false;
    return flagged.length > 0;
  }

  /** Waits until the running servers know each other, and each has all files and versions. */
  async settle(): Promise<void> {
    const { live } = this;
    if (live.some(({ hasFlaggedStart }) => hasFlaggedStart)) {
      const isStored = ({ store }: Server) => privacyOf(store.scan(privacyQuery)).isPrivate;
      await waitUntil("--private is stored", () => live.every(isStored));
    }
    for (const server of live) {
      await waitUntil(`${server.name} has caught up`, async () => {
        const isSeparate = this.#setup.hasSeparatePage || server.privacy.site !== undefined;
        if (isSeparate && !server.hasSeparatePage) return false;
        const { text } = await server.get(server.owner, "_ring/status.json");
        const { members, isReady, outerPage }: StatusAnswer & { isReady: boolean } = JSON.parse(text);
        // A hidden server learns the page of a new server when it opens its line, a moment after the join.
        if (server.isHidden && outerPage === undefined && live.some(({ isHidden }) => !isHidden)) return false;
        return isReady && members.filter(({ status }) => status === "alive").length === live.length;
      });
      if (live.length === 1) return;
      // A server plans a restore only when it has fetched the versions that it has missed.
      const plan = (client: RingClient) => client.plan({ prefix: "", at: Date.now(), partial: true });
      const hasVersions = () => hurry("a server plans", server.ask(server.owner, plan));
      await waitUntil(`${server.name} has all versions`, async () => await hasVersions() !== undefined);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const server of this.servers) await server.stop();
  }
}
