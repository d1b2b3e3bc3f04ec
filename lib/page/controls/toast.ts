/** The toast: a message about the last action, with a button such as Undo. */
import { find, setText } from "../shared/element.ts";
import { announce } from "./announcer.ts";

/** How long a message is visible, in milliseconds. */
const shownMs = 10_000;

/** One message at a time, at the bottom of the page. */
export class Toast {
  #root = find("toast", HTMLElement);
  #text = find("toast-text", HTMLElement);
  #action = find("toast-action", HTMLButtonElement);
  #act: () => void = () => {};
  /** The element that had the focus before the message, and gets it back afterwards. */
  #before: EventTarget | null = null;
  #hiding: ReturnType<typeof setTimeout> | undefined;

  constructor() {
    this.#action.addEventListener("click", () => {
      const act = this.#act;
      this.hide();
      act();
    });
    find("toast-close", HTMLButtonElement).addEventListener("click", () => this.hide());
    this.#root.addEventListener("focusin", ({ relatedTarget }) => {
      if (!(relatedTarget instanceof Node && this.#root.contains(relatedTarget))) {
        this.#before = relatedTarget;
      }
    });
    this.#stayOnTop();
    // Panels and dialogs leave this space free.
    new ResizeObserver(() => document.body.style.setProperty("--toast", `${this.#root.offsetHeight}px`))
      .observe(this.#root);
  }

  /** Moves the message into the uppermost dialog: all outside it is covered, and hidden from screen readers. */
  #stayOnTop(): void {
    const [home, announcer] = [find("pills", HTMLElement), find("announcer", HTMLElement)];
    /** In the order in which they were opened. */
    let dialogs: Element[] = [];
    const observer = new MutationObserver(() => {
      const open = [...document.querySelectorAll("dialog[open]")];
      dialogs = [...new Set([...dialogs.filter((dialog) => open.includes(dialog)), ...open])];
      // After a logout the messages stay away, with the rest of the page.
      const place = home.isConnected ? dialogs.at(-1) ?? home : home;
      if (this.#root.parentNode !== place) place.append(this.#root, announcer);
    });
    observer.observe(document.documentElement, { subtree: true, attributeFilter: ["open"] });
    observer.observe(document.body, { childList: true });
  }

  /** Whether it shows the result of an action, and not its progress. */
  get hasResult(): boolean {
    return !this.#root.hidden && !this.#root.classList.contains("busy");
  }

  /** Presses the button of the message, if it is shown and has this text. */
  press(action: string): void {
    if (!this.#root.hidden && this.#action.textContent === action) this.#action.click();
  }

  /** @param options the label of a button and its action. A message about progress stays until the next one */
  show(
    text: string,
    { action = "", act = () => {}, isProgress = false }: { action?: string; act?: () => void; isProgress?: boolean } =
      {},
  ): void {
    clearTimeout(this.#hiding);
    this.#act = act;
    setText(this.#text, text);
    setText(this.#action, action);
    this.#action.hidden = action === "";
    this.#root.hidden = false;
    if (this.#root.classList.toggle("busy", isProgress)) return;
    announce(text);
    this.#hiding = setTimeout(() => this.#hideLater(), shownMs);
  }

  hide(): void {
    clearTimeout(this.#hiding);
    const hadFocus = this.#root.contains(document.activeElement);
    this.#root.hidden = true;
    if (!hadFocus) return;
    const isThere = this.#before instanceof HTMLElement && this.#before.isConnected;
    const next = isThere ? this.#before : find("main", HTMLElement);
    if (next instanceof HTMLElement) next.focus({ preventScroll: true });
  }

  /** Hides the message, but not while the pointer or the focus is on it. */
  #hideLater(): void {
    if (!this.#root.matches(":hover, :focus-within")) return this.hide();
    this.#hiding = setTimeout(() => this.#hideLater(), shownMs);
  }
}
