/** The lists of chunks of this server's bodies (`lib/protocol/chunks.ts`). They are computed when they are needed. */
import { Cutter, pageBytes } from "../../../protocol/chunks.ts";
import type { Piece } from "../../../protocol/requests.ts";
import { BoundedMap } from "../../../runtime/bounded_map.ts";
import { Turns } from "../../../runtime/turn.ts";
import type { BodyReader } from "../../../storage/store.ts";

/** How many pages of chunks stay in memory: all other servers and all mirrors ask for the same ones. */
export const pagesMax = 256;

/** For how many bodies the base is remembered. */
const basesMax = 1024;

/** Cuts the bodies of one server. */
export class ChunkLists {
  /** By the hash of the body and the first byte, the least recently used first. */
  readonly #pages = new BoundedMap<string, Promise<readonly Piece[]>>(pagesMax);
  /** The base from which a client's patch has made a body, by its hash. The other servers probably have it, too. */
  readonly bases = new BoundedMap<string, string>(basesMax);

  /**
   * The next chunks of an open body, from the byte on at which a chunk begins.
   * @throws {BodyDamagedError}
   */
  page(
    body: BodyReader,
    { sha256, start }: { readonly sha256: string; readonly start: number },
  ): Promise<readonly Piece[]> {
    const key = `${sha256} ${start}`;
    const page = this.#pages.get(key) ?? cutPage(body, start);
    page.catch(() => this.#pages.delete(key));
    this.#pages.set(key, page);
    return page;
  }
}

async function cutPage(body: BodyReader, start: number): Promise<readonly Piece[]> {
  const cutter = new Cutter();
  const turns = new Turns();
  const range = { start: Math.min(start, body.size), end: Math.min(start + pageBytes, body.size) };
  for await (const chunk of body.chunks(range, { isLent: true })) {
    cutter.update(chunk);
    await turns.share();
  }
  // A chunk that goes on after the page is the first of the next page.
  return range.end === body.size ? cutter.finish() : cutter.pieces;
}
