/** The panel of the chosen file or server: beside the list, or over it on narrow screens. */
import { element, find, setAttributes } from "../shared/element.ts";
import { icon } from "./icon.ts";

/** Up to this width the panel covers the page. */
const narrow = matchMedia("(max-width: 1180px)");

/** One panel for a file or a server. */
export class Panel {
  #root = find("panel", HTMLElement);
  #rest = find("rest", HTMLElement);
  #heading = element("h2", { tabindex: -1 });
  /** The route to the shown file or server. When the panel is closed, the link with this route gets the focus. */
  #route = "";
  /** The route of the last link that was opened with the keyboard. Its panel gets the focus. */
  #wanted = "";
  #opener: HTMLElement | null = null;
  #title = "";
  #closeTo = "";

  constructor() {
    narrow.addEventListener("change", () => this.#cover());
    document.addEventListener("keydown", ({ key }) => {
      if (key === "Escape" && this.isOpen && document.querySelector("dialog[open]") === null) {
        location.hash = this.#closeTo;
      }
    });
    document.addEventListener("click", ({ target, detail }) => {
      const link = target instanceof Element ? target.closest("a[href^='#/']") : null;
      // `detail` is the number of clicks of a mouse or a finger. It is 0 if the link was opened with the keyboard.
      this.#wanted = detail === 0 ? link?.getAttribute("href") ?? "" : "";
      if (this.isOpen && this.#wanted === this.#route) {
        this.#wanted = "";
        this.#heading.focus();
      }
      const isOutside = target === document.documentElement || target === document.body;
      if (isOutside && this.isOpen && narrow.matches) location.hash = this.#closeTo;
    });
  }

  get isOpen(): boolean {
    return !this.#root.hidden;
  }

  /** @param chosen `closeTo` is the route after the panel is closed */
  open({ title, closeTo, content }: { title: string; closeTo: string; content: readonly (Node | string)[] }): void {
    const isNew = !this.isOpen || title !== this.#title;
    const hadFocus = this.#root.contains(document.activeElement);
    if (!this.isOpen && document.activeElement instanceof HTMLElement) {
      this.#opener = document.activeElement;
    }
    this.#title = title;
    this.#closeTo = closeTo;
    this.#route = location.hash;
    this.#heading = element("h2", { tabindex: -1 }, title);
    const closer = { class: "button quiet icon", href: closeTo, "aria-label": "Close", title: "Close (Esc)" };
    const close = element("a", closer, icon("close"));
    this.#root.replaceChildren(element("header", {}, this.#heading, close), ...content);
    this.#root.hidden = false;
    this.#rest.hidden = true;
    document.body.classList.add("looking");
    this.#cover();
    const isWanted = this.#wanted === this.#route;
    this.#wanted = "";
    if ((isNew && narrow.matches) || hadFocus || isWanted) {
      this.#heading.focus({ preventScroll: true });
    }
  }

  close(): void {
    if (!this.isOpen) return;
    const hadFocus = this.#root.contains(document.activeElement);
    this.#root.hidden = true;
    this.#rest.hidden = false;
    document.body.classList.remove("looking");
    this.#cover();
    if (!hadFocus && !narrow.matches) return;
    // Searches for the link again, because the list renders a row again when its file is opened or closed.
    const link = find("view", HTMLElement).querySelector(`a[href="${CSS.escape(this.#route)}"]:not(svg a)`);
    for (const place of [this.#opener, link, find("main", HTMLElement)]) {
      if (!(place instanceof HTMLElement)) continue;
      place.focus({ preventScroll: true });
      if (document.activeElement === place) return;
    }
  }

  /** Keeps the focus in the panel while it covers the page. Messages stay in reach, so it is not `aria-modal`. */
  #cover(): void {
    const isCovered = this.isOpen && narrow.matches;
    setAttributes(this.#root, {
      role: isCovered && "dialog",
      "aria-label": isCovered && this.#title,
    });
    for (const id of ["top", "state", "view"]) {
      setAttributes(find(id, HTMLElement), { inert: isCovered });
    }
  }
}
