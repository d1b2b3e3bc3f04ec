/** Shows the state of the ring: the sentence at the top of the page, and the icon of its tab. */
import { countText } from "../../runtime/counts.ts";
import { Circle } from "./circle.ts";
import { copyLine } from "../controls/copy_line.ts";
import { button, element, replaceContent, setAttributes, setText } from "../shared/element.ts";
import type { ListedFacts as ServerFacts } from "./facts.ts";
import { icon } from "../controls/icon.ts";
import { serverRoute } from "../route.ts";
import type { PageState, Part } from "../../status/state.ts";

/** The red icon of the tab during an alarm, which is easy to find among many tabs. */
const alarmIcon = `data:image/svg+xml,${
  encodeURIComponent(
    "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 32 32'><circle cx='16' cy='16' r='15' fill='#c9271d'/>" +
      "<path d='M16 7v11M16 23.5v.5' stroke='white' stroke-width='4.5' stroke-linecap='round'/></svg>",
  )
}`;

/** The sentence, what it means, and what to do. */
export class StateView {
  readonly circle: Circle;
  #root;
  #actions;
  /** The elements that contain the small circle, and the larger circle for an alarm. */
  #places = [element("div", { class: "mini" }), element("div", { class: "mini" })] as const;
  #alarmCircle;
  #title = element("h1");
  #why = element("p", { class: "why" });
  #help = element("div", { class: "help" });
  #steps = new Details();
  #more = new Details();
  #icon = document.querySelector("link[rel=icon]");
  #calmIcon = this.#icon?.getAttribute("href") ?? "";
  /**
   * The state that is shown, as JSON. The page is not rendered again for the same state, to keep a selected text.
   */
  #shown = "";
  #servers: readonly ServerFacts[] = [];

  constructor(root: HTMLElement, actions: { save: () => void }) {
    this.#root = root;
    this.#actions = actions;
    const [mini, large] = this.#places;
    /** The circle next to the sentence, for pages whose right column has no room for it. */
    this.circle = new Circle(mini, { width: 104, radius: 40, size: 9, isSmall: true });
    this.#alarmCircle = new Circle(large, { width: 236, radius: 96, size: 9, isSmall: true });
    root.append(mini, large, element("div", {}, this.#title, this.#why, this.#help, this.#steps.root, this.#more.root));
  }

  show(state: PageState, servers: readonly ServerFacts[]): void {
    this.#servers = servers;
    this.circle.show(servers);
    this.#alarmCircle.show(servers);
    const { tone, title, more = [] } = state;
    setText(this.#title, title);
    const isAlarm = tone === "alarm";
    if (this.#icon) setAttributes(this.#icon, { href: isAlarm ? alarmIcon : this.#calmIcon });
    setAttributes(this.#root, {
      class: `state ${tone}${tone === "calm" || isAlarm ? "" : " tint"}${state.isLasting ? " lasting" : ""}`,
      role: tone === "alarm" || tone === "warn" ? "alert" : false,
    });
    document.body.classList.toggle("alarmed", isAlarm);
    this.#places[0].hidden = isAlarm || servers.length === 0;
    this.#places[1].hidden = !isAlarm;
    const text = JSON.stringify(state);
    if (text === this.#shown) return;
    this.#shown = text;
    this.#why.replaceChildren(...this.#explain(state));
    const steps = this.#listSteps(state);
    replaceContent(this.#help, ...helpFor(state), ...isAlarm ? steps : []);
    this.#steps.show("What to do", isAlarm ? [] : steps);
    this.#more.show(
      countText(more.length, isAlarm ? "problem" : "more problem"),
      more.flatMap((other) => [
        element("h2", {}, other.title),
        element("p", {}, ...this.#explain(other)),
        ...this.#listSteps(other),
      ]),
    );
  }

  #explain({ why, names = [] }: PageState): (string | HTMLElement)[] {
    return [...why.map((part) => this.#render(part)), ...names.map((name) => element("b", { class: "named" }, name))];
  }

  #listSteps({ tone, steps = [] }: PageState): HTMLElement[] {
    const items = steps.map((step) =>
      element("li", {}, element("span", {}, ...step.map((part) => this.#render(part))))
    );
    return items.length === 0 ? [] : [element("ol", { class: tone === "alarm" && "todo" }, ...items)];
  }

  #render(part: Part): string | HTMLElement {
    if (typeof part === "string") return part;
    if ("strong" in part) return element("b", {}, part.strong);
    if ("code" in part) return this.#renderCode(part.code);
    if ("command" in part) return copyLine(part.command);
    if ("href" in part) return element("a", { href: part.href }, part.text);
    return button({}, this.#actions[part.action], part.text);
  }

  /** The command that forgets a server becomes a link to its panel, which has a button for that. */
  #renderCode(code: string): HTMLElement {
    const server = this.#servers.find(({ id }) => code === `ring forget ${id.slice(0, 8)}`);
    return server === undefined
      ? element("code", {}, code)
      : element("a", { href: serverRoute(server.address) }, "open it, and press Forget it");
  }
}

function helpFor({ links = [], command }: PageState): HTMLElement[] {
  const buttons = links.map(({ href, text }) => element("a", { class: "button", href }, text));
  return [
    ...(links.length === 0 ? [] : [element("p", { class: "buttons" }, ...buttons)]),
    ...(command === undefined ? [] : [copyLine(command)]),
  ];
}

/** A part that the user can open. It stays open while its content changes, and is hidden without content. */
class Details {
  #label = element("span");
  #content = element("div");
  root = element("details", { class: "steps" }, element("summary", {}, this.#label, icon("next")), this.#content);

  show(label: string, content: readonly HTMLElement[]): void {
    this.root.hidden = content.length === 0;
    setText(this.#label, label);
    replaceContent(this.#content, ...content);
  }
}
