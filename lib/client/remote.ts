/**
 * A ring as a command uses it: chooses a server that answers, opens and closes the connections, and gives all writes
 * the ID of their command.
 */
import { optional } from "../protocol/field.ts";
import { commandId } from "../protocol/records/command_id.ts";
import { type CommandKind, shortenKind } from "../protocol/records/command_kind.ts";
import { printable } from "../protocol/records/name.ts";
import { shortenWhat } from "../protocol/records/origin.ts";
import type { FileAnswer, InCommand, StatusAnswer, UnreachedServer } from "../protocol/requests.ts";
import { describeUnreached } from "../protocol/unreached.ts";
import { reachableAddresses } from "../protocol/wire/entrances.ts";
import { HttpAnswerError } from "../protocol/wire/protocol_error.ts";
import { Route } from "../protocol/wire/stall.ts";
import { needsProxy, proxiesOf } from "../protocol/wire/proxies.ts";
import { type Address, isHidden, localAddressOf } from "../ring/address.ts";
import { type ConnectOptions, RingClient } from "./client.ts";
import { connectToFirst } from "./first_answer.ts";
import { type Repeatable, Restarts } from "./restarts.ts";
import { BusyError, isUnavailable, RingError, unlessFailed } from "./ring_error.ts";
import { UploadLimit, uploadsMax } from "./upload_limit.ts";

/** How long to wait for an answer before the next server of a joined ring is asked, too, in milliseconds. */
const nextServerMs = 300;

/** The same for the servers on this machine, which can belong to different rings. */
const nextRingMs = 1000;

/**
 * How long further connections go to the same server, in milliseconds. Later, the machine may be in another network.
 */
const stayMs = 10_000;

/** How long an unused connection is good for the next request, in milliseconds. Later its server may be gone. */
const keptMsMax = 1000;

/** How to reach a ring. */
export interface RemoteOptions {
  readonly addresses: readonly Address[];
  /** Whether all addresses are known to be those of one ring. */
  readonly isJoined?: boolean;
  /** Whether the user has chosen the server. */
  readonly isNamed?: boolean;
  /** The server that has answered an earlier command. */
  readonly answering?: Address | undefined;
  /** Returns the timeout, the secret and the certificates. It is called only once. */
  readonly readOptions: () => Promise<ConnectOptions>;
  /** Returns the advice for the user if none of so many servers answers. */
  readonly hintFor?: (serverCount: number) => string | undefined;
  /**
   * Gets the addresses of all servers: at the first connection, and whenever {@linkcode Remote.noteServers} is called.
   */
  readonly onServers?: (addresses: readonly Address[]) => void;
}

/** How often a waiting command asks for the servers, in milliseconds. */
const followMs = 10_000;

export interface EachOptions<Item, Result> {
  /** Handles one item. Its connection is used by nobody else meanwhile. */
  readonly act: (client: RingClient, item: Item) => Promise<Result>;
  /** The bytes that `act` transfers for an item: a large one may take longer before fewer run at the same time. */
  readonly sizeOf?: (item: Item) => number;
  readonly limit?: UploadLimit;
}

/** The connections of one command. */
export class Remote {
  #options: RemoteOptions;
  #connectOptions: Promise<ConnectOptions> | undefined;
  #command: (InCommand & Required<Pick<InCommand, "command" | "what">>) | undefined;
  /** The warnings that the command has printed. Parallel writes may each report the same. */
  readonly #warnings = new Set<string>();
  #remarks = new Set<string>();
  #answering: Address | undefined;
  /** The only server to use, while {@linkcode useServerWithSpace} is in force. */
  #withSpace: Address | undefined;
  /** The servers that pass connections on to a proxy, or to a server with space, if that is hidden. */
  #relays: readonly Address[] = [];
  /** Present while {@linkcode outlastRestarts} is in force. */
  #restarts: Restarts | undefined;
  #routes = new Map<Address, Route>();
  #hasAskedForServers = false;
  /** Whether {@linkcode useProxy} has needed another server, and none was alive. */
  #lacksProxy = false;
  /** How many calls of {@linkcode keepConnection} are in force. */
  #keepers = 0;
  /** The connection for the next request, and since when it is unused. */
  #kept: { readonly client: RingClient; readonly since: number } | undefined;
  /** When the last connection was opened, in milliseconds of `performance.now()`. */
  #openedAt = -Infinity;
  /** The shortest time that a connection took to open, in milliseconds. */
  #openMsMin = Infinity;
  /** The files and folders that were made private, as not everybody could read the sources of their content. */
  readonly madePrivate = new Set<string>();

