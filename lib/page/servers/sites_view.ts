/** Shows each site below the servers: its domains, their certificates, and its last deploys. */
import type { Replies } from "../../protocol/http_replies.ts";
import { describeFolder, describeServers, type DomainHealth } from "../../status/domain_sentences.ts";
import { formatMoment } from "../../status/units.ts";
import { readJson } from "../read_json.ts";
import { element, find } from "../shared/element.ts";
import type { Ring } from "./ring.ts";

/** How often the deploys are read while they are shown, in milliseconds. */
const readMs = 5000;

/** How many deploys of a site are shown. */
const deploysMax = 3;

type Deploy = Replies["deploys.json"]["deploys"][number];

/** The list of sites. It is hidden in a ring without domains. */
export class SitesView {
  #root = find("sites", HTMLElement);
  #deploys = new Map<string, readonly Deploy[]>();
  #readAt = -Infinity;
  /** The text that is shown. The same text is not rendered again, so that it stays selected. */
  #shown = "";

  async show(ring: Ring): Promise<void> {
    if (ring.isOwner && ring.health === undefined) return;
    const domains = ring.health?.domains ?? [];
    const folderOf = ({ folder, redirect }: DomainHealth): string =>
      (domains.find(({ name }) => name === redirect)?.folder ?? folder) || (ring.status?.site ?? "");
    const sites = new Map(domains.map(folderOf).map((at) => [at, domains.filter((one) => folderOf(one) === at)]));
    if (sites.size > 0 && !document.hidden && performance.now() - this.#readAt > readMs) {
      this.#readAt = performance.now();
      await ring.loadStatus();
      for (const folder of sites.keys()) {
        this.#deploys.set(folder, (await readJson("deploys.json", { folder }))?.deploys.slice(0, deploysMax) ?? []);
      }
    }
    const items = [...sites].map(([folder, domains]) =>
      element(
        "li",
        {},
        element("b", {}, folder || "All files"),
        ...domains.flatMap((domain) => domainLines(domain, ring)),
        ...(this.#deploys.get(folder) ?? []).map(deployLine),
      )
    );
    const text = items.map((item) => item.textContent).join("\n");
    if (text === this.#shown) return;
    this.#shown = text;
    this.#root.hidden = items.length === 0;
    this.#root.replaceChildren(
      element("h2", {}, "Sites"),
      element("ul", { class: "card", "aria-label": "Sites" }, ...items),
    );
  }
}

function domainLines(domain: DomainHealth, { status = {}, health }: Ring): HTMLElement[] {
  const { name, redirect, certifiedUntil } = domain;
  const href = status.sites?.find(({ url }) => new URL(url).hostname === name)?.url ?? `https://${name}/`;
  const facts = [
    ...redirect === undefined ? [] : [`redirects to ${redirect}`],
    ...certifiedUntil === undefined
      ? []
      : [`certificate valid to ${new Date(certifiedUntil).toISOString().slice(0, 10)}`],
    ...describeFolder(domain, status),
  ];
  return [
    element(
      "span",
      {},
      element("a", { href, target: "_blank", rel: "noopener" }, name),
      ...facts.map((one) => ` · ${one}`),
    ),
    ...describeServers(domain, { health }).map((line) => element("p", { class: "soft" }, line)),
  ];
}

function deployLine({ made, label, isLive }: Deploy): HTMLElement {
  const link = element("a", { href: "#/deploys" }, `Deployed ${formatMoment(Date.parse(made))}`);
  return element(
    "p",
    { class: "soft" },
    link,
    ...[label, isLive && "live now"].flatMap((one) => one ? ` · ${one}` : []),
  );
}
