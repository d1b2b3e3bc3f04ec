/** The requests about computers (`lib/files/access/COMPUTERS.md`). Times are in milliseconds since 1970. */

/** The most computers that can join while a ring has one secret, with those that have ended. */
export const computersMax = 1000;

/** The most disclosures that a server keeps. */
export const disclosuresMax = 1000;

/** The longest time for which an invitation is valid, in milliseconds. */
export const invitedMsMax = 30 * 86_400_000;

/** A request that only servers with `knowsComputers` in their status answer. */
export type ComputerRequest = { readonly type: "COMPUTER" } & ComputerAct;

/** The things that a client can ask for. */
export type ComputerAct =
  | { readonly act: "list" }
  | { readonly act: "forget"; readonly name: string }
  /** Notes that the client has run a command that no undo takes back. */
  | { readonly act: "done"; readonly what: string }
  /** Makes an invitation. */
  | { readonly act: "invite"; readonly validMs: number }
  /** Makes the address that logs a browser in, relative to the page's origin. */
  | { readonly act: "login" }
  /** Stores a key or a link with the rights in `file`, and returns its password. The server chooses the nonce. */
  | { readonly act: "key"; readonly name: string; readonly file: string; readonly replaces: string }
  /** Encrypts the `file` of a mount with the ring's secret. The computer has encrypted it with its password. */
  | { readonly act: "seal"; readonly folder: string; readonly file: string }
  /** Encrypts all mounts with the new secret. */
  | { readonly act: "reseal" }
  /** Only between servers: passes on disclosures, and returns all. */
  | { readonly act: "disclosures"; readonly disclosures: readonly Disclosure[] };

/** A note that somebody has got the ring's secret through a computer. */
export interface Disclosure {
  readonly id: string;
  /** The name of the computer. */
  readonly computer: string;
  /** With an invitation that it has `made`, with the one that it has `used` to join, or by a `change` of the secret. */
  readonly way: "made" | "used" | "change";
  readonly at: number;
  /** Stands for that secret. */
  readonly secretMark: string;
  /** Present, and true, at the server that still has to send it to the webhook. */
  readonly isUnsent?: true;
}

/** A computer that has not ended. */
export interface ListedComputer {
  readonly name: string;
  readonly joinedAt: number;
  /** A time on the day of its last use. */
  readonly usedAt: number;
}

/** The result of ending a computer. */
export interface Forgotten {
  /** Its names: it may have joined again under another one. */
  readonly names: readonly string[];
  /** Whether a thief is locked out, or the secret has to be changed, or the servers cannot tell. */
  readonly verdict: "enough" | "change" | "unknown";
  /** The names of the other computers on its machine. */
  readonly sameMachine: readonly string[];
  /** The verdict with its reasons, and what the computer has made, for people. */
  readonly lines: readonly string[];
}

/** The answer to a request that has succeeded. */
export interface ComputerAnswer {
  readonly type: "COMPUTER";
  readonly status: 200;
  /** The invitation, the address, the password or the file that was asked for. */
  readonly text?: string;
  readonly computers?: readonly ListedComputer[];
  /** Absent if no computer has the name. */
  readonly forgotten?: Forgotten;
  readonly disclosures?: readonly Disclosure[];
  /** With `disclosures`: the server has lost those before this time. */
  readonly keptFrom?: number;
  /** With `disclosures`: whether the server has `--notify`. */
  readonly notifies?: boolean;
}
