/** The login dialog. In a ring with a secret, users have to log in before they can write. */
import type { OwnStatus } from "../../protocol/http_replies.ts";
import { home, ringUrl } from "../addresses.ts";
import { whileBusy } from "../controls/presses.ts";
import { find, setText } from "../shared/element.ts";
import { leaveIfEnded } from "./rights.ts";

/** The event that `window` receives after a login, so that the page can show more. */
export const loginEvent = "ring-login";

let asking: Promise<boolean> | undefined;

/**
 * Asks for the secret in a dialog. Unlike a separate login page, this keeps the files that the user has chosen. Returns
 * whether the user has logged in. Concurrent calls share one dialog. A guest whose link has ended is told that instead.
 */
export function logIn(): Promise<boolean> {
  return asking ??= leaveIfEnded().then((hasEnded) => !hasEnded && ask()).then((isLoggedIn) => {
    asking = undefined;
    if (isLoggedIn) dispatchEvent(new Event(loginEvent));
    return isLoggedIn;
  });
}

/** Whether the user can write. Asks for the secret if the server requires it. */
export async function mayWrite(): Promise<boolean> {
  return !await needsLogin() || await logIn();
}

async function needsLogin(): Promise<boolean> {
  const answer = await fetch(ringUrl(home, "status.json")).catch(() => undefined);
  const { needsLogin = answer?.status === 401 }: OwnStatus = answer?.ok ? await answer.json() : {};
  return needsLogin;
}

function ask(): Promise<boolean> {
  const dialog = find("login-dialog", HTMLDialogElement);
  const form = find("login-form", HTMLFormElement);
  const secret = find("login-secret", HTMLInputElement);
  const error = find("login-error", HTMLElement);
  const end = new AbortController();
  const { signal } = end;
  return new Promise((resolve) => {
    const succeed = () => {
      resolve(true);
      dialog.close();
    };
    find("login-cancel", HTMLButtonElement).addEventListener("click", () => dialog.close(), { signal });
    dialog.addEventListener("close", () => {
      end.abort();
      secret.value = "";
      setText(error, "");
      resolve(false);
    }, { signal });
    form.addEventListener("submit", async (event) => {
      event.preventDefault();
      const sent = send(secret.value);
      whileBusy(find("login-submit", HTMLElement), sent);
      const problem = await sent;
      setText(error, problem ?? "");
      if (problem === undefined) succeed();
    }, { signal });
    // The user may have logged in in another window, with the link of `ring login`.
    addEventListener("focus", async () => {
      if (!await needsLogin()) succeed();
    }, { signal });
    dialog.showModal();
  });
}

/** Sends the secret. Returns the reason if the server refuses it. */
async function send(secret: string): Promise<string | undefined> {
  const body = new URLSearchParams({ secret });
  if (find("login-stay", HTMLInputElement).checked) body.set("stay", "");
  try {
    // The server answers the right secret with a redirect to the page, which sets the login mark.
    const answer = await fetch(ringUrl(home, "login"), { method: "POST", body });
    if (answer.redirected) return undefined;
    if (answer.status === 401) {
      return "That is neither the ring's secret nor the password of a key.";
    }
    if (answer.status === 429) return "Too many wrong secrets: wait a minute.";
    return `The server refused with status ${answer.status}.`;
  } catch (error) {
    if (error instanceof TypeError) return "The server did not answer.";
    throw error;
  }
}
