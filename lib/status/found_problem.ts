/** A problem as it is found, and its two identifiers: the key stays while it lasts, and the ID changes with its mark. */
import { createHash } from "node:crypto";
import type { ProblemKind } from "../protocol/health.ts";
import type { FolderCount, ListedMember, Problem } from "../protocol/requests.ts";
import type { MissingFiles } from "./missing_files.ts";
import type { Words } from "./problem_words.ts";

/** A problem before it has its key, its date and its ID. */
export interface Found extends Words, Pick<Problem, "size" | "incarnation" | "isSiteDown" | "formerKeys"> {
  readonly kind: ProblemKind;
  /** A server, or a text that tells problems of one kind apart. */
  readonly about: { readonly member: ListedMember } | string;
  /** Tells the problems of one kind about one thing apart. */
  readonly part?: string;
  /** Its beginning, if a server has kept that; otherwise the earliest time that is known. */
  readonly since?: number | undefined;
  readonly noticedAt?: number;
  readonly names?: readonly string[];
  readonly folders?: readonly FolderCount[];
  /** The missing files of an absent server. */
  readonly missing?: MissingFiles;
  /** Present if it can be dismissed. A problem with another mark is shown again. */
  readonly mark?: string | number;
  /** Another `about` that stored dismissals may have. */
  readonly formerly?: string;
}

export type Identity = Pick<Found, "kind" | "about" | "part" | "mark" | "formerly">;

export function keyOf({ kind, about, part }: Identity): string {
  // A server that has left may be declared dead, too. It is the same problem.
  const key = `${kind === "left" ? "gone" : kind} ${typeof about === "string" ? about : about.member.id}`;
  return part === undefined ? key : `${key} ${part}`;
}

export function idOf(found: Identity): string {
  return hashOf([keyOf(found), found.mark]);
}

/** Whether the owner has dismissed a problem. */
export function isAccepted(found: Identity, isDismissed: (id: string) => boolean = () => false): boolean {
  return found.mark !== undefined && withFormer(found).map(idOf).some(isDismissed);
}

/** The keys of a problem in all releases. */
export function keysOf(found: Identity): string[] {
  return withFormer(found).map(keyOf);
}

function withFormer(found: Identity): Identity[] {
  return [...new Set([found.about, found.formerly ?? found.about])].map((about) => ({ ...found, about }));
}

/** Eight hexadecimal digits that stand for some values. */
export function hashOf(values: readonly unknown[]): string {
  return createHash("sha256").update(JSON.stringify(values)).digest("hex").slice(0, 8);
}
