/**
 * The log of messages. `--verbose` shows those that explain the ring: INSERT, CHECK, clients' requests for a file, and
 * the FORWARD that carries a request round. A second `--verbose` shows all messages.
 */
import { decodeList } from "../../protocol/change_list.ts";
import { originOf } from "../../protocol/records/origin.ts";
import type { Incoming } from "../../protocol/wire/messages.ts";
import { ProtocolError } from "../../protocol/wire/protocol_error.ts";
import {
  changeName,
  type FileRecord,
  internalFolder,
  isCarried,
  isChangeList,
  unpackBodies,
} from "../../ring/file_record.ts";
import type { MemberMessage } from "../../ring/message.ts";
import { logger, verbosity } from "../../runtime/log.ts";

/** The most files that a line names. */
const namedFilesMax = 8;

const log = logger("message");

type Message = Incoming | MemberMessage;

/** Logs a message, such as `sent FORWARD PUT "index.html" to 127.0.1.1:4044`. */
export function logMessage(message: Message, { verb, peer }: { verb: "sent" | "received"; peer: () => string }): void {
  if (verbosity() === 0 || (verbosity() === 1 && !isBasic(message))) return;
  log.debug(`${verb} ${describeMessage(message)} ${verb === "sent" ? "to" : "from"} ${peer()}`);
}

function isBasic(message: Message): boolean {
  const isOfClient = (name: string) => !name.startsWith(internalFolder);
  switch (message.type) {
    case "INSERT":
    case "CHECK":
      return true;
    case "GET":
    case "PUT":
    case "DELETE":
      return isOfClient(message.item);
    case "FORWARD": {
      const { errand } = message;
      if (errand.type === "FIND") return isOfClient(errand.item);
      return errand.type === "WRITE" &&
        errand.records.some((record) =>
          isOfClient(record.name) || record.name === changeName || (isChangeList(record) && isCarried(record))
        );
    }
    default:
      return false;
  }
}

function describeMessage(message: Message): string {
  if ("item" in message) return `${message.type} ${JSON.stringify(message.item)}`;
  if (message.type === "REPORT") return `REPORT ${message.deed}`;
  if (message.type !== "FORWARD") return message.type;
  const { errand } = message;
  if (errand.type === "FIND") return `FORWARD GET ${JSON.stringify(errand.item)}`;
  if (errand.type !== "WRITE") return `FORWARD ${errand.type}`;
  const writes = unpackBodies(errand.records, "body" in message ? message.body : undefined);
  return `FORWARD ${writes.map(describeWrite).join(", ")}`;
}

/** A change of many files is two writes: its list, which names the files, and its commit, which names the command. */
function describeWrite({ record, body }: { readonly record: FileRecord; readonly body?: Uint8Array }): string {
  const describe = (name: string, isDeleted = false) => `${isDeleted ? "DELETE" : "PUT"} ${JSON.stringify(name)}`;
  if (record.name === changeName) return `the commit of ${JSON.stringify(originOf(record).what ?? "these files")}`;
  if (!isChangeList(record)) return describe(record.name, record.deleted);
  const files = filesIn(body).filter(({ name }) => !name.startsWith(internalFolder));
  if (files.length === 0) return "the list of a change";
  const named = files.slice(0, namedFilesMax).map(({ name, sha256 }) => describe(name, sha256 === undefined));
  return named.join(", ") + (files.length > named.length ? ` and ${files.length - named.length} more` : "");
}

function filesIn(list: Uint8Array | undefined) {
  try {
    return list === undefined ? [] : [...decodeList(list)];
  } catch (error) {
    // The store reports a list that is not valid.
    if (error instanceof ProtocolError) return [];
    throw error;
  }
}
