/** Deploys: previews that are not live yet, and the deploys of each site, any of which can be made live again. */
import { describeOthers } from "../../status/deploy_sentences.ts";
import type { Preview, Replies } from "../../protocol/http_replies.ts";
import { countText } from "../../runtime/counts.ts";
import { isLive as isLiveMember } from "../../status/members.ts";
import { formatExactly, formatMoment } from "../../status/units.ts";
import { home, isOutsideSite, publicUrl, ringUrl } from "../addresses.ts";
import { inPageWords } from "../advice.ts";
import { beginCommand, call, type Done } from "../command.ts";
import { copyLine } from "../controls/copy_line.ts";
import { icon } from "../controls/icon.ts";
import { pressButton } from "../controls/presses.ts";
import { ask } from "../controls/question.ts";
import { readJson } from "../read_json.ts";
import type { Ring } from "../servers/ring.ts";
import { element, find, replaceContent } from "../shared/element.ts";
import { authorOf } from "./authors.ts";
import { describePlan } from "./undoing.ts";

type Deploy = Replies["deploys.json"]["deploys"][number];

/** Shows the previews and the deploys, and makes them live. */
export class Deploys {
  #ring;
  #actions;
  #previews = find("previews", HTMLElement);
  #deploys = find("live", HTMLElement);
  /** The lists that are shown, as JSON. They are rendered again only after a change, so that no click is lost. */
  #shown = "";
  /** The number of pages of deploys that the user has asked for. */
  #pages = 1;
  /** The number of loads that have begun, and the number of the last one that was shown. Answers may overtake. */
  #loads = { begun: 0, shown: 0 };
  /** Whether there is a preview or a deploy. */
  isUsed = false;

  constructor(ring: Ring, actions: { onDone: (done: Done) => void; onUndo: (command: string) => Promise<void> }) {
    this.#ring = ring;
    this.#actions = actions;
  }

