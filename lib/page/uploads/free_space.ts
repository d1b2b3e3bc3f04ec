/** Purges protected last copies, after they have left no space for an upload. */
import type { Replies } from "../../protocol/http_replies.ts";
import { sizeText } from "../../runtime/counts.ts";
import { type Answer, beginCommand, call } from "../command.ts";
import { ask } from "../controls/question.ts";

/** The deleted files of a place, or its older versions. */
export type ProtectedPlace = NonNullable<Replies["protected.json"]["largest"]>;

/** Asks, and purges. Returns `undefined` if the user declines. */
export async function freeSpace(
  { place, bytes, areDeleted, upTo }: ProtectedPlace,
): Promise<{ isDone: true } | { error: string } | undefined> {
  const title = `Delete the ${areDeleted ? "deleted files" : "older versions"} of ${place} for good?`;
  const text = `This frees at least ${sizeText(bytes)}, and cannot be undone. Current files stay.`;
  if (await ask({ title, text, confirm: "Delete for good" }) === undefined) return undefined;
  const { headers } = beginCommand(`purge ${place} ${areDeleted ? "--deleted" : "--older"}`);
  for (let after: string | undefined = ""; after !== undefined;) {
    const query: Record<string, string> = { name: place, after, "up-to": upTo, ...(!areDeleted && { older: "" }) };
    const answer: Answer<"empty"> = await call("empty", query, { headers });
    if ("error" in answer) return answer;
    after = answer.json.next;
  }
  return { isDone: true };
}
