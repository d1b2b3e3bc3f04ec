/** Finds the files that the path of a rule would match without a slip of its author. */
import { withoutAccents } from "../../protocol/records/name.ts";
import { fixedStartOf } from "./path_table.ts";

/** Shorter words often differ in only one letter, as `en` and `es` do. */
const typoLettersMin = 5;

/**
 * Returns a function that tells whether a path in the `_headers` of `folder` nearly names a file, or a folder above it.
 * The path may differ in capitals, accents or one letter, lack its `/*`, or repeat the folder of its `_headers`.
 */
export function nearMatcher(path: string, folder: string): (name: string) => boolean {
  if (/\*|\/:/.test(path.replace(/\/\*$/, ""))) return () => false;
  const [parts, above] = [partsOf(fixedStartOf(path)), partsOf(folder)];
  const readings = parts.keys().map((index) => index + 1)
    .filter((count) => parts.slice(0, count).join("/") === above.slice(-count).join("/"))
    .map((count) => parts.slice(count)).toArray();
  if (parts.length > 0) readings.push([...parts]);
  return (name) => {
    const own = partsOf(name.slice(folder.length));
    return readings.some((reading) => reading.every((part, index) => isAlike(part, own[index] ?? "")));
  };
}

/** The parts of a path, without capitals, accents and the ending of a page. */
function partsOf(path: string): readonly string[] {
  const plain = withoutAccents(path).replace(/\.html$/, "");
  return plain.split("/").filter((part) => part !== "");
}

/** Whether two words are equal but for one letter after the first: added, left out, replaced, or swapped with the next. */
function isAlike(one: string, other: string): boolean {
  if (one === other) return true;
  if (one[0] !== other[0] || Math.max(one.length, other.length) < typoLettersMin || /\d/.test(one + other)) {
    return false;
  }
  let at = 1;
  while (one[at] === other[at]) at++;
  const [a, b] = [one.slice(at), other.slice(at)];
  return a.slice(1) === b || a === b.slice(1) || a.slice(1) === b.slice(1) ||
    (a[0] === b[1] && a[1] === b[0] && a.slice(2) === b.slice(2));
}
