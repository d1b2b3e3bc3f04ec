/** The address bar, which always has the link of the shown moment. */
import { ignoring } from "../../../runtime/errors.ts";

/**
 * How long a link may wait while the moment keeps changing, in milliseconds. Browsers refuse more than about three new
 * addresses per second.
 */
const waitMs = 1000;

/** The lesson that a moment belongs to. A reload keeps it, but it is no part of the link. */
export interface OpenLesson {
  readonly title: string;
  /** The answer that the student has given before the run. */
  readonly prediction: string | undefined;
}

/** Reads and writes the part of the address after `#`. */
export class AddressBar {
  /** The address as it was last read or written. Any other one is new, and waits to be opened. */
  #hash: string | undefined;
  #shownLink = "";
  #wanted: { link: string; lesson: OpenLesson | undefined } | undefined;
  #waiting: ReturnType<typeof setTimeout> | undefined;

  /** The lesson that was open at this address before a reload. */
  get lesson(): OpenLesson | undefined {
    return history.state ?? undefined;
  }

  /** Notes that the lab has opened the address. It stays as it was typed until the moment differs from this link. */
  accept(link: string): void {
    this.#hash = location.hash;
    this.#shownLink = link;
    this.#wanted = undefined;
  }

  /** Writes a link; with `mayWait`, within {@linkcode waitMs}. */
  show(link: string, { lesson, mayWait }: { lesson: OpenLesson | undefined; mayWait: boolean }): void {
    this.#wanted = { link, lesson };
    if (mayWait) this.#writeLater();
    else this.#write();
  }

  #writeLater(): void {
    this.#waiting ??= setTimeout(() => {
      this.#waiting = undefined;
      this.#write();
    }, waitMs);
  }

  #write(): void {
    if (this.#wanted === undefined || this.#wanted.link === this.#shownLink || location.hash !== this.#hash) return;
    const { link, lesson } = this.#wanted;
    const url = new URL(`#${link}`, location.href);
    // After too many changes, Safari throws, and Chrome ignores the call.
    ignoring([DOMException], () => history.replaceState(lesson, "", url));
    this.#hash = location.hash;
    if (location.hash === url.hash) this.#shownLink = link;
    else this.#writeLater();
  }
}
