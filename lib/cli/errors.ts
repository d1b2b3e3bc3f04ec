/** The error of an invalid command line, and the exit codes. */
import { interruptedExitCode } from "../sync/local_error.ts";

/** The command line is not valid. The message is one sentence, and the exit code is 2. */
export class UsageError extends Error {
  override readonly name = "UsageError";
  /** @param command The command whose help explains it, such as `ring server`. */
  constructor(message: string, readonly command: string = "ring") {
    super(message);
  }
}

/** The exit codes of `ring`. Scripts depend on these numbers. */
export const exitCode = {
  done: 0,
  /** The command failed, for at least one file if there were several. */
  failed: 1,
  /** The command line is not valid, and nothing was done. */
  usage: 2,
  /** The ring has no such file. */
  notFound: 3,
  /** No server answered, or the ring cannot do it now. */
  unavailable: 5,
  /** A signal stopped the command. */
  interrupted: interruptedExitCode,
} as const;

/** One of {@linkcode exitCode}. */
export type ExitCode = typeof exitCode[keyof typeof exitCode];
