/**
 * The sentences of each problem (`health.ts`). They state only facts that a server has reported, and promise nothing:
 * no server can know whether another one will return. They name no file and no folder, as others may read a webhook.
 */
import { lostFilesMax, type watchedFlags } from "../protocol/health.ts";
import type { BackupTrouble, ListedBackup } from "../protocol/internal_files/backup_states.ts";
import type { ListedMirror } from "../protocol/internal_files/mirror_list.ts";
import type { Condition, DroppedEarly, DroppedFiles, Holding, Problem, WebhookState } from "../protocol/requests.ts";
import { localAddressOf } from "../ring/address.ts";
import { countText } from "../runtime/counts.ts";
import { nameMirror } from "./mirrors.ts";
import { explainBackup, explainErrors } from "./reasons.ts";
import { formatDuration, formatSize } from "./units.ts";

export type Words = Pick<Problem, "title" | "risk" | "steps">;

/** The most servers that a sentence names. */
const namesMax = 3;

/** Most outages end by themselves within so many milliseconds. Only a longer one gets the advice for rare causes. */
const shortOutageMs = 600_000;

/** The name of a server in a sentence. */
export function nameOf({ name, address }: { readonly name?: string | undefined; readonly address: string }): string {
  return name === undefined ? localAddressOf(address) : `${name} (${localAddressOf(address)})`;
}

/** A server that does not answer. `others` are those that do. */
export function gone(
  { name, id, hasLeft, isReplaced, distrust, others, goneMs }: {
    name: string;
    id: string;
    hasLeft: boolean;
    /** Whether another member has its address. */
    isReplaced: boolean;
    distrust: string | undefined;
    others: readonly Holding[];
    goneMs: number;
  },
): Words {
  const whole = others.filter(({ has }) => has === "everything");
  const states = others.slice(0, namesMax).map(({ name, text }) => `${name}: ${text.replace("unknown: ", "")}.`);
  const [only] = whole;
  const risk = only === undefined
    ? `Some files may be only on that server. ${states.join(" ")}`
    : whole.length === 1
    ? `${only.name} has every file, and is the only full copy.`
    : `${whole.length} other servers have every file.`;
  const forget = `\`ring forget ${id.slice(0, 8)}\``;
  const first = distrust !== undefined
    ? `A server answers at its address, but is not admitted: ${distrust}`
    : "Check that the machine is on and online, and start ring there: `sudo systemctl start ring`";
  const rareSteps = goneMs < shortOutageMs ? [] : [
    "If ring runs there, its log says why it does not get in: `journalctl -u ring`",
    "If it has missed a new secret or a new address, start it once with `--join` and a new invitation",
  ];
  return {
    title: `${name} ${hasLeft ? "was stopped" : "does not answer"}`,
    risk,
    steps: isReplaced
      ? [`A new server has its address. If its disk is only not mounted, mount it, and restart. Otherwise: ${forget}`]
      : [first, ...rareSteps, `If it is gone for good: ${forget}`],
  };
}

/** For example `has lost 30 files`. */
export function lostText(count: number): string {
  return `has lost ${count >= lostFilesMax ? "at least " : ""}${countText(count, "file")}`;
}

export function lost({ name, count, isAnyGone }: { name: string; count: number; isAnyGone: boolean }): Words {
  const them = count === 1 ? "it" : "them";
  return {
    title: `${name} ${lostText(count)}`,
    risk: `The content is damaged on its disk, and no server that answers has sent a copy. Nobody can read ${them}.`,
    steps: [
      ...(isAnyGone ? ["Start the servers that are off: they may have a copy"] : []),
      `Bring ${them} back from a backup: \`ring restore / --lost --from BACKUP\`. Or upload ${them} again`,
      "For all names: `ring verify`. To give one up, so that new servers do not wait for it: `ring delete NAME`",
    ],
  };
}

/** @param text as in a {@linkcode Holding} */
export function behind(name: string, text: string): Words {
  return {
    title: `${name} is ${text}`,
    risk: "Until it has them, some files have one copy less.",
    steps: [
      "Wait. If nothing changes, it may wait for a lost file: `ring verify` names those, and `ring delete` gives one up",
    ],
  };
}

