/** Tells apart the errors of the operating system, Deno and SQLite that have no code. */
import { messageOf } from "./errors.ts";

const patterns = {
  diskFull: /no space left|quota exceeded|not enough (disk )?space/i,
  diskError: /input\/output error|stale file handle/i,
  readOnlyDisk: /read-only file system/i,
  permissionDenied: /permission denied|not permitted|access is denied/i,
  fileTooLarge: /file too large/i,
  tooManyOpen: /too many open/i,
  watchLimit: /watch limit|no space/i,
  notUtf8: /UTF-8/,
  sqliteFull: /database or disk is full|disk I\/O error/,
  sqliteLocked: /\bis locked\b/,
  sqliteDamaged: /malformed|not a database|no such table/,
  badCertificate: /peer certificate/,
  unknownAuthority: /UnknownIssuer$/,
  certificateRejected: /\bfatal alert: (UnknownCA|BadCertificate|Certificate\w+)/,
};

/** Whether an error, or its message, is of this kind. */
export function isFault(error: unknown, fault: keyof typeof patterns): boolean {
  return patterns[fault].test(messageOf(error));
}

/** The number and the words of an error of the operating system: `No space left on device (os error 28)`. */
export function parseSystemError(error: unknown): { readonly number: number; readonly text: string } | undefined {
  // Windows ends the text with a full stop.
  const [, text, number] = error instanceof Error ? /^(.*?)\.? ?\(os error (\d+)\)/s.exec(error.message) ?? [] : [];
  return text === undefined ? undefined : { number: Number(number), text };
}

/** The message of an error without the system's error number. */
export function withoutErrorNumber(error: unknown): string {
  return messageOf(error).replace(/ \(os error \d+\)/, "");
}

/** The permission that Deno has refused, such as `net`, and its host or path. */
export function parsePermissionError({ message }: Error): Record<"name" | "target", string | undefined> {
  const [, name, target] =
    /^Requires (\w+) access(?: to (.+?))?(?:, run again|, specify the required|; add --allow-|$)/.exec(message) ?? [];
  return { name, target };
}

/** Why a connection fails, by the messages of Deno. */
const connectionReasons: readonly (readonly [RegExp, string])[] = [
  [/^Connection refused/, "nobody listens there"],
  [/^(Connection reset|Broken pipe|Connection aborted|unexpected eof)/i, "it has closed the connection"],
  [/Temporary failure in name resolution/, "the name server does not answer"],
  [/^failed to lookup address|^No address/, "no host of this name is known"],
  [/^(No route to host|Network is unreachable)/, "there is no route to it"],
];

/** Why a connection has failed, in a few words. */
export function connectionReason(error: unknown): string {
  const message = messageOf(error);
  return connectionReasons.find(([pattern]) => pattern.test(message))?.[1] ?? message;
}

/** Why the certificate of the other side is not valid, such as `Expired`; `undefined` for other errors. */
export function findCertificateFault(error: unknown): string | undefined {
  return /^invalid peer certificate: (.*)/.exec(messageOf(error))?.[1];
}
