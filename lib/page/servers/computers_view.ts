/** Shows the computers that have joined below the servers, and lets the owner forget one. */
import { formatDay } from "../../status/units.ts";
import { home, ringUrl } from "../addresses.ts";
import { send } from "../command.ts";
import { ask } from "../controls/question.ts";
import { readJson } from "../read_json.ts";
import { element, find } from "../shared/element.ts";
import type { Ring } from "./ring.ts";

/** How often the list is read while it is shown, in milliseconds. */
const readMs = 10_000;

/** The list of computers, and the report about those that were forgotten. It is hidden while both are empty. */
export class ComputersView {
  #list = element("ul", { class: "card", "aria-label": "Computers" });
  #report = element("div", { role: "status" });
  #root = element("div", { id: "computers" }, element("h2", {}, "Computers"), this.#list, this.#report);
  #readAt = -Infinity;
  /** The same list is not rendered again, so that its buttons keep the focus. */
  #shown = "";

  constructor() {
    this.#root.hidden = true;
    find("mirrors", HTMLElement).before(this.#root);
  }

  /** Reads the list, unless it was read a moment ago. */
  async show(ring: Ring): Promise<void> {
    if (!ring.isOwner || !ring.hasSecret || !ring.status?.knowsComputers) this.#render([]);
    else if (!document.hidden && performance.now() - this.#readAt >= readMs) await this.#read();
  }

  async #read(): Promise<void> {
    this.#readAt = performance.now();
    this.#render((await readJson("computers.json"))?.computers ?? []);
  }

  /** The report stays without a login: this page's login may have ended with the forgotten computer. */
  #render(computers: readonly { name: string; usedAt: number }[]): void {
    this.#list.hidden = computers.length === 0;
    this.#root.hidden = computers.length === 0 && !this.#report.hasChildNodes();
    if (this.#shown === JSON.stringify(computers)) return;
    this.#shown = JSON.stringify(computers);
    this.#list.replaceChildren(...computers.map(({ name, usedAt }) => {
      const button = element("button", { type: "button", "aria-label": `Forget ${name}` }, "Forget");
      button.addEventListener("click", () => this.#forget(name));
      const used = element("span", { class: "soft" }, `last used on ${formatDay(usedAt)}`);
      return element("li", {}, element("b", {}, name), used, button);
    }));
  }

  async #forget(name: string): Promise<void> {
    const text = "Its key, its logins and its invitations end. To come back, it has to join again.";
    if (await ask({ title: `Forget ${name}?`, text, confirm: "Forget" }) === undefined) return;
    const answer = await send(ringUrl(home, `forget-computer?computer=${encodeURIComponent(name)}`), {
      method: "POST",
    });
    const lines: string[] = "error" in answer
      ? [answer.error]
      : [`${name} is forgotten.`, ...(await answer.reply.json()).lines];
    this.#report.append(element("p", {}, lines.join("\n").replaceAll("`", "")));
    await this.#read();
  }
}
