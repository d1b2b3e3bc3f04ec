/** The key of a computer: its file and its password. `lib/files/access/COMPUTERS.md` has the design. */
import { membersMax } from "../../ring/membership/member.ts";
import { ignoring } from "../../runtime/errors.ts";
import {
  listOf,
  type ObjectOf,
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

/** The keys of people and links have the versions 1 to 5 (`access_key.ts`). */
const version = 6;

const readComputerId = textThat((text) => computerIn(keyNameOfComputer(text)) !== undefined, "the ID of a computer");

/** The facts that a computer sends when it joins. */
export type Applicant = ObjectOf<typeof applicantFields>;
export const applicantFields = {
  name: readComputerName,
  /** Equal for all users of one machine. */
  machine: readLabel,
  /** Its IP address in its own network. */
  host: readLabel,
  /** Whether the ring's secret is, or was, on it. */
  hadSecret: readBoolean,
  /** The IDs of its earlier keys. */
  replaces: listOf(readComputerId, computersMax),
};

/** A computer that has joined. Times are in milliseconds since 1970. */
export type Computer = Omit<ReturnType<typeof readComputer>, "version">;
const readComputer = objectOf({
  version: oneOf([version]),
  ...applicantFields,
  /** 16 random hexadecimal digits. */
  id: readComputerId,
  joinedAt: readDate,
  /** The expiry of the invitation with which it has joined, in seconds since 1970. */
  invitation: readCount,
  /** The members of the ring when it joined. */
  servers: listOf(readId, membersMax),
}, {
  /** The ID of the computer that has made that invitation, if one has. */
  invitedBy: readComputerId,
  endedAt: readDate,
  /** Present if it has ended only because it has joined again. */
  isReplaced: readTrue,
});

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
