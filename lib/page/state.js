/**
 * Describes the state of the ring in a sentence, with its meaning and what to do. This is a pure function of the facts
 * from the servers.
 *
 * The rules are sorted from the worst state to the best, and the first one that applies decides. Three tones make the
 * sentence more prominent: `late` if something needs attention, `warn` if a server is gone, and `alarm` if at least
 * half of the ring is gone.
 */
import { addRoute } from "./route.js";
import { capitalize, formatCount, formatMoment, formatPast, formatSize } from "./units.js";

/**
 * A text, a heading, a command, a link, or a button.
 *
 * @typedef {string | { strong: string } | { code: string } | { command: string } | { href: string, text: string }
 *   | { action: "save", text: string }} Part
 */

/**
 * The known facts about one server.
 *
 * @typedef {object} ServerFacts
 * @property {string} name the shortest name that distinguishes it from the others
 * @property {string} address
 * @property {boolean} isOwn whether the page came from it
 * @property {"alive" | "joining" | "full" | "slow" | "dead" | "left"} state
 * @property {import("./ring.js").Equality} equality whether it has the same files as the one that the page came from
 * @property {number} [since] when it has stopped or left, in milliseconds since 1970
 * @property {string} [href] the address of its page
 * @property {number} [share] how much of the files it has, from 0 to 1, while it is joining
 * @property {number} [answerMs] how long it takes to answer another server
 */

/**
 * @typedef {object} RingFacts
 * @property {readonly ServerFacts[]} servers in the order of the circle; none before a server has answered
 * @property {number} [files] the number of files; absent until a server has sent it
 * @property {number} [bytes]
 * @property {number} [uploads] how many files this page is uploading
 * @property {number} [silentSince] since when the server that the page came from has sent nothing, in milliseconds
 *   since 1970
 * @property {string} [joinCommand] the command that adds a server
 * @property {boolean} [isReader] whether this user cannot change anything
 * @property {boolean} [isGuest] whether this user has a link or a key for some folders only
 * @property {boolean} [lacksStatus] whether the status has not arrived yet, which says who this user is
 * @property {{ at: number, folder: string, files?: number }} [past] the time, the folder and its number of files, if
 *   the list shows the past
 * @property {readonly State[]} [alerts] the backups that have failed, or are late
 * @property {number} [now] milliseconds since 1970
 */

/**
 * @typedef {object} State
 * @property {"calm" | "past" | "late" | "warn" | "alarm"} tone
 * @property {string} title the sentence
 * @property {Part[]} why the meaning of the sentence
 * @property {Part[][]} [steps] what to do, in this order
 * @property {{ href: string, text: string }[]} [links] links to pages that help
 * @property {string} [command] the command that helps
 */

/** The most servers that are named, or offered as links. */
const namedMax = 3;

/** The command that starts a server that was installed as a service. */
export const startCommand = "sudo systemctl start ring";

/**
 * @param {RingFacts} facts
 * @returns {State}
 */
