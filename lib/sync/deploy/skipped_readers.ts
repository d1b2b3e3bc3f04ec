/**
 * The readers of the private folders that the list of a deploy has skipped (`deploy_list.ts`). A changed `_headers`
 * can change them only by a password for such a folder, or for a part of it. Otherwise the deploy need not list them.
 */
import type { Remote } from "../../client/remote.ts";
import type { SiteHeaders } from "../../files/site/site_headers.ts";
import { factOf } from "../../protocol/records/facts.ts";
import { foldersAbove, headersName, isHeadersFile, topOf } from "../../protocol/records/name.ts";
import { readHeaders } from "../folder/site_rule_files.ts";
import type { Step } from "../send/step.ts";
import type { Observed } from "./observe.ts";
import { fixedStartOf } from "./password_gaps.ts";
import { downloadHeaders } from "./removed_passwords.ts";

/** Whether these steps may change who reads a skipped file. In doubt, they may. */
export async function mayChangeSkipped(
  remote: Remote,
  { steps, skipped, listed, files }: Observed & { readonly steps: readonly Step[] },
): Promise<boolean> {
  const changed = steps.map(({ name }) => name).filter(isHeadersFile);
  if (skipped.length === 0 || changed.length === 0) return false;
  const tops = skipped.map((name) => topOf(name).normalize());
  if (changed.some((name) => tops.includes(topOf(name).normalize()))) return true;
  if (!changed.includes(headersName)) return false;
  // A password for the whole site opens no private folder.
  const reaches = (start: string) =>
    start.includes("/")
      ? tops.includes(topOf(start).normalize())
      : start !== "" && tops.some((top) => top.startsWith(start));
  const mayReach = (headers: SiteHeaders | undefined) =>
    headers === undefined || headers.flaw !== undefined || headers.protectedPaths.map(fixedStartOf).some(reaches);
  const isAtTop = ({ name }: { readonly name: string }) => name === headersName;
  if (files.filter(isAtTop).map(readHeaders).some(mayReach)) return true;
  const old = listed.filter(isAtTop);
  return old.length > 0 && mayReach((await remote.ask((client) => downloadHeaders(client, old))).get(headersName));
}

/** The places whose readers the `_headers` at the top may change, if it changes none of a skipped file. */
export function placesBesideSkipped(
  { skipped, listed, status: { mounts = [] } }: Pick<Observed, "skipped" | "listed" | "status">,
): readonly string[] {
  const places = listed.flatMap((record) => {
    const folders = foldersAbove(record.name);
    if (folders.some((folder) => skipped.includes(folder))) return factOf(record, "acl") ? record.name : [];
    return folders.find((folder) => !skipped.some((inner) => inner.startsWith(folder))) ?? record.name;
  });
  return [...new Set([...places, ...mounts])];
}
