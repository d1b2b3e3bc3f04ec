/**
 * The end of a login: the user logs out, or the login has expired or was revoked.
 *
 * 1. Each tab asks the server for its status: when its stream of events ends, or when another tab has noticed the end.
 * 2. The tab removes all that it shows, except for uploads that wait for the next login.
 * 3. It loads the login form, which also frees its memory. With waiting uploads, it stays until these are done.
 */
import { home, ringUrl } from "../addresses.ts";
import { send } from "../command.ts";
import { ask } from "../controls/question.ts";
import type { Ring } from "../servers/ring.ts";
import { type ClearedDocument, element, find, setText } from "../shared/element.ts";
import { senderQuery } from "./link.ts";

/** How often a hidden tab without a stream of events checks its login, in milliseconds. */
const asleepMs = 10_000;

/** How often a cleared page checks whether it can be left, in milliseconds. */
const clearedMs = 250;

/** The elements that stay on a cleared page. */
const keptParts = "#login-dialog, #question, .symbols";

/** Tells the other tabs that a login has ended. */
let tabs: BroadcastChannel | undefined;

/** The answer to the request with which this tab ends its own login. The user still has to read it. */
let lastAnswer: Promise<readonly Node[]> | undefined;

/** Whether the user has chosen "Log out" in this tab. */
let isChosen = false;

/** Notices the end of the login also while this tab is hidden, and gets no events. */
export function watchLogin(ring: Ring): void {
  const check = () => ring.hasLogin && ring.loadStatus();
  tabs = new BroadcastChannel("ring-logout");
  tabs.onmessage = check;
  setInterval(() => ring.isAsleep && check(), asleepMs);
}

/** Shows this answer on the cleared page, unless it is empty. The login may end before the answer arrives. */
export function keepAnswer(answer: Promise<readonly Node[]>): void {
  lastAnswer = answer;
}

/** Logs this browser out, or says why that has failed. */
export async function logOut(ring: Ring): Promise<void> {
  const sent = send(ringUrl(home, "logout"), { method: "POST", headers: { Prefer: "return=minimal" } });
  isChosen = true;
  // The server makes the browser forget its login even if the ring cannot revoke it.
  const advice = "This browser has forgotten its login, but a copy still works. Revoke it with “ring access”.";
  keepAnswer(sent.then((answer) => {
    const lines = "error" in answer ? [`The logout has failed: ${answer.error}.`, advice] : [];
    return lines.map((line) => element("p", {}, line));
  }));
  const answer = await sent;
  if (!("error" in answer)) return ring.loseLogin();
  if (answer.status !== undefined) await ring.loadStatus();
  if (ring.hasLostLogin) return;
  [isChosen, lastAnswer] = [false, undefined];
  const text = `The logout has failed: ${answer.error}.`;
  if (await ask({ title: "You are still logged in", text, confirm: "Try again" }) !== undefined) await logOut(ring);
}

/**
 * Clears the page, and leaves it as soon as nothing is lost by that.
 *
 * @param isAdding whether files that the user has chosen are not uploaded yet
 */
export async function clearPage(ring: Ring, isAdding: () => boolean): Promise<void> {
  const [route, keepsUploads] = [location.hash, isAdding()];
  const uploads = find("uploads", HTMLElement);
  const [title, said] = [element("h1", {}, "You were logged out"), element("div", { role: "status" })];
  removeParts();
  const logIn = element("p", {}, find("log-in", HTMLElement));
  document.body.prepend(element("main", { class: "login" }, title, said, logIn, keepsUploads ? uploads : ""));
  document.title = "ring";
  // Without the query, a reload would open the album of a link that this browser has visited.
  history.replaceState(null, "", `?${senderQuery}`);
  tabs?.postMessage("ended");
  said.append(...await lastAnswer ?? []);
  // Failed uploads stay in their list until the user closes it.
  const hasUploads = () => keepsUploads && (isAdding() || !uploads.hidden);
  while (hasUploads() || (said.hasChildNodes() && !ring.hasLogin)) {
    setText(title, ring.hasLogin ? "Your files return after these uploads" : "You were logged out");
    await new Promise((resolve) => setTimeout(resolve, clearedMs));
  }
  if (!isChosen && !ring.hasLogin) return location.replace(ringUrl(home, "login?ended"));
  // The user of a key must not learn the name of the folder that was open.
  if (ring.isOwner) history.replaceState(null, "", route);
  location.reload();
}

/** Takes the parts of the page out of the document. Their code goes on, and nothing that it renders is shown. */
function removeParts(): void {
  find("question", HTMLDialogElement).close();
  for (const id of ["question-title", "question-text"]) setText(find(id, HTMLElement), "");
  const input = find("question-input", HTMLInputElement);
  input.value = input.ariaLabel = "";
  for (const row of document.querySelectorAll("#uploads .stored")) row.remove();
  const removed = (document as ClearedDocument).removed = new DocumentFragment();
  removed.append(...[...document.body.children].filter((part) => !part.matches(keptParts)));
}
