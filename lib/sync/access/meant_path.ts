/**
 * Finds the file or folder that a name without files probably means: `Payroll/` for `payroll/`, `members/` for
 * `site/members/`.
 */
import type { RingClient } from "../../client/client.ts";
import { endOf } from "../../files/walk.ts";
import { foldersAbove, withoutAccents } from "../../protocol/records/name.ts";

/** How many files of one folder at the top of the ring are searched. */
const searchedMax = 2000;

/** The path among these names and their folders that is most like the given one. */
export function findMeantAmong(given: string, names: Iterable<string>): string | undefined {
  const wanted = partsOf(given);
  let best: { readonly place: string; readonly score: number } | undefined;
  for (const place of new Set([...names].flatMap((name) => [...foldersAbove(name), name]))) {
    const parts = partsOf(place);
    const shared = Math.min(parts.length, wanted.length);
    const isAlike = parts.slice(-shared).join("/") === wanted.slice(-shared).join("/");
    // The more parts are equal, and the fewer are left over, the better.
    const score = 2 * shared - Math.max(parts.length, wanted.length);
    if (isAlike && score > (best?.score ?? -Infinity)) best = { place, score };
  }
  return best?.place;
}

/** As {@linkcode findMeantAmong}, among the files of the ring. */
export async function findMeant(client: RingClient, given: string): Promise<string | undefined> {
  return findMeantAmong(given, await sampleNames(client));
}

/** The names of the first files in each folder at the top of the ring. */
export async function sampleNames(client: RingClient): Promise<readonly string[]> {
  const names: string[] = [];
  for (let after: string | undefined = ""; after !== undefined;) {
    const files = client.list("", { after });
    let [top, count] = ["", 0];
    after = undefined;
    for await (const { name } of files) {
      names.push(name);
      const [folder = name] = foldersAbove(name);
      [top, count] = [folder, folder === top ? count + 1 : 1];
      if (count < searchedMax) continue;
      after = endOf(top);
      break;
    }
  }
  return names;
}

/** The parts of a name, without capitals, accents and spaces at their ends. */
function partsOf(place: string): readonly string[] {
  return withoutAccents(place).split("/").map((part) => part.trim()).filter((
    part,
  ) => part !== "");
}