export const different: Words = {
  title: "The servers do not have the same files yet",
  risk: "Until they do, some files are not on every server.",
  steps: ["Wait a minute. If it stays so: `ring verify`"],
};

export function older(name: string): Words {
  return {
    title: `It is unknown whether ${name} has every file`,
    risk: "A server of an older release does not report what it lacks or has lost.",
    steps: ["Upgrade each server: `ring upgrade`", "To check the files now: `ring verify`"],
  };
}

export function apart(name: string, others: readonly string[]): Words {
  const rest = others.length > namesMax ? ` and ${others.length - namesMax} more` : "";
  return {
    title: `${name} cannot reach ${others.slice(0, namesMax).join(", ")}${rest}`,
    risk: "New files may not arrive at every server.",
    steps: ["Check the network and the firewalls between them. The log has the reason: `journalctl -u ring`"],
  };
}

/** The advice for a server without space. It names no purge: the owner may be in the middle of a restore. */
function spaceSteps(protectedBytes: number): readonly string[] {
  const enlarge = "Free room on that disk, or let ring use more of it: `--max-bytes 80GB`";
  if (protectedBytes === 0) return [enlarge, "Or delete what nobody needs: new files then take its room"];
  return [
    `It protects ${formatSize(protectedBytes)} of deleted and overwritten files. If that surprises you: \`ring log\``,
    enlarge,
    "Or wait until their protection ends, or shorten it: `--keep-at-least 1d`",
  ];
}

export function full(
  { name, withSpace, all, protectedBytes, reserveBytes = 0, freeBytes = Infinity }: {
    name: string;
    withSpace: number;
    all: number;
    protectedBytes: number;
    reserveBytes?: number | undefined;
    freeBytes?: number | undefined;
  },
): Words {
  const risk = withSpace === 0
    ? "Nothing can be uploaded until there is room."
    : `New files are on ${countText(withSpace, "server")} instead of ${all} until there is room.`;
  const steps = [...spaceSteps(protectedBytes), "If it has reached its `--max-files`, raise that limit"];
  if (reserveBytes === 0) return { title: `${name} is full, and takes no new files`, risk, steps };
  const [left, whole] = [formatSize(Math.min(freeBytes, reserveBytes)), formatSize(reserveBytes)];
  const reserve = left === whole
    ? `It keeps ${whole} in reserve for deploys of the site.`
    : `Its reserve for deploys of the site has ${left} of ${whole} left.`;
  return {
    title: `${name} is full, and takes no copies of new private files`,
    risk: withSpace === 0 ? reserve : `${risk} ${reserve}`,
    steps: [...spaceSteps(protectedBytes), "Or let private files use the reserve: `--site-reserve 0`"],
  };
}

export function littleSpace(
  name: string,
  { freeBytes, protectedBytes }: { freeBytes: number; protectedBytes: number },
): Words {
  const displaced = protectedBytes === 0 ? " New files displace older versions and deleted files." : "";
  return {
    title: `${name} is almost full`,
    risk: `It has room for ${formatSize(freeBytes)} more.${displaced}`,
    steps: spaceSteps(protectedBytes),
  };
}

export function clock(name: string, { seconds, side }: NonNullable<Condition["clock"]>): Words {
  return {
    title: `The clock of ${name} is ${formatDuration(seconds * 1000)} ${side} the others`,
    risk: "That server refuses all uploads and deletions.",
    steps: ["Correct the clock that is wrong: `sudo timedatectl set-ntp true`"],
  };
}

export function tooFew(minCopies: number): Words {
  return {
    title: `Fewer than ${minCopies} servers are live`,
    risk: `Servers with --min-copies ${minCopies} refuse all uploads and deletions.`,
    steps: ["Start or add a server, or lower `--min-copies`"],
  };
}

