/** Prints the health of a ring (`health.ts`): for the page, a webhook, and the terminal. */
import type { Health, Holding, Problem } from "../protocol/requests.ts";
import { countText } from "../runtime/counts.ts";
import type { State } from "./state.ts";
import { formatMoment } from "./units.ts";
import type { SiteSettings } from "../protocol/internal_files/sites.ts";

/** The most servers whose states one sentence names. */
const namedMax = 3;

/** The kinds of problems that put files at risk now. */
const urgentKinds: readonly string[] = [
  "lost",
  "unserved",
  "headers",
  "merge",
  "gone",
  "left",
  "closed",
  "missing",
  "apart",
  "certificate",
];

/** The lasting flags that reach all servers through the ring, unless `--domain` names only IP addresses. */
const domainFlags = /^(domain|agree|email|acme(-ca)?)$/;

/** Those about visitors. A hidden server needs none, as the internet cannot reach it. */
const visitorFlags = /^(hsts|http2|http-ip|.*-port|.*-url)$/;

/**
 * A problem without its names, which others must not read.
 *
 * @param now milliseconds since 1970
 */
export function stateOfProblem({ kind, title, risk, steps, since }: Problem, now?: number): State {
  return {
    tone: urgentKinds.includes(kind) ? "warn" : kind === "behind" ? "calm" : "late",
    title,
    why: [`Since ${formatMoment(since, now)}. ${risk}`],
    steps: steps.map(partsOf),
  };
}

/** The lines with the folders and the files of a problem, for its owner. */
export function namesOf({ folders = [], names = [] }: Problem): string[] {
  return [...folders.map(({ name, count }) => `${countText(count, "file")} in ${name}`), ...names];
}

/** The sentence for a ring without problems. */
export function describeWell({ servers: { length }, dismissed }: Health): string {
  if (dismissed > 0) return `All is well, apart from ${countText(dismissed, "problem")} that you have dismissed.`;
  if (length === 1) return "All is well, but this is the only server: no file has a second copy.";
  return `All is well: every file is on ${length === 2 ? "both" : `all ${length}`} servers.`;
}

/** The copies that remain without one server. `others` are the servers that answer. */
export function describeOthers(others: readonly Holding[]): string {
  const whole = others.filter(({ has }) => has === "everything");
  const [only] = whole;
  if (whole.length > 1) return `${whole.length} other servers have every file.`;
  if (only !== undefined) return `${only.name} has every file, and is the only full copy.`;
  const states = others.slice(0, namedMax).map(({ name, text }) => `${name}: ${text}.`);
  return ["Some files may be only on that server.", ...states].join(" ");
}

/**
 * The advice for a server that is off. No other server knows how it was started, but a machine has only one service:
 * servers that share a loopback address (`isLocal`) are usually started by hand.
 */
export function startStep({ isLocal }: { readonly isLocal: boolean }): string {
  return isLocal
    ? "Start the server again, with the same command as before"
    : "Check that its machine is on and online, and start the server again. For a service: `sudo systemctl start ring`";
}

/**
 * A sentence with the lasting flags that other servers have, and the server `self` lacks; none if there are none.
 * `stored` are the settings of the site folder that the ring has.
 */
export function describeOthersFlags(
  { servers, domains = [] }: Health,
  self: string,
  { isHidden = false, stored = {} }: { readonly isHidden?: boolean; readonly stored?: SiteSettings | undefined } = {},
): string[] {
  const inRing = new Map<string, unknown>([["spa", stored.spa], ["no-clean-urls", stored.cleanUrls], [
    "cache-control",
    stored.cacheControl,
  ]]);
  const own = servers.find(({ id }) => id === self)?.flags ?? [];
  const lacked = [...new Set(servers.flatMap(({ flags = [] }) => flags))]
    .filter((name) => !own.includes(name) && inRing.get(name) === undefined)
    .filter((name) =>
      domainFlags.test(name) ? !isHidden && domains.length === 0 : !(isHidden && visitorFlags.test(name))
    )
    .map((name) => `--${name}`);
  return lacked.length === 0 ? [] : [`Other servers have flags that this one lacks: ${lacked.join(", ")}`];
}

/** Divides a step into its texts and commands. */
export function partsOf(step: string): (string | { code: string })[] {
  return step.split("`").map((text, index) => index % 2 === 0 ? text : { code: text }).filter((part) => part !== "");
}

/** The page gets these types here, as it imports nothing from the core. */
export type { Health, Holding, Problem } from "../protocol/requests.ts";
