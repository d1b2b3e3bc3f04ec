/** Planted bugs in deploys, in the privacy of the data of programs, and in what commands say about readers. */
import type { PlantedBug } from "./planted_bugs.ts";

/** These bugs. */
export const deployBugs: readonly PlantedBug[] = [
  {
    name: "a deploy goes live without a file that it cannot read",
    rule: "built",
    file: "lib/sync/folder/local_files.ts",
    find: `if (entry.name === "lost+found") return;`,
    replace: "return;",
  },
  {
    name: "an undo mixes a deploy with a later one",
    rule: "built",
    file: "lib/files/history/site_deploys.ts",
    find: "if (await this.#hasChanged(command, deploy)) return command;",
    replace: "",
  },
  {
    name: "a preview shows a file that was withdrawn",
    rule: "built",
    file: "lib/server/backend/changes/preview_base.ts",
    find: "if (isWithdrawn) return hidden;",
    replace: "",
  },
  {
    name: "a merge opens a page that was put under a password",
    rule: "passwords",
    file: "lib/files/access/password_notes.ts",
    find: 'if (guarded > depth && !isOpened("", guarded)) return true;',
    replace: "",
  },
  {
    name: "a deploy empties a private folder",
    rule: "deploy",
    file: "lib/protocol/internal_files/marker.ts",
    find: "return isClosing(marker) || isMade(marker);",
    replace: "return isMade(marker);",
  },
  {
    name: "a deploy deletes what an inner deploy has put",
    rule: "deploy",
    file: "lib/sync/deploy/spared_files.ts",
    find: "<= depth) return false;",
    replace: "< Infinity) return false;",
  },
  {
    name: "a deploy deletes the uploads of guests in the site's folder",
    rule: "deploy",
    file: "lib/sync/deploy/spared_files.ts",
    find: ` || putByOf(record) === "link"`,
    replace: "",
  },
  {
    name: "a new repository of restic is public",
    rule: "guesses",
    file: "lib/web/files/restic.ts",
    find: `{ program: "restic" }`,
    replace: "{}",
  },
  {
    name: "a new state of Terraform is public",
    rule: "guesses",
    file: "lib/files/access/guesses.ts",
    find: "if (!isOpen) continue;",
    replace: "continue;",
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
    file: "lib/cli/files/sync_steps.ts",
    find: "const ruled = ruledFolders(steps);",
    replace: "const ruled: string[] = [];",
  },
];
