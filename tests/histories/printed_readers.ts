/** Holds every line that a command prints about readers against the model, and against what visitors really get. */
import type { Readers } from "./model.ts";
import { exemptedBy, isWithin, leafOf } from "./names.ts";
import { isReaderOf } from "./people.ts";
import type { Evidence } from "./rules.ts";
import { listOf } from "./view.ts";

/** The commands that have to name each file that they open, and to count those that they close. */
const reporting: ReadonlySet<string> = new Set(["private", "public", "move", "sync", "publish"]);

/** The beginning of each line that names files, and the rank of their readers. */
const claims: readonly (readonly [start: string, rank: number])[] = [
  ["Everybody can now read", 2],
  ["Everybody can still read", 2],
  ["Everybody can read", 2],
  ["A password in _headers protects", 1],
  ["No visitor can read", 0],
];

/** The lines that are wrong, and those that are missing. */
export function* wrongSentences(evidence: Evidence): Generator<string> {
  const { result: { command, text }, intent, after, model } = evidence;
  // In a race, another writer may come after the question.
  if (command === undefined || intent.otherWrites !== undefined) return;
  for (const [start, rank] of claims) {
    for (const name of namesAfter(text, start)) {
      const [seen, file] = [after.files.get(name), model.files.get(name)];
      if (seen === undefined || file === undefined) yield `"${start}" names ${name}, which is gone`;
      else if (rankOf(seen.readers) !== rank || rankOf(model.readersOf(file)) < rank) {
        yield `"${start}" names ${name}, which ${listOf(seen.readers)} reads`;
      }
    }
  }
  yield* wrongGuests(evidence);
  if (reporting.has(command)) yield* wrongChanges(evidence);
  if (command === "move") yield* wrongLeftKeys(evidence);
  if (command === "sync" || command === "publish") yield* wrongExempted(evidence);
}

/** A wrong number of the site's files that a deploy has opened by the exemption of another public folder. */
function* wrongExempted(
  { result, model: { privacy, files, rules }, person, before, after }: Evidence,
): Generator<string> {
  const headers = `${privacy.site}_headers`;
  // A preview changes nothing yet.
  if (!result.isOk || !rules.hasPasswords(headers) || result.text.includes("to make this live")) return;
  const folder = exemptedBy(files.get(headers)?.content ?? "");
  if (!folder || folder === privacy.site || privacy.hides(folder)) return;
  const opened = [...after.files].filter(([name, { readers }]) =>
    isWithin(`${name}/`, privacy.site + folder) && leafOf(name) !== "_headers" && isReaderOf(person, name) &&
    readers.has("stranger") && !before.files.get(name)?.readers.has("stranger")
  );
  const said = Number(/a part of the site, (\d+) file/.exec(result.text)?.[1] ?? 0);
  if (said !== opened.length) yield `it names ${said} files that an exemption opens, but there are ${opened.length}`;
}

/** A key whose folder the owner has moved without a word, or that is named without a reason. */
function* wrongLeftKeys({ result, intent, person, model, before }: Evidence): Generator<string> {
  const { place: from = "" } = intent.route ?? {};
  if (!result.isOk || !from.endsWith("/") || !before.files.keys().some((name) => isWithin(name, from))) return;
  const isOwner = !model.guests.values().some(({ name }) => name === person.name);
  for (const { name, grant, shared } of model.guests.values()) {
    const isDue = !shared && grant !== undefined && isWithin(grant.place, from) && (isOwner || name === person.name);
    if (isDue === result.text.includes(`The key "${name}" stays`)) continue;
    yield `it ${isDue ? "does not say" : "says"} that ${name} stays behind`;
  }
}

/**
 * The links and keys that are named although they read no closed file, or are left out although they read a named one.
 */
function* wrongGuests({ result: { command, text }, person, after, model }: Evidence): Generator<string> {
  // A key is not told of other keys.
  if (model.guests.values().some(({ name }) => name === person.name)) return;
  const line = text.match(/People with the .*? can (still )?read/g)?.join() ?? "";
  const gaining = text.match(/The (guests of the link|key).*? can now read/g)?.join() ?? "";
  const named = claims.flatMap(([start, rank]) => rank < 2 ? namesAfter(text, start) : []);
  const closed = [...after.files].filter(([, { readers }]) => rankOf(readers) < 2);
  for (const guest of model.guests.values()) {
    const isNamed = line.includes(`"${guest.name}"`);
    const read = named.find((name) => isReaderOf(guest, name));
    if (!isNamed && !gaining.includes(`"${guest.name}"`) && read !== undefined) {
      yield `it does not say that ${guest.name} reads ${read}`;
    }
    // A private mirror also names the guests of its empty folders: they will read the files that come later.
    const place = guest.grant?.place ?? "";
    const awaitsFiles = command === "mirror" &&
      !after.files.keys().some((name) => name.startsWith(place));
    // A link is named for its folder, even if that has only hidden files.
    const { link: _, ...asKey } = guest;
    if (isNamed && !awaitsFiles && !closed.some(([name]) => isReaderOf(asKey, name))) {
      yield `it names ${guest.name}, which reads no closed file`;
    }
  }
}

/** The files that have become public without a word, and a wrong number of closed files. */
function* wrongChanges({ result, intent, person, before, after }: Evidence): Generator<string> {
  if (!result.isOk) return;
  const opened = namesAfter(result.text, "Everybody can now read");
  let closedCount = 0;
  for (const [name, { readers }] of after.files) {
    if (leafOf(name) === "_headers" || !isReaderOf(person, name)) continue;
    const source = result.command === "move"
      ? intent.writes?.findLast((write) => write.name === name)?.source
      : undefined;
    const was = before.files.get(source?.name ?? name)?.readers ?? readers;
    if (rankOf(readers) < rankOf(was)) closedCount++;
    if (rankOf(readers) === 2 && rankOf(was) < 2 && !opened.includes(name)) {
      yield `it does not say that everybody can now read ${name}`;
    }
    const isExposed = intent.closes !== undefined && isWithin(name, intent.closes) && rankOf(readers) === 2;
    if (isExposed && !result.text.includes("Everybody can still read")) {
      yield `it does not say that everybody can still read ${name}`;
    }
  }
  const said = Number(/Closed (\d+) file/.exec(result.text)?.[1] ?? 0);
  // A deploy also counts a file that it has taken for a renamed one, and a download closes folders before its files.
  const isExact = result.command !== "sync" && result.command !== "publish";
  if (isExact ? said !== closedCount : said < closedCount && !intent.mayClose) {
    yield `it says that it has closed ${said} files, but has closed ${closedCount}`;
  }
}

/** The files that the line with this beginning names: in quotes, or on lines of their own below it. */
function namesAfter(text: string, start: string): string[] {
  const [, quoted = "", below = ""] = new RegExp(`${start} \\d+ files?:(.*)((?:\\n(?:ring: )?  .*)*)`).exec(text) ?? [];
  return [...quoted.matchAll(/"([^"]+)"/g), ...below.matchAll(/ {2}(\S.*?)(?:, which was protected as .*)?$/gm)].map((
    [, name = ""],
  ) => name);
}

/** 2 for everybody, 1 for people with a password, and 0 for no visitor. */
function rankOf(readers: Readers): number {
  return readers.has("stranger") ? 2 : Math.sign(readers.size);
}
