/** Planted bugs in deploys, in the privacy of the data of programs, and in what commands say about readers. */
import type { PlantedBug } from "./planted_bugs.ts";

/** These bugs. */
export const deployBugs: readonly PlantedBug[] = [
  {
    name: "a deploy empties a private folder",
    rule: "deploy",
    file: "lib/protocol/own_files/marker.ts",
    find: "return isClosing(marker) || isMade(marker);",
    replace: "return isMade(marker);",
  },
  {
    name: "a deploy deletes what the deploy of a private folder has put",
    rule: "deploy",
    file: "lib/sync/deploy/spared_files.ts",
    find: "<= foldersOf(this.#prefix).length;",
    replace: "< Infinity;",
  },
  {
    name: "a deploy spares its own files in a private folder",
    rule: "effect",
    file: "lib/sync/deploy/spared_files.ts",
    find: "return places.length > 0 && !isOwn;",
    replace: "return places.length > 0;",
  },
  {
    name: "a deploy deletes the folder of a program for WebDAV",
    rule: "deploy",
    file: "lib/protocol/own_files/marker.ts",
    find: "return isClosing(marker) || isMade(marker);",
    replace: "return isClosing(marker);",
  },
  {
    name: "a new repository of restic is public",
    rule: "privacy",
    file: "lib/web/restic.ts",
    find: `{ program: "restic" }`,
    replace: "{}",
  },
  {
    name: "a new state of Terraform is public",
    rule: "privacy",
    file: "lib/files/access/program_data.ts",
    find: "if (!isForState && !isLoneConfig) return write;",
    replace: "if (!isLoneConfig) return write;",
  },
  {
    name: "the answer about readers ignores passwords",
    rule: "readers",
    file: "lib/files/access/listed_readers.ts",
    find: `protection.users.length > 0 ? "password" : "nobody"`,
    replace: `"nobody"`,
  },
  {
    name: "a command leaves out the links that reach a private folder",
    rule: "readers",
    file: "lib/files/access/listed_readers.ts",
    find: "if (places.length === 0) continue;",
    replace: "if (places.length === 0 || isLink) continue;",
  },
  {
    name: "a deploy removes a password without a word",
    rule: "readers",
    file: "lib/sync/deploy/deploy_readers.ts",
    find: "const ruled = ruledFolders(steps);",
    replace: "const ruled: string[] = [];",
  },
  {
    name: "ring private counts files that were closed already",
    rule: "readers",
    file: "lib/sync/access/readers_report.ts",
    find: "({ now, was = now }) => ranks[now] < ranks[was]",
    replace: `({ now }) => now !== "everybody"`,
  },
];
