/**
 * The state of the ring, combined from the events of all servers. The rest of the page shows it. The page has a stream
 * of events from each server.
 */
import type { OwnStatus } from "../../protocol/http_replies.ts";
import type { Move } from "../../protocol/records/facts.ts";
import { reportChange } from "../changes.ts";
import type { Hop } from "./hops.ts";
import { home, ringUrl } from "../addresses.ts";
import { isHidden, isLive, type Member, mergeLists } from "../../status/members.ts";
import { link } from "../login/link.ts";
import { readJson } from "../read_json.ts";
import type { Equality } from "../../status/state.ts";
import { type ServerEvent, Streams } from "./streams.ts";
import type { Health } from "../../status/problems.ts";
import { stampMillis } from "../../status/units.ts";

/** The pause between two requests, in milliseconds. No event says that a file is lost, or that a backup is late. */
const pauseMs = 5000;

/** The numbers that a server reports every second. Counters start at 0 when the server starts. */
export interface Numbers {
  requests: number;
  puts: number;
  files: number;
  /** The size of all files. */
  storedBytes: number;
  /** The size of older versions, and of the log. */
  pastBytes?: { versions: number; log: number };
  /** Whether `files` and `storedBytes` are 0, as this user may not read all files. */
  hidesTotals?: true;
  /** How many more bytes the server can store. */
  bytesLeft?: number;
  version: string;
  uptimeSeconds: number;
  /** Milliseconds since 1970. */
  clock: number;
  /** How far `clock` is ahead of the browser's clock. */
  aheadMs?: number;
  digest: string;
  latencyMs: { p50: number; p99: number };
}

export interface FileChange {
  record: {
    name: string;
    stamp: string;
    sha256: string;
    size: number;
    contentType: string;
    modified?: number;
    deleted?: true;
  };
  isNew: boolean;
}

/** Callbacks for events from the ring. */
interface RingHandlers {
  onMembers: (members: readonly Member[], previous: readonly Member[]) => void;
  onNumbers: (id: string, numbers: Numbers, previous: Numbers | undefined) => void;
  onHop: (hop: Hop) => void;
  onFile: (id: string, change: FileChange) => void;
  /** A file was locked or unlocked. */
  onLock: () => void;
  /** A folder was renamed or moved. */
  onMove: (move: Move) => void;
  /** The stream of the server that the page came from was opened or has ended. */
  onOwn: (isHeard: boolean) => void;
  /** A request for the health has ended. */
  onHealth: () => void;
  /** The login has ended, or is that of another user now. Called only once. */
  onLostLogin: () => void;
}

/** How many digests of each server are kept. Servers send one each second, but not at the same time. */
const digestsMax = 5;

/** For how many answers of each server to other servers the time is remembered. */
const answersMax = 5;

/** How often to request a new ticket, in milliseconds. A ticket is valid for an hour. */
const ticketMs = 30 * 60_000;

/** The state of the whole ring. */
export class Ring {
  #handlers;
  /** The last list of each server with an open stream, by its address. */
  #lists = new Map<string, readonly Member[]>();
  /** Ids by address. */
  #ids = new Map<string, string>();
  /** The last digests of each server, by id. */
  #digests = new Map<string, string[]>();
  #numbers = new Map<string, Numbers>();
  /** The time at which each server has gone, by id. */
  #goneSince = new Map<string, number>();
  /** How long each server took to answer its predecessor, in milliseconds. */
  #answers = new Map<string, number[]>();
  #streams;
  #healthReader;
  /** The addresses of the servers whose events arrive. */
  #heard = new Set<string>();
  #isOwnHeard: boolean | undefined;
  /** Whether the server answers this guest, but has no room for another stream of events. */
  #lacksStream = false;
  /** When the server that the page came from has sent its last event, in milliseconds since 1970. */
  #ownHeardAt = 0;
  /**
   * When the server that the page came from has sent its last event, and when the page began to wait for the next one,
   * in milliseconds since 1970; absent while events arrive.
   */
  silence: { since: number; noticedAt: number } | undefined;
  /** The address of the page according to its server, if it was opened at another one. */
  #properHref = "";
  /** The request for the status that is under way. */
  #loading: Promise<void> | undefined;
  /**
   * The status of the server that the page came from; `undefined` until it has answered. With its ticket, the page can
   * open the event streams of the other servers. A ring without a secret has no tickets.
   */
  status: OwnStatus | undefined;
  /** Whether the login has ended while this page was open. The page is cleared then, also after the next login. */
  hasLostLogin = false;
  members: readonly Member[] = [];
  /** The names of links as they were typed, by the names of their keys. */
  labels = new Map<string, string>();

