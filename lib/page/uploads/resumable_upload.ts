/**
 * Sends one file with the protocol tus (`lib/web/api/tus.ts`), and goes on after each break.
 *
 * The first request names the hash of the file. The server answers with an earlier upload of this file, or says that it
 * has the file. So the page stores nothing, and sends that request again after a break, a reload, or at another server.
 * A large file begins with a sample in place of the hash, which the page computes meanwhile.
 */
import { sha256 } from "@noble/hashes/sha2";
import { home, ringUrl } from "../addresses.ts";
import { reasonIn } from "../command.ts";
import type { NamedFile } from "./dropped.ts";
import { dateField, mayRetry, sendRequest } from "./upload_request.ts";

/** The most and the fewest bytes in one request. A proxy may refuse large requests, or pass on only complete ones. */
const patchBytes = { max: 8 * 1024 ** 2, min: 256 * 1024 };

/** The most requests for one file: a server stores up to 10,000 parts, and a request that breaks leaves one, too. */
const patchesMax = 5000;

/** The first and the longest pause before another attempt, in milliseconds. */
const pauseMs = { first: 300, max: 5000 };

/** The largest file that is hashed in one piece, and the size of a chunk of other files, in bytes. */
const hashedBytes = { whole: 32 * 1024 ** 2, piece: 1024 ** 2 };

/** The largest file that JavaScript hashes in a moment, in bytes. */
const slowlyHashedBytes = 8 * 1024 ** 2;

/** How much of each end of a file its sample has, in bytes. */
const sampleBytes = 64 * 1024;

/**
 * The end of an upload. `name` is the one that the file has got, if this user may know it. With the `receipt`, a guest
 * can take it back.
 */
export type Outcome = { type: "stored"; copies: number; name?: string | undefined; receipt?: string | undefined } | {
  type: "equal";
} | {
  type: "taken";
} | { type: "failed"; reason: string; status?: number | undefined };

interface UploadOptions {
  route: Route;
  /** Of the command, and for a name that is taken. */
  headers: Readonly<Record<string, string>>;
  signal: AbortSignal;
  /** Gets how much of the file is sent. */
  onProgress: (bytes: number) => void;
  onWait: (reason: string) => void;
  /** Called when the upload waits for the hash of the file. */
  onCheck: () => void;
  /**
   * Called when the page's server has refused the sender `count` times in a row. Returns the reason to wait;
   * `undefined` if the refusal is final.
   */
  onRefusal: (status: number, count: number) => Promise<string | undefined>;
}

/** The server to which uploads go: the one that the page came from, or another one if that does not answer. */
export class Route {
  web = home;
  #findOthers;

  constructor(findOthers: () => { webs: readonly string[]; ticket?: string | undefined }) {
    this.#findOthers = findOthers;
  }

  /** The browser has no session at other servers. */
  get headers(): Readonly<Record<string, string>> {
    const { ticket } = this.#findOthers();
    return ticket === undefined || this.web === home ? {} : { "Ring-Ticket": ticket };
  }

