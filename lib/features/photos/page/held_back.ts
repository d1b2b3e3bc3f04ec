/** The files that a link holds back (`lib/features/photos/held_back.ts`), as its guests and its owner see them. */
import { collectHeldBack, describeHeldBack, type HeldBack } from "../../../status/held_back.ts";
import { numberText } from "../../../runtime/counts.ts";
import { readJson } from "../../../page/read_json.ts";
import { element, find } from "../../../page/shared/element.ts";
import type { Entry } from "../../../page/files/folder.ts";

/** The most names that are shown. */
const shownMax = 1000;

/** How long a guest's page lets the server search, and how long it waits before it asks again; in milliseconds. */
const searchMs = 10_000;
const pauseMs = 2000;

/** Tells a guest which files of the open folder the link holds back. */
export class HeldBackNotice {
  readonly #host = element("div", { id: "held-back", role: "status" });
  readonly #onChange: () => void;
  #names: ReadonlySet<string> = new Set();
  /** The folder that is open, and its entries that the last answers cover. A file that changes gets a new entry. */
  #folder: string | undefined;
  #covered = new WeakSet<Entry>();
  #isReading = false;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
    find("album", HTMLElement).after(this.#host);
  }

  has(name: string): boolean {
    return this.#names.has(name);
  }

  /** Asks the server again if the folder is another one, or if some of its entries are new. */
  async cover(folder: string, entries: readonly Entry[]): Promise<void> {
    const isOther = folder !== this.#folder;
    if (!isOther && (this.#isReading || entries.every((entry) => this.#covered.has(entry)))) return;
    if (isOther) this.#host.replaceChildren();
    [this.#folder, this.#isReading] = [folder, true];
    const endsAt = performance.now() + searchMs;
    const found = await collectHeldBack((after) => readJson("held-back.json", { place: folder, after }), {
      goesOn: (soFar) => {
        if (isOther && this.#folder === folder) this.#show(soFar, folder);
        return this.#folder === folder && performance.now() < endsAt;
      },
    });
    if (this.#folder !== folder) return;
    if (found !== undefined) {
      this.#covered = new WeakSet(entries);
      this.#show(found, folder);
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
    this.#isReading = false;
    this.#onChange();
  }

  #show(found: HeldBack, folder: string): void {
    const advice = "Ask the sender of the link for the originals.";
    this.#names = new Set(found.names);
    showHeldBack(this.#host, { found, place: folder, advice });
    this.#onChange();
  }
}

/**
 * Tells the owner which files a link holds back. The search ends when the element leaves the document.
 *
 * @param link its file or folder, and whether it holds back documents, too
 */
export function heldBackForOwner({ place, isStrict }: { place: string; isStrict: boolean }): HTMLElement {
  const [host, progress] = [element("div", {}), element("p", { class: "soft" })];
  const advice = "To send them, make a new link, and tick “Send the originals”.";
  const query = { place, ...(isStrict && { "hide-places": "" }) };
  collectHeldBack((after) => readJson("held-back.json", { ...query, after }), {
    goesOn(found) {
      showHeldBack(host, { found, place, advice });
      progress.textContent = "Looking for files that the link holds back…";
      return host.isConnected;
    },
  }).then((found) => {
    if (found !== undefined) showHeldBack(host, { found, place, advice });
    if (found?.isComplete) progress.remove();
    else progress.textContent = "Some files cannot be checked now. The link may hold them back, too.";
  });
  return element("div", {}, host, progress);
}

/** Shows a sentence that opens the list of names, or nothing if there are none. */
function showHeldBack(
  host: HTMLElement,
  { found, place, advice }: { found: HeldBack; place: string; advice: string },
): void {
  const { names } = found;
  if (names.length === 0) return host.replaceChildren();
  const start = place.lastIndexOf("/") + 1;
  const more = names.length > shownMax ? [`and ${numberText(names.length - shownMax)} more`] : [];
  const items = [...names.slice(0, shownMax).map((name) => name.slice(start)), ...more];
  const details = element(
    "details",
    { class: "held-back", open: host.querySelector("details")?.open ?? false },
    element("summary", {}, `${describeHeldBack(found)}. ${advice}`),
    element("ul", { tabindex: 0, "aria-label": "Held back" }, ...items.map((text) => element("li", {}, text))),
  );
  // An equal list stays, with the place to which the user has scrolled.
  if (details.textContent !== host.textContent) host.replaceChildren(details);
}
