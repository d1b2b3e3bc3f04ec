/**
 * The history: commands that changed files, and changes of the servers. The server that the page came from stores both,
 * so the history survives a reload of the page.
 */
import type { Command, MemberChange, Replies, Share, Sharing } from "../../protocol/http_replies.ts";
import { bringsBack, commandKindOf } from "../../protocol/records/command_kind.ts";
import { folderAbove } from "../../protocol/records/name.ts";
import { countText } from "../../runtime/counts.ts";
import { placeOf } from "../files/link_counts.ts";
import { authorOf } from "./authors.ts";
import { isLive, shortNames } from "../../status/members.ts";
import { readJson } from "../read_json.ts";
import { isGuest } from "../login/rights.ts";
import type { Ring } from "../servers/ring.ts";
import { serverName } from "../../status/state.ts";
import { localAddressOf } from "../servers/local_address.ts";

type Deploy = Pick<Replies["deploys.json"]["deploys"][number], "folder" | "label">;

/** The numbers of files that one or more commands have changed. Each file counts once for a command. */
export interface Tally {
  added: number;
  /** How many of the added files are pictures. */
  pictures: number;
  /** The files that have got another content. */
  changed: number;
  restored: number;
  deleted: number;
  moved: number;
  /** The folder that has them all. */
  folder: string;
}

/** One entry of the history: an action of a user, or an event. */
export interface Deed {
  /** Milliseconds since 1970. */
  at: number;
  kind: "files" | "sharing" | "servers";
  /** One sentence, without its full stop. */
  text: string;
  /** The user or client that has done it. */
  by?: string;
  /** Details. */
  more: string;
  /** Of the first files that were put or deleted. */
  names?: readonly string[];
  /** Absent for an undo. */
  tally?: Tally;
  /** A time at which the ring had all these `names`, as in ISO 8601; absent if none is known. */
  existedAt?: string;
  tone: "good" | "bad" | "plain";
  /** Its name. */
  icon: string;
  /** The ID of the command, if it can be undone. */
  undo?: string;
  isUndone?: boolean;
  /** Whether files were deleted, and none put. */
  isDeletion?: boolean;
  isDeploy?: boolean;
}

/**
 * How long to collect changes before the history is requested again: at least `collectMsMin`, in milliseconds, and at
 * least `collectFactor` times as long as the last request has taken.
 */
const collectMsMin = 1500;
const collectFactor = 10;

/** Changes of several servers within this time are one entry, in milliseconds. */
const togetherMs = 10_000;

/** The most names of files in an entry. */
export const namedMax = 3;

/** The history of one server as sentences. */
export class History {
  #ring;
  #onChange;
  /** The newest first. */
  #commands: Command[] = [];
  #sharing: Sharing = {};
  /** The newest deploys, by the IDs of their commands. A `ring sync` of a private folder is none. */
  #deploys = new Map<string, Deploy>();
  /** The cursor for the next page of older commands; empty if there are none. */
  #next = "";
  /** The time since which the server has all older versions, in milliseconds since 1970; 0 if it is unknown. */
  keptFrom = 0;
  #loading: ReturnType<typeof setTimeout> | undefined;
  #collectMs = collectMsMin;
  /** When the request for `#commands` was sent. The answer to an earlier request may arrive later. */
  #askedAt = 0;

  constructor(ring: Ring, onChange: () => void) {
    this.#ring = ring;
    this.#onChange = onChange;
  }

