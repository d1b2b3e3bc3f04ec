/** The order of the results of a search. */
import { type Named, withoutEnding } from "../../albums/file_kind.ts";

/**
 * Puts the exact name first. Then come the same name in another case or with other accents, that name with an ending,
 * the names that contain it, and the rest. Keeps the order within each group.
 */
export function bestFirst<Found extends Named>(results: readonly Found[], query: string): Found[] {
  const typed = query.normalize().replace(/^\/|\/$/g, "");
  const [wanted, parts] = [plain(typed), typed.split("/").length];
  const ranks = results.map((found) => {
    // A query with slashes is compared with as many parts of the path.
    const exact = found.name.replace(/\/$/, "").split("/").slice(-parts).join("/");
    const name = plain(exact);
    const tests = [exact === typed, name === wanted, withoutEnding(name) === wanted, name.includes(wanted), true];
    return { found, rank: tests.indexOf(true) };
  });
  return ranks.sort((a, b) => a.rank - b.rank).map(({ found }) => found);
}

function plain(text: string): string {
  return text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();
}
