/** The people who use a ring in a history: its owner, visitors, and guests with a key or a link. */
import { Buffer } from "node:buffer";
import type { Fields } from "./http_connection.ts";
import type { Version } from "./model.ts";
import { type Content, isWithin, leafOf, type Member, passwords, ruleLeaves } from "./names.ts";

/** Somebody who has no key: a stranger, or a person who knows a password of a `_headers`. */
export type Visitor = "stranger" | Member;

/** The rights of the owner, a key or a link. */
export interface Grant {
  readonly place: string;
  /** An `album` is for looking and adding. */
  readonly kind: "read" | "write" | "add" | "album";
  /** Whether a link refuses the files from which it cannot remove where they were taken. */
  readonly hidesPlaces?: true | undefined;
  /** Whether a link sends the originals. */
  readonly keepsPlaces?: true | undefined;
  /** The size up to which a link may fill its folder. */
  readonly bytes?: number | undefined;
}

/** Somebody who sends requests. */
export interface Person {
  readonly name: string;
  /** The visitor whose files this person may read outside of the grant. */
  readonly visitor: Visitor;
  /** The header fields that say who sends a request over HTTP. */
  fields: Fields;
  /** The user and the password for S3 and for the ring's port. Links and visitors have none. */
  readonly login?: { readonly user: string; readonly password: string };
  /** The address that logs a browser in, if the person has a link. */
  readonly link?: string;
  /** Absent for visitors, and after a key or a link has ended. */
  grant?: Grant | undefined;
  /** When a link ends by itself, in milliseconds since 1970. */
  readonly until?: number;
  /** The grant of a link while its place exists. Absent after the owner has ended the link, or its time is over. */
  shared?: Grant | undefined;
  /** The step that has deleted or renamed the place of a link. */
  endedBy?: number;
  /** The undo or restore that has brought a link back. */
  backBy?: number;
  /** The versions that were stored while a link was elsewhere, or had ended. */
  missed?: Set<Version>;
  /** The places that a link has left, and the step that has taken it from the last one. */
  moves?: { readonly places: readonly string[]; readonly by: number };
  /** When a key or a link was made, or a link has moved or come back, in milliseconds since 1970. */
  pastFrom?: number;
  /** The contents that the person has tried to add. */
  sent?: Set<Content>;
}

/** The names of all visitors. */
export const everybody: ReadonlySet<Visitor> = new Set(["stranger", "ada", "grace"]);

/** All visitors. */
export const visitors: Readonly<Record<Visitor, Person>> = {
  stranger: { name: "stranger", visitor: "stranger", fields: {} },
  ada: { name: "ada", visitor: "ada", fields: basicAuth("ada", passwords.ada) },
  grace: { name: "grace", visitor: "grace", fields: basicAuth("grace", passwords.grace) },
};

/** The owner, or a guest with a key. */
export function personWithKey(
  name: string,
  { user = name, password, grant }: { user?: string; password: string; grant: Grant },
): Person {
  const fields = basicAuth(user, password);
  return { name, visitor: "stranger", fields, login: { user, password }, grant };
}

/** Whether the grant of a person allows to read a file. A link shows no hidden ones. */
export function isReaderOf({ grant, link }: Person, name: string): boolean {
  if (grant === undefined || grant.kind === "add" || !isWithin(name, grant.place)) return false;
  const isHidden = name.slice(grant.place.length).split("/").some((part) => part.startsWith(".") || part === "@eaDir");
  return !isHidden || link === undefined;
}

/** Whether a person has a link that leaves out where photos were taken. */
export function getsNoPlaces({ grant, link }: Person): boolean {
  return link !== undefined && (grant?.kind === "read" || grant?.kind === "album") && !grant.keepsPlaces;
}

/** Whether the link of a person holds back a file with this content. With `hidesPlaces`, it sends only videos. */
export function holdsBack(person: Person, content: Content): boolean {
  return person.grant?.hidesPlaces ? !content.startsWith("film") : getsNoPlaces(person) && content.startsWith("held");
}

/** Whether the grant of a person allows to change a file, and to read its older versions. A link changes no rules. */
export function isWriterOf(person: Person, name: string): boolean {
  if (person.link !== undefined && ruleLeaves.includes(leafOf(name))) return false;
  return person.grant?.kind === "write" && isReaderOf(person, name);
}

/** Whether a version was deleted or replaced before the key or the link of a person was made. */
export function isBeforeGrant(
  { pastFrom = 0 }: Person,
  { endedAt = Infinity }: { readonly endedAt?: number },
): boolean {
  return endedAt <= pastFrom;
}

function basicAuth(user: string, password: string): Fields {
  return { authorization: `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}` };
}
