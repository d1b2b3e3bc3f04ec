/** Decodes the parts of a STATUS about health (`lib/ring/health_answer.ts`). */
import { nameBytesMax } from "../../ring/file_record.ts";
import {
  type Condition,
  domainsMax,
  droppedFoldersMax,
  flagsMax,
  type Health,
  lostNamesMax,
  problemsMax,
  sentEntriesMax,
  webhookStates,
} from "../../ring/health_answer.ts";
import { membersMax } from "../../ring/membership/member.ts";
import {
  listOf,
  objectOf,
  oneOf,
  readBoolean,
  readCount,
  readDate,
  type Reader,
  readId,
  readTrue,
  textUpTo,
} from "../field.ts";

/** The most steps of a problem. */
const stepsMax = 16;

/** A sentence may have the names of many domains, or the answer of an authority. */
const readSentence = textUpTo(64 * 1024);
const readFlags = listOf(readSentence, flagsMax);
const readNames = listOf(textUpTo(4 * nameBytesMax), 4 * lostNamesMax);

/** A server has at most one problem for each of its host names. */
const certificatesMax = 100;
const readCertificate = objectOf({ hosts: readSentence }, { until: readDate, failure: readSentence });

const namedFiles = { since: readDate, lastAt: readDate, count: readCount, names: readNames };
const folderCount = { name: textUpTo(nameBytesMax), count: readCount };

/** Reads the files that a server has dropped. */
export const readDroppedFiles = objectOf(namedFiles, {
  overwritten: readCount,
  folders: listOf(objectOf({ ...folderCount, dayAt: readDate, inDay: readCount, usual: readCount }), droppedFoldersMax),
  newsAt: readDate,
  isAccepted: readTrue,
});

/** Reads a problem that was sent. */
export const readSent = objectOf({ kind: readSentence, at: readDate }, {
  server: readSentence,
  id: readSentence,
  size: readCount,
  incarnation: readCount,
  isSiteDown: readTrue,
});

/** Reads the last message about each problem. */
export const readSentLog = listOf(
  objectOf({ number: readCount, key: readSentence }, { sent: readSent }),
  sentEntriesMax,
);

export const readCondition: Reader<Condition> = objectOf(
  {
    since: objectOf({}, {
      behind: readDate,
      full: readDate,
      unserved: readDate,
      clock: readDate,
      copies: readDate,
      certificate: readDate,
      port: readDate,
      webhook: readDate,
    }),
  },
  {
    progress: objectOf({ files: readCount, ms: readCount }),
    isRepairing: readTrue,
    lost: objectOf(namedFiles),
    dropped: readDroppedFiles,
    unserved: objectOf({ count: readCount, names: readNames }),
    hasUnsavedRecords: readTrue,
    siteReserveBytes: readCount,
    protectedBytes: readCount,
    rebuiltAt: readDate,
    clock: objectOf({ seconds: readCount, side: oneOf(["ahead of", "behind"]) }),
    minCopies: readCount,
    certificate: readCertificate,
    moreCertificates: listOf(readCertificate, certificatesMax),
    missingDomains: listOf(
      objectOf({ name: readSentence, folder: readSentence, isRefused: readBoolean, since: readDate }),
      domainsMax,
    ),
    authorityConflict: objectOf({
      names: listOf(readSentence, domainsMax),
      servers: listOf(objectOf({ id: readId, host: readSentence }), membersMax),
    }),
    port: objectOf({ usual: readCount, used: readCount }),
    webhook: objectOf({ state: oneOf(webhookStates) }, {
      failure: readSentence,
      test: objectOf({}, { failure: readSentence }),
    }),
    alarms: objectOf({ log: readSentLog, seen: listOf(readSentence, problemsMax), isSending: readBoolean }),
    site: objectOf({ web: readSentence }, { siteUrl: readSentence }),
    siteLooks: listOf(
      objectOf({ server: readId, port: readCount, dismissals: readCount, isOpen: readBoolean }, {
        closedSince: readDate,
      }),
      membersMax,
    ),
    neverReached: listOf(objectOf({ server: readId, port: readCount }), membersMax),
    failingMounts: objectOf({ since: readDate, count: readCount, names: readNames }),
    flags: readFlags,
    missingFlags: listOf(objectOf({ name: readSentence, since: readDate }), flagsMax),
    room: objectOf({ freeBytes: readCount, bytesInAll: readCount }),
  },
);

const readProblem = objectOf(
  {
    key: readSentence,
    kind: readSentence,
    since: readDate,
    title: readSentence,
    risk: readSentence,
    steps: listOf(readSentence, stepsMax),
  },
  { server: readId, names: readNames, folders: listOf(objectOf(folderCount), droppedFoldersMax), id: readSentence },
);

export const readHealth: Reader<Health> = objectOf(
  {
    problems: listOf(readProblem, problemsMax),
    dismissed: readCount,
    servers: listOf(
      objectOf({ id: readId, name: readSentence, has: oneOf(["everything", "part", "unknown"]), text: readSentence }, {
        freeBytes: readCount,
        flags: readFlags,
        refusesComputers: readTrue,
        unreachedPort: readCount,
        domains: listOf(objectOf({ url: readSentence, folder: readSentence }), domainsMax),
      }),
      membersMax,
    ),
  },
  { copies: readCount },
);
