/** Puts the tab "Servers" together: the servers, their numbers, the sites, the mirrors and the notifications. */
import { addRoute } from "../../status/state.ts";
import type { Panel } from "../controls/panel.ts";
import type { Toast } from "../controls/toast.ts";
import { readRoute } from "../route.ts";
import { element, find, shape } from "../shared/element.ts";
import { keyOf } from "./circle.ts";
import type { ListedFacts } from "./facts.ts";
import { MirrorsView } from "./mirrors_view.ts";
import { Notifications } from "./notifications.ts";
import { NumbersPanel } from "./numbers.ts";
import type { Ring } from "./ring.ts";
import { ServerPanel } from "./server_panel.ts";
import { ServersView } from "./servers_view.ts";
import { SitesView } from "./sites_view.ts";

export class ServerParts {
  readonly #ring: Ring;
  readonly #panel: Panel;
  readonly #servers = new ServersView();
  readonly #sites = new SitesView();
  readonly #mirrors = new MirrorsView();
  readonly #serverPanel: ServerPanel;
  /** Browsers allow notifications only over HTTPS, and for pages from the same machine. */
  readonly #notifications: Notifications | undefined;
  readonly numbers = new NumbersPanel();
  readonly circle = this.#servers.circle;

  constructor({ ring, panel, toast }: { ring: Ring; panel: Panel; toast: Toast }) {
    const say = (text: string) => toast.show(text);
    this.#ring = ring;
    this.#panel = panel;
    this.#serverPanel = new ServerPanel(panel, say);
    if (isSecureContext && "Notification" in globalThis) this.#notifications = new Notifications(say);
    find("legend", HTMLElement).parentElement?.addEventListener("toggle", showLegend);
    if (document.querySelector("[open] > #legend")) showLegend();
  }

  /** Shows the servers as they are now, if their tab is open. */
  show(servers: readonly ListedFacts[]): void {
    const { part, rest } = readRoute();
    if (part !== "servers") return;
    this.#servers.show(servers, rest);
    this.#servers.showInvitation(this.#ring);
    find("access-open", HTMLElement).hidden = !this.#ring.isOwner || !this.#ring.hasSecret;
    this.#sites.show(this.#ring);
    this.#mirrors.show(this.#ring);
    const chosen = servers.find(({ address }) => address === rest);
    if (chosen !== undefined) this.#serverPanel.show(chosen);
    // Closes the panel if the server was forgotten, or is not in the list yet.
    else if (servers.length > 0) this.#panel.close();
  }

  /**
   * Scrolls to the command that adds a server, if the address asks for it. It is below the servers on narrow screens.
   */
  followRoute(): void {
    if (location.hash === addRoute) find("add", HTMLElement).scrollIntoView({ block: "center" });
  }

  /** Sends a notification if the ring has a new problem. */
  notify(): void {
    if (!this.#ring.isAsleep) this.#notifications?.look(this.#ring);
    this.#ring.staysAwake = this.#notifications?.isOn ?? false;
  }
}

function showLegend(): void {
  const rows = [
    ["alive", "has the same files as the others"],
    ["lacking", "lacks files, or may lack some"],
    ["joining", "catches up"],
    ["full", "is full"],
    ["slow", "answers slowly"],
    ["dead", "does not answer, but is still a member"],
    ["left", "has left the ring on request"],
  ] as const;
  const key = { isOwn: false, equality: "equal", share: 0.6 } as const;
  find("legend", HTMLElement).replaceChildren(
    messageItem("CHECK: is the next server alive?", { isFile: false }),
    messageItem("FORWARD: a file goes to the next server", { isFile: true }),
    ...rows.map(([state, text]) => {
      const disc = keyOf({ ...key, ...state === "lacking" ? { state: "alive", has: "part" } : { state } });
      return element("li", {}, disc, element("span", {}, text));
    }),
  );
}

function messageItem(text: string, { isFile }: { isFile: boolean }): HTMLLIElement {
  const dot = shape("circle", { class: "dot", cx: 11, cy: 11, r: isFile ? 6.5 : 3.6 });
  return element("li", {}, shape("svg", { class: isFile && "file", "aria-hidden": "true" }, dot), text);
}
