/** Shows the servers as a circle, and as a list that begins with those that have problems. */
import { Circle, keyOf } from "./circle.js";
import { element, find, setAttributes, setText } from "./element.js";
import { describeServer } from "./facts.js";
import { serverRoute } from "./route.js";
import { formatMs } from "./state.js";
import { formatSize } from "./units.js";

/** @typedef {import("./facts.js").ListedFacts} ServerFacts */

/** The order of the list, by state. */
const order = ["dead", "full", "slow", "joining", "alive", "left"];

/** The bar shows a warning if more than this share of the room is used. */
const tightShare = 0.9;

/** Shows all servers. */
export class ServersView {
  /** The large circle. */
  circle = new Circle(find("servers-picture", HTMLElement), {
    width: 460,
    radius: 131,
    radiusMany: 189,
    size: 19,
    labelsMax: 8,
  });
  #list = find("servers-list", HTMLElement);
  /** @type {Map<string, ServerRow>} by id */
  #rows = new Map();

  /**
   * @param {readonly ServerFacts[]} servers in the order of the circle
   * @param {string} chosen the address of the selected server
   */
  show(servers, chosen) {
    const live = servers.filter(({ state }) => state !== "dead" && state !== "left").length;
    const all = servers.filter(({ state }) => state !== "left").length;
    this.circle.show(servers, { title: `${live} of ${all}`, text: "answer", chosen });
    const sorted = servers.toSorted((a, b) => order.indexOf(a.state) - order.indexOf(b.state));
    const rows = sorted.map((server) => {
      const row = this.#rows.get(server.id) ?? new ServerRow();
      this.#rows.set(server.id, row);
      row.show(server, server.address === chosen);
      return row.root;
    });
    const isSame = rows.length === this.#list.children.length &&
      rows.every((row, index) => row === this.#list.children[index]);
    // Replaces the rows only if their order has changed, because moving an element removes its focus.
    if (!isSame) this.#list.replaceChildren(...rows);
  }
}

/** One server in the list. */
class ServerRow {
  #key = element("span");
  #name = element("b");
  #said = element("small");
  #disk = element("span", { class: "disk" }, element("span"), element("i"));
  #link = element("a", {}, this.#key, element("span", {}, this.#name, this.#said), this.#disk);
  root = element("li", {}, this.#link);
  #sign = "";

  /**
   * @param {ServerFacts} server
   * @param {boolean} isChosen
   */
  show(server, isChosen) {
    const { name, address, state, isOwn, equality, share, answerMs } = server;
    const sign = [state, isOwn, equality, share].join();
    if (sign !== this.#sign) this.#key.replaceChildren(keyOf(server));
    this.#sign = sign;
    const answer = state === "alive" && answerMs !== undefined ? ` · ${formatMs(answerMs)}` : "";
    setAttributes(this.root, { class: state });
    setAttributes(this.#link, { href: serverRoute(address), "aria-current": isChosen && "true" });
    setText(this.#name, name);
    setText(this.#said, `${describeServer(server)}${answer}${server.way ? ` · ${server.way}` : ""}`);
    showDisk(this.#disk, server);
  }
}

/**
 * Shows how full the room of a server is: text, and a bar.
 *
 * @param {HTMLElement} root
 * @param {Pick<ServerFacts, "storedBytes" | "bytesLeft">} server
 */
export function showDisk(root, { storedBytes, bytesLeft }) {
  const [text, bar] = root.children;
  const isKnown = storedBytes !== undefined && bytesLeft !== undefined;
  root.hidden = !isKnown;
  if (!isKnown || text === undefined || !(bar instanceof HTMLElement)) return;
  const share = storedBytes / Math.max(1, storedBytes + bytesLeft);
  setText(text, `${formatSize(bytesLeft)} free`);
  root.classList.toggle("tight", share > tightShare);
  bar.style.setProperty("--full", `${Math.round(share * 100)}%`);
}
