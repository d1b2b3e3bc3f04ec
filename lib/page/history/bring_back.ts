/** Restores one version of a file. */
import type { Version } from "../../protocol/http_replies.ts";
import { beginCommand, call, changeBack, type Done } from "../command.ts";
import { ask } from "../controls/question.ts";
import { describeReaders } from "./undoing.ts";
import { momentOf } from "./versions.ts";

/** Asks first if the version would get further readers, as after a move. Returns nothing if the user declines. */
export async function bringBack(
  name: string,
  version: Pick<Version, "written" | "stamp" | "name">,
): Promise<Done | undefined> {
  const query = { name, stamp: version.stamp, ...(version.name && { earlier: version.name }) };
  const plan = await changeBack("restore", { ...query, "dry-run": "" }, { what: `restore ${name}` });
  if ("error" in plan) return { text: `Not brought back: ${plan.error}` };
  if (plan.done.opened || plan.done.gains?.length) {
    const text = `${
      [...version.name ? [`Its name was ${version.name}`] : [], ...describeReaders(plan.done)].join(". ")
    }.`;
    if (await ask({ title: "Bring this version back?", text, confirm: "Bring back" }) === undefined) return undefined;
  }
  const { id, headers } = beginCommand(`restore ${name}`);
  const answer = await call("restore", query, { headers });
  if ("error" in answer) return { text: `Not brought back: ${answer.error}` };
  const passwords = answer.json.otherPasswords ? ". Its older passwords work again" : "";
  return { text: `The version of ${momentOf(version)} is back${passwords}`, command: id };
}
