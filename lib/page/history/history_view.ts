/** The history as a list: day by day, one row for a sitting, with Undo. */
import { button, element, find, replaceContent, setText } from "../shared/element.ts";
import { groupBy } from "../../runtime/group_by.ts";
import type { Deed, History } from "./history.ts";
import { icon } from "../controls/icon.ts";
import { onPress } from "../controls/presses.ts";
import { logIn } from "../login/log_in.ts";
import { fileRoute } from "../route.ts";
import { lastPart } from "../files/names.ts";
import { Thumbnails } from "../../features/photos/page/thumbnails.ts";
import { lastingIn, type Sitting, sittingsOf, sumUp } from "./sittings.ts";
import { versionUrl } from "./versions.ts";
import { daysBetween } from "../../status/units.ts";

type Filter = "all" | Deed["kind"];

/** The most pictures in a row. */
const picturesMax = 5;

/** The log has names, and no types. */
const photoName = /\.(?:jpe?g|png|webp|gif|avif|hei[cf])$/i;

/** Shows the entries of the history. */
export class HistoryView {
  #history;
  #onUndo;
  #list = find("history-list", HTMLElement);
  #more = find("history-more", HTMLButtonElement);
  #kept = find("history-kept", HTMLElement);
  #login = find("history-login", HTMLElement);
  #filters = find("history-filters", HTMLElement);
  #lookBack = find("look-back", HTMLFormElement);
  #filter: Filter = "all";
  #thumbnails = new Thumbnails();
  /** The times of the changes in the sittings that the user has opened. A sitting can grow at both ends. */
  #opened = new Set<number>();
  /** The entries that are shown, as JSON. They are rendered again only after a change, so that no click is lost. */
  #shown = "";

  /** @param actions undo a command, and restore all files as they were at a time, in milliseconds since 1970 */
  constructor(
    history: History,
    { onUndo, onRestore }: { onUndo: (command: string) => void; onRestore: (at: number) => void },
  ) {
    this.#history = history;
    this.#onUndo = onUndo;
    onPress(this.#more, () => history.loadMore());
    this.#login.querySelector("button")?.addEventListener("click", () => logIn());
    this.#lookBack.addEventListener("submit", (event) => {
      event.preventDefault();
      onRestore(new Date(find("look-back-at", HTMLInputElement).value).getTime());
    });
    this.#filters.addEventListener("click", ({ target }) => {
      const chosen = target instanceof Element && target.closest("button")?.dataset.filter;
      if (!chosen) return;
      this.#filter = chosen as Filter;
      this.show();
    });
  }

  show(): void {
    const { deeds, keptFrom, hasMore, isReader } = this.#history;
    for (const chip of this.#filters.querySelectorAll("button")) {
      chip.setAttribute("aria-pressed", `${chip.dataset.filter === this.#filter}`);
    }
    const shown = deeds.filter(({ kind }) => this.#filter === "all" || kind === this.#filter);
    this.#showDays([...groupBy(shown, ({ at }) => dayOf(at))]);
    this.#more.hidden = !hasMore;
    this.#login.hidden = !isReader;
    this.#lookBack.hidden = isReader || keptFrom === 0;
    const date = new Date(keptFrom).toLocaleDateString("en-GB", { day: "numeric", month: "long" });
    setText(this.#kept, keptFrom === 0 ? "" : `Every version of every file is kept since ${date}.`);
  }

  #showDays(days: readonly (readonly [day: string, deeds: readonly Deed[]])[]): void {
    const shown = JSON.stringify(days);
    if (shown === this.#shown) return;
    this.#shown = shown;
    const items = days.flatMap(([day, deeds]) => [
      element("h2", { class: "sub" }, day),
      element("ol", {}, ...sittingsOf(deeds).map((sitting) => this.#itemOf(sitting))),
    ]);
    const none = element("p", { class: "soft" }, "Nothing has happened yet.");
    replaceContent(this.#list, ...(items.length === 0 ? [none] : items));
  }

  /** The row of a sitting. If it has several changes, a button shows them, each with Undo. */
  #itemOf(sitting: Sitting): HTMLLIElement {
    const [onUndo, pictures] = [this.#onUndo, this.#picturesOf(lastingIn(sitting))];
    if (sitting.length === 1) return deedItem(sitting[0], { onUndo, pictures });
    const item = deedItem(sumUp(sitting), { onUndo, pictures });
    const changes = element("ol", {}, ...sitting.map((deed) => deedItem(deed, { onUndo })));
    const toggle = () => show(changes.hidden === true);
    const opener = button({ class: "quiet" }, toggle, `${sitting.length} changes`, icon("next"));
    const show = (isOpen: boolean): void => {
      changes.hidden = !isOpen;
      opener.setAttribute("aria-expanded", `${isOpen}`);
      for (const { at } of sitting) this.#opened[isOpen ? "add" : "delete"](at);
    };
    show(sitting.some(({ at }) => this.#opened.has(at)));
    item.append(opener, changes);
    return item;
  }

  /** Thumbnails of the first photos, as they were then. Each leads to its file. */
  #picturesOf(deeds: readonly Deed[]): HTMLElement[] {
    const photos = new Map(
      deeds.flatMap(({ names = [], existedAt }) =>
        existedAt === undefined
          ? []
          : names.filter((name) => photoName.test(name)).map((name) => [name, existedAt] as const)
      ),
    );
    return [...photos].slice(0, picturesMax).map(([name, written]) => {
      const image = element("img", { alt: "" });
      this.#thumbnails.show(image, { name, written, modified: 0, url: versionUrl(name, { written }) });
      const label = lastPart(name);
      return element("a", { href: fileRoute(name), title: label, "aria-label": label }, icon("picture"), image);
    });
  }
}

/** One entry of the history, with a button "Undo" if it can be undone. */
function deedItem(
  deed: Deed,
  { onUndo, pictures = [] }: { onUndo: (command: string) => void; pictures?: readonly HTMLElement[] },
): HTMLLIElement {
  const { at, text, by, more, names = [], undo, isUndone } = deed;
  const time = element("time", { datetime: new Date(at).toISOString() }, clockOf(at));
  const links = names.flatMap((name, index) => [
    index > 0 && ", ",
    element("a", { href: fileRoute(name), title: name }, names.length === 1 ? "See its versions" : lastPart(name)),
  ]);
  const words = element(
    "div",
    {},
    element("p", {}, ...(by === undefined ? [] : [element("b", {}, by), " "]), text),
    element("small", {}, isUndone && "undone; ", ...links, more),
    element("div", { class: "pictures" }, ...pictures),
  );
  const symbol = element("span", { class: `sym ${deed.tone}` }, icon(deed.icon));
  const undoer = undo !== undefined && button({ "aria-label": undoLabel(deed) }, () => onUndo(undo), "Undo");
  return element("li", { class: isUndone ? "undone" : false }, time, symbol, words, undoer);
}

/** The label of a button "Undo" for screen readers. It names the entry, as there are many such buttons. */
export function undoLabel({ by, text }: Deed): string {
  return `Undo: ${by === undefined ? "" : `${by} `}${text}`;
}

function clockOf(at: number): string {
  return new Date(at).toTimeString().slice(0, 5);
}

function dayOf(at: number): string {
  const date = new Date(at);
  const days = daysBetween(date, new Date());
  if (days <= 0) return "Today";
  if (days === 1) return "Yesterday";
  return date.toLocaleDateString("en-GB", { weekday: "long", day: "numeric", month: "long" });
}
