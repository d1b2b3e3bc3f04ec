/** The toast: a message about the last action, with a button such as Undo. */
import { find, setText } from "../shared/element.ts";

/** How long a message is visible, in milliseconds. */
const shownMs = 10_000;

/** One message at a time, at the bottom of the page. */
export class Toast {
  #root = find("toast", HTMLElement);
  #text = find("toast-text", HTMLElement);
  #action = find("toast-action", HTMLButtonElement);
  #announce;
  #act: () => void = () => {};
  /** The element that had the focus before the message, and gets it back afterwards. */
  #before: EventTarget | null = null;
  #hiding: ReturnType<typeof setTimeout> | undefined;

  /** @param announce lets screen readers read a sentence */
  constructor(announce: (text: string) => void) {
    this.#announce = announce;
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
    this.#announce(text);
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
