/**
 * Photos and videos in full size, one after the other: with buttons, arrow keys or a swipe.
 *
 * A photo is shown in three steps: its tile at once, then the picture for the screen, and the original when it is
 * enlarged. The viewer asks for one picture at a time, so the server makes none for the photos that the user has
 * skipped.
 */
import { sizeText } from "../../../runtime/counts.ts";
import { downloadAttributes } from "../../../page/addresses.ts";
import { reasonIn } from "../../../page/command.ts";
import { element, replaceContent, setAttributes, setText } from "../../../page/shared/element.ts";
import { icon } from "../../../page/controls/icon.ts";
import { pressButton } from "../../../page/controls/presses.ts";
import { describeKind, isVideo } from "../../../file_kinds/file_kind.ts";
import { lastPart } from "../../../page/files/names.ts";
import { formatClock, formatDay } from "./arrangement.ts";
import { replaceWhileBlank } from "./video.ts";
import { canShow, type Photo, thumbnailUrl, unavailableText } from "./thumbnail_urls.ts";
import { leaveIfEnded } from "../../../page/login/rights.ts";
import { fileRoute, photoRoute, readRoute } from "../../../page/route.ts";
import type { Thumbnails } from "./thumbnails.ts";
import { Zoom } from "./zoom.ts";

/** How long to wait before a photo is asked for again, in milliseconds. */
const retryMs = 2000;

/** How long a picture waits for the one before it, whose connection may hang, in milliseconds. */
const turnMsMax = 10_000;

/**
 * The shortest time between two changes of the address, in milliseconds. Safari throws an error after 100 changes in
 * 10 seconds, and other browsers have limits, too.
 */
const addressMs = 400;

/** How far a finger moves for a swipe, in pixels. */
const swipePixels = 40;

/** A photo or a video, with the files that share its tile. `taken` is a time of `arrangement.ts`. */
export type ViewedPhoto = Photo & { readonly taken: number | undefined; readonly companions: readonly Photo[] };

/** The actions of the viewer's buttons, which are busy until a returned promise resolves. Those with several names get all files of a tile. */
export interface ViewerActions {
  readonly onDownload: (names: readonly string[]) => Promise<void>;
  readonly onSend: (photo: Photo) => Promise<void>;
  readonly mayDelete: (names: readonly string[]) => boolean;
  readonly onDelete: (names: readonly string[]) => void;
  /** Gets the file that was seen last. */
  readonly onClose: (name: string) => void;
}

