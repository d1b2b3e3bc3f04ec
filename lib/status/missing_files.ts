/**
 * The problems of a server that lacks files of a member which is gone. Until the owner dismisses them, that server
 * refuses the lists of programs (`lib/web/partial_lists.ts`).
 */
import type { StatusAnswer } from "../protocol/requests.ts";
import type { Member, MemberId } from "../ring/membership/member.ts";
import type { CompletenessReport, GoneHolder } from "../ring/repair/completeness.ts";
import { countText } from "../runtime/counts.ts";
import { type Found, type Identity, isAccepted } from "./found_problem.ts";
import type { SeenServer } from "./health.ts";
import { nameOf } from "./problem_words.ts";

const refusesLists = "Until the files arrive, or you dismiss this problem, lists and unknown names get 503 over S3, " +
  "WebDAV and restic. After a dismissal, programs that sync from the ring will delete their copies of these files.";

const fromBackup = "bring them back from a backup, and then dismiss this: `ring restore / --from BACKUP`";

/** The problem of a server that may lack only files of forgotten members. */
export function findForgottenFiles({ completeness, isPartial }: StatusAnswer): Found {
  const { uncompared = [], lacking = 0 } = completeness ?? {};
  const risk = "No server of the ring has them, unless one that was off at that time had a copy.";
  return {
    ...identityOfForgotten(uncompared),
    title: `About ${countText(lacking, "file")} never came from a server that is forgotten now`,
    risk: isPartial ? `${risk} ${refusesLists}` : risk,
    steps: [`Start that server again, or ${fromBackup}`],
  };
}

/** The problems of a server whose lists lack the files of members that are gone. */
export function findPartialLists({ completeness }: StatusAnswer, servers: readonly SeenServer[]): Found[] {
  return (completeness?.onlyAt ?? []).map((holder) => {
    const member = servers.find(({ member }) => member.id === holder.id)?.member;
    const name = member === undefined ? "a forgotten server" : nameOf(member);
    return {
      ...identityOfPartial(holder),
      title: `The lists of the ring lack about ${countText(holder.files, "file")} of ${name}`,
      risk: refusesLists,
      steps: [`Start that server again, or ${fromBackup}`],
    };
  });
}

/** Whether the owner has dismissed the problems about all members in `onlyAt`. */
export function isLackAccepted(
  { onlyAt = [], uncompared }: CompletenessReport,
  { members, isDismissed }: { readonly members: readonly Member[]; readonly isDismissed: (id: string) => boolean },
): boolean {
  const forgotten = uncompared.filter((id) => members.some((one) => one.id === id && one.status === "forgotten"));
  return onlyAt.every((holder) =>
    isAccepted(identityOfPartial(holder), isDismissed) ||
    (forgotten.includes(holder.id) && isAccepted(identityOfForgotten(forgotten), isDismissed))
  );
}

function identityOfForgotten(ids: readonly MemberId[]): Identity {
  return { kind: "missing", about: ids.toSorted().join(" "), mark: "" };
}

/** A dismissal holds for one absence of the member. */
function identityOfPartial({ id, incarnation }: GoneHolder): Identity {
  return { kind: "partial", about: id, mark: incarnation };
}
