/**
 * The pictures in tiles. The server makes those of photos. The browser makes those of videos, and of the few photos
 * that the server cannot read.
 */
import { home, ringUrl } from "../../../page/addresses.ts";
import { element } from "../../../page/shared/element.ts";
import { canShow, type Photo, thumbnailUrl } from "./thumbnail_urls.ts";
import type { Drawing } from "./thumbnail_worker.ts";

type Wanted = { key: string; photo: Photo; target: HTMLImageElement };

/** The largest photo that is read whole if the server has no picture of it, in bytes. */
const wholeBytesMax = 40_000_000;

/** How long to wait before a picture is asked for again, in milliseconds. */
const retryMs = 2000;

/** How long to wait for a picture of a video, in milliseconds. */
const videoMsMax = 10_000;

/**
 * How long to wait before new tiles are filled, in milliseconds: most that pass during fast scrolling are gone by then.
 */
const startMs = 30;

/** How many photos are read at a time. Of a browser's six connections, the events and the viewer each take one more. */
const parallelMax = 3;

/** How many thumbnails are kept in memory: each has up to 40 kB. */
const keptMax = 1000;

/** Makes thumbnails for the pictures that are in the document. */
export class Thumbnails {
  /** The thumbnails as `data:` URLs, by the key of the photo; the last used at the end. */
  #made = new Map<string, string>();
  #waiting: Wanted[] = [];
  #underWay = new Map<Wanted, AbortController>();
  #starting: ReturnType<typeof setTimeout> | undefined;
  /** Started for the first picture that the browser makes. */
  #worker: Worker | undefined;

  /** Shows the thumbnail of a photo, now or later. The target stays empty if the browser cannot show the photo. */
  show(target: HTMLImageElement, photo: Photo): void {
    const key = `${photo.url} ${photo.modified}`;
    const made = this.#made.get(key);
    if (made === undefined) {
      this.#waiting.push({ key, photo, target });
      this.#starting ??= setTimeout(() => {
        this.#starting = undefined;
        this.#next();
      }, startMs);
    } else {
      this.#keep(key, made);
      showIn(target, made);
    }
  }

  /** Begins with the photos on the screen, and leaves out those that were scrolled away. */
  #next(): void {
    for (const [{ target }, reading] of this.#underWay) if (!target.isConnected) reading.abort();
    this.#waiting = this.#waiting.filter(({ target }) => target.isConnected);
    while (this.#underWay.size < parallelMax && this.#waiting.length > 0) {
      const seen = this.#waiting.findIndex(({ target }) => isOnScreen(target));
      for (const wanted of this.#waiting.splice(Math.max(0, seen), 1)) this.#make(wanted);
    }
  }

  async #make(wanted: Wanted): Promise<void> {
    const { key, photo, target } = wanted;
    const reading = new AbortController();
    this.#underWay.set(wanted, reading);
    try {
      const { signal } = reading;
      const made = await makeThumbnail(photo, { signal, draw: (drawing) => this.#draw(drawing) });
      this.#keep(key, made);
      showIn(target, made);
    } catch (error) {
      // The tile was scrolled away; or the server does not answer, which the top of the page says.
      if (!(error instanceof TypeError || error instanceof DOMException)) throw error;
      setTimeout(() => target.isConnected && this.show(target, photo), retryMs);
    } finally {
      this.#underWay.delete(wanted);
      this.#next();
    }
  }

  /** @returns a `data:` URL, or `""` */
  #draw(drawing: Drawing): Promise<string> {
    const { port1, port2 } = new MessageChannel();
    this.#worker ??= new Worker(ringUrl(home, "thumbnail_worker.js"));
    this.#worker.postMessage(drawing, [port2]);
    return new Promise((resolve) => {
      port1.onmessage = ({ data }) => {
        port1.close();
        resolve(data === undefined ? "" : dataUrlOf(data));
      };
    });
  }

  #keep(key: string, made: string): void {
    this.#made.delete(key);
    this.#made.set(key, made);
    const [oldest] = this.#made.keys();
    if (this.#made.size > keptMax && oldest !== undefined) this.#made.delete(oldest);
  }
}

/** Shows a picture. If there is none, or it is damaged, the tile keeps its icon and its name. */
function showIn(target: HTMLImageElement, url: string): void {
  target.onerror = () => target.removeAttribute("src");
  if (url !== "") target.src = url;
}

function isOnScreen(target: HTMLImageElement): boolean {
  const { top = 0, bottom = 0 } = target.parentElement?.getBoundingClientRect() ?? {};
  return bottom > 0 && top < innerHeight;
}

/**
 * Returns the URL of a picture, or `""` if there is none.
 *
 * @throws {TypeError} if the server does not answer, or is too busy
 */
async function makeThumbnail(
  photo: Photo,
  { signal, draw }: { signal: AbortSignal; draw: (drawing: Drawing) => Promise<string> },
): Promise<string> {
  const { url, contentType = "", size = 0 } = photo;
  if (contentType.startsWith("video/")) {
    const frame = await readFrame(url, signal);
    return frame === undefined ? "" : await draw(frame);
  }
  const small = thumbnailUrl(photo, "tile");
  // Not aborted: the server would finish the picture anyway, and fast scrolling would fill its queue.
  const answer = await load(small ?? url);
  if (answer.status === 200) return await dataUrlOf(await answer.blob());
  if (answer.status !== 204 || size > wholeBytesMax || !canShow(photo)) return "";
  const whole = await load(url, { signal });
  return whole.ok ? await draw(await whole.blob()) : "";
}

async function load(url: string, init?: RequestInit): Promise<Response> {
  const answer = await fetch(url, init);
  if (answer.status > 500) throw new TypeError("The server is busy");
  return answer;
}

function dataUrlOf(blob: Blob): Promise<string> {
  const reader = new FileReader();
  reader.readAsDataURL(blob);
  return new Promise((resolve) => reader.onloadend = () => resolve(`${reader.result ?? ""}`));
}

/** The picture near the beginning of a video; `undefined` if the browser cannot play it. */
async function readFrame(url: string, signal: AbortSignal): Promise<ImageBitmap | undefined> {
  const video = element("video", { preload: "metadata", playsinline: true, src: url });
  video.muted = true;
  let timer: ReturnType<typeof setTimeout> | undefined;
  try {
    await new Promise((resolve) => {
      video.onloadedmetadata = () => video.currentTime = Math.min(0.5, video.duration / 2 || 0);
      video.onseeked = video.onerror = signal.onabort = resolve;
      timer = setTimeout(resolve, videoMsMax);
    });
    signal.throwIfAborted();
    const hasThumbnail = video.readyState >= video.HAVE_CURRENT_DATA && video.videoWidth > 0;
    return hasThumbnail ? await createImageBitmap(video) : undefined;
  } finally {
    clearTimeout(timer);
    // Ends the download.
    video.removeAttribute("src");
    video.load();
  }
}