/** Shows one file at a time in a dialog. */
export class Viewer {
  #stage = element("div", { id: "viewer-stage", class: "stage" });
  #name = element("h2", { id: "viewer-name" });
  #position = element("small", { id: "viewer-position" });
  #facts = element("div", { id: "viewer-facts", hidden: true });
  #live = element("button", { id: "viewer-live", type: "button" }, icon("film"), "Live");
  #details = button("details", { label: "Details", symbol: "info" }, () => this.#toggleDetails());
  #delete = button("delete", { label: "Delete", symbol: "bin" }, () => void this.#actions.onDelete(this.#names));
  #before = button("before", { label: "Previous", symbol: "next" }, () => this.#move(-1));
  #after = button("after", { label: "Next", symbol: "next" }, () => this.#move(1));
  #closer = button("close", { label: "Close", symbol: "close" }, () => this.#close());
  #dialog = element(
    "dialog",
    { id: "viewer", class: "viewer", "aria-labelledby": "viewer-name" },
    element(
      "header",
      {},
      this.#closer,
      element("div", {}, this.#name, this.#position),
      button("send", { label: "Send this photo", symbol: "share" }, () => this.#actions.onSend(this.#file)),
      button("download", { label: "Download", symbol: "down" }, () => this.#actions.onDownload(this.#names)),
      this.#delete,
      this.#details,
    ),
    element("div", { class: "shown" }, this.#stage, this.#live, this.#before, this.#after),
    this.#facts,
  );
  #files: readonly ViewedPhoto[] = [];
  #index = 0;
  /** Whether the browser's history has an entry for the open viewer: so Back closes it, and stays in the folder. */
  #hasEntry = false;
  /** The timer that runs after a change of the address, until the next one is allowed. */
  #addressPause: ReturnType<typeof setTimeout> | undefined;
  #thumbnails;
  #actions;
  #zoom: Zoom | undefined;
  /** Resolves when the last picture that was asked for has arrived, or has failed. */
  #loading: Promise<unknown> = Promise.resolve();

  constructor(thumbnails: Thumbnails, actions: ViewerActions) {
    this.#thumbnails = thumbnails;
    this.#actions = actions;
    const dialog = this.#dialog;
    document.body.append(dialog);
    setAttributes(this.#details, { "aria-expanded": "false", "aria-controls": this.#facts.id });
    for (const arrow of [this.#before, this.#after]) setAttributes(arrow, { "data-repeats": true });
    this.#live.addEventListener("click", () => this.#playLive());
    // Esc. The event `close` comes a frame later, and keys that are pressed until then would be lost.
    dialog.addEventListener("cancel", () => this.#close());
    // A browser may leave out `cancel`. The stage is empty if the viewer has closed the dialog itself.
    dialog.addEventListener("close", () => {
      if (!dialog.open && this.#stage.hasChildNodes()) this.#close();
    });
    addEventListener("popstate", () => {
      if (dialog.open) this.#hide();
      setTimeout(() => history.scrollRestoration = "auto");
    });
    // Not on the dialog: it loses the focus when the button that has it is disabled.
    document.addEventListener("keydown", ({ key, target }) => {
      // In a video the arrow keys move through time.
      const other = target instanceof Element ? target.closest("video, dialog:not(#viewer)") : null;
      if (!dialog.open || other !== null) return;
      if (key === "Delete" && !this.#delete.hidden) this.#delete.click();
      if (key === "ArrowLeft") this.#move(-1);
      if (key === "ArrowRight") this.#move(1);
    });
    this.#listenForSwipes();
  }

  get isOpen(): boolean {
    return this.#dialog.open;
  }

  /** Shows the file of this name. Returns whether it is among the files. */
  open(files: readonly ViewedPhoto[], name: string): boolean {
    const index = files.findIndex((file) => file.name === name);
    if (index < 0) return false;
    [this.#files, this.#index] = [files, index];
    // Afterwards the list shows the photo that was seen last, not the one that was opened.
    history.scrollRestoration = "manual";
    this.#hasEntry = readRoute().photo === "";
    if (this.#hasEntry) history.pushState(null, "");
    this.#dialog.showModal();
    this.#show();
    return true;
  }

  /** Follows a change of the folder. If the open file is gone, shows the one that has taken its place in the list. */
  update(files: readonly ViewedPhoto[]): void {
    if (files.length === 0) return this.#close();
    const { name, url, isUnavailable } = this.#file;
    const index = files.findIndex((file) => file.name === name);
    [this.#files, this.#index] = [files, index < 0 ? Math.min(this.#index, files.length - 1) : index];
    if (this.#file.url === url && this.#file.isUnavailable === isUnavailable) this.#showHeader();
    else this.#show();
  }

  /** Closes the viewer, and removes its photo from the address. */
  #close(): void {
    if (this.#hasEntry) history.back();
    else if (readRoute().photo !== "") history.replaceState(null, "", photoRoute(""));
    this.#hide();
  }

  /** Closes the dialog, stops a video, and gives the focus to the list. */
  #hide(): void {
    clearTimeout(this.#addressPause);
    this.#addressPause = undefined;
    this.#dialog.close();
    this.#put();
    this.#actions.onClose(this.#file.name);
  }

  get #names(): string[] {
    return [this.#file, ...this.#file.companions].map(({ name }) => name);
  }

  get #file(): ViewedPhoto {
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
    this.#showHeader();
    this.#showOnStage(this.#file, { src: sourceOf(this.#file) });
    if (this.#addressPause === undefined) this.#updateAddress();
  }

  /** Writes the shown file into the address, now and after each pause, until the address has it. */
  #updateAddress(): void {
    const { name } = this.#file;
    this.#addressPause = undefined;
    if (readRoute().photo === name) return;
    this.#addressPause = setTimeout(() => this.#updateAddress(), addressMs);
    history.replaceState(null, "", photoRoute(name));
  }

  #showHeader(): void {
    const { name, taken, companions } = this.#file;
    const position = `${this.#index + 1} of ${this.#files.length.toLocaleString("en")}`;
    setText(this.#name, taken === undefined ? lastPart(name) : formatDay(taken));
    setText(this.#position, taken === undefined ? position : `${formatClock(taken)} · ${position}`);
    this.#live.hidden = !companions.some(isVideo);
    this.#delete.hidden = !this.#actions.mayDelete(this.#names);
    this.#before.disabled = this.#index === 0;
    this.#after.disabled = this.#index === this.#files.length - 1;
    if (!this.#facts.hidden) replaceContent(this.#facts, ...describePhoto(this.#file));
  }

  #toggleDetails(): void {
    setAttributes(this.#details, { "aria-expanded": `${this.#facts.hidden}` });
    this.#facts.hidden = !this.#facts.hidden;
    this.#showHeader();
  }

  /** Plays the video of a Live Photo once, and returns to the photo. */
  #playLive(): void {
    const video = this.#file.companions.find(isVideo);
    if (video === undefined) return;
    this.#showOnStage(video, { src: video.url });
    this.#stage.querySelector("video")?.addEventListener("ended", () => this.#show());
  }

  /** @param source `hasFailed` if it was tried before */
  #showOnStage(file: Photo, { src, hasFailed = false }: { src: string; hasFailed?: boolean }): void {
    if (file.isUnavailable) return this.#put(message(unavailableText));
    const title = lastPart(file.name);
    const shown = isVideo(file)
      ? element("video", { src, controls: true, autoplay: true, playsinline: true, "aria-label": title })
      : element("img", { alt: title });
    shown.addEventListener("error", () => this.#handleFailure(shown, { file, src, hasFailed }));
    if (shown instanceof HTMLImageElement) return void this.#showPhoto(shown, { file, src });
    replaceWhileBlank(shown, message(cannotShow(file)));
    this.#put(shown);
  }

  async #showPhoto(photo: HTMLImageElement, { file, src }: { file: Photo; src: string }): Promise<void> {
    const tile = element("img", { alt: "", class: "tile" });
    const waiting = element("i", { class: "waiting", role: "img", "aria-label": "Loading" });
    const frame = element("div", { class: "frame" }, tile, waiting, photo);
    this.#put(frame);
    this.#thumbnails.show(tile, file);
    let hasOriginal = src === file.url || !canShow(file);
    this.#zoom = new Zoom(frame, async () => {
      if (hasOriginal) return;
      hasOriginal = true;
      const original = element("img", { alt: photo.alt });
      if (await load(original, file.url)) frame.replaceChildren(original);
    });
    const loadInTurn = (image: HTMLImageElement, url: string) =>
      this.#loading = Promise.race([this.#loading, new Promise((resolve) => setTimeout(resolve, turnMsMax))])
        .then(() => frame.isConnected && load(image, url));
    if (!await loadInTurn(photo, src)) return;
    tile.remove();
    waiting.remove();
    // Loads the next photo while the user looks at this one.
    const next = this.#files[this.#index + 1];
    if (next !== undefined && !isVideo(next) && !next.isUnavailable) loadInTurn(new Image(), sourceOf(next));
  }

  /** Replaces what is on the stage. */
  #put(...content: HTMLElement[]): void {
    this.#zoom?.close();
    this.#zoom = undefined;
    this.#stage.replaceChildren(...content);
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
    this.#put(said);
    if (mayPass) setTimeout(() => said.isConnected && this.#showOnStage(file, { src }), retryMs);
  }

  #listenForSwipes(): void {
    let start: { x: number; y: number } | undefined;
    this.#stage.addEventListener("touchstart", ({ touches: [touch, second] }) => {
      // Two fingers enlarge the photo.
      start = touch && !second ? { x: touch.clientX, y: touch.clientY } : undefined;
    }, { passive: true });
    this.#stage.addEventListener("touchend", ({ changedTouches: [touch], touches }) => {
      if (touch === undefined || touches.length > 0 || start === undefined || this.#zoom?.isEnlarged) return;
      const [x, y] = [touch.clientX - start.x, touch.clientY - start.y];
      if (Math.abs(x) > Math.max(swipePixels, 2 * Math.abs(y))) this.#move(x > 0 ? -1 : 1);
    }, { passive: true });
  }
}

function button(
  name: string,
  { label, symbol }: { label: string; symbol: string },
  act: () => unknown,
): HTMLButtonElement {
  return pressButton({ id: `viewer-${name}`, class: "icon", "aria-label": label, title: label }, act, icon(symbol));
}

/** Resolves with whether the picture has arrived. */
function load(image: HTMLImageElement, src: string): Promise<boolean> {
  return new Promise((resolve) => {
    image.onload = () => resolve(true);
    image.onerror = () => resolve(false);
    image.src = src;
  });
}

function sourceOf(file: Photo): string {
  return thumbnailUrl(file, "screen") ?? file.url;
}

function message(text: string): HTMLParagraphElement {
  return element("p", { role: "status" }, text);
}

function cannotShow(file: Photo): string {
  const verb = isVideo(file) ? "play" : "show";
  return `This browser cannot ${verb} ${lastPart(file.name)}. Download it, and open it with another program.`;
}

/** The details beside a photo: when it was taken, and its files. */
function describePhoto(photo: ViewedPhoto): HTMLElement[] {
  const { taken, companions } = photo;
  const files = [photo, ...companions].map((file) => {
    const name = lastPart(file.name);
    const labels = { title: "Download", "aria-label": `Download ${name}` };
    const download = element("a", { ...downloadAttributes(file.name), class: "button icon", ...labels }, icon("down"));
    const facts = `${describeKind(file)}, ${sizeText(file.size ?? 0)}`;
    return file.isHeldBack ? item(name, `${facts}, held back`) : item(name, facts, download);
  });
  const when = taken === undefined
    ? item("No date", "The file does not say when it was taken")
    : item(formatDay(taken), `Taken at ${formatClock(taken)}`);
  return [
    element("ul", {}, when, ...files),
    element("a", { href: fileRoute(photo.name), class: "writers" }, "Versions, rename and move"),
  ];
}

function item(title: string, text: string, ...more: HTMLElement[]): HTMLLIElement {
  return element("li", {}, element("div", {}, element("b", {}, title), element("small", {}, text)), ...more);
}
