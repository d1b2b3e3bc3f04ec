/**
 * The sentence at the top of the page, with its meaning and what to do. Whether the files are safe comes only from the
 * health (`health.ts`). The other sentences say what the page observes.
 *
 * The rules are sorted from the worst state to the best, and the first one that applies decides. Three tones make the
 * sentence more prominent: `late` if something needs attention, `warn` if a server or a file is gone, and `alarm` if at
 * least half of the ring is gone.
 */
import { countText, sizeText } from "../runtime/counts.ts";
import { isLoopbackAddress } from "./members.ts";
import { describeWell, type Health, type Holding, namesOf, type Problem, stateOfProblem } from "./problems.ts";
import { formatMoment, formatPast } from "./units.ts";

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
  /** Whether it has every file, as the health says. */
  has?: Holding["has"] | undefined;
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
  /** Absent until it has arrived, and if this user may not read it. */
  health?: Health | undefined;
  /** Milliseconds since 1970. */
  now?: number;
}

export interface State {
  tone: "calm" | "past" | "late" | "warn" | "alarm";
  /** Whether the owner may have chosen this state for good. */
  isLasting?: true;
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

/** A state for the page, which may show the names of files. */
export interface PageState extends State {
  /** The files that it is about. */
  names?: readonly string[] | undefined;
  /** The other problems, the worst first. An alarm has steps of its own, and lists all problems here. */
  more?: readonly PageState[];
}

/** The route of the page to the command that adds a server. */
export const addRoute = "#/servers/add";

/** The most servers that are named, or offered as links. */
const namedMax = 3;

/** The command that starts a server that was installed as a service. */
const startCommand = "sudo systemctl start ring";

export function describeState(facts: RingFacts): PageState {
  const { servers, health, past, now = Date.now() } = facts;
  const members = servers.filter(({ state }) => state !== "left");
  const silent = members.filter(({ state }) => state === "dead");
  const live = members.filter(({ state }) => state !== "dead");
  if (facts.isGuest) return describeForGuest(facts);
  // Guests get a list with one server, however many there are.
  const mayBeGuest = members.length === 1 && facts.lacksStatus && facts.silentSince === undefined;
  if (members.length === 0 || mayBeGuest) {
    return { tone: "calm", title: "Asking the servers…", why: [] };
  }
  if (facts.silentSince !== undefined) return describeOwnGone(facts, live);
  const [worst, ...more] = health?.problems.map((problem) => describeProblem(problem, now)) ?? [];
  const title = `${live.length} of ${countText(members.length, "server")} answer${live.length === 1 ? "s" : ""}`;
  const why = [`${nameAll(silent)} ${silent.length === 1 ? "does" : "do"} not answer.`];
  if (silent.length > 1 && silent.length * 2 >= members.length) {
    const told = worst
      ? { why: [`${worst.title}. `, ...worst.why], names: worst.names, more: [worst, ...more] }
      : { why };
    return { tone: "alarm", title, steps: alarmSteps(servers), ...told };
  }
  if (worst !== undefined && (past === undefined || worst.tone === "warn")) return { ...worst, more };
  if (silent.length > 0) return { tone: "warn", title, why, links: [{ href: "#/servers", text: "See the servers" }] };
  if (past !== undefined) return describePast(past, now);
  const [slow] = live.filter(({ state }) => state === "slow");
  if (slow !== undefined) return describeSlow(slow, live);
  if (members.length === 1) return describeAlone(facts);
  return describeCalm(facts, members);
}

function describeProblem(problem: Problem, now: number): PageState {
  return { ...stateOfProblem(problem, now), names: (problem.names ?? problem.folders) && namesOf(problem) };
}

function alarmSteps(servers: readonly ServerFacts[]): Part[][] {
  const isLocal = areLocal(servers);
  return [
    [{ strong: "Save a copy now" }, "All files of this server, as one archive.", {
      action: "save",
      text: "Download all",
    }],
    [
      { strong: "Find what they share" },
      isLocal
        ? "They ran on this machine: their last lines of output say why they have stopped."
        : "The cause is probably shared: check the network, the power and the provider’s account.",
      { href: "#/servers", text: "See the servers" },
    ],
    [
      { strong: "Start them again" },
      ...isLocal
        ? ["Use the same commands as before."]
        : ["For a service, run this on each.", { command: startCommand }],
    ],
  ];
}

/** Guests cannot repair servers: they only learn whether their page works. */
function describeForGuest({ silentSince }: RingFacts): State {
  if (silentSince === undefined) return { tone: "calm", title: "Shared with you", why: [] };
  const why = ["Is this device online? If so, the link is no longer valid, or the server is off."];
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
      why: [`${seen} Is this device online? If so, start ring on the servers. For a service:`],
      command: startCommand,
    };
  }
  const name = own === undefined ? "This server" : serverName(own.name);
  return {
    tone: "warn",
    title: `${name} does not answer, and this page came from it`,
    why: [`${seen} ${others.length === 0 ? "Another server may answer" : "Continue at another server"}:`],
    links: links.slice(0, namedMax),
  };
}

