/** Gives an upload that a full server refuses one more try, at another server. */
import type { Remote } from "../client/remote.ts";
import { NoSpaceError } from "../client/ring_error.ts";
import { isOfRing, type Result } from "./send/send.ts";
import type { Step } from "./send/step.ts";

/** Sends steps, and yields one result for each. The failures of a try that is repeated are left out. */
export async function* sendWhereSpace(
  remote: Remote,
  { steps, send }: {
    readonly steps: readonly Step[];
    readonly send: (steps: readonly Step[]) => AsyncIterable<Result>;
  },
): AsyncGenerator<Result, void, void> {
  const reported = new Set<Step>();
  const held: Result[] = [];
  const refused: Step[] = [];
  let thrown: { readonly error: unknown } | undefined;
  let hasOtherFailure = false;
  try {
    for await (const result of send(steps)) {
      const error = result.type === "failed" ? result.error : undefined;
      if (error instanceof NoSpaceError) refused.push(result.step);
      if (result.type === "left" || (refused.length > 0 && isOfRing(error))) held.push(result);
      else {
        // A deploy must not go on without this file.
        hasOtherFailure ||= isOfRing(error);
        reported.add(result.step);
        yield result;
      }
    }
  } catch (error) {
    thrown = { error };
  }
  const rest = () => steps.filter((step) => !reported.has(step));
  const withoutSpace = thrown === undefined ? refused : thrown.error instanceof NoSpaceError ? rest() : [];
  using other = hasOtherFailure || withoutSpace.length === 0
    ? undefined
    : await remote.useServerWithSpace(withoutSpace);
  if (other !== undefined) return yield* send(rest());
  yield* held;
  if (thrown !== undefined) throw thrown.error;
}
