/** The login menu in the header: logs this browser in and out, in a ring with a secret. */
import { find, setText } from "../shared/element.ts";
import { logIn, loginEvent } from "./log_in.ts";
import type { Ring } from "../servers/ring.ts";

/** A button to log in, or a menu to log out. */
export class LoginMenu {
  #logIn = find("log-in", HTMLButtonElement);
  #menu = find("who", HTMLDetailsElement);

  /** @param onLogin called when the user has logged in */
  constructor(onLogin: () => void) {
    this.#logIn.addEventListener("click", () => logIn());
    addEventListener(loginEvent, onLogin);
    // The server has seen that the login of this browser has ended.
    if (document.querySelector("[name=ring-login][content]")) logIn();
    document.addEventListener("click", ({ target }) => {
      if (target instanceof Node && !this.#menu.contains(target)) this.#menu.open = false;
    });
    this.#menu.addEventListener("keydown", ({ key }) => {
      if (key !== "Escape" || !this.#menu.open) return;
      this.#menu.open = false;
      this.#menu.querySelector("summary")?.focus();
    });
  }

  show({ hasSecret, status }: Ring): void {
    const isReader = status?.needsLogin === true;
    const hadFocus = document.activeElement === this.#logIn;
    this.#logIn.hidden = !isReader;
    this.#menu.hidden = hasSecret !== true || isReader;
    // Moves the focus to the menu, as the login button is hidden now.
    if (hadFocus && !isReader) this.#menu.querySelector("summary")?.focus();
    const { user } = status ?? {};
    find("who-access", HTMLElement).hidden = user !== undefined;
    const text = user === undefined
      ? "This browser can change files and servers."
      : `This browser uses the key ${user}.`;
    setText(find("user", HTMLElement), text);
  }
}
