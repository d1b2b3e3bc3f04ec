/** One request of an upload, with one file or many small ones. `fetch` would not report how much is sent. */
import type { NamedFile } from "./dropped.ts";

/**
 * A line can be gone without an error. So a request is given up after a time without progress, in milliseconds. That is
 * longer when the browser has passed on the whole body: its buffers have to drain, and the servers have to store it.
 */
const stallMs = { sending: 30_000, storing: 90_000 };

/** How many files a pack has at least and at most. With fewer, the list of uploads shows each file. */
const filesMin = 16;
const filesMax = 128;

/** The most bytes of a file in a pack, and of all its files: the limits of the server. */
const fileBytesMax = 64 * 1024;
const bytesMax = 256 * 1024;

/** How many of the waiting files are looked at for one pack: large files may be between the small ones. */
const searchedMax = 1000;

export interface UploadRequest {
  method: string;
  headers: Readonly<Record<string, string>>;
  body?: Blob;
  signal?: AbortSignal;
  /** Gets how much of the body is sent. */
  onProgress?: (bytes: number) => void;
}

/** Sends a request, and returns it when it has ended. Its status is 0 if there was no answer. */
export function sendRequest(
  url: string,
  { method, headers, body, signal, onProgress }: UploadRequest,
): Promise<XMLHttpRequest> {
  const request = new XMLHttpRequest();
  if (signal?.aborted) return Promise.resolve(request);
  const abort = () => request.abort();
  let timer = setTimeout(abort, stallMs.sending);
  request.open(method, url);
  for (const [field, value] of Object.entries(headers)) request.setRequestHeader(field, value);
  request.upload.onprogress = ({ loaded, total }) => {
    clearTimeout(timer);
    timer = setTimeout(abort, loaded < total ? stallMs.sending : stallMs.storing);
    onProgress?.(loaded);
  };
  signal?.addEventListener("abort", abort);
  return new Promise((resolve) => {
    request.onloadend = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
      resolve(request);
    };
    request.send(body);
  });
}

/** Whether the same request may succeed later: there was no answer, or the server is busy. */
export function mayRetry({ status }: XMLHttpRequest): boolean {
  return [0, 408, 429, 502, 503, 504].includes(status);
}

/** The header field with the date of a file. */
export function dateField({ lastModified }: File): { "X-OC-MTime": string } {
  return { "X-OC-MTime": `${Math.floor(lastModified / 1000)}` };
}

/**
 * Removes the files for a pack from those that wait, and returns them. Returns none if the next file is to be sent
 * alone.
 */
export function takePack<Waiting extends NamedFile & { isAlone?: boolean }>(waiting: Waiting[]): Waiting[] {
  const next = waiting.slice(0, searchedMax);
  const small = next.filter(({ file, isAlone }) => !isAlone && file.size <= fileBytesMax);
  if (small.length < filesMin || small[0] !== next[0]) return [];
  let bytes = 0;
  const pack = small.slice(0, filesMax).filter(({ file }) => (bytes += file.size) <= bytesMax);
  const taken = new Set(pack);
  waiting.splice(0, next.length, ...next.filter((file) => !taken.has(file)));
  return pack;
}

/** The body of the request for a pack. */
export function encodePack(pack: readonly NamedFile[]): Blob {
  const list = pack.map(({ name, file: { size, type, lastModified } }) => ({
    name,
    size,
    type,
    modified: Math.max(0, lastModified),
  }));
  return new Blob([`${JSON.stringify(list)}\n`, ...pack.map(({ file }) => file)]);
}
