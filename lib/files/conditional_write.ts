/** The loop "read, change, write if unchanged": no client overwrites what another one has written meanwhile. */
import type { FileAnswer } from "../protocol/requests.ts";
import type { FileRequest } from "../ring/step.ts";
import type { Files, NameOptions } from "./backend.ts";

/** How often a write is tried while others change the same file. */
export const triesMax = 64;

/** The error text for a write that has failed without a reason. */
export const notWritten = "The ring has not confirmed this change; try again";

/**
 * The next step of a conditional write: a request that names the stamp which it `replaces`, or the end without a write.
 */
export type WritePlan<Result> = { readonly ask: FileRequest } | { readonly result: Result };

/**
 * Sends the write that `plan` makes of the current file. If another client was faster, calls `plan` again, with the
 * refusal. Returns any other answer, or the result of `plan`; `undefined` if others keep changing the file.
 */
export async function writeIfUnchanged<Result>(
  backend: Pick<Files, "request">,
  { plan, options }: {
    readonly plan: (refusal: FileAnswer | undefined) => Promise<WritePlan<Result>>;
    readonly options?: NameOptions | undefined;
  },
): Promise<{ readonly answer: FileAnswer } | { readonly result: Result } | undefined> {
  let refusal: FileAnswer | undefined;
  for (let tries = 0; tries < triesMax; tries++) {
    const next = await plan(refusal);
    if ("result" in next) return next;
    const { answer } = await backend.request(next.ask, options);
    if (answer.status !== 412) return { answer };
    refusal = answer;
  }
  return undefined;
}
