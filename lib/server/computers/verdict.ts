/** The verdict of `ring forget`: decides whether the end of a computer locks a thief out, and puts that into words. */
import { type Computer, isActive } from "../../protocol/own_files/computer.ts";
import { printable } from "../../protocol/records/name.ts";
import { releasesWithout } from "../../ring/abilities.ts";
import { isLoopback, localAddressOf, parseAddress } from "../../ring/address.ts";
import type { Forgotten } from "../../ring/computer_request.ts";
import type { ListedMember } from "../../ring/request.ts";
import { utcText } from "../../ring/utc_text.ts";
import { describeDisclosure, type Witness } from "./disclosures.ts";

/** The most lines in each list of the report. */
const listedMax = 1000;

/** A key or a link that a computer has made or extended. */
export interface Grant {
  readonly kind: "key" | "link";
  readonly name: string;
  readonly deed: "made" | "extended" | "moved";
  /** The name of the computer. */
  readonly computer: string;
  readonly at: number;
}

/** The facts that the verdict depends on. Times are in milliseconds since 1970. */
export interface Evidence {
  /** All computers, after the end of the forgotten one. */
  readonly computers: readonly Computer[];
  readonly witnesses: readonly Witness[];
  readonly grants: readonly Grant[];
  /** The mirrors and backups that use the secret. An older release saves it at a join, and records that nowhere. */
  readonly secretUsers: readonly { readonly machine: string; readonly path: string }[];
  readonly now: number;
}

/** The keys that the computer of this name has had: a thief must not escape by joining again under another name. */
export function keysOf(name: string, computers: readonly Computer[]): readonly Computer[] {
  return closureOf(computers.filter((one) => one.name === name), { computers, follows: isRejoined });
}

/** Whether a server runs on the machine that has this address in its own network. */
export function isAtHost({ address }: ListedMember, host: string): boolean {
  return !isLoopback(host) && parseAddress(localAddressOf(address))?.host === host;
}

/** Works out the verdict about the computer of this name. */
export function judgeForgotten(name: string, evidence: Evidence): Forgotten {
  const { computers, grants } = evidence;
  const own = keysOf(name, computers);
  // The computers that a thief may have joined.
  const suspects = closureOf(own, {
    computers,
    follows: (one, other) =>
      isRejoined(one, other) || other.invitedBy === one.id ||
      (other.invitation === one.invitation && other.joinedAt >= one.joinedAt),
  });
  const ended = namesOf(suspects.filter((one) => !keysOf(one.name, computers).some(isActive)));
  const made = [
    ...grants.filter(({ computer }) => ended.includes(computer)).map(({ kind, name, deed, computer, at }) =>
      `the ${kind} ${name}, ${deed} by ${computer} on ${utcText(at)}: ring key remove ${name}`
    ),
    ...suspects.filter(isActive).map((one) => {
      const inviter = suspects.find(({ id }) => id === one.invitedBy);
      const how = inviter === undefined ? "with the same invitation" : `with an invitation of ${inviter.name}`;
      return `the computer ${one.name}, which joined ${how} on ${utcText(one.joinedAt)}: ${forgetLine(one.name)}`;
    }),
  ];
  const sameMachine = namesOf(
    computers.filter((one) => isActive(one) && own.some(({ machine }) => machine === one.machine)),
  );
  const reasons = [...findDisclosed(suspects, evidence), ...own.flatMap((one) => findRisks(one, evidence))];
  const doubts = findDoubts(own, evidence);
  const verdict = reasons.length > 0 ? "change" : doubts.length > 0 ? "unknown" : "enough";
  const rest = made.length + sameMachine.length > 0 ? ", apart from what is listed below" : "";
  const lines = [
    ...verdict === "enough" ? [`That is enough${rest}: no server has given the ring's secret to ${name}.`] : [],
    ...section(`If ${name} is in other hands, that is not enough. Type \`ring secret change\`, because:`, reasons),
    ...section(
      `The ring cannot tell whether ${name} has got the secret. To be safe, type \`ring secret change\`:`,
      doubts,
    ),
    ...section("These go on. End each that you do not know:", made),
    ...section(
      "These computers are on the same machine, and go on:",
      sameMachine.map((one) => `${one}: ${forgetLine(one)}`),
    ),
    "A thief may have read the address of any link: `ring key list` shows them.",
    "`ring log` shows which files were changed, and `ring private` who can read them.",
  ];
  return { names: namesOf(own), verdict, sameMachine, lines };
}

