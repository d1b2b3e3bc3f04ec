/** Shows the servers as a circle, and as a list that begins with those that have problems. */
import { sizeText } from "../../runtime/counts.ts";
import { isLoopbackAddress } from "../../status/members.ts";
import { oldServers } from "../../status/releases.ts";
import { call } from "../command.ts";
import { onPress } from "../controls/presses.ts";
import { copyLine } from "../controls/copy_line.ts";
import { capitalize, formatMoment } from "../../status/units.ts";
import { Circle, keyOf, markOf } from "./circle.ts";
import { element, find, setAttributes, setText } from "../shared/element.ts";
import { describeServer, type ListedFacts as ServerFacts } from "./facts.ts";
import { serverRoute } from "../route.ts";
import { formatMs } from "../../status/state.ts";
import { joinCommand } from "./join_command.ts";
import type { Ring } from "./ring.ts";

/** The order of the list, by state. */
const order = ["dead", "full", "slow", "joining", "lacking", "alive", "left"];

/** The bar shows a warning if more than this share of the room is used. */
const tightShare = 0.9;

let shown = "";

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
  showInvitation = showInvitation;
  #list = find("servers-list", HTMLElement);
  /** By id. */
  #rows = new Map<string, ServerRow>();

  /**
   * @param servers in the order of the circle
   * @param chosen the address of the selected server
   */
  show(servers: readonly ServerFacts[], chosen: string): void {
    const live = servers.filter(({ state }) => state !== "dead" && state !== "left").length;
    this.circle.show(servers, { title: `${live} of ${servers.length}`, text: "answer", chosen });
    const sorted = servers.toSorted((a, b) => order.indexOf(markOf(a)) - order.indexOf(markOf(b)));
    const old = oldServers(servers);
    const rows = sorted.map((server) => {
      const row = this.#rows.get(server.id) ?? new ServerRow();
      this.#rows.set(server.id, row);
      row.show(server, { isChosen: server.address === chosen, isOld: old.includes(server) });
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

  show(server: ServerFacts, { isChosen, isOld }: { isChosen: boolean; isOld: boolean }): void {
    const { name, address, state, isOwn, share, answerMs, holding } = server;
    const sign = [markOf(server), isOwn, share].join();
    if (sign !== this.#sign) this.#key.replaceChildren(keyOf(server));
    this.#sign = sign;
    const answer = state === "alive" && answerMs !== undefined && formatMs(answerMs);
    setAttributes(this.root, { class: state });
    setAttributes(this.#link, { href: serverRoute(address), "aria-current": isChosen && "true" });
    setText(this.#name, name);
    // The page's own words for these states are about files, which the health knows better.
    const isReplaced = state === "joining" || markOf(server) === "lacking" || (state === "alive" && !isOwn) ||
      holding?.startsWith(state);
    const seen = !(holding && isReplaced) && describeServer(server);
    const notes = [seen, state !== "dead" && holding, answer, server.way, isOld && `old release ${server.version}`];
    setText(this.#said, notes.filter(Boolean).join(" · "));
    showDisk(this.#disk, server);
  }
}

/** Shows how full the room of a server is: text, and a bar. */
export function showDisk(
  root: HTMLElement,
  { storedBytes, bytesLeft }: Pick<ServerFacts, "storedBytes" | "bytesLeft">,
): void {
  const [text, bar] = root.children;
  const isKnown = storedBytes !== undefined && bytesLeft !== undefined;
  root.hidden = !isKnown;
  if (!isKnown || text === undefined || !(bar instanceof HTMLElement)) return;
  const share = storedBytes / Math.max(1, storedBytes + bytesLeft);
  setText(text, `${sizeText(bytesLeft)} free`);
  root.classList.toggle("tight", share > tightShare);
  bar.style.setProperty("--full", `${Math.round(share * 100)}%`);
}

/** Shows the command that adds a server, or a button that creates an invitation. */
function showInvitation(ring: Ring): void {
  const [first] = ring.circle;
  if (first === undefined || ring.status === undefined) return;
  const { takesInvitations } = ring;
  const command = takesInvitations ? "" : joinCommand(first, ring);
  if (shown === `${takesInvitations} ${command}`) return;
  shown = `${takesInvitations} ${command}`;
  const step = takesInvitations ? "make an invitation, and run its command" : "run this";
  const place = isLoopbackAddress(first.address)
    ? `Only this machine can reach the ring. To try another server on it, ${step}.`
    : `${capitalize(step)} on any machine that reaches this one.`;
  const host = find("invitation", HTMLElement);
  if (host.previousElementSibling !== null) setText(host.previousElementSibling, `${place} It fetches every file.`);
  if (!takesInvitations) return host.replaceChildren(copyLine(command));
  const button = element("button", { type: "button" }, "Make an invitation");
  const note = element("p", { class: "small soft" });
  onPress(button, async () => {
    const answer = await call("invite");
    if ("error" in answer) return setText(note, answer.error);
    const { invitation, until } = answer.json;
    setText(note, `Valid until ${formatMoment(until)}. It gives access to all files: send it to people you trust.`);
    host.replaceChildren(copyLine(`ring server --join ${invitation}`), note, button);
    setText(button, "Make another");
  });
  host.replaceChildren(button, note);
}
