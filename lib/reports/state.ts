/**
 * Describes the state of the ring in a sentence, with its meaning and what to do. This is a pure function of the facts
 * from the servers.
 *
 * The rules are sorted from the worst state to the best, and the first one that applies decides. Three tones make the
 * sentence more prominent: `late` if something needs attention, `warn` if a server is gone, and `alarm` if at least
 * half of the ring is gone.
 */
import { capitalize, formatCount, formatMoment, formatPast, formatSize } from "./units.ts";

/** A text, a heading, a command, a link, or a button. */
export type Part =
  | string
  | { strong: string }
  | { code: string }
  | { command: string }
  | { href: string; text: string }
  | { action: "save"; text: string };

/** Whether two servers have the same files, as far as the page knows. */
export type Equality = "equal" | "differs" | "changing" | "unknown";

/** The known facts about one server. */
export interface ServerFacts {
  /** The shortest name that distinguishes it from the others. */
  name: string;
  address: string;
  /** Whether the page came from it. */
  isOwn: boolean;
  state: "alive" | "joining" | "full" | "slow" | "dead" | "left";
  /** Whether it has the same files as the one that the page came from. */
  equality: Equality;
  /** When it has stopped or left, in milliseconds since 1970. */
  since?: number;
  /** The address of its page. */
  href?: string;
  /** How much of the files it has, from 0 to 1, while it is joining. */
  share?: number;
  /** How long it takes to answer another server. */
  answerMs?: number;
}

export interface RingFacts {
  /** In the order of the circle; none before a server has answered. */
  servers: readonly ServerFacts[];
  /** The number of files; absent until a server has sent it. */
  files?: number;
  bytes?: number;
  /** How many files this page is uploading. */
  uploads?: number;
  /** The time since which the server that the page came from has sent nothing, in milliseconds since 1970. */
  silentSince?: number;
  /** The command that adds a server. */
  joinCommand?: string;
  /** Whether this user cannot change anything. */
  isReader?: boolean;
  /** Whether this user has a link or a key for some folders only. */
  isGuest?: boolean;
  /** Whether the status has not arrived yet, which says who this user is. */
  lacksStatus?: boolean;
  /** The time, the folder and its number of files, if the list shows the past. */
  past?: { at: number; folder: string; files?: number };
  /** The backups that have failed, or are late. */
  alerts?: readonly State[];
  /** Milliseconds since 1970. */
  now?: number;
}

export interface State {
  tone: "calm" | "past" | "late" | "warn" | "alarm";
  /** The sentence. */
  title: string;
  /** The meaning of the sentence. */
  why: Part[];
  /** The things to do, in this order. */
  steps?: Part[][];
  /** Links to pages that help. */
  links?: { href: string; text: string }[];
  /** The command that helps. */
  command?: string;
  /** The kind and the key of the problem that it is about, for programs. */
  kind?: string;
  key?: string;
}

/** The route of the page to the command that adds a server. */
export const addRoute = "#/servers/add";

/** The most servers that are named, or offered as links. */
const namedMax = 3;

/** The command that starts a server that was installed as a service. */
export const startCommand = "sudo systemctl start ring";

export function describeState(facts: RingFacts): State {
  const { servers } = facts;
  const members = servers.filter(({ state }) => state !== "left");
  const silent = members.filter(({ state }) => state === "dead");
  const live = members.filter(({ state }) => state !== "dead");
  // Guests get a list with one server, however many there are.
  const mayBeGuest = members.length === 1 && facts.lacksStatus && facts.silentSince === undefined;
  if (members.length === 0 || mayBeGuest) {
    return { tone: "calm", title: "Asking the servers…", why: [] };
  }
  if (facts.isGuest) return describeForGuest(facts);
  if (facts.silentSince !== undefined) return describeOwnGone(facts, live);
  if (silent.length > 1 && silent.length * 2 >= members.length) {
    return describeMostGone(facts, { live, silent });
  }
  if (silent.length > 0) return describeSilent(facts, { live, silent });
  if (facts.past !== undefined) return describePast(facts.past, facts.now);
  const full = live.filter(({ state }) => state === "full");
  if (full.length > 0) return describeFull({ full, live });
  if (facts.alerts?.[0] !== undefined) return facts.alerts[0];
  const [slow] = live.filter(({ state }) => state === "slow");
  if (slow !== undefined) return describeSlow(slow, live);
  if (members.length === 1 && members[0]?.state === "alive") return describeAlone(facts);
  const joining = live.filter(({ state }) => state === "joining");
  if (joining.length > 0) return describeJoining(joining, live.length);
  return describeCalm(facts, members);
}

/** Guests cannot repair servers: they only learn whether their page works. */
function describeForGuest({ silentSince }: RingFacts): State {
  if (silentSince === undefined) return { tone: "calm", title: "Shared with you", why: [] };
  const why = ["Is this device online? If it is, the link has ended, or the server is off."];
  return { tone: "warn", title: "These files cannot be reached now", why };
}

/**
 * The server that the page came from does not answer. The page continues with the events of the others, if any arrive.
 */
