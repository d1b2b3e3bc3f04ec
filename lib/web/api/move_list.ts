/** The list of moves in the body of a request, with which the web UI moves or judges many files at once. */
import type { Problem } from "../../files/problem.ts";
import { listOf, objectOf, textThat } from "../../protocol/field.ts";
import { isInternalFile, nameError, toName } from "../../protocol/records/name.ts";
import { ProtocolError } from "../../protocol/wire/protocol_error.ts";
import { readText, type WebRequest } from "../http/request.ts";

/** The most files in a list, and the most bytes. */
const filesMax = 1000;
const bodyBytesMax = 1024 * 1024;

/** The name of a file, and its new name. */
export interface FileMove {
  readonly from: string;
  readonly to: string;
}

const readFileName = textThat(
  (name) => name.isWellFormed() && nameError(name) === undefined && !isInternalFile(name),
  "the name of a file",
);
const readMoves = listOf(objectOf({ from: readFileName, to: readFileName }, {}), filesMax);

/** Returns the moves, with names in the form in which they are stored, or why the body is invalid. */
export async function readMoveList(request: WebRequest): Promise<readonly FileMove[] | Problem> {
  try {
    const moves = readMoves(JSON.parse(await readText(request, bodyBytesMax)), "moves");
    return moves.map(({ from, to }) => ({ from: toName(from), to: toName(to) }));
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof ProtocolError)) throw error;
    return {
      status: 400,
      detail: `The body must be a list such as [{"from":"a.jpg","to":"b/a.jpg"}]: ${error.message}`,
    };
  }
}
