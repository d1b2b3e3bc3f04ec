/** Photos and films in full size, one after the other: with buttons, arrow keys or a swipe. */
import { downloadAttributes } from "./addresses.js";
import { element, find, setAttributes, setText } from "./element.js";
import { isFilm } from "./file_kind.js";
import { lastPart } from "./names.js";
import { formatExactly } from "./units.js";

/** @typedef {import("./folder.js").Entry} Entry */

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
  /** @type {readonly Entry[]} */
  #files = [];
  #index = 0;
  /** @type {(file: Entry) => string} */
  #urlOf = () => "";

  /**
   * @param {{ onDetails: (name: string) => void, onClose: (name: string) => void }} actions show what is known about a
   *   file, and go on after this one was seen last
   */
  constructor({ onDetails, onClose }) {
    const dialog = this.#dialog;
    this.#before.addEventListener("click", () => this.#move(-1));
    this.#after.addEventListener("click", () => this.#move(1));
    find("viewer-close", HTMLButtonElement).addEventListener("click", () => dialog.close());
    find("viewer-details", HTMLButtonElement).addEventListener("click", () => {
      dialog.close();
      onDetails(this.#file.name);
    });
    dialog.addEventListener("close", () => {
      // Stops a film.
      this.#stage.replaceChildren();
      onClose(this.#file.name);
    });
    dialog.addEventListener("keydown", ({ key, target }) => {
      // In a film the arrow keys move through time.
      if (target instanceof HTMLVideoElement) return;
      if (key === "ArrowLeft") this.#move(-1);
      if (key === "ArrowRight") this.#move(1);
    });
    this.#listenForSwipes();
  }

  /**
   * @param {readonly Entry[]} files
   * @param {{ name: string, urlOf: (file: Entry) => string }} first the name of the file to begin with
   */
  open(files, { name, urlOf }) {
    this.#files = files;
    this.#urlOf = urlOf;
    this.#index = Math.max(0, files.findIndex((file) => file.name === name));
    this.#show();
    this.#dialog.showModal();
  }

  get #file() {
    const file = this.#files[this.#index];
    if (file === undefined) throw new Error("The viewer has no file");
    return file;
  }

  /** @param {number} step */
  #move(step) {
    if (this.#files[this.#index + step] === undefined) return;
    this.#index += step;
    this.#show();
  }

  #show() {
    const { name, modified } = this.#file;
    const title = lastPart(name);
    const next = this.#files[this.#index + 1];
    setText(this.#name, title);
    this.#name.title = formatExactly(modified);
    setText(this.#position, `${this.#index + 1} of ${this.#files.length.toLocaleString("en")}`);
    setAttributes(this.#download, { ...downloadAttributes(name), "aria-label": "Download" });
    this.#before.disabled = this.#index === 0;
    this.#after.disabled = next === undefined;
    this.#stage.replaceChildren(this.#picture(this.#file, title));
    // Loads the next photo while the user looks at this one.
    if (next !== undefined && !isFilm(next)) new Image().src = this.#urlOf(next);
  }

  /**
   * @param {Entry} file
   * @param {string} title
   */
  #picture(file, title) {
    const src = this.#urlOf(file);
    const picture = isFilm(file)
      ? element("video", { src, controls: true, autoplay: true, "aria-label": title })
      : element("img", { src, alt: title });
    picture.addEventListener("error", () => {
      const [, kind = "file"] = /\.([^.]+)$/.exec(title) ?? [];
      const text =
        `This browser cannot show ${title}. Download it to open it with a program for ${kind.toUpperCase()}.`;
      if (picture.isConnected) picture.replaceWith(element("p", {}, text));
    });
    return picture;
  }

  #listenForSwipes() {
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
