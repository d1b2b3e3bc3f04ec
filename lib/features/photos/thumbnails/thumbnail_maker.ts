/**
 * Makes thumbnails, one at a time, in a worker (`thumbnail_worker.ts`).
 *
 * The worker starts for the first thumbnail, and ends when it is idle, which frees all its memory. It gets only a part
 * of the memory that the server has left. A photo that needs more, or takes too long, gets no thumbnail, and the next
 * photo gets a new worker. The worker also ends if the server itself needs the memory.
 */
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { fullBuildText, isGranted, isPlainBuild } from "../../../runtime/permissions.ts";
import { logger } from "../../../runtime/log.ts";
import { readRange } from "../../../storage/body.ts";
import type { BodyReader, ThumbnailSize } from "../../../storage/store.ts";
import { StatusError } from "../../../files/problem.ts";
import { animationBytes, formatOf, isAnimated } from "../formats/format.ts";
import { builtFiles } from "../../../runtime/bundle_url.ts";
import type { Drawing, Drawn } from "./thumbnail_worker.ts";

/** How many thumbnails may wait. */
export const waitingMax = 256;

/** How long one thumbnail may take, and how long an idle worker stays, in milliseconds. */
const drawMsMax = 60_000;
const idleMs = 15_000;

/** How long it takes until the memory of a worker is free after its end, in milliseconds. */
const endingMs = 500;

/** How often the memory of the server is checked while a worker runs, in milliseconds. */
const watchMs = 200;

const mebibyte = 1024 * 1024;

/** The memory that a worker needs besides that for a photo, and the least and the most for a photo, in bytes. */
const workerBytes = 48 * mebibyte;
const photoBytes = { min: 32 * mebibyte, max: 512 * mebibyte };

/** The memory of a server that is not allowed to ask for it, in bytes. */
const assumedBytes = 256 * mebibyte;

const none = new Uint8Array();
const log = logger("web");

/** Calls its argument with the open photo. */
type WithPhoto = (read: (photo: BodyReader) => Promise<Uint8Array>) => Promise<Uint8Array>;

/** A worker, the memory that it may use for a photo, and the timer that watches the memory of the server. */
interface Running {
  readonly worker: Worker;
  readonly bytesMax: number;
  readonly watch: ReturnType<typeof setInterval>;
}

/** Makes the thumbnails of one server. */
export class ThumbnailMaker {
  /** Starts each thumbnail that waits. */
  readonly #waiting: (() => Promise<void>)[] = [];
  #working: Promise<void> | undefined;
  #running: Running | undefined;
  /** Settles the thumbnail that the worker is drawing. */
  #drawn: PromiseWithResolvers<Uint8Array> | undefined;
  #idle: ReturnType<typeof setTimeout> | undefined;
  #endedAt = -Infinity;
  #isClosed = false;
  #hasReportedShortage = false;

