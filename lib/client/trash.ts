/** Reads and empties the trash, page by page. */
import type { ClientAnswer, DeletedAnswer, DeletedRequest, EmptyAnswer, EmptyRequest } from "../protocol/requests.ts";
import { refusal } from "./answer.ts";
import type { Pipeline } from "./pipeline.ts";

/** The options of `RingClient.deleted`. */
export type DeletedOptions = Omit<DeletedRequest, "type" | "after">;

/** The options of `RingClient.emptyTrash`. */
export type EmptyOptions = Omit<EmptyRequest, "type" | "after">;

/** See `RingClient.binPages`. */
export async function* readTrashPages(
  pipeline: Pipeline,
  options: DeletedOptions,
): AsyncGenerator<DeletedAnswer, void, void> {
  for (let after: string | undefined = ""; after !== undefined;) {
    const request: DeletedRequest = { type: "DELETED", ...options, after };
    const answer: ClientAnswer = await pipeline.ask(request);
    if (answer.type !== "DELETED") throw refusal(answer, request);
    yield answer;
    after = answer.next;
  }
}

/** See `RingClient.emptyTrash`. */
export async function* emptyPages(pipeline: Pipeline, options: EmptyOptions): AsyncGenerator<EmptyAnswer, void, void> {
  for (let after: string | undefined = ""; after !== undefined;) {
    const request: EmptyRequest = { type: "EMPTY", ...options, after };
    const answer: ClientAnswer = await pipeline.ask(request);
    if (answer.type !== "EMPTY") throw refusal(answer, request);
    yield answer;
    after = answer.next;
  }
}