  /** All entries that were read, the newest first. */
  get deeds(): Deed[] {
    const { status, members } = this.#ring;
    const canUndo = status?.undoBytes !== undefined && !this.isReader;
    const names = shortNames(members);
    // Older ones follow with the next page of commands.
    const from = this.hasMore ? Date.parse(this.#commands.at(-1)?.until ?? "") : 0;
    const sharing = this.isReader
      ? []
      : describeSharing(this.#sharing, this.#ring.labels).filter(({ at }) => at >= from);
    const commands = this.#commands.map((command) => (
      { ...command, by: authorOf(command, this.#ring), deploy: this.#deploys.get(command.id) }
    ));
    return [...describeCommands(commands, canUndo), ...sharing, ...describeChanges(status?.changes ?? [], names)]
      .sort((a, b) => b.at - a.at);
  }

  /** Whether this user may not read the log of commands. */
  get isReader(): boolean {
    const { status } = this.#ring;
    return status?.needsLogin === true || isGuest(status);
  }

  /** Whether the server has older commands that were not read yet. */
  get hasMore(): boolean {
    return this.#next !== "";
  }

  /** Requests the newest commands after a delay, once for all changes until then. */
  refresh(): void {
    this.#loading ??= setTimeout(() => this.load(), this.#collectMs);
  }

  async load(): Promise<void> {
    clearTimeout(this.#loading);
    this.#loading = undefined;
    await this.#ring.loadStatus();
    // The server sends the log only to users who may write.
    if (this.#ring.status === undefined || this.isReader) return this.#onChange();
    const startedAt = performance.now();
    const page = await readJson("log.json");
    this.#collectMs = Math.max(collectMsMin, collectFactor * (performance.now() - startedAt));
    await this.#loadDeploys(page?.commands ?? []);
    if (page !== undefined && startedAt >= this.#askedAt) {
      this.#askedAt = startedAt;
      this.#commands = [...page.commands];
      this.#next = page.next ?? "";
      this.keptFrom = Date.parse(page.keptFrom);
    }
    this.#onChange();
    await this.#loadSharing();
  }

  /** Asks which of these commands are deploys. */
  async #loadDeploys(commands: readonly Command[]): Promise<void> {
    if (!commands.some((command) => commandKindOf(command).type === "deploy" && !this.#deploys.has(command.id))) return;
    for (const deploy of (await readJson("deploys.json"))?.deploys ?? []) this.#deploys.set(deploy.id, deploy);
  }

  /** Asks for the links and the changes of readers, which the log lacks. Only the owner may. */
  async #loadSharing(): Promise<void> {
    const { labels, hasSecret, status } = this.#ring;
    if (!hasSecret || status?.user !== undefined) return;
    const sharing = this.#sharing = await readJson("shares.json", { readers: "" }) ?? this.#sharing;
    for (const { name, label = name } of linksIn(sharing)) labels.set(name, label);
    this.#onChange();
  }

  async loadMore(): Promise<void> {
    const page = await readJson("log.json", { before: this.#next });
    if (page === undefined) return;
    await this.#loadDeploys(page.commands);
    this.#commands.push(...page.commands);
    this.#next = page.next ?? "";
    this.#onChange();
  }
}

/** @param commands the newest first */
export function describeCommands(
  commands: readonly (Command & { deploy?: Deploy | undefined })[],
  canUndo: boolean,
): Deed[] {
  const undone = new Set<string>();
  const deployIds = new Set(commands.flatMap(({ id, deploy }) => deploy === undefined ? [] : [id]));
  return commands.map((command) => {
    const { id, by, until, from, put, deleted, names, folder = "", pictures = 0, replaced = 0, deploy } = command;
    const kind = commandKindOf(command);
    const target = kind.type === "undo" ? kind.id : "";
    const isUndone = undone.has(id);
    // An undo has no effect if it was undone itself.
    if (target !== "" && !isUndone) undone.add(target);
    const count = put + deleted;
    const rest = count > Math.min(names.length, namedMax) ? " …" : "";
    // A stored command may lack the fact `moved`.
    const { moved = kind.type === "move" ? Math.min(put, deleted) : 0 } = command;
    const written = Math.max(0, put - moved);
    const changed = bringsBack(command) ? 0 : Math.min(replaced, written);
    const added = bringsBack(command) ? 0 : written - changed;
    const tally = {
      added,
      pictures: pictures === put ? added : 0,
      changed,
      restored: written - added - changed,
      deleted: Math.max(0, deleted - moved),
      moved,
      folder,
    };
    const isMove = moved > 0 && written + tally.deleted === 0;
    const isPurge = kind.type === "purge";
    const text = isMove
      ? describeMove({ ...command, moved })
      : count === 0
      ? describeFolders(command)
      : count === 1
      ? `${added === 1 ? "added" : changed === 1 ? "changed" : put === 1 ? "restored" : "deleted"} ${
        names[0] ?? "a file"
      }`
      : describeTally(tally);
    const existedAt = deleted === 0 ? until : put === 0 ? new Date(Date.parse(from) - 1).toISOString() : "";
    return {
      at: Date.parse(until),
      kind: "files",
      ...(target !== ""
        ? { text: `undid a ${deployIds.has(target) ? "deploy" : "change"}: ${text}` }
        : deploy === undefined
        ? { text, tally }
        : { text: `${describeDeploy(deploy)}: ${text}`, isDeploy: true }),
      ...(existedAt !== "" && canUndo && !isPurge && { existedAt }),
      ...(by === undefined ? {} : { by }),
      names: isMove ? [] : [...new Set(names)].slice(0, namedMax),
      more: isMove ? "" : rest,
      tone: "plain",
      icon: target !== "" ? "back" : isMove || count === 0 ? "folder" : put === 0 && deleted > 0 ? "bin" : "up",
      ...(canUndo && id !== "" && !isUndone && !isPurge ? { undo: id } : {}),
      isUndone,
      ...(put === 0 && deleted > 0 ? { isDeletion: true } : {}),
    };
  });
}

/** For example `deployed www/ as "v2"`. */
function describeDeploy({ folder, label }: Deploy): string {
  return `deployed ${folder || "the site"}${label === undefined ? "" : ` as "${label}"`}`;
}

/** For example `moved trip/ to 2024/trip/`. */
function describeMove({ moved, move, ...command }: Command & { moved: number }): string {
  const count = countText(moved, "file");
  if (move?.files === moved) {
    return `moved ${moved === 1 ? "" : `${count} from `}${move.from || "/"} to ${move.to || "/"}`;
  }
  const kind = commandKindOf(command);
  if (kind.type !== "move" || kind.to === undefined) return `moved ${count}`;
  return kind.hasMore ? `moved ${kind.from} … to ${folderAbove(kind.to) || "/"}` : `moved ${kind.from} to ${kind.to}`;
}

/** For example `made the folder trip/`, for a command that has changed no file. */
function describeFolders({ madeFolders = [], removedFolders = [], ...command }: Command): string {
  const [made, removed] = [madeFolders, removedFolders].map((names) =>
    `the folder${names.length === 1 ? "" : "s"} ${names.join(", ")}`
  );
  if (removedFolders.length === 0) return madeFolders.length === 0 ? "changed a folder" : `made ${made}`;
  if (madeFolders.length === 0) return `deleted ${removed}`;
  const isMove = ["move", "undo"].includes(commandKindOf(command).type);
  return isMove ? `moved ${removed} to ${madeFolders.join(", ")}` : `made ${made} and deleted ${removed}`;
}

/** For example `added 40 photos to holiday/`. */
export function describeTally({ added, pictures, changed, restored, deleted, moved, folder }: Tally): string {
  const place = folder === "" ? "" : ` ${changed + restored + deleted + moved === 0 ? "to" : "in"} ${folder}`;
  const deeds = Object.entries({ added, changed, restored, moved, deleted }).filter(([, count]) => count > 0)
    .map(([verb, count]) => `${verb} ${countText(count, verb === "added" && pictures === added ? "photo" : "file")}`);
  return new Intl.ListFormat("en-GB").format(deeds) + place;
}

/**
 * @param changes the oldest first
 * @param names the short names by id
 */
export function describeChanges(changes: readonly MemberChange[], names: ReadonlyMap<string, string>): Deed[] {
  const gone = new Set<string>();
  const groups: { at: number; what: string; servers: Set<string> }[] = [];
  for (const { at, id, address, status, full, isWithoutOthers } of changes) {
    const isBack = gone.has(id);
    if (isLive({ status }) || status === "forgotten") gone.delete(id);
    else gone.add(id);
    const what = full ? "full" : status === "joining" && isBack ? "back" : isWithoutOthers ? "alone" : status;
    const group = groups.findLast((group) => group.what === what && at - group.at < togetherMs);
    const name = names.get(id) ?? localAddressOf(address);
    // Adds a server only once, as it may change several times, for example during a restart.
    if (group !== undefined) group.servers.add(name);
    else groups.push({ at, what, servers: new Set([name]) });
  }
  return groups.flatMap(({ at, what, servers: names }) => {
    const [text, tone, more] = changeWords[what as keyof typeof changeWords] ?? [];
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

const changeWords: Record<string, readonly [text: string, tone: Deed["tone"], more: string]> = {
  joining: ["joined", "good", "and fetches every file"],
  back: ["came back", "good", "and fetches what was missed"],
  alive: ["caught up", "good", "with the other servers"],
  alone: ["is ready", "plain", "without the servers that are off"],
  dead: ["stopped answering", "bad", "the others go on"],
  left: ["left the ring", "plain", "on request"],
  full: ["ran out of disk space", "bad", "and takes no new files"],
};

/** All links and keys that were not revoked by hand. */
function linksIn({ shares = [], ended = [], expired = [] }: Sharing): Share[] {
  return [...shares, ...ended, ...expired];
}

/** The entries about links, and about who can read a folder. `labels` has the names of links as they were typed. */
function describeSharing(sharing: Sharing, labels: ReadonlyMap<string, string>): Deed[] {
  const { removed = [], readers = [] } = sharing;
  const deed = (at: number, text: string, icon = "share"): Deed => ({
    at,
    kind: "sharing",
    text,
    more: "",
    tone: "plain",
    icon,
  });
  return [
    ...linksIn(sharing).flatMap((share) => {
      const { name, label = name, isLink, made, lost, given } = share;
      const text = isLink
        ? `A link ${given ? "" : `to ${placeOf(share) || "all files"} `}was made for ${label}`
        : `The key ${name} was made`;
      return [
        made && deed(made, text),
        given && deed(given, `The link for ${label} was given ${placeOf(share)}`),
        lost && deed(lost, `The link for ${label} has lost ${placeOf(share)}`, "close"),
      ].flatMap((one) => one || []);
    }),
    ...removed.map(({ name, at }) => deed(at, `The share with ${labels.get(name) ?? name} was revoked`, "close")),
    ...readers.map(({ folder, isPrivate, at }) =>
      deed(at, `${folder || "The ring"} was made ${isPrivate ? "private" : "public"}`, isPrivate ? "lock" : "out")
    ),
  ];
}
