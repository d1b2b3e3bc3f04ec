/** Deploys: previews that are not live yet, and those that were made live, with Undo. */
import type { Preview } from "../../protocol/http_replies.ts";
import { countText } from "../../runtime/counts.ts";
import { home, isOutsideSite, publicUrl, ringUrl } from "../addresses.ts";
import { authorOf } from "./authors.ts";
import { beginCommand, send } from "../command.ts";
import { copyLine } from "../controls/copy_line.ts";
import { onPress } from "../controls/presses.ts";
import { element, find, replaceContent } from "../shared/element.ts";
import type { History } from "./history.ts";
import { deedItem } from "./history_view.ts";
import { icon } from "../controls/icon.ts";
import { readJson } from "../read_json.ts";
import type { Ring } from "../servers/ring.ts";
import { formatExactly, formatMoment } from "../../status/units.ts";

/** The most live deploys that are shown. */
const liveMax = 10;

/** Shows the previews, and makes them live. */
export class Deploys {
  #ring;
  #history;
  #actions;
  #previews = find("previews", HTMLElement);
  #live = find("live", HTMLElement);
  /** The previews that are shown, as JSON. They are rendered again only after a change, to keep the focus. */
  #shown = "";
  /** The number of previews. */
  #count = 0;

  constructor(
    ring: Ring,
    history: History,
    actions: { onDone: (done: { text: string; command?: string }) => void; onUndo: (command: string) => void },
  ) {
    this.#ring = ring;
    this.#history = history;
    this.#actions = actions;
  }

  /** Whether there is a preview, or a folder was made live as a whole. */
  get isUsed(): boolean {
    return this.#count > 0 || this.#history.deeds.some(({ isDeploy }) => isDeploy);
  }

  /** Reads the previews again, and shows them and the live deploys. */
  async load(): Promise<void> {
    this.showLive();
    const previews = (await readJson("previews.json"))?.previews;
    if (previews === undefined && this.#shown === "") {
      const text = "To see previews, log in with the ring's secret.";
      this.#previews.replaceChildren(element("p", { class: "soft" }, text));
    }
    const shown = JSON.stringify(previews);
    if (previews === undefined || shown === this.#shown) return;
    this.#shown = shown;
    this.#count = previews.length;
    this.#previews.replaceChildren(
      ...(previews.length === 0
        ? [
          element("p", { class: "soft" }, "Look at a site before it is live. This makes a preview:"),
          copyLine("ring sync site/ --preview"),
        ]
        : [element("ol", {}, ...previews.map((preview) => this.#item(preview)))]),
    );
  }

  /** Shows the latest live deploys of the history. */
  showLive(): void {
    const deeds = this.#history.deeds.filter(({ isDeploy }) => isDeploy).slice(0, liveMax);
    const { onUndo } = this.#actions;
    const items = deeds.map((deed) => deedItem(deed, { onUndo, when: formatMoment(deed.at) }));
    replaceContent(
      this.#live,
      ...(items.length === 0 ? [] : [element("h2", { class: "sub" }, "Made live"), element("ol", {}, ...items)]),
    );
  }

  #item(preview: Preview): HTMLLIElement {
    const { folder, files, by, made, until } = preview;
    const place = folder === "" ? "All files" : folder;
    const count = files === undefined ? "" : `, ${countText(files, "file")}`;
    const open = { class: "button", target: "_blank", rel: "noopener" };
    const publish = element("button", { type: "button", class: "primary" }, "Make live");
    onPress(publish, () => this.#publish(preview));
    const words = element(
      "div",
      {},
      element("p", {}, element("b", {}, place), count),
      element(
        "small",
        { title: `Kept until ${formatExactly(Date.parse(until))}` },
        `${by === undefined ? "" : `${authorOf({ by }, this.#ring)}, `}not live yet`,
      ),
      element(
        "div",
        { class: "buttons" },
        publish,
        // No address of the site shows a private folder.
        ...isOutsideSite(folder, this.#ring.status)
          ? []
          : [element("a", { ...open, href: this.#urlOf(preview) }, icon("out"), "Open")],
      ),
    );
    const time = element("time", { datetime: made }, formatMoment(Date.parse(made)));
    return element("li", {}, time, element("span", { class: "sym" }, icon("layers")), words);
  }

  /** The address of a preview: at a domain that shows its folder, or else at the server that the page came from. */
  #urlOf({ id, folder, hasOwnOrigin }: Preview): string {
    const url = publicUrl(folder, this.#ring.status);
    const root = url.startsWith(home) ? home : new URL("/", url).href;
    const address = new URL(`preview/${id}/${url.slice(root.length)}`, ringUrl(root));
    // The service worker of the site does not answer at this spelling of its host name.
    if (hasOwnOrigin) address.hostname += ".";
    return address.href;
  }

  async #publish({ id, folder }: Preview): Promise<void> {
    const { id: command, headers } = beginCommand(`publish ${id.slice(0, 12)}`);
    const answer = await send(ringUrl(home, `publish?id=${id}`), { method: "POST", headers });
    const what = folder === "" ? "The preview" : `The preview of ${folder}`;
    this.#actions.onDone(
      "error" in answer
        ? { text: `Not made live: ${answer.error}` }
        : { text: `${what} is live on all servers`, command },
    );
    this.#history.refresh();
    await this.load();
  }
}
