/** Reads and empties the trash, page by page. */
import type { DeletedAnswer, DeletedRequest, EmptyAnswer, EmptyRequest } from "../protocol/requests.ts";
import type { Pipeline } from "./pipeline.ts";

/** The options of `RingClient.deleted`. */
export type DeletedOptions = Omit<DeletedRequest, "type" | "after">;

/** The options of `RingClient.emptyBin`. */
export type EmptyOptions = Omit<EmptyRequest, "type" | "after">;

/** See `RingClient.binPages`. */
export async function* readTrashPages(
  pipeline: Pipeline,
  options: DeletedOptions,
): AsyncGenerator<DeletedAnswer, void, void> {
  for (let after: string | undefined = ""; after !== undefined;) {
    const answer: DeletedAnswer = await pipeline.expect({ type: "DELETED", ...options, after });
    yield answer;
    after = answer.next;
  }
}

/** See `RingClient.emptyBin`. */
export async function* emptyPages(pipeline: Pipeline, options: EmptyOptions): AsyncGenerator<EmptyAnswer, void, void> {
  for (let after: string | undefined = ""; after !== undefined;) {
    const answer: EmptyAnswer = await pipeline.expect({ type: "EMPTY", ...options, after });
    yield answer;
    after = answer.next;
  }
}
