/** Progress: the student's work so far. The browser keeps it, if it allows that. */
import { readStored, store } from "../../page/stored.js";
import { LinkError } from "../experiment.ts";
import { decodeWork, encodeWork, noWork } from "../work.ts";

/** @typedef {import("../work.ts").Work} Work */

const storageKey = "ring-lab-work";

/** The work of the student at this browser. */
export class Progress {
  #work = noWork;
  /**
   * The stored text when it was last read. Another tab may change it.
   *
   * @type {string | undefined}
   */
  #stored;

  get work() {
    const stored = readStored(storageKey);
    if (stored !== this.#stored) this.#work = decode(stored);
    this.#stored = stored;
    return this.#work;
  }

  set work(work) {
    store(storageKey, encodeWork(work));
    this.#stored = readStored(storageKey);
    this.#work = work;
  }

  /** @param {string} title of a lesson */
  isSolved(title) {
    return this.work.lessons.some((lesson) => lesson.title === title && lesson.link !== "");
  }
}

/** @param {string | undefined} stored */
function decode(stored) {
  try {
    return stored === undefined ? noWork : decodeWork(stored);
  } catch (error) {
    if (!(error instanceof LinkError)) throw error;
    console.warn(`The stored work cannot be read: ${error.message}.`);
    return noWork;
  }
}
