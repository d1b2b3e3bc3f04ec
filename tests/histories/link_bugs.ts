/** Planted bugs that give the guests of a link more than the owner has shared. */
import type { PlantedBug } from "./planted_bugs.ts";

/** These bugs. */
export const linkBugs: readonly PlantedBug[] = [
  {
    name: "a dry run does not name the link that its restore revives",
    rule: "dryRuns",
    file: "lib/server/access/gains.ts",
    find: "[...shares, ...ended].flatMap(",
    replace: "shares.flatMap(",
  },
  {
    name: "a link ends when a version from before its rename is restored",
    rule: "links",
    file: "lib/server/access/link_ends.ts",
    find: "restoredAt(link, line) ||",
    replace: 'factOf(line, "restores")?.stamp ||',
  },
  {
    name: "the earlier version of another file revives a link",
    rule: "links",
    file: "lib/server/access/link_ends.ts",
    find: "restoredAt(link, line) ??",
    replace: 'factOf(line, "restores")?.stamp ??',
  },
  {
    name: "a dry run does not name the link that gains a moved file",
    rule: "dryRuns",
    file: "lib/server/access/gains.ts",
    find: "sources.some((source) => shows(now, source))",
    replace: "sources.length > 0",
  },
  {
    name: "the owner's page acts as a link when its login has ended",
    rule: "logins",
    file: "lib/web/auth/logins.ts",
    find: "sessions.find((session) => !this.isLink(session))",
    replace: "sessions[0]",
  },
  {
    name: "a link puts its folder before a foreign path",
    rule: "effect",
    file: "lib/files/uploads/additions.ts",
    find: 'normal.includes("/") ? normal',
    replace: "normal.startsWith(folder) ? normal",
  },
  {
    name: "a link shows the photos in the bin of a phone",
    rule: "keys",
    file: "lib/files/access/key.ts",
    find: "if (this.hides(name)) return false;",
    replace: "",
  },
  {
    name: "a link that was given another folder sees the versions from before",
    rule: "keys",
    file: "lib/server/access/link_ends.ts",
    find: "{ resumed: given, given,",
    replace: "{ resumed: ended, given,",
  },
];
