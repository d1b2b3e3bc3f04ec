/** Downloads: one file as it is, several as one archive, which the browser makes. */
import { downloadZip } from "client-zip";
import { downloadAttributes, fileUrl } from "./addresses.js";
import { element } from "./element.js";
import { ReadError, readFiles } from "./folder.js";
import { logIn } from "./log_in.js";
import { commonFolder } from "./names.js";
import { inParallel } from "./parallel.js";
import { formatCount, formatSize } from "./units.js";

/** The most bytes and files in one archive. The browser has to keep the whole archive until it is saved. */
const bytesMax = 1_000_000_000;
const filesMax = 10_000;

/** How long an archive stays available for the browser to start saving it, in milliseconds. */
const savingMs = 60_000;

/** The name for the folder with all files. */
const allFiles = "/";

const otherWay = "use “ring get FOLDER/ -o FOLDER” instead";

/** @typedef {import("./folder.js").Entry} Entry */
/** @typedef {Entry & { size: number }} FileEntry */

/** An archive could not be made. The message is shown to the user. */
class DownloadError extends Error {}

/** Makes archives, one at a time, and shows the progress. */
export class Download {
  #toast;
  /** @type {AbortController | undefined} aborts the archive that is being made */
  #underWay;

  /** @param {import("./toast.js").Toast} toast */
  constructor(toast) {
    this.#toast = toast;
  }

  /** Downloads every file of the ring. */
  startAll() {
    return this.start([{ name: allFiles, modified: 0 }]);
  }

  /** @param {readonly Entry[]} entries files and folders */
  async start(entries) {
    const [first] = entries;
    if (first === undefined) return;
    if (entries.length === 1 && !first.name.endsWith("/")) {
      return element("a", downloadAttributes(first.name)).click();
    }
    this.#underWay?.abort();
    const controller = new AbortController();
    this.#underWay = controller;
    try {
      const files = await filesIn(entries);
      const missing = await this.#saveArchive(files, controller.signal);
      const done = `${formatCount(files.length - missing, "file")} downloaded`;
      this.#end(missing === 0 ? `${done}.` : `${done}; ${missing} had been deleted.`);
    } catch (error) {
      if (controller.signal.aborted) return;
      // Stops the other downloads of this archive.
      controller.abort();
      this.#end(`Not downloaded: ${reasonOf(error)}.`);
    }
  }

  /**
   * Saves files as an archive. Returns how many of them do not exist any more.
   *
   * @param {readonly FileEntry[]} files
   * @param {AbortSignal} signal
   */
  async #saveArchive(files, signal) {
    const size = files.reduce((sum, file) => sum + file.size, 0);
    if (size > bytesMax || files.length > filesMax) {
      const most = `${formatSize(bytesMax)} or ${formatCount(filesMax, "file")}`;
      throw new DownloadError(`more than ${most} are too much for a browser; ${otherWay}`);
    }
    let loaded = 0;
    /** @param {number} more */
    const count = (more) => {
      loaded += more;
      const part = `${formatSize(loaded)} of ${formatSize(size)}`;
      if (signal.aborted) return;
      this.#toast.show(`Downloading ${formatCount(files.length, "file")}: ${part}`, {
        ...{ action: "Stop", act: () => this.#underWay?.abort(), isLasting: true },
      });
    };
    count(0);
    /** @type {Map<string, Blob>} by name */
    const bodies = new Map();
    /** @param {FileEntry} file */
    const load = async ({ name }) => {
      const body = await fetchFile(name, { signal, count });
      if (body !== undefined) bodies.set(name, body);
    };
    const [first, ...others] = files;
    // Loads the first file alone: if the page cannot read files, the console then shows one error, not many.
    if (first !== undefined) await load(first);
    await inParallel(others, load);
    const archive = await downloadZip(files.flatMap(({ name, modified }) => {
      const body = bodies.get(name);
      return body === undefined ? [] : [{ name, lastModified: new Date(modified), input: body }];
    })).blob();
    signal.throwIfAborted();
    save(archive, archiveName(files.map(({ name }) => name)));
    return files.length - bodies.size;
  }

  /** @param {string} text */
  #end(text) {
    this.#underWay = undefined;
    this.#toast.show(text);
  }
}

/**
 * The files among these entries, and those in the folders.
 *
 * @param {readonly Entry[]} entries
 * @returns {Promise<FileEntry[]>}
 */
async function filesIn(entries) {
  /** @type {FileEntry[]} */
  const files = [];
  for (const entry of entries) {
    if (!entry.name.endsWith("/")) files.push({ ...entry, size: entry.size ?? 0 });
    else {
      for await (const file of readFiles({ prefix: entry.name === allFiles ? "" : entry.name })) {
        if (file !== "pause") files.push({ ...file, size: file.size ?? 0 });
        if (files.length > filesMax) return files;
      }
    }
  }
  return files;
}

/**
 * The name of an archive: that of the folder that contains all its files.
 *
 * @param {readonly string[]} names
 */
export function archiveName(names) {
  return `${commonFolder(names).split("/").at(-2) ?? "files"}.zip`;
}

/**
 * Loads a file. Returns `undefined` if it does not exist any more.
 *
 * @param {string} name
 * @param {{ signal: AbortSignal, count: (bytes: number) => void }} options
 * @returns {Promise<Blob | undefined>}
 */
async function fetchFile(name, { signal, count }) {
  const answer = await fetch(fileUrl(name), { signal, redirect: "manual", cache: "no-store" });
  if (answer.type === "opaqueredirect") {
    throw new DownloadError(`the files are at a port that this page cannot read; ${otherWay}`);
  }
  if (answer.status === 401 && await logIn()) return await fetchFile(name, { signal, count });
  if (answer.status === 404) return undefined;
  if (!answer.ok) {
    throw new DownloadError(`the server refused “${name}” with status ${answer.status}`);
  }
  const counter = new TransformStream({
    transform(chunk, controller) {
      count(chunk.length);
      controller.enqueue(chunk);
    },
  });
  // A Blob, because the browser can move a large one from the memory to the disk.
  return await new Response(answer.body?.pipeThrough(counter) ?? null).blob();
}

/**
 * @param {Blob} archive
 * @param {string} name
 */
function save(archive, name) {
  const href = URL.createObjectURL(archive);
  element("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), savingMs);
}

/** @param {unknown} error */
function reasonOf(error) {
  if (error instanceof DownloadError) return error.message;
  if (error instanceof TypeError || error instanceof ReadError) return "the server did not answer";
  // The browser could not store a Blob.
  if (error instanceof DOMException) return `the browser has no room for so much; ${otherWay}`;
  throw error;
}
