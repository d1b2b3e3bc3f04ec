/** The panel of a server: its numbers, and the buttons to remove it from the ring. */
import { countText, sizeText } from "../../runtime/counts.ts";
import { home, ringUrl } from "../addresses.ts";
import { send } from "../command.ts";
import { copyLine } from "../controls/copy_line.ts";
import { element, setText } from "../shared/element.ts";
import { describeServer, type ListedFacts as ServerFacts } from "./facts.ts";
import { icon } from "../controls/icon.ts";
import type { Panel } from "../controls/panel.ts";
import { pressButton } from "../controls/presses.ts";
import { ask } from "../controls/question.ts";
import { showDisk } from "./servers_view.ts";
import { readJson } from "../read_json.ts";
import { isLoopbackAddress } from "../../status/members.ts";
import { describeOthers, type Health, namesOf, partsOf, startStep } from "../../status/problems.ts";
import { formatMs, isInDoubt, serverName } from "../../status/state.ts";
import { capitalize, formatDuration } from "../../status/units.ts";
import { localAddressOf } from "./local_address.ts";

/** A clock counts as wrong if it differs by at least this time, in milliseconds. */
const clockMs = 2000;

/** A server that the user wants to remove. */
type Dismissed = { id: string; address: string; name: string; isGone: boolean };

type Question = Parameters<typeof ask>[0];

/** Shows one server. */
export class ServerPanel {
  #panel;
  #onDone;
  /**
   * Identifies the server, its state and the facts that the panel shows. While these are the same, only the values are
   * updated.
   */
  #shown = "";
  #facts = new Map<string, HTMLElement>();
  #disk = element("p", { class: "disk" }, element("span"), element("i"));
  #said = element("p");

  /** @param onDone shows what was done, or why it has failed */
  constructor(panel: Panel, onDone: (text: string) => void) {
    this.#panel = panel;
    this.#onDone = onDone;
  }

  show(server: ServerFacts): void {
    const { id, name, state, isOwn } = server;
    const facts = factsOf(server);
    const shown = [id, name, state, ...facts.map(([term]) => term)].join();
    if (!this.#panel.isOpen || shown !== this.#shown) {
      this.#shown = shown;
      this.#facts = new Map(facts.map(([term]) => [term, element("dd")]));
      const items = [...this.#facts].flatMap(([term, value]) => [element("dt", {}, term), value]);
      this.#panel.open({
        title: serverName(name),
        closeTo: "#/servers",
        content: [
          this.#said,
          element("dl", { class: "facts" }, ...items),
          this.#disk,
          this.#buttons(server),
          ...(state === "dead" && !isOwn ? startHelp(server) : []),
        ],
      });
    }
    setText(this.#said, sentenceOf(server));
    this.#said.className = state === "dead" ? "bad" : "soft";
    for (const [term, value] of facts) {
      const place = this.#facts.get(term);
      if (place !== undefined) setText(place, value);
    }
    showDisk(this.#disk, server);
  }

  #buttons({ id, address, name, state, isOwn, href }: ServerFacts): HTMLDivElement {
    const isGone = state === "dead" || state === "left";
    const dismiss = () => this.#dismiss({ id, address, name: serverName(name), isGone });
    const opener = !isOwn && href !== undefined &&
      element("a", { class: "button", href }, icon("out"), "Open its web UI");
    return element(
      "div",
      { class: "buttons" },
      opener,
      pressButton({}, dismiss, isGone ? "Forget it" : "Let it leave"),
    );
  }

  async #dismiss({ id, address, name, isGone }: Dismissed): Promise<void> {
    const health = await readJson("health.json");
    const answer = await ask(isGone ? askToForget({ id, name }, health) : askToLeave({ id, name }, health));
    if (answer === undefined) return;
    const query = new URLSearchParams({ member: address });
    const action = isGone ? "forget" : "leave";
    const sent = await send(ringUrl(home, `${action}?${query}`), { method: "POST" });
    if ("error" in sent) return this.#onDone(`${name} was not removed: ${sent.error}`);
    this.#onDone(isGone ? `${name} is forgotten` : `${name} leaves the ring`);
    location.hash = "#/servers";
  }
}

