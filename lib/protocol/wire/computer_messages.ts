/** Decodes the requests about computers, and their answers (`lib/ring/computer_request.ts`). */
import {
  accessKinds,
  accessRowsMax,
  type ComputerAct,
  type ComputerAnswer,
  type ComputerRequest,
  computersMax,
  disclosuresMax,
  secretUsesMax,
} from "../../ring/computer_request.ts";
import { inlineBytesMax, nameBytesMax } from "../../ring/file_record.ts";
import { membersMax } from "../../ring/membership/member.ts";
import {
  emptyOr,
  listOf,
  objectOf,
  oneOf,
  readBoolean,
  readCount,
  readDate,
  type Reader,
  readError,
  readId,
  readLabel,
  readStamp,
  readTrue,
  textUpTo,
} from "../field.ts";
import { readComputerName } from "../records/facts.ts";
import { whatBytesMax } from "../records/origin.ts";
import { readUnreached } from "../unreached.ts";

/** More lines than the report about a forgotten computer has. */
const linesMax = 10_000;

const readFile = textUpTo(inlineBytesMax);
const readNames = listOf(readComputerName, computersMax);

export const readDisclosures = listOf(
  objectOf(
    {
      id: readLabel,
      computer: readComputerName,
      way: oneOf(["made", "used", "change"]),
      at: readDate,
      secretMark: readLabel,
    },
    { isUnsent: readTrue },
  ),
  disclosuresMax,
);

export const readSecretNotes = objectOf({
  uses: listOf(objectOf({ client: readLabel, program: readLabel, at: readDate, secretMark: readLabel }), secretUsesMax),
  begunAt: readDate,
  upgradedAt: readDate,
  handedOver: listOf(objectOf({ id: readId, incarnation: readCount }), membersMax),
});

const readAccessRow = objectOf(
  { kind: oneOf(accessKinds), name: readError, detail: readError, end: readError },
  { madeBy: readError, madeAt: readDate, usedAt: readDate, endsAt: readDate, isOwn: readTrue },
);

const actReaders: Readonly<Record<ComputerAct["act"], Reader<ComputerAct>>> = {
  list: objectOf({ act: oneOf(["list"]) }),
  access: objectOf({ act: oneOf(["access"]), skip: readCount }, { withPreviews: readTrue }),
  forget: objectOf({ act: oneOf(["forget"]), name: textUpTo(nameBytesMax) }),
  done: objectOf({ act: oneOf(["done"]), what: textUpTo(whatBytesMax) }),
  invite: objectOf({ act: oneOf(["invite"]), validMs: readCount }),
  login: objectOf({ act: oneOf(["login"]) }),
  key: objectOf({ act: oneOf(["key"]), name: readLabel, file: readFile, replaces: emptyOr(readStamp) }),
  seal: objectOf({ act: oneOf(["seal"]), folder: textUpTo(nameBytesMax), file: readFile }),
  reseal: objectOf({ act: oneOf(["reseal"]) }),
  disclosures: objectOf({ act: oneOf(["disclosures"]), disclosures: readDisclosures }, { notes: readSecretNotes }),
};

const readAct = objectOf({
  act: oneOf(["list", "access", "forget", "done", "invite", "login", "key", "seal", "reseal", "disclosures"]),
});

export const readComputerRequest: Reader<ComputerRequest> = (value, at) => ({
  type: "COMPUTER",
  ...actReaders[readAct(value, at).act](value, at),
});

export const readComputerAnswer: Reader<ComputerAnswer> = objectOf(
  { type: oneOf(["COMPUTER"]), status: oneOf([200]) },
  {
    text: readFile,
    computers: listOf(objectOf({ name: readComputerName, joinedAt: readDate, usedAt: readDate }), computersMax),
    ownNames: readNames,
    access: objectOf({ rows: listOf(readAccessRow, accessRowsMax), limits: listOf(readError, linesMax) }),
    forgotten: objectOf({
      names: readNames,
      verdict: oneOf(["enough", "change", "unknown"]),
      sameMachine: readNames,
      lines: listOf(readError, linesMax),
    }),
    unreached: readUnreached,
    disclosures: readDisclosures,
    keptFrom: readDate,
    notifies: readBoolean,
    notes: readSecretNotes,
  },
);
