/** The advice of the web UI: it names buttons where the command line names commands (`lib/protocol/advice.ts`). */
import type { AdvisedCode } from "../protocol/advice.ts";
import { type Code, type Coded, findText, type Texts } from "../protocol/codes.ts";
import { sizeText } from "../runtime/counts.ts";
import { formatMoment } from "../status/units.ts";

const seeServers = "Try again, or see Servers";
const makePrivate = "To make the folder private, open it and press Share";

/** Empty if no button helps. */
const advice: Texts<AdvisedCode> = {
  unavailable: seeServers,
  serverDown: "Start it. If it is gone for good, open it in Servers, and press Forget it",
  gcBlocked: "",
  unknownServer: seeServers,
  ambiguousServer: seeServers,
  cannotJoin: "",
  onlyCopies: ({ isFull }) => isFull === false ? seeServers : "",
  noSpace: ({ limit }) => limit === "ring" || limit === "quota" ? "Delete files, or give the servers more space" : "",
  protectedSpace: ({ by }) =>
    by === "keepAtLeast" ? "See History" : by === "deleted" ? "To free that space now, empty the Trash" : "See Servers",
  missing: "Start that server",
  behind: seeServers,
  damaged: "See Servers",
  emptyFolder: "It has no files: delete it first",
  losesPassword: ({ undo }) =>
    undo === undefined ? "" : "If the last deploy has added this password, undo it in History",
  unpublishedVersion: makePrivate,
  programData: makePrivate,
  publicBucket: makePrivate,
  fetchingVersions: "Try again later",
  unknownCommand: "See History",
  unknownDeploy: "",
  logCut: "Press Look back to bring back the files of an earlier time",
  laterDeploy: "First undo that in History, or press Make live in Deploys",
  deployedMeanwhile: "See History",
  lostVersions: "Deploy the older build again",
  lostDatabaseLog: "",
  beforeSite: "",
};

/** Replaces the reasons that have IDs or bytes, which the web UI does not show. */
const reasons: Partial<Texts<Code>> = {
  tooLarge: ({ bytes }) => `The file is larger than ${sizeText(Number(bytes))}`,
  unknownCommand: "The log has no such command",
  unknownDeploy: "There is no such deploy",
  logCut: ({ at }) => `The log is full, and has only the writes of this change since ${formatMoment(at)}`,
  laterDeploy: ({ kind, by, at }) =>
    `The later ${kind} (${by === undefined ? "" : `by ${by}, `}${formatMoment(at)}) has changed the site, and the ` +
    "undo would mix the two",
};

/**
 * A refusal in the words of the web UI. Without a known code, that is the server's `sentence`.
 *
 * @param isGuest whether the user lacks the tabs and buttons of the owner
 */
export function inPageWords(
  sentence: string,
  refusal: Coded,
  isGuest: boolean = globalThis.document?.body.classList.contains("guest"),
): string {
  const button = findText(advice, refusal);
  const reason = findText(reasons, refusal) ?? (button === undefined ? sentence : refusal.summary ?? sentence);
  return button && !isGuest ? `${reason}. ${button}` : reason;
}
