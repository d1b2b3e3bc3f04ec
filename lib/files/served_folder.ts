/** The interface of a folder within a server. The ring itself implements it, and so does each mounted folder. */
import type { Files, ListQuery, ReceivedBody, WebFolder } from "./backend.ts";
import type { NewFile } from "./file_request.ts";
import type { ClientAnswer, StoreHabits } from "../protocol/requests.ts";
import type { SearchOptions, SearchPage } from "../storage/store.ts";

/** A folder as a server uses it. */
export interface ServedFolder extends WebFolder, Pick<Files, "look" | "list" | "putRefusal" | "request"> {
  /** Stores a large body as it arrives, as `Files.receive`. */
  receive(chunks: AsyncIterable<Uint8Array>, file: NewFile): Promise<ReceivedBody>;
  /** Searches the names on this server's disk, as `Store.search`. */
  search?(options: SearchOptions): SearchPage | undefined;
  /** Answers a client's LIST with the files that `files.list` returns, if the folder has a way of its own. */
  listPage?(files: Pick<Files, "list">, query: ListQuery): Promise<ClientAnswer>;
  /** Tests the store, if the folder is mounted. */
  findHabits?(): Promise<StoreHabits | undefined>;
  /** The answer to a request about older versions, if there are none. */
  readonly withoutVersions?: ClientAnswer;
}
