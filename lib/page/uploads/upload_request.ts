/** One request of an upload. It uses `XMLHttpRequest`, as `fetch` does not report how much is sent. */

/**
 * A line can be gone without an error. So a request is given up after a time without progress, in milliseconds. That is
 * longer when the browser has passed on the whole body: its buffers have to drain, and the servers have to store it.
 */
const stallMs = { sending: 30_000, storing: 90_000 };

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
