/**
 * The truth for the model of the status (`status_model.ts`) in a history without `troubles/`: it ends each step at
 * rest.
 */
import type { ProblemKind } from "../../lib/protocol/health.ts";
import { isBackupLate } from "./backup_reports.ts";
import type { Model } from "./model.ts";
import { mountedFolder, site } from "./names.ts";
import type { Setup } from "./script.ts";
import type { Ring } from "./servers.ts";
import { findAway, type Trouble, type Truth } from "./status_model.ts";
import type { View } from "./view.ts";

/** The state after a step. `views` has the view of each running server, by its name. */
export function truthAfter(
  { setup, ring, model, views }: { setup: Setup; ring: Ring; model: Model; views: ReadonlyMap<string, View> },
): Truth {
  const files = [...model.files.values()].filter(({ name }) => !name.startsWith(mountedFolder));
  const lacking = new Map(ring.live.map((server) => {
    const { stored } = views.get(server.name) ?? {};
    const lacked = files.filter(({ name, stamp }) =>
      stored?.every((one) => one.name !== name || one.stamp !== stamp || !one.hasBody)
    );
    return [server, lacked.map(({ name }) => name)];
  }));
  const troubles: Trouble[] = findAway(ring);
  const mayHave = (text: string, ...kinds: ProblemKind[]) => troubles.push({ text, kinds, isSure: false });
  if (setup.hasLittleRoom) mayHave("the ring has little room", "full", "room", "dropped");
  if (setup.mirrors) mayHave("a mirror is stuck", "mirror");
  else if (hasAbsentMirror(model)) mayHave("a mirror has not connected", "mirror");
  if (setup.hasDomain && (model.privacy.hides(site.folder) || model.rules.closed.has(site.folder))) {
    troubles.push({ text: "the folder of the domain is private", kinds: ["domain"], isSure: true });
  }
  const isLate = isBackupLate(model);
  // A full ring cannot store a report.
  if (isLate === undefined || (setup.hasLittleRoom && isLate)) mayHave("a backup is late, or has failed", "backup");
  else if (isLate) troubles.push({ text: "the backup is late", kinds: ["backup"], isSure: true });
  return { troubles, lacking, mayForget: setup.hasLittleRoom === true };
}

/**
 * Whether a mirror has run two weeks ago, or before a change of the secret. It may have ended before its first report.
 */
function hasAbsentMirror({ steps }: Model): boolean {
  const past = [...steps.values()];
  const first = past.findIndex((step) => step.do === "mirror" || step.do === "privateMirror");
  const { time } = past[first] ?? {};
  if (time === undefined) return false;
  return Date.now() - time > 14 * 86_400_000 || past.slice(first).some((step) => step.do === "changeSecret");
}
