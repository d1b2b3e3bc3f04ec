/** Restores one version of a file. */
import { home, isOutsideSite, ringUrl } from "../addresses.ts";
import { beginCommand, type Done, send } from "../command.ts";
import { ask } from "../controls/question.ts";
import type { LinkCounts } from "../files/link_counts.ts";
import type { Ring } from "../servers/ring.ts";
import { momentOf, type Version } from "./versions.ts";

/** The parts of the page that know who reads a file. */
interface Page {
  readonly ring: Ring;
  readonly files: { readonly links: LinkCounts };
}

/** Asks first if the file has got more readers by a move since that version. Returns nothing if the user declines. */
export async function bringBack(
  name: string,
  version: Pick<Version, "written" | "stamp" | "name">,
  page: Page,
): Promise<Done | undefined> {
  const earlier = version.name;
  const readers = earlier && describeNewReaders({ name, earlier }, page);
  if (readers) {
    const text = `It was private, as ${earlier}. Now ${name} is ${readers}.`;
    if (await ask({ title: "Bring this version back?", text, confirm: "Bring back" }) === undefined) return undefined;
  }
  const { id, headers } = beginCommand(`restore ${name}`);
  const query = new URLSearchParams({ name, stamp: version.stamp, ...(earlier && { earlier }) });
  const answer = await send(ringUrl(home, `restore?${query}`), { method: "POST", headers });
  if ("error" in answer) return { text: `Not brought back: ${answer.error}` };
  const passwords = (await answer.reply.json()).otherPasswords ? ". Its older passwords work again" : "";
  return { text: `The version of ${momentOf(version)} is on all servers again${passwords}`, command: id };
}

/** For example `shared with Oma`; empty if the readers of `name` could also read `earlier`. */
function describeNewReaders({ name, earlier }: { name: string; earlier: string }, { ring, files }: Page): string {
  if (!isOutsideSite(earlier, ring.status)) return "";
  if (!isOutsideSite(name, ring.status)) return "in a public folder";
  const before = files.links.readersOf(earlier);
  const links = files.links.readersOf(name).filter((link) => !before.includes(link));
  return links.length === 0 ? "" : `shared with ${links.join(", ")}`;
}