export function rebuilt(name: string): Words {
  return {
    title: `The database of ${name} was damaged, and is rebuilt from what was left`,
    risk: "Files that only this server had may be missing, and its disk may be failing.",
    steps: [
      "Check that disk, and compare the servers: `ring verify`",
      "To see what a backup has beyond that: `ring restore / --from BACKUP --dry-run`",
    ],
  };
}

export function certificate(problem: NonNullable<Condition["certificate"]>, now: number): Words {
  const { hosts, until, failure, cause } = problem;
  const subject = cause === "ring" ? "The ring cannot store a new one" : "The last order has failed";
  const date = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium" });
  const title = until === undefined
    ? `There is no certificate for ${hosts}`
    : `The certificate of ${hosts} ${until > now ? "ends" : "ended"} on ${date.format(until)}`;
  return {
    title,
    risk: `${until === undefined ? "" : "It was not renewed. "}Without a valid one, browsers do not show the site.` +
      (failure === undefined ? "" : ` ${subject}: ${failure}`),
    steps: [
      certificateStep(problem),
      ...(until === undefined ? [] : ["With --tls-cert: replace the file. Then: `sudo systemctl reload ring`"]),
    ],
  };
}

function certificateStep({ failure, cause }: NonNullable<Condition["certificate"]>): string {
  if (failure === undefined) return "With --domain: look for the reason in the log: `journalctl -u ring`";
  if (cause === "ring") return "With --domain: remove that cause. The server then orders the certificate by itself";
  const check = cause === "authority"
    ? "remove that cause, or wait for the next attempt. To retry at once"
    : "check that the internet works, that DNS leads here, and that port 80 is open. Then";
  return `With --domain: ${check}: \`sudo systemctl restart ring\``;
}

export function port(name: string, { usual, used }: NonNullable<Condition["port"]>): Words {
  return {
    title: `${name} uses port ${used} instead of ${usual}`,
    risk: `Links and bookmarks with port ${usual} do not reach it.`,
    steps: [`Stop the program that has taken port ${usual}. Then: \`sudo systemctl restart ring\``],
  };
}

export function droppedFiles(
  name: string,
  { count, overwritten = 0, protects }: DroppedFiles & { protects: boolean },
): Words {
  const kinds = [
    ...count > overwritten ? [countText(count - overwritten, "deleted file")] : [],
    ...overwritten > 0 ? [`the last copy of ${countText(overwritten, "overwritten file")}`] : [],
  ];
  return {
    title: `${name} has dropped ${kinds.join(" and ")} early to make room`,
    risk: `This server cannot bring ${count === 1 ? "it" : "them"} back any more.`,
    steps: [
      "If that surprises you, stop the program that changes them: `ring log` shows it",
      "A backup, or a server with more room, may still have a copy: `ring restore NAME --from BACKUP`",
      "To keep such files, give it a larger disk or a higher `--max-bytes`" +
      (protects ? "" : ", or add `--keep-at-least 7d`"),
    ],
  };
}

const flagRisks: Readonly<Record<string, string>> = {
  "domain": "It no longer serves HTTPS for its domain, so the site and all links at that address are dead.",
  "notify": "It sends no alarms.",
  "keep-versions": "Until this is dismissed, it keeps versions for its former time, or for 30 days if that is longer.",
  "keep-at-least": "Until this is dismissed, it protects deleted and overwritten files for its former time.",
} satisfies Record<typeof watchedFlags[number], string>;

export function missingFlag(name: string, flag: string): Words {
  return {
    title: `${name} was started without its --${flag}`,
    risk: flagRisks[flag] ?? "It had that flag before.",
    steps: [
      "Start it again with that flag. At a terminal, `ring server` offers its former flags",
      `If it is a service, type there: \`sudo ring service --install --${flag} …\``,
    ],
  };
}

export function webhook(name: string, { failure }: WebhookState): Words {
  return {
    title: `The webhook of ${name} does not accept messages`,
    risk: `No alarm of that server arrives. The last attempt: ${failure}.`,
    steps: [
      "Check that machine's connection to the internet. The server tries again every five minutes",
      "If the URL is wrong, or its token has ended, type there: `sudo ring service --install --notify URL`",
    ],
  };
}