function describeOwnGone({ servers, silentSince = 0, now }: RingFacts, live: readonly ServerFacts[]): State {
  const own = servers.find(({ isOwn }) => isOwn);
  const others = live.filter(({ isOwn }) => !isOwn);
  const links = servers.flatMap(({ name, href, isOwn }) =>
    href === undefined || isOwn ? [] : [{ href, text: `Open ${serverName(name)}` }]
  );
  const seen = `What you see below is from ${formatMoment(silentSince, now)}.`;
  if (others.length === 0 && links.length === 0) {
    return {
      tone: "warn",
      title: "No server answers",
      why: [`${seen} Is this device online? If it is, start ring on the servers:`],
      command: startCommand,
    };
  }
  const name = own === undefined ? "This server" : serverName(own.name);
  const more = others.length === 0
    ? `${seen} Another server may answer:`
    : `The ring goes on: ${theOthers(others.length)} every file. ${seen} Continue at another server:`;
  return {
    tone: "warn",
    title: `${name} does not answer, and this page came from it`,
    why: [more],
    links: links.slice(0, namedMax),
  };
}

function describeMostGone(
  { now }: RingFacts,
  { live, silent }: { live: readonly ServerFacts[]; silent: readonly ServerFacts[] },
): State {
  const total = live.length + silent.length;
  const since = commonSince(silent, now);
  const [only, ...others] = live;
  const left = only !== undefined && others.length === 0
    ? `${serverName(only.name)} still has every file and serves visitors, but it is the only copy that can be reached.`
    : `The other ${live.length} still have every file and serve visitors.`;
  return {
    tone: "alarm",
    title: `${live.length} of ${total} servers ${live.length === 1 ? "answers" : "answer"}`,
    why: [`${silent.length} are silent${since}. ${left}`],
    steps: [
      [{ strong: "Save a copy now" }, "All files, as one archive on this computer.", {
        action: "save",
        text: "Download all",
      }],
      [
        { strong: "Find what they share" },
        "They probably have one common cause: check the network, the power and the provider’s account.",
        { href: "#/servers", text: `See the ${silent.length} servers` },
      ],
      [{ strong: "Start them again" }, "Type this on each of them. They fetch the files that they have missed.", {
        command: startCommand,
      }],
    ],
  };
}

function describePast({ at, folder, files }: NonNullable<RingFacts["past"]>, now?: number): State {
  const place = folder === "" ? "" : ` in ${folder}`;
  const count = files === undefined ? "" : `${formatCount(files, "file")}${place} then. `;
  return {
    tone: "past",
    title: `As it was ${formatPast(at, now)}`,
    why: [`${count}You are looking at the past; visitors see the current files.`],
  };
}

export type Named = Pick<ServerFacts, "name" | "since">;

/** Some servers do not answer. At most `namesMax` of them are named. */
export function describeSilent(
  { now, namesMax }: { now?: number | undefined; namesMax?: number },
  { live, silent }: { live: readonly Named[]; silent: readonly Named[] },
): State {
  const [first, ...more] = silent;
  const since = commonSince(silent, now);
  const isOne = more.length === 0;
  const title = isOne && first !== undefined
    ? `${serverName(first.name)} ${since === "" ? "does not answer" : `has not answered${since}`}`
    : `${silent.length} of ${live.length + silent.length} servers do not answer`;
  const who = isOne ? "" : `${nameAll(silent, namesMax)}${since}. `;
  return {
    tone: "warn",
    title,
    why: [
      `${who}${capitalize(theOthers(live.length))} every file and ${
        live.length === 1 ? "goes" : "go"
      } on; visitors notice nothing. When ${isOne ? "it is" : "they are"} back, ${
        isOne ? "it catches" : "they catch"
      } up by ${isOne ? "itself" : "themselves"}.`,
    ],
    steps: [
      isOne
        ? ["Is the machine on, and does it have a network?"]
        : ["Are the machines on? Do they share a rack, a switch or a provider?"],
      ["Start ring there: ", { code: startCommand }, ". It fetches what it has missed."],
      ["Gone for good? ", { href: "#/servers", text: "Forget it, and add another server" }, "."],
    ],
  };
}

/** Some of the live servers have no room. At most `namesMax` of them are named. */
export function describeFull(
  { full, live, namesMax }: { full: readonly Named[]; live: readonly Named[]; namesMax?: number },
): State {
  const isOne = full.length === 1;
  const left = live.length - full.length;
  const none = live.length === 1 ? "There is no other server" : "No server has room";
  return {
    tone: "late",
    title: `${nameAll(full, namesMax)} ${isOne ? "is full, and takes" : "are full, and take"} no new files`,
    why: [
      left === 0
        ? `${none}: nothing can be uploaded until there is room.`
        : `New files are on ${formatCount(left, "server")} instead of ${live.length} until there is room.`,
    ],
    steps: [
      ["Free room on that disk, or let ring use more of it: ", { code: "--max-bytes 80GB" }],
      ["Or delete what nobody needs: new files then take its room."],
      ["It catches up by itself as soon as there is room."],
    ],
  };
}

