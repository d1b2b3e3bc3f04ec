/** The one rule for a question that guards against publishing or losing something. */
import { agrees } from "../runtime/question.ts";
import { LocalError } from "./local_error.ts";

interface Consent {
  /** Whether the command has `--yes`. */
  readonly yes?: boolean | undefined;
  /** The error, with its reason, as a script has not seen the question: `Nothing was purged, as this would …`. */
  readonly refusal: string;
  /** Another way to go on. It follows the word "or". */
  readonly other?: string | undefined;
}

/**
 * Asks a question at a terminal, unless the command has `--yes`. Enter says no, and a script gets the same answer.
 *
 * @throws {LocalError} without consent. Its message names `--yes`.
 */
export function assertConsent(question: string, { yes, refusal, other }: Consent): void {
  if (yes || agrees(question)) return;
  throw new LocalError(`${refusal}; add --yes to do it${other === undefined ? "" : `, or ${other}`}`);
}
