/** The requests with which the owner controls a server, their answers, and the answer to an invalid request. */
import { addressLengthMax } from "../../ring/address.ts";
import type { CollectAnswer } from "../../ring/answer.ts";
import { nameBytesMax } from "../../ring/file_record.ts";
import {
  listOf,
  type Message,
  objectOf,
  oneOf,
  readAddress,
  readCount,
  readError,
  type ReadersOf,
  readId,
  readStatus,
  readTrue,
  textThat,
  textUpTo,
} from "../field.ts";
import { codeFields, errorFields } from "./code_fields.ts";

/** The refusal of a server that is stopping. */
export const stoppingRefusal = {
  status: 503,
  error: "This server is leaving the ring; ask another",
  code: "stopping",
} as const;

/** The most names in either list of the answer to a VERIFY: both fit in a frame, even if every byte is escaped. */
export const verifyNamesMax = 64;

export const controlRequests = {
  /** Asks the server to leave the ring and stop. */
  LEAVE: objectOf({}, {
    /** The server must stay while no other one has its files and older versions. */
    safely: readTrue,
  }),
  /** Removes a `member` that will not return from the list: its address, or the first digits of its id. */
  FORGET: objectOf({ member: textUpTo(addressLengthMax) }),
  /** Asks one server to take a step towards a new `secret` (`lib/server/peers/ring_secrets.ts`). */
  ROTATE: objectOf({
    step: oneOf(["learn", "use", "finish"]),
    secret: textThat((text) => /^ring\.[\w-]{43}$/.test(text), "a generated secret"),
  }),
  /** Drops the tombstones that all servers have. */
  GC: objectOf({}),
  /** Asks the server to read and check all its files, and to repair them. */
  VERIFY: objectOf({}),
};

/** The member that has left or was removed. A FORGET gets 404 if there is no such member, and 409 if it is not gone. */
const readMemberAnswer = objectOf({ status: readStatus }, { id: readId, address: readAddress, ...errorFields });

/** Names of damaged files. The names themselves may be damaged and invalid. */
const readDamagedNames = listOf(textUpTo(nameBytesMax), verifyNamesMax);

/** How many older versions a server has found damaged since the last VERIFY, and what has become of them. */
export type DamagedVersions = ReturnType<typeof readDamagedVersions>;
const readDamagedVersions = objectOf({
  repaired: readCount,
  /** No server has them, so they were dropped. */
  lost: readCount,
  /** A server that may have them has not sent them yet. */
  waiting: readCount,
  /** The names of some of their files. */
  names: readDamagedNames,
});

export const controlAnswers = {
  LEAVE: readMemberAnswer,
  FORGET: readMemberAnswer,
  /** The status is 409 if the server has not taken the step before, and 503 if it cannot save this one. */
  ROTATE: objectOf({ status: oneOf([200, 409, 503]) }, { error: readError }),
  GC: objectOf(
    { status: oneOf([200, 409, 503, 504]) },
    { dropped: readCount, ...errorFields } satisfies ReadersOf<Omit<CollectAnswer, "type" | "status">>,
  ),
  /** The result for one server. The status is 503 if it is stopping, or another VERIFY is running. */
  VERIFY: objectOf({ status: oneOf([200, 503]) }, {
    /** How many records were checked, tombstones included. */
    checked: readCount,
    /** The names of damaged files: the first ones, as many as fit. */
    damaged: readDamagedNames,
    damagedCount: readCount,
    /** The names of damaged files that no other server could replace: the first ones. */
    lost: readDamagedNames,
    lostCount: readCount,
    /** Records were lost together with their names; only other servers know which. */
    missing: readTrue,
    /** Absent if no older version was found damaged. */
    versions: readDamagedVersions,
    ...errorFields,
  }),
  /** The answer to a frame that is not a request, or is malformed. */
  ERROR: objectOf({ status: readStatus, error: readError }, {
    /** The request has to wait for something that the server is about to finish: the client should retry. */
    busy: readTrue,
    ...codeFields,
  }),
};

export type RotateRequest = Message<typeof controlRequests, "ROTATE">;
export type MemberAnswer = Message<typeof controlAnswers, "LEAVE" | "FORGET">;
export type RotateAnswer = Message<typeof controlAnswers, "ROTATE">;
export type VerifyAnswer = Message<typeof controlAnswers, "VERIFY">;
export type ErrorAnswer = Message<typeof controlAnswers, "ERROR">;
