/** Tells the page what a change would do, so that it asks its question only if the answer matters. */
import { listAll, unlisted } from "../../files/access/newest_records.ts";
import type { FileChange } from "../../files/change.ts";
import type { VerdictCounts } from "../../protocol/http_replies.ts";
import { isOwnFile, isWithin, nameError } from "../../protocol/records/name.ts";
import { emptySha256 } from "../../ring/file_record.ts";
import type { Verdict } from "../../ring/request.ts";
import { jsonReply, type Reply } from "../http/reply.ts";
import type { ActionContext } from "./actions.ts";

/** Counts the files of a verdict. */
export function countsOf({ refusal, opened, closed, otherPasswords, gains }: Verdict): VerdictCounts {
  return { refusal, opened: opened?.count, closed: closed?.count, otherPasswords: otherPasswords?.count, gains };
}

/** Judges the deletion of the file or folder `from`; with `to`, its move; with `copy` as well, its copy. */
export async function judgeTransfer({ backend, query }: ActionContext): Promise<Reply> {
  const [from, to] = [query.get("from") ?? "", query.get("to")?.normalize()];
  const isFolder = from.endsWith("/");
  const isValid = (name: string) =>
    name.endsWith("/") === isFolder && nameError(name.replace(/\/$/, "")) === undefined && !isOwnFile(name);
  if (!isValid(from) || !isValid(to ?? from)) {
    return { status: 400, detail: "Name two files, or two folders with slashes at their ends: from=a/&to=b/" };
  }
  const sources = await listAll(backend, { prefix: from }, ({ name }) => isWithin(name, from));
  if (sources === undefined) return { status: unlisted.status, detail: unlisted.error ?? "" };
  const files = sources.flatMap((source): FileChange[] => {
    // A file in a bucket has no hash.
    const { name, size, sha256 = emptySha256 } = source;
    const copies = to === undefined ? [] : [{ name: to + name.slice(from.length), size, sha256, source }];
    return query.has("copy") ? copies : [...copies, { name }];
  });
  return jsonReply<"judge">(countsOf(await backend.judge(files)));
}
