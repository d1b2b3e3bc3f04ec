/**
 * Lists that need an answer. `Files.list` returns `undefined` if no server that has every file can be reached. That
 * means "unknown", and not "empty": each function here says by its name what it does then.
 */
import { nextTurn } from "../runtime/turn.ts";
import type { ClientFile } from "./client_file.ts";
import type { Files, ListQuery } from "./backend.ts";
import { ResourceError, StatusError } from "./problem.ts";
import type { FileRecord } from "../ring/file_record.ts";

/** How many records a walk reads at a time, unless its caller chooses a number. */
const pageRecords = 1000;

/** The refusal of a request that needs a list, if there is none. */
export const unlisted = { status: 503, error: "No server that holds every file can be reached; try again" } as const;

/** Sorts after every name in a folder, except the few that begin with this character themselves. */
export const lastCharacter = "\u{10ffff}";

/** No server that has every file can be reached. */
export class UnlistedError extends ResourceError {
  constructor() {
    super(unlisted.status, unlisted.error);
  }
}

/** The error of uploads and photos in that case. */
export function mayLackFiles(): StatusError {
  return new StatusError(503, "This server may lack files, so it cannot list them all; try again");
}

type Lister = Pick<Files, "list">;

/** A query, and the error for the client if it is not an {@linkcode UnlistedError}. */
type Query = ListQuery & { readonly errorOf?: () => Error };

/**
 * Yields all files of a query. Reads `limit` records at a time, and lets other requests run in between.
 *
 * @throws {UnlistedError} Also after some files.
 */
export async function* walk(files: Lister, query: Partial<Query>): AsyncGenerator<ClientFile, void, void> {
  const { limit = pageRecords } = query;
  for (let after = "";; await nextTurn()) {
    const page = await listOrThrow(files, { ...query, after, limit });
    yield* page;
    if (page.length < limit) return;
    after = page.at(-1)?.name ?? "";
  }
}

/**
 * Lists one page.
 *
 * @throws {UnlistedError}
 */
export async function listOrThrow(files: Lister, { errorOf, ...query }: Query): Promise<readonly ClientFile[]> {
  const page = await files.list(query);
  if (page === undefined) throw errorOf?.() ?? new UnlistedError();
  return page;
}

/** Lists one page, or nothing. Only for callers that then show less, or skip a clean-up or a shortcut. */
export async function listOrEmpty(files: Lister, query: ListQuery): Promise<readonly ClientFile[]> {
  return await files.list(query) ?? [];
}

/** The result of some work; `undefined` if it has thrown an {@linkcode UnlistedError}. */
export function unlessUnlisted<Result>(work: Promise<Result>): Promise<Result | undefined> {
  return work.catch((error) => {
    if (error instanceof UnlistedError) return undefined;
    throw error;
  });
}

/** The name after which to continue: after everything in the entry, if it is a folder. */
export function endOf(name: string): string {
  return name.endsWith("/") ? name + lastCharacter : name;
}

/** Reads the files in this server's store below a prefix, page by page. */
export type ReadPages = (prefix: string) => AsyncIterable<readonly FileRecord[]>;
