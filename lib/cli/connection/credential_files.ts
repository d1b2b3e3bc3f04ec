/**
 * The files that prove who may use a ring: its secret (`--secret-file`), and certificates and keys for TLS (`--tls-…`).
 */
import { optional } from "../../protocol/field.ts";
import { clientSecretIn } from "../../protocol/internal_files/access_key.ts";
import { Credentials, CredentialsError, type CredentialTexts } from "../../protocol/wire/credentials.ts";
import { Secret, SecretError } from "../../protocol/wire/secret.ts";
import { readVariable } from "../../runtime/permissions.ts";
import { system } from "../../runtime/system/system.ts";
import { isInvalidText } from "../../runtime/text.ts";
import { readTextFile } from "../../sync/folder/read_file.ts";
import { LocalError } from "../../sync/local_error.ts";
import type { Flag, GivenFlags } from "../flags/parse_flags.ts";
import type { Variables } from "../flags/variables.ts";

/** The environment variables that name the file with the secret, and that have the secret itself. */
const secretFileVariable = "RING_SECRET_FILE";
export const secretVariable = "RING_SECRET";

/** The flag that names the file with the secret. */
export const secretFileFlag: Flag = {
  name: "secret-file",
  value: "FILE",
  help: `the file with the ring's secret ($${secretFileVariable})`,
};

/** The same flag for clients, which can do without a file. */
export const clientSecretFlag: Flag = {
  ...secretFileFlag,
  help: `${secretFileFlag.help}; or put the secret, or the password of a key, into $${secretVariable}`,
};

/** Settings from environment variables. */
export interface Environment {
  /** The file with the secret, unless the flag names one. */
  readonly secretFile?: string;
  /** The secret itself, or the password of a key. It counts only without a file. */
  readonly secret?: string;
}

/** The paths of the files for TLS. */
export type TlsFiles = CredentialTexts;

/** Reads the settings of a client from the environment of this process. */
export function readEnvironment(variables: Variables = readVariable): Environment {
  // An empty variable counts as not set.
  return {
    ...optional("secretFile", variables(secretFileVariable) || undefined),
    ...optional("secret", variables(secretVariable) || undefined),
  };
}

/** The file with the secret: the flag overrides the environment. */
export function secretFile(given: GivenFlags, environment: Environment): string | undefined {
  return given.value(secretFileFlag.name)?.text ?? environment.secretFile;
}

/**
 * The secret that a client gets by its arguments and its environment: the path of its file, or the secret itself.
 * Instead of the secret, it can be the password of a key.
 *
 * @throws {LocalError} if the secret in the environment is not valid.
 */
export function clientSecret(
  given: GivenFlags,
  environment: Environment,
): { readonly secretFile?: string; readonly secret?: Secret } {
  const path = secretFile(given, environment);
  if (path !== undefined) return { secretFile: path };
  const { secret } = environment;
  return secret === undefined ? {} : { secret: parseSecret(secret, `$${secretVariable}`) };
}

/** The files that `--tls-cert`, `--tls-key` and `--tls-ca` name; `undefined` if there are none. */
export function tlsFiles(given: GivenFlags): TlsFiles | undefined {
  const files = {
    ...optional("certificate", given.value("tls-cert")?.text),
    ...optional("key", given.value("tls-key")?.text),
    ...optional("authority", given.value("tls-ca")?.text),
  };
  return Object.keys(files).length === 0 ? undefined : files;
}

/**
 * Reads the secret, or the password of a key, from a file, and removes the white space around it.
 *
 * @throws {LocalError} if the file cannot be read, or contains no valid secret.
 */
export async function readSecret(path: string): Promise<Secret> {
  return parseSecret(await readTextFile(path, "secret"), path);
}

/**
 * Reads the secret in the text of a file. While the secret of a ring is being changed, the file has several, one on
 * each line: the first is used, and all are accepted. A client can have the password of a key instead.
 *
 * @throws {LocalError} if there is no valid secret.
 */
export function parseSecret(text: string, path: string): Secret {
  if (isInvalidText(text)) throw new LocalError(`Cannot use the secret in ${JSON.stringify(path)}: save it as UTF-8`);
  const [first = "", ...others] = text.split(/[\r\n]/).map((line) => line.trim()).filter((line) => line !== "");
  try {
    return clientSecretIn(first, others.map((other) => new Secret(other)));
  } catch (error) {
    if (!(error instanceof SecretError)) throw error;
    throw new LocalError(
      `Cannot use the secret in ${JSON.stringify(path)}: it ${error.message}; ` + "`ring secret` prints a good one",
      { cause: error },
    );
  }
}

/**
 * Checks that a secret is that of a ring, or the password of a computer: another key cannot do `what`.
 *
 * @throws {LocalError} if it is the password of a key.
 */
export function assertNoKey(secret: Secret | undefined, what: string): void {
  if (secret?.user === undefined) return;
  throw new LocalError(
    `Cannot ${what} with the key ${secret.user}, which only gives access to files: this needs the ring's secret. ` +
      "Use that instead of the key, or join with an invitation",
  );
}

/**
 * Checks that a secret is that of a ring, as a server needs it.
 *
 * @throws {LocalError} if it is the password of a key or a computer.
 */
export function assertRingSecret(secret: Secret | undefined, what: string): void {
  assertNoKey(secret, what);
  if (secret?.computer === undefined) return;
  throw new LocalError(`Cannot ${what} with the key of a computer: use --join with an invitation`);
}

const partNames = { certificate: "certificate", key: "key", authority: "CA certificate" } as const;

/**
 * Reads the files for TLS.
 *
 * @throws {LocalError} if a file cannot be read, or its content cannot be used.
 */
export async function readCredentials(files: TlsFiles): Promise<Credentials> {
  const texts: { -readonly [Part in keyof CredentialTexts]: string } = {};
  for (const part of ["certificate", "key", "authority"] as const) {
    const path = files[part];
    if (path !== undefined) texts[part] = await readTextFile(path, partNames[part]);
  }
  try {
    return new Credentials(texts);
  } catch (error) {
    if (!(error instanceof CredentialsError)) throw error;
    const path = JSON.stringify(files[error.part]);
    const text = `Cannot use the ${partNames[error.part]} in ${path}: it ${error.message}`;
    throw new LocalError(text, { cause: error });
  }
}

/** Whether other users may read the file. Always `false` on systems without file modes. */
export async function isReadableByOthers(path: string): Promise<boolean> {
  const { mode } = await Deno.stat(path);
  return system.hasModes && mode !== null && (mode & 0o077) !== 0;
}