/** A sentence for each time that the secret was given out through one of these computers. */
function findDisclosed(suspects: readonly Computer[], { witnesses, computers }: Evidence): readonly string[] {
  const others = namesOf(computers).filter((name) => !suspects.some((one) => one.name === name));
  // A disclosure without its computer counts for all: a thief with the secret can delete that file.
  return witnesses.flatMap(({ answer }) => typeof answer === "object" ? answer.disclosures ?? [] : [])
    .filter(({ computer }) => !others.includes(computer))
    .map((one) => `${describeDisclosure(one)}, on ${utcText(one.at)}. If that was you, it is no sign of a thief.`);
}

/** The ways to the secret that the machine itself has. */
function findRisks(computer: Computer, { computers, witnesses, secretUsers, now }: Evidence): readonly string[] {
  const { name, host, hadSecret, invitation, invitedBy } = computer;
  const isInvited = invitation * 1000 > now &&
    (invitedBy === undefined || isActive(computers.find(({ id }) => id === invitedBy)));
  const servers = witnesses.filter(({ member }) => member.name === name || isAtHost(member, host));
  return [
    ...hadSecret ? [`${name} once had the secret, and its disk may still have it.`] : [],
    ...isInvited
      ? [`The invitation with which ${name} has joined is still valid, until ${utcText(invitation * 1000)}.`]
      : [],
    ...servers.map(({ member }) => `The server ${nameOf(member)} has the secret, and the name or address of ${name}.`),
    ...secretUsers.filter(({ machine }) => machine === name)
      .map(({ machine, path }) => `A mirror or a backup has used the secret at ${machine}:${printable(path)}.`),
  ];
}

/** The servers that may know of a disclosure, and have not told. */
function findDoubts(own: readonly Computer[], { witnesses }: Evidence): readonly string[] {
  const gone = own.flatMap(({ servers }) => servers).filter((id) => !witnesses.some(({ member }) => member.id === id));
  return [
    ...witnesses.flatMap(({ member, answer }) => {
      if (answer === "away") return `${nameOf(member)} is away. Repeat this command when it is back.`;
      if (answer === "older") {
        return `${nameOf(member)} runs ${releasesWithout("knowsComputers")}. Upgrade it, and repeat this command.`;
      }
      return own.some(({ joinedAt }) => joinedAt <= (answer.keptFrom ?? 0))
        ? `${nameOf(member)} has lost its notes.`
        : [];
    }),
    ...gone.map((id) => `The server ${id.slice(0, 8)} was forgotten since the computer joined, and cannot be asked.`),
  ];
}

/** These computers, and all that follow from them. */
function closureOf(
  start: readonly Computer[],
  { computers, follows }: { computers: readonly Computer[]; follows: (one: Computer, other: Computer) => boolean },
): readonly Computer[] {
  const found = new Set(start);
  for (const one of found) for (const other of computers) if (follows(one, other)) found.add(other);
  return [...found];
}

function isRejoined(one: Computer, other: Computer): boolean {
  return one.replaces.includes(other.id) || other.replaces.includes(one.id);
}

function section(title: string, lines: readonly string[]): readonly string[] {
  const distinct = [...new Set(lines)];
  const rest = distinct.length > listedMax ? [`and ${distinct.length - listedMax} more`] : [];
  return lines.length === 0 ? [] : [title, ...[...distinct.slice(0, listedMax), ...rest].map((line) => `  ${line}`)];
}

function forgetLine(name: string): string {
  return `ring forget ${name.startsWith("-") ? "-- " : ""}${/^[\w-]+$/.test(name) ? name : `"${name}"`}`;
}

function namesOf(computers: readonly Computer[]): readonly string[] {
  return [...new Set(computers.map(({ name }) => name))];
}

function nameOf({ name, address }: ListedMember): string {
  return name === undefined ? localAddressOf(address) : `${name} (${localAddressOf(address)})`;
}