  /**
   * Returns the thumbnail of a photo; an empty one if none can be made.
   *
   * @throws {StatusError} If the server is too busy, or its build lacks the worker.
   */
  make(size: ThumbnailSize, withPhoto: WithPhoto): Promise<Uint8Array> {
    if (isPlainBuild) return Promise.reject(new StatusError(501, fullBuildText("small pictures")));
    if (this.#waiting.length >= waitingMax) return Promise.reject(busy());
    return new Promise((resolve, reject) => {
      const start = async () => {
        if (this.#isClosed) return reject(busy());
        await withPhoto((photo) => this.#draw(photo, size)).then(resolve, reject);
      };
      // Somebody waits for a photo on the screen, while most tiles are scrolled past.
      if (size === "screen") this.#waiting.unshift(start);
      else this.#waiting.push(start);
      this.#working ??= this.#work();
    });
  }

  /** Refuses all thumbnails that wait. Resolves when no photo is open any more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#drawn?.reject(busy());
    await this.#working;
    this.#endWorker();
  }

  async #work(): Promise<void> {
    clearTimeout(this.#idle);
    for (let start = this.#waiting.shift(); start; start = this.#waiting.shift()) await start();
    this.#working = undefined;
    if (this.#running !== undefined) this.#idle = setTimeout(() => this.#endWorker(), idleMs);
  }

  async #draw(photo: BodyReader, size: ThumbnailSize): Promise<Uint8Array> {
    const start = await readRange(photo, { start: 0, end: animationBytes });
    const format = formatOf(start);
    if (format === undefined || format === "film" || format === "other") return none;
    // The page then shows the file itself, which moves.
    if (size === "screen" && isAnimated(start)) return none;
    const waitMs = this.#endedAt + endingMs - performance.now();
    if (waitMs > 0) await delay(waitMs);
    const bytesMax = this.#running?.bytesMax ?? findSpace();
    // The file is in memory twice: here, and in the memory of WebAssembly.
    if (bytesMax < photoBytes.min || photo.size > bytesMax / 3) {
      this.#reportShortage(bytesMax);
      return none;
    }
    const bytes = await readRange(photo, { start: 0, end: photo.size });
    if (this.#isClosed) throw busy();
    const { worker } = this.#running ??= this.#startWorker(bytesMax);
    const drawing: Drawing = { bytes, format, size, bytesMax: bytesMax - photo.size };
    const timer = setTimeout(() => this.#endWorker(), drawMsMax);
    this.#drawn = Promise.withResolvers();
    worker.postMessage(drawing, [bytes.buffer]);
    const thumbnail = await this.#drawn.promise.finally(() => clearTimeout(timer));
    // After a failure, the library may be in any state.
    if (thumbnail.length === 0) this.#endWorker();
    return thumbnail;
  }

  #startWorker(bytesMax: number): Running {
    const url = builtFiles?.worker ?? new URL("thumbnail_worker.ts", import.meta.url);
    const worker = new Worker(url, { type: "module" });
    worker.onmessage = ({ data }: MessageEvent<Drawn>) => {
      // A worker that has ended may have sent the thumbnail of another photo.
      if (this.#running?.worker !== worker) return;
      if (data.thumbnail.length === 0 && data.lacksMemory) this.#reportShortage(bytesMax);
      this.#drawn?.resolve(data.thumbnail);
    };
    worker.onerror = (event) => {
      // Otherwise the error would end the server.
      event.preventDefault();
      log.warn(`Cannot make a thumbnail: ${event.message}. The photo itself is not affected`);
      if (this.#running?.worker === worker) this.#endWorker();
    };
    const watch = setInterval(() => {
      if (findBytesLeft() >= 0) return;
      if (this.#working !== undefined) this.#reportShortage(0);
      this.#endWorker();
    }, watchMs);
    return { worker, bytesMax, watch };
  }

  /** Logs the first thumbnail that does not fit into `bytesMax`, unless a larger machine would not help. */
  #reportShortage(bytesMax: number): void {
    if (this.#hasReportedShortage || bytesMax >= photoBytes.max) return;
    this.#hasReportedShortage = true;
    log.warn(
      "Skipped a thumbnail, as this server has too little free memory: browsers load such photos in full. " +
        "Give the server more memory. This is logged only once",
    );
  }

  #endWorker(): void {
    clearTimeout(this.#idle);
    if (this.#running === undefined) return;
    clearInterval(this.#running.watch);
    this.#running.worker.terminate();
    this.#drawn?.resolve(none);
    this.#endedAt = performance.now();
    this.#running = undefined;
  }
}

function busy(): StatusError {
  return new StatusError(503, "This server cannot make a thumbnail just now; try again");
}

/** How much more memory the server may use, in bytes. */
function findBytesLeft(): number {
  const total = isGranted({ name: "sys", kind: "systemMemoryInfo" })
    ? Math.min(process.constrainedMemory() || Infinity, Deno.systemMemoryInfo().total)
    : assumedBytes;
  return total - Deno.memoryUsage().rss;
}

/** The memory that a new worker may use for a photo, in bytes: most of what the server has left. */
function findSpace(): number {
  return Math.min(0.85 * (findBytesLeft() - workerBytes), photoBytes.max);
}
