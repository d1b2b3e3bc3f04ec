/** The key of a computer: its file and its password. `lib/files/access/COMPUTERS.md` has the design. */
import { type MemberId, membersMax } from "../../ring/membership/member.ts";
import { ignoring } from "../../runtime/errors.ts";
import {
  listOf,
  objectOf,
  oneOf,
  readBoolean,
  readCount,
  readDate,
  readId,
  readLabel,
  readTrue,
  textThat,
} from "../field.ts";
import { readComputerName } from "../records/facts.ts";
import { computersMax } from "../wire/computer_messages.ts";
import { ProtocolError } from "../wire/protocol_error.ts";
import { computerIn, keyNameOfComputer, type Secret } from "../wire/secret.ts";

/** The facts that a computer sends when it joins. */
export interface Applicant {
  readonly name: string;
  /** Equal for all users of one machine. */
  readonly machine: string;
  /** Its IP address in its own network. */
  readonly host: string;
  /** Whether the ring's secret is, or was, on it. */
  readonly hadSecret: boolean;
  /** The IDs of its earlier keys. */
  readonly replaces: readonly string[];
}

/** A computer that has joined. Times are in milliseconds since 1970. */
export interface Computer extends Applicant {
  /** 16 random hexadecimal digits. */
  readonly id: string;
  readonly joinedAt: number;
  /** The end of the invitation with which it has joined, in seconds since 1970. */
  readonly invitation: number;
  /** The ID of the computer that has made that invitation, if one has. */
  readonly invitedBy?: string;
  /** The members of the ring when it joined. */
  readonly servers: readonly MemberId[];
  readonly endedAt?: number;
  /** Present, and true, if it has ended only because it has joined again. */
  readonly isReplaced?: true;
}

/** The keys of people and links have the versions 1 to 5 (`access_key.ts`). */
const version = 6;

const readComputerId = textThat((text) => computerIn(keyNameOfComputer(text)) !== undefined, "the ID of a computer");

export const applicantFields = {
  name: readComputerName,
  machine: readLabel,
  host: readLabel,
  hadSecret: readBoolean,
  replaces: listOf(readComputerId, computersMax),
};

const readComputer = objectOf(
  {
    version: oneOf([version]),
    ...applicantFields,
    id: readComputerId,
    joinedAt: readDate,
    invitation: readCount,
    servers: listOf(readId, membersMax),
  },
  { invitedBy: readComputerId, endedAt: readDate, isReplaced: readTrue },
);

export function encodeComputer(computer: Computer): string {
  return `${JSON.stringify({ version, ...computer })}\n`;
}

/** Reads the file of a computer; `undefined` if there is none, or it is damaged, or from a later release. */
export function decodeComputer(text = ""): Computer | undefined {
  return ignoring([SyntaxError, ProtocolError], () => readComputer(JSON.parse(text), "the computer"));
}

/** Whether the key of a computer works. */
export function isActive(computer: Computer | undefined): boolean {
  return computer !== undefined && computer.endedAt === undefined;
}

/** The password of the computer with this ID. It has the form of any key's. */
export function computerPassword(secret: Secret, id: string): Secret {
  return secret.map((one) => {
    const digits = one.derive("ring computer", [id]).toBase64({ alphabet: "base64url", omitPadding: true });
    return `key.${keyNameOfComputer(id)}.${digits}`;
  });
}
