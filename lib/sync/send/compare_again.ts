/**
 * Keeps a command from overwriting what others change while it plans: the ring refuses its steps, and it plans again.
 */
import { ChangedError } from "../../client/ring_error.ts";
import { optional } from "../../protocol/field.ts";
import type { Deploy, StatusAnswer } from "../../protocol/requests.ts";
import { deployPathsMax } from "../../protocol/wire/file_messages.ts";
import { commonName } from "../ring_paths.ts";
import type { Report } from "../report.ts";
import { namesText } from "../../protocol/records/name.ts";

/** How often a command compares files at most, while others change them or deploy their folder at the same time. */
const comparisonsMax = 10;

/**
 * Calls `change`, which looks at files and then changes them. If somebody else has changed them meanwhile, or deployed
 * their folder, calls it again.
 */
export async function compareAndChange<Result>(report: Report, change: () => Promise<Result>): Promise<Result> {
  for (let comparisons = 1;; comparisons++) {
    try {
      return await change();
    } catch (error) {
      if (!(error instanceof ChangedError) || comparisons === comparisonsMax) throw error;
      const names = namesText(error.changed);
      report.warn(`Somebody else has changed files in the meantime${names}: comparing again`);
    }
  }
}

/**
 * Describes a change of whole folders as a deploy, so that the ring refuses the change if somebody else has deployed
 * these folders since `status`. Get the status before you list the folders, and from the same server. Returns
 * `undefined` if `names` has no folder.
 */
export function deployOf({ deployed }: StatusAnswer, names: readonly string[]): Deploy | undefined {
  if (!names.some((name) => name.endsWith("/"))) return undefined;
  const places = names.map((name) => name === "/" ? "" : name);
  // A move from `a/` to `b/` changes only these two, although their common folder is the whole ring.
  const hasPaths = places.length > 1 && places.length <= deployPathsMax;
  return { folder: commonName(places), ...optional("since", deployed), ...(hasPaths && { places }) };
}
