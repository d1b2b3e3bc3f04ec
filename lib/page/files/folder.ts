/**
 * The folder that is shown, or the results of a search: read from the server page by page, and updated by its events.
 * The page keeps only these files in memory, so a ring may have any number of files.
 */
import type { FolderEntry, Replies } from "../../protocol/http_replies.ts";
import { encodeReference, isHeadersFile } from "../../protocol/records/name.ts";
import { reasonIn } from "../command.ts";
import { urlWith } from "../read_json.ts";
import type { FirstList } from "./first_list.ts";
import type { FileChange } from "../servers/ring.ts";
import { stampMillis } from "../../status/units.ts";

/** A file or a folder, with its full name. The `size` of a large folder is unknown. */
export interface Entry extends Omit<FolderEntry, "type" | "modified"> {
  /** In milliseconds since 1970. */
  modified: number;
}

/** The word for who can read a file or a folder. A private one needs a login or a link. */
export type Access = "private" | "password" | "public";

export function accessOf({ isPrivate, hasPassword }: Partial<Replies["folder.json"]>): Access {
  return isPrivate ? "private" : hasPassword ? "password" : "public";
}

type Change = FileChange["record"];

/** The most entries that are kept. */
export const entriesMax = 20_000;

/**
 * How long to collect changes in subfolders before their files are counted again: at least `recountMsMin`, in
 * milliseconds. The pause since the last count is at least `recountFactor` times as long as that count has taken.
 */
const recountMsMin = 1000;
const recountFactor = 10;

/** How long to wait before the next request if the server could not list its files, in milliseconds. */
const retryMs = 2000;

/** How long to wait for a frame, in milliseconds. A hidden tab renders no frames. */
const hiddenFrameMs = 200;

/** The fields of an entry that the list shows. */
const shownFields = [
  "size",
  "contentType",
  "sha256",
  "etag",
  "modified",
  "files",
  "isMore",
  "isAlbum",
  "isPrivate",
  "hasPassword",
  "hasUnknownReaders",
  "isUnavailable",
  "stamp",
  "since",
] as const;

/** The entries of one folder, or of one search. */
export class Folder {
  name = "";
  search = "";
  /** By name. */
  entries = new Map<string, Entry>();
  /** Whether all entries were read. */
  isLoaded = false;
  /** Why the folder cannot be read now, if its files are in a bucket and the bucket's server does not answer. */
  problem: string | undefined;
  access: Access = "public";
  /** Whether it has more than {@linkcode entriesMax} entries. */
  isPartial = false;
  /** The past time that is shown, in milliseconds since 1970; absent for the present. */
  at: number | undefined;
  /** The folder that had its files at that time, if it was empty itself. */
  earlier: string | undefined;
  #onChange;
  /** Until it is shown. */
  #firstList: FirstList | undefined;
  #loading = new AbortController();
  /** Resolves when reading has ended, with or without success. */
  #loaded: Promise<void> | undefined;
  /** Changes that arrive while the folder is being read: they may be newer than the entries from the server. */
  #newer: Change[] | undefined;
  /** Whether the first entries are being read. After them, all entries are read. */
  #isStarting = false;
  #reloading: ReturnType<typeof setTimeout> | undefined;
  /** The earliest time for the next count, as of `performance.now()`. */
  #recountAt = 0;

  constructor(onChange: () => void, firstList?: FirstList) {
    this.#onChange = onChange;
    this.#firstList = firstList;
  }

  /** Shows another folder, or searches in it and all its folders. */
  open(name: string, search: string): void {
    if (name === this.name && search === this.search && this.isLoaded) return;
    this.name = name;
    this.search = search;
    this.entries = new Map();
    this.isLoaded = false;
    this.problem = undefined;
    this.load();
  }

  /** @param at the time to show; `undefined` for the present */
  lookBack(at: number | undefined): void {
    // Clears the entries on a change between the present and the past. Otherwise the page would show the wrong ones
    // until the new ones are read.
    if (at === undefined || this.at === undefined) this.entries = new Map();
    this.at = at;
    this.search = "";
    this.isLoaded = false;
    this.#onChange();
    this.load();
  }

