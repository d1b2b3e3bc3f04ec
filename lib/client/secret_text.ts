/** Takes a secret that a program has as text. */
import { clientSecretIn } from "../protocol/internal_files/access_key.ts";
import { Secret, SecretError } from "../protocol/wire/secret.ts";
import { RingError } from "./ring_error.ts";

/**
 * The ring's secret, or the password of a key. A text may have spaces and line ends around it, as from a file.
 *
 * @throws {RingError} `forbidden` if no ring can have this secret.
 * @throws {TypeError} if it is no text.
 */
export function secretOf(secret: Secret | string | undefined): Secret | undefined {
  if (secret === undefined || secret instanceof Secret) return secret;
  if (typeof secret !== "string") throw new TypeError("secret must be a string");
  try {
    return clientSecretIn(secret.trim());
  } catch (cause) {
    if (!(cause instanceof SecretError)) throw cause;
    throw new RingError("forbidden", `Cannot use the secret: it ${cause.message}`, { cause });
  }
}
