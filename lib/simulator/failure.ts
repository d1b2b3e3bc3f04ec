/** The error of a simulation in which a check has failed. */

/** `check` names the check that failed; the message says in one sentence what was wrong. */
export class SimulationFailure extends Error {
  override readonly name = "SimulationFailure";

  constructor(readonly check: string, message: string, options?: ErrorOptions) {
    super(message, options);
  }
}

/** Ends a simulation, because a check has failed. */
export function fail(check: string, message: string): never {
  throw new SimulationFailure(check, message);
}
