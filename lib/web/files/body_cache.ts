/** The body cache: keeps bodies of medium size in memory, and limits how many are on their way to clients. */
import type { ClientFile } from "../../files/client_file.ts";
import { ByteCache } from "../../files/byte_cache.ts";
import { readWhole } from "../../files/file_cache.ts";
import type { FileRecord } from "../../ring/file_record.ts";
import type { BodyReader } from "../../storage/store.ts";

/** The largest body that is kept in memory, in bytes. */
export const keptBodyBytesMax = 2 * 1024 * 1024;

/** How many bytes of bodies are kept. */
const keptBytesMax = 24 * 1024 * 1024;

/** How many bytes of bodies may be on their way to clients. A body counts once for all its clients. */
export const lentBytesMax = 32 * 1024 * 1024;

/** A body that is on its way to clients. */
interface Loan {
  readonly size: number;
  /** How many clients receive it. */
  clients: number;
  /** Absent while the body is being read. */
  bytes?: Uint8Array | undefined;
}

/**
 * Keeps bodies that are too large for `FileCache`. Reading a body and checking its hash takes several times
 * as long as sending it.
 *
 * A body stays in memory until the client has received it. `lentBytesMax` limits this memory, in case slow clients
 * request many files. Above the limit, bodies are read while they are sent.
 */
export class BodyCache {
  readonly #kept = new ByteCache<Uint8Array>(keptBytesMax);
  /** Bodies that are being read: each is read once for all clients. */
  readonly #reading = new Map<string, Promise<Uint8Array | undefined>>();
  /** By hash. */
  readonly #loans = new Map<string, Loan>();
  #lent = 0;

  /** How many bytes are on their way to clients. */
  get lent(): number {
    return this.#lent;
  }

  /**
   * Returns a whole body whose hash was checked. Call {@linkcode giveBack} when it has been sent. Returns `undefined`
   * if the body is too large, if too many bytes are lent, or if `open` does not find it. Returns a promise only if the
   * body has to be read.
   */
  lend(
    { sha256, size }: Pick<ClientFile, "sha256" | "size">,
    open: () => BodyReader | undefined,
  ): Uint8Array | undefined | Promise<Uint8Array | undefined> {
    if (sha256 === undefined || size > keptBodyBytesMax) return undefined;
    let loan = this.#loans.get(sha256);
    if (loan === undefined) {
      if (this.#lent + size > lentBytesMax) return undefined;
      loan = { size, clients: 0 };
      this.#loans.set(sha256, loan);
      this.#lent += size;
    }
    loan.clients++;
    loan.bytes = this.#kept.get(sha256) ?? loan.bytes;
    return loan.bytes ?? this.#readToLend({ sha256, size }, { loan, open });
  }

  /** Ends the loan of a body to one client: it was sent, or will not be sent. */
  giveBack({ sha256 = "" }: Pick<ClientFile, "sha256">): void {
    const loan = this.#loans.get(sha256);
    if (loan === undefined || --loan.clients > 0) return;
    this.#loans.delete(sha256);
    this.#lent -= loan.size;
  }

  async #readToLend(
    { sha256, size }: Pick<FileRecord, "sha256" | "size">,
    { loan, open }: { loan: Loan; open: () => BodyReader | undefined },
  ): Promise<Uint8Array | undefined> {
    let bytes: Uint8Array | undefined;
    try {
      const read = () => readWhole(size, open).finally(() => this.#reading.delete(sha256));
      bytes = await this.#reading.getOrInsertComputed(sha256, read);
      loan.bytes = bytes;
      if (bytes !== undefined) this.#kept.keep(sha256, bytes, bytes.length);
    } finally {
      if (bytes === undefined) this.giveBack({ sha256 });
    }
    return bytes;
  }
}
