/** The limits of the messages about health, and the kinds of problems. The web UI needs them without any reader. */

/** How many lost files a server remembers, and how many of them it names. */
export const lostFilesMax = 1024;
export const lostNamesMax = 10;

/** The most problems in an answer. The mildest ones are left out. */
export const problemsMax = 100;

/** Of how many folders a server remembers the dropped files. */
export const droppedFoldersMax = 100;

/** The most entries in the log of sent notifications. */
export const sentEntriesMax = 200;

/** The most lasting flags of a server (`lib/server/start/lasting_flags.ts`). */
export const flagsMax = 64;

/** The most domains of a server: more than a certificate can have names. */
export const domainsMax = 128;

/**
 * The kinds of problems, the worst first. A server that is `left` was stopped in order, or while the one that asks was
 * off, too: it may only be rebooting. Both kinds include the missing files of that server. The kind `missing` is for
 * those of a forgotten server, until they are given up.
 */
export const problemKinds = [
  "lost",
  "unserved",
  "headers",
  "merge",
  "gone",
  "left",
  "closed",
  "mount",
  "missing",
  "unsaved",
  "full",
  "clock",
  "copies",
  "apart",
  "rebuilt",
  "flags",
  "certificate",
  "domain",
  "listen",
  "port",
  "webhook",
  "unwatched",
  "room",
  "backup",
  "mirror",
  "dropped",
  "behind",
] as const;

export type ProblemKind = typeof problemKinds[number];