function describePast({ at, folder, files }: NonNullable<RingFacts["past"]>, now?: number): State {
  const place = folder === "" ? "" : ` in ${folder}`;
  const count = files === undefined ? "" : `${countText(files, "file")}${place} then. `;
  return {
    tone: "past",
    title: `As it was ${formatPast(at, now)}`,
    why: [`${count}You are looking at the past; visitors see the current files.`],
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

function describeAlone({ joinCommand, servers }: RingFacts): State {
  const risk = "If this machine stops, so does everything on it.";
  const how = areLocal(servers)
    ? "Only this machine can reach the ring. To try a second server on it, run:"
    : "To add a server, run on another machine:";
  return {
    tone: "late",
    isLasting: true,
    title: "1 server, and no second copy",
    ...(joinCommand === undefined
      ? { why: [risk], links: [{ href: addRoute, text: "Invite another server" }] }
      : { why: [`${risk} ${how}`], command: joinCommand }),
  };
}

/** The health has no problem, or is not known. All `members` answer. */
function describeCalm(
  { files, bytes, uploads = 0, isReader, health }: RingFacts,
  members: readonly ServerFacts[],
): State {
  const count = members.length;
  const calm = (title: string, ...sentences: (string | false | undefined)[]): State => ({
    tone: "calm",
    title,
    why: [
      [...sentences, isReader && "You can look and download; log in to change files"].filter(Boolean)
        .map((text) => `${text}.`).join(" "),
    ],
  });
  if (uploads > 0 || members.some(({ equality }) => equality === "changing")) {
    return calm(`Copying files to ${count === 2 ? "both" : `all ${count}`} servers`);
  }
  const size = bytes === undefined ? "" : `, ${sizeText(bytes)}`;
  const stored = files === 0 ? "No files" : files !== undefined && `${countText(files, "file")}${size}`;
  const dismissed = !!health?.dismissed && `You have dismissed ${countText(health.dismissed, "problem")}`;
  // The events of the servers may be newer than the health, and a dismissed problem may be about missing files.
  if (health?.servers.length !== count || members.some((member) => member.state !== "alive" || isInDoubt(member))) {
    return calm(`${count} of ${count} servers answer`, stored, dismissed);
  }
  if (files === 0) return calm(`${everyServer(count)} ready`, stored, dismissed);
  return calm(`${everyServer(count)} up to date`, describeWell(health).slice(0, -1), stored);
}

/** Whether a server lacks files, or may lack some. */
export function isInDoubt({ has = "everything", equality }: Pick<ServerFacts, "has" | "equality">): boolean {
  return has !== "everything" || equality === "differs";
}

/** Whether only the machine of these servers can reach them. */
function areLocal(servers: readonly ServerFacts[]): boolean {
  return servers.every(({ address }) => isLoopbackAddress(address));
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

export function nameAll(servers: readonly { name: string }[], max: number = namedMax): string {
  const names = servers.slice(0, max).map(({ name }) => name);
  const rest = servers.length - names.length;
  if (rest > 0) return `${names.join(", ")} and ${rest} more`;
  const last = names.pop() ?? "";
  return names.length === 0 ? serverName(last) : `${names.join(", ")} and ${last}`;
}

export function formatMs(ms: number): string {
  return `${ms < 10 ? Math.max(0.1, ms).toFixed(1) : Math.round(ms)} ms`;
}