  /** Reads the folder again, unless the page is still reading it for the first time. */
  reload(): Promise<void> | undefined {
    return this.#isStarting ? this.#loaded : this.load();
  }

  /** Reads the folder. The page shows the old list until this is done. */
  load(): Promise<void> {
    return this.#loaded = this.#read();
  }

  async #read(): Promise<void> {
    clearTimeout(this.#reloading);
    this.#reloading = undefined;
    this.#loading.abort();
    this.#loading = new AbortController();
    const { signal } = this.#loading;
    this.#newer = [];
    const found = new Map<string, Entry>();
    let startedAt: number;
    try {
      const isEmpty = !this.isLoaded && this.entries.size === 0;
      this.#isStarting = isEmpty && this.search === "" && this.at === undefined;
      if (this.#isStarting) {
        const { name, answer } = this.#firstList ?? {};
        this.#firstList = undefined;
        const asked = name === this.name ? answer : undefined;
        const first = await readStart(this.name, asked ?? fetchFirstEntries(this.name, signal));
        signal.throwIfAborted();
        this.access = first.access;
        this.#show(first.entries);
        // Shows the first entries before the rest is read, which keeps the browser and the server busy.
        await nextFrame();
        signal.throwIfAborted();
      }
      this.#isStarting = false;
      startedAt = performance.now();
      const entries = this.search === ""
        ? this.#readEntries(signal)
        : readFound({ words: this.search, prefix: this.name }, signal);
      for await (const entry of entries) {
        if (entry === "pause") {
          if (!this.isLoaded && found.size > this.entries.size) this.#show(found);
        } else if (found.size < entriesMax) found.set(entry.name, entry);
        else break;
      }
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof ReadError)) throw error;
      this.#isStarting = false;
      // If the server is joining or does not answer, the state at the top of the page says so.
      this.problem = error.detail;
      if (this.problem !== undefined) this.#onChange();
      this.#reloading = setTimeout(() => this.load(), retryMs);
      return;
    }
    if (signal.aborted) return;
    const now = performance.now();
    this.#recountAt = now + recountFactor * (now - startedAt);
    this.isLoaded = true;
    this.problem = undefined;
    this.isPartial = found.size >= entriesMax;
    this.#show(found);
    const newer = this.#newer ?? [];
    this.#newer = undefined;
    for (const record of newer) this.apply(record);
  }

  /** Reads the entries, at present or at a past time. Yields `"pause"` after each page of the list. */
  async *#readEntries(signal: AbortSignal): AsyncGenerator<Entry | "pause"> {
    const { name: folder, at } = this;
    const path = at === undefined ? "folder.json" : `at/${new Date(at).toISOString()}/${encodeReference(folder)}`;
    const place = at === undefined ? { name: folder } : {};
    for (let after: string | undefined = ""; after !== undefined;) {
      const page: Replies["folder.json"] = await readAnswer<"folder.json">(request(path, { ...place, after }, signal));
      if (at === undefined) this.access = accessOf(page);
      this.earlier = page.earlier;
      for (const { type: _, name, modified, bytes, ...entry } of page.entries) {
        const size = bytes === undefined || entry.isMore ? {} : { size: bytes };
        yield { ...size, ...entry, name: folder + name, modified: Date.parse(modified) };
      }
      yield "pause";
      after = page.next;
    }
  }

  /** Stops reading while the server does not answer. */
  stop(): void {
    this.#isStarting = false;
    clearTimeout(this.#reloading);
    this.#loading.abort();
  }

  /** @param record a file that the server has just stored or deleted */
  apply(record: Change): void {
    const { name, deleted } = record;
    if (this.at !== undefined) return;
    // The folder may have got or lost a password.
    if (isHeadersFile(name)) this.#recountSoon();
    if (!name.startsWith(this.name)) return;
    this.#newer?.push(record);
    // The server counts the files in subfolders, and decides what a search finds, and who can read that.
    if (this.search !== "" || name.includes("/", this.name.length)) {
      // A running count may finish: it applies this change again at its end.
      if (this.#newer === undefined) this.#recountSoon();
      if (this.search === "" || !deleted) return;
    }
    if (deleted) {
      if (!this.entries.delete(name)) return;
    } else if (this.entries.size < entriesMax) {
      const { size, contentType, sha256, stamp, modified = stampMillis(stamp) } = record;
      // The event does not say who can read the file: new files are as private as their folder.
      const { isPrivate } = this.entries.get(name) ?? { isPrivate: this.access === "private" };
      this.entries.set(name, { name, size, contentType, sha256, modified, ...(isPrivate && { isPrivate }) });
    }
    this.#onChange();
  }

  #recountSoon(): void {
    this.#reloading ??= setTimeout(() => this.load(), Math.max(recountMsMin, this.#recountAt - performance.now()));
  }

  /** Shows these entries. Keeps the objects of unchanged entries, so that the list reuses their rows. */
  #show(entries: Map<string, Entry>): void {
    const shown = this.entries;
    this.entries = new Map();
    for (const [name, entry] of entries) {
      const before = shown.get(name);
      const isSame = before !== undefined && shownFields.every((key) => before[key] === entry[key]);
      this.entries.set(name, isSame ? before : entry);
    }
    this.#onChange();
  }
}