  /** Reads the previews and the deploys again, and shows them. */
  async load(): Promise<void> {
    const load = ++this.#loads.begun;
    const [previews, deploys] = await Promise.all([readJson("previews.json"), this.#readDeploys()]);
    if (load < this.#loads.shown) return;
    if (previews === undefined || deploys === undefined) {
      const text = "To see deploys, log in with the ring's secret.";
      if (this.#shown === "") this.#previews.replaceChildren(element("p", { class: "soft" }, text));
      return;
    }
    this.#loads.shown = load;
    const shown = JSON.stringify([previews, deploys]);
    if (shown === this.#shown) return;
    this.#shown = shown;
    this.isUsed = previews.previews.length + deploys.deploys.length > 0;
    this.#showPreviews(previews.previews);
    this.#showDeploys(deploys);
  }

  async #readDeploys(): Promise<Replies["deploys.json"] | undefined> {
    let all = await readJson("deploys.json");
    for (let pages = 1; pages < this.#pages && all?.next !== undefined; pages++) {
      const older = await readJson("deploys.json", { before: all.next });
      all = older && { ...older, deploys: [...all.deploys, ...older.deploys] };
    }
    return all;
  }

  #showPreviews(previews: readonly Preview[]): void {
    if (previews.length > 0) {
      return replaceContent(this.#previews, element("ol", {}, ...previews.map((one) => this.#previewItem(one))));
    }
    const hint = element("p", { class: "soft" }, "Look at a site before it is live. This makes a preview:");
    replaceContent(this.#previews, hint, copyLine("ring sync site/ --preview"));
  }

  #showDeploys({ deploys, next }: Replies["deploys.json"]): void {
    const older = pressButton({}, () => {
      this.#pages++;
      return this.load();
    }, "Older");
    replaceContent(
      this.#deploys,
      ...(deploys.length === 0 ? [] : [
        element("h2", { class: "sub" }, "Made live"),
        element("ol", {}, ...deploys.map((deploy) => this.#deployItem(deploy))),
      ]),
      ...(next === undefined ? [] : [older]),
    );
  }

  #previewItem(preview: Preview): HTMLLIElement {
    const { folder, files, name, typedName = name, label, until } = preview;
    const count = files === undefined ? undefined : countText(files, "file");
    const open = { class: "button", target: "_blank", rel: "noopener" };
    const subject = folder === "" ? "The preview" : `The preview of ${folder}`;
    const publish = pressButton({ class: "primary" }, () => this.#publish(preview.id, subject), "Make live");
    // No address of the site shows a private folder.
    const opener = !isOutsideSite(folder, this.#ring.status) &&
      element("a", { ...open, href: this.#urlOf(preview) }, icon("out"), "Open");
    const details = listText([authorOf(preview, this.#ring), "not live yet"]);
    const words = element(
      "div",
      {},
      headline([typedName, folder || "All files", count, label]),
      element("small", { title: `Kept until ${formatExactly(Date.parse(until))}` }, details),
      element("div", { class: "buttons" }, publish, opener, pressButton({}, () => this.#askAndEnd(preview), "End")),
    );
    return element("li", {}, timeOf(preview), element("span", { class: "sym" }, icon("layers")), words);
  }

  #deployItem(deploy: Deploy): HTMLLIElement {
    const { id, folder, label, isLive, isGone } = deploy;
    const action = isLive ? "Undo" : "Make live";
    const act = () => isLive ? this.#actions.onUndo(id) : this.#askAndRollBack(deploy);
    const state = isLive ? "Live now" : isGone ? "Cannot be made live, as some of its files are gone" : undefined;
    const details = listText([state, authorOf(deploy, this.#ring), id]);
    return element(
      "li",
      { "aria-current": isLive ? "true" : false },
      timeOf(deploy),
      element("span", { class: isLive ? "sym good" : "sym" }, icon(isLive ? "check" : "up")),
      element("div", {}, headline([folder || "All files", label]), element("small", {}, details)),
      // Both actions need older versions.
      this.#ring.status?.undoBytes !== undefined && !isGone &&
        pressButton({ "aria-label": `${action}: deploy ${id}` }, act, action),
    );
  }

  /** The address of a preview: at a domain that shows its folder, or else at the server that the page came from. */
  #urlOf({ id, alias = id, folder, hasOwnOrigin }: Preview): string {
    const url = publicUrl(folder, this.#ring.status);
    const root = url.startsWith(home) ? home : new URL("/", url).href;
    const address = new URL(`preview/${alias}/${url.slice(root.length)}`, ringUrl(root));
    // The service worker of the site does not answer at this spelling of its host name.
    if (hasOwnOrigin) address.hostname += ".";
    return address.href;
  }

  async #askAndEnd({ id, name, typedName = name }: Preview): Promise<void> {
    const answer = await ask({
      title: `End ${typedName === undefined ? "this preview" : `the preview "${typedName}"`}?`,
      text: `Its address stops working${name ? ", and so do those of the earlier previews with this name" : ""}. ` +
        "The live site stays as it is.",
      confirm: "End preview",
    });
    if (answer === undefined) return;
    const ended = await call("end-preview", { id });
    const text = "error" in ended ? `Not ended: ${ended.error}` : `The preview has ended on ${this.#reachedServers}`;
    this.#actions.onDone({ text });
    await this.load();
  }

  get #reachedServers(): string {
    return this.#ring.members.every(isLiveMember) ? "all servers" : "the servers that answer";
  }

  async #askAndRollBack({ id, folder, label, made }: Deploy): Promise<void> {
    const { onDone } = this.#actions;
    const plan = await call("publish", { id, "dry-run": "" });
    if ("error" in plan) return onDone({ text: `Not made live: ${plan.error}` });
    const { files, deleted = 0, refusal } = plan.json;
    const place = folder || "the site";
    if (refusal !== undefined) return onDone({ text: `Not made live: ${inPageWords(refusal, plan.json)}` });
    const moment = formatExactly(Date.parse(made));
    const effect = files === 0
      ? `This changes no file: ${place} has the files of ${moment} already.`
      : `Afterwards ${place} has the files of ${moment}. ` +
        describePlan({ ...plan.json, restored: files - deleted, deleted, kept: 0, names: [] });
    const answer = await ask({
      title: `Make ${label === undefined ? "this deploy" : `"${label}"`} live?`,
      text: [effect, ...describeOthers(plan.json).map((line) => `${line}.`)].join(" "),
      confirm: "Make live",
    });
    if (answer !== undefined) await this.#publish(id, label === undefined ? `The deploy of ${moment}` : `"${label}"`);
  }

  /**
   * Makes a preview or a deploy live.
   *
   * @param subject of the sentence that reports the success
   */
  async #publish(id: string, subject: string): Promise<void> {
    const { id: command, headers } = beginCommand(`publish ${id.slice(0, 12)}`, { type: "deploy" });
    const answer = await call("publish", { id }, { headers });
    this.#actions.onDone(
      "error" in answer ? { text: `Not made live: ${answer.error}` } : {
        text: [`${subject} is live on ${this.#reachedServers}`, ...describeOthers(answer.json)].join(". "),
        command,
      },
    );
    await this.load();
  }
}

/** The first line of a row. Its first part is bold. */
function headline(parts: readonly (string | undefined)[]): HTMLElement {
  const [first = "", ...others] = parts.filter((part) => part !== undefined);
  return element("p", {}, element("b", {}, first), ...others.map((part) => `, ${part}`));
}

function listText(parts: readonly (string | undefined)[]): string {
  return parts.filter((part) => part !== undefined).join(", ");
}

function timeOf({ made }: { made: string }): HTMLElement {
  return element("time", { datetime: made }, formatMoment(Date.parse(made)));
}
