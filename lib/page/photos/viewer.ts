/** Photos and films in full size, one after the other: with buttons, arrow keys or a swipe. */
import { downloadAttributes } from "../addresses.ts";
import { reasonIn } from "../command.ts";
import { element, find, setAttributes, setText } from "../../browser/element.ts";
import { isFilm } from "../files/file_kind.ts";
import { lastPart } from "../files/names.ts";
import { canShow, type Photo, pictureUrl } from "./pictures.ts";
import { leaveIfEnded } from "../login/rights.ts";
import { formatExactly } from "../../reports/units.ts";

/** How long to wait before a photo is asked for again, in milliseconds. */
const retryMs = 2000;

/** How far a finger moves for a swipe, in pixels. */
const swipePixels = 40;

/** Shows one file at a time in a dialog. */
export class Viewer {
  #dialog = find("viewer", HTMLDialogElement);
  #stage = find("viewer-stage", HTMLElement);
  #name = find("viewer-name", HTMLElement);
  #position = find("viewer-position", HTMLElement);
  #download = find("viewer-download", HTMLAnchorElement);
  #before = find("viewer-before", HTMLButtonElement);
  #after = find("viewer-after", HTMLButtonElement);
  #files: readonly Photo[] = [];
  #index = 0;
  /** Whether the browser's history has an entry for the open viewer: so Back closes it, and stays in the folder. */
  #hasEntry = false;

  /** @param actions show what is known about a file, and go on after this one was seen last */
  constructor({ onDetails, onClose }: { onDetails: (name: string) => void; onClose: (name: string) => void }) {
    const dialog = this.#dialog;
    this.#before.addEventListener("click", () => this.#move(-1));
    this.#after.addEventListener("click", () => this.#move(1));
    find("viewer-close", HTMLButtonElement).addEventListener("click", () => dialog.close());
    find("viewer-details", HTMLButtonElement).addEventListener("click", () => {
      // The details take the place of the viewer in the history.
      this.#hasEntry = false;
      dialog.close();
      onDetails(this.#file.name);
    });
    dialog.addEventListener("close", () => {
      // Stops a film.
      this.#stage.replaceChildren();
      if (this.#hasEntry) history.back();
      onClose(this.#file.name);
    });
    addEventListener("popstate", () => {
      this.#hasEntry = false;
      dialog.close();
      setTimeout(() => history.scrollRestoration = "auto");
    });
    dialog.addEventListener("keydown", ({ key, target }) => {
      // In a film the arrow keys move through time.
      if (target instanceof HTMLVideoElement) return;
      if (key === "ArrowLeft") this.#move(-1);
      if (key === "ArrowRight") this.#move(1);
    });
    this.#listenForSwipes();
  }

  /** @param name of the file to begin with */
  open(files: readonly Photo[], name: string): void {
    this.#files = files;
    this.#index = Math.max(0, files.findIndex((file) => file.name === name));
    this.#show();
    this.#dialog.showModal();
    // Afterwards the list shows the photo that was seen last, not the one that was opened.
    history.scrollRestoration = "manual";
    history.pushState(null, "");
    this.#hasEntry = true;
  }

  get #file(): Photo {
    const file = this.#files[this.#index];
    if (file === undefined) throw new Error("The viewer has no file");
    return file;
  }

  #move(step: number): void {
    if (this.#files[this.#index + step] === undefined) return;
    this.#index += step;
    this.#show();
  }

  #show(): void {
    const { name, modified } = this.#file;
    const title = lastPart(name);
    const next = this.#files[this.#index + 1];
    setText(this.#name, title);
    this.#name.title = formatExactly(modified);
    setText(this.#position, `${this.#index + 1} of ${this.#files.length.toLocaleString("en")}`);
    setAttributes(this.#download, { ...downloadAttributes(name), "aria-label": "Download" });
    this.#before.disabled = this.#index === 0;
    this.#after.disabled = next === undefined;
    this.#showOnStage(this.#file, { src: sourceOf(this.#file) });
    // Loads the next photo while the user looks at this one.
    if (next !== undefined && !isFilm(next)) new Image().src = sourceOf(next);
  }

  /** @param source `hasFailed` if it was tried before */
  #showOnStage(file: Photo, { src, hasFailed = false }: { src: string; hasFailed?: boolean }): void {
    const title = lastPart(file.name);
    const shown = isFilm(file)
      ? element("video", { src, controls: true, autoplay: true, "aria-label": title })
      : element("img", { src, alt: title });
    shown.addEventListener("error", () => this.#handleFailure(shown, { file, src, hasFailed }));
    // A browser that lacks the decoder for the pictures of a film plays its sound, and reports no error.
    shown.addEventListener("loadedmetadata", () => {
      const isBlind = shown instanceof HTMLVideoElement && shown.videoWidth === 0;
      if (isBlind) shown.replaceWith(message(cannotShow(file)));
    });
    this.#stage.replaceChildren(shown);
  }

  /** Finds out why a file is not shown, as the browser does not say that. Tries again if the reason may pass. */
  async #handleFailure(
    shown: HTMLElement,
    { file, src, hasFailed }: { file: Photo; src: string; hasFailed: boolean },
  ): Promise<void> {
    const isBroken = shown instanceof HTMLVideoElement && shown.error?.code === MediaError.MEDIA_ERR_NETWORK;
    const answer = await fetch(src, { headers: { "Range": "bytes=0-0" } }).catch(() => undefined);
    const text = await answer?.text().catch(() => "") ?? "";
    if (answer?.status === 401) await leaveIfEnded();
    if (!shown.isConnected) return;
    if (answer?.status === 204 && canShow(file)) return this.#showOnStage(file, { src: file.url });
    // The line may have been broken only for a moment.
    if (answer?.ok && !hasFailed) return this.#showOnStage(file, { src, hasFailed: true });
    // A picture from the server is always valid, so its transfer has failed.
    const mayPass = answer === undefined || answer.status > 500 || isBroken ||
      (answer.status === 200 && src !== file.url);
    const said = message(
      mayPass
        ? "The server does not answer. Trying again…"
        : answer.ok || answer.status === 416
        ? cannotShow(file)
        : `${reasonIn(answer.status, text)}.`,
    );
    shown.replaceWith(said);
    if (mayPass) setTimeout(() => said.isConnected && this.#showOnStage(file, { src }), retryMs);
  }

  #listenForSwipes(): void {
    let start = { x: 0, y: 0 };
    this.#stage.addEventListener("touchstart", ({ touches: [touch] }) => {
      if (touch !== undefined) start = { x: touch.clientX, y: touch.clientY };
    }, { passive: true });
    this.#stage.addEventListener("touchend", ({ changedTouches: [touch], touches }) => {
      // Two fingers change the size of the page.
      const isEnlarged = (visualViewport?.scale ?? 1) > 1;
      if (touch === undefined || touches.length > 0 || isEnlarged) return;
      const [x, y] = [touch.clientX - start.x, touch.clientY - start.y];
      if (Math.abs(x) > Math.max(swipePixels, 2 * Math.abs(y))) this.#move(x > 0 ? -1 : 1);
    }, { passive: true });
  }
}

function sourceOf(file: Photo): string {
  return pictureUrl(file, "screen") ?? file.url;
}

function message(text: string): HTMLParagraphElement {
  return element("p", { role: "status" }, text);
}

function cannotShow(file: Photo): string {
  const verb = isFilm(file) ? "play" : "show";
  return `This browser cannot ${verb} ${lastPart(file.name)}. Download it, and open it with another program.`;
}
