/**
 * The problems of a server that lacks files of a member which is gone. Until the owner dismisses them, that server
 * refuses the lists of programs that would have such a file (`lib/web/partial_lists.ts`).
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

const refusesContent = "Until they arrive, these files get 503, and so do the lists of their folders over S3, " +
  "WebDAV and restic. Mirrors send them again only after you dismiss this problem. Their older versions then " +
  "become current again, and programs that sync from the ring will replace or delete their copies.";

const fromBackup = "restore them from a backup, and dismiss this problem if it remains: `ring restore / --from " +
  "BACKUP`";

/** The problem of a server that may lack only files of forgotten members. */
export function findForgottenFiles({ completeness, condition, isPartial }: StatusAnswer): Found {
  const { uncompared = [], lacking = 0 } = completeness ?? {};
  const named = isPartial ? undefined : condition?.lacking;
  const risk = "No server of the ring has them, unless one that was off at that time had a copy.";
  return {
    ...identityOfForgotten(uncompared),
    title: `About ${countText(named?.count || lacking, "file")} existed only on a server that you have forgotten`,
    risk: isPartial ? `${risk} ${refusesLists}` : named ? `${risk} ${refusesContent}` : risk,
    ...(named && { folders: named.folders }),
    steps: [`Start that server again, or ${fromBackup}`],
  };
}

/** The problems of a server that lacks the files of members that are gone. */
export function findPartialLists(status: StatusAnswer, servers: readonly SeenServer[]): Found[] {
  const { onlyAt = [] } = status.completeness ?? {};
  const named = status.isPartial ? undefined : status.condition?.lacking;
  return onlyAt.map((holder) => {
    const member = servers.find(({ member }) => member.id === holder.id)?.member;
    const name = member === undefined ? "a forgotten server" : nameOf(member);
    const files = named?.count && onlyAt.length === 1
      ? countText(named.count, "file")
      : `about ${countText(holder.files, "file")}`;
    return {
      ...identityOfPartial(holder),
      title: `${named ? "The ring lacks" : "The lists of the ring lack"} ${files} of ${name}`,
      risk: named ? refusesContent : refusesLists,
      ...(named && { folders: named.folders }),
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
