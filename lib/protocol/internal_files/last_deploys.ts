/** The format of the file that has the last deploy of each folder. */
import { nameBytesMax } from "../../ring/file_record.ts";
import { ignoring } from "../../runtime/errors.ts";
import { asName, emptyOr, listOf, objectOf, oneOf, readStamp, textUpTo } from "../field.ts";
import { ProtocolError } from "../wire/protocol_error.ts";

/** How many folders the file has at most. */
export const foldersMax = 200;

/** The last deploy of a folder. `since` is the stamp of the file that the deploy has replaced. */
export type LastDeploy = ReturnType<typeof readDeploy>;
const readDeploy = objectOf({ folder: asName(textUpTo(nameBytesMax)), since: emptyOr(readStamp) });

const readDeploys = objectOf({ version: oneOf([1]), deploys: listOf(readDeploy, foldersMax) });

/** The deploys in the text of the file, the last one first. A damaged file, or one of a later release, has none. */
export function decodeDeploys(text: string): readonly LastDeploy[] {
  return ignoring([SyntaxError, ProtocolError], () => readDeploys(JSON.parse(text), "the last deploys"))?.deploys ?? [];
}
