/**
 * The abilities that servers have gained over the releases. Old and new servers live in one ring, so a server shows
 * each ability in its STATUS. Decide by that field, never by the number of a release: the numbers are only for
 * sentences.
 *
 * A new ability needs a row here, and its field in `lib/protocol/wire/status_messages.ts`.
 * `tests/e2e/older_releases/abilities_test.ts` compares the table with the released programs.
 */
import { localAddressOf } from "./address.ts";

/** The releases, the oldest first. Those before 0.9.0 all call themselves 0.1.0, so they go by their commits. */
const unnumbered = ["298c1a54", "10f43019", "1cb40d3e", "acb5577a", "b001c4b7", "a824f753"] as const;
export const releases = [...unnumbered, "0.9.0", "0.10.0", "1.0.0", "1.1.0", "1.2.0", "1.3.0", "1.4.0"] as const;

interface Row {
  /** The first release that has the ability. */
  readonly since: typeof releases[number];
  /** Completes the sentence "The server runs ring 0.9.0 or older, which …". */
  readonly absence: string;
  /** Present if the field is always `true` from then on. The other fields also depend on the server or its ring. */
  readonly isConstant?: true;
}

/** The abilities, by their fields in the STATUS. `keepsDeleted` has no field: it is an `undoBytes` without a limit. */
export const abilities = {
  // In a server, this one is `allServersKeepFacts`.
  changes: { since: "acb5577a", absence: "changes files only one by one and drops their metadata" },
  mounts: { since: "acb5577a", absence: "cannot mount buckets" },

  deployed: { since: "b001c4b7", absence: "cannot keep two deploys apart" },
  keepsPrivate: { since: "b001c4b7", absence: "would show private files", isConstant: true },
  mirrors: { since: "b001c4b7", absence: "cannot report changes to a mirror", isConstant: true },
  namesObjects: { since: "b001c4b7", absence: "shows objects with unusual keys only over S3", isConstant: true },
  packs: { since: "b001c4b7", absence: "accepts no packs of small files" },

  lines: { since: "a824f753", absence: "cannot connect to servers behind NAT", isConstant: true },
  page: { since: "a824f753", absence: "serves the web UI on the site's port" },
  pieces: { since: "a824f753", absence: "sends large files only whole", isConstant: true },
  withPrivateFlag: { since: "a824f753", absence: "follows only its own --private" },

  rotates: { since: "0.9.0", absence: "cannot change the secret" },

  bodies: { since: "0.10.0", absence: "sends small files only one by one", isConstant: true },
  completeness: { since: "0.10.0", absence: "does not report what it lacks or has lost" },
  health: { since: "0.10.0", absence: "does not list the problems of the ring" },
  keepsDeleted: { since: "0.10.0", absence: "keeps too few deleted files to undo a large deletion" },
  keepsSite: { since: "0.10.0", absence: "does not know site folders", isConstant: true },
  listsMarked: { since: "0.10.0", absence: "lists a private folder only whole", isConstant: true },

  bin: { since: "1.0.0", absence: "has no trash", isConstant: true },
  judges: { since: "1.0.0", absence: "cannot check a change without making it", isConstant: true },
  knowsComputers: { since: "1.0.0", absence: "does not know the keys of computers", isConstant: true },

  namesGains: { since: "1.1.0", absence: "does not say which links gain files", isConstant: true },
  listsAccess: { since: "1.1.0", absence: "does not record who uses the secret", isConstant: true },
  expectsBackups: { since: "1.1.0", absence: "learns of a backup only when it runs", isConstant: true },

  undoesForKeys: { since: "1.4.0", absence: "undoes a deploy only with the ring's secret", isConstant: true },
  changesFolders: { since: "1.4.0", absence: "leaves empty folders out of an undo", isConstant: true },
} as const satisfies Record<string, Row>;

/** The name of a row of {@linkcode abilities}. */
export type Ability = keyof typeof abilities;

/** The fields that every server of this release sets in its STATUS. */
export function constantAbilities(): Readonly<Record<string, true>> {
  const rows = Object.entries<Row>(abilities);
  return Object.fromEntries(rows.filter(([, { isConstant }]) => isConstant).map(([name]) => [name, true]));
}

/** Names the releases that lack an ability: "ring 0.9.0 or older". */
export function releasesWithout(ability: Ability): string {
  const last = releases.indexOf(abilities[ability].since) - 1;
  return last < unnumbered.length ? "ring 0.1.0" : `ring ${releases[last]} or older`;
}

/** Says that a server lacks an ability. `server` begins the sentence; the caller adds what to do. */
export function describeAbsence(ability: Ability, server = "a server"): string {
  return `${localAddressOf(server)} runs ${releasesWithout(ability)}, which ${abilities[ability].absence}`;
}
