/**
 * The codes of refusals. Programs read the code and its arguments; the sentence beside them is for people, and may
 * change. A refusal without a code is shown as it is.
 *
 * Arguments say nothing that the sentence does not say. So code that hides a sentence from a client drops its code, too.
 *
 * Advice is in two tables: `advice.ts` for the command line, and `lib/page/advice.ts` for the web UI.
 */
import type { Coded, Explained } from "../ring/answer.ts";

// These may be from another release, so any code is possible in them.
export type { Coded, Explained };

/** The arguments of each code. `docs/reference/errors.md` has the meanings. */
export interface Arguments {
  // Servers.
  stopping: void;
  unavailable: void;
  serverDown: { id: string };
  gcBlocked: { id: string };
  unknownServer: void;
  ambiguousServer: void;
  cannotJoin: { why: "full" | "self" | "copy" | "loopback" | "firewall"; port?: number | undefined };
  onlyCopies: { of: "files" | "versions"; isFull?: boolean };
  unknownAuthority: void;
  unknownRequest: void;
  // Disk space.
  noSpace: { limit: "disk" | "quota" | "reserve" | "ring" };
  protectedSpace: {
    by: "keepAtLeast" | "lastCopy" | "recent" | "deleted" | "overwritten";
    hasQuota: boolean;
    folder?: string;
  };
  tooLarge: { bytes: number };
  // Files.
  missing: { path?: string };
  behind: void;
  damaged: void;
  emptyFolder: { path: string };
  // Readers.
  wouldPublish: void;
  losesPassword: { path?: string; undo?: string };
  unpublishedVersion: void;
  programData: void;
  publicBucket: { folder: string };
  // History.
  fetchingVersions: { other?: string };
  unknownCommand: { id: string };
  unknownDeploy: { id: string };
  logCut: { id: string; at: number };
  laterDeploy: { id: string; kind: string; at: number; by?: string };
  deployedMeanwhile: void;
  lostVersions: { id: string; folder: string; hasKey: boolean };
  lostDatabaseLog: void;
  beforeSite: void;
  // The computer of a command, a mirror or a backup.
  diskFull: void;
  diskError: void;
  readOnlyDisk: void;
  notMounted: void;
  permissionDenied: void;
  fileTooLarge: void;
  noSuchFile: void;
  // Mirrors.
  onlyInMirror: void;
  mayNotWrite: void;
  inUse: void;
  inTheWay: void;
  badName: void;
  unfinishedDownload: void;
  // Backups.
  backupIncomplete: void;
  backupRunning: void;
  singleBackup: void;
  otherFiles: void;
  otherRing: void;
  massDeletion: void;
}

export type Code = keyof Arguments;

/** A code with its arguments. */
export type KnownCode = {
  [C in Code]: Arguments[C] extends void ? { readonly code: C } : { readonly code: C; readonly args: Arguments[C] };
}[Code];

/** An error that may have a code. */
export class CodedError extends Error implements Coded {
  declare readonly code?: Coded["code"];
  declare readonly args?: Coded["args"];
  declare readonly summary?: Coded["summary"];
  constructor(message: string, options: ErrorOptions & Coded = {}) {
    super(message, options);
    Object.assign(this, pickCode(options));
  }
}

/** The fields of {@linkcode Coded}, to pass them on with their sentence. */
export function pickCode({ code, args, summary }: Coded): Coded {
  return code === undefined ? {} : { code, ...(args && { args }), ...(summary && { summary }) };
}

/** The code and the arguments of a caught error. The `code` of a system's error does not count. */
export function codeOfError(error: unknown): Coded {
  return error instanceof CodedError ? pickCode({ code: error.code, args: error.args }) : {};
}

/** Whether a refusal has one of these codes. */
export function hasCode({ code }: Coded, ...codes: readonly Code[]): boolean {
  return codes.some((one) => one === code);
}

/** Advice, or another text, for some codes. */
export type Texts<Codes extends Code> = { readonly [C in Codes]: string | ((args: Arguments[C]) => string) };

/** The text for a refusal; `undefined` if the table lacks its code. */
export function findText(table: Partial<Texts<Code>>, { code = "", args = {} }: Coded): string | undefined {
  // The code selects the type of the arguments. Wrong ones are strings, numbers or booleans, and only spoil the text.
  const text = Object.hasOwn(table, code) ? table[code as Code] : undefined;
  return typeof text === "function" ? text(args as never) : text;
}