  constructor(options: RemoteOptions) {
    this.#options = options;
    this.#answering = options.addresses.find((address) => address === options.answering);
  }

  /** The server that has answered last, in this command or an earlier one; `undefined` if none has. */
  get answering(): Address | undefined {
    return this.#answering;
  }

  /** The servers that it tries. */
  protected get addresses(): readonly Address[] {
    return this.#options.addresses;
  }

  /** The ID of the command that was begun last: `ring undo ID` takes back its writes. */
  get commandId(): string | undefined {
    return this.#command?.command;
  }

  /** Begins a command that writes. The log shows it as `what`, such as `sync site/`. */
  beginCommand(what: string, kind: CommandKind, { forPreview = false } = {}): void {
    const described = { what: shortenWhat(what), kind: shortenKind(kind) };
    this.#command = { command: commandId(Date.now()), ...described, ...(forPreview && { forPreview }) };
    this.#warnings.clear();
    // A connection belongs to the command in which it was opened.
    this.#closeKept();
  }

  /**
   * The same ring for a command that runs at the same time as this one: its writes are not mixed with others in the
   * log.
   */
  another(what: string, kind: CommandKind): Remote {
    const remote = new Remote({ ...this.#options, answering: this.#answering });
    remote.#remarks = this.#remarks;
    remote.#connectOptions = this.connectOptions();
    remote.#routes = this.#routes;
    remote.#hasAskedForServers = true;
    remote.#openedAt = this.#openedAt;
    remote.#openMsMin = this.#openMsMin;
    remote.remark = (text) => this.remark(text);
    remote.noteConnection = (client) => this.noteConnection(client);
    remote.warn = (text) => this.warn(text);
    remote.beginCommand(what, kind);
    return remote;
  }

  /** Uses the servers at these addresses from now on, all of one ring: if one fails, another one answers. */
  useServers(addresses: readonly Address[]): void {
    this.#options = { ...this.#options, addresses: [...new Set(addresses)] };
  }

  /** As {@linkcode useServers}, for a command that changes its server even if the user has named one. */
  useAnyOf(addresses: readonly Address[]): void {
    this.#options = { ...this.#options, isNamed: false };
    this.useServers(addresses);
  }

  /** Also tries the servers at these addresses from now on, after those that it has. */
  addServers(addresses: readonly Address[]): void {
    this.useServers([...this.#options.addresses, ...addresses]);
  }

  /** Passes on the servers that a status names, so that later commands know them. */
  noteServers({ members }: StatusAnswer): void {
    // The list may have a mistyped address for the server that answers.
    const answering = this.#answering === undefined || members.length === 0 ? [] : [this.#answering];
    this.#options.onServers?.([...new Set([...members.map(({ address }) => address), ...answering])]);
  }

  /** Keeps learning the servers of a joined ring, until the result is disposed of: a command may wait for months. */
  followServers(): Disposable {
    const learn = (status: StatusAnswer) => {
      this.noteServers(status);
      this.useServers([this.#answering ?? status.address, ...status.members.map(({ address }) => address)]);
    };
    // If no server answers, the next request of the command reports it.
    const ask = () => this.#options.isJoined && this.status().then(learn, () => {});
    const timer = setInterval(ask, followMs);
    return { [Symbol.dispose]: () => clearInterval(timer) };
  }

  /** Asks for the servers ahead of the first request. That request does not wait for the answer. */
  #askForServers(client: RingClient): void {
    if (this.#hasAskedForServers || this.#options.onServers === undefined) return;
    this.#hasAskedForServers = true;
    // If the connection fails, the first request reports it.
    client.status().then((status) => this.noteServers(status), () => {});
  }

  /** Uses another ring from now on. */
  protected useRing(options: RemoteOptions): void {
    this.#options = options;
    this.#answering = options.addresses.find((address) => address === options.answering);
    this.#connectOptions = undefined;
    this.#closeKept();
  }

  /** Gets remarks about the choice of a server. A subclass can print them. */
  protected remark(_text: string): void {}

  /** Gets each connection before it is used, also those of {@linkcode another}. A subclass can close it. */
  protected noteConnection(_client: RingClient): void {}

  /** Gets the sentences about the side effects of a write, such as a link that it has ended. A subclass can print them. */
  protected warn(_text: string): void {}

  /** Gets the servers that have not stored a write which revokes access. A subclass can report them later. */
  protected noteUnreached(servers: readonly UnreachedServer[]): void {
    this.#warnOnce(describeUnreached(servers));
  }

  #warnOnce(sentence: string): void {
    if (!this.#warnings.has(sentence)) this.warn(printable(sentence));
    if (this.#command !== undefined) this.#warnings.add(sentence);
  }

  /** Sends a change of many files. Warns of each server for visitors that could not store it. */
  async change(send: (client: RingClient) => Promise<FileAnswer>): Promise<FileAnswer> {
    const answer = await this.ask((client) => this.repeat(client, { request: send, isIdempotent: false }));
    if (answer.unstoredAt === undefined) return answer;
    // If this fails, the change has succeeded all the same.
    const { members = [] } = await unlessFailed(this.status()) ?? {};
    for (const id of answer.unstoredAt) {
      const { name, address = id } = members.find((member) => member.id === id) ?? {};
      const shown = localAddressOf(address);
      this.#warnOnce(
        `${name === undefined ? shown : `${name} (${shown})`} could not store this change. ` +
          "While no other server is live, its visitors may get 503 for the new files. " +
          "Free some disk space there; see: ring status",
      );
    }
    return answer;
  }

  /**
   * Uses another server from now on if the server lacks files or versions: it cannot answer requests about older
   * versions then. Stays with that server if no other one answers.
   */
  async useProxy({ onlyIfFull = false } = {}): Promise<void> {
    const status = await this.status();
    if (onlyIfFull && !status.readOnly) return;
    const addresses = proxiesOf(status);
    this.#lacksProxy = needsProxy(status) && addresses.length === 0;
    if (addresses.length === 0) return;
    const state = status.readOnly ? "is full and lacks files" : "is catching up";
    const lack = `${localAddressOf(status.address)} ${needsProxy(status) ? state : "has evicted older versions"}`;
    try {
      const address = await this.#findAnswering(addresses, status.members);
      this.remark(`${lack}, using ${localAddressOf(address)}`);
      this.useServers([address]);
      this.#answering = address;
    } catch (error) {
      if (!(error instanceof RingError)) throw error;
      this.remark(`${lack}. ${error.message}`);
    }
  }

  /**
   * Uses the other server with the most space, until the result is disposed of. Call this if there was no space for
   * these files. Returns `undefined` if the user has named the server, or no other one can help.
   */
  async useServerWithSpace(files: readonly { readonly name: string }[]): Promise<Disposable | undefined> {
    if (this.#options.isNamed) return undefined;
    const full = localAddressOf(this.#answering ?? "");
    try {
      const { id, members, mounts = [], health } = await this.ask((client) => client.status({ withHealth: true }));
      // A bucket has the same space at all servers.
      if (files.every(({ name }) => mounts.some((folder) => name.startsWith(folder)))) return undefined;
      const space = new Map(health?.servers.map(({ id, freeBytes }) => [id, freeBytes]));
      const others = members.filter((member) => member.id !== id && member.status === "alive" && !member.full)
        .sort((one, other) => (space.get(other.id) ?? 0) - (space.get(one.id) ?? 0));
      if (others.length === 0) return undefined;
      this.#answering = this.#withSpace = await this.#findAnswering(others.map(({ address }) => address), members);
      this.#remarkOnce(`${full} is full, using ${localAddressOf(this.#answering)}`);
      return { [Symbol.dispose]: () => this.#withSpace = undefined };
    } catch (error) {
      if (!(error instanceof RingError || error instanceof Deno.errors.NotCapable)) throw error;
      const reason = error instanceof RingError ? error.message : "To try a server with a public address, add --public";
      this.#remarkOnce(`${full} is full. ${reason}`);
      return undefined;
    }
  }

  /** A mirror may be refused at each upload. */
  #remarkOnce(text: string): void {
    if (!this.#remarks.has(text)) this.remark(text);
    this.#remarks.add(text);
  }

  /** Finds one of these servers, also a hidden one through the other `members`. */
  async #findAnswering(addresses: readonly Address[], members: StatusAnswer["members"]): Promise<Address> {
    const options = await this.connectOptions();
    // No server relays for a key.
    const relays = options.secret?.user === undefined ? reachableAddresses(members) : [];
    const client = await connectToFirst(addresses, {
      connect: (address, signal) => RingClient.connect(address, { ...options, relays, signal }),
      delayMs: nextServerMs,
    });
    client.close();
    this.#relays = relays;
    return client.address;
  }

  /** The options for connections to any server of the ring. Throws what `readOptions` throws. */
  connectOptions(): Promise<ConnectOptions> {
    // Reads the files only once, as they may be pipes: `--secret-file <(pass ring)`.
    return this.#connectOptions ??= this.#options.readOptions();
  }

  /**
   * Returns a connection, which the caller has to close. A new one goes to the first address that answers, and this
   * address is preferred from then on.
   *
   * @throws {RingError} `unavailable` if none does; the message is about the first address.
   */
  async connect(): Promise<RingClient> {
    // A command that has never reached a server fails at once.
    const restarts = this.#openedAt === -Infinity ? undefined : this.#restarts;
    const client = this.#takeKept() ?? await (restarts?.connect(() => this.#open()) ?? this.#open());
    this.noteConnection(client);
    return client;
  }

  async #open(): Promise<RingClient> {
    const { addresses, isJoined, hintFor } = this.#options;
    const options = await this.connectOptions();
    const [first] = addresses;
    const preferred = this.#answering ?? first;
    const order = preferred === undefined
      ? addresses
      : [preferred, ...addresses.filter((address) => address !== preferred)];
    const begunAt = performance.now();
    const failed = new Set<Address | undefined>();
    try {
      const client = await connectToFirst(this.#withSpace === undefined ? order : [this.#withSpace], {
        connect: (address, signal) =>
          RingClient.connect(address, {
            ...options,
            ...optional("command", this.#command),
            relays: this.#relays,
            route: this.#routes.getOrInsert(address, new Route()),
            madePrivate: this.madePrivate,
            onLinkNews: (sentence) => this.#warnOnce(sentence),
            onUnreached: (servers) => this.noteUnreached(servers),
            signal,
          }).catch((error) => {
            if (!signal.aborted) failed.add(address);
            throw error;
          }),
        delayMs: isJoined ? nextServerMs : nextRingMs,
        prefersNearby: performance.now() - this.#openedAt > stayMs,
      });
      const { address } = client;
      // Another connection of this command may have found it meanwhile.
      const expected = this.#answering ?? first ?? address;
      // A laptop that comes home, or leaves, changes its server without a word.
      if (isJoined && address !== expected && !isHidden(address) && !isHidden(expected)) {
        // On a busy machine, a healthy server loses this race, too.
        if (failed.has(preferred)) this.remark(`${preferred} does not answer, using ${address}`);
      }
      this.#answering = address;
      this.#openedAt = performance.now();
      this.#openMsMin = Math.min(this.#openMsMin, this.#openedAt - begunAt);
      this.#askForServers(client);
      return client;
    } catch (error) {
      if (!(error instanceof RingError && error.kind === "unavailable")) throw error;
      const hint = hintFor?.(addresses.length);
      if (hint === undefined || error.cause instanceof HttpAnswerError) throw error;
      throw new RingError(error.kind, `${error.message}; ${hint}`, { cause: error });
    }
  }

  /**
   * Lets a command go on if its server restarts, until the result is disposed of: {@linkcode connect} waits for a
   * server, and {@linkcode repeat} repeats requests. Has no effect if only one server is known.
   */
  outlastRestarts(): Disposable {
    if (this.#options.addresses.length > 1) this.#restarts = new Restarts();
    return { [Symbol.dispose]: () => this.#restarts = undefined };
  }

  /** Sends a request over `client`. During {@linkcode outlastRestarts}, repeats it if its server stops. */
  repeat<T>(client: RingClient, repeatable: Repeatable<T>): Promise<T> {
    const connect = () => this.connect();
    return this.#restarts?.repeat(client, { ...repeatable, connect }) ?? repeatable.request(client);
  }

  /** Lets requests that follow each other use one connection, until the result is disposed of. */
  keepConnection(): Disposable {
    this.#keepers++;
    return {
      [Symbol.dispose]: () => {
        if (--this.#keepers === 0) this.#closeKept();
      },
    };
  }

  /** Calls `request` with a connection that nobody else uses meanwhile. It has to read all answers, or throw. */
  async ask<T>(request: (client: RingClient) => Promise<T>): Promise<T> {
    const command = this.#command;
    const client = await this.connect();
    let isKept = false;
    try {
      const result = await request(client);
      isKept = this.#keepers > 0 && !client.closed && command === this.#command;
      return result;
    } finally {
      // Keeps the newest: a command without any connection counts as ended, and its staged files may give way.
      if (isKept) this.#closeKept();
      if (isKept) this.#kept = { client, since: performance.now() };
      else client.close();
    }
  }

  #takeKept(): RingClient | undefined {
    const { client, since = 0 } = this.#kept ?? {};
    this.#kept = undefined;
    const isGood = client?.closed === false && client.address === this.#answering &&
      performance.now() - since <= keptMsMax;
    if (isGood) return client;
    client?.close();
    return undefined;
  }

  #closeKept(): void {
    this.#kept?.client.close();
    this.#kept = undefined;
  }

  /** Asks for older versions. Waits while the server is busy: usually, it is still carrying out the last change. */
  async askPast<T>(
    request: (client: RingClient) => Promise<T>,
    remark = "Waiting until the server has finished the last change",
  ): Promise<T> {
    for (let isNoted = false;; isNoted = true) {
      try {
        return await this.ask(request);
      } catch (error) {
        if (this.#lacksProxy && isUnavailable(error)) {
          // The other servers may have been comparing their files for a moment.
          await this.useProxy();
          if (!this.#lacksProxy) continue;
        }
        if (!(error instanceof BusyError)) throw error;
        if (!isNoted) this.remark(remark);
      }
    }
  }

  /** Gets the status of the server that answers. */
  status(): Promise<StatusAnswer> {
    return this.ask((client) => client.status());
  }

  /**
   * Handles several items at the same time, each over its own connection, and yields the results as they come.
   *
   * If `act` throws, or no server can be reached, no further item is begun. The error is thrown when the others have
   * ended, so that nothing overlaps with the next try.
   */
  async *each<Item, Result>(
    items: readonly Item[],
    { act, sizeOf = () => 0, limit = new UploadLimit() }: EachOptions<Item, Result>,
  ): AsyncGenerator<Result, void, void> {
    const results: Result[] = [];
    const errors: unknown[] = [];
    let [begun, isStopped, wake] = [0, false, () => {}];
    /** Items that have given up their turn, as the line is full. */
    const deferred: { item: Item }[] = [];
    const take = () => {
      if (isStopped || errors.length > 0) return undefined;
      return deferred.shift() ?? (begun < items.length ? { item: items[begun++] as Item } : undefined);
    };
    // A connection never waits for a turn: on a slow line, the server would close it as idle.
    const work = async () => {
      for (;;) {
        await limit.begin();
        let next = take();
        if (next === undefined) return limit.end();
        const askedAt = performance.now();
        await this.ask(async (client) => {
          limit.noteConnection(performance.now() - askedAt - this.#openMsMin);
          while (next !== undefined && !limit.isExceeded) {
            const begunAt = performance.now();
            results.push(await act(client, next.item));
            wake();
            limit.noteUpload({ size: sizeOf(next.item), ms: performance.now() - begunAt });
            // A rejected upload or an interrupted download closes its connection.
            next = client.closed ? undefined : take();
          }
          if (next !== undefined) deferred.push(next);
        }).catch((error) => errors.push(error));
        limit.end();
      }
    };
    let hasEnded = false;
    const working = Promise.all(items.slice(0, uploadsMax).map(work)).then(() => {
      hasEnded = true;
      wake();
    });
    try {
      while (!hasEnded || results.length > 0) {
        if (results.length === 0) await new Promise<void>((resolve) => wake = resolve);
        yield* results.splice(0);
      }
    } finally {
      // The caller may have stopped early.
      isStopped = true;
      await working;
    }
    if (errors.length > 0) throw errors[0];
  }
}
