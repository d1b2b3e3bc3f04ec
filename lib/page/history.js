/**
 * The history: commands that changed files, and changes of the servers. The server that the page came from stores both,
 * so the history survives a reload of the page.
 */
import { commandKindOf } from "../protocol/records/command_kind.ts";
import { authorOf } from "./authors.js";
import { isLive, shortNames } from "./members.js";
import { readJson } from "./read_json.js";
import { isGuest } from "./rights.js";
import { serverName } from "./state.js";
import { formatCount } from "./units.js";

/**
 * A command as `log.json` has it.
 *
 * @typedef {object} Command
 * @property {string} id empty if the writes were sent without an ID
 * @property {string} [by] the IP address of the client
 * @property {string} [what] the command as users type it, or the name of the program that has written the files
 * @property {string} until when it ended
 * @property {number} put how many files the command has uploaded; `deleted` is how many it has deleted
 * @property {number} deleted
 * @property {readonly string[]} names of the first files
 * @property {string} [folder] the folder that has all its files; absent if only the root has them all
 * @property {number} [pictures] how many of the uploaded files are pictures
 */

/**
 * One entry of the history: an action of a user, or an event.
 *
 * @typedef {object} Deed
 * @property {number} at milliseconds since 1970
 * @property {"files" | "servers"} kind
 * @property {string} text one sentence, without its full stop
 * @property {string} [by] the user or client that has done it
 * @property {string} more details
 * @property {readonly string[]} [names] of the first files that were put or deleted
 * @property {"good" | "bad" | "plain"} tone
 * @property {string} icon its name
 * @property {string} [undo] the ID of the command, if it can be undone
 * @property {boolean} [isUndone]
 * @property {boolean} [isDeletion] whether files were deleted, and none put
 * @property {boolean} [isDeploy] whether a folder was made live as a whole
 */

/**
 * How long to collect changes before the history is requested again: at least `collectMsMin`, in milliseconds, and at
 * least `collectFactor` times as long as the last request has taken.
 */
const collectMsMin = 1500;
const collectFactor = 10;

/** Changes of several servers within this time are one entry, in milliseconds. */
const togetherMs = 10_000;

/** The most names of files in an entry. */
const namedMax = 3;

/** The history of one server as sentences. */
export class History {
  #ring;
  #onChange;
  /** @type {Command[]} the newest first */
  #commands = [];
  /** The cursor for the next page of older commands; empty if there are none. */
  #next = "";
  /** The time since which the server has all older versions, in milliseconds since 1970; 0 if it is unknown. */
  keptFrom = 0;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #loading;
  #collectMs = collectMsMin;
  /** When the request for `#commands` was sent. The answer to an earlier request may arrive later. */
  #askedAt = 0;

  /**
   * @param {import("./ring.js").Ring} ring
   * @param {() => void} onChange
   */
  constructor(ring, onChange) {
    this.#ring = ring;
    this.#onChange = onChange;
  }

