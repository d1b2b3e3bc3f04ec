/** The panel of the chosen server, with its actions, or of the chosen message. */
import { button, element, find, setText } from "../../../page/shared/element.ts";
import { encodeMessage } from "../../../protocol/wire/messages.ts";
import type { MemberMessage } from "../../../ring/message.ts";
import type { Server } from "../../../simulator/server.ts";
import { type Action, action, itemLengthMax } from "../action.ts";
import { type Control, item } from "../lesson.ts";
import type { Run } from "../run.ts";
import { lastItem, versionsOf } from "../versions.ts";
import { timeText } from "../../grade/recording.ts";
import { writerMark } from "./story.ts";

/** The size of the length at the beginning of a message, in bytes. */
const lengthBytes = 4;

/** Actions whose buttons replace each other. */
const pairs: Partial<Record<Action["type"], string>> = {
  kill: "life",
  start: "life",
  stop: "freeze",
  go: "freeze",
  fill: "disk",
  empty: "disk",
};

/** How many files of a server are listed. */
const filesMax = 12;

/** Shows the chosen server or message. */
export class Chosen {
  #title = find("chosen-title", HTMLElement);
  #host = find("chosen", HTMLElement);
  #timer = find("timer", HTMLElement);
  #actions = find("actions", HTMLElement);
  #onAction;
  /** The name that is written in the field for files. */
  #item = item;
  /** The current contents, as JSON. Unchanged buttons are not rendered again, to keep the focus. */
  #shown = "";

  constructor(onAction: (action: Action) => void) {
    this.#onAction = onAction;
  }

  /** Scrolls to the panel: in a narrow window it is below the picture and its controls. */
  reveal(): void {
    const panel = this.#title.parentElement;
    panel?.scrollTo(0, 0);
    panel?.scrollIntoView({ block: "nearest" });
  }