  constructor(handlers: RingHandlers) {
    this.#handlers = handlers;
    this.#streams = new Streams({
      onEvent: (web, event) => this.#handleEvent(web, event),
      onState: (web, isOpen) => this.#handleState(web, isOpen),
      onSleep: () => this.#handleSleep(),
      onWake: () => this.#handleWake(),
    }, () => this.status?.ticket ?? "");
    this.#healthReader = new HealthReader(() => this.isOwner && this.#heard.has(home), handlers.onHealth);
    setInterval(() => this.loadStatus(), ticketMs);
  }

  /** The health according to the server that the page came from; `undefined` if it is not known now. */
  get health(): Health | undefined {
    return this.#healthReader.health;
  }

  /** Whether this user has logged in, with the secret or a key. */
  get hasLogin(): boolean {
    return !link && this.hasSecret === true && !this.status?.needsLogin;
  }

  /** Whether this user may read the health and the mirrors. */
  get isOwner(): boolean {
    const { status } = this;
    return status !== undefined && !status.needsLogin && status.rights === undefined;
  }

  /** @param value whether the streams stay open while the page is hidden */
  set staysAwake(value: boolean) {
    this.#streams.staysAwake = value;
  }

  start(): void {
    this.#streams.follow([home]);
    // Otherwise the stream causes this request. A hidden tab has to know the release that it came from.
    if (this.isAsleep) this.loadStatus();
  }

  /** Listens again after a login: a stream from before has no events about private files. */
  handleLogin(): void {
    // Reads the files again when the new stream is open.
    this.#isOwnHeard = this.silence = this.#loading = undefined;
    this.#streams.reopen(home);
  }

  /** Whether the page does not ask the servers, because it is hidden. */
  get isAsleep(): boolean {
    return this.#streams.isAsleep;
  }

  /** Whether the events of at least one server arrive. If not, nothing is known about the present. */
  get isHeard(): boolean {
    return this.#heard.size > 0;
  }

  /** The id of the server that the page came from; `undefined` until it has sent its list. */
  get ownId(): string | undefined {
    return this.#ids.get(home);
  }

  /**
   * Whether servers of this ring have to know a secret; `undefined` until the server that the page came from has sent
   * its status.
   */
  get hasSecret(): boolean | undefined {
    return this.status && this.status.ticket !== undefined;
  }

  /** Whether other servers join with an invitation. */
  get takesInvitations(): boolean {
    return this.status?.takesInvitations === true;
  }

  /**
   * The address at which the page can connect to every server, if it was opened at another one, such as a proxy: in a
   * ring without a secret, servers accept only pages from the ring's own addresses (CORS). Otherwise empty.
   */
  get properHref(): string {
    return this.hasSecret === false ? this.#properHref : "";
  }

  /** The live members in the order of the circle. The first one is the server that the page came from. */
  get circle(): Member[] {
    const live = this.members.filter(isLive);
    const start = Math.max(0, live.findIndex(({ id }) => id === this.ownId));
    return [...live.slice(start), ...live.slice(0, start)];
  }

  /**
   * The other live servers to which the page may send its tickets. In the network of this browser, another machine may
   * have the address of a hidden server.
   */
  get reachable(): Member[] {
    return this.circle.filter(({ id, address }) => id !== this.ownId && !isHidden(address));
  }

  /** The latest numbers of a server. */
  numbersOf(id: string): Numbers | undefined {
    return this.#numbers.get(id);
  }

  /** When a member was gone, in milliseconds since 1970; `undefined` if neither the page nor its server has noticed. */
  goneSince(id: string): number | undefined {
    const told = this.status?.changes?.findLast((change) => change.id === id);
    const isGone = told?.status === "dead" || told?.status === "left";
    return isGone ? told.at : this.#goneSince.get(id);
  }

  /**
   * How long a server takes to answer another one, in milliseconds (the median of the last answers); `undefined` if it
   * is unknown.
   */
  answerMs(id: string): number | undefined {
    const answers = (this.#answers.get(id) ?? []).toSorted((a, b) => a - b);
    return answers[Math.floor(answers.length / 2)];
  }

  /** Whether a server has the same files as the first one in `circle`. */
  equality(id: string): Equality {
    const own = this.#digests.get(this.circle[0]?.id ?? "");
    const its = this.#digests.get(id);
    if (own === undefined || its === undefined) return "unknown";
    if (own.some((digest) => its.includes(digest))) return "equal";
    return new Set(own).size > 1 && new Set(its).size > 1 ? "changing" : "differs";
  }

  #handleEvent(web: string, { type, data }: ServerEvent): void {
    this.#heard.add(web);
    if (web === home) this.#ownHeardAt = Date.now();
    if (type === "list") return this.#handleList(web, data.members);
    const id = this.#ids.get(web);
    if (id === undefined) return;
    switch (type) {
      case "numbers":
        return this.#handleNumbers(id, data);
      case "hop":
        return this.#handlers.onHop(data);
      case "file":
        return this.#handleFile(id, data);
      case "lock":
        return this.#handlers.onLock();
      case "move":
        return web === home ? this.#handlers.onMove(data) : undefined;
      case "check":
        this.#answers.set(data.to, [data.milliseconds, ...this.#answers.get(data.to) ?? []].slice(0, answersMax));
        return;
      default:
        if (web === home) reportChange(type);
    }
  }

  #handleList(web: string, list: readonly Member[]): void {
    this.#lists.set(web, list);
    if (list[0] !== undefined) this.#ids.set(web, list[0].id);
    if (web === home) this.#properHref = properHref(list);
    this.#merge();
    if (web !== home) return;
    this.#noteOwn(true);
    this.#healthReader.read();
  }

  #handleState(web: string, isOpen: boolean): void {
    if (web === home && isOpen && this.#lacksStream) {
      // Reads the files again: the page has missed events.
      [this.#lacksStream, this.#isOwnHeard] = [false, undefined];
    }
    if (isOpen) return;
    if (web === home && (this.status?.isLink ?? true)) this.#askWithoutStream();
    if (web !== home || !this.#lacksStream) this.#handleSilence(web);
    // The server also closes the stream when the login ends.
    if (web === home && !link && this.hasSecret) this.loadStatus();
  }

  /** Lets the page of a guest work without events, for as long as the server answers. */
  async #askWithoutStream(): Promise<void> {
    const status = await readJson("status.json");
    if (this.#heard.has(home)) return;
    const lackedStream = this.#lacksStream;
    this.#lacksStream = status?.isLink === true;
    if (this.#lacksStream) {
      this.status = status;
      this.#handleList(home, status?.members ?? []);
    } else if (lackedStream) this.#handleSilence(home);
  }

  #handleSilence(web: string): void {
    this.#heard.delete(web);
    // Keeps the last remaining list even if its server does not answer, so that the page still shows the servers.
    if (this.#lists.size > 1) this.#lists.delete(web);
    this.#digests.delete(this.#ids.get(web) ?? "");
    this.#numbers.delete(this.#ids.get(web) ?? "");
    this.#merge();
    if (web === home) this.#noteOwn(false);
  }

  /** Discards earlier numbers: rates cannot be calculated across a sleep. */
  #handleSleep(): void {
    this.#heard.clear();
    this.#numbers.clear();
    this.#digests.clear();
    this.#healthReader.forget();
    this.#isOwnHeard = undefined;
  }

  /** Waits for the servers again: until they answer, nothing is known about the present. */
  #handleWake(): void {
    this.silence = undefined;
    this.#beginSilence();
    this.#merge();
  }

  /** Updates the number of files at once, because the server sends it only once a second. */
  #handleFile(id: string, change: FileChange): void {
    const numbers = this.#numbers.get(id);
    const more = change.record.deleted ? (change.isNew ? 0 : -1) : change.isNew ? 1 : 0;
    const isCounted = stampMillis(change.record.stamp) < (numbers?.clock ?? 0);
    if (numbers !== undefined && !isCounted) {
      this.#numbers.set(id, { ...numbers, files: numbers.files + more });
    }
    this.#handlers.onFile(id, change);
  }

  #handleNumbers(id: string, numbers: Numbers): void {
    const previous = this.#numbers.get(id);
    this.#numbers.set(id, { ...numbers, aheadMs: numbers.clock - Date.now() });
    this.#digests.set(id, [numbers.digest, ...this.#digests.get(id) ?? []].slice(0, digestsMax));
    this.#handlers.onNumbers(id, numbers, previous);
  }

  /** @param isHeard whether the server that the page came from sends events */
  #noteOwn(isHeard: boolean): void {
    if (isHeard === this.#isOwnHeard) return;
    this.#isOwnHeard = isHeard;
    if (isHeard) this.silence = undefined;
    else this.#beginSilence();
    this.#handlers.onOwn(isHeard);
    if (isHeard) this.loadStatus();
  }

  #beginSilence(): void {
    this.silence ??= { since: this.#ownHeardAt, noticedAt: Date.now() };
    // The answer to an earlier request may never arrive.
    this.#loading = undefined;
    this.#healthReader.forget();
  }

  /**
   * Requests the status, which has a new ticket. If the server does not answer, keeps the old status, as its ticket may
   * still be valid. Concurrent calls share one request.
   *
   * @param options `isFresh` after a change, which the answer to an earlier request may lack
   */
  loadStatus({ isFresh = false } = {}): Promise<void> {
    if (isFresh && this.#loading) return this.#loading.then(() => this.loadStatus());
    const loggedOut = link ? undefined : { ...this.status, needsLogin: true };
    return this.#loading ??= readJson("status.json", {}, { ifLoggedOut: loggedOut }).then((status = this.status) => {
      this.#loading = undefined;
      const isOther = this.hasLogin && (status?.needsLogin || status?.user !== this.status?.user);
      this.status = status;
      if (isOther || (status && status === loggedOut)) this.#noteLostLogin();
      this.#merge();
      this.#healthReader.read();
    });
  }

  /** Notes that the user has logged out. */
  loseLogin(): void {
    this.status = { ...this.status, needsLogin: true };
    this.#noteLostLogin();
  }

  #noteLostLogin(): void {
    if (this.hasLostLogin) return;
    this.hasLostLogin = true;
    this.#handlers.onLostLogin();
  }

  #merge(): void {
    const previous = this.members;
    const listed = new Map(this.status?.members?.map((member) => [member.id, member]));
    this.members = mergeLists(this.#lists.values()).map((member) => {
      const { name = member.name, relay, page } = listed.get(member.id) ?? {};
      return { ...member, ...(name !== undefined && { name }), ...(relay && { relay }), ...(page && { page }) };
    });
    this.#noteGone(previous);
    this.#follow();
    this.#handlers.onMembers(this.members, previous);
  }

  /** @param previous the previous list. If a member was live there and is gone now, it has just stopped */
  #noteGone(previous: readonly Member[]): void {
    const live = new Set(previous.filter(isLive).map(({ id }) => id));
    for (const member of this.members) {
      if (isLive(member)) this.#goneSince.delete(member.id);
      else if (live.has(member.id)) this.#goneSince.set(member.id, Date.now());
    }
  }

  /** Opens streams to all live servers that accept this page, and always to the one that it came from. */
  #follow(): void {
    const heard = this.status === undefined || this.properHref !== "" ? [] : this.reachable;
    const others = heard.flatMap(({ web }) => web === undefined ? [] : [new URL(web).href]);
    const wanted = [home, ...others];
    for (const web of this.#lists.keys()) {
      if (wanted.includes(web)) continue;
      this.#lists.delete(web);
      this.#heard.delete(web);
    }
    this.#streams.follow(wanted);
  }
}

