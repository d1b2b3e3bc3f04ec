/** Recognizes the changes that git has made. The other branch has the files, so the owner needs no message. */
import { dirname } from "node:path";
import { existsSync } from "node:fs";
import type { MirrorParts } from "../note/bookkeeping.ts";
import { waitMsMax } from "../wait/waiting.ts";

/** Whether the repository of a file has just switched its branch. Git writes `HEAD` then, and not for a commit. */
export function hasSwitchedBranch(name: string, { tree, clock }: MirrorParts): boolean {
  for (let folder = dirname(tree.pathOf(name)); folder !== dirname(folder); folder = dirname(folder)) {
    const head = `${folder}/.git/HEAD`;
    if (!existsSync(head)) continue;
    return Math.abs(clock.date() - (Deno.statSync(head).mtime?.getTime() ?? 0)) < waitMsMax.deletion;
  }
  return false;
}
