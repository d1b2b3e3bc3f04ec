/** Tells the page what a change would do, so that it asks its question only if the answer matters. */
import type { FileChange } from "../../files/backend.ts";
import type { Problem } from "../../files/problem.ts";
import { walk } from "../../files/walk.ts";
import { pickCode } from "../../protocol/codes.ts";
import type { VerdictCounts } from "../../protocol/http_replies.ts";
import { isInternalFile, isWithin, nameError, toName } from "../../protocol/records/name.ts";
import type { Verdict } from "../../protocol/requests.ts";
import { emptySha256, pageRecordsMax } from "../../ring/file_record.ts";
import { readMoveList } from "./move_list.ts";
import { jsonReply, type Reply } from "../http/reply.ts";
import type { ActionContext } from "./actions.ts";

/** Counts the files of a verdict. */
export function countsOf({ refusal, opened, closed, otherPasswords, gains, ...rest }: Verdict): VerdictCounts {
  const counts = { opened: opened?.count, closed: closed?.count, otherPasswords: otherPasswords?.count };
  return { refusal, ...pickCode(rest), ...counts, gains };
}

/**
 * Judges the deletion of the file or folder `from`; with `to`, its move; with `copy` as well, its copy. Without `from`,
 * judges the list of moves in the body.
 */
export async function judgeTransfer({ backend, query, request }: ActionContext): Promise<Reply> {
  const transfers = query.has("from") ? readTransfer(query) : await readMoveList(request);
  if ("detail" in transfers) return transfers;
  const files: FileChange[] = [];
  for (const { from, to } of transfers) {
    for await (const source of walk(backend, { prefix: from, limit: pageRecordsMax })) {
      if (!isWithin(source.name, from)) continue;
      // A file in a bucket has no hash.
      const { name, size, sha256 = emptySha256 } = source;
      if (to !== undefined) files.push({ name: to + name.slice(from.length), size, sha256, source });
      if (!query.has("copy")) files.push({ name });
    }
  }
  return jsonReply<"judge">(countsOf(await backend.judge(files)));
}

function readTransfer(query: URLSearchParams): readonly { from: string; to: string | undefined }[] | Problem {
  const [from, to] = [query.get("from") ?? "", query.has("to") ? toName(query.get("to") ?? "") : undefined];
  const isFolder = from.endsWith("/");
  const isValid = (name: string) =>
    name.endsWith("/") === isFolder && nameError(name.replace(/\/$/, "")) === undefined && !isInternalFile(name);
  return isValid(from) && isValid(to ?? from)
    ? [{ from, to }]
    : { status: 400, detail: "Name two files, or two folders with slashes at their ends: from=a/&to=b/" };
}
