/** Keeps the bytes of small files from their hashing to their upload, so that a mirror reads each file once. */
import { inlineBytesMax } from "../../../ring/file_record.ts";
import { keptBytesMax, keptOverheadBytes } from "../../../sync/folder/read_file.ts";

/** The bytes of files by their names. A file that finds no space is read again for its upload. */
export class KeptContents {
  readonly #files = new Map<string, { readonly sha256: string; readonly body: Uint8Array }>();
  #bytes = 0;

  keep(name: string, file: { readonly sha256: string; readonly body: Uint8Array }): void {
    this.drop(name);
    if (file.body.length > inlineBytesMax || this.#bytes >= keptBytesMax) return;
    this.#files.set(name, file);
    this.#bytes += file.body.length + keptOverheadBytes;
  }

  /** The bytes of a file, if they are kept and have this hash. */
  find(name: string, sha256: string): Uint8Array | undefined {
    const file = this.#files.get(name);
    return file?.sha256 === sha256 ? file.body : undefined;
  }

  drop(name: string): void {
    const file = this.#files.get(name);
    if (file === undefined) return;
    this.#files.delete(name);
    this.#bytes -= file.body.length + keptOverheadBytes;
  }
}
