/**
 * The state of the ring, combined from the events of all servers. The rest of the page shows it. The page has a stream
 * of events from each server.
 */
import { home, ringUrl } from "./addresses.js";
import { isHidden, isLive, mergeLists } from "./members.js";
import { readJson } from "./read_json.js";
import { Streams } from "./streams.js";
import { stampMillis } from "./units.js";

/** @typedef {import("./members.js").Member} Member */

/**
 * The numbers that a server reports every second. Counters start at 0 when the server starts.
 *
 * @typedef {object} Numbers
 * @property {number} requests
 * @property {number} puts
 * @property {number} files
 * @property {number} [storedBytes] the size of all files; like the following properties, absent if the server has an
 *   older version
 * @property {{ versions: number, log: number }} [pastBytes] the size of older versions, and of the log
 * @property {true} [hidesTotals] whether `files` and `storedBytes` are 0, as this user may not read all files
 * @property {number} [bytesLeft] how many more bytes the server can store
 * @property {string} [version]
 * @property {number} [uptimeSeconds]
 * @property {number} [clock] milliseconds since 1970
 * @property {number} [aheadMs] how far `clock` is ahead of the browser's clock
 * @property {string} digest
 * @property {{ p50: number, p99: number }} latencyMs
 */

/**
 * A change of a member that the server has noticed, possibly long before the page was opened.
 *
 * @typedef {object} MemberChange
 * @property {number} at milliseconds since 1970
 * @property {string} id
 * @property {string} address
 * @property {"joining" | "alive" | "dead" | "left" | "forgotten"} status
 * @property {true} [full]
 */

/**
 * The status of the server that the page came from, as far as the page needs it.
 *
 * @typedef {object} OwnStatus
 * @property {string} [ticket]
 * @property {string} [uploadTicket] lets uploads go on at another server
 * @property {string} [web] the address of its page for other servers and browsers
 * @property {string} [page] the origin of the page, if that is not the site's
 * @property {readonly { url: string, path?: string, folder: string }[]} [sites] the addresses of its files for browsers
 * @property {readonly Member[]} [members] with their names, which later events leave out
 * @property {string} [client] the IP address of this browser, as the history has it
 * @property {boolean} [takesInvitations]
 * @property {boolean} [needsLogin] whether this user has to log in to change files
 * @property {string} [user] the name of the key that this user has logged in with; absent for the ring's secret
 * @property {string} [label] the name of this key for people
 * @property {{ read: readonly string[], write: readonly string[], add: readonly string[] }} [rights] the folders of this
 *   key
 * @property {string} [mirrorDigest] present if the ring has a list of mirrors
 * @property {boolean} [isLink] whether this key is that of a link
 * @property {boolean} [isPrivate] whether nobody can read files without a login
 * @property {number} [certifiedFrom] since when its certificate is valid, in milliseconds since 1970
 * @property {number} [certifiedUntil] until when its certificate is valid, in milliseconds since 1970
 * @property {number} [undoBytes] the room for older versions; absent if nothing can be undone
 * @property {readonly string[]} [mounts] the folders whose files are in buckets
 * @property {readonly MemberChange[]} [changes] the oldest first
 */

/**
 * @typedef {object} Hop
 * @property {string} message CHECK, FORWARD, …
 * @property {"sent" | "received"} direction
 * @property {string} from
 * @property {string} to
 * @property {string} [errand]
 * @property {string} [item]
 * @property {string} [circle]
 * @property {string} [creator]
 */

/**
 * @typedef {object} FileChange
 * @property {{ name: string, stamp: string, sha256: string, size: number, contentType: string,
 *   modified?: number, deleted?: true }} record
 * @property {boolean} isNew
 */

/**
 * Callbacks for events from the ring.
 *
 * @typedef {object} RingHandlers
 * @property {(members: readonly Member[], previous: readonly Member[]) => void} onMembers
 * @property {(id: string, numbers: Numbers, previous: Numbers | undefined) => void} onNumbers
 * @property {(hop: Hop) => void} onHop
 * @property {(id: string, change: FileChange) => void} onFile
 * @property {() => void} onLock a file was locked or unlocked
 * @property {(isHeard: boolean) => void} onOwn the stream of the server that the page came from was opened or has ended
 */

