/**
 * Notifications: the browser shows the problems of the ring while the page is hidden, if the user has switched that on.
 */
import { find } from "../shared/element.ts";
import { isLive, shortNames } from "../../status/members.ts";
import { ProblemNotifications, type Told } from "../../status/notifications.ts";
import type { Health } from "../../status/problems.ts";
import { serverName } from "../../status/state.ts";
import type { Ring } from "./ring.ts";
import { readStored, store } from "../shared/stored.ts";

/** The stored choice to get notifications. */
const notificationsKey = "ring-notifications";

/** Shows notifications while the switch is on. */
export class Notifications {
  #switch = find("notify", HTMLInputElement);
  #notifications = new ProblemNotifications();
  #told: Told = {};
  /** The last health that has arrived. */
  #health: Health | undefined;
  #say;

  /** @param say shows a message on the page */
  constructor(say: (text: string) => void) {
    this.#say = say;
    find("notify-row", HTMLElement).hidden = false;
    this.#switch.checked = Notification.permission === "granted" && readStored(notificationsKey) !== undefined;
    this.#switch.addEventListener("change", () => this.#handleSwitch());
  }

  /** Whether notifications are switched on. */
  get isOn(): boolean {
    return this.#switch.checked;
  }

  /**
   * Shows the notifications that are due. Changes that happen while notifications are switched off are not shown later.
   */
  look(ring: Ring): void {
    this.#health = ring.health ?? this.#health;
    const health = ring.health ?? withGoneServers(this.#health, ring);
    const { states, told } = this.#notifications.look(health, this.#told, { now: performance.now(), date: Date.now() });
    this.#told = told;
    if (!this.isOn) return;
    for (const { title, why } of states) {
      this.#show(title, why.filter((part) => typeof part === "string").join(""));
    }
  }

  async #handleSwitch(): Promise<void> {
    if (this.isOn && await Notification.requestPermission() !== "granted") {
      this.#switch.checked = false;
      this.#say("Your browser blocks the notifications of this page: allow them in its settings");
    }
    if (this.isOn) {
      this.#show("Notifications look like this", "You get them while this tab is open.");
    }
    store(notificationsKey, this.isOn ? "on" : undefined);
  }

  #show(title: string, body: string): void {
    try {
      // Other tabs with this page create the same notification. The browser shows only one for each tag.
      const notification = new Notification(title, { body, tag: title });
      notification.onclick = () => {
        focus();
        notification.close();
      };
    } catch (error) {
      // Browsers on phones allow notifications only for installed web apps.
      if (!(error instanceof TypeError)) throw error;
      this.#switch.checked = false;
      this.#switch.disabled = true;
      this.#say("This browser cannot show notifications of a page");
    }
  }
}

/**
 * Stands in for the health if this user may not read it, or if the server that the page came from is gone: adds the
 * servers that the others report as gone to the `last` health. Their keys are those of the health, so each is shown
 * once.
 */
function withGoneServers(last: Health | undefined, ring: Ring): Health {
  const names = shortNames(ring.members);
  const nameOf = (id: string) => serverName(names.get(id) ?? id);
  const gone = ring.members.filter((member) => !isLive(member)).map(({ id, status }) => ({
    key: `gone ${id}`,
    kind: status === "left" ? "left" : "gone",
    server: id,
    since: ring.goneSince(id) ?? Date.now(),
    title: `${nameOf(id)} does not answer`,
    risk: "",
    steps: [],
  }));
  return {
    problems: [...gone, ...last?.problems.filter(({ key }) => !key.startsWith("gone ")) ?? []],
    dismissed: 0,
    servers: ring.members.map(({ id }) => ({ id, name: nameOf(id), has: "unknown", text: "answers" })),
  };
}
