/**
 * The problems that visitors notice: files that a server cannot send, a `_headers` that locks them out, a closed site
 * port, and a site at which no server answers.
 */
import { indexName } from "../protocol/records/name.ts";
import type { Holding, ListedMember, SiteLook } from "../protocol/requests.ts";
import { localAddressOf } from "../ring/address.ts";
import { stampMillis } from "../ring/stamp.ts";
import { countText } from "../runtime/counts.ts";
import { type Found, hashOf, idOf } from "./found_problem.ts";
import type { HealthFacts, SeenServer } from "./health.ts";
import { nameOf } from "./problem_words.ts";

/** The ID by which the owner dismisses a closed port. That ends all looks with this number of `dismissals`. */
export function idOfClosedPort({ server, dismissals }: Pick<SiteLook, "server" | "dismissals">): string {
  return idOf({ kind: "closed", about: server, mark: dismissals });
}

/** The problem of a server whose site port is closed to all that once reached it. */
export function findClosedPort(about: SeenServer, facts: HealthFacts): Found[] {
  const looks = looksAt(about, facts);
  const [first] = looks;
  const since = Math.max(...looks.map(({ closedSince = Infinity }) => closedSince));
  if (first === undefined || since === Infinity) return [];
  return [{
    kind: "closed",
    about,
    since,
    mark: first.dismissals,
    title: `${nameOf(about.member)} runs, but its port ${first.port} is closed`,
    risk: "Visitors get the site at that port. No other server reaches it any more.",
    steps: [`Open TCP port ${first.port} in the firewall of that machine, and in that of its provider`],
  }];
}

/**
 * The problems of a server that knows of files of the site which it has not stored. With `isExplained`, the problem of
 * an absent member has its missing files.
 */
export function findDueProblems(about: SeenServer, { isExplained }: { readonly isExplained: boolean }): Found[] {
  const { unserved, hasUnsavedRecords, since } = about.status?.condition ?? {};
  const name = nameOf(about.member);
  const found: Found[] = [];
  if (about.status?.id !== about.member.id || !about.isForVisitors) return found;
  if (unserved !== undefined && !isExplained) {
    const { count, names } = unserved;
    found.push({
      kind: "unserved",
      about,
      since: since?.unserved,
      ...(count > 0 && { names }),
      title: `${name} answers 503 for ${
        count === 0 ? "a part of the site" : `${countText(count, "file")} of the site`
      }`,
      risk: "No live server has the newest version. Visitors get an error, and never the replaced content.",
      steps: [
        "Start the server that has the files",
        "Or deploy the site again: `ring sync site/`",
        "If that does not fit: free disk space or raise `--max-bytes` there, or deploy the site without its large files",
      ],
    });
  }
  if (hasUnsavedRecords) {
    found.push({
      kind: "unsaved",
      about,
      title: `${name} has no disk space to save the latest changes of the site`,
      risk: "If it restarts while the other servers are off, it may show replaced files, or answer 503 for the " +
        "whole site.",
      steps: ["Free some megabytes on its disk"],
    });
  }
  return found;
}

/** A stored `_headers` with a mistake that locks visitors out. */
export interface FlawedFile {
  readonly name: string;
  /** When it was written, in milliseconds since 1970. */
  readonly since: number;
  /** The mistake, as the end of a sentence, without names or passwords. */
  readonly reason: string;
  /** Whether it closes the whole folder of the file, or only the path of one rule. */
  readonly closesAll: boolean;
}

/** The problem of such files. It can be dismissed if only rules lack logins: the owner may have meant that. */
export function findFlawedHeaders({ flawedHeaders: files = [] }: HealthFacts): Found[] {
  const [first] = files;
  if (first === undefined) return [];
  return [{
    kind: "headers",
    about: "site",
    since: first.since,
    names: files.map(({ name }) => name),
    ...(!first.closesAll && { mark: hashOf(files.map(({ name, reason }) => [name, reason])) }),
    title: "A mistake in _headers locks visitors out",
    risk: `No password opens ${first.closesAll ? "the folder of that file" : "the path of one rule"}. ` +
      `The mistake${files.length > 1 ? " in the first file" : ""}: ${first.reason}.`,
    steps: [
      "Correct the file, and keep its passwords",
      "Deploy the site again with `ring sync site/`, or upload only that file: `ring put _headers --to FOLDER/`",
    ],
  }];
}

/** A site whose deploys from the sides of a partition could not be merged. */
export interface MixedSite {
  readonly folder: string;
  readonly since: number;
}

