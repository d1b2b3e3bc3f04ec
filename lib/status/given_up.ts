/**
 * Giving up the missing files of a member. Only `ring forget` does that. It stores its decision among the dismissals,
 * under IDs that no problem has, so `ring status --dismiss` gives nothing up.
 */
import type { Member, MemberId } from "../ring/membership/member.ts";
import type { CompletenessReport, GoneHolder } from "../ring/repair/completeness.ts";
import { hashOf } from "./found_problem.ts";

/** The facts of a server about the members whose files it lacks. */
type Lacks = Pick<CompletenessReport, "uncompared" | "onlyAt">;

/** The member list of a server, with or without the forgotten members, and the ring's dismissals. */
interface Decisions {
  readonly members: readonly Pick<Member, "id" | "status">[];
  readonly isDismissed: (id: string) => boolean;
}

/** The ID under which `ring forget` notes that the files of a member are given up. If possible, it holds for one absence. */
export function idForGivingUp(id: MemberId, { onlyAt = [] }: Lacks): string {
  const holder = onlyAt.find((holder) => holder.id === id);
  return holder === undefined ? idOfForgotten([id]) : idOfAbsence(holder);
}

/** Whether the files of all members in `onlyAt` are given up. */
export function areAllGivenUp(lacks: Lacks, decisions: Decisions): boolean {
  const givenUp = findGivenUp(lacks, decisions);
  return (lacks.onlyAt ?? []).every(({ id }) => givenUp.includes(id));
}

/** The members whose files a server lacks, and the owner has given up. */
export function findGivenUp(lacks: Lacks, { members, isDismissed }: Decisions): MemberId[] {
  const holders = (lacks.onlyAt ?? []).filter((holder) => isDismissed(idOfAbsence(holder))).map(({ id }) => id);
  const forgotten = findForgotten(lacks, members);
  // Release 1.4.0 gave up all forgotten members with one record. More members may have been forgotten since.
  const groups = [...forgotten.map((id) => [id]), forgotten, forgotten.filter((id) => !holders.includes(id))];
  return [...holders, ...groups.filter((ids) => ids.length > 0 && isDismissed(idOfForgotten(ids))).flat()];
}

/** The forgotten members whose files a server lacks. */
export function findForgotten({ uncompared }: Lacks, members: Decisions["members"]): MemberId[] {
  return uncompared.filter((id) => !members.some((member) => member.id === id && member.status !== "forgotten"));
}

/** This record holds for one absence of the member. */
function idOfAbsence({ id, incarnation }: GoneHolder): string {
  return hashOf([`partial ${id}`, incarnation]);
}

function idOfForgotten(ids: readonly MemberId[]): string {
  return hashOf([`missing ${ids.toSorted().join(" ")}`, ""]);
}