/** Resolves when the browser renders the next frame. */
function nextFrame(): Promise<unknown> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, hiddenFrameMs);
    requestAnimationFrame(() => {
      clearTimeout(timer);
      resolve(undefined);
    });
  });
}

/** The server did not list its files. */
export class ReadError extends Error {
  /** The error message of the bucket, if the folder is mounted. */
  detail: string | undefined;
}

/** Requests the first entries of a folder, without the number of files in its subfolders, as counting takes time. */
export function fetchFirstEntries(name: string, signal?: AbortSignal): Promise<Response> {
  return request("folder.json", { name, quick: "" }, signal);
}

/** @param name of the folder */
async function readStart(
  name: string,
  asked: Promise<Response>,
): Promise<{ entries: Map<string, Entry>; access: Access }> {
  const { entries, ...readers } = await readAnswer<"folder.json">(asked);
  const files = entries.map(({ type: _, modified, ...entry }) => {
    const file = { ...entry, name: name + entry.name, modified: Date.parse(modified) };
    return [file.name, file] as const;
  });
  return { entries: new Map(files), access: accessOf(readers) };
}

/** Reads the results of a search: files, and empty folders. */
async function* readFound(
  query: { prefix: string; words: string },
  signal: AbortSignal,
): AsyncGenerator<Entry | "pause"> {
  yield* readFiles(query, signal);
  for await (const found of readFiles({ ...query, folders: "" }, signal)) {
    yield found === "pause" ? found : { ...found, files: 0 };
  }
}

/** Reads the files of a folder and of all its subfolders. Yields `"pause"` after each page of the list. */
export async function* readFiles(
  query: { prefix: string; words?: string; folders?: string; limit?: string },
  signal?: AbortSignal,
): AsyncGenerator<Entry | "pause"> {
  for (let after: string | undefined = ""; after !== undefined;) {
    const page: Replies["files.json"] = await readAnswer<"files.json">(
      request("files.json", { ...query, after }, signal),
    );
    for (const { stamp: _, modified, ...file } of page.files) yield { ...file, modified: Date.parse(modified) };
    yield "pause";
    after = page.next;
  }
}

function request(path: string, query: Record<string, string>, signal?: AbortSignal): Promise<Response> {
  return fetch(urlWith(path, query), signal === undefined ? {} : { signal });
}

/** @throws {ReadError} if the server did not answer, or could not */
async function readAnswer<Path extends keyof Replies>(asked: Promise<Response>): Promise<Replies[Path]> {
  try {
    const answer = await asked;
    if (answer.ok) return await answer.json();
    const error = new ReadError(`The server answered ${answer.status}`);
    if (answer.status === 502) error.detail = reasonIn(502, await answer.text());
    throw error;
  } catch (cause) {
    if (cause instanceof TypeError || cause instanceof SyntaxError) {
      throw new ReadError("The server did not answer", { cause });
    }
    throw cause;
  }
}
