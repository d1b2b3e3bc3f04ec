/**
 * Notifications: the browser shows the news of the ring while the page is hidden, if the user has switched that on.
 */
import { find } from "./element.js";
import { shortNames } from "./members.js";
import { describeEnding, describeNews, isEnding, NewsWatch } from "./news.js";
import { notificationsKey, readStored, store } from "./stored.js";

/** Shows notifications while the switch is on. */
export class Notifications {
  #switch = find("notify", HTMLInputElement);
  #watch = new NewsWatch();
  /**
   * @type {import("./news.js").Told | undefined} the states that the page has reported; absent before it has a list of
   *   servers
   */
  #told;
  #isEndTold = false;
  #say;

  /** @param {(text: string) => void} say shows a message on the page */
  constructor(say) {
    this.#say = say;
    find("notify-row", HTMLElement).hidden = false;
    this.#switch.checked = Notification.permission === "granted" && readStored(notificationsKey) !== undefined;
    this.#switch.addEventListener("change", () => this.#handleSwitch());
  }

  /** Whether notifications are switched on. */
  get isOn() {
    return this.#switch.checked;
  }

  /**
   * Shows the news. Changes that happen while notifications are switched off are not shown later.
   *
   * @param {import("./ring.js").Ring} ring
   */
  look({ members, status }) {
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

  async #handleSwitch() {
    if (this.isOn && await Notification.requestPermission() !== "granted") {
      this.#switch.checked = false;
      this.#say("Your browser blocks the notifications of this page: allow them in its settings");
    }
    if (this.isOn) {
      this.#show("Notifications look like this", "You get them while the page is open.");
    }
    store(notificationsKey, this.isOn ? "on" : undefined);
  }

  /**
   * @param {string} title
   * @param {string} body
   */
  #show(title, body) {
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
