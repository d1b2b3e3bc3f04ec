/** Deploys: previews that are not live yet, and those that were made live, with Undo. */
import { home, publicUrl, ringUrl } from "./addresses.js";
import { authorOf } from "./authors.js";
import { beginCommand, send } from "./command.js";
import { copyLine } from "./copy_line.js";
import { element, find, replaceContent } from "./element.js";
import { deedItem } from "./history_view.js";
import { icon } from "./icon.js";
import { readJson } from "./read_json.js";
import { formatCount, formatExactly, formatMoment } from "./units.js";

/**
 * A preview, as `previews.json` has it.
 *
 * @typedef {object} Preview
 * @property {string} id
 * @property {string} folder empty for all files
 * @property {number} [files]
 * @property {string} [by] the IP address of the client that made it
 * @property {boolean} [hasOwnOrigin] whether it is shown at the host name with a dot at its end
 * @property {string} made
 * @property {string} until
 */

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

  /**
   * @param {import("./ring.js").Ring} ring
   * @param {import("./history.js").History} history
   * @param {{ onDone: (done: { text: string, command?: string }) => void, onUndo: (command: string) => void }} actions
   */
  constructor(ring, history, actions) {
    this.#ring = ring;
    this.#history = history;
    this.#actions = actions;
  }

  /** Whether there is a preview, or a folder was made live as a whole. */
  get isUsed() {
    return this.#count > 0 || this.#history.deeds.some(({ isDeploy }) => isDeploy);
  }

  /** Reads the previews again, and shows them and the live deploys. */
  async load() {
    this.showLive();
    /** @type {Preview[] | undefined} */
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
  showLive() {
    const deeds = this.#history.deeds.filter(({ isDeploy }) => isDeploy).slice(0, liveMax);
    const { onUndo } = this.#actions;
    const items = deeds.map((deed) => deedItem(deed, { onUndo, when: formatMoment(deed.at) }));
    replaceContent(
      this.#live,
      ...(items.length === 0 ? [] : [element("h2", { class: "sub" }, "Made live"), element("ol", {}, ...items)]),
    );
  }

  /** @param {Preview} preview */
  #item(preview) {
    const { folder, files, by, made, until } = preview;
    const place = folder === "" ? "All files" : folder;
    const count = files === undefined ? "" : `, ${formatCount(files, "file")}`;
    const open = { class: "button", target: "_blank", rel: "noopener" };
    const publish = element("button", { type: "button", class: "primary" }, "Make live");
    publish.addEventListener("click", () => this.#publish(preview, publish));
    const words = element(
      "div",
      {},
      element("p", {}, element("b", {}, place), count),
      element(
        "small",
        { title: `Kept until ${formatExactly(Date.parse(until))}` },
        `${by === undefined ? "" : `${authorOf(by, this.#ring)}, `}not live yet`,
      ),
      element(
        "div",
        { class: "buttons" },
        publish,
        element("a", { ...open, href: this.#urlOf(preview) }, icon("out"), "Open"),
      ),
    );
    const time = element("time", { datetime: made }, formatMoment(Date.parse(made)));
    return element("li", {}, time, element("span", { class: "sym" }, icon("layers")), words);
  }

  /**
   * The address of a preview: at a domain that shows its folder, or else at the server that the page came from.
   *
   * @param {Preview} preview
   */
  #urlOf({ id, folder, hasOwnOrigin }) {
    const url = publicUrl(folder, this.#ring.status);
    const { path = "" } = this.#ring.status?.sites?.[0] ?? {};
    const root = url.startsWith(home) ? home : new URL(`/${path}`, url).href;
    const address = new URL(ringUrl(root, `preview/${id}/${url.slice(root.length)}`));
    // The service worker of the site does not answer at this spelling of its host name.
    if (hasOwnOrigin) address.hostname += ".";
    return address.href;
  }

  /**
   * @param {Preview} preview
   * @param {HTMLButtonElement} button
   */
  async #publish({ id, folder }, button) {
    button.disabled = true;
    const { id: command, headers } = beginCommand(`publish ${id.slice(0, 12)}`);
    const answer = await send(ringUrl(home, `publish?id=${id}`), { method: "POST", headers });
    button.disabled = false;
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
