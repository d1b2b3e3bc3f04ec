/**
 * Notifications: the browser shows the news of the ring while the page is hidden, if the user has switched that on.
 */
import { find } from "../../browser/element.ts";
import { shortNames } from "../../reports/members.ts";
import { describeEnding, describeNews, isEnding, NewsWatch, type Told } from "../../reports/server_news.ts";
import type { Ring } from "./ring.ts";
import { notificationsKey, readStored, store } from "../../browser/stored.ts";

/** Shows notifications while the switch is on. */
export class Notifications {
  #switch = find("notify", HTMLInputElement);
  #watch = new NewsWatch();
  /** The states that the page has reported; absent before it has a list of servers. */
  #told: Told | undefined;
  #isEndTold = false;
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

  /** Shows the news. Changes that happen while notifications are switched off are not shown later. */
  look({ members, status }: Ring): void {
    if (members.length === 0) return;
    const names = shortNames(members);
    const [now, date] = [performance.now(), Date.now()];
    this.#watch.observe(members.map((member) => ({ ...member, name: names.get(member.id) ?? member.address })), now);
    const { news, told } = this.#watch.look(this.#told ?? this.#watch.current, { now, date });
    this.#told = told;
    const { certifiedFrom: from, certifiedUntil: until } = status ?? {};
    const isEnd = from !== undefined && until !== undefined && isEnding({ from, until }, date);
    const states = [
      ...(news === undefined ? [] : describeNews(news, date)),
      ...(isEnd && !this.#isEndTold && until !== undefined
        ? [describeEnding({ hosts: location.hostname, until }, date)]
        : []),
    ];
    this.#isEndTold = isEnd;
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
      this.#show("Notifications look like this", "You get them while the page is open.");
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
