/**
 * Access to a bucket: its key, region and authority, for `ring mount`. They come from the environment variables that
 * other programs for S3 read, or from the terminal.
 */
import type { BucketLocation, MountCredentials } from "../../protocol/internal_files/mount.ts";
import { readVariable } from "../../runtime/permissions.ts";
import { askLine, mayAsk } from "../../runtime/question.ts";
import { onSignals } from "../../runtime/signals.ts";
import { readTextFile } from "../../sync/folder/read_file.ts";
import { interruptedExitCode, LocalError } from "../../sync/local_error.ts";
import { printNote } from "../output.ts";

export const accessKeyVariable = "AWS_ACCESS_KEY_ID";
export const secretKeyVariable = "AWS_SECRET_ACCESS_KEY";
const sessionTokenVariable = "AWS_SESSION_TOKEN";
const regionVariables = ["AWS_REGION", "AWS_DEFAULT_REGION"];
/** The path of a file with certificates of authorities. */
export const authorityVariable = "AWS_CA_BUNDLE";

/** How many characters of certificates a mount can have. Every server reads it as a small file. */
const authorityLengthMax = 32 * 1024;

/** Finds what a server needs to connect to a bucket. */
export async function readBucketAccess({ endpoint }: BucketLocation): Promise<MountCredentials> {
  const region = regionVariables.map((name) => readVariable(name)).find(Boolean);
  const path = endpoint.startsWith("https:") ? readVariable(authorityVariable) : undefined;
  return { ...readKey() ?? await askForKey(), region, authority: path && await readAuthority(path) };
}

/** The key of the bucket in the environment. */
function readKey(): MountCredentials | undefined {
  const accessKey = readVariable(accessKeyVariable);
  const secretKey = readVariable(secretKeyVariable);
  if (!accessKey || !secretKey) return undefined;
  const sessionToken = readVariable(sessionTokenVariable);
  if (!sessionToken) return { accessKey, secretKey };
  printNote(
    "This key of the bucket is temporary: when it expires, the ring cannot use the folder any more. Then mount " +
      "it again",
  );
  return { accessKey, secretKey, sessionToken };
}

/**
 * Reads the certificates of authorities. Returns `undefined` if there are too many: on some machines, the variable
 * names all public ones, which a server trusts already.
 */
async function readAuthority(path: string): Promise<string | undefined> {
  const text = await readTextFile(path, "certificates");
  return text.length > authorityLengthMax ? undefined : text;
}

/** Adds advice to the reason why a bucket cannot be used. */
export function withAdvice(reason: string): string {
  return reason.endsWith("UnknownIssuer")
    ? `${reason}; name a file with only the certificate of its authority in $${authorityVariable}`
    : reason;
}

async function askForKey(): Promise<MountCredentials> {
  const accessKey = mayAsk() ? askLine("Access key of the bucket:")?.trim() : "";
  const secretKey = accessKey ? await readWithoutEcho("Secret key of the bucket: ") : "";
  if (accessKey && secretKey) return { accessKey, secretKey };
  throw new LocalError(`The key of the bucket is missing: set $${accessKeyVariable} and $${secretKeyVariable}`);
}

/** Reads a line from the terminal without showing it. */
async function readWithoutEcho(question: string): Promise<string> {
  const encoder = new TextEncoder();
  const restore = () => {
    Deno.stdin.setRaw(false);
    Deno.stderr.writeSync(encoder.encode("\n"));
  };
  // Without a listener, Ctrl-C would end the process while the echo is off.
  using _ = onSignals(["SIGINT"], () => {
    restore();
    Deno.exit(interruptedExitCode);
  });
  Deno.stdin.setRaw(true, { cbreak: true });
  try {
    await Deno.stderr.write(encoder.encode(question));
    let text = "";
    for await (const chunk of Deno.stdin.readable.values({ preventCancel: true })) {
      for (const character of new TextDecoder().decode(chunk)) {
        if (character === "\r" || character === "\n") return text.trim();
        text = character === "\x7f" ? text.slice(0, -1) : text + character;
      }
    }
    return text.trim();
  } finally {
    restore();
  }
}