  /** @param web a server that has failed; another upload may have left it already */
  leave(web: string): void {
    // Servers that share a domain have the same address.
    const webs = [...new Set([home, ...this.#findOthers().webs.map((other) => new URL(other).href)])];
    if (web === this.web) this.web = webs[webs.indexOf(web) + 1] ?? home;
  }
}

export async function uploadResumably(named: NamedFile, options: UploadOptions): Promise<Outcome> {
  const hashing = new AbortController();
  const stop = () => hashing.abort();
  options.signal.addEventListener("abort", stop);
  try {
    return await new ResumableUpload(named, { ...options, digest: digestOf(named.file, hashing.signal) }).run();
  } catch (error) {
    if (!(error instanceof DOMException)) throw error;
    return { type: "failed", reason: "The file cannot be read: choose it again" };
  } finally {
    options.signal.removeEventListener("abort", stop);
    stop();
  }
}

class ResumableUpload {
  readonly #names;
  #file;
  #options;
  #patchBytes;
  readonly #patchBytesMin;
  /** The ID at the servers, and how many bytes they have. */
  #id = "";
  #offset = -1;
  #hasSent = false;
  /** Whether the last request had bytes of the file. */
  #isSending = false;
  /** The fields that identify the file, as far as they are known. */
  #signs: { "Ring-Sample"?: string; "Repr-Digest"?: string } = {};
  #hashed;

  constructor({ name, file, pathInLink }: NamedFile, options: UploadOptions & { digest: Promise<string> }) {
    this.#hashed = options.digest.then((digest) => this.#signs["Repr-Digest"] = `sha-256=:${digest}:`);
    // Avoids an unhandled rejection if the upload ends before it needs the hash.
    this.#hashed.catch(() => {});
    // The server uses `pathInLink` only for a link.
    this.#names = { filename: name, ...(pathInLink !== undefined && { pathInLink }) };
    this.#file = file;
    this.#patchBytesMin = Math.max(patchBytes.min, Math.ceil(file.size / patchesMax));
    this.#patchBytes = Math.max(patchBytes.max, this.#patchBytesMin);
    this.#options = options;
  }

  async run(): Promise<Outcome> {
    const { route, headers, signal, onWait, onRefusal } = this.#options;
    if (takesLong(this.#file)) this.#signs["Ring-Sample"] = await sampleOf(this.#file);
    else await this.#hashed;
    let refusals = 0;
    for (let waitMs = pauseMs.first; !signal.aborted; waitMs = Math.min(2 * waitMs, pauseMs.max)) {
      const [{ web }, before] = [route, this.#offset];
      const answer = await this.#attempt(web);
      const { status, responseText } = answer;
      if (status >= 200 && status < 300) return this.#outcomeOf(answer);
      if (status === 412 && "If-None-Match" in headers) return { type: "taken" };
      if (signal.aborted) break;
      if (status === 428) {
        await this.#waitForHash();
        continue;
      }
      // The server has lost the upload, or has other bytes of it than this page has assumed.
      const isOutOfStep = this.#isSending && (status === 404 || status === 409);
      const isProxyLimit = status === 413 && answer.getResponseHeader("Tus-Resumable") === null &&
        this.#patchBytes > this.#patchBytesMin;
      const isRefused = status === 401 || status === 403;
      const isShutOut = isRefused && web !== home;
      if (this.#offset > before || !isRefused) refusals = 0;
      const obstacle = isRefused && web === home ? await onRefusal(status, ++refusals) : undefined;
      if (!(obstacle || mayRetry(answer) || isOutOfStep || isProxyLimit || isShutOut)) {
        return this.#giveUp(reasonIn(answer.status, answer.responseText), answer.status);
      }
      if (this.#offset > before) waitMs = pauseMs.first;
      else if (this.#isSending) this.#patchBytes = Math.max(this.#patchBytesMin, Math.floor(this.#patchBytes / 2));
      if (status === 0 || status >= 502 || isShutOut) route.leave(web);
      // A file that has changed fails like a broken line. This throws then.
      await this.#file.slice(0, 1).arrayBuffer();
      onWait(obstacle ?? (status === 0 ? "No connection" : reasonIn(status, responseText)));
      await new Promise((resolve) => setTimeout(resolve, waitMs));
    }
    return this.#giveUp("stopped");
  }

  /** Asks how far the upload is, and sends the rest. Returns the last answer. */
  async #attempt(web: string): Promise<XMLHttpRequest> {
    const [file, { route, headers, signal, onProgress }] = [this.#file, this.#options];
    const common = { ...headers, ...route.headers, "Tus-Resumable": "1.0.0" };
    const metadata = Object.entries({ ...this.#names, filetype: file.type }).map(([key, text]) =>
      `${key} ${toBase64(new TextEncoder().encode(text))}`
    );
    let answer = await sendRequest(ringUrl(web, "tus/"), {
      method: "POST",
      signal,
      headers: {
        ...common,
        ...dateField(file),
        ...this.#signs,
        "Upload-Length": `${file.size}`,
        "Upload-Metadata": metadata.join(),
      },
    });
    this.#id = answer.getResponseHeader("Location") ?? this.#id;
    this.#isSending = false;
    const isWhole = answer.getResponseHeader("Ring-Whole") !== null;
    while (answer.status >= 200 && answer.status < 300) {
      const offset = this.#offset = Number(answer.getResponseHeader("Upload-Offset"));
      onProgress(offset);
      if (offset >= file.size) break;
      const end = isWhole ? file.size : offset + this.#patchBytes;
      if (end >= file.size) await this.#waitForHash();
      this.#hasSent = this.#isSending = true;
      answer = await sendRequest(ringUrl(web, `tus/${this.#id}`), {
        method: "PATCH",
        signal,
        onProgress: (bytes) => onProgress(offset + bytes),
        body: file.slice(offset, end),
        headers: {
          ...common,
          ...this.#signs,
          "Upload-Offset": `${offset}`,
          "Content-Type": "application/offset+octet-stream",
        },
      });
    }
    return answer;
  }

  async #waitForHash(): Promise<void> {
    if (this.#signs["Repr-Digest"] === undefined) this.#options.onCheck();
    await this.#hashed;
  }

  #outcomeOf(answer: XMLHttpRequest): Outcome {
    // After a lost answer, the equal file is the one that this upload has stored.
    if (answer.getResponseHeader("Ring-Equal") !== null && !this.#hasSent) return { type: "equal" };
    const name = answer.getResponseHeader("Ring-Name");
    const copies = Number(answer.getResponseHeader("Ring-Copies") ?? 1);
    const receipt = answer.getResponseHeader("Ring-Receipt") ?? undefined;
    return { type: "stored", copies, receipt, name: name === null ? undefined : decodeURIComponent(name) };
  }

  /** Frees the room that the upload has claimed. If that fails, it expires. */
  #giveUp(reason: string, status?: number): Outcome {
    const { route } = this.#options;
    const headers = { ...route.headers, "Tus-Resumable": "1.0.0" };
    if (this.#id !== "") {
      sendRequest(ringUrl(route.web, `tus/${this.#id}`), { method: "DELETE", headers });
    }
    return { type: "failed", reason, status };
  }
}

/** Whether the hash of a file takes so long that its upload should begin without it. */
function takesLong({ size }: Blob): boolean {
  return size > (isSecureContext ? hashedBytes.whole : slowlyHashedBytes);
}

/** The hash, in base64. It is wrong after an abort. */
async function digestOf(file: Blob, signal?: AbortSignal): Promise<string> {
  if (isSecureContext && file.size <= hashedBytes.whole) {
    return toBase64(new Uint8Array(await crypto.subtle.digest("SHA-256", await file.arrayBuffer())));
  }
  const hash = sha256.create();
  for (let start = 0; start < file.size && !signal?.aborted; start += hashedBytes.piece) {
    hash.update(new Uint8Array(await file.slice(start, start + hashedBytes.piece).arrayBuffer()));
  }
  return toBase64(hash.digest());
}

/** The hash of the two ends of a file. It finds an unfinished upload again, and proves nothing. */
function sampleOf(file: Blob): Promise<string> {
  return digestOf(new Blob([file.slice(0, sampleBytes), file.slice(-sampleBytes)]));
}

function toBase64(bytes: Uint8Array): string {
  return btoa(String.fromCharCode(...bytes));
}
