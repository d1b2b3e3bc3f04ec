/**
 * The order in which the replies of one connection are sent, so that a thin line brings first what a page needs first.
 *
 * 1. The parts of a page go one after the other: by the request's `Priority` (RFC 9218), then the oldest.
 * 2. Videos and other large downloads take turns. Beside a page they get a quarter of the bytes, whatever their
 *    priority.
 */

/** The size from which a reply is a large download, in bytes: for the types of {@linkcode pageTypes}, and for others. */
const largeBytesMin = { pageType: 16 * 1024 * 1024, other: 1024 * 1024 };

const pageTypes = /^(?:image\/|font\/|text\/(?:html|css|javascript)|application\/(?:javascript|wasm))/;

/** How many bytes of a page are sent for each byte of large downloads. */
const pageWeight = 3;

/** The urgency of a request without one. 0 is the highest, and 7 the lowest. */
const urgencyDefault = 3;

/** A stream, as this order sees it. */
export interface Ranked {
  /** From {@linkcode rankOf}. */
  readonly rank: number;
  /** Counts the streams of a connection. */
  readonly serial: number;
}

/** A chunk of a reply that can be sent. */
export interface Piece extends Ranked {
  readonly bytes: number;
  readonly isLarge: boolean;
}

/**
 * Turns a `Priority` field into a number; the lowest goes first. At the same urgency, a script comes before the photos,
 * which are incremental (`i`): a part of a script is useless.
 */
export function rankOf(field: string): number {
  const [, urgency = urgencyDefault] = /(?:^|,)\s*u=([0-7])\s*(?:[,;]|$)/.exec(field) ?? [];
  return 2 * Number(urgency) + Number(/(?:^|,)\s*i(?:=\?1)?\s*(?:[,;]|$)/.test(field));
}

/** Negative if `one` is sent before `other`. */
export function compareRanked(one: Ranked, other: Ranked): number {
  return one.rank - other.rank || one.serial - other.serial;
}

/** Whether a reply of at least so many bytes is a large download. */
export function isLargeDownload(contentType: string, bytes: number): boolean {
  return bytes > largeBytesMin.other && (bytes > largeBytesMin.pageType || !pageTypes.test(contentType));
}

/** Chooses the next chunk of one connection. */
export class SendOrder {
  /** How many bytes of pages come before the next chunk of a large download. */
  #pageBytes = 0;

  /** `pieces` are in the order in which they began to wait. */
  take<Waiting extends Piece>(pieces: Iterable<Waiting>): Waiting | undefined {
    let page: Waiting | undefined;
    let large: Waiting | undefined;
    for (const piece of pieces) {
      if (piece.isLarge) large ??= piece;
      else if (page === undefined || compareRanked(piece, page) < 0) page = piece;
    }
    if (large !== undefined && (page === undefined || this.#pageBytes <= 0)) {
      this.#pageBytes = pageWeight * large.bytes;
      return large;
    }
    this.#pageBytes -= page?.bytes ?? 0;
    return page;
  }
}