/** How many digests of each server are kept. Servers send one each second, but not at the same time. */
const digestsMax = 5;

/** For how many answers of each server to other servers the time is remembered. */
const answersMax = 5;

/** How often to request a new ticket, in milliseconds. A ticket is valid for an hour. */
const ticketMs = 30 * 60_000;

/** Whether two servers have the same files, as far as the page knows. */
/** @typedef {"equal" | "differs" | "changing" | "unknown"} Equality */

/** The state of the whole ring. */
export class Ring {
  #handlers;
  /** @type {Map<string, readonly Member[]>} the last list of each server with an open stream, by its address */
  #lists = new Map();
  /** @type {Map<string, string>} ids by address */
  #ids = new Map();
  /** @type {Map<string, string[]>} the last digests of each server, by id */
  #digests = new Map();
  /** @type {Map<string, Numbers>} */
  #numbers = new Map();
  /** @type {Map<string, number>} since when each server has been gone, by id */
  #goneSince = new Map();
  /** @type {Map<string, number[]>} how long each server took to answer its predecessor, in milliseconds */
  #answers = new Map();
  #streams;
  /** @type {Set<string>} the addresses of the servers whose events arrive */
  #heard = new Set();
  /** @type {boolean | undefined} */
  #isOwnHeard;
  /** Whether the server answers this guest, but has no room for another stream of events. */
  #lacksStream = false;
  /** When the server that the page came from has sent its last event, in milliseconds since 1970. */
  #ownHeardAt = 0;
  /**
   * @type {{ since: number, noticedAt: number } | undefined} when the server that the page came from has sent its last
   *   event, and when the page began to wait for the next one, in milliseconds since 1970; absent while events arrive
   */
  silence;
  /** The address of the page according to its server, if it was opened at another one. */
  #properHref = "";
  /** @type {Promise<void> | undefined} the request for the status that is under way */
  #loading;
  /**
   * The status of the server that the page came from; `undefined` until it has answered. With its ticket, the page can
   * open the event streams of the other servers. A ring without a secret has no tickets.
   *
   * @type {OwnStatus | undefined}
   */
  status;
  /** @type {readonly import("./state.js").State[]} the backups that have failed, or are late */
  alerts = [];
  /** @type {readonly Member[]} */
  members = [];
  /** @type {Map<string, string>} the names of links as they were typed, by the names of their keys */
  labels = new Map();