  /** Shows a message in place of the server. The buttons below the picture stay. */
  showMessage(message: MemberMessage): void {
    this.#shown = "";
    setText(this.#timer, "");
    const { head, body } = encodeMessage(message);
    const text = head.subarray(lengthBytes);
    const json = JSON.stringify(JSON.parse(new TextDecoder().decode(text)), null, 1);
    setText(this.#title, `${message.type}, as it is on the wire`);
    const size = `${lengthBytes} bytes with the length, then ${text.length} bytes of JSON${
      body === undefined ? "" : `, then ${body.length} bytes of files`
    }`;
    this.#host.replaceChildren(element("p", { class: "soft" }, size), element("pre", {}, json));
  }

  /**
   * Shows a server with all its actions. In a lesson, only the actions that it needs are shown, below the picture.
   *
   * @param controls of the lesson
   */
  showServer(run: Run, server: Server, controls?: readonly Control[]): void {
    const wake = server.isUp ? run.wakeOf(server) : undefined;
    const due = wake === undefined ? "" : `Its next timer is due at ${timeText(wake)}.`;
    setText(this.#timer, due);
    const view = this.#read(run, server);
    const versions = versionsOf(run);
    const text = JSON.stringify([view, controls, versions, lastItem(run)]);
    if (text === this.#shown) return;
    this.#shown = text;
    setText(this.#title, `Server ${server.name}`);
    const focused = document.activeElement?.getAttribute("data-key");
    const all = controls === undefined
      ? [this.#buttons(server), this.#files(server), this.#linkButtons(run, server)]
      : [];
    this.#host.replaceChildren(...all, ...lists(view), ...history(run, versions));
    this.#actions.replaceChildren(
      ...controls?.flatMap((control) => this.#lessonButton(control, { run, server }) ?? []) ?? [],
    );
    const again = focused && document.querySelector(`[data-key="${focused}"]`);
    if (again instanceof HTMLElement) again.focus({ preventScroll: true });
  }

  #read(run: Run, server: Server) {
    const { process, disk, name, address } = server;
    const members = run.listOf(server).map(({ id, status }) => `${run.world.trace.nameOf(id)} ${status}`);
    const files = disk.records.slice(0, filesMax).map(({ name, deleted, stamp }) =>
      `${name}${deleted ? ", deleted" : ""} (${run.describeStamp(stamp)})`
    );
    const cuts = run.world.servers.map((other) => [other.name, run.world.network.isCutFrom(address, other.address)]);
    return { name, address, state: process?.state, isFull: disk.isFull, members, files, cuts };
  }

  #button(label: string, what: Action, attributes: Record<string, string | boolean> = {}): HTMLButtonElement {
    // Buttons that replace each other share a key, so the focus stays.
    return button({ "data-key": pairs[what.type] ?? what.type, ...attributes }, () => this.#onAction(what), label);
  }

  /** The button for a control of a lesson; `undefined` if the control is not for a single server. */
  #lessonButton(
    control: Control,
    { run, server }: { run: Run; server: Server },
  ): HTMLButtonElement | HTMLDivElement | undefined {
    const { name, isUp, process } = server;
    switch (control) {
      case "put":
        return this.#button(`Put ${item} at ${name}`, action("put", name, item), { disabled: !isUp });
      case "get":
        return this.#button(`Get ${item} at ${name}`, action("get", name, item), { disabled: !isUp });
      case "delete":
        return this.#button(`Delete ${item} at ${name}`, action("delete", name, item), { disabled: !isUp });
      case "kill":
        return isUp
          ? this.#button(`Kill ${name}`, action("kill", name))
          : this.#button(`Start ${name}`, action("start", name));
      case "freeze":
        return process?.state === "paused"
          ? this.#button(`Unfreeze ${name}`, action("go", name))
          : this.#button(`Freeze ${name}`, action("stop", name), { disabled: !isUp });
      case "links":
        return this.#linkButtons(run, server);
    }
  }

  #buttons({ name, process, isUp, disk }: Server): HTMLDivElement {
    if (!isUp) return element("div", { class: "row" }, this.#button("Start", action("start", name)));
    const offer = (label: string, type: Action["type"]) => this.#button(label, action(type, name));
    return element(
      "div",
      { class: "row" },
      offer("Kill", "kill"),
      process?.state === "paused" ? offer("Unfreeze", "go") : offer("Freeze", "stop"),
      offer("Shut down", "leave"),
      disk.isFull ? offer("Free its disk", "empty") : offer("Fill its disk", "fill"),
      offer("Clock +2 min", "clock"),
      offer("Add a server after it", "add"),
    );
  }

  #files({ name, isUp }: Server): HTMLDivElement {
    const field = element("input", {
      type: "text",
      value: this.#item,
      maxlength: itemLengthMax,
      "data-key": "item",
      "aria-label": "Name of the file",
      spellcheck: "false",
      autocomplete: "off",
    });
    field.addEventListener("input", () => this.#item = field.value);
    const buttons = ([["put", "Put"], ["get", "Get"], ["delete", "Delete"]] as const).map(([type, label]) => {
      const act = () =>
        this.#item.trim() === "" ? field.focus() : this.#onAction(action(type, name, this.#item.trim()));
      return button({ disabled: !isUp, "data-key": type }, act, label);
    });
    return element("div", { class: "row" }, field, ...buttons);
  }

  #linkButtons({ world }: Run, { name, address }: Server): HTMLDivElement {
    const others = world.servers.filter((other) => other.name !== name);
    const buttons = others.map((other) => {
      const isCut = world.network.isCutFrom(address, other.address);
      return this.#button(other.name, action(isCut ? "join" : "cut", name, other.name), {
        "aria-pressed": `${isCut}`,
        "data-key": `way.${other.name}`,
        title: isCut ? "Cut: click to repair" : "Click to cut this link",
      });
    });
    return element("div", { class: "row ways" }, element("span", { class: "soft" }, "It can send to"), ...buttons);
  }
}

/** All versions of the file that was written last, and the servers that have each of them. */
function history(run: Run, versions: ReturnType<typeof versionsOf>): (HTMLHeadingElement | HTMLUListElement)[] {
  if (versions.length === 0) return [];
  const lines = versions.map(({ writer, deleted, at, holders, keepers }) => {
    const spots = [
      ...(holders.length === 0 ? [] : [`on ${holders.join(", ")}`]),
      ...(keepers.length === 0 ? [] : [`kept as an older version on ${keepers.join(", ")}`]),
    ];
    const where = spots.join("; ") || "on no server now";
    const what = `${deleted ? "deleted" : "written"} at ${writer}, ${timeText(at)}: ${where}`;
    return element("li", {}, writerMark(run, writer), " ", what);
  });
  return [
    element("h3", {}, `Versions of ${lastItem(run)} in the ring, the newest first`),
    element("ul", { id: "versions" }, ...lines),
  ];
}

function lists({ members, files, address }: { members: string[]; files: string[]; address: string }): HTMLElement[] {
  const list = (lines: readonly string[]) => element("ul", {}, ...lines.map((line) => element("li", {}, line)));
  return [
    element("h3", {}, `Its list of servers (its address is ${address})`),
    members.length === 0 ? element("p", {}, "This server is not running.") : list(members),
    element("h3", {}, "Files on its disk, and when they were written"),
    files.length === 0 ? element("p", {}, "The disk is empty.") : list(files),
  ];
}
