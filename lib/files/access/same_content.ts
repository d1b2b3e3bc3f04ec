/** Finds the files that have the content of an upload. */
import { type FileRecord, pageRecordsMax } from "../../ring/file_record.ts";
import type { Files } from "../backend.ts";
import { isInRing } from "../client_file.ts";
import { unlessUnlisted, walk } from "../walk.ts";

/** How many files are asked for first. Thousands may have one content, and the first public one ends a search. */
const firstFilesMax = 16;

/** Answers for one write. It asks the index of the store, and otherwise lists each folder once. */
export class SameContent {
  readonly #backend: Files;
  readonly #mayList: boolean;
  readonly #lists = new Map<string, Promise<ReadonlyMap<string, readonly FileRecord[]> | undefined>>();

  /** Without `mayList`, a server that is catching up searches only its own disk. */
  constructor(backend: Files, { mayList }: { readonly mayList: boolean }) {
    this.#backend = backend;
    this.#mayList = mayList;
  }

  /** Yields the files in a folder that have this hash. Some may come twice. A bucket has no hashes. */
  async *filesWith(sha256: string, prefix: string): AsyncGenerator<FileRecord, void, void> {
    const backend = this.#backend;
    if (!backend.folderOf(prefix).hasRecords) return;
    const find = (limit: number) => backend.server.filesWithBody({ sha256, prefix, limit });
    const first = await this.#lists.get(prefix) ? undefined : find(firstFilesMax);
    const needsList = first === undefined || (this.#mayList && !backend.knowsNewest(prefix));
    const listed = needsList ? await this.#list(prefix) : undefined;
    if (listed !== undefined) return yield* listed.get(sha256) ?? [];
    yield* first ?? [];
    if ((first?.length ?? 0) >= firstFilesMax) yield* find(Infinity) ?? (await this.#list(prefix))?.get(sha256) ?? [];
  }

  /** The files of a folder by their hashes; `undefined` if no server can list them. Uploads go on then. */
  #list(prefix: string): Promise<ReadonlyMap<string, readonly FileRecord[]> | undefined> {
    return this.#lists.getOrInsertComputed(prefix, async () => {
      const files = await unlessUnlisted(Array.fromAsync(walk(this.#backend, { prefix, limit: pageRecordsMax })));
      return files && Map.groupBy(files.filter(isInRing), ({ sha256 }) => sha256);
    });
  }
}