/** Warns, in the words of the health, unless another server has every file. */
function askToForget({ id, name }: Pick<Dismissed, "id" | "name">, health: Health | undefined): Question {
  const title = `Forget ${name}?`;
  const others = health?.servers.filter((server) => server.id !== id) ?? [];
  const effect = "Forget it only if it never comes back: the other servers stop waiting for it.";
  if (others.some(({ has }) => has === "everything")) {
    return { title, text: `${describeOthers(others)} ${effect}`, confirm: "Forget it" };
  }
  const names =
    health?.problems.filter(({ server, folders }) => server === id && folders).flatMap(({ names: _, ...problem }) =>
      namesOf(problem)
    ) ?? [];
  const risk = names.length === 0 ? describeOthers(others) : `Only that server has ${names.join(", ")}.`;
  const advice = "First try to start it, or restore its files from a backup. Keep its data folder.";
  return { title, text: `${risk} ${advice} ${effect}`, confirm: "Forget it anyway" };
}

/** The server refuses to leave with the only copies of files, as long as another server answers. */
function askToLeave({ id, name }: Pick<Dismissed, "id" | "name">, health: Health | undefined): Question {
  const others = health?.servers.filter((server) => server.id !== id) ?? [];
  const copies = health?.servers.length === 1
    ? "It is the only server: nobody can then reach its files."
    : describeOthers(others);
  return {
    title: `Let ${name} leave the ring?`,
    text: `It stops. ${copies} To bring it back, start it again.`,
    confirm: "Let it leave",
  };
}

function sentenceOf(server: ServerFacts): string {
  if (server.state !== "alive") {
    return `${capitalize(describeServer(server))}.`;
  }
  if (isInDoubt(server)) {
    return `Answers, but ${server.has === "everything" ? "has other files" : describeServer(server)}.`;
  }
  return server.isOwn ? "Shows you this page." : "Answers.";
}

function factsOf(server: ServerFacts): [string, string][] {
  const { address, files, storedBytes, pastBytes, answerMs, version, aheadMs, uptimeSeconds, certifiedUntil } = server;
  const clock = aheadMs === undefined || Math.abs(aheadMs) < clockMs
    ? "right"
    : `${formatDuration(Math.abs(aheadMs))} ${aheadMs > 0 ? "ahead" : "behind"}`;
  return [
    ["Address", localAddressOf(address)],
    ...known("Reached", server.way, (way) => way),
    ...known("State", server.holding, (holding) => holding),
    ...known("Files", files, (files) => files.toLocaleString("en")),
    ...known("Size of files", storedBytes, sizeText),
    ...known("Older versions", pastBytes?.versions, sizeText),
    ...known("Log", pastBytes?.log, sizeText),
    ...known("Answers in", answerMs, formatMs),
    ...known("Release", version, (version) => version),
    ...known("Clock", aheadMs, () => clock),
    ...known("Running for", uptimeSeconds, (seconds) => formatUptime(seconds)),
    ...known("Certificate valid to", certifiedUntil, (until) => new Date(until).toISOString().slice(0, 10)),
  ];
}

/** @returns an empty list if the value is unknown */
function known<Value>(term: string, value: Value | undefined, format: (value: Value) => string): [string, string][] {
  return value === undefined ? [] : [[term, format(value)]];
}

function formatUptime(seconds: number): string {
  const days = Math.floor(seconds / 86_400);
  return days > 1 ? countText(days, "day") : formatDuration(seconds * 1000);
}

function startHelp({ address }: ServerFacts): HTMLElement[] {
  return partsOf(startStep({ isLocal: isLoopbackAddress(address) })).map((part) =>
    typeof part === "string" ? element("p", { class: "small soft" }, part) : copyLine(part.code)
  );
}
