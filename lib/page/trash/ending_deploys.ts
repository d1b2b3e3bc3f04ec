/** Finds the deploys that cannot be made live after the trash is emptied, or after older versions are purged. */
import { describeEnding, findEnding } from "../../status/deploy_sentences.ts";
import type { Replies } from "../../protocol/http_replies.ts";
import { type Answer, call } from "../command.ts";
import { readJson } from "../read_json.ts";

/** Returns the text of a question, with a sentence about those deploys. `query` is that of the action `empty`. */
export async function withEndingDeploys(text: string, query: Record<string, string>): Promise<string> {
  const deploys: Replies["deploys.json"]["deploys"][number][] = [];
  for (let page = await readJson("deploys.json"); page !== undefined;) {
    for (const deploy of page.deploys) deploys.push(deploy);
    page = page.next === undefined ? undefined : await readJson("deploys.json", { before: page.next });
  }
  const ids = new Set<string>();
  for (let after: string | undefined = ""; after !== undefined && deploys.length > 0;) {
    const answer: Answer<"empty"> = await call("empty", { ...query, after, "dry-run": "" });
    if ("error" in answer) return `${text} It is not known which deploys need these files: ${answer.error}.`;
    for (const id of answer.json.deploys ?? []) ids.add(id);
    after = answer.json.next;
  }
  const sentence = describeEnding(findEnding(deploys, ids));
  return sentence === undefined ? text : `${text} ${sentence}.`;
}