function describeSlow({ name, answerMs = 0 }: ServerFacts, live: readonly ServerFacts[]): State {
  const rest = live.flatMap(({ state, answerMs }) => state === "slow" || answerMs === undefined ? [] : [answerMs]);
  const others = rest.length === 0 ? "" : `, the others in ${formatMs(Math.max(...rest))}`;
  return {
    tone: "late",
    title: `${serverName(name)} is slow`,
    why: [`It answers in ${formatMs(answerMs)}${others}. Every upload waits for it; reading does not.`],
    steps: [
      ["See what else runs there: ", { code: "top" }, ", ", { code: "iostat -x 5" }],
      ["If it stays slow, ", { href: "#/servers", text: "let it leave the ring" }, "."],
    ],
  };
}

function describeAlone({ joinCommand }: RingFacts): State {
  const risk = "If this machine stops, so does everything on it.";
  return {
    tone: "late",
    title: "1 server, and no second copy",
    ...(joinCommand === undefined
      ? { why: [risk], links: [{ href: addRoute, text: "Invite another server" }] }
      : { why: [`${risk} One line on another machine changes that:`], command: joinCommand }),
  };
}

/** @param count of live servers */
function describeJoining(joining: readonly ServerFacts[], count: number): State {
  const [first] = joining;
  const share = first?.share === undefined ? "" : ` has ${Math.floor(first.share * 100)} % of the files`;
  const progress = joining.length > 1 || first === undefined || share === ""
    ? `${nameAll(joining)} fetch${joining.length === 1 ? "es" : ""} every file.`
    : `${serverName(first.name)}${share}.`;
  return {
    tone: "calm",
    title: `${count} servers, ${joining.length === 1 ? "one" : joining.length} of them catching up`,
    why: [`${progress} You can use everything in the meantime.`],
  };
}

/** @param members all alive */
function describeCalm(
  { servers, files, bytes, uploads = 0, isReader, now }: RingFacts,
  members: readonly ServerFacts[],
): State {
  const count = `${members.length} of ${formatCount(members.length, "server")}`;
  const found = new Set(members.map(({ equality }) => equality));
  const isEqual = !found.has("differs") && !found.has("changing") && !found.has("unknown");
  const size = bytes === undefined ? "" : `, ${formatSize(bytes)}`;
  const stored = files === undefined ? "" : `${formatCount(files, "file")}${size}`;
  const left = servers.flatMap(({ state, name, since }) =>
    state !== "left"
      ? []
      : [`${serverName(name)} has left${since === undefined ? "" : ` (${formatMoment(since, now)})`}`]
  ).slice(0, namedMax);
  const because = (...sentences: (string)[]) => ({
    tone: "calm" as const,
    why: [
      [...sentences, ...left, ...(isReader ? ["You can look and download; log in to change files"] : [])].filter((
        text,
      ) => text !== "").map((text) => `${text}.`).join(" "),
    ],
  });
  if (uploads > 0 || found.has("changing")) {
    const title = `Copying files to ${members.length === 2 ? "both" : `all ${members.length}`} servers`;
    return { title, ...because(`Each file is safe as soon as it is on all ${members.length}`) };
  }
  if (files === 0 && isEqual) {
    return { title: `${everyServer(members.length)} ready`, ...because("No files") };
  }
  if (found.has("differs")) {
    const title = `${count}, not yet equal`;
    return { title, ...because(stored, "They fetch from each other what they lack") };
  }
  if (!isEqual) return { title: `${count}`, ...because(stored) };
  return { title: `${everyServer(members.length)} up to date`, ...because(stored && `${stored}, the same on each`) };
}

/** The beginning of a sentence about every server, with its verb. */
export function everyServer(count: number): string {
  if (count === 1) return "The server is";
  return count === 2 ? "Both servers are" : `All ${count} servers are`;
}

/** The name of a server within a sentence. If the name is only a port, "Server" comes before it. */
export function serverName(name: string): string {
  return /^\d+$/.test(name) ? `Server ${name}` : name;
}

export function nameAll(servers: readonly Named[], max: number = namedMax): string {
  const names = servers.slice(0, max).map(({ name }) => name);
  const rest = servers.length - names.length;
  if (rest > 0) return `${names.join(", ")} and ${rest} more`;
  const last = names.pop() ?? "";
  return names.length === 0 ? serverName(last) : `${names.join(", ")} and ${last}`;
}

/** When the servers became silent, if this is known, and is the same minute for all of them. */
export function commonSince(servers: readonly Named[], now?: number): string {
  const moments = new Set(servers.map(({ since }) => since === undefined ? "" : formatMoment(since, now)));
  const [moment] = moments;
  return moments.size === 1 && moment ? ` since ${moment}` : "";
}

function theOthers(count: number): string {
  return count === 1 ? "the other one has" : `the other ${count} have`;
}

export function formatMs(ms: number): string {
  return `${ms < 10 ? Math.max(0.1, ms).toFixed(1) : Math.round(ms)} ms`;
}
