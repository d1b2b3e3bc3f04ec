/**
 * The requests about computers (`lib/files/access/COMPUTERS.md`), and their answers. Times are in milliseconds since 1970.
 */
import { inlineBytesMax, nameBytesMax } from "../../ring/file_record.ts";
import { membersMax } from "../../ring/membership/member.ts";
import {
  emptyOr,
  listOf,
  type Message,
  objectOf,
  oneOf,
  readBoolean,
  readCount,
  readDate,
  readError,
  readId,
  readLabel,
  readStamp,
  readTrue,
  textUpTo,
} from "../field.ts";
import { readComputerName, readKind } from "../records/facts.ts";
import { whatBytesMax } from "../records/origin.ts";
import { readUnreached } from "../unreached.ts";

/** The most computers that can join while a ring has one secret, with those that have ended. */
export const computersMax = 1000;

/** The most disclosures that a server keeps. */
export const disclosuresMax = 1000;

/** The most clients with the secret that a server notes. */
export const secretUsesMax = 256;

/** The most rows of the list of access in one answer. */
export const accessRowsMax = 100;

/** The longest time for which an invitation is valid, in milliseconds. */
export const invitedMsMax = 30 * 86_400_000;

/** More lines than the report about a forgotten computer has. */
const linesMax = 10_000;

const readFile = textUpTo(inlineBytesMax);
const readNames = listOf(readComputerName, computersMax);

/** A note that somebody has got the ring's secret through a computer. */
export type Disclosure = ReturnType<typeof readDisclosure>;
const readDisclosure = objectOf({
  id: readLabel,
  computer: readComputerName,
  /** With an invitation that it has `made`, with the one that it has `used` to join, or by a `change` of the secret. */
  way: oneOf(["made", "used", "change"]),
  at: readDate,
  /** Stands for that secret. */
  secretMark: readLabel,
}, {
  /** Present at the server that still has to send it to the webhook. */
  isUnsent: readTrue,
});
export const readDisclosures = listOf(readDisclosure, disclosuresMax);

/** A `client`, by its IP address, that has used the ring's secret itself. `at` is on the day of its last use. */
export type SecretUse = ReturnType<typeof readSecretUse>;
const readSecretUse = objectOf({ client: readLabel, program: readLabel, at: readDate, secretMark: readLabel });

/** The notes about the use of the secret. Servers merge theirs (`lib/server/access/computers/secret_uses.ts`). */
export type SecretNotes = ReturnType<typeof readSecretNotes>;
export const readSecretNotes = objectOf({
  uses: listOf(readSecretUse, secretUsesMax),
  /** When the first server began to take notes. */
  begunAt: readDate,
  /** When the last server began that had been in use without them; 0 if none had. */
  upgradedAt: readDate,
  /** The servers that have passed on their notes and disclosures when they stopped. */
  handedOver: listOf(objectOf({ id: readId, incarnation: readCount }), membersMax),
});

/** The things that a client can ask for, by the field `act`. */
const acts = {
  list: objectOf({}),
  /** Lists what has access, without the first `skip` rows. */
  access: objectOf({ skip: readCount }),
  forget: objectOf({ name: textUpTo(nameBytesMax) }),
  /** Notes that the client has run a command that no undo takes back. */
  done: objectOf({ what: textUpTo(whatBytesMax) }, { kind: readKind }),
  /** Makes an invitation. */
  invite: objectOf({ validMs: readCount }),
  /** Makes the address that logs a browser in, relative to the origin of the web UI. */
  login: objectOf({}),
  /** Stores a key or a link with the rights in `file`, and returns its password. The server chooses the nonce. */
  key: objectOf({ name: readLabel, file: readFile, replaces: emptyOr(readStamp) }),
  /** Encrypts the `file` of a mount with the ring's secret. The computer has encrypted it with its password. */
  seal: objectOf({ folder: textUpTo(nameBytesMax), file: readFile }),
  /** Encrypts all mounts with the new secret. */
  reseal: objectOf({}),
  /** Only between servers: passes on disclosures and notes, and returns all. */
  disclosures: objectOf({ disclosures: readDisclosures }, { notes: readSecretNotes }),
};