/** The address of the page at the first of these members. Empty if the page was opened at an address of one of them. */
function properHref(list: readonly Member[]): string {
  const isTheirs = list.some(({ web }) => web !== undefined && new URL(web).origin === location.origin);
  const web = list[0]?.web;
  return isTheirs || web === undefined ? "" : ringUrl(web);
}

/** Reads the health of the ring from the server that the page came from: after a change, and every few seconds. */
class HealthReader {
  /** The last answer; `undefined` if the last request has failed. */
  health: Health | undefined;
  /** Counts the requests: only the answer to the last one is used. */
  #requests = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #mayRead;
  #onRead;

  /** @param mayRead whether the server answers, and this user may read the health */
  constructor(mayRead: () => boolean, onRead: () => void) {
    this.#mayRead = mayRead;
    this.#onRead = onRead;
  }

  /** Reads the health now, and again after each pause. */
  async read(): Promise<void> {
    if (!this.#mayRead()) return this.forget();
    clearTimeout(this.#timer);
    const request = ++this.#requests;
    const health = await readJson("health.json");
    if (request !== this.#requests) return;
    this.health = health;
    this.#timer = setTimeout(() => this.read(), pauseMs);
    this.#onRead();
  }

  /** Discards the health, and stops reading. */
  forget(): void {
    clearTimeout(this.#timer);
    this.#requests++;
    this.health = undefined;
  }
}
