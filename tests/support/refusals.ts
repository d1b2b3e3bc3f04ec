/** Asserts refusals by their codes. Only the transcripts pin sentences. */
import { assert } from "@std/assert";
import { type Arguments, type Code, type Coded, CodedError } from "../../lib/protocol/codes.ts";

/** Asserts that an action throws an error with this code and these arguments, or that its result has one somewhere. */
export async function assertRefused<C extends Code>(
  action: () => unknown,
  code: C,
  args?: Partial<Arguments[C]>,
): Promise<void> {
  let result: unknown;
  try {
    result = await action();
  } catch (error) {
    if (!(error instanceof CodedError)) throw error;
    result = { ...error, message: error.message, cause: undefined };
  }
  const isMeant = (found: Coded) =>
    found.code === code && Object.entries(args ?? {}).every(([name, value]) => found.args?.[name] === value);
  assert(objectsIn(result).some(isMeant), `No ${code} ${JSON.stringify(args ?? {})} in ${JSON.stringify(result)}`);
}

function objectsIn(value: unknown): Coded[] {
  return typeof value === "object" && value !== null ? [value, ...Object.values(value).flatMap(objectsIn)] : [];
}
