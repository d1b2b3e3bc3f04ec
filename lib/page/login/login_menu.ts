/** The login menu in the header: logs this browser in and out, in a ring with a secret. */
import { home, ringUrl } from "../addresses.ts";
import { find, setText } from "../shared/element.ts";
import { logIn, loginEvent } from "./log_in.ts";
import type { Ring } from "../servers/ring.ts";
import type { PageState } from "../../status/state.ts";
import { senderQuery } from "./link.ts";

/** The top of the page after the end of its login. */
export const lostLogin: PageState = { tone: "warn", title: "You were logged out", why: ["Log in again to continue."] };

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
    find("log-out", HTMLButtonElement).addEventListener("click", async () => {
      // Asks for no redirect, and reloads the page without the login.
      await fetch(ringUrl(home, "logout"), { method: "POST", headers: { Prefer: "return=minimal" } });
      location.reload();
    });
    document.addEventListener("click", ({ target }) => {
      if (target instanceof Node && !this.#menu.contains(target)) this.#menu.open = false;
    });
    this.#menu.addEventListener("keydown", ({ key }) => {
      if (key !== "Escape" || !this.#menu.open) return;
      this.#menu.open = false;
      this.#menu.querySelector("summary")?.focus();
    });
  }

  show({ hasSecret, hasLostLogin, status }: Ring): void {
    // A reload must not open the album of a link that this browser has visited.
    if (hasLostLogin && !location.search) history.replaceState(null, "", `?${senderQuery}${location.hash}`);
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