export function unwatched(name: string): Words {
  return {
    title: `Nobody would report the death of ${name}`,
    risk: "It is the only server with --notify.",
    steps: ["Type on another server: `sudo ring service --install --notify URL`"],
  };
}

export function dropped(name: string, { versions, bytes }: DroppedEarly): Words {
  return {
    title: `${name} has dropped older versions of files to make room`,
    risk: `Since its start it has dropped ${countText(versions, "older version")} (${formatSize(bytes)}) early. ` +
      "It cannot bring these back with ring undo.",
    steps: ["To keep them all, give it a larger disk, or a higher `--max-bytes`"],
  };
}

export function backup(
  { machine: host, computer: machine = host, doneAt, triedAt, held, failure }: ListedBackup,
  { trouble, now }: { trouble: BackupTrouble; now: number },
): Words {
  if (held !== undefined && trouble === "failed") {
    return {
      title: `The backup on ${machine} has found that most files were deleted`,
      risk: `Its folder ${held} still has them, and stays. New backups go on.`,
      steps: [
        `To bring the files back: \`ring restore / --from FOLDER/${held}\``,
        "If the deletion was right: `ring backup FOLDER --yes`",
      ],
    };
  }
  const days = countText(Math.floor((now - (doneAt ?? triedAt)) / 86_400_000), "day");
  const reason = failure === undefined || held !== undefined
    ? "It has not run, or has reached no server. "
    : explainBackup(failure);
  return {
    title: `The backup on ${machine} ${trouble === "failed" ? "has failed" : `has not succeeded for ${days}`}`,
    risk: reason +
      (doneAt === undefined ? "That folder has no complete backup." : "Newer files are not in that backup."),
    steps: [
      failure === undefined
        ? "Check that the machine is on, and look at its timer: `systemctl status ring-backup ring-backup.timer`"
        : "Run the backup by hand to see its error, and remove the cause",
    ],
  };
}

export function backupWorks(backup: ListedBackup): string {
  return `The backup on ${nameMirror(backup)} works again`;
}

export function mirrorWorks(mirror: ListedMirror): string {
  return `The mirror on ${nameMirror(mirror)} is up to date again`;
}

export function mirrorIsBack(mirror: ListedMirror): string {
  return `The mirror on ${nameMirror(mirror)} is back`;
}

export function stuckMirror(mirror: ListedMirror): Words {
  return {
    title: `The mirror on ${nameMirror(mirror)} cannot transfer ${countText(mirror.stuckCount, "file")}`,
    risk: `${
      explainErrors(mirror.stuck.map(({ name, reason }) => reason.replaceAll(name, "")))
    }The folder and the ring differ.`,
    steps: ["The lines `stuck` of `ring status` have the names and the reasons"],
  };
}

const unmirrored = "Files that are saved there stay on that machine.";

export function mirrorWithoutFolder(mirror: ListedMirror): Words {
  return {
    title: `The folder of the mirror on ${nameMirror(mirror)} is gone`,
    risk: "If it was moved or replaced, files that are saved there stay on that machine.",
    steps: ["Mount its disk, or move the folder back. Or start the mirror at its new place, and dismiss this"],
  };
}

export function mirrorWithoutSecret(mirror: ListedMirror): Words {
  const step = mirror.key === undefined
    ? "Get an invitation with `ring invite`"
    : "Add its key again with `ring key add`";
  return {
    title: `The mirror on ${nameMirror(mirror)} has not connected since the secret was changed`,
    risk: unmirrored,
    steps: [`${step}, and type \`ring join\` with it on that machine`],
  };
}

export function silentMirror(mirror: ListedMirror, now: number): Words {
  const days = countText(Math.floor((now - mirror.seenAt) / 86_400_000), "day");
  return {
    title: `The mirror on ${nameMirror(mirror)} has not connected for ${days}`,
    risk: unmirrored,
    steps: ["If that machine is in use, look at its mirror: `systemctl --user status 'ring-mirror*'`"],
  };
}
