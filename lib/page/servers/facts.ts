/** Collects the facts about each server from the events of all servers, for the state, the circle and the list. */
import { ringUrl } from "../addresses.ts";
import { joinCommand } from "./join_command.ts";
import { isHidden, isLive, shortNames, stateOf } from "../../status/members.ts";
import { link } from "../login/link.ts";
import { isGuest } from "../login/rights.ts";
import type { Numbers, Ring } from "./ring.ts";
import { formatMs, type RingFacts, type ServerFacts } from "../../status/state.ts";
import { formatMoment } from "../../status/units.ts";

/**
 * All that the page knows about one server. Values that the server has not sent yet are absent. `aheadMs` is how far
 * the clock of this server is ahead of the clock of the server that the page came from.
 */
export type ListedFacts = ServerFacts & Partial<Numbers> & {
  id: string;
  aheadMs?: number;
  way?: string;
  /** Whether it has everything, in the words of the health. */
  holding?: string | undefined;
  certifiedUntil?: number;
};

/** How long to wait for the server that the page came from before the page shows it as silent, in milliseconds. */
const patienceMs = 1200;

/**
 * A server is slow if its answers take longer than `slowMs`, in milliseconds, and `slowFactor` times as long as those
 * of the other servers.
 */
const slowMs = 300;
const slowFactor = 5;

/** Facts that come from the page, not from the servers. */
type PageFacts = { uploads?: number; past?: RingFacts["past"]; now?: number };

export function factsOf(
  ring: Ring,
  { uploads = 0, past, now = Date.now() }: PageFacts = {},
): Omit<RingFacts, "servers"> & { servers: ListedFacts[] } {
  const { circle: [first], silence, status } = ring;
  const numbers = shownNumbers(first && ring.numbersOf(first.id));
  const isSilent = silence !== undefined && now - silence.noticedAt > patienceMs;
  const silentSince = isSilent ? silence.since : undefined;
  return {
    servers: serversOf(ring, silentSince),
    ...(numbers?.files === undefined ? {} : { files: numbers.files }),
    ...(numbers?.storedBytes === undefined ? {} : { bytes: numbers.storedBytes }),
    ...(silentSince === undefined ? {} : { silentSince }),
    ...(first === undefined || status === undefined || ring.takesInvitations
      ? {}
      : { joinCommand: joinCommand(first, ring) }),
    health: ring.health,
    ...(past === undefined ? {} : { past }),
    uploads,
    now,
    isReader: status?.needsLogin === true,
    isGuest: isGuest(status ?? link?.status),
    lacksStatus: status === undefined,
  };
}

/** All servers in the order of the circle. The first one is the server that the page came from. */
function serversOf(ring: Ring, silentSince: number | undefined): ListedFacts[] {
  const { members, ownId = "", status } = ring;
  const names = shortNames(members);
  const start = Math.max(0, members.findIndex(({ id }) => id === ownId));
  const most = Math.max(0, ...members.map(({ id }) => ring.numbersOf(id)?.files ?? 0));
  const answers = members.flatMap(({ id }) => ring.answerMs(id) ?? []).toSorted((a, b) => a - b);
  const usualMs = answers[Math.floor((answers.length - 1) / 2)] ?? 0;
  const ownAheadMs = ring.numbersOf(ownId)?.aheadMs ?? 0;
  const isOwnInDoubt = ring.health?.servers.some(({ id, has }) => id === ownId && has !== "everything");
  return [...members.slice(start), ...members.slice(0, start)].map((member) => {
    const { id, address, web, page = web, relay } = member;
    const way = relay === undefined ? isHidden(address) && "only connects out" : `through ${relay}`;
    const isOwn = id === ownId;
    // The other servers notice later that this one is silent. If none answers, the last list is not true any more.
    const isSilent = silentSince !== undefined && isLive(member) && (isOwn || !ring.isHeard);
    const isGone = isSilent || !isLive(member);
    const numbers = isGone ? undefined : ring.numbersOf(id);
    const { aheadMs } = numbers ?? {};
    const answerMs = isGone ? undefined : ring.answerMs(id);
    const since = isSilent ? silentSince : isGone ? ring.goneSince(id) : undefined;
    const isSlow = answerMs !== undefined && answerMs > slowMs && answerMs > slowFactor * usualMs;
    const isFull = ring.health?.problems.some(({ kind, server }) => kind === "full" && server === id);
    const state = isSilent ? "dead" : shownState(stateOf(isFull ? { ...member, full: true } : member), isSlow);
    // The page cannot ask the others if it was opened at another address. They may answer there.
    const hasPage = !isGone || (isSilent && ring.properHref !== "");
    const holding = ring.health?.servers.find((server) => server.id === id);
    const isCounted = state === "joining" && numbers !== undefined && most > 0;
    return {
      ...shownNumbers(numbers),
      id,
      address,
      name: names.get(id) ?? address,
      isOwn,
      state,
      // A server that has lost the content of a file still has its record, and so an equal digest. And the digests are
      // compared with that of the page's server, which may be the one that lacks files.
      equality: holding?.has === "part"
        ? "differs"
        : isOwnInDoubt && holding?.has === "everything"
        ? "equal"
        : ring.equality(id),
      has: holding?.has,
      holding: holding?.text,
      ...(way && { way }),
      ...(since === undefined ? {} : { since }),
      ...(page === undefined || !hasPage ? {} : { href: ringUrl(page) }),
      ...(isCounted ? { share: Math.min(1, numbers.files / most) } : {}),
      ...(answerMs === undefined ? {} : { answerMs }),
      ...(aheadMs === undefined ? {} : { aheadMs: aheadMs - ownAheadMs }),
      ...(isOwn && status?.certifiedUntil !== undefined ? { certifiedUntil: status.certifiedUntil } : {}),
    };
  });
}

function shownNumbers(numbers: Numbers | undefined): Partial<Numbers> | undefined {
  if (!numbers?.hidesTotals) return numbers;
  const { files: _files, storedBytes: _bytes, ...others } = numbers;
  return others;
}

function shownState(state: ReturnType<typeof stateOf>, isSlow: boolean): ServerFacts["state"] {
  // A suspect usually answers the next CHECK. Forgotten servers are not in the list.
  if (state === "suspect" || state === "alive") return isSlow ? "slow" : "alive";
  return state === "forgotten" ? "left" : state;
}

/**
 * The state of one server, in a few words.
 *
 * @param format formats the time when the server has stopped or left
 */
export function describeServer(server: ServerFacts, format: (time: number) => string = formatMoment): string {
  const { state, isOwn, equality, has, since, share, answerMs = 0 } = server;
  const moment = since === undefined ? "" : ` since ${format(since)}`;
  switch (state) {
    case "dead":
      return `down${moment}`;
    case "left":
      return since === undefined ? "has left" : `left ${format(since)}`;
    case "full":
      return "full";
    case "slow":
      return `slow: ${formatMs(answerMs)}`;
    case "joining":
      return share === undefined ? "catching up" : `catching up, ${Math.floor(share * 100)} %`;
    case "alive":
      if (has === "part") return "lacks files";
      if (has === "unknown") return "may lack files";
      if (isOwn) return "shows this page";
      return { equal: "equal", differs: "not equal", changing: "storing", unknown: "answers" }[equality];
  }
}