  /** @param {RingHandlers} handlers */
  constructor(handlers) {
    this.#handlers = handlers;
    this.#streams = new Streams({
      onEvent: (web, type, data) => this.#handleEvent(web, type, data),
      onState: (web, isOpen) => this.#handleState(web, isOpen),
      onSleep: () => this.#handleSleep(),
      onWake: () => this.#handleWake(),
    }, () => this.status?.ticket ?? "");
    setInterval(() => this.loadStatus(), ticketMs);
  }

  /** @param {boolean} value whether the streams stay open while the page is hidden */
  set staysAwake(value) {
    this.#streams.staysAwake = value;
  }

  start() {
    this.#streams.follow([home]);
  }

  /** Listens again after a login: a stream from before has no events about private files. */
  handleLogin() {
    // Reads the files again when the new stream is open.
    this.#isOwnHeard = undefined;
    this.#streams.reopen(home);
  }

  /** Whether the page does not ask the servers, because it is hidden. */
  get isAsleep() {
    return this.#streams.isAsleep;
  }

  /** Whether the events of at least one server arrive. If not, nothing is known about the present. */
  get isHeard() {
    return this.#heard.size > 0;
  }

  /** The id of the server that the page came from; `undefined` until it has sent its list. */
  get ownId() {
    return this.#ids.get(home);
  }

  /**
   * Whether servers of this ring have to know a secret; `undefined` until the server that the page came from has sent
   * its status.
   */
  get hasSecret() {
    return this.status && this.status.ticket !== undefined;
  }

  /** Whether other servers join with an invitation. */
  get takesInvitations() {
    return this.status?.takesInvitations === true;
  }

  /**
   * The address at which the page can connect to every server, if it was opened at another one, such as a proxy: in a
   * ring without a secret, servers accept only pages from the ring's own addresses (CORS). Otherwise empty.
   */
  get properHref() {
    return this.hasSecret === false ? this.#properHref : "";
  }

  /** The live members in the order of the circle. The first one is the server that the page came from. */
  get circle() {
    const live = this.members.filter(isLive);
    const start = Math.max(0, live.findIndex(({ id }) => id === this.ownId));
    return [...live.slice(start), ...live.slice(0, start)];
  }

  /**
   * The latest numbers of a server.
   *
   * @param {string} id
   */
  numbersOf(id) {
    return this.#numbers.get(id);
  }

  /**
   * When a member was gone, in milliseconds since 1970; `undefined` if neither the page nor its server has noticed.
   *
   * @param {string} id
   */
  goneSince(id) {
    const told = this.status?.changes?.findLast((change) => change.id === id);
    const isGone = told?.status === "dead" || told?.status === "left";
    return isGone ? told.at : this.#goneSince.get(id);
  }

  /**
   * How long a server takes to answer another one, in milliseconds (the median of the last answers); `undefined` if it
   * is unknown.
   *
   * @param {string} id
   */
  answerMs(id) {
    const answers = (this.#answers.get(id) ?? []).toSorted((a, b) => a - b);
    return answers[Math.floor(answers.length / 2)];
  }

  /**
   * Whether a server has the same files as the first one in `circle`.
   *
   * @param {string} id
   * @returns {Equality}
   */
  equality(id) {
    const own = this.#digests.get(this.circle[0]?.id ?? "");
    const its = this.#digests.get(id);
    if (own === undefined || its === undefined) return "unknown";
    if (own.some((digest) => its.includes(digest))) return "equal";
    return new Set(own).size > 1 && new Set(its).size > 1 ? "changing" : "differs";
  }

  /**
   * @param {string} web
   * @param {import("./streams.js").EventType} type
   * @param {any} data
   */
  #handleEvent(web, type, data) {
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
      case "check":
        this.#answers.set(data.to, [data.milliseconds, ...this.#answers.get(data.to) ?? []].slice(0, answersMax));
    }
  }

  /**
   * @param {string} web
   * @param {readonly Member[]} list
   */
  #handleList(web, list) {
    this.#lists.set(web, list);
    if (list[0] !== undefined) this.#ids.set(web, list[0].id);
    if (web === home) this.#properHref = properHref(list);
    this.#merge();
    if (web === home) this.#noteOwn(true);
  }

  /**
   * @param {string} web
   * @param {boolean} isOpen
   */
  #handleState(web, isOpen) {
    if (web === home && isOpen && this.#lacksStream) {
      // Reads the files again: the page has missed events.
      [this.#lacksStream, this.#isOwnHeard] = [false, undefined];
    }
    if (isOpen) return;
    if (web === home && (this.status?.isLink ?? true)) this.#askWithoutStream();
    if (web !== home || !this.#lacksStream) this.#handleSilence(web);
  }

  /** Lets the page of a guest work without events, for as long as the server answers. */
  async #askWithoutStream() {
    /** @type {OwnStatus | undefined} */
    const status = await readJson("status.json");
    if (this.#heard.has(home)) return;
    const lackedStream = this.#lacksStream;
    this.#lacksStream = status?.isLink === true;
    if (this.#lacksStream) {
      this.status = status;
      this.#handleList(home, status?.members ?? []);
    } else if (lackedStream) this.#handleSilence(home);
  }

  /** @param {string} web */
  #handleSilence(web) {
    this.#heard.delete(web);
    // Keeps the last remaining list even if its server does not answer, so that the page still shows the servers.
    if (this.#lists.size > 1) this.#lists.delete(web);
    this.#digests.delete(this.#ids.get(web) ?? "");
    this.#numbers.delete(this.#ids.get(web) ?? "");
    this.#merge();
    if (web === home) this.#noteOwn(false);
  }

  /** Discards earlier numbers: rates cannot be calculated across a sleep. */
  #handleSleep() {
    this.#heard.clear();
    this.#numbers.clear();
    this.#digests.clear();
    this.#isOwnHeard = undefined;
  }

  /** Waits for the servers again: until they answer, nothing is known about the present. */
  #handleWake() {
    this.silence = undefined;
    this.#beginSilence();
    this.#merge();
  }

  /**
   * Updates the number of files at once, because the server sends it only once a second.
   *
   * @param {string} id
   * @param {FileChange} change
   */
  #handleFile(id, change) {
    const numbers = this.#numbers.get(id);
    const more = change.record.deleted ? (change.isNew ? 0 : -1) : change.isNew ? 1 : 0;
    const isCounted = stampMillis(change.record.stamp) < (numbers?.clock ?? 0);
    if (numbers !== undefined && !isCounted) {
      this.#numbers.set(id, { ...numbers, files: numbers.files + more });
    }
    this.#handlers.onFile(id, change);
  }

  /**
   * @param {string} id
   * @param {Numbers} numbers
   */
  #handleNumbers(id, numbers) {
    const previous = this.#numbers.get(id);
    const { clock } = numbers;
    this.#numbers.set(id, clock === undefined ? numbers : { ...numbers, aheadMs: clock - Date.now() });
    this.#digests.set(id, [numbers.digest, ...this.#digests.get(id) ?? []].slice(0, digestsMax));
    this.#handlers.onNumbers(id, numbers, previous);
  }

  /** @param {boolean} isHeard whether the server that the page came from sends events */
  #noteOwn(isHeard) {
    if (isHeard === this.#isOwnHeard) return;
    this.#isOwnHeard = isHeard;
    if (isHeard) this.silence = undefined;
    else this.#beginSilence();
    this.#handlers.onOwn(isHeard);
    if (isHeard) this.loadStatus();
  }

  #beginSilence() {
    this.silence ??= { since: this.#ownHeardAt, noticedAt: Date.now() };
    // The answer to an earlier request may never arrive.
    this.#loading = undefined;
  }

  /**
   * Requests the status, which has a new ticket. If the server does not answer, keeps the old status, as its ticket may
   * still be valid. Concurrent calls share one request.
   */
  loadStatus() {
    return this.#loading ??= readJson("status.json").then((status = this.status) => {
      this.#loading = undefined;
      this.status = status;
      this.#merge();
      this.#loadAlerts();
    });
  }

  /** Requests the troubles of backups, if there may be any and this user may know them. */
  async #loadAlerts() {
    const { mirrorDigest, needsLogin, rights } = this.status ?? {};
    if (mirrorDigest === undefined || needsLogin || rights !== undefined) return;
    this.alerts = (await readJson("mirrors.json"))?.alerts ?? this.alerts;
  }

  #merge() {
    const previous = this.members;
    const listed = new Map(this.status?.members?.map((member) => [member.id, member]));
    this.members = mergeLists(this.#lists.values()).map((member) => {
      const { name = member.name, relay } = listed.get(member.id) ?? {};
      return { ...member, ...(name !== undefined && { name }), ...(relay && { relay }) };
    });
    this.#noteGone(previous);
    this.#follow();
    this.#handlers.onMembers(this.members, previous);
  }

  /**
   * @param {readonly Member[]} previous the previous list. If a member was live there and is gone now, it has just
   *   stopped
   */
  #noteGone(previous) {
    const live = new Set(previous.filter(isLive).map(({ id }) => id));
    for (const member of this.members) {
      if (isLive(member)) this.#goneSince.delete(member.id);
      else if (live.has(member.id)) this.#goneSince.set(member.id, Date.now());
    }
  }

  /** Opens streams to all live servers that accept this page, and always to the one that it came from. */
  #follow() {
    const heard = this.status === undefined || this.properHref !== "" ? [] : this.circle;
    // In the network of this browser, another machine may have the address of a hidden server, and would get the ticket.
    const others = heard.flatMap(({ id, web, address }) =>
      web === undefined || id === this.ownId || isHidden(address) ? [] : [new URL(web).href]
    );
    const wanted = [home, ...others];
    for (const web of this.#lists.keys()) {
      if (wanted.includes(web)) continue;
      this.#lists.delete(web);
      this.#heard.delete(web);
    }
    this.#streams.follow(wanted);
  }
}

/**
 * The address of the page at the first of these members. Empty if the page was opened at an address of one of them.
 *
 * @param {readonly Member[]} list
 */
function properHref(list) {
  const isTheirs = list.some(({ web }) => web !== undefined && new URL(web).origin === location.origin);
  const web = list[0]?.web;
  return isTheirs || web === undefined ? "" : ringUrl(web);
}