/** The problems that remain when the sides of a partition have met. */
export function findMergeProblems({ mixedSites = [], lockedFiles = [] }: HealthFacts): Found[] {
  const found: Found[] = [];
  const [[site], [file]] = [mixedSites, lockedFiles];
  if (site !== undefined) {
    found.push({
      kind: "merge",
      about: "mixed",
      since: site.since,
      names: mixedSites.map(({ folder }) => folder + indexName),
      title: "A site is a mixture of two deploys",
      risk: "Servers that were apart have each accepted a deploy, and the older one cannot be taken back.",
      steps: ["Deploy the site again with `ring sync site/`, or choose a deploy in `ring deploys`, and publish it"],
    });
  }
  if (file !== undefined) {
    found.push({
      kind: "merge",
      about: "locked",
      since: stampMillis(file.stamp),
      names: lockedFiles.map(({ name }) => name),
      mark: hashOf(lockedFiles.map(({ name, stamp }) => [name, stamp])),
      title: "Files that had a password need the ring's secret",
      risk:
        "Servers that were apart have each changed the site. Together, the changes would have made these files public.",
      steps: [
        "Give their path a password in _headers again, or delete them",
        'To make them public, write "! Basic-Auth" below their path in _headers, and deploy that',
      ],
    });
  }
  return found;
}

/** The evidence for the all-clear of a closed port. */
export function describeSitePort(server: SeenServer, facts: HealthFacts): Pick<Holding, "isSiteOpen"> {
  const looks = looksAt(server, facts);
  return looks.length === 0 ? {} : { isSiteOpen: looks.some(({ isOpen }) => isOpen) };
}

/** The site port of a server for visitors, if the others have tried it, and none has ever reached it. */
export function findUnreachedPort(server: SeenServer, facts: HealthFacts): Pick<Holding, "unreachedPort"> {
  const reports = facts.servers.flatMap(({ status }) => status?.condition?.neverReached ?? []);
  const { port } = reports.find((report) => report.server === server.member.id) ?? {};
  const isNews = port !== undefined && facts.hasSite && server.status !== undefined &&
    looksAt(server, facts).length === 0;
  return isNews ? { unreachedPort: port } : {};
}

/** The problem of a server whose mounted folders fail. */
export function findFailingMounts(about: SeenServer): Found[] {
  const { since, count = 0, names = [] } = about.status?.condition?.failingMounts ?? {};
  if (since === undefined || about.status?.id !== about.member.id) return [];
  return [{
    kind: "mount",
    about,
    since,
    names,
    mark: since,
    title: `${nameOf(about.member)} cannot use the store of ${countText(count, "mounted folder")}`,
    risk: "Requests for the files there fail.",
    steps: [
      "Check the store, and its access key. The server's log has the error. For a service: `journalctl -u ring`",
      "If the store is gone for good: `ring unmount FOLDER/`",
    ],
  }];
}

/** If no server for visitors answers, the problem of the last one says so, and comes first. */
export function withSiteDown(problems: readonly Found[], facts: HealthFacts): readonly Found[] {
  const { servers, hasSite, now } = facts;
  const forVisitors = servers.filter(({ isForVisitors }) => isForVisitors);
  const causes = forVisitors.filter((server) => !describeSitePort(server, facts).isSiteOpen).flatMap((server) =>
    problems.filter(({ kind, about }) => about === server && ["gone", "left", "closed"].includes(kind))
  );
  const last = causes.toSorted((a, b) => (a.since ?? now) - (b.since ?? now)).at(-1);
  const closed = servers.find((server) => last?.kind === "closed" && last.about === server);
  const witness = closed ? looksAt(closed, facts)[0]?.by : servers[0]?.member;
  if (!hasSite || !last || !witness || causes.length < forVisitors.length) return problems;
  const title = `${witness.name ?? localAddressOf(witness.address)} cannot reach the site: ${last.title}`;
  const risk = `No server that serves visitors answers, so the site is probably down. ${last.risk}`;
  return [{ ...last, title, risk, isSiteDown: true }, ...problems.filter((other) => other !== last)];
}

/** The looks of the servers that answer, and have reached a port since its last dismissal. */
function looksAt(
  { member: { id } }: SeenServer,
  { servers, isDismissed }: HealthFacts,
): (SiteLook & { readonly by: ListedMember })[] {
  return servers.flatMap(({ member: by, status }) => {
    const look = status?.condition?.siteLooks?.find(({ server }) => server === id);
    return look === undefined || isDismissed?.(idOfClosedPort(look)) ? [] : { ...look, by };
  });
}
