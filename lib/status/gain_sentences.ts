/** The sentences about the links and keys that gain files. Commands, mirrors and the page show them. */
import { countText, numberText } from "../runtime/counts.ts";
import { groupBy } from "../runtime/group_by.ts";
import { namesText, quoteText } from "../protocol/records/name.ts";
import type { Gain } from "../protocol/requests.ts";

/** One sentence for all that gain the same files, without a full stop. Adds up the gains of several verdicts. */
export function describeGains(gains: readonly Gain[] = [], { isDone = false } = {}): readonly string[] {
  const sums = Array.from(groupBy(gains, ({ name, isLink }) => `${isLink} ${name}`), ([, parts]) => parts.reduce(add));
  return Array.from(groupBy(sums, ({ name: _, ...files }) => JSON.stringify(files)), ([, same]) => {
    const { name, isLink, count, names, deletedBefore: old } = same.reduce((first) => first);
    const list = `${same.length > 1 ? "s" : ""} ${same.map(({ name = "" }) => quoteText(name)).join(", ")}`;
    const who = name === undefined ? "Guests" : isLink ? `The guests of the link${list}` : `The key${list}`;
    const part = old
      ? `, ${old < count ? `${numberText(old)} of them ` : ""}deleted or replaced before their link was made`
      : "";
    const files = countText(count, "file") + part + namesText(names, count);
    return `${who} ${isDone ? "can now" : "could then"} read ${files}`;
  });
}

function add(a: Gain, b: Gain): Gain {
  return { ...a, count: a.count + b.count, deletedBefore: (a.deletedBefore ?? 0) + (b.deletedBefore ?? 0) };
}
