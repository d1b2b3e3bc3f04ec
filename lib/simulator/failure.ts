/** The error of a simulation in which a check has failed. */

/** `check` names the check that failed; the message says in one sentence what was wrong. */
export class SimulationFailure extends Error {
  override readonly name = "SimulationFailure";

  constructor(readonly check: string, message: string, options?: ErrorOptions) {
    super(message, options);
  }
}

/** Throws a {@linkcode SimulationFailure} unless `condition` holds. */
export function assertCheck(condition: boolean, check: string, message: () => string): asserts condition {
  if (!condition) throw new SimulationFailure(check, message());
}