  /** All entries that were read, the newest first. */
  get deeds() {
    const { status, members } = this.#ring;
    const canUndo = status?.undoBytes !== undefined && !this.isReader;
    const names = shortNames(members);
    return [
      ...describeCommands(this.#commands, canUndo).map((deed) =>
        deed.by === undefined ? deed : { ...deed, by: authorOf(deed.by, this.#ring) }
      ),
      ...describeChanges(status?.changes ?? [], names),
    ].sort((a, b) => b.at - a.at);
  }

  /** Whether this user may not read the log of commands. */
  get isReader() {
    const { status } = this.#ring;
    return status?.needsLogin === true || isGuest(status);
  }

  /** Whether the server has older commands that were not read yet. */
  get hasMore() {
    return this.#next !== "";
  }

  /** Requests the newest commands after a delay, once for all changes until then. */
  refresh() {
    this.#loading ??= setTimeout(() => this.load(), this.#collectMs);
  }

  async load() {
    clearTimeout(this.#loading);
    this.#loading = undefined;
    await this.#ring.loadStatus();
    // The server sends the log only to users who may write.
    if (this.#ring.status === undefined || this.isReader) return this.#onChange();
    const startedAt = performance.now();
    const page = await readLog();
    this.#collectMs = Math.max(collectMsMin, collectFactor * (performance.now() - startedAt));
    if (page !== undefined && startedAt >= this.#askedAt) {
      this.#askedAt = startedAt;
      this.#commands = page.commands;
      this.#next = page.next ?? "";
      this.keptFrom = Date.parse(page.keptFrom);
    }
    this.#onChange();
    await this.#loadLabels();
  }

  /** Asks for the names of links as they were typed, if the log has a name that is new. */
  async #loadLabels() {
    const { labels, hasSecret, status } = this.#ring;
    const names = this.#commands.flatMap(({ by = "" }) => labels.has(by) || !/^[a-z][\w-]*$/i.test(by) ? [] : [by]);
    if (names.length === 0 || !hasSecret || status?.user !== undefined) return;
    for (const name of names) labels.set(name, name);
    const { shares = [], ended = [], expired = [] } = await readJson("shares.json") ?? {};
    for (const { name, label = name } of [...shares, ...ended, ...expired]) labels.set(name, label);
    this.#onChange();
  }

  async loadMore() {
    const page = await readLog(this.#next);
    if (page === undefined) return;
    this.#commands.push(...page.commands);
    this.#next = page.next ?? "";
    this.#onChange();
  }
}

/**
 * @param {string} [before] the cursor of a page of older commands; absent for the newest ones
 * @returns {Promise<{ commands: Command[], next?: string, keptFrom: string } | undefined>}
 */
function readLog(before) {
  return readJson(before === undefined ? "log.json" : `log.json?before=${before}`);
}

/**
 * @param {readonly Command[]} commands the newest first
 * @param {boolean} canUndo
 * @returns {Deed[]}
 */
export function describeCommands(commands, canUndo) {
  /** @type {Set<string>} */
  const undone = new Set();
  return commands.map((command) => {
    const { id, by, until, put, deleted, names } = command;
    const kind = commandKindOf(command);
    const target = kind.type === "undo" ? kind.id : "";
    const isUndone = undone.has(id);
    // An undo has no effect if it was undone itself.
    if (target !== "" && !isUndone) undone.add(target);
    const count = put + deleted;
    const rest = count > Math.min(names.length, namedMax) ? " …" : "";
    const isPurge = kind.type === "purge";
    return {
      at: Date.parse(until),
      kind: "files",
      text: target === "" ? describeDeed(command) : `undid a change: ${describeDeed(command)}`,
      ...(by === undefined ? {} : { by }),
      names: [...new Set(names)].slice(0, namedMax),
      more: rest,
      tone: "plain",
      icon: target !== "" ? "back" : put === 0 && deleted > 0 ? "bin" : "up",
      ...(canUndo && id !== "" && !isUndone && !isPurge ? { undo: id } : {}),
      isUndone,
      ...(kind.type === "deploy" ? { isDeploy: true } : {}),
      ...(put === 0 && deleted > 0 ? { isDeletion: true } : {}),
    };
  });
}

/**
 * For example `added 40 photos to holiday/`.
 *
 * @param {Command} command
 */
function describeDeed({ put, deleted, names, folder, pictures }) {
  const [first = ""] = names;
  if (put + deleted === 1) return `${put === 1 ? "added" : "deleted"} ${first || "a file"}`;
  const place = folder === undefined ? "" : ` ${deleted === 0 ? "to" : "in"} ${folder}`;
  const deeds = [
    ...(put === 0 ? [] : [`added ${formatCount(put, pictures === put ? "photo" : "file")}`]),
    ...(deleted === 0 ? [] : [`deleted ${formatCount(deleted, "file")}`]),
  ];
  return `${deeds.join(" and ")}${place}`;
}

/**
 * @param {readonly import("./ring.js").MemberChange[]} changes the oldest first
 * @param {ReadonlyMap<string, string>} names the short names by id
 * @returns {Deed[]}
 */
export function describeChanges(changes, names) {
  /** @type {Set<string>} */
  const gone = new Set();
  /** @type {{ at: number, what: string, servers: Set<string> }[]} */
  const groups = [];
  for (const { at, id, address, status, full } of changes) {
    const isBack = gone.has(id);
    if (isLive({ status })) gone.delete(id);
    else gone.add(id);
    const what = full ? "full" : status === "joining" && isBack ? "back" : status;
    const group = groups.findLast((group) => group.what === what && at - group.at < togetherMs);
    const name = names.get(id) ?? address;
    // Adds a server only once, as it may change several times, for example during a restart.
    if (group !== undefined) group.servers.add(name);
    else groups.push({ at, what, servers: new Set([name]) });
  }
  return groups.flatMap(({ at, what, servers: names }) => {
    const [text, tone, more] = changeWords[/** @type {keyof typeof changeWords} */ (what)] ?? [];
    if (text === undefined || tone === undefined) return [];
    const servers = [...names];
    const [only = "", ...others] = servers;
    const who = others.length === 0 ? serverName(only) : `${servers.length} servers`;
    const all = others.length === 0 ? "" : servers.slice(0, 2 * namedMax).join(", ");
    return [{
      at,
      kind: "servers",
      text: `${who} ${text}`,
      tone,
      icon: tone === "bad" ? "close" : "ring",
      more: all || more || "",
    }];
  });
}

/** @type {Record<string, readonly [text: string, tone: Deed["tone"], more: string]>} */
const changeWords = {
  joining: ["joined", "good", "and fetches every file"],
  back: ["came back", "good", "and fetches what was missed"],
  alive: ["caught up", "good", "with every file"],
  dead: ["stopped answering", "bad", "the others go on"],
  left: ["left the ring", "plain", "as somebody has wanted"],
  full: ["ran out of room", "bad", "and takes no new files"],
};
