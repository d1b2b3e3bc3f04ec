/**
 * Decides whether a problem that was sent has ended, and whether that is good news (`notifications.ts`).
 *
 * A problem that has left the health need not be solved. The owner may have dismissed it, or its server may be gone, or
 * its mirror may only be starting. So an all-clear needs evidence, and without evidence the problem stays as sent.
 */
import type { ProblemKind } from "../protocol/health.ts";
import type { Health, Holding, Problem } from "../protocol/requests.ts";
import { countText } from "../runtime/counts.ts";
import type { State } from "./state.ts";

/** A mirror or backup that never works again is forgotten after so many milliseconds. */
const rememberedMs = 366 * 86_400_000;

/** The end of a problem. It has no all-clear if it was dismissed, or is about the past. */
interface End {
  readonly allClear?: Pick<State, "title" | "why">;
}

/** The sentences for the problems of one server, by their kinds. */
const ofServer: Readonly<Record<string, (server: Holding) => string>> = {
  gone: ({ name }) => `${name} is back`,
  left: ({ name }) => `${name} is back`,
  closed: ({ name }) => `The site port of ${name} is open again`,
  mount: ({ name }) => `${name} can use the stores of its mounted folders again`,
  lost: ({ name }) => `${name} has no lost files any more`,
  unserved: ({ name }) => `${name} sends all files of the site again`,
  unsaved: ({ name }) => `${name} has saved the changes of the site`,
  full: ({ name }) => `${name} has free disk space again`,
  room: ({ name }) => `${name} has free disk space again`,
  clock: ({ name }) => `The clock of ${name} agrees with the others again`,
  apart: ({ name }) => `${name} reaches the other servers again`,
  flags: ({ name }) => `${name} has its flags again`,
  listen: ({ name }) => `${name} has opened its ports for the domains`,
  port: ({ name }) => `${name} has its usual port again`,
  webhook: ({ name }) => `The webhook of ${name} accepts messages again`,
  unwatched: ({ name }) => `Another server now watches ${name}`,
  behind: ({ name }) => `${name} has caught up`,
} satisfies { [Kind in ProblemKind]?: (server: Holding) => string };

/** The same for the problems of the whole ring. */
const ofRing: Readonly<Record<string, string>> = {
  headers: "No mistake in _headers locks visitors out any more",
  merge: "A problem from the deploys of a partition is solved",
  copies: "Enough servers are live again",
  certificate: "No certificate is missing or overdue any more",
  domain: "A problem with a domain is solved",
  behind: "The servers have the same files again",
} satisfies { [Kind in ProblemKind]?: string };

type SentProblem = Pick<Problem, "key" | "kind" | "server"> & { readonly at: number };

/** The end of a problem that was sent `at` a date; `undefined` while it lasts, or may last. */
export function endOf(sent: SentProblem, { health, date }: { health: Health; date: number }): End | undefined {
  const { key, kind } = sent;
  if (health.problems.some((problem) => problem.key === key)) return undefined;
  if (health.dismissedKeys?.includes(key)) return {};
  if (kind === "mirror" || kind === "backup") {
    const title = health.allClears?.find((one) => one.key === key)?.title;
    if (title !== undefined) return { allClear: { title, why: [describeRest(health)] } };
    return date - sent.at > rememberedMs ? {} : undefined;
  }
  if (mayLast(sent, health)) return undefined;
  const server = health.servers.find(({ id }) => id === sent.server);
  const title = sent.server === undefined ? ofRing[kind] : server && ofServer[kind]?.(server);
  if (title === undefined || isGivenUp(sent, health)) return {};
  return { allClear: { title, why: [server ? `Its state: ${server.text}. ` : "", describeRest(health)] } };
}

/** Whether another problem may hide this one. */
function mayLast({ kind, server }: SentProblem, { problems, servers }: Health): boolean {
  const gone = problems.filter(({ kind }) => kind === "gone" || kind === "left").map(({ server }) => server);
  if (gone.includes(server)) return true;
  switch (kind) {
    case "clock":
      return gone.length > 0 && servers.length - gone.length < 2;
    case "apart":
    case "copies":
    case "unwatched":
      return gone.length > 0;
    case "certificate":
      // Its key changes with the names and the end of the certificate.
      return gone.length > 0 || problems.some((problem) => problem.kind === kind);
    case "closed": {
      const { isSiteOpen } = servers.find(({ id }) => id === server) ?? {};
      return isSiteOpen === undefined ? gone.length > 0 : !isSiteOpen;
    }
    case "unserved":
      return gone.length > 0 || problems.some((problem) => problem.kind === "missing");
    case "room":
      return problems.some((problem) => problem.kind === "full" && problem.server === server);
    case "behind":
      return servers.some(({ id, has }) => id === (server ?? id) && has !== "everything");
    default:
      return false;
  }
}

/** Whether a problem has ended only because the ring no longer has a flag, a server, or a port that it has reached. */
function isGivenUp({ kind, server }: SentProblem, { servers }: Health): boolean {
  const own = servers.filter(({ id }) => id === server);
  const have = (some: readonly Holding[], flag: string) => some.some(({ flags }) => flags?.includes(flag));
  switch (kind) {
    case "closed":
      return !own.some(({ isSiteOpen }) => isSiteOpen);
    case "webhook":
      return !have(own, "notify");
    case "unwatched":
      return !have(servers.filter(({ id }) => id !== server), "notify");
    case "clock":
    case "apart":
      return servers.length < 2;
    default:
      return false;
  }
}

function describeRest({ problems: { length } }: Health): string {
  return length === 0 ? "No problem is left." : `The ring still has ${countText(length, "problem")}.`;
}