type Act = keyof typeof acts;
export type ComputerAct = { [Name in Act]: { readonly act: Name } & ReturnType<typeof acts[Name]> }[Act];

const readAct = objectOf({ act: oneOf(Object.keys(acts) as Act[]) });

export const computerRequests = {
  COMPUTER(value: unknown, at: string): ComputerAct {
    const { act } = readAct(value, at);
    // The compiler cannot see that the fields come from the reader of this act.
    return { act, ...acts[act](value, at) } as ComputerAct;
  },
};

/** One thing that can get into the ring. It has no password and no address of a link or a preview. */
export type AccessRow = ReturnType<typeof readAccessRow>;
const readAccessRow = objectOf({
  /** `secret` is a client that uses the secret itself. */
  kind: oneOf(["server", "computer", "login", "key", "link", "preview", "invitation", "secret"]),
  /**
   * The name that `end` takes; the IP address of a client with the secret; an invitation's expiry; a preview's folder.
   */
  name: readError,
  /** For people: the address, the browser, the program, or the rights. */
  detail: readError,
  /** The command that ends it. A preview has none, so this is empty. */
  end: readError,
}, {
  /** The name of a computer or a key, or an IP address. */
  madeBy: readError,
  madeAt: readDate,
  /** A time on the day of its last use. */
  usedAt: readDate,
  /** When a login or a preview expires. */
  endsAt: readDate,
  /** It is the computer or the login of the client that asks. */
  isOwn: readTrue,
});

/** Everything that can get into the ring, as far as the servers know. `limits` are sentences about what it lacks. */
export type AccessList = ReturnType<typeof readAccessList>;
const readAccessList = objectOf({ rows: listOf(readAccessRow, accessRowsMax), limits: listOf(readError, linesMax) });

/** A computer that is not revoked. `usedAt` is on the day of its last use. */
export type ListedComputer = ReturnType<typeof readListedComputer>;
const readListedComputer = objectOf({ name: readComputerName, joinedAt: readDate, usedAt: readDate });

/** The result of ending a computer. */
export type Forgotten = ReturnType<typeof readForgotten>;
const readForgotten = objectOf({
  /** Its names: it may have joined again under another one. */
  names: readNames,
  /** Whether a thief is locked out, or the secret has to be changed, or the servers cannot tell. */
  verdict: oneOf(["enough", "change", "unknown"]),
  /** The names of the other computers on its machine. */
  sameMachine: readNames,
  /** The verdict with its reasons, and what the computer has made, for people. */
  lines: listOf(readError, linesMax),
});

/** A failure is an ERROR. */
export const computerAnswers = {
  COMPUTER: objectOf({ status: oneOf([200]) }, {
    /** The invitation, the address, the password or the file that was asked for. */
    text: readFile,
    computers: listOf(readListedComputer, computersMax),
    /** With `computers`: all names that the computer which asks has had. */
    ownNames: readNames,
    /** With fewer than {@linkcode accessRowsMax} rows, it is the last part. */
    access: readAccessList,
    /** Absent if no computer has the name. */
    forgotten: readForgotten,
    /** With `forgotten`: the servers that have not stored that. */
    unreached: readUnreached,
    disclosures: readDisclosures,
    /** With `disclosures`: the server has lost those before this time. */
    keptFrom: readDate,
    /** With `disclosures`: whether the server has `--notify`. */
    notifies: readBoolean,
    /** With `disclosures`. */
    notes: readSecretNotes,
  }),
};

export type ComputerRequest = Message<typeof computerRequests>;
export type ComputerAnswer = Message<typeof computerAnswers>;