export function describeState(facts) {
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

/**
 * Guests cannot repair servers: they only learn whether their page works.
 *
 * @param {RingFacts} facts
 * @returns {State}
 */
function describeForGuest({ silentSince }) {
  if (silentSince === undefined) return { tone: "calm", title: "Shared with you", why: [] };
  const why = ["Is this device online? If it is, the link has ended, or the server is off."];
  return { tone: "warn", title: "These files cannot be reached now", why };
}

/**
 * The server that the page came from does not answer. The page continues with the events of the others, if any arrive.
 *
 * @param {RingFacts} facts
 * @param {readonly ServerFacts[]} live
 * @returns {State}
 */
function describeOwnGone({ servers, silentSince = 0, now }, live) {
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

/**
 * @param {RingFacts} facts
 * @param {{ live: readonly ServerFacts[], silent: readonly ServerFacts[] }} parts
 * @returns {State}
 */
function describeMostGone({ now }, { live, silent }) {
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

/**
 * @param {NonNullable<RingFacts["past"]>} past
 * @param {number} [now]
 * @returns {State}
 */
function describePast({ at, folder, files }, now) {
  const place = folder === "" ? "" : ` in ${folder}`;
  const count = files === undefined ? "" : `${formatCount(files, "file")}${place} then. `;
  return {
    tone: "past",
    title: `As it was ${formatPast(at, now)}`,
    why: [`${count}You are looking at the past; visitors see the current files.`],
  };
}

/** @typedef {Pick<ServerFacts, "name" | "since">} Named */

/**
 * Some servers do not answer. At most `namesMax` of them are named.
 *
 * @param {{ now?: number | undefined, namesMax?: number }} facts
 * @param {{ live: readonly Named[], silent: readonly Named[] }} parts
 * @returns {State}
 */
export function describeSilent({ now, namesMax }, { live, silent }) {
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

/**
 * Some of the live servers have no room. At most `namesMax` of them are named.
 *
 * @param {{ full: readonly Named[], live: readonly Named[], namesMax?: number }} parts
 * @returns {State}
 */
export function describeFull({ full, live, namesMax }) {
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
      ["Or delete what nobody needs."],
      ["It catches up by itself as soon as there is room."],
    ],
  };
}

/**
 * @param {ServerFacts} slow
 * @param {readonly ServerFacts[]} live
 * @returns {State}
 */
function describeSlow({ name, answerMs = 0 }, live) {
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

/**
 * @param {RingFacts} facts
 * @returns {State}
 */
function describeAlone({ joinCommand }) {
  const risk = "If this machine stops, so does everything on it.";
  return {
    tone: "late",
    title: "1 server, and no second copy",
    ...(joinCommand === undefined
      ? { why: [risk], links: [{ href: addRoute, text: "Invite another server" }] }
      : { why: [`${risk} One line on another machine changes that:`], command: joinCommand }),
  };
}

/**
 * @param {readonly ServerFacts[]} joining
 * @param {number} count of live servers
 * @returns {State}
 */
function describeJoining(joining, count) {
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

/**
 * @param {RingFacts} facts
 * @param {readonly ServerFacts[]} members all alive
 * @returns {State}
 */
function describeCalm({ servers, files, bytes, uploads = 0, isReader, now }, members) {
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
  /** @param {...string} sentences */
  const because = (...sentences) => ({
    tone: /** @type {const} */ ("calm"),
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

/**
 * The beginning of a sentence about every server, with its verb.
 *
 * @param {number} count
 */
export function everyServer(count) {
  if (count === 1) return "The server is";
  return count === 2 ? "Both servers are" : `All ${count} servers are`;
}

/**
 * The name of a server within a sentence. If the name is only a port, "Server" comes before it.
 *
 * @param {string} name
 */
export function serverName(name) {
  return /^\d+$/.test(name) ? `Server ${name}` : name;
}

/**
 * @param {readonly Named[]} servers
 * @param {number} [max]
 */
export function nameAll(servers, max = namedMax) {
  const names = servers.slice(0, max).map(({ name }) => name);
  const rest = servers.length - names.length;
  if (rest > 0) return `${names.join(", ")} and ${rest} more`;
  const last = names.pop() ?? "";
  return names.length === 0 ? serverName(last) : `${names.join(", ")} and ${last}`;
}

/**
 * When the servers became silent, if this is known, and is the same minute for all of them.
 *
 * @param {readonly Named[]} servers
 * @param {number} [now]
 */
export function commonSince(servers, now) {
  const moments = new Set(servers.map(({ since }) => since === undefined ? "" : formatMoment(since, now)));
  const [moment] = moments;
  return moments.size === 1 && moment ? ` since ${moment}` : "";
}

/** @param {number} count */
function theOthers(count) {
  return count === 1 ? "the other one has" : `the other ${count} have`;
}

/** @param {number} ms */
export function formatMs(ms) {
  return `${ms < 10 ? Math.max(0.1, ms).toFixed(1) : Math.round(ms)} ms`;
}
