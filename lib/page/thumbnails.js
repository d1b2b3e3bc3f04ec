/**
 * Small pictures of photos and films. The browser makes them, from the preview in the photo if it has one: so they cost the
 * servers neither time nor room, and only those who may read a photo see its thumbnail.
 */
import { home, ringUrl } from "./addresses.js";
import { element } from "./element.js";
import { findPreview } from "./jpeg_preview.js";

/** @typedef {import("./thumbnail_worker.js").Drawing} Drawing */
/** @typedef {{ contentType?: string, size?: number, modified: number }} Photo */
/** @typedef {{ key: string, url: string, file: Photo, target: HTMLImageElement }} Wanted */

/** How much of a photo is read to find its preview, and the largest photo that is read whole without one, in bytes. */
const headBytes = 96 * 1024;
const wholeBytesMax = 40_000_000;

/** How long to wait for a picture of a film, in milliseconds. */
const filmMsMax = 10_000;

/** Whether the browser shows HEIC: only Safari does. Others would load each photo of an iPhone whole, for nothing. */
const showsHeic = navigator.vendor.startsWith("Apple");

/** How long to wait before new tiles are filled, in milliseconds: most that pass during fast scrolling are gone by then. */
const startMs = 30;

/** How many photos are read at a time. */
const parallelMax = 4;

/** How many thumbnails are kept in memory: each has about 15 kB. */
const keptMax = 2000;

/** Makes thumbnails for the pictures that are in the document. */
export class Thumbnails {
  /** @type {Map<string, string>} the thumbnails as `data:` URLs, by the key of the photo; the last used at the end */
  #made = new Map();
  /** @type {Wanted[]} */
  #waiting = [];
  /** @type {Map<Wanted, AbortController>} */
  #underWay = new Map();
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #starting;
  #worker = new Worker(ringUrl(home, "thumbnail_worker.js"));

  /**
   * Shows the thumbnail of a photo, now or later. The target stays empty if the browser cannot show the photo.
   *
   * @param {HTMLImageElement} target
   * @param {{ url: string, file: Photo }} photo
   */
  show(target, { url, file }) {
    const key = `${url} ${file.modified} ${file.size}`;
    const made = this.#made.get(key);
    if (made === undefined) {
      this.#waiting.push({ key, url, file, target });
      this.#starting ??= setTimeout(() => {
        this.#starting = undefined;
        this.#next();
      }, startMs);
    } else {
      this.#keep(key, made);
      if (made !== "") target.src = made;
    }
  }

  /** Begins with the photos on the screen, and leaves out those that were scrolled away. */
  #next() {
    for (const [{ target }, reading] of this.#underWay) if (!target.isConnected) reading.abort();
    this.#waiting = this.#waiting.filter(({ target }) => target.isConnected);
    while (this.#underWay.size < parallelMax && this.#waiting.length > 0) {
      const seen = this.#waiting.findIndex(({ target }) => isOnScreen(target));
      for (const photo of this.#waiting.splice(Math.max(0, seen), 1)) this.#make(photo);
    }
  }

  /** @param {Wanted} photo */
  async #make(photo) {
    const { key, target } = photo;
    const reading = new AbortController();
    this.#underWay.set(photo, reading);
    try {
      const { signal } = reading;
      const made = await makeThumbnail(photo, { signal, draw: (drawing) => this.#draw(drawing) });
      this.#keep(key, made);
      if (made !== "") target.src = made;
    } catch (error) {
      // The tile was scrolled away; or the server does not answer, which the top of the page says.
      if (!(error instanceof TypeError || error instanceof DOMException)) throw error;
    } finally {
      this.#underWay.delete(photo);
      this.#next();
    }
  }

  /**
   * @param {Drawing} drawing
   * @returns {Promise<string>}
   */
  #draw(drawing) {
    const { port1, port2 } = new MessageChannel();
    this.#worker.postMessage(drawing, [port2]);
    return new Promise((resolve) => {
      port1.onmessage = ({ data }) => {
        port1.close();
        resolve(data);
      };
    });
  }

  /**
   * @param {string} key
   * @param {string} made
   */
  #keep(key, made) {
    this.#made.delete(key);
    this.#made.set(key, made);
    const [oldest] = this.#made.keys();
    if (this.#made.size > keptMax && oldest !== undefined) this.#made.delete(oldest);
  }
}

/** @param {HTMLImageElement} target */
function isOnScreen(target) {
  const { top = 0, bottom = 0 } = target.parentElement?.getBoundingClientRect() ?? {};
  return bottom > 0 && top < innerHeight;
}

/**
 * Returns a `data:` URL, or `""` if the browser cannot read the file.
 *
 * @param {{ url: string, file: Photo }} photo
 * @param {{ signal: AbortSignal, draw: (drawing: Drawing) => Promise<string> }} tools
 */
async function makeThumbnail({ url, file: { contentType = "", size = 0 } }, { signal, draw }) {
  if (contentType.startsWith("video/")) {
    const source = await readFrame(url, signal);
    return source === undefined ? "" : await draw({ source });
  }
  if (contentType.startsWith("image/jpeg") && size > headBytes) {
    const answer = await fetch(url, { headers: { "Range": `bytes=0-${headBytes - 1}` }, signal });
    if (!answer.ok) return "";
    // Older versions come whole.
    if (answer.status !== 206) return await draw({ source: await answer.blob() });
    const { jpeg, ...preview } = findPreview(new Uint8Array(await answer.arrayBuffer())) ?? {};
    const made = jpeg === undefined ? "" : await draw({ source: new Blob([jpeg]), ...preview });
    if (made !== "") return made;
  }
  if (size > wholeBytesMax || (/^image\/hei[cf]/.test(contentType) && !showsHeic)) return "";
  const answer = await fetch(url, { signal });
  return answer.ok ? await draw({ source: await answer.blob() }) : "";
}

/**
 * The picture near the beginning of a film; `undefined` if the browser cannot play it.
 *
 * @param {string} url
 * @param {AbortSignal} signal
 */
async function readFrame(url, signal) {
  const video = element("video", { preload: "metadata", src: `${url}#t=0.5` });
  try {
    await new Promise((resolve) => {
      video.onloadeddata = video.onerror = resolve;
      AbortSignal.any([signal, AbortSignal.timeout(filmMsMax)]).onabort = resolve;
    });
    signal.throwIfAborted();
    const hasPicture = video.readyState >= video.HAVE_CURRENT_DATA && video.videoWidth > 0;
    return hasPicture ? await createImageBitmap(video) : undefined;
  } finally {
    // Ends the download.
    video.removeAttribute("src");
    video.load();
  }
}
