/** The sentences about domains that `ring domain` and the web UI share. */
import type { SiteSettings } from "../protocol/internal_files/sites.ts";
import type { Health, Privacy } from "../protocol/requests.ts";
import type { DomainHealth, DomainState } from "../protocol/wire/health_messages.ts";

export type { DomainHealth };

/** The end of a sentence about a server. */
const stateTexts: Readonly<Record<DomainState, string>> = {
  serves: "serves it",
  uncertified: "has no certificate for it yet",
  proxy: "serves it to its reverse proxy, which needs the certificate",
  ownCertificate: "serves it with its --tls-cert, which has to cover the name",
  port: "cannot open port 443; ring status says what to do",
  hidden: "does not serve it, as it is hidden",
  noHttp: "does not serve it, as it has --no-http",
  declined:
    "does not serve it, because it was started with --no-domain. Start it with --domain, or delete RING_DOMAIN from /etc/ring.env",
  unnamed: "does not serve it, because it had no --domain before its upgrade. Run ring domain add for this name",
  off: "does not answer; it follows when it is back",
};

/** For example `shop.example  shop/`, and what else a visitor meets. */
export function describeDomain(domain: DomainHealth, privacy: Privacy): string {
  const { name, folder, redirect } = domain;
  const shown = redirect === undefined ? folder || privacy.site || "/" : `-> ${redirect}`;
  return [name, shown, ...describeFolder(domain, privacy).map((text) => `(${text})`)].join("  ");
}

/** The ways in which the folder of a domain is not a site of its own. */
export function describeFolder({ folder, isClosed }: DomainHealth, { site, apart, namedOnly }: Privacy): string[] {
  if (isClosed) return ["private"];
  if (folder === "" || site === undefined || folder === site) return [];
  return [
    ...namedOnly?.includes(folder) ? [] : [`also at /${folder} of the first site`],
    ...apart?.includes(folder) ? [] : [`the passwords of ${site} count for it`],
  ];
}

/** A line for each server that does not serve a domain; with `listsAll`, for the others, too. */
export function describeServers(
  { servers, failure }: DomainHealth,
  { health }: { readonly health?: Pick<Health, "servers"> | undefined },
  { listsAll = false } = {},
): string[] {
  return servers.filter(({ state }) => listsAll || state !== "serves").map(({ id, state }) => {
    const reason = state === "uncertified" && failure !== undefined ? `: ${failure}` : "";
    return `${health?.servers.find((server) => server.id === id)?.name ?? id} ${stateTexts[state]}${reason}`;
  });
}

/** The settings that differ from the defaults, as flags. */
export function describeSettings({ spa, cleanUrls, cacheControl, listing, cors }: SiteSettings): string[] {
  return [
    spa && "--spa",
    cleanUrls === false && "--no-clean-urls",
    cacheControl && `--cache-control ${JSON.stringify(cacheControl)}`,
    listing && "--listing",
    cors && `--cors ${cors}`,
  ].flatMap((flag) => flag || []);
}
