/**
 * The advice of the command line, for each code that has some (`codes.ts`).
 *
 * The server appends it to the sentence. So curl, WebDAV, S3, the library and clients of 2.0.0 get it, too.
 */
import {
  type Arguments,
  type Code,
  type Coded,
  type Explained,
  findText,
  type KnownCode,
  type Texts,
} from "./codes.ts";
import { quoteFolder } from "./records/name.ts";

/** The price of a server that leaves with the only copies of files. */
export const deletionText = "If you then forget this server, programs that sync will delete their copies of them";

/** Each text begins with its punctuation. */
const advice = {
  unavailable: "; try again, or see `ring status`",
  serverDown: ({ id }) => `: start it, or run \`ring forget ${id}\` if it is gone for good`,
  gcBlocked: ({ id }) => `: start it again, or remove it with \`ring forget ${id}\``,
  unknownServer: ": `ring status` lists the servers",
  ambiguousServer: "; give the ID of one, from `ring status`",
  cannotJoin: ({ why, port }) =>
    ({
      full: ". Remove one that is gone with `ring forget`",
      self: ". Start the first server without --prev-port and --prev-ip",
      copy: ": start this server with an empty --data",
      loopback: "; start that server with --ip and another address",
      firewall: `: open TCP port ${port} in its firewall, or start it with --advertise and an address that others ` +
        "can reach",
    })[why],
  onlyCopies: ({ of, isFull }) =>
    of === "versions"
      ? ". To leave anyway, run ring leave --yes: the data folder still has them"
      : `${isFull ? "" : ". See ring status"}. To leave anyway, run ring leave --yes, and keep the data folder. ` +
        `The files are missing then. ${deletionText}`,
  noSpace: ({ limit }) =>
    limit === "ring"
      ? ": free some disk space, or raise --max-bytes or --max-files"
      : limit === "quota"
      ? ": delete files, or raise --max-bytes or --max-files"
      : "",
  protectedSpace: adviseOnProtection,
  missing: ". Start that server. If it is gone for good, `ring restore --lost` its files from a backup, and " +
    "`ring forget` it last",
  behind: ". If it is gone for good, see `ring status`",
  damaged: ": `ring verify` names the file. Restore or delete it, and try again",
  emptyFolder: ({ path }) => `: it has no files, and \`ring delete ${path}\` removes it`,
  losesPassword: ({ undo }) =>
    undo === undefined ? "" : `. If the last deploy has added this password, \`ring undo ${undo}\` takes it back`,
  unpublishedVersion: ": download it with `ring get --at`, or first make the folder private with `ring private`",
  programData: ": first make its folder private with `ring private`",
  publicBucket: ({ folder }) => `: first run \`ring private ${folder}\`, and give that folder no password`,
  fetchingVersions: ({ other }) => `: ${other === undefined ? "" : `ask ${other} with --ip, or `}try again later`,
  unknownCommand: "; `ring log` shows the IDs",
  unknownDeploy: ": `ring deploys` shows the IDs",
  logCut: ": bring back the files of an earlier time with `ring restore`",
  laterDeploy: ({ id }) =>
    `. First run \`ring undo ${id}\`; or choose a deploy in \`ring deploys\`, and run \`ring publish ID\``,
  deployedMeanwhile: ": see `ring log`",
  // A restore also reverts the work of others, and no key may run it.
  lostVersions: ({ id, folder, hasKey }) =>
    `. Ask another server with --ip, deploy the older build again, or ${hasKey ? "let the owner " : ""}restore ${
      folder === "" ? "the whole ring, also its private files" : "all files of the folder"
    } (try --dry-run first): ${restoreCommandOf({ id, folder })}`,
  lostDatabaseLog: ". `ring get` with --at downloads the database alone",
  beforeSite: "; `ring versions` shows older contents",
} satisfies Partial<Texts<Code>>;

/** The codes with advice. The web UI has its own for each. */
export type AdvisedCode = keyof typeof advice;

/** A reason with its code, and with the advice for that code. */
export function explain(reason: string, code: KnownCode): Explained {
  return withAdvice({ error: reason, ...code });
}

/** Adds the advice to an answer or a message of the core, which gives none. */
export function withAdvice<Refusal extends Coded & { readonly error?: string }>(refusal: Refusal): Refusal {
  const text = refusal.code && findText(advice, refusal);
  return text ? { ...refusal, error: refusal.error + text, summary: refusal.error } : refusal;
}

/** The command that restores the folder of a deploy as it was before, as far as the versions are kept. */
export function restoreCommandOf({ id, folder }: { readonly id: string; readonly folder: string }): string {
  return `ring restore ${folder === "" ? "/" : quoteFolder(folder)} --at ${id}`;
}

function adviseOnProtection({ by, hasQuota, folder = "" }: Arguments["protectedSpace"]): string {
  const enlarge = `give it more disk space (${hasQuota ? "--max-bytes, or a larger disk" : "a larger disk"})`;
  switch (by) {
    case "keepAtLeast":
      return ". If they were changed by mistake, see `ring log`, and run `ring undo`. " +
        `Otherwise ${enlarge}, wait until the protection ends, or shorten it`;
    case "lastCopy":
      return `: ${enlarge}`;
    case "recent":
      return `. Its owner can ${enlarge}, or see \`ring status\``;
    case "deleted":
    case "overwritten":
      return `. To free that space now, and lose them: \`ring purge ${quoteFolder(folder)} ${
        by === "deleted" ? "--deleted" : "--older"
      }\`. Or ${enlarge}`;
  }
}
