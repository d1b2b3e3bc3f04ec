/** Sentences: describes changes of the list of servers. */
import { isLive, type Member, shortNames, stateOf } from "../../status/members.ts";

type Sentence = { text: string; tone: "good" | "bad" | "plain" };

/** Describes the differences between two lists. */
export function describeChange(members: readonly Member[], previous: readonly Member[]): Sentence[] {
  const before = new Map(previous.map((member) => [member.id, member]));
  const names = shortNames(members);
  return members.flatMap((member) => {
    const [name = "", last, next] = [member, neighbour(members, member.id, -1), neighbour(members, member.id, 1)]
      .map((one) => one && names.get(one.id));
    return describeMember(member, before.get(member.id), { name, last, next }) ?? [];
  });
}

/** `last` and `next` are the names of its live neighbours, if it has any. */
function describeMember(
  member: Member,
  before: Member | undefined,
  { name, last, next }: { name: string; last: string | undefined; next: string | undefined },
): Sentence | undefined {
  if (before === undefined) {
    const place = last === undefined ? "" : ` after ${last}`;
    const text = `${name} joined the ring${place}, and fetches every file.`;
    return isLive(member) ? { text, tone: "good" } : undefined;
  }
  const state = stateOf(member);
  if (stateOf(before) === state) return undefined;
  const closing = last === undefined
    ? "."
    : last === next
    ? `; ${last} is alone now.`
    : `; ${last} now checks ${next}.`;
  switch (state) {
    case "full":
      return { text: `${name} is full: it accepts no files until it has disk space.`, tone: "bad" };
    case "suspect":
      return { text: `${name} does not answer. The others ask it again.`, tone: "bad" };
    case "dead":
      return { text: `${name} stopped answering${closing}`, tone: "bad" };
    case "left":
      return { text: `${name} left the ring${closing}`, tone: "plain" };
    case "joining": {
      const news = stateOf(before) === "full" ? "has disk space again" : "is back";
      return { text: `${name} ${news}, and fetches what it has missed.`, tone: "good" };
    }
    case "alive":
      return { text: describeRecovery(name, stateOf(before)), tone: "good" };
  }
}

function describeRecovery(name: string, before: ReturnType<typeof stateOf>): string {
  if (before === "full") return `${name} has disk space again, and every file.`;
  if (before === "joining") return `${name} has every file now.`;
  return before === "suspect" ? `${name} answers again.` : `${name} is back.`;
}

/**
 * The live member that comes next on the circle, or before: `undefined` if there is no other.
 *
 * @param members in the order of the circle
 * @param id one of theirs
 */
export function neighbour(members: readonly Member[], id: string, direction: 1 | -1): Member | undefined {
  const count = members.length;
  const start = members.findIndex((member) => member.id === id);
  for (let step = 1; step < count; step++) {
    const candidate = members[(start + direction * step + count * step) % count];
    if (candidate !== undefined && isLive(candidate)) return candidate;
  }
  return undefined;
}
